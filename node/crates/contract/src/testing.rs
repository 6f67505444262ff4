//! Contracts under test: a ledger in memory that runs a contract's transactions, without a peer.
//!
//! ```
//! # use weft_contract::{Context, ContractError, Functions, testing::MockLedger};
//! # async fn put(ctx: Context, key: String, value: String) -> Result<(), ContractError> {
//! #     ctx.put_state(&key, value).await
//! # }
//! # let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
//! # runtime.block_on(async {
//! let ledger = MockLedger::new("asset", Functions::new().on("Put", put));
//! let receipt = ledger.submit("Put", &["a", "1"]).await.unwrap();
//! assert_eq!(ledger.state("a").unwrap(), "1");
//! assert!(receipt.event.is_none());
//! ledger.submit("Put", &["a"]).await.unwrap_err();
//! # });
//! ```
//!
//! As on a real ledger, a transaction reads the values that earlier ones committed, but not its own
//! writes; a failed transaction has no effect.
//!
//! Rich queries are answered by the peer's own engine, with the indexes of
//! [`MockLedger::add_index`]. They need this crate's feature `mock-queries`, which belongs under
//! `[dev-dependencies]`.
//!
//! Private data needs a collection first, [`MockLedger::add_collection`]; implicit collections of
//! organizations always exist. The transaction's client ([`MockLedger::set_creator`]) determines
//! the rights to read and write. The peer returns values only from collections of its organization
//! ([`MockLedger::set_peer`]), but hashes to all clients:
//!
//! ```
//! # use weft_contract::testing::{MockCollection, MockLedger};
//! # use weft_contract::{Bytes, Context, ContractError, Functions};
//! # async fn bid(ctx: Context, item: String) -> Result<(), ContractError> {
//! #     let price = ctx.transient()?.get("price").cloned().unwrap_or_default();
//! #     ctx.put_private("bids", &item, price).await
//! # }
//! # let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
//! # runtime.block_on(async {
//! let ledger = MockLedger::new("auction", Functions::new().on("Bid", bid));
//! ledger.add_collection(MockCollection::new("bids", ["Org1MSP"]).member_only_write());
//! ledger.set_transient([("price".to_owned(), Bytes::from_static(b"100"))].into());
//! ledger.submit("Bid", &["vase"]).await.unwrap();
//! assert_eq!(ledger.private("bids", "vase").unwrap(), "100");
//! ledger.set_creator("Org2MSP", "");
//! ledger.submit("Bid", &["vase"]).await.unwrap_err();
//! # });
//! ```

mod collection;
mod search;
mod state;
mod transaction;
mod world;

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use prost::Message;
use weft_protos::peer::chaincode_message::Type;
use weft_protos::peer::{ChaincodeInput, ChaincodeMessage};

use self::state::{Name, Write};
use self::transaction::Pending;
use self::world::{Surroundings, World};
use crate::{Contract, ContractError, Suite};

pub use self::collection::MockCollection;

/// A ledger in memory with one or more contracts.
#[derive(Clone)]
pub struct MockLedger {
    name: String,
    world: Arc<World>,
}

/// The result of a transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Receipt {
    /// Its id.
    pub tx_id: String,
    /// The response's payload.
    pub payload: Bytes,
    /// Its event: name and payload.
    pub event: Option<(String, Bytes)>,
    /// Its writes of the contract's own keys, by key; `None` deletes.
    pub writes: BTreeMap<String, Option<Bytes>>,
    /// Its writes of the contract's own private keys, by collection and key; `None` deletes.
    pub private_writes: BTreeMap<(String, String), Option<Bytes>>,
}

impl Receipt {
    /// The payload as text.
    #[must_use]
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.payload).into_owned()
    }
}

impl MockLedger {
    /// An empty ledger, of channel `mockchannel`, with a contract of this name. Transactions come
    /// from `Org1MSP`, one second apart, and run at a peer of `Org1MSP`.
    pub fn new(name: impl Into<String>, contract: impl Contract) -> Self {
        let surroundings = Surroundings {
            channel: "mockchannel".to_owned(),
            suite: Suite::P256Sha256,
            msp_id: "Org1MSP".to_owned(),
            certificate: Bytes::new(),
            peer: "Org1MSP".to_owned(),
            seconds: 1_700_000_000,
            transient: BTreeMap::new(),
            transactions: 0,
        };
        let ledger = Self { name: name.into(), world: Arc::new(World::new(surroundings)) };
        let name = ledger.name.clone();
        ledger.add_contract(name, contract);
        ledger
    }

    /// Adds a contract for calls from others, or for [`of`](Self::of).
    pub fn add_contract(&self, name: impl Into<String>, contract: impl Contract) {
        self.world.contracts.lock().insert(name.into(), Arc::new(contract));
    }

    /// The same ledger, with transactions of another contract on it.
    #[must_use]
    pub fn of(&self, name: &str) -> Self {
        Self { name: name.to_owned(), ..self.clone() }
    }

    /// Sets the creator of later transactions. The certificate, PEM, may be empty if the contract
    /// does not read it.
    pub fn set_creator(&self, msp_id: &str, certificate_pem: impl Into<Bytes>) {
        let mut surroundings = self.world.surroundings.lock();
        msp_id.clone_into(&mut surroundings.msp_id);
        surroundings.certificate = certificate_pem.into();
    }

    /// Adds a collection of private data to the contract, replacing one of the same name.
    pub fn add_collection(&self, collection: MockCollection) {
        let key = (self.name.clone(), collection.name.clone());
        self.world.collections.lock().insert(key, collection);
    }

