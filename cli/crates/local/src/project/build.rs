//! The build that makes the program of a `command`, which `weft up` runs in the user's project.
//! It is known only where the command shows which build made its program.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::SystemTime;

use serde_json::Value;
use tokio::process::Command;
use walkdir::WalkDir;

use crate::files::FileError;
use crate::process::Program;

/// The command line of Fabric's library for Node.
const NODE_SHIM: &str = "fabric-chaincode-node";
/// Loads a contract's module as that program does. A module may leave timers behind.
const LOAD_MODULE: &str = "const loaded = require(process.cwd());
    const isClass = (contract) => typeof contract === 'function';
    const hasContracts = (loaded.contracts || [loaded]).every(isClass);
    if (!hasContracts) console.error('the module exports neither a class nor a list `contracts` of classes');
    process.exit(hasContracts ? 0 : 1);";
/// Most lines that are shown of a failed build.
const MAX_ERROR_LINES: usize = 40;

const NODE_INPUTS: &[&str] = &["ts", "mts", "cts", "tsx", "js", "mjs", "cjs", "json"];
const TYPESCRIPT_INPUTS: &[&str] = &["ts", "mts", "cts", "tsx", "json"];
const GO_INPUTS: &[&str] = &["go", "mod", "sum", "work", "json"];
const JAVA_INPUTS: &[&str] = &["java", "kt", "xml", "properties", "json"];
const RUST_INPUTS: &[&str] = &["rs", "toml", "lock", "proto", "json"];

/// A build in a project's own directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ProjectBuild {
    /// The project.
    pub(crate) dir: PathBuf,
    /// The extensions of the files that it reads.
    pub(crate) inputs: &'static [&'static str],
    /// The files and directories that the program consists of.
    pub(crate) results: Vec<PathBuf>,
    /// Whether it compiles. Otherwise it only checks that the sources load.
    pub(crate) compiles: bool,
    command: Vec<String>,
    env: Vec<(String, String)>,
    /// A directory that a failed build empties, while the running program still loads from it.
    fragile: Option<PathBuf>,
}

/// Why a project was not built.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ProjectBuildError {
    #[error("failed to run `{command}` in {}", dir.display())]
    Start {
        command: String,
        dir: PathBuf,
        #[source]
        source: std::io::Error,
    },
    #[error("`{command}` failed in {}:\n{output}", dir.display())]
    Failed { command: String, dir: PathBuf, output: String },
    #[error(transparent)]
    Record(#[from] FileError),
}

impl ProjectBuild {
    /// The build of a program, if it is known.
    pub(crate) fn of(program: &Program) -> Option<ProjectBuild> {
        [of_node, of_maven, of_cargo, of_go]
            .into_iter()
            .find_map(|of_language| of_language(program))
    }

    pub(crate) fn new(
        dir: &Path,
        command: &[&str],
        inputs: &'static [&'static str],
    ) -> ProjectBuild {
        ProjectBuild {
            dir: dir.components().collect(),
            inputs,
            results: Vec::new(),
            compiles: true,
            command: command.iter().map(|word| (*word).to_owned()).collect(),
            env: Vec::new(),
            fragile: None,
        }
    }

    /// The program and its subcommands, such as `npm run build`.
    pub(crate) fn name(&self) -> String {
        let words = self.command.iter().take_while(|word| !word.starts_with('-'));
        words.cloned().collect::<Vec<_>>().join(" ")
    }

    /// Whether this machine has the build's tool.
    pub(crate) fn has_tool(&self) -> bool {
        let path = std::env::var_os("PATH");
        self.command.first().is_some_and(|tool| which::which_in(tool, path, &self.dir).is_ok())
    }

    /// Runs the build to its end.
    pub(crate) async fn run(&self) -> Result<(), ProjectBuildError> {
        let kept = self.fragile.as_deref().map(KeptFile::all_below).unwrap_or_default();
        let mut words = self.command.iter();
        let mut command = Command::new(words.next().map_or("", String::as_str));
        command.args(words).envs(self.env.iter().cloned()).current_dir(&self.dir);
        let ran = command.stdin(Stdio::null()).kill_on_drop(true).output().await;
        let ran = ran.map_err(|source| ProjectBuildError::Start {
            command: self.name(),
            dir: self.dir.clone(),
            source,
        })?;
        if ran.status.success() {
            return Ok(());
        }
        for file in kept {
            // The build's own error matters more, and its next run writes the file.
            let _ = file.restore();
        }
        let output = explanation(&String::from_utf8_lossy(&[ran.stdout, ran.stderr].concat()));
        Err(ProjectBuildError::Failed { command: self.name(), dir: self.dir.clone(), output })
    }
}

