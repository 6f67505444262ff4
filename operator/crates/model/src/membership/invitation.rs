//! The invitation: where a channel is found, and all that a manifest needs to be current with it.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use weft_api::{
    BatchSpec, BftOptions, ConsensusType, CryptoSuite, InvitationSpec, OrderingSpec, PaxosOptions,
    PolicyOverrides, RaftOptions, WorkOptions,
};
use weft_config::Bundle;
use weft_crypto::Certificate;
use weft_msp::SigningIdentity;
use weft_types::{ChannelId, MspId, Timestamp};

use super::armor;
use super::contract::Contract;
use super::error::MembershipError;
use super::kind::FileKind;
use super::msp;
use super::signed::{Signed, Subject, endpoints, is_plain};
use crate::network::crypto_of;

const KIND: FileKind = FileKind::Invitation;
/// How long an invitation can be answered.
const LIFETIME: Duration = Duration::from_secs(14 * 24 * 3600);
/// As many as a Channel can name.
const MAX_ORDERERS: usize = 100;
/// No member can crowd the others' orderers out.
const MAX_ORDERERS_OF_ONE: usize = 7;
/// As many as a Channel can have.
const MAX_MEMBERS: usize = 100;
const MAX_CONTRACTS: usize = 1000;

/// An invitation whose signature is verified.
#[derive(Clone, Debug, PartialEq)]
pub struct InvitationFile {
    /// The channel.
    pub channel: ChannelId,
    /// Its genesis hash and its orderers.
    pub location: InvitationSpec,
    /// The member that invites.
    pub inviter: MspId,
    /// The suite of that member's identities.
    pub identity_crypto: CryptoSuite,
    /// The suite of its TLS, which all members share.
    pub tls_crypto: CryptoSuite,
    /// The channel's members.
    pub members: Vec<MspId>,
    /// The MSP ids of all its organizations, including orderer organizations.
    pub taken: Vec<MspId>,
    /// Its shared settings.
    pub terms: Terms,
    /// When it can no longer be answered.
    pub expires: Timestamp,
    /// What both sides compare.
    pub fingerprint: String,
    /// The file, without any text around it.
    pub text: String,
}

/// The shared settings of a channel, as a manifest spells them.
#[derive(Serialize, Deserialize, Clone, Debug, PartialEq)]
#[serde(rename_all = "camelCase")]
pub struct Terms {
    /// The cryptography of the ledger.
    pub crypto: CryptoSuite,
    /// How its orderers agree.
    pub ordering: ConsensusOptions,
    /// Whether several companies run orderers, or the inviter is ready for that.
    pub shares_ordering: bool,
    /// When blocks are cut.
    pub batch: BatchSpec,
    /// The policies that differ from the defaults.
    pub policies: PolicyOverrides,
    /// The ACLs.
    pub acls: BTreeMap<String, String>,
    /// The committed definitions.
    pub contracts: Vec<Contract>,
}

/// The part of an [`OrderingSpec`] that a channel's config has. The rest names images, settings and
/// Secrets, which no other company may choose.
#[derive(Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(tag = "consensus", rename_all_fields = "camelCase")]
pub enum ConsensusOptions {
    /// [`ConsensusType::Solo`].
    Solo,
    /// [`ConsensusType::Raft`].
    Raft {
        /// Its timing.
        raft: RaftOptions,
    },
    /// [`ConsensusType::Bft`].
    #[serde(rename = "BFT")]
    Bft {
        /// Its timing.
        bft: BftOptions,
    },
    /// [`ConsensusType::ProofOfStake`].
    ProofOfStake {
        /// Its timing.
        bft: BftOptions,
        /// The most by which one update changes a stake.
        max_change: u32,
    },
    /// [`ConsensusType::Kafka`].
    Kafka {
        /// The brokers.
        brokers: Vec<String>,
        /// The prefix of the topics.
        topic: String,
        /// How many brokers keep a topic.
        replication_factor: u32,
    },
    /// [`ConsensusType::Paxos`].
    Paxos {
        /// Its timing.
        paxos: PaxosOptions,
    },
    /// [`ConsensusType::ProofOfWork`].
    ProofOfWork {
        /// The rules of mining.
        work: WorkOptions,
    },
}

