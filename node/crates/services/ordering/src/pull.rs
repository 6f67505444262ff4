//! Fetching a chain from other orderers: the choice of sources and the verification of blocks.
//! Pure.

use std::cmp::Reverse;
use std::collections::VecDeque;

use bytes::Bytes;
use weft_config::block::{self as config_block, BlockError};
use weft_config::{Bundle, Endpoint};
use weft_msp::ValidAt;
use weft_protos::common::Block;
use weft_types::block::{self, BlockError as LinkError};
use weft_types::{BlockNumber, ChannelId, MspId};

use crate::{consenters, protocol};

/// An orderer to fetch blocks from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    /// `host:port`.
    pub address: String,
    /// The organizations whose TLS CAs vouch for it.
    pub owners: Vec<MspId>,
}

impl Source {
    /// The orderer at an address of this config.
    #[must_use]
    pub fn at(bundle: &Bundle, address: &Endpoint) -> Self {
        let owners = bundle.orderer_vouchers(address).into_iter().cloned().collect();
        Self { address: address.to_string(), owners }
    }
}

/// Why another orderer's block is refused.
#[derive(Debug, thiserror::Error)]
pub enum RefusedBlock {
    /// It does not continue the chain.
    #[error("failed to take block: {0}")]
    Link(#[source] LinkError),
    /// It is invalid.
    #[error("failed to take block: {}", weft_base::report(.0))]
    Block(#[source] BlockError),
}

/// An orderer has signed a block that continues another chain, and none continues this one. Only
/// with a consensus type whose ledgers may fork.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "failed to catch up: the other orderers' chain lacks block {number}, the last of this \
     ledger; the ledger is not rewritten, see docs/runbooks/ChannelFailed.md"
)]
pub struct Fork {
    /// The ledger's last block, which the other chain lacks.
    pub number: BlockNumber,
}

/// A verified block.
pub struct Pulled {
    /// The block.
    pub block: Block,
    /// The configuration after it, if it is a config block.
    pub next: Option<Bundle>,
}

/// The end of a chain.
#[derive(Clone)]
pub struct ChainEnd {
    /// Number of the next block.
    pub height: BlockNumber,
    /// Hash of the newest header; empty before the genesis block.
    pub last_hash: Bytes,
    /// The configuration; `None` before the genesis block.
    pub bundle: Option<Bundle>,
}

/// The end of a longer chain of other orderers.
pub struct Ahead {
    /// Their newest block.
    pub newest: Block,
    /// The configuration after it.
    pub bundle: Bundle,
}

/// The next step.
#[derive(Debug, PartialEq, Eq)]
pub enum Next {
    /// Request blocks from this orderer, starting with [`Pull::height`], as long as it sends any.
    Ask(Source),
    /// Wait, then start the next round: all orderers were asked.
    Rest {
        /// Whether the last round brought blocks.
        grew: bool,
    },
    /// Give up: all orderers were asked, and those with more blocks have another chain.
    Forked(Fork),
    /// All blocks are fetched.
    Done,
}

/// Blocks of one channel from other orderers.
pub struct Pull {
    channel: ChannelId,
    /// The node's own address, which is not asked.
    own: String,
    chain: ChainEnd,
    until: Option<BlockNumber>,
    trusted: Bundle,
    /// The orderers of later configurations than the chain's.
    later: Vec<Source>,
    /// The remaining sources of this round; `None` between rounds.
    round: Option<VecDeque<Source>>,
    began_at: BlockNumber,
    /// What this round has shown of the chain's present end.
    fork: Option<Fork>,
}

impl Pull {
    /// Fetches behind `from`, up to a height of `until` or without end. `trusted` names the
    /// orderers as long as there is no genesis block; `own` is this node's address.
    pub fn new(
        channel: ChannelId,
        own: String,
        from: ChainEnd,
        until: Option<BlockNumber>,
        trusted: Bundle,
    ) -> Self {
        let began_at = from.height;
        Self {
            channel,
            own,
            chain: from,
            until,
            trusted,
            later: Vec::new(),
            round: None,
            began_at,
            fork: None,
        }
    }

    /// Sets the orderers of later configurations, which are asked first from the next round on. Those
    /// of the chain's own configuration may have left.
    pub fn set_later(&mut self, later: Vec<Source>) {
        self.later = later;
    }

    /// Whether to wait at a source for blocks that it does not have yet. Only consenters are sure to get
    /// them: two followers could wait for each other.
    pub fn waits_at(&self, source: &Source) -> bool {
        let consenters = consenter_sources(self.bundle());
        consenters.is_empty() || consenters.iter().any(|one| one.address == source.address)
    }

