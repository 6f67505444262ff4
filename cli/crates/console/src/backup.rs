//! A console's [`Records`] as a copy in a backup, which the operator takes at the [`Port`].

mod port;
mod records;

pub use port::Port;
pub use records::{Direction, Records};
pub use weft_index::Time;
pub use weft_index::backup::{Heights, Imported};
