//! A user's terminal: `kubectl`, `kubectl weft` and `helm`, in one namespace.

use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use tempfile::TempDir;

use super::{Namespace, tools};
use crate::page::{Step, keeps, steps};

/// Lines of a command's output that are shown, at most.
const SHOWN: usize = 30;
/// Some commands wait without end, as a restore does for a pod that cannot be scheduled.
const COMMAND_TIMEOUT: &str = "15m";

/// A shell in an empty folder. `$NAMESPACE` is its namespace, and `$CHECKOUT` has the sources.
pub struct Shell {
    folder: TempDir,
    variables: Vec<(&'static str, String)>,
}

impl Namespace {
    /// A shell whose commands work on this namespace.
    ///
    /// # Errors
    /// When its files cannot be written.
    pub fn shell(&self) -> anyhow::Result<Shell> {
        let folder = tempfile::tempdir()?;
        let (helm, programs) = (tools::helm_program(), crate::network::programs()?);
        if helm.contains('/') {
            symlink(helm, folder.path().join("helm"))?;
        }
        symlink(programs.join("kubectl-weft"), folder.path().join("kubectl-weft"))?;
        let here = folder.path().display();
        let variables = vec![
            ("PATH", format!("{here}:{}", std::env::var("PATH")?)),
            ("KUBECONFIG", format!("{here}/kubeconfig")),
            // That of the user may be older than the kinds.
            ("KUBECACHEDIR", format!("{here}/cache")),
            ("NAMESPACE", self.name().to_owned()),
            ("CHECKOUT", tools::checkout().display().to_string()),
        ];
        let shell = Shell { folder, variables };
        let config =
            self.cluster().kubectl(&["config", "view", "--raw", "--minify", "--flatten"], "")?;
        shell.write("kubeconfig", &config)?;
        shell.output("kubectl config set-context --current --namespace $NAMESPACE")?;
        Ok(shell)
    }
}

impl Shell {
    /// Its folder.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Sets a variable.
    pub fn set(&mut self, name: &'static str, value: &str) {
        self.variables.push((name, value.to_owned()));
    }

    /// Writes a file into its folder.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn write(&self, name: &str, text: &str) -> anyhow::Result<()> {
        Ok(std::fs::write(self.folder().join(name), text)?)
    }

    /// The standard output of a command line.
    ///
    /// # Errors
    /// When it fails, with its output.
    pub fn output(&self, line: &str) -> anyhow::Result<String> {
        let mut bash = Command::new("timeout");
        bash.args(["--verbose", COMMAND_TIMEOUT, "bash"]);
        bash.args(["-euo", "pipefail", "-c", line]).current_dir(self.folder());
        tools::run(bash.envs(self.variables.iter().cloned()), "")
    }

    /// Runs a command line, and shows and returns both streams, as a terminal does.
    ///
    /// # Errors
    /// When it fails, with its output.
    pub fn run(&self, line: &str) -> anyhow::Result<String> {
        println!("$ {line}");
        let said = self.output(&format!("exec 2>&1; {line}"))?;
        said.lines().take(SHOWN).for_each(|line| println!("{line}"));
        Ok(said)
    }

    /// Runs the commands of a section of a page. Returns the time from the first that has `timed` in it
    /// to the end.
    ///
    /// # Errors
    /// When one fails, or does not print what the page says.
    pub fn follow(&self, page: &str, heading: &str, timed: &str) -> anyhow::Result<Duration> {
        let mut began = None;
        for Step { command, printed } in steps(page, heading)? {
            began = began.or(command.contains(timed).then(Instant::now));
            let said = self.run(&command)?;
            for promise in printed {
                ensure!(
                    said.lines().any(|line| keeps(&promise, line)),
                    "{page} promises {promise:?}"
                );
            }
        }
        Ok(began.with_context(|| format!("no command has {timed:?}"))?.elapsed())
    }
}