/// The first lines of a failed build's output, without Node's own stack and Maven's general advice.
fn explanation(output: &str) -> String {
    let has_content = |line: &&str| {
        !line.trim().is_empty() && !line.contains("node:internal/") && !line.contains("[eval]")
    };
    let lines = output.lines().filter(has_content);
    let lines = lines.take_while(|line| !line.ends_with("-> [Help 1]") || line.len() > 40);
    let lines = lines.take(MAX_ERROR_LINES).map(|line| line.replace('\t', "    "));
    lines.collect::<Vec<_>>().join("\n")
}

fn file_name(word: &str) -> &str {
    word.rsplit('/').next().unwrap_or(word)
}

/// The value of an option, in either of its spellings.
fn option<'a>(command: &'a [String], name: &str) -> Option<&'a str> {
    let joined = command.iter().find_map(|word| word.strip_prefix(name)?.strip_prefix('='));
    joined.or_else(|| command.iter().skip_while(|word| *word != name).nth(1).map(String::as_str))
}

fn of_node(program: &Program) -> Option<ProjectBuild> {
    let Program { command, folder, .. } = program;
    let runs_module = command.iter().any(|word| file_name(word) == NODE_SHIM);
    let is_script = |word: &&String| [".js", ".cjs", ".mjs"].iter().any(|end| word.ends_with(end));
    let mut script = None;
    let dir = match file_name(command.first()?) {
        _ if runs_module => folder.join(option(command, "--module-path").unwrap_or(".")),
        "npm" => folder.join(option(command, "--prefix").unwrap_or(".")),
        "node" => {
            let file = script.insert(folder.join(command.iter().find(is_script)?));
            let mut inside = file.ancestors().take_while(|dir| dir.starts_with(folder));
            inside.find(|dir| dir.join("package.json").is_file())?.to_owned()
        }
        _ => return None,
    };
    let text = weft_files::read_text(&dir.join("package.json")).ok()?;
    let project: Value = serde_json::from_str(&text).ok()?;
    let compiles = project["scripts"]["build"].is_string() && dir.join("tsconfig.json").is_file();
    let named = project["main"].as_str().or(compiles.then_some("index.js"));
    let main = script.clone().or_else(|| Some(dir.join(named?)))?;
    let main: PathBuf = main.components().collect();
    let top = main.strip_prefix(&dir).ok()?.iter().next().map(|top| dir.join(top));
    let output = top.filter(|top| *top != main);

    if compiles {
        let build = ProjectBuild::new(&dir, &["npm", "run", "build", "--silent"], NODE_INPUTS);
        // The output lies among the sources, and must not start another build.
        if main.with_extension("ts").is_file() {
            return Some(ProjectBuild { results: vec![dir], inputs: TYPESCRIPT_INPUTS, ..build });
        }
        return Some(ProjectBuild { results: vec![output.unwrap_or(dir)], ..build });
    }
    let check = match runs_module {
        true => ["node", "--eval", LOAD_MODULE],
        false => ["node", "--check", main.to_str()?],
    };
    Some(ProjectBuild {
        results: [dir.clone()].into_iter().chain(output).collect(),
        compiles: false,
        // A debugger's port is taken by the running program.
        env: program
            .env
            .iter()
            .filter(|(_, value)| !value.contains("--inspect"))
            .cloned()
            .collect(),
        ..ProjectBuild::new(&dir, &check, NODE_INPUTS)
    })
}

fn of_maven(program: &Program) -> Option<ProjectBuild> {
    let dir = &program.folder;
    let target = dir.join("target");
    let paths = program.command.iter().flat_map(|word| word.split(':'));
    let mut results: Vec<_> = paths.map(|path| dir.join(path.trim_end_matches("/*"))).collect();
    results.retain(|path| path.starts_with(&target));
    if results.is_empty() || !dir.join("pom.xml").is_file() {
        return None;
    }
    let maven = if dir.join("mvnw").is_file() { "./mvnw" } else { "mvn" };
    let command = [maven, "package", "--batch-mode", "--quiet", "-Dmaven.test.skip=true"];
    let fragile = Some(target.join("classes"));
    Some(ProjectBuild { results, fragile, ..ProjectBuild::new(dir, &command, JAVA_INPUTS) })
}

