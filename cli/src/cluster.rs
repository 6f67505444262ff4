//! Commands on a cluster: `kubectl-weft` carries them out, in place of this process.

use std::os::unix::process::CommandExt;
use std::process::Command;

use crate::answer::CommandError;
use crate::installed;

const PROGRAM: &str = "kubectl-weft";

/// Becomes `kubectl-weft` with the same arguments; returns only when it cannot.
pub(crate) fn hand_over() -> CommandError {
    let Some(program) = installed::find(PROGRAM) else {
        return format!(
            "failed to find {PROGRAM}, which works on clusters; install it beside weft or on the PATH"
        )
        .into();
    };
    let error = Command::new(&program).args(std::env::args_os().skip(1)).exec();
    format!("failed to run {}: {error}", program.display()).into()
}

/// Why a command cannot be carried out without a cluster.
pub(crate) fn not_chosen(command: &str) -> CommandError {
    format!(
        "{command} is for a network in a cluster: call it as `kubectl weft {command}`, or add --cluster or -n NAMESPACE"
    )
    .into()
}
