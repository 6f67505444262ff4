//! The children of a container's first process, which also inherits every orphan.

use std::ffi::OsStr;
use std::io;
use std::process::{Command, Stdio};

use rustix::process::{Pid, Signal, WaitOptions, kill_process, wait};
use weft_local::directory::layout::Layout;

/// A `weft` that this process has started and not reaped yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Child(Pid);

impl Child {
    /// Starts a command on the network. Its messages go to the container's log. Its answer is
    /// dropped: it has addresses that are true only inside the container.
    pub(super) fn start(network: &Layout, arguments: &[&OsStr]) -> io::Result<Child> {
        let mut command = Command::new(std::env::current_exe()?);
        command.arg("--dir").arg(network.root()).args(arguments);
        let child = command.stdin(Stdio::null()).stdout(Stdio::null()).spawn()?;
        Ok(Child(Pid::from_child(&child)))
    }

    pub(super) fn terminate(self) {
        // It may have ended already.
        let _ = kill_process(self.0, Signal::TERM);
    }
}

/// Reaps one process that has ended, and returns it with whether it succeeded.
pub(super) fn reap() -> Option<(Child, bool)> {
    let (pid, status) = wait(WaitOptions::NOHANG).ok()??;
    Some((Child(pid), status.exit_status() == Some(0)))
}
