//! Builds a package of the type `golang`.

use super::job::{Job, unusable};
use crate::error::BuildError;
use crate::files::is_executable;
use crate::start::{GO_PROGRAM, Start};

/// `path` is the import path of the main package.
pub(super) fn build(job: &Job<'_>, path: &str) -> Result<Start, BuildError> {
    let workspace = job.workspace;
    let sources = workspace.source.join("src");
    // Packages that are made by hand often have a directory of their author's machine there.
    let path = if is_import_path(path) { path } else { "." };
    let (dir, target) = match sources.join(path) {
        _ if sources.join("go.mod").is_file() => (sources, path),
        nested if nested.is_dir() => (nested, "."),
        _ => return Err(unusable("the package has neither src/go.mod nor its path below src/")),
    };

    let program = workspace.output.join(GO_PROGRAM);
    let mut command = job.command(&job.toolchain.find("go")?, &dir);
    command.args(["build", "-trimpath", "-buildvcs=false", "-o"]).arg(&program);
    command.env("GOCACHE", workspace.home.join("go-build")).env("GOWORK", "off");
    if dir.join("go.mod").is_file() {
        let modules = if dir.join("vendor").is_dir() { "-mod=vendor" } else { "-mod=readonly" };
        command.args([modules, "-modcacherw"]).env("GOPATH", workspace.home.join("go"));
    } else {
        command.env("GO111MODULE", "off").env("GOPATH", &workspace.source);
    }
    job.run(command.arg(target))?;
    if !is_executable(&program) {
        return Err(unusable("the package's path does not name a Go package `main`"));
    }
    Ok(Start::Go)
}

/// Also keeps the path from being an option or leaving the sources.
fn is_import_path(path: &str) -> bool {
    let is_element = |element: &str| {
        !element.is_empty()
            && !element.starts_with(['-', '.'])
            && element.chars().all(|c| c.is_ascii_alphanumeric() || "-._~+".contains(c))
    };
    path.split('/').all(is_element)
}
