//! The two kinds of file, with their formats and limits.

use std::fmt;

use weft_base::Format;

/// Which of the two files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileKind {
    /// From a member to a newcomer.
    Invitation,
    /// From the newcomer back.
    Answer,
}

impl FileKind {
    pub(super) fn format(self) -> Format {
        match self {
            FileKind::Invitation => Format::new("the invitation", 1),
            FileKind::Answer => Format::new("the answer", 1),
        }
    }

    /// The most bytes before base64. An answer has to fit into a Channel's `decisions`.
    pub(super) fn max_bytes(self) -> usize {
        match self {
            FileKind::Invitation => 1024 * 1024,
            FileKind::Answer => 128 * 1024,
        }
    }

    pub(super) fn other(self) -> FileKind {
        match self {
            FileKind::Invitation => FileKind::Answer,
            FileKind::Answer => FileKind::Invitation,
        }
    }

    /// The command that reads it.
    pub(super) fn reader(self) -> &'static str {
        match self {
            FileKind::Invitation => "weft member join",
            FileKind::Answer => "weft member admit",
        }
    }
}

impl fmt::Display for FileKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            FileKind::Invitation => "invitation",
            FileKind::Answer => "answer",
        })
    }
}
