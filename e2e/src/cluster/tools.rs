//! Programs that a user has: `kubectl`, `helm`, `openssl`.

use std::io::Write;
use std::process::{Command, Stdio};

use anyhow::{Context, bail};

pub use crate::page::checkout;

/// Namespace of the operator's release.
pub const NAMESPACE: &str = "weft-system";
/// Labels of the operator's pods.
pub const LABELS: &str = "app.kubernetes.io/name=weft-operator";

/// Runs `kubectl` and returns its output.
///
/// # Errors
/// When it fails, with its output.
pub fn kubectl(arguments: &[&str]) -> anyhow::Result<String> {
    run(Command::new("kubectl").args(arguments), "")
}

/// Runs the Helm of `$HELM`, or `helm`.
///
/// # Errors
/// When it fails, with its output.
pub fn helm(arguments: &[&str]) -> anyhow::Result<String> {
    run(Command::new(helm_program()).args(arguments), "")
}

pub(super) fn helm_program() -> String {
    std::env::var("HELM").unwrap_or_else(|_| "helm".to_owned())
}

/// Runs a program to its end and returns its output.
///
/// # Errors
/// When it cannot be started or fails, with its output.
pub fn run(command: &mut Command, input: &str) -> anyhow::Result<String> {
    let what = format!("{:?} {:?}", command.get_program(), command.get_args().collect::<Vec<_>>());
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().with_context(|| format!("failed to start {what}"))?;
    if let Some(mut stdin) = child.stdin.take() {
        // A program that does not read its input has ended; its status says why.
        let _ = stdin.write_all(input.as_bytes());
    }
    let output = child.wait_with_output()?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    if !output.status.success() {
        bail!("{what} failed: {}{text}", String::from_utf8_lossy(&output.stderr));
    }
    Ok(text)
}
