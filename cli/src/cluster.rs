//! Commands on a cluster: `kubectl-weft` carries them out, in place of this process.

use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;

use crate::answer::CommandError;

const PROGRAM: &str = "kubectl-weft";

/// Becomes `kubectl-weft` with the same arguments; returns only when it cannot.
pub(crate) fn hand_over() -> CommandError {
    let Some(program) = find() else {
        return format!(
            "failed to find {PROGRAM}, which works on clusters; install it beside weft or on the PATH"
        )
        .into();
    };
    let error = Command::new(&program).args(std::env::args_os().skip(1)).exec();
    format!("failed to run {}: {error}", program.display()).into()
}

/// The program beside this one, or on the path. Links to this very program do not count.
fn find() -> Option<PathBuf> {
    let own = std::env::current_exe().and_then(std::fs::canonicalize).ok()?;
    let path = std::env::var_os("PATH").unwrap_or_default();
    let beside = own.with_file_name(PROGRAM);
    let on_path = std::env::split_paths(&path).map(|folder| folder.join(PROGRAM));
    std::iter::once(beside)
        .chain(on_path)
        .find(|program| program.canonicalize().is_ok_and(|real| real.is_file() && real != own))
}

/// Why a command cannot be carried out without a cluster.
pub(crate) fn not_chosen(command: &str) -> CommandError {
    format!(
        "{command} is for a network in a cluster: call it as `kubectl weft {command}`, or add --cluster or -n NAMESPACE"
    )
    .into()
}
