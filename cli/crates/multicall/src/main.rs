//! `weft`, `kubectl-weft` and `weft-operator` as one file, whose name chooses the program. They
//! have most of their code in common, which is then optimized and stored once.
//!
//! Install it with hard links or copies: the programs start themselves and each other by the path
//! of the running file, and that path has its symbolic links resolved.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

type Program = fn() -> ExitCode;

/// The first of these that a name contains counts, so a name may also have a version in it.
const PROGRAMS: &[(&str, Program)] = &[
    #[cfg(feature = "operator")]
    ("weft-operator", weft_operator::main),
    ("kubectl", weft_kubectl::main),
    ("weft", weft_cli::main),
];

fn main() -> ExitCode {
    weft_ops::version::set(weft_commit::version!(), weft_commit::commit!());
    // The file comes first, so that a symbolic link of any name runs the program that it points to.
    let file = std::env::current_exe().ok();
    let called = std::env::args_os().next().map(PathBuf::from);
    let program = file.iter().chain(&called).find_map(|path| program_at(path));
    program.unwrap_or(weft_cli::main)()
}

fn program_at(path: &Path) -> Option<Program> {
    let name = path.file_name()?.to_str()?;
    PROGRAMS.iter().find(|(part, _)| name.contains(part)).map(|(_, program)| *program)
}
