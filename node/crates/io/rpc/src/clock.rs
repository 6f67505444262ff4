//! The system's clock, for crates that do I/O. Pure crates take the time as an argument.

use std::time::SystemTime;

use weft_types::Timestamp;

/// The present.
#[must_use]
pub fn now() -> Timestamp {
    Timestamp::from_system_time(SystemTime::now())
}
