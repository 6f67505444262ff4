//! Builds a package of the type `node`.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use serde::Deserialize;

use super::job::{Job, unusable};
use crate::error::{BuildError, failed};
use crate::files;
use crate::start::{NODE_SHIM, Start};

/// Largest `package.json`, bytes.
const MAX_PROJECT_BYTES: u64 = 1024 * 1024;

/// The fields of `package.json` that decide how a contract is built and started.
#[derive(Deserialize)]
pub(crate) struct NodeProject {
    main: Option<String>,
    #[serde(default)]
    scripts: BTreeMap<String, serde_json::Value>,
}

impl NodeProject {
    pub(crate) fn read(dir: &Path) -> Result<Self, BuildError> {
        let path = dir.join("package.json");
        if fs::metadata(&path).is_ok_and(|file| file.len() > MAX_PROJECT_BYTES) {
            return Err(unusable("package.json is larger than 1 MiB"));
        }
        let text = fs::read_to_string(&path).map_err(failed("read", &path))?;
        serde_json::from_str(text.trim_start_matches('\u{feff}'))
            .map_err(|error| unusable(&format!("failed to read package.json: {error}")))
    }

    /// The main file, if a `build` script may create it.
    pub(crate) fn compiled_main(&self) -> Option<&str> {
        let main = self.main.as_deref().filter(|_| self.scripts.contains_key("build"));
        main.map(|main| main.trim_start_matches("./"))
    }
}

pub(super) fn build(job: &Job<'_>) -> Result<Start, BuildError> {
    let sources = job.workspace.source.join("src");
    if !files::is_real_dir(&sources) || !sources.join("package.json").is_file() {
        return Err(unusable("the package has no src/package.json"));
    }
    let project = NodeProject::read(&sources)?;
    job.toolchain.find("node")?;
    let npm_program = job.toolchain.find("npm")?;

    let dir = &job.workspace.output;
    for entry in files::entries(&sources) {
        files::rename(&entry, &dir.join(entry.file_name().unwrap_or_default()))?;
    }
    let npm = |arguments: &[&str]| {
        let mut command = job.command(&npm_program, dir);
        command.args(arguments).env("npm_config_cache", job.workspace.home.join("npm"));
        for option in ["audit", "fund", "update_notifier", "progress"] {
            command.env(format!("npm_config_{option}"), "false");
        }
        // npm 6, which contracts on old shims need, ignores `--omit`. Later versions set this too.
        if arguments.contains(&"--omit=dev") {
            command.env("NODE_ENV", "production");
        }
        job.run(&command)
    };
    let has = |name: &str| dir.join(name).exists();
    let is_locked = has("package-lock.json") || has("npm-shrinkwrap.json");
    let install = if is_locked { "ci" } else { "install" };
    // Fabric needs TypeScript compiled before it is packed; such a package could not start there.
    if project.compiled_main().is_some_and(|main| !has(main) && !has(&format!("{main}.js"))) {
        npm(&[install, "--include=dev"])?;
        npm(&["run", "build"])?;
        npm(&["prune", "--omit=dev"])?;
    } else {
        npm(&[install, "--omit=dev"])?;
    }

    if project.scripts.contains_key("start") || has("server.js") {
        Ok(Start::Npm)
    } else if has(NODE_SHIM) {
        Ok(Start::NodeShim)
    } else {
        Err(unusable("package.json has neither a start script nor the dependency fabric-shim"))
    }
}
