//! How a channel is shared with other owners, parsed.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;

use bytes::Bytes;
use weft_api::{CaSpec, ChannelSpec};
use weft_config::Endpoint;
use weft_crypto::{Certificate, Digest, sha256};
use weft_protos::msp::FabricMspConfig;
use weft_types::MspId;

use crate::member::DesiredMember;

/// What a manifest says about the other owners of a channel. The default is a channel of one owner.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Sharing {
    /// The members that run elsewhere.
    pub partners: BTreeSet<MspId>,
    /// Whether no orderer of this manifest is to order the channel.
    pub ordering_elsewhere: bool,
    /// Whether its ledger exists.
    pub genesis: Genesis,
    /// Set where another owner has founded the channel.
    pub invitation: Option<Invitation>,
    /// Whether other owners may change their own consenters within their seats.
    pub consents_to_consenters: bool,
    /// This owner's decisions, the latest last.
    pub decisions: Vec<Decision>,
    /// The ids of the unusual items of admissions that a person has accepted.
    pub accepted: Vec<ProposalId>,
    /// The names used to report what to change in a manifest that lags.
    pub names: ObjectNames,
    /// Whether a new channel gets a capability that nodes of Fabric 2.5 know.
    pub admits_fabric_2: bool,
    /// What stays of a channel that others have set up.
    pub adoption: Adoption,
}

/// The parts of a config that a manifest leaves as they are.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Adoption {
    /// Whether the channel is older than the manifest.
    pub is_adopted: bool,
    /// The own organizations whose CAs others run.
    pub external_cas: BTreeSet<MspId>,
    /// The own organizations that replace all their CAs, or have done so.
    pub rolled_over: BTreeSet<MspId>,
    /// The anchor peers of own members that stay where a config has them.
    pub kept_anchor_peers: BTreeMap<MspId, Vec<String>>,
}

impl Adoption {
    /// Notes where the CAs of an own organization come from.
    pub(crate) fn add(&mut self, msp_id: &MspId, ca: &CaSpec) {
        if ca.external.is_some() {
            self.external_cas.insert(msp_id.clone());
        }
        if ca.rollover.as_ref().is_some_and(|rollover| rollover.generation > 0) {
            self.rolled_over.insert(msp_id.clone());
        }
    }
}

/// The names of the objects around a channel.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ObjectNames {
    /// The name of its `LedgerNetwork`.
    pub network: String,
    /// The names of that network's `Organization`s, by MSP id.
    pub organizations: BTreeMap<MspId, String>,
}

impl Sharing {
    /// Whether the manifest knows of another owner.
    pub fn names_others(&self) -> bool {
        !self.partners.is_empty() || !self.is_founder()
    }

    /// Whether this owner makes the genesis block.
    pub fn is_founder(&self) -> bool {
        !self.ordering_elsewhere && self.invitation.is_none()
    }
}

/// What a manifest says about the existence of a channel's ledger.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Genesis {
    /// Nothing.
    #[default]
    Unstated,
    /// It may be founded, whoever its members are.
    New,
    /// It exists, and the header of its genesis block has this hash, hexadecimal.
    Exists(String),
}

impl Genesis {
    /// Reads `spec.genesisHash`.
    pub fn of(spec: &ChannelSpec) -> Genesis {
        match spec.genesis_hash.as_deref() {
            None => Genesis::Unstated,
            Some("new") => Genesis::New,
            Some(hash) => Genesis::Exists(hash.to_owned()),
        }
    }

    /// The hash of a ledger that exists.
    pub fn hash(&self) -> Option<&str> {
        match self {
            Genesis::Exists(hash) => Some(hash),
            Genesis::Unstated | Genesis::New => None,
        }
    }
}

/// Where a channel of another founder is found.
#[derive(Clone, Debug, PartialEq)]
pub struct Invitation {
    /// Hash of the genesis block's header, hexadecimal.
    pub genesis_hash: String,
    /// Orderers to ask first.
    pub orderers: Vec<Endpoint>,
    /// Their TLS CAs.
    pub tls_roots: Vec<Certificate>,
    /// The fingerprints of those that count only until this owner's admission.
    pub inviter_roots: Vec<Digest>,
}

/// One decision of an owner.
#[derive(Clone, Debug, PartialEq)]
pub enum Decision {
    /// Sign this proposal.
    Approve(ProposalId),
    /// Reject this proposal, or withdraw it.
    Reject(ProposalId),
    /// Propose a new member.
    Admit {
        /// Who.
        newcomer: Box<Newcomer>,
        /// The version of the application group at the time.
        at: u64,
    },
    /// Propose to remove a member, with its orderers.
    Remove {
        /// Who.
        member: MspId,
        /// The version of the application group at the time.
        at: u64,
    },
    /// Pass on a signed config update: an encoded `ConfigUpdateEnvelope`, bare or in an envelope.
    Carry(Bytes),
}

/// A company that has answered an invitation.
#[derive(Clone, Debug, PartialEq)]
pub struct Newcomer {
    /// The MSP id of its peers and users.
    pub msp_id: MspId,
    /// That MSP, and its anchor peers.
    pub member: DesiredMember,
    /// Its orderers, if it runs any.
    pub ordering: Option<NewOrdering>,
}

/// The orderers that a company brings.
#[derive(Clone, Debug, PartialEq)]
pub struct NewOrdering {
    /// Their MSP id.
    pub msp_id: MspId,
    /// Their MSP.
    pub msp: FabricMspConfig,
    /// Where they serve. Each gets a seat among the consenters.
    pub endpoints: Vec<Endpoint>,
}

/// The name of a proposal: 160 bits of the hash of what it changes, in base32. An approval names only
/// the id, and the proposer chooses the change, so the id has to resist collisions.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ProposalId(String);

/// Text that is no id of a proposal.
#[derive(Debug, thiserror::Error)]
#[error("the id of a proposal has {} of a-z and 2-7", ProposalId::LENGTH)]
pub struct NoProposalId;

impl ProposalId {
    const LENGTH: usize = 32;
    const DIGITS: &'static [u8; 32] = b"abcdefghijklmnopqrstuvwxyz234567";

    /// The id of the proposal that these bytes encode.
    pub fn of(encoded: &[u8]) -> ProposalId {
        let digest = sha256(encoded);
        let digits = digest.iter().map(|byte| char::from(Self::DIGITS[usize::from(byte % 32)]));
        ProposalId(digits.take(Self::LENGTH).collect())
    }

    /// Its text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for ProposalId {
    type Err = NoProposalId;

    fn from_str(text: &str) -> Result<ProposalId, NoProposalId> {
        let has_digits = text.bytes().all(|byte| Self::DIGITS.contains(&byte));
        let is_id = has_digits && text.len() == Self::LENGTH;
        is_id.then(|| ProposalId(text.to_owned())).ok_or(NoProposalId)
    }
}

impl fmt::Display for ProposalId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
