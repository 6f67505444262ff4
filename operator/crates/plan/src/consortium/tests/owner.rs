//! One company: its keys, its manifest, and what it remembers.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use weft_api::ManifestRecord;
use weft_config::{Bundle, Endpoint};
use weft_crypto::Certificate;
use weft_model::Chaincode;
use weft_model::channel_config::{self, DesiredChannel, DesiredMember, DesiredOrderer};
use weft_model::manifest::Manifest;
use weft_model::sharing::{NewOrdering, Newcomer};
use weft_msp::{NodeRole, SigningIdentity};
use weft_testkit::Org;
use weft_types::MspId;

use crate::consenters::{Chain, Standing};
use crate::consortium::docket::Proposal;
use crate::consortium::settings::Setting;
use crate::consortium::statements::Statements;
use crate::facts::OrdererChannel;

pub const HEIGHT: u64 = 100;
pub const COMPANIES: usize = 8;

/// The organizations of each company: that of its peers, and that of its orderers.
static KEYS: LazyLock<Vec<[Arc<Org>; 2]>> = LazyLock::new(|| {
    let company =
        |index| ["Org", "Orderer"].map(|kind| Arc::new(Org::new(&format!("{kind}{index}MSP"))));
    (0..COMPANIES).map(company).collect()
});

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Engine {
    Raft,
    Bft,
    Stake,
}

#[derive(Clone)]
pub struct Owner {
    pub member: Arc<Org>,
    pub ordering: Arc<Org>,
    pub manifest: DesiredChannel,
    pub chaincode: Chaincode,
    pub record: Option<ManifestRecord>,
    pub chaincode_record: Option<ManifestRecord>,
    pub board: Statements,
    pub revoked: Vec<Certificate>,
    pub is_up: bool,
    /// Whether its orderer has the channel.
    pub has_ledger: bool,
    pub behind: Vec<Setting>,
    pub open: Vec<Proposal>,
    pub refused: Vec<&'static str>,
}

impl Owner {
    pub fn new(index: usize, engine: Engine) -> Owner {
        let basic = include_str!("../../../../../../examples/basic.yaml");
        let consensus = match engine {
            Engine::Raft => "Raft",
            Engine::Bft => "BFT",
            Engine::Stake => "ProofOfStake",
        };
        let mut manifest = Manifest::parse(basic).unwrap();
        manifest.networks[0].spec.ordering.consensus =
            serde_json::from_value(consensus.into()).unwrap();
        manifest.networks[0].spec.ordering.replicas = 4;
        let network = weft_model::validate(&manifest).unwrap().remove(0);
        let [member, ordering] = KEYS[index].clone();
        let peer = Endpoint::new(format!("peer.company{index}.example"), 7051);
        let own = DesiredMember::new(member.msp_config(), [peer], None);
        let mut manifest = DesiredChannel::new(
            &network.ordering,
            &network.channels[0],
            ordering.msp_config(),
            vec![orderer(&ordering, &format!("orderer.company{index}.example"))],
            BTreeMap::from([(member.msp_id.clone(), own)]),
        );
        manifest.orderer_msp_id = ordering.msp_id.clone();
        manifest.sharing.consents_to_consenters = true;
        Owner {
            member,
            ordering,
            manifest,
            chaincode: network.channels[0].chaincodes[0].clone(),
            record: None,
            chaincode_record: None,
            board: Statements::default(),
            revoked: Vec::new(),
            is_up: true,
            has_ledger: index == 0,
            behind: Vec::new(),
            open: Vec::new(),
            refused: Vec::new(),
        }
    }

    pub fn id(&self) -> &MspId {
        &self.member.msp_id
    }

    pub fn admins(&self) -> [&SigningIdentity; 2] {
        [&self.member.admin, &self.ordering.admin]
    }

    pub fn endpoint(&self) -> &Endpoint {
        &self.manifest.orderers[0].endpoint
    }

    pub fn answer(&self) -> Newcomer {
        let ordering = NewOrdering {
            msp_id: self.ordering.msp_id.clone(),
            msp: self.ordering.msp_config(),
            endpoints: vec![self.endpoint().clone()],
        };
        let member = self.manifest.members[self.id()].clone();
        Newcomer { msp_id: self.id().clone(), member, ordering: Some(ordering) }
    }

    pub fn revoke_a_user(&mut self) -> Certificate {
        let user = self.member.identity("eve", NodeRole::Client).certificate().clone();
        self.revoked.push(user.clone());
        let mut member = Org::clone(&self.member);
        member.revoke(&self.revoked);
        self.manifest.members.get_mut(&member.msp_id).unwrap().msp = member.msp_config();
        user
    }

    pub fn replace_orderer_keys(&mut self) {
        self.manifest.orderers[0] = orderer(&self.ordering, &self.endpoint().host);
    }

    /// The orderers as converging finds them. `is_serving` says whether another company's answers.
    pub fn standings(
        &self,
        bundle: &Bundle,
        is_serving: impl Fn(&Endpoint) -> bool,
    ) -> Vec<Standing> {
        let listed = channel_config::consenters(bundle);
        let mut all = listed.clone();
        all.extend(
            self.manifest
                .orderers
                .iter()
                .map(|orderer| orderer.endpoint.clone())
                .filter(|endpoint| !listed.contains(endpoint)),
        );
        let standing = |endpoint: Endpoint| {
            let here = self.manifest.orderers.iter().any(|orderer| orderer.endpoint == endpoint);
            let listed = listed.contains(&endpoint);
            let has = Chain::Has(OrdererChannel {
                height: HEIGHT,
                relation: if listed { "consenter" } else { "follower" }.to_owned(),
                status: "active".to_owned(),
                ..OrdererChannel::default()
            });
            let chain = match here {
                true if !self.has_ledger => Chain::Missing,
                false if !is_serving(&endpoint) => Chain::Unknown,
                _ => has,
            };
            let name = endpoint.to_string();
            Standing {
                name,
                endpoint,
                here,
                wanted: here,
                listed,
                current_certificates: true,
                expelled: false,
                chain,
            }
        };
        all.into_iter().map(standing).collect()
    }
}

pub fn orderer(ordering: &Org, host: &str) -> DesiredOrderer {
    DesiredOrderer {
        endpoint: Endpoint::new(host, 7050),
        tls_cert: ordering.tls(host, &[host]).cert_pem(),
        identity: ordering.identity(host, NodeRole::Orderer).certificate().pem().into(),
        stake: 100,
    }
}