impl ConsensusOptions {
    /// The type and the options of a spec; `None` for Kafka without brokers.
    pub fn of(spec: &OrderingSpec) -> Option<ConsensusOptions> {
        Some(match spec.consensus_type() {
            ConsensusType::Solo => ConsensusOptions::Solo,
            ConsensusType::Raft => ConsensusOptions::Raft { raft: spec.raft.clone() },
            ConsensusType::Bft => ConsensusOptions::Bft { bft: spec.bft.clone() },
            ConsensusType::ProofOfStake => ConsensusOptions::ProofOfStake {
                bft: spec.bft.clone(),
                max_change: spec.stake.max_change,
            },
            ConsensusType::Kafka => {
                let kafka = spec.kafka.as_ref()?;
                ConsensusOptions::Kafka {
                    brokers: kafka.brokers.clone(),
                    topic: kafka.topic.clone(),
                    replication_factor: kafka.replication_factor,
                }
            }
            ConsensusType::Paxos => ConsensusOptions::Paxos { paxos: spec.paxos.clone() },
            ConsensusType::ProofOfWork => ConsensusOptions::ProofOfWork { work: spec.work.clone() },
        })
    }

    /// Whether several companies can run its consenters.
    pub fn is_for_several_companies(&self) -> bool {
        matches!(self, Self::Raft { .. } | Self::Bft { .. } | Self::ProofOfStake { .. })
    }
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Content {
    subject: Subject,
    /// The inviter's MSP.
    inviter: String,
    orderers: Vec<String>,
    tls_roots: String,
    members: Vec<String>,
    taken: Vec<String>,
    terms: Terms,
}

impl InvitationFile {
    /// Invites to the channel with this config. `admin` is a member's.
    ///
    /// # Errors
    /// [`MembershipError::NotAMember`], and the errors of [`InvitationFile::read`].
    pub fn write(
        bundle: &Bundle,
        genesis_hash: &str,
        members: &[MspId],
        terms: Terms,
        admin: &SigningIdentity,
        now: Timestamp,
    ) -> Result<InvitationFile, MembershipError> {
        let channel = bundle.channel_id();
        let Some(inviter) = bundle.application().and_then(|group| group.org_of(admin.msp_id()))
        else {
            let msp_id = admin.msp_id().clone();
            return Err(MembershipError::NotAMember { channel: channel.clone(), msp_id });
        };
        let content = Content {
            subject: Subject {
                channel: channel.to_string(),
                genesis_hash: genesis_hash.to_owned(),
                expires: now.saturating_add(LIFETIME).seconds(),
            },
            inviter: msp::encode(&inviter.org.msp),
            orderers: orderers(bundle),
            tls_roots: tls_roots(bundle),
            members: members.iter().map(MspId::to_string).collect(),
            taken: bundle.organizations().iter().map(|org| org.msp_id.to_string()).collect(),
            terms,
        };
        InvitationFile::read(&Signed::write(KIND, &content, &[admin])?)
    }

    /// What a member that moves its own nodes needs of a channel. It is no file, and has no signature.
    pub fn of_member(bundle: &Bundle, genesis_hash: String, member: &MspId, terms: Terms) -> Self {
        let others =
            |ids: Vec<&MspId>| ids.into_iter().filter(|id| *id != member).cloned().collect();
        let members = bundle.application().into_iter().flat_map(|group| group.orgs.values());
        let members = members.filter(|found| !found.org.is_idemix).map(|found| &found.org.msp_id);
        InvitationFile {
            channel: bundle.channel_id().clone(),
            location: InvitationSpec {
                genesis_hash,
                orderers: orderers(bundle),
                tls_roots: tls_roots(bundle),
                inviter_roots: Vec::new(),
            },
            inviter: member.clone(),
            identity_crypto: terms.crypto,
            tls_crypto: terms.crypto,
            members: others(members.collect()),
            taken: others(bundle.organizations().into_iter().map(|org| &org.msp_id).collect()),
            terms,
            expires: Timestamp::from_seconds(0),
            fingerprint: String::new(),
            text: String::new(),
        }
    }