fn of_cargo(program: &Program) -> Option<ProjectBuild> {
    let dir = &program.folder;
    let file = Path::new(program.command.first()?);
    let inside = file.strip_prefix(dir.join("target")).ok()?.to_str()?;
    let (profile, name) = inside.split_once('/')?;
    if name.contains('/') || !dir.join("Cargo.toml").is_file() {
        return None;
    }
    let profile = if profile == "debug" { "dev" } else { profile };
    let command = ["cargo", "build", "--quiet", "--profile", profile, "--bin", name];
    let build = ProjectBuild::new(dir, &command, RUST_INPUTS);
    Some(ProjectBuild { results: vec![file.to_owned()], ..build })
}

/// A program of Go records the package and the flags that it was built from.
fn of_go(program: &Program) -> Option<ProjectBuild> {
    let dir = &program.folder;
    let go_mod = weft_files::read_text(&dir.join("go.mod")).ok()?;
    let files = program.command.iter().map(|word| dir.join(word));
    for file in files.filter(|file| file.starts_with(dir) && file.is_file()) {
        let mut command = std::process::Command::new("go");
        let info = command.args(["version", "-m"]).arg(&file).output().ok()?;
        let Some(arguments) = go_arguments(&String::from_utf8_lossy(&info.stdout), &go_mod) else {
            continue;
        };
        let mut build = ProjectBuild::new(dir, &["go", "build", "-o", file.to_str()?], GO_INPUTS);
        build.command.extend(arguments);
        return Some(ProjectBuild { results: vec![file], ..build });
    }
    None
}

/// The arguments of `go build` by the output of `go version -m`, for a program of this module.
fn go_arguments(info: &str, go_mod: &str) -> Option<Vec<String>> {
    let values = |key: &'static str| {
        info.lines().filter_map(move |line| line.trim().strip_prefix(key)?.strip_prefix('\t'))
    };
    let module = values("mod").next()?.split('\t').next()?;
    let is_declared = |line: &str| {
        let words = line.split_whitespace().map(|word| word.trim_matches('"'));
        words.take(2).eq(["module", module])
    };
    let package = values("path").next().filter(|_| go_mod.lines().any(is_declared))?;
    let flag = |setting: &str| {
        let (name, value) = setting.split_once('=').filter(|_| setting.starts_with('-'))?;
        let unquoted = serde_json::from_str::<String>(value).unwrap_or_else(|_| value.to_owned());
        Some(format!("{name}={unquoted}"))
    };
    Some(values("build").filter_map(flag).chain([package.to_owned()]).collect())
}

/// A file as it was before a build.
struct KeptFile {
    path: PathBuf,
    content: Vec<u8>,
    modified: SystemTime,
}

impl KeptFile {
    fn all_below(dir: &Path) -> Vec<KeptFile> {
        let read = |entry: walkdir::DirEntry| {
            let modified = entry.metadata().ok()?.modified().ok()?;
            let content = fs::read(entry.path()).ok()?;
            Some(KeptFile { path: entry.into_path(), content, modified })
        };
        WalkDir::new(dir).into_iter().flatten().filter_map(read).collect()
    }

