//! The supervisor's notes. Each is logged once, when it begins to hold.

use std::collections::{BTreeMap, BTreeSet};

use weft_converge::channel::JOINING_BY_SNAPSHOT;
use weft_model::text::{escaped, report};
use weft_plan::Waiting;

use crate::error::LocalError;
use crate::progress::Progress;

/// Reasons whose messages count blocks or bytes, and so differ from turn to turn.
const COUNTING: [&str; 2] = ["CatchingUp", JOINING_BY_SNAPSHOT];

/// The notes that were logged and still hold, by subject.
#[derive(Default)]
pub(crate) struct Logged(BTreeMap<String, BTreeSet<String>>);

impl Logged {
    /// Logs a subject's present notes that it did not have last time.
    pub(crate) fn update(&mut self, progress: &dyn Progress, subject: &str, notes: Vec<Waiting>) {
        let earlier = self.0.remove(subject).unwrap_or_default();
        let mut present = BTreeSet::new();
        for Waiting { reason, message } in notes {
            let key = if COUNTING.contains(&reason) { reason.to_owned() } else { message.clone() };
            if !earlier.contains(&key) {
                let text = message.strip_prefix(&format!("{subject}: ")).unwrap_or(&message);
                progress.note(&format!("{subject}: {text}"));
            }
            present.insert(key);
        }
        self.0.insert(subject.to_owned(), present);
    }
}

/// An error as a note.
pub(crate) fn failed(error: &LocalError) -> Waiting {
    Waiting::new("Failed", escaped(&report(error)))
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;
    use std::time::Duration;

    use super::*;

    #[derive(Default)]
    struct Notes(Mutex<Vec<String>>);

    impl Progress for Notes {
        fn done(&self, _subject: &str, _outcome: &str, _took: Duration) {}

        fn note(&self, text: &str) {
            self.0.lock().unwrap().push(text.to_owned());
        }
    }

    #[test]
    fn a_note_is_logged_when_it_begins_to_hold() {
        let notes = Notes::default();
        let mut logged = Logged::default();
        let down = || vec![Waiting::new("NoQuorum", "down")];
        let lag = |message: &str| vec![Waiting::new("CatchingUp", message)];
        for present in [down(), down(), lag("1 of 9"), lag("2 of 9"), down()] {
            logged.update(&notes, "channel a", present);
            logged.update(&notes, "channel b", Vec::new());
        }
        let expected = ["channel a: down", "channel a: 1 of 9", "channel a: down"];
        assert_eq!(*notes.0.lock().unwrap(), expected);
    }
}