    /// The channel.
    pub fn channel(&self) -> &ChannelId {
        &self.channel
    }

    /// The configuration that names the orderers.
    pub fn bundle(&self) -> &Bundle {
        self.chain.bundle.as_ref().unwrap_or(&self.trusted)
    }

    /// Number of the next block.
    pub fn height(&self) -> BlockNumber {
        self.chain.height
    }

    /// The height to reach, if there is one.
    pub fn until(&self) -> Option<BlockNumber> {
        self.until
    }

    /// Whether more blocks are wanted.
    pub fn wants_more(&self) -> bool {
        self.until.is_none_or(|until| self.chain.height < until)
    }

    /// The other consenters, whose copies of the genesis block [`Self::take_genesis`] compares.
    pub fn consenters(&self) -> Vec<Source> {
        consenter_sources(&self.trusted).into_iter().filter(|one| one.address != self.own).collect()
    }

    /// Begins the chain with the genesis block that most consenters show; `None` if no copy is one. The
    /// block has no signatures, and after a forged one no honest orderer's block would fit.
    pub fn take_genesis(&mut self, copies: &[Block]) -> Option<Pulled> {
        let shown =
            |copy: &Block| copies.iter().filter(|other| other.header == copy.header).count();
        let mut ranked: Vec<&Block> = copies.iter().collect();
        ranked.sort_by_key(|copy| Reverse(shown(copy)));
        ranked.into_iter().find_map(|copy| self.take(copy.clone()).ok())
    }

    /// The next step after the last source has no more blocks.
    pub fn next_step(&mut self) -> Next {
        if !self.wants_more() {
            return Next::Done;
        }
        let round = self.round.get_or_insert_with(|| {
            self.began_at = self.chain.height;
            let bundle = self.chain.bundle.as_ref().unwrap_or(&self.trusted);
            sources_after(&self.later, &self.own, bundle).into()
        });
        if let Some(source) = round.pop_front() {
            return Next::Ask(source);
        }
        self.round = None;
        let grew = self.chain.height > self.began_at;
        self.fork.take().filter(|_| !grew).map_or(Next::Rest { grew }, Next::Forked)
    }

    /// Verifies the next block and extends the chain with it.
    ///
    /// # Errors
    /// [`RefusedBlock::Link`] or [`RefusedBlock::Block`]; the chain stays as it was.
    pub fn take(&mut self, block: Block) -> Result<Pulled, RefusedBlock> {
        let header = block::header(&block).map_err(RefusedBlock::Link)?;
        let suite = self.bundle().suite();
        let (number, hash) = (header.number, block::header_hash(suite, header));
        if number != self.chain.height {
            let expected = self.chain.height;
            return Err(RefusedBlock::Link(LinkError::Number { number, expected }));
        }
        if header.previous_hash != self.chain.last_hash {
            if self.chain.bundle.as_ref().is_some_and(|bundle| shows_fork(bundle, &block)) {
                self.fork = Some(Fork { number: number.saturating_sub(1) });
            }
            return Err(RefusedBlock::Link(LinkError::PreviousHash { number }));
        }
        let next = match &self.chain.bundle {
            None => Some(genesis(&self.channel, &block)?),
            Some(bundle) => verify_next(bundle, &block)?,
        };
        self.chain.height += 1;
        self.chain.last_hash = hash.into();
        if let Some(next) = &next {
            self.chain.bundle = Some(next.clone());
        }
        Ok(Pulled { block, next })
    }
}

fn genesis(channel: &ChannelId, block: &Block) -> Result<Bundle, RefusedBlock> {
    block::check_config_block(block).map_err(RefusedBlock::Link)?;
    let bundle = config_block::bundle_from_block(block).map_err(RefusedBlock::Block)?;
    if bundle.channel_id() != channel {
        let (found, expected) = (bundle.channel_id().clone(), channel.clone());
        return Err(RefusedBlock::Block(BlockError::OtherChannel { number: 0, found, expected }));
    }
    Ok(bundle)
}

/// Whether a block that does not continue the chain is an orderer's, and no mere fault of its source.
fn shows_fork(bundle: &Bundle, block: &Block) -> bool {
    protocol::of(bundle).is_ok_and(|(protocol, _)| protocol.may_fork())
        && config_block::verify(bundle, block, ValidAt::Issuance).is_ok()
}

