//! What all kinds of destinations share.

/// A name with its password, or the id of an access key with its secret.
pub type Login = (String, String);

/// More than a segment with the largest block has. A destination is not trusted with the reader's memory.
pub(crate) const LARGEST: u64 = 128 << 20;

/// A failure of a destination.
pub(crate) type Failure = Box<dyn std::error::Error + Send + Sync>;
