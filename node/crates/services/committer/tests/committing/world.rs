//! A network with orderers, and the peer's channels.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use weft_channels::Stores;
use weft_channels::memory::MemoryStores;
use weft_committer::private::LateBound;
use weft_committer::receive::{BlockSource, Orderers};
use weft_committer::{Channel, ChannelDeps, Channels, CommitMetrics, Pool};
use weft_config::Endpoint;
use weft_ledger::kv::memory::MemoryKv;
use weft_ledger::kv::{Batch, Durability, Kv};
use weft_ledger::simulator::QueryLimits;
use weft_ledger::updates::Update;
use weft_ledger::{UpdateBatch, Version};
use weft_protos::common::{Block, Envelope};
use weft_rpc::connect::{ConnectOptions, Connector};
use weft_rpc::tls::{ReloadingTls, RootSet, TlsIdentity};
use weft_testkit::definition::{definition, entries};
use weft_testkit::draft::{CHAINCODE, CHANNEL, Draft};
use weft_testkit::{Network, tx};
use weft_types::ValidationCode;
use weft_types::block::metadata;
use weft_validation::lifecycle::NAMESPACE;

use crate::support::orderer::{FakeOrderer, bind};

pub const SOON: Duration = Duration::from_secs(20);

/// Writes the definition of the chaincode into a store, as the tests' blocks have none.
pub fn define(store: &Arc<dyn Kv>) {
    let mut updates = UpdateBatch::new();
    for (key, value) in entries(&definition(CHAINCODE, "OR('Org1MSP.peer')")) {
        let (metadata, version) = (Bytes::new(), Version::new(0, 0));
        updates.put(NAMESPACE, &key, Update { value: Some(value), metadata, version });
    }
    let mut batch = Batch::new();
    updates.write_to(&mut batch);
    store.write(batch, Durability::Synced).unwrap();
}

pub struct World {
    pub network: Network,
    pub orderers: Vec<FakeOrderer>,
    pub chain: Vec<Block>,
    pub last_config: u64,
    pub bundle: weft_config::Bundle,
    pub store: Arc<dyn Kv>,
}

impl World {
    pub async fn new(orderers: u16) -> Self {
        let mut network = Network::new(2, orderers);
        let mut bound = Vec::new();
        let orgs = network.orgs.clone();
        for node in &mut network.orderers {
            let server = bind(&node.tls, &orgs).await;
            node.endpoint = Endpoint::new("127.0.0.1", server.address().port());
            bound.push(server);
        }
        let genesis = network.genesis(CHANNEL);
        let orderers =
            bound.into_iter().map(|server| server.serve(vec![genesis.clone()])).collect();
        let bundle = network.bundle(CHANNEL);
        let store: Arc<dyn Kv> = Arc::new(MemoryKv::new());
        Self { network, orderers, chain: vec![genesis], last_config: 0, bundle, store }
    }

    pub fn channels(&self) -> Arc<Channels> {
        let store = Arc::clone(&self.store);
        define(&store);
        self.channels_in(Arc::new(MemoryStores::new(move || Arc::clone(&store))))
    }

    pub fn channels_in(&self, stores: Arc<dyn Stores>) -> Arc<Channels> {
        let tls = self.tls();
        let connecting = ConnectOptions::new(SOON, &weft_settings::Limits::default());
        let orderers = Orderers {
            connector: Connector::new(tls.clone(), connecting),
            tls,
            identity: self.network.org(1).peer.clone().into(),
            max_message_bytes: 64 << 20,
            shared: Default::default(),
        };
        self.channels_from(stores, Arc::new(orderers))
    }

    fn tls(&self) -> ReloadingTls {
        let tls = self.network.org(1).tls("peer0", &["peer0"]);
        let identity =
            TlsIdentity::from_pem(&tls.cert_pem(), tls.key_pem().as_bytes(), "peer").unwrap();
        ReloadingTls::from_parts(Some(identity), RootSet::new(), RootSet::new())
    }

