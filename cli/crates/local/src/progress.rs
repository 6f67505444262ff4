//! Progress of a run: one line a step, with its duration.

use std::sync::Arc;
use std::time::{Duration, Instant};

use weft_ops::eprintln;
use weft_rpc::clock;

// Escapes control characters on a terminal.

/// Where the lines go.
pub trait Progress: Send + Sync {
    /// A step is done.
    fn done(&self, subject: &str, outcome: &str, took: Duration);
    /// A note that does not stop the run.
    fn note(&self, text: &str);
    /// A line of the plan, before any step is taken.
    fn planned(&self, line: &str) {
        self.note(line);
    }
}

/// Lines on standard error, so that standard output is for answers.
#[derive(Debug, Default)]
pub struct Terminal;

impl Progress for Terminal {
    fn done(&self, subject: &str, outcome: &str, took: Duration) {
        eprintln!("  {subject:<18} {outcome} ({:.1} s)", took.as_secs_f64());
    }

    fn note(&self, text: &str) {
        eprintln!("  note: {text}");
    }

    fn planned(&self, line: &str) {
        eprintln!("  plan: {line}");
    }
}

/// Lines with the time on standard error, for a log.
#[derive(Debug, Default)]
pub struct Dated;

impl Progress for Dated {
    fn done(&self, subject: &str, outcome: &str, _took: Duration) {
        self.note(&format!("{subject}: {outcome}"));
    }

    fn note(&self, text: &str) {
        eprintln!("{} {text}", clock::now());
    }
}

/// Passes on notes and the steps of contracts: the rest of a network is unchanged by a rebuild.
pub(super) struct Contracts(pub(super) Arc<dyn Progress>);

impl Progress for Contracts {
    fn done(&self, subject: &str, outcome: &str, took: Duration) {
        if subject.starts_with("chaincode ") {
            self.0.done(subject, outcome, took);
        }
    }

    fn note(&self, text: &str) {
        self.0.note(text);
    }
}

/// No output.
#[derive(Debug, Default)]
pub struct Silent;

impl Progress for Silent {
    fn done(&self, _subject: &str, _outcome: &str, _took: Duration) {}

    fn note(&self, _text: &str) {}
}

/// A step that is being timed.
pub struct Step<'a> {
    progress: &'a dyn Progress,
    subject: String,
    started: Instant,
}

impl<'a> Step<'a> {
    /// Starts the clock.
    pub fn begin(progress: &'a dyn Progress, subject: impl Into<String>) -> Step<'a> {
        Step { progress, subject: subject.into(), started: Instant::now() }
    }

    /// Reports the result.
    pub fn end(self, outcome: impl AsRef<str>) {
        self.progress.done(&self.subject, outcome.as_ref(), self.started.elapsed());
    }
}
