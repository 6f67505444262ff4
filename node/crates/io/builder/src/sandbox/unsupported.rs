//! Systems other than Linux have no sandbox.

use std::path::PathBuf;
use std::process::{Child, Command};

use rustix::process::Pid;

const REASON: &str = "it needs Linux";

pub(super) fn check_support() -> Result<(), String> {
    Err(REASON.to_owned())
}

pub(super) fn spawn(
    _: Command,
    _: Pid,
    _: &[PathBuf],
    _: &[PathBuf],
    _: u8,
) -> Result<Child, String> {
    Err(REASON.to_owned())
}
