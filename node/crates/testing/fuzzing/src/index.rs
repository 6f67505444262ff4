//! The console's index: blocks that become rows of a real SQLite file, and queries on them.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use bytes::Bytes;
use futures::TryStreamExt as _;
use parking_lot::{Mutex, MutexGuard};
use prost::Message as _;
use tempfile::TempDir;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc;
use weft_index::backup::{Heights, Imported};
use weft_index::read::{
    EventFilter, KeyFilter, Page, Paging, Period, Shown, Space, TransactionFilter,
};
use weft_index::{Arrival, Batch, Chain, Index, IndexError, Location, Reader, Time};
use weft_msp::SigningIdentity;
use weft_protos::rwset::TxPvtReadWriteSet;
use weft_testkit::Network;
use weft_testkit::draft::{CHAINCODE, CHANNEL, Draft};
use weft_types::block::{self, metadata};
use weft_types::{TxFilter, ValidationCode};

use crate::fixture::{BLOCK, BUNDLE};
use crate::parts::split;

/// The collection whose values are stored.
pub const COLLECTION: &str = "prices";

/// What a part of the target `index_block` is, in the low bits of its first byte.
pub mod part {
    /// A whole envelope.
    pub const ENVELOPE: u8 = 0;
    /// The read-write set of a sound transaction.
    pub const RESULTS: u8 = 1;
    /// Its event.
    pub const EVENT: u8 = 2;
    /// Its id.
    pub const ID: u8 = 3;
    /// The data of its payload.
    pub const DATA: u8 = 4;
    /// The private data of the transaction before.
    pub const PRIVATE: u8 = 5;
    pub(super) const KINDS: u8 = 6;
    /// The bit that makes the transaction invalid.
    pub const INVALID: u8 = 0x80;
}

static CREATOR: LazyLock<SigningIdentity> =
    LazyLock::new(|| Network::new(1, 1).org(1).client.clone());
static STORE: LazyLock<Mutex<Store>> = LazyLock::new(|| Mutex::new(Store::new()));

struct Store {
    runtime: Runtime,
    index: Index,
    _directory: TempDir,
}

#[derive(Default)]
struct Content {
    envelopes: Vec<Bytes>,
    codes: Vec<ValidationCode>,
    private: BTreeMap<u64, TxPvtReadWriteSet>,
}

impl Store {
    fn new() -> Self {
        let runtime = Builder::new_current_thread().enable_all().build().unwrap();
        let directory = tempfile::tempdir().unwrap();
        let location = Location::Sqlite(directory.path().join("index.db"));
        let index = runtime.block_on(Index::open(location)).unwrap();
        Self { runtime, index, _directory: directory }
    }

    /// The index with a genesis block and one more; `None` if a peer would refuse that one.
    fn with(content: Content) -> Option<MutexGuard<'static, Self>> {
        let collections = [format!("{CHAINCODE}/{COLLECTION}")];
        let arrival = Arrival {
            now: Time::from_millis(1_700_000_000_000),
            is_live: true,
            private: &content.private,
            collections: &collections,
        };
        let mut chain = Chain::default();
        let mut batch = Batch::new(CHANNEL, &chain);
        batch.add(&chain.advance(BLOCK.clone()).unwrap(), &arrival);
        // As after a gap, so that the block needs no orderer's signature.
        chain.config = None;
        let previous = chain.last_hash.clone().unwrap();
        let mut next = block::new(BUNDLE.suite(), 1, previous, content.envelopes);
        metadata::set_filter(&mut next, TxFilter::from_codes(&content.codes));
        batch.add(&chain.advance(next).ok()?, &arrival);

        let store = STORE.lock();
        store.runtime.block_on(store.index.forget(CHANNEL)).unwrap();
        store.runtime.block_on(store.index.commit(batch)).expect("no block stops the index");
        Some(store)
    }

    fn read(&self, work: impl FnOnce(&mut Reader<'_>) -> Result<(), IndexError> + Send + 'static) {
        let shown = Shown(vec![format!("{CHAINCODE}/{COLLECTION}")]);
        let reading = self.index.read(CHANNEL, |reader| work(reader.showing(shown)));
        self.runtime.block_on(reading).expect("what was stored can be read");
    }
}

