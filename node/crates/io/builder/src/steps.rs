//! Runs the commands of one build within its limits of time and output.

use std::io::{self, Write as _};
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use weft_package::output::build_errors;

use crate::error::BuildError;
use crate::process::{Echo, POLL_INTERVAL, Process};
use crate::registries::Registries;
use crate::sandbox::Sandbox;

/// Most bytes that one command may print.
const MAX_OUTPUT_BYTES: u64 = 16 * 1024 * 1024;

/// The limits of one build.
pub(crate) struct Steps<'a> {
    started: Instant,
    timeout: Duration,
    cancelled: &'a AtomicBool,
    echo: Echo,
}

impl<'a> Steps<'a> {
    pub(crate) fn new(timeout: Duration, cancelled: &'a AtomicBool, echo: Echo) -> Self {
        Self { started: Instant::now(), timeout, cancelled, echo }
    }

    /// Runs a command to its end. None of its processes is left when this returns.
    pub(crate) fn run(
        &self,
        command: &Command,
        sandbox: Option<&Sandbox>,
    ) -> Result<(), BuildError> {
        self.run_masked(command, sandbox, &Registries::default())
    }

    /// As [`run`](Self::run), for a command that can read the secrets of `registries`. Its output
    /// is copied to standard error only at its end, and without them.
    pub(crate) fn run_masked(
        &self,
        command: &Command,
        sandbox: Option<&Sandbox>,
        registries: &Registries,
    ) -> Result<(), BuildError> {
        let name = name_of(command);
        let echo = if registries.is_empty() { self.echo.clone() } else { Echo::Nowhere };
        let mut process = Process::spawn(command, sandbox, echo)?;
        let status = loop {
            if process.output_bytes() > MAX_OUTPUT_BYTES {
                return Err(BuildError::Output { command: name, limit: MAX_OUTPUT_BYTES });
            }
            match process.exit_status() {
                Some(status) => break status,
                None => self.pause(&name)?,
            }
        };
        let output = registries.mask(process.stop());
        if !registries.is_empty() && matches!(self.echo, Echo::Stderr) {
            let _ = io::stderr().write_all(output.as_bytes());
        }
        if status.success() {
            return Ok(());
        }
        let lines = build_errors(&output);
        Err(BuildError::Failed { command: name, status: status.to_string(), lines })
    }

    /// Waits a moment for `command`, unless the build must end.
    pub(crate) fn pause(&self, command: &str) -> Result<(), BuildError> {
        if self.cancelled.load(Ordering::Relaxed) {
            return Err(BuildError::Cancelled);
        }
        if self.started.elapsed() > self.timeout {
            return Err(BuildError::Timeout { command: command.to_owned(), limit: self.timeout });
        }
        std::thread::sleep(POLL_INTERVAL);
        Ok(())
    }
}

/// The program and its subcommand, such as `go build`; the path of a program without a subcommand.
fn name_of(command: &Command) -> String {
    let program = Path::new(command.get_program());
    let arguments = command.get_args().filter_map(|argument| argument.to_str());
    let words: Vec<_> =
        arguments.take_while(|word| word.chars().all(char::is_alphabetic)).collect();
    if words.is_empty() {
        return program.display().to_string();
    }
    format!("{} {}", program.file_name().unwrap_or_default().display(), words.join(" "))
}
