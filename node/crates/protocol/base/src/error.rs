//! Errors with their causes.

use std::error::Error;

/// An error and its causes, outermost first.
pub fn causes<'a>(
    error: &'a (dyn Error + 'static),
) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    std::iter::successors(Some(error), |&error| error.source())
}

/// The texts of an error and its causes on one line, outermost first.
///
/// A cause is left out when its text is present already, as some errors print their cause
/// themselves.
#[must_use]
pub fn report(error: &dyn Error) -> String {
    let mut text = error.to_string();
    for cause in error.source().into_iter().flat_map(causes) {
        let cause = cause.to_string();
        if !text.contains(&cause) {
            text.push_str(": ");
            text.push_str(&cause);
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, thiserror::Error)]
    enum Failure {
        #[error("the disk is full")]
        Disk,
        #[error("failed to write {0}")]
        Write(&'static str, #[source] Box<Failure>),
        #[error("failed to commit: {0}")]
        Commit(#[source] Box<Failure>),
    }

    #[test]
    fn causes_are_named_once_and_in_order() {
        let write = Failure::Write("block 7", Box::new(Failure::Disk));
        assert_eq!(report(&write), "failed to write block 7: the disk is full");
        let commit = Failure::Commit(Box::new(write));
        assert_eq!(report(&commit), "failed to commit: failed to write block 7: the disk is full");
        assert_eq!(report(&Failure::Disk), "the disk is full");
        assert_eq!(causes(&commit).count(), 3);
    }
}