/// Transactions that are whole, or sound but for one part.
pub(crate) fn block(data: &[u8]) {
    let mut content = Content::default();
    for (kind, bytes) in split(data.get(1..).unwrap_or_default()) {
        let bytes = Bytes::copy_from_slice(bytes);
        let mut draft = Draft::new(CREATOR.clone());
        let mut whole = None;
        match (kind & !part::INVALID) % part::KINDS {
            part::ENVELOPE => whole = Some(bytes),
            part::RESULTS => draft.results = Some(bytes),
            part::EVENT => draft.events = bytes,
            part::ID => draft.tx_id = Some(String::from_utf8_lossy(&bytes).into_owned()),
            part::DATA => draft.data = Some(bytes),
            _ => {
                let position = content.envelopes.len().saturating_sub(1) as u64;
                content.private.extend(TxPvtReadWriteSet::decode(bytes).map(|set| (position, set)));
                continue;
            }
        }
        content.envelopes.push(whole.unwrap_or_else(|| draft.raw()));
        content.codes.push(match kind & part::INVALID {
            0 => ValidationCode::Valid,
            _ => ValidationCode::MvccReadConflict,
        });
    }
    let count = content.envelopes.len();
    let Some(store) = Store::with(content) else { return };
    store.read(move |reader| {
        let all = Paging::first(100);
        let filter = TransactionFilter { block: Some(1), ..TransactionFilter::default() };
        let transactions = reader.transactions(&filter, &all)?.items;
        assert_eq!(transactions.len(), count, "each transaction has a row");
        for transaction in transactions {
            let detail = reader.transaction_detail(&transaction.at.to_string(), None)?;
            serde_json::to_vec(&detail.expect("it is found by its place")).unwrap();
        }
        serde_json::to_vec(&reader.events(&EventFilter::default(), Period::default(), &all)?)
            .unwrap();
        for space in reader.all_spaces()? {
            serde_json::to_vec(&reader.keys(&space, &KeyFilter::default(), &all)?).unwrap();
            reader.namespace(space)?;
        }
        reader.chain().map(drop)
    });
}

/// A key, a cursor, a selector, a time and the key's value, one a line.
pub(crate) fn query(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    let mut lines = text.splitn(5, '\n').map(str::to_owned);
    let [key, cursor, selector, time, value] =
        std::array::from_fn(|_| lines.next().unwrap_or_default());
    if key.is_empty() || value.is_empty() {
        return;
    }
    let keys = [key.clone(), format!("{key}\0"), format!("{key}\u{1}")];
    let mut draft = Draft::new(CREATOR.clone());
    for key in &keys {
        draft.set.write(CHAINCODE, key, &value);
    }
    let codes = vec![ValidationCode::Valid];
    let content = Content { envelopes: vec![draft.raw()], codes, ..Content::default() };
    Store::with(content).expect("a sound block").read(move |reader| {
        let space = Space { chaincode: CHAINCODE.to_owned(), collection: None };
        let entry = reader.key(&space, &key)?.expect("a key that was written exists");
        assert_eq!(entry.key.key, key);
        assert_eq!(entry.value.text.as_ref(), (!value.contains('\0')).then_some(&value));

        let filter = KeyFilter { prefix: key.clone(), ..KeyFilter::default() };
        let mut paging = Paging::first(1);
        let mut listed = Vec::new();
        while listed.is_empty() || paging.cursor.is_some() {
            let page = reader.keys(&space, &filter, &paging)?;
            assert!(!page.items.is_empty() && listed.len() < keys.len(), "{listed:?}");
            listed.extend(page.items.into_iter().map(|entry| entry.key.key));
            paging.cursor = page.next;
        }
        listed.sort();
        assert_eq!(listed, keys, "pages have each key once");

        let moment = Time::parse(&time);
        assert_eq!(moment.and_then(|moment| Time::parse(&moment.to_string())), moment);
        let period = Period { from: moment, ..Period::default() };
        let calls = TransactionFilter { function: Some(key.clone()), period, ..Default::default() };
        paging.cursor = Some(cursor);
        for paging in [Paging::first(2), paging] {
            answered(reader.select(&space, &filter, &selector, &paging));
            answered(reader.keys(&space, &filter, &paging));
            answered(reader.history(&space, &key, period, &paging));
            answered(reader.transactions(&calls, &paging));
            answered(reader.events(&EventFilter::default(), Period::default(), &paging));
            answered(reader.blocks(&paging));
            answered(reader.configs(&paging));
            answered(reader.identities(&key, &paging));
            answered(reader.audit(None, &paging));
        }
        reader.block(&key)?;
        reader.transaction(&key).map(drop)
    });
}

/// A backup's copy of the audit log and the webhooks.
pub(crate) fn records(data: &[u8]) {
    let store = Store::new();
    let import = |lines: Vec<Vec<u8>>| {
        let (sender, receiver) = mpsc::channel(lines.len().max(1));
        lines.into_iter().for_each(|line| sender.try_send(line).unwrap());
        drop(sender);
        store.runtime.block_on(store.index.import(receiver, Heights::new()))
    };
    let export = || store.runtime.block_on(store.index.export().try_collect::<Vec<_>>()).unwrap();
    let before = export();
    let lines = data.trim_ascii().split(|byte| *byte == b'\n').map(<[u8]>::to_vec);
    if import(lines.collect()).is_err() {
        assert_eq!(export(), before, "a refused copy leaves nothing");
        return;
    }
    store.read(|reader| reader.audit(None, &Paging::first(100)).and(reader.webhooks()).map(drop));
    assert_eq!(import(export()).unwrap(), Imported::default(), "its own copy adds nothing");
}

/// Wrong input is refused as such, and never makes the database fail.
fn answered<T>(outcome: Result<Page<T>, IndexError>) {
    match outcome {
        Ok(_) | Err(IndexError::Cursor | IndexError::Selector(_)) => {}
        Err(IndexError::QueryOption { .. }) => {}
        Err(error) => panic!("{error:?}"),
    }
}