    /// With its time, so that the next build does not take it for up to date.
    fn restore(&self) -> std::io::Result<()> {
        self.path.parent().map(fs::create_dir_all).transpose()?;
        let mut file = File::create(&self.path)?;
        file.write_all(&self.content)?;
        file.set_modified(self.modified)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks the build of a command in a project with these files: its name and its results.
    fn check(files: &[(&str, &str)], command: &[&str], expected: Option<(&str, &[&str])>) {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = dir.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let mut words: Vec<String> = command.iter().map(|word| (*word).to_owned()).collect();
        // As `weft up` resolves it.
        let folder = dir.path().join(".");
        if words[0].contains('/') {
            words[0] = folder.join(&words[0]).display().to_string();
        }
        let program = Program {
            name: String::new(),
            command: words,
            env: Vec::new(),
            folder,
            log: PathBuf::new(),
        };
        let found = ProjectBuild::of(&program).map(|build| (build.name(), build.results));
        let expected = expected.map(|(name, results)| {
            (name.to_owned(), results.iter().map(|path| dir.path().join(path)).collect())
        });
        assert_eq!(found, expected, "{command:?}");
    }

    #[test]
    fn the_command_and_the_project_show_the_build() {
        let shim = "node_modules/.bin/fabric-chaincode-node";
        let compiled =
            "\u{feff}{\"main\": \"./lib/a/index.js\", \"scripts\": {\"build\": \"tsc\"}}";
        let typescript = [("package.json", compiled), ("tsconfig.json", "")];
        let by_npm = Some(("npm run build", &["lib"][..]));
        check(&typescript, &[shim, "server"], by_npm);
        check(&typescript, &["node", "--inspect", shim, "server"], by_npm);
        check(&typescript, &["npm", "start"], by_npm);
        check(&typescript, &["node", "out/cc.js"], Some(("npm run build", &["out"])));
        check(&typescript, &["asset-contract"], None);
        for json in [
            r#"{"main": "src/index.js", "scripts": {"build": "tsc"}}"#,
            r#"{"scripts": {"build": "tsc"}}"#,
        ] {
            let files = [("package.json", json), ("tsconfig.json", ""), ("src/index.ts", "")];
            check(&files, &["npm", "start"], Some(("npm run build", &[""])));
        }
        let below = [("cc/package.json", r#"{"main": "index.js"}"#)];
        check(&below, &[shim, "server", "--module-path", "cc"], Some(("node", &["cc"])));
        check(&below, &[shim, "server"], None);

        let java = ["java", "-cp", "target/classes:target/dependency/*", "Main"];
        let by_maven = Some(("mvn package", &["target/classes", "target/dependency"][..]));
        check(&[("pom.xml", "")], &java, by_maven);
        check(&[("pom.xml", "")], &["java", "-jar", "/opt/cc.jar"], None);
        check(&[], &java, None);

        let by_cargo = Some(("cargo build", &["target/debug/cc"][..]));
        check(&[("Cargo.toml", "")], &["target/debug/cc"], by_cargo);
        check(&[("Cargo.toml", "")], &["../target/debug/cc"], None);
    }

    #[tokio::test]
    async fn a_module_passes_only_with_its_contracts() {
        let dir = tempfile::tempdir().unwrap();
        let check = ProjectBuild::new(dir.path(), &["node", "--eval", LOAD_MODULE], &[]);
        for (exports, passes) in [
            ("{contracts: [class {}]}", true),
            ("class {}", true),
            ("{contract: [class {}]}", false),
            ("{contracts: [undefined]}", false),
        ] {
            fs::write(dir.path().join("index.js"), format!("module.exports = {exports}")).unwrap();
            assert_eq!(check.run().await.is_ok(), passes, "{exports}");
        }
    }

    #[test]
    fn a_program_of_go_is_built_again_with_its_flags() {
        let info = "bin/cc: go1.24.0\n\tpath\tshop/cmd/cc\n\tmod\tshop\t(devel)\t\n\
            \tbuild\t-gcflags=\"all=-N -l\"\n\tbuild\t-trimpath=true\n\tbuild\tGOOS=linux\n";
        let arguments = go_arguments(info, "// Ours.\r\nmodule shop\r\n").unwrap();
        assert_eq!(arguments, ["-gcflags=all=-N -l", "-trimpath=true", "shop/cmd/cc"]);
        assert_eq!(go_arguments(info, "module other\n"), None);
    }

    #[tokio::test]
    async fn a_failed_build_leaves_the_classes_of_the_running_program() {
        let dir = tempfile::tempdir().unwrap();
        let class = dir.path().join("classes/a/A.class");
        fs::create_dir_all(class.parent().unwrap()).unwrap();
        fs::write(&class, "old").unwrap();
        let written = || fs::metadata(&class).unwrap().modified().unwrap();
        let before = written();
        let command = ["sh", "-c", "rm -r classes; echo 'A.java:[3,1] no'; exit 1"];
        let fragile = Some(dir.path().join("classes"));
        let build = ProjectBuild { fragile, ..ProjectBuild::new(dir.path(), &command, &[]) };
        assert!(build.run().await.unwrap_err().to_string().ends_with(":\nA.java:[3,1] no"));
        assert_eq!(fs::read_to_string(&class).unwrap(), "old");
        assert_eq!(written(), before);
    }
}