    pub fn channels_from(
        &self,
        stores: Arc<dyn Stores>,
        source: Arc<dyn BlockSource>,
    ) -> Arc<Channels> {
        let settings = weft_settings::DeliverClient {
            min_backoff: Duration::from_millis(10),
            max_backoff: Duration::from_millis(200),
            stall_timeout: Duration::from_millis(150),
            buffer_blocks: 2,
            buffer_bytes: 64 * 1024,
            ..Default::default()
        };
        Channels::new(ChannelDeps {
            stores,
            pool: Pool::new(2).unwrap(),
            identity: self.network.org(1).peer.clone().into(),
            tls: self.tls(),
            source,
            receive: settings,
            query_limits: QueryLimits::default(),
            history: true,
            max_waiters: 100,
            metrics: Some(CommitMetrics::register(&prometheus::Registry::new()).unwrap()),
            exchange: LateBound::new(),
            pull_timeout: Duration::from_secs(5),
            snapshot_dir: None,
        })
    }

    pub async fn joined(&self) -> (Arc<Channels>, Arc<Channel>) {
        let channels = self.channels();
        let channel = channels.join(self.chain[0].clone()).await.unwrap();
        (channels, channel)
    }

    pub fn draft(&self, key: &str) -> Draft {
        let mut draft = Draft::new(self.network.org(1).client.clone());
        draft.endorsers = vec![self.network.org(1).peer.clone()];
        draft.set.write(CHAINCODE, key, "value");
        draft
    }

    /// The next block; no orderer has it yet.
    pub fn next(&mut self, envelopes: &[Envelope]) -> Block {
        let signer = &self.network.orderers[0].identity;
        let next = tx::next_block(self.chain.last().unwrap(), self.last_config, envelopes, signer);
        self.chain.push(next.clone());
        next
    }

    pub fn order(&mut self, envelopes: &[Envelope]) {
        let next = self.next(envelopes);
        self.send(&next);
    }

    pub fn send(&self, block: &Block) {
        self.orderers.iter().for_each(|orderer| orderer.push(block.clone()));
    }

    /// Blocks of some transactions each.
    pub fn order_many(&mut self, blocks: usize) {
        for number in 0..blocks {
            let transactions: Vec<_> =
                (0..3).map(|place| self.draft(&format!("{number}-{place}")).envelope()).collect();
            self.order(&transactions);
        }
    }

    pub fn configure(&mut self, change: impl FnOnce(&mut weft_protos::common::Config)) -> Block {
        let mut config = self.bundle.config().clone();
        change(&mut config);
        let admins = self.network.admins();
        let admins: Vec<_> = admins.iter().map(|admin| *admin as &dyn weft_types::Signer).collect();
        let update = tx::config_update(&self.bundle, &config, &admins);
        let signer = &self.network.orderers[0].identity;
        let (block, next) =
            tx::config_block(&self.bundle, self.chain.last().unwrap(), &update, signer);
        self.bundle = next;
        self.last_config = self.chain.len() as u64;
        self.chain.push(block.clone());
        block
    }
}

pub async fn reaches(channel: &Channel, height: u64) {
    let mut watch = channel.height_watch();
    let waited = tokio::time::timeout(SOON, watch.wait_for(|at| *at >= height)).await;
    assert!(
        waited.is_ok(),
        "height {} of {height}: {:?}",
        channel.height(),
        channel.source_watch().borrow()
    );
}

pub async fn source_error(channel: &Channel, text: &str) {
    let mut watch = channel.source_watch();
    let waited = tokio::time::timeout(
        SOON,
        watch.wait_for(|status| status.last_error.as_ref().is_some_and(|e| e.contains(text))),
    );
    assert!(waited.await.is_ok(), "{text}: {:?}", channel.source_watch().borrow());
}

pub fn codes(channel: &Channel, number: u64) -> Vec<ValidationCode> {
    let block = channel.block(number).unwrap().unwrap();
    metadata::filter(&block).unwrap().iter().collect()
}