/// Certificates have to be valid at the time of the block, not at the present time.
fn verify_next(bundle: &Bundle, block: &Block) -> Result<Option<Bundle>, RefusedBlock> {
    config_block::verify(bundle, block, ValidAt::Issuance).map_err(RefusedBlock::Block)?;
    if !config_block::is_config_block(block) {
        return Ok(None);
    }
    config_block::next_bundle(bundle, block, ValidAt::Issuance)
        .map(Some)
        .map_err(RefusedBlock::Block)
}

/// Addresses of all orderers that should have the channel's blocks, consenters first, without
/// `own`.
pub fn sources(own: &str, bundle: &Bundle) -> Vec<Source> {
    sources_after(&[], own, bundle)
}

/// The `later` sources, and then the other [`sources`]. An address that several name keeps all their
/// owners, so that no organization cuts another's orderer off by listing it.
pub fn sources_after(later: &[Source], own: &str, bundle: &Bundle) -> Vec<Source> {
    let listed = bundle.dialled_endpoints().into_iter().map(|(_, at)| Source::at(bundle, at));
    let all = later.iter().cloned().chain(consenter_sources(bundle)).chain(listed);
    let mut sources: Vec<Source> = Vec::new();
    for source in all.filter(|source| source.address != own) {
        match sources.iter_mut().find(|known| known.address == source.address) {
            Some(known) => {
                known.owners.extend(source.owners);
                known.owners.sort_unstable();
                known.owners.dedup();
            }
            None => sources.push(source),
        }
    }
    sources
}

fn consenter_sources(bundle: &Bundle) -> Vec<Source> {
    let links = consenters::listed(bundle).into_iter().filter_map(|consenter| consenter.link);
    links.map(|link| Source::at(bundle, &link.endpoint)).collect()
}

#[cfg(test)]
mod tests {
    use weft_config::{Consensus, WorkConfig, genesis};
    use weft_engine::Entry;
    use weft_ledger::block_store::Tip;
    use weft_testkit::{Network, OrdererNode, tx};
    use weft_types::Signer;

    use super::*;
    use crate::assembler::assemble;

    fn channel(name: &str) -> ChannelId {
        ChannelId::new(name).unwrap()
    }

    fn genesis_of(network: &Network, name: &str) -> Block {
        genesis::block(&network.profile(name)).unwrap()
    }

    /// The block behind the genesis block, with the signature of `signer`.
    fn next_block(network: &Network, genesis: &Block, signer: &dyn Signer) -> Block {
        let suite = signer.suite();
        let hash = block::header_hash(suite, block::header(genesis).unwrap());
        let tip = Tip { height: 1, last_hash: hash.into(), ..Tip::default() };
        let bundle = network.bundle("supply");
        let applied = consenters::applied(&bundle, &Bytes::new(), 1).unwrap();
        // An envelope that encodes back to the same bytes: a payload, then a signature.
        let envelope = Bytes::from_static(b"\x0a\x01p\x12\x01s");
        let proposed = applied.next_block(1, Entry::normal(vec![envelope]));
        assemble(suite, &tip, &proposed, Bytes::new()).sign(signer, tx::nonce()).unwrap()
    }

    fn pull(network: &Network, until: Option<BlockNumber>) -> Pull {
        let from = ChainEnd { height: 0, last_hash: Bytes::new(), bundle: None };
        let own = network.orderers[0].endpoint.to_string();
        Pull::new(channel("supply"), own, from, until, network.bundle("supply"))
    }

    #[test]
    fn blocks_have_to_continue_the_chain() {
        let network = Network::new(1, 1);
        let mut pull = pull(&network, None);
        let other = pull.take(genesis_of(&network, "other"));
        let other_channel = BlockError::OtherChannel {
            number: 0,
            found: channel("other"),
            expected: channel("supply"),
        };
        match other {
            Err(RefusedBlock::Block(error)) => {
                assert_eq!(error.to_string(), other_channel.to_string());
            }
            _ => panic!("a genesis block of another channel"),
        }
        let genesis = genesis_of(&network, "supply");
        let next = next_block(&network, &genesis, &network.orderers[0].identity);
        let early = pull.take(next.clone());
        assert!(matches!(
            early,
            Err(RefusedBlock::Link(LinkError::Number { number: 1, expected: 0 }))
        ));
        let taken = pull.take(genesis.clone()).unwrap();
        assert!(taken.next.is_some(), "a genesis block has a configuration");

        let mut unlinked = next.clone();
        unlinked.header.as_mut().unwrap().previous_hash = Bytes::from_static(&[1; 32]);
        let unlinked = pull.take(unlinked);
        assert!(matches!(unlinked, Err(RefusedBlock::Link(LinkError::PreviousHash { number: 1 }))));
        assert_eq!(pull.height(), 1);
        assert!(pull.take(next).unwrap().next.is_none());
        assert_eq!(pull.height(), 2);
    }

