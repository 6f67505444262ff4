//! Joining a channel: validation of the join block, and opening of the store with it.

use weft_channels::{Cure, JoinRefused, Left, Stores};
use weft_config::Bundle;
use weft_config::block::{self as config_block, BlockError};
use weft_ledger::kv::{Durability, KvError};
use weft_protos::common::Block;
use weft_types::block::{self, BlockError as StructureError};
use weft_types::{BlockNumber, ChannelId};

use crate::chain::ChainError;
use crate::consenters;
use crate::protocol::ProtocolError;
use crate::store::{ChainStore, StoreError};

/// Why a channel cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The store cannot be opened.
    #[error("{0}")]
    Kv(#[source] KvError),
    /// The store cannot be read or written.
    #[error("{0}")]
    Store(#[source] StoreError),
    /// The ledger has neither a block nor a join block.
    #[error("failed to open the ledger: it has no block")]
    Empty,
    /// The existing ledger does not start with the genesis block of the join.
    #[error("failed to open the ledger: it belongs to another channel of this name")]
    OtherGenesis,
    /// The channel does not start.
    #[error("{0}")]
    Start(#[source] ChainError),
    /// The attempt was interrupted.
    #[error("failed to open the channel: an internal error")]
    Broken,
}

impl OpenError {
    /// What can help.
    pub fn cure(&self) -> Cure {
        match self {
            Self::Empty
            | Self::OtherGenesis
            | Self::Start(ChainError::Config(_) | ChainError::NotJoined) => Cure::Repair,
            other => Cure::of(other),
        }
    }
}

/// Why a join fails.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// The block is malformed.
    #[error("invalid join block: {0}")]
    Structure(#[source] StructureError),
    /// The block contains no valid configuration.
    #[error("invalid join block: {}", weft_base::report(.0))]
    Config(#[source] BlockError),
    /// The configuration does not belong to an application channel.
    #[error("invalid join block: invalid config: must contain {group} group")]
    Group {
        /// The missing group.
        group: &'static str,
    },
    /// The channel does not take this orderer's kind of key.
    #[error("cannot join: {0}")]
    Suite(#[source] weft_config::NodeSuiteError),
    /// This version does not run the consensus type.
    #[error("cannot join: {0}")]
    Consensus(#[source] ProtocolError),
    /// This orderer has the channel, or is shutting down.
    #[error("cannot join: {0}")]
    Refused(#[source] JoinRefused),
    /// The channel cannot be opened.
    #[error("cannot join: {0}")]
    Open(#[source] OpenError),
}

/// Opens a channel's store and starts the channel. Also returns what a failure leaves behind.
pub fn open_store<T>(
    stores: &dyn Stores,
    id: &ChannelId,
    join_block: Option<Block>,
    start: impl FnOnce(ChainStore) -> Result<T, OpenError>,
) -> (Left, Result<T, OpenError>) {
    let (kv, created) = match stores.open(id) {
        Ok(opened) => opened.into_parts(),
        Err(error) => {
            let stored = stores.list().map_or(true, |stored| stored.contains(id));
            let left = if stored { Left::Ledger } else { Left::Nothing };
            return (left, Err(OpenError::Kv(error)));
        }
    };
    let started = ChainStore::open(kv).map_err(OpenError::Store).and_then(|store| {
        store.as_ref().use_archive(stores.archive());
        keep(&store, join_block)?;
        if let Some(created) = &created {
            stores.keep(created).map_err(OpenError::Kv)?;
        }
        start(store)
    });
    (created.into(), started)
}

/// The configuration in a join block, if an orderer can join with it.
///
/// # Errors
/// [`JoinError`].
pub fn check(join_block: &Block) -> Result<Bundle, JoinError> {
    block::check_config_block(join_block).map_err(JoinError::Structure)?;
    let bundle = config_block::bundle_from_block(join_block).map_err(JoinError::Config)?;
    let missing = |group| JoinError::Group { group };
    bundle.orderer().ok_or(missing("orderer"))?;
    bundle.application().ok_or(missing("application"))?;
    consenters::identities(&bundle).map_err(JoinError::Consensus)?;
    Ok(bundle)
}

/// Number of a join block: 0 for the genesis block.
pub fn number_of(block: &Block) -> BlockNumber {
    block.header.as_ref().map_or(0, |header| header.number)
}

/// Writes the join block, so that a crash leaves a channel that can be opened, or one that was
/// never joined. An existing ledger is not changed.
fn keep(store: &ChainStore, join_block: Option<Block>) -> Result<(), OpenError> {
    let begun = store.height() > 0 || store.join_block().map_err(OpenError::Store)?.is_some();
    if let Some(genesis) = join_block.as_ref().filter(|block| number_of(block) == 0) {
        let first = store.block(0).map_err(OpenError::Store)?;
        if first.is_some_and(|first| first.header != genesis.header) {
            return Err(OpenError::OtherGenesis);
        }
    }
    match join_block {
        _ if begun => Ok(()),
        None => Err(OpenError::Empty),
        Some(block) if number_of(&block) > 0 => {
            store.set_join_block(&block).map_err(OpenError::Store)
        }
        Some(block) => store.append(block, Durability::Synced).map(drop).map_err(OpenError::Store),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use bytes::Bytes;
    use prost::Message;
    use weft_config::capabilities::Scope;
    use weft_config::{edit, keys};
    use weft_ledger::kv::memory::MemoryKv;
    use weft_protos::common::{Config, ConfigGroup, ConfigValue, Consortium, OrdererAddresses};
    use weft_protos::orderer::{ConsensusType, KafkaBrokers};
    use weft_testkit::{Network, idemix, tx};
    use weft_types::Signer;

    use super::*;
    use crate::chain::Stored;
    use crate::proposal;
    use crate::pull::{ChainEnd, Pull};

    fn put(group: &mut ConfigGroup, key: &str, value: &impl Message) {
        let value = value.encode_to_vec().into();
        let mod_policy = keys::ADMINS.to_owned();
        group.values.insert(key.to_owned(), ConfigValue { version: 0, value, mod_policy });
    }

    /// A Raft config as Fabric 1.4.2 wrote it.
    fn old_config(network: &Network) -> Config {
        let mut config = network.config("supply");
        for scope in [Scope::Channel, Scope::Orderer, Scope::Application] {
            edit::set_capabilities(&mut config, scope, &["V1_4_2".to_owned()].into()).unwrap();
        }
        let root = config.channel_group.as_mut().unwrap();
        put(root, keys::CONSORTIUM, &Consortium { name: "SampleConsortium".to_owned() });
        let addresses = vec!["orderer.example.com:7050".to_owned()];
        put(root, keys::ORDERER_ADDRESSES, &OrdererAddresses { addresses });
        config
    }

    fn genesis(network: &Network, config: Config) -> Block {
        let channel = ChannelId::new("supply").unwrap();
        tx::system_channel_genesis(&channel, config, &network.orderers[0].identity)
    }

    #[test]
    fn an_orderer_starts_from_block_0_of_a_system_channel() {
        let network = Network::new(1, 1);
        let genesis = genesis(&network, old_config(&network));
        let bundle = check(&genesis).unwrap();
        let store = ChainStore::open(Arc::new(MemoryKv::new())).unwrap();
        keep(&store, Some(genesis.clone())).unwrap();
        assert_eq!(Stored::read(&store).unwrap().first_bundle().unwrap().sequence(), 1);
        assert!(proposal::decided(bundle.suite(), &genesis, 0).unwrap().signatures.is_empty());
    }

    #[test]
    fn a_refused_config_is_explained() {
        let network = Network::new(1, 1);
        let mut config = network.config("supply");
        idemix::add(&mut config, &idemix::definition());
        check(&genesis(&network, config.clone())).unwrap();
        edit::set_capabilities(&mut config, Scope::Channel, &["V3_0".to_owned()].into()).unwrap();
        let refusal = check(&genesis(&network, config)).unwrap_err().to_string();
        assert!(refusal.contains("the Idemix MSP IdemixMSP"), "{refusal}");
    }

    #[test]
    fn an_orderer_follows_a_channel_through_its_time_on_kafka() {
        let network = Network::new(1, 1);
        let mut config = old_config(&network);
        let orderer = config.channel_group.as_mut().unwrap().groups.get_mut(keys::ORDERER).unwrap();
        let raft = orderer.values[keys::CONSENSUS_TYPE].clone();
        let kafka = ConsensusType { r#type: "kafka".to_owned(), ..ConsensusType::default() };
        put(orderer, keys::CONSENSUS_TYPE, &kafka);
        put(orderer, keys::KAFKA_BROKERS, &KafkaBrokers { brokers: vec!["kafka:9092".to_owned()] });
        let genesis = genesis(&network, config);
        assert!(matches!(check(&genesis), Err(JoinError::Consensus(_))));

        let first = config_block::bundle_from_block(&genesis).unwrap();
        let mut config = first.config().clone();
        let orderer = config.channel_group.as_mut().unwrap().groups.get_mut(keys::ORDERER).unwrap();
        orderer.values.insert(keys::CONSENSUS_TYPE.to_owned(), raft);
        let update =
            tx::config_update(&first, &config, &[&network.orderer_org.admin as &dyn Signer]);
        let (migration, _) =
            tx::config_block(&first, &genesis, &update, &network.orderers[0].identity);
        let joined = check(&migration).unwrap();

        let from = ChainEnd { height: 0, last_hash: Bytes::new(), bundle: None };
        let mut pull = Pull::new(joined.channel_id().clone(), String::new(), from, None, joined);
        let store = ChainStore::open(Arc::new(MemoryKv::new())).unwrap();
        keep(&store, Some(migration.clone())).unwrap();
        for block in [genesis, migration] {
            store.append(pull.take(block).unwrap().block, Durability::Synced).unwrap();
            // The orderer may restart after any block.
            Stored::read(&store).unwrap();
        }
    }
}
