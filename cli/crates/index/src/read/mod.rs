//! Queries on one channel. Lists come in pages: `next` is the cursor of the following one.

mod blocks;
mod channel;
mod conflict;
mod events;
mod evidence;
mod gaps;
mod identities;
mod reader;
mod selector;
mod spans;
mod state;
mod transactions;

pub use blocks::{Block, BlockDetail};
pub(crate) use channel::channels;
pub use channel::{Activity, Approval, Checkpoint, ConfigVersion, Gap};
pub use conflict::Conflict;
pub use events::{Event, EventFilter};
pub use evidence::KeyPolicy;
pub use identities::{Identity, Signer};
pub use reader::{Page, Paging, Reader, Shown};
pub use spans::CallNames;
pub use state::{Change, Entry, KeyFilter, Namespace, Period, Space};
pub use transactions::{RangeRead, Read, Transaction, TransactionDetail, TransactionFilter, Write};
