//! Chooses the manifest by what is mounted in the working directory.

use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use clap::Args;
use serde_json::json;
use weft_local::{DEFAULT_MANIFEST, files};
use weft_model::Program;

use crate::answer::CommandError;

/// The default network, without its contract.
const NETWORK: &str = include_str!("network.yaml");
/// The program of the sample contract.
const SAMPLE: &str = "asset-contract";

/// What a container runs.
#[derive(Args, Debug, Default)]
pub(super) struct ProjectArgs {
    /// The manifest, as for `weft up`. When absent: network.yaml in the working directory, or a default
    /// network with the contract in that directory, or with the sample if the directory is empty.
    #[arg(short = 'f', long, value_name = "FILE")]
    file: Vec<PathBuf>,
    /// The name of the default network's contract. When absent, `contract`; the sample is `asset`.
    #[arg(long, value_name = "NAME", env = "WEFT_DEV_CHAINCODE")]
    chaincode: Option<String>,
}

impl ProjectArgs {
    /// The files of the manifest. The default network's is written to `generated`.
    pub(super) fn manifest(
        &self,
        project: &Path,
        generated: &Path,
    ) -> Result<Vec<PathBuf>, CommandError> {
        if !self.file.is_empty() {
            return Ok(self.file.clone());
        }
        let mut entries = project.read_dir().map_err(|error| unreadable(project, &error))?;
        let own = project.join(DEFAULT_MANIFEST);
        match std::fs::File::open(&own) {
            Ok(_) => return Ok(vec![own]),
            // A link to a file outside the mount is still meant as the manifest.
            Err(error) if error.kind() == ErrorKind::NotFound && !own.is_symlink() => {}
            Err(error) => return Err(unreadable(&own, &error)),
        }
        let mut spec = json!({"channelRef": "main", "version": "1.0"});
        let (default_name, field, program) = if entries.next().is_none() {
            eprintln!("nothing is mounted at {}: running the sample contract", project.display());
            ("asset", "command", json!([SAMPLE]))
        } else {
            let shown = project.display();
            eprintln!("{shown} has no {DEFAULT_MANIFEST}: running it as a contract's source");
            ("contract", "source", json!(project.to_string_lossy()))
        };
        spec[field] = program;
        let chaincode = serde_yaml::to_string(&json!({
            "apiVersion": "weft.dev/v1alpha1",
            "kind": "Chaincode",
            "metadata": {"name": self.chaincode.as_deref().unwrap_or(default_name)},
            "spec": spec,
        }))?;
        files::write(generated, format!("{NETWORK}---\n{chaincode}").as_bytes())?;
        Ok(vec![generated.to_owned()])
    }
}

/// Prints the remedy for a usual cause of a failed start: a project that was never built.
pub(super) fn explain_commands(manifest: &[PathBuf]) {
    let Ok(read) = weft_local::read_manifest(manifest) else { return };
    for chaincode in read.network.channels.iter().flat_map(|channel| &channel.chaincodes) {
        if matches!(&chaincode.program, Program::Command(words) if *words != [SAMPLE]) {
            eprintln!(
                "note: the command of chaincode {} must be built for Linux already; with `source: DIRECTORY` in its place, the container builds it",
                chaincode.name
            );
        }
    }
}

fn unreadable(path: &Path, error: &io::Error) -> CommandError {
    let failure = format!("failed to read {}: {error}", path.display());
    let found = path.ancestors().find_map(|path| path.metadata().ok());
    match found.filter(|_| error.kind() == ErrorKind::PermissionDenied) {
        Some(found) => {
            let owner = format!("{}:{}", found.uid(), found.gid());
            format!("{failure}; let everyone read it, or run the container with `--user {owner}`")
                .into()
        }
        None => failure.into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mounted_files_choose_the_manifest() {
        let project = tempfile::tempdir().unwrap();
        let volume = tempfile::tempdir().unwrap();
        let choose = |args: &ProjectArgs| {
            args.manifest(project.path(), &volume.path().join("network.yaml")).unwrap()
        };
        let contract = |args: &ProjectArgs| {
            let mut network = weft_local::read_manifest(&choose(args)).unwrap().network;
            let chaincode = network.channels.remove(0).chaincodes.remove(0);
            (chaincode.name, chaincode.program)
        };
        let sample = Program::Command(vec!["asset-contract".into()]);
        assert_eq!(contract(&ProjectArgs::default()), ("asset".into(), sample));

        std::fs::write(project.path().join("package.json"), "{}").unwrap();
        let named = ProjectArgs { chaincode: Some("true".into()), ..ProjectArgs::default() };
        let source = Program::Source(project.path().display().to_string());
        assert_eq!(contract(&named), ("true".into(), source));

        let own = project.path().join("network.yaml");
        std::fs::write(&own, "").unwrap();
        assert_eq!(choose(&named), [own]);
    }
}
