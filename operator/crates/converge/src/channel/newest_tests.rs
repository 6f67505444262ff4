use std::future::{pending, ready};

use weft_config::genesis::{self, OrgProfile};
use weft_config::{edit, update};
use weft_protos::common::{Config, ConfigEnvelope};
use weft_testkit::clock::NOW;
use weft_testkit::{Network, OrdererNode, Org, tx};

use super::*;

/// An orderer with these blocks. It never answers a request for another one.
impl BlockSource for Vec<Block> {
    fn block(&self, number: u64) -> BoxFuture<'_, Option<Block>> {
        match self.get(usize::try_from(number).unwrap()) {
            Some(block) => Box::pin(ready(Some(block.clone()))),
            None => Box::pin(pending()),
        }
    }
}

/// A Raft channel whose orderers belong to two companies. The partner's orderer signs its blocks.
#[derive(Clone)]
struct Ledger {
    founder: Org,
    partner: Org,
    blocks: Vec<Block>,
}

impl Ledger {
    /// With one update after the genesis block.
    fn new() -> Ledger {
        let network = Network::new(1, 1);
        let partner = Org::new("PartnerOrdererMSP");
        let endpoints = vec![OrdererNode::new(&partner, 1).endpoint];
        let mut profile = network.profile("supply");
        profile.orderer.orgs.push(OrgProfile::ordering(
            &partner.msp_id,
            partner.msp_config(),
            endpoints,
        ));
        let blocks = vec![genesis::block(&profile).unwrap()];
        Ledger { founder: network.orderer_org, partner, blocks }.with_agreed_update()
    }

    fn current(&self) -> Current {
        let block =
            self.blocks.iter().rfind(|found| block::is_config_block(found)).unwrap().clone();
        Current { bundle: block::bundle_from_block(&block).unwrap(), block }
    }

    fn changed_config(&self) -> Config {
        let mut config = self.current().bundle.config().clone();
        let timeout = Duration::from_secs(config.sequence + 1);
        edit::set_batch_timeout(&mut config, timeout).unwrap();
        config
    }

    /// The next config, by an update that both companies have signed.
    fn agreed(&self) -> ConfigEnvelope {
        let bundle = self.current().bundle;
        let signed = tx::config_update(
            &bundle,
            &self.changed_config(),
            &[&self.founder.admin, &self.partner.admin],
        );
        bundle.propose(&signed, NOW).unwrap().envelope
    }

    fn with_agreed_update(&self) -> Ledger {
        self.with_config(&self.agreed())
    }

    /// The same config, but only the partner has signed its update.
    fn with_unagreed_update(&self) -> Ledger {
        let signed = tx::config_update(
            &self.current().bundle,
            &self.changed_config(),
            &[&self.partner.admin],
        );
        self.with_config(&ConfigEnvelope { last_update: Some(signed), ..self.agreed() })
    }

    fn with_config(&self, content: &ConfigEnvelope) -> Ledger {
        let orderer = &self.partner.orderer;
        let channel = ChannelId::new("supply").unwrap();
        let envelope =
            update::config_envelope(&channel, content, orderer, NOW, tx::nonce()).unwrap();
        let number = self.blocks.len() as u64;
        self.with_block(tx::next_block(self.blocks.last().unwrap(), number, &[envelope], orderer))
    }

    fn with_empty_block(&self) -> Ledger {
        let last_config = self.current().block.header.unwrap().number;
        self.with_block(tx::next_block(
            self.blocks.last().unwrap(),
            last_config,
            &[],
            &self.partner.orderer,
        ))
    }

    fn with_block(&self, block: Block) -> Ledger {
        let mut longer = self.clone();
        longer.blocks.push(block);
        longer
    }

    fn claim(&self) -> (Vec<Block>, Current) {
        (self.blocks.clone(), self.current())
    }

    /// The sequence of the config that an owner with this ledger takes from these claims.
    async fn believes(&self, claims: &[(Vec<Block>, Current)]) -> Option<u64> {
        let found = newest_proven(claims, &self.current().bundle).await;
        found.map(|current| current.bundle.sequence())
    }
}

#[tokio::test]
async fn a_raft_config_counts_if_agreed_updates_lead_to_it() {
    let own = Ledger::new();
    let next = own.with_agreed_update();
    let later = next.with_agreed_update().with_empty_block().with_agreed_update();
    assert_eq!(own.believes(&[own.claim()]).await, Some(1));
    assert_eq!(own.believes(&[next.claim()]).await, Some(2));
    assert_eq!(own.believes(&[next.claim(), later.claim()]).await, Some(4));
    assert_eq!(later.believes(&[next.claim()]).await, None);
}

#[tokio::test]
async fn one_orderers_signature_proves_no_raft_config() {
    let own = Ledger::new();
    let unagreed = own.with_unagreed_update();
    block::verify(&own.current().bundle, &unagreed.current().block, ValidAt::Issuance).unwrap();
    assert_eq!(own.believes(&[unagreed.claim()]).await, None);

    let covered = unagreed.with_empty_block().with_agreed_update();
    assert_eq!(own.believes(&[covered.claim()]).await, None);
    assert_eq!(own.believes(&[own.with_agreed_update().claim(), covered.claim()]).await, Some(2));
}

#[tokio::test]
async fn an_orderer_that_gives_no_proof_does_not_hide_the_config_of_another() {
    let own = Ledger::new();
    let later = own.with_agreed_update().with_agreed_update();
    let silent = (Vec::new(), later.current());
    let mut unsigned = later.claim();
    unsigned.1.block.metadata = None;
    assert_eq!(own.believes(std::slice::from_ref(&unsigned)).await, None);
    assert_eq!(own.believes(&[silent, later.claim(), unsigned]).await, Some(3));
}
