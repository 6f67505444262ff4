//! Files that survive a crash whole, and logs of bounded size.
//!
//! Every function blocks on the disk. Callers create the directories, and add the path to errors.

pub mod durable;
pub mod log;

/// The mode of a file that only its owner may read and write.
pub const PRIVATE: u32 = 0o600;
