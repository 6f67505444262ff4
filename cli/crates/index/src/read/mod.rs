//! Queries on one channel. Lists come in pages: `next` is the cursor of the following one.

mod accesses;
mod blocks;
mod channel;
mod conflict;
mod events;
mod evidence;
mod gaps;
mod history;
mod identities;
mod last_config;
mod page;
mod past;
mod reader;
mod search;
mod selector;
mod space;
mod spans;
mod state;
mod transactions;

pub use accesses::{RangeRead, Read, TransactionDetail, Write};
pub use blocks::{Block, BlockDetail};
pub(crate) use channel::channels;
pub use channel::{Activity, Approval, Checkpoint, ConfigVersion, Gap};
pub use conflict::Conflict;
pub use events::{Event, EventFilter};
pub use evidence::KeyPolicy;
pub use history::{Change, Deletion, Period};
pub use identities::{Expiry, Identity, Name, Signer};
pub(crate) use last_config::LastConfig;
pub use page::{Page, Paging};
pub use reader::{Reader, Shown};
pub use space::{KeyFilter, Space};
pub use spans::CallNames;
pub use state::{Entry, Namespace};
pub use transactions::{Transaction, TransactionFilter};