    #[test]
    fn blocks_need_the_signature_of_an_orderer() {
        let network = Network::new(1, 1);
        let mut pull = pull(&network, None);
        let genesis = genesis_of(&network, "supply");
        pull.take(genesis.clone()).unwrap();
        let by_client = next_block(&network, &genesis, &network.org(1).client);
        assert!(matches!(pull.take(by_client), Err(RefusedBlock::Block(_))));
        assert_eq!(pull.height(), 1);
    }

    #[test]
    fn a_signed_block_of_another_chain_ends_the_pull_of_a_miner() {
        let network = Network::new(1, 2);
        let consenters = network.orderers.iter().map(OrdererNode::consenter).collect();
        let mut mined = network.profile("supply");
        mined.orderer.consensus =
            Consensus::ProofOfWork(WorkConfig { consenters, options: Default::default() });
        let round = |profile, signer| {
            let mut pull = pull(&network, Some(9));
            pull.take(genesis::block(profile).unwrap()).unwrap();
            assert!(matches!(pull.next_step(), Next::Ask(_)));
            let forked = next_block(&network, &genesis_of(&network, "other"), signer);
            assert!(pull.take(forked).is_err());
            pull.next_step()
        };
        let (orderer, raft) = (&network.orderers[1].identity, network.profile("supply"));
        assert_eq!(round(&mined, orderer), Next::Forked(Fork { number: 0 }));
        assert_eq!(round(&mined, &network.org(1).client), Next::Rest { grew: false });
        assert_eq!(round(&raft, orderer), Next::Rest { grew: false });
    }

    #[test]
    fn every_round_asks_all_other_orderers() {
        let network = Network::new(1, 3);
        let source = |number: usize| {
            let address = network.orderers[number].endpoint.to_string();
            Next::Ask(Source { address, owners: vec![network.orderer_org.msp_id.clone()] })
        };
        let mut pull = pull(&network, Some(1));
        assert_eq!([pull.next_step(), pull.next_step()], [source(1), source(2)]);
        assert_eq!(pull.next_step(), Next::Rest { grew: false });
        assert_eq!(pull.next_step(), source(1));
        pull.take(genesis_of(&network, "supply")).unwrap();
        assert_eq!(pull.next_step(), Next::Done);
    }

    #[test]
    fn later_orderers_are_asked_first_and_only_consenters_are_waited_for() {
        let network = Network::new(1, 2);
        let source =
            |address: String| Source { address, owners: vec![network.orderer_org.msp_id.clone()] };
        let own = source(network.orderers[0].endpoint.to_string());
        let consenter = source(network.orderers[1].endpoint.to_string());
        let newcomer = source("localhost:7050".to_owned());
        let mut pull = pull(&network, None);
        pull.set_later(vec![own, newcomer.clone(), consenter.clone()]);
        assert_eq!(pull.next_step(), Next::Ask(newcomer.clone()));
        assert_eq!(pull.next_step(), Next::Ask(consenter.clone()));
        assert_eq!(pull.next_step(), Next::Rest { grew: false });
        assert!(pull.waits_at(&consenter));
        assert!(!pull.waits_at(&newcomer));
    }

    #[test]
    fn a_later_claim_on_an_address_does_not_displace_its_owner() {
        let network = Network::new(1, 1);
        let rival = MspId::new("RivalMSP").unwrap();
        let address = network.orderers[0].endpoint.to_string();
        let claim = Source { address, owners: vec![rival.clone()] };
        let sources = sources_after(&[claim], "", &network.bundle("supply"));
        assert_eq!(sources[0].owners, [network.orderer_org.msp_id.clone(), rival]);
    }

    #[test]
    fn the_genesis_block_is_the_one_that_most_consenters_show() {
        let network = Network::new(1, 4);
        let genesis = genesis_of(&network, "supply");
        let forged = genesis_of(&Network::new(1, 1), "supply");
        let hollow = Block { data: forged.data.clone(), ..genesis.clone() };
        let mut pull = pull(&network, None);
        assert_eq!(pull.consenters().len(), 3);
        assert!(pull.take_genesis(std::slice::from_ref(&hollow)).is_none());
        let taken = pull.take_genesis(&[forged, hollow, genesis.clone(), genesis.clone()]);
        assert_eq!(taken.map(|pulled| pulled.block), Some(genesis));
        assert_eq!(pull.height(), 1);
    }
}