    /// Reads the invitation in a text, and verifies its signature. It may have expired.
    ///
    /// # Errors
    /// [`MembershipError`].
    pub fn read(text: &str) -> Result<InvitationFile, MembershipError> {
        armor::unwrap(KIND, text, InvitationFile::from_bytes)
    }

    fn from_bytes(bytes: Vec<u8>) -> Result<InvitationFile, MembershipError> {
        let (signed, content): (Signed, Content) = Signed::read(KIND, bytes)?;
        let (channel, expires) = content.subject.parse(KIND)?;
        check_limit("members", content.members.len(), MAX_MEMBERS)?;
        check_limit("contracts", content.terms.contracts.len(), MAX_CONTRACTS)?;
        let orderers = endpoints(KIND, &content.orderers, MAX_ORDERERS)?;
        let roots = Certificate::all_from_pem(&content.tls_roots).unwrap_or_default();
        if orderers.is_empty() || roots.is_empty() {
            return Err(MembershipError::damaged(KIND, "it names no orderer with a TLS CA"));
        }
        let members = msp_ids(&content.members)?;
        let taken = msp_ids(&content.taken)?;
        let (_, inviter) = msp::decode(KIND, &content.inviter)?;
        signed.verify(&inviter)?;
        let crypto = |cas: &[Certificate]| {
            cas.first().map(|ca| crypto_of(ca.public_key().suite())).unwrap_or_default()
        };
        Ok(InvitationFile {
            channel,
            location: InvitationSpec {
                genesis_hash: content.subject.genesis_hash,
                orderers: orderers.iter().map(ToString::to_string).collect(),
                tls_roots: roots.iter().map(Certificate::pem).collect(),
                inviter_roots: roots.iter().map(|ca| ca.fingerprint().to_string()).collect(),
            },
            inviter: inviter.id().clone(),
            identity_crypto: crypto(inviter.root_certificates()),
            tls_crypto: crypto(inviter.tls_root_certificates()),
            members,
            taken,
            terms: content.terms,
            expires,
            fingerprint: signed.fingerprint(),
            text: signed.text(),
        })
    }

    /// Checks that it can still be answered.
    ///
    /// # Errors
    /// [`MembershipError::Expired`].
    pub fn check_time(&self, now: Timestamp) -> Result<(), MembershipError> {
        match now < self.expires {
            true => Ok(()),
            false => Err(MembershipError::Expired { kind: KIND, at: self.expires }),
        }
    }
}

fn orderers(bundle: &Bundle) -> Vec<String> {
    let mut counts: BTreeMap<Option<&MspId>, usize> = BTreeMap::new();
    let mut addresses = Vec::new();
    for (owner, endpoint) in bundle.orderer_endpoints() {
        let count = counts.entry(owner).or_default();
        if is_plain(endpoint) && *count < MAX_ORDERERS_OF_ONE {
            *count += 1;
            addresses.push(endpoint.to_string());
        }
    }
    addresses.truncate(MAX_ORDERERS);
    addresses
}

fn tls_roots(bundle: &Bundle) -> String {
    let orgs = bundle.orderer().into_iter().flat_map(|group| group.orgs.values());
    let pems =
        orgs.flat_map(|found| [found.org.tls_root_certs(), found.org.tls_intermediate_certs()]);
    let cas = pems.flatten().filter_map(|pem| Certificate::from_channel_pem(pem).ok());
    cas.map(|ca| ca.pem()).collect()
}

fn msp_ids(names: &[String]) -> Result<Vec<MspId>, MembershipError> {
    let parse = |name: &String| {
        MspId::new(name).map_err(|error| MembershipError::damaged(KIND, &error.to_string()))
    };
    names.iter().map(parse).collect()
}

fn check_limit(what: &'static str, found: usize, limit: usize) -> Result<(), MembershipError> {
    match found > limit {
        true => Err(MembershipError::TooLarge { kind: KIND, what, limit }),
        false => Ok(()),
    }
}