    /// Adds an index of rich queries to the contract, replacing one of the same name. `file` is the
    /// content of a file in `META-INF/statedb/couchdb/indexes`.
    ///
    /// # Errors
    /// Fails for an invalid file, and without the feature `mock-queries`.
    pub fn add_index(&self, file: impl AsRef<[u8]>) -> Result<(), ContractError> {
        self.add_private_index("", file)
    }

    /// As [`add_index`](Self::add_index), for a collection of the contract.
    ///
    /// # Errors
    /// As [`add_index`](Self::add_index).
    pub fn add_private_index(
        &self,
        collection: &str,
        file: impl AsRef<[u8]>,
    ) -> Result<(), ContractError> {
        let key = (self.name.clone(), collection.to_owned());
        self.world.indexes.lock().entry(key).or_default().add(file.as_ref())
    }

    /// Sets the organization of the peer that runs later transactions: the peer returns values of
    /// collections that this organization is a member of.
    pub fn set_peer(&self, msp_id: &str) {
        msp_id.clone_into(&mut self.world.surroundings.lock().peer);
    }

    /// Sets the channel's suite, which is SHA-256 at first.
    pub fn set_suite(&self, suite: Suite) {
        self.world.surroundings.lock().suite = suite;
    }

    /// Sets the time of the next transaction, in seconds since the beginning of 1970.
    pub fn set_time(&self, seconds: i64) {
        self.world.surroundings.lock().seconds = seconds;
    }

    /// Sets the transient data of later transactions.
    pub fn set_transient(&self, transient: BTreeMap<String, Bytes>) {
        self.world.surroundings.lock().transient = transient;
    }

    /// The committed value of a key of the contract.
    #[must_use]
    pub fn state(&self, key: &str) -> Option<Bytes> {
        self.private("", key)
    }

    /// The committed value of a private key of the contract, whatever its members.
    #[must_use]
    pub fn private(&self, collection: &str, key: &str) -> Option<Bytes> {
        self.world.state.lock().get(&Name::new(&self.name, collection, key))
    }

    /// Sets a key of the contract, as an earlier transaction would have.
    pub fn set_state(&self, key: &str, value: impl Into<Bytes>) {
        self.set_private("", key, value);
    }

    /// Sets a private key of the contract, as an earlier transaction would have.
    pub fn set_private(&self, collection: &str, key: &str, value: impl Into<Bytes>) {
        let write = Write::Value(Some(value.into()));
        let name = Name::new(&self.name, collection, key);
        let tx_id = self.world.next_id();
        let seconds = self.world.surroundings.lock().seconds;
        self.world.state.lock().commit(&tx_id, seconds, BTreeMap::from([(name, vec![write])]));
    }

    /// Runs a transaction and commits it.
    ///
    /// # Errors
    /// Fails when the contract refuses; nothing is committed then.
    pub async fn submit(&self, function: &str, args: &[&str]) -> Result<Receipt, ContractError> {
        self.run(function, text_args(args), Type::Transaction, true).await
    }

    /// As [`submit`](Self::submit), with any bytes as arguments.
    ///
    /// # Errors
    /// As [`submit`](Self::submit).
    pub async fn submit_bytes(
        &self,
        function: &str,
        args: Vec<Bytes>,
    ) -> Result<Receipt, ContractError> {
        self.run(function, args, Type::Transaction, true).await
    }

    /// Runs the contract's initialization and commits it.
    ///
    /// # Errors
    /// As [`submit`](Self::submit).
    pub async fn init(&self, function: &str, args: &[&str]) -> Result<Receipt, ContractError> {
        self.run(function, text_args(args), Type::Init, true).await
    }

    /// Runs a transaction and drops its writes.
    ///
    /// # Errors
    /// Fails when the contract refuses.
    pub async fn evaluate(&self, function: &str, args: &[&str]) -> Result<Receipt, ContractError> {
        self.run(function, text_args(args), Type::Transaction, false).await
    }

    async fn run(
        &self,
        function: &str,
        mut args: Vec<Bytes>,
        kind: Type,
        commit: bool,
    ) -> Result<Receipt, ContractError> {
        args.insert(0, Bytes::copy_from_slice(function.as_bytes()));
        let tx_id = self.world.next_id();
        let (seconds, proposal, channel) = self.world.propose();
        let pending = Arc::new(Mutex::new(Pending::default()));
        let message = ChaincodeMessage {
            r#type: kind.into(),
            payload: ChaincodeInput { args, ..Default::default() }.encode_to_vec().into(),
            txid: tx_id.clone(),
            channel_id: channel,
            proposal: Some(proposal),
            ..Default::default()
        };
        let (payload, event) =
            transaction::call(&self.world, &self.name, message, &pending, 0).await?;
        let writes = std::mem::take(&mut pending.lock().writes);
        let (mut own, mut private) = (BTreeMap::new(), BTreeMap::new());
        for (name, writes) in writes.iter().filter(|(name, _)| name.namespace == self.name) {
            let Some(value) = last_value(writes) else { continue };
            let Name { collection, key, .. } = name.clone();
            match collection.as_str() {
                "" => own.insert(key, value),
                _ => private.insert((collection, key), value),
            };
        }
        if commit {
            self.world.state.lock().commit(&tx_id, seconds, writes);
        }
        Ok(Receipt { tx_id, payload, event, writes: own, private_writes: private })
    }
}

fn text_args(args: &[&str]) -> Vec<Bytes> {
    args.iter().map(|arg| Bytes::copy_from_slice(arg.as_bytes())).collect()
}

fn last_value(writes: &[Write]) -> Option<Option<Bytes>> {
    writes.iter().rev().find_map(|write| match write {
        Write::Value(value) => Some(value.clone()),
        Write::Metadata(..) => None,
    })
}
