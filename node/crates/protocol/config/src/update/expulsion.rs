//! The update by which a consenter that lied loses its stake and its place.
//!
//! No administrator signs it: the evidence in it authorizes it, and determines the next
//! configuration. So it can change nothing else, and everybody who knows the present configuration
//! verifies it alike.
//!
//! * It is for channels whose votes are weighted by stake. Nodes of Fabric would refuse it in
//!   others.
//! * It expels one consenter, and never the last one.
//! * It cannot be used twice, as the next configuration has no consenter with that id. The channel
//!   remembers the id and the key ([`StakeConfig::expelled`]), and accepts neither again.

use prost::Message as _;
use weft_protos::common::{
    Config, ConfigUpdate, ConfigUpdateEnvelope, Envelope, HeaderType, Orderers,
};
use weft_protos::ext::decode;
use weft_protos::orderer::ConsensusType;
use weft_types::envelope::EnvelopeSpec;
use weft_types::{ChannelId, Nonce, Timestamp};

use super::error::UpdateError;
use crate::bundle::Bundle;
use crate::consensus::{BftConsenter, Consensus, StakeConfig};
use crate::evidence::{Equivocation, EvidenceError};
use crate::keys;

/// The name of the evidence in [`ConfigUpdate::isolated_data`].
const EVIDENCE: &str = "equivocation";

/// The update that expels a consenter. It has no signature, and every node makes the same.
#[must_use]
pub fn expulsion(channel: &ChannelId, found: &Equivocation) -> Envelope {
    let update = update(channel, found).encode_to_vec().into();
    let signed = ConfigUpdateEnvelope { config_update: update, signatures: Vec::new() };
    let spec = EnvelopeSpec {
        header_type: HeaderType::ConfigUpdate,
        channel_id: Some(channel.clone()),
        data: signed.encode_to_vec().into(),
        timestamp: Timestamp::default(),
        nonce: Nonce::default(),
        tls_cert_hash: Default::default(),
    };
    spec.unsigned()
}

fn update(channel: &ChannelId, found: &Equivocation) -> ConfigUpdate {
    ConfigUpdate {
        channel_id: channel.to_string(),
        isolated_data: [(EVIDENCE.to_owned(), found.encode())].into(),
        ..ConfigUpdate::default()
    }
}

/// Whether there is evidence in an update.
pub(super) fn has_evidence(update: &ConfigUpdate) -> bool {
    update.isolated_data.contains_key(EVIDENCE)
}

/// Whether an update expels a consenter of this channel.
pub(super) fn expels(bundle: &Bundle, update: &ConfigUpdate) -> bool {
    stake_of(bundle).is_some() && has_evidence(update)
}

fn stake_of(bundle: &Bundle) -> Option<&StakeConfig> {
    bundle.orderer().and_then(|orderer| orderer.consensus.stake())
}

/// The configuration after an expulsion.
pub(super) fn apply(bundle: &Bundle, given: &ConfigUpdate) -> Result<Config, UpdateError> {
    let refused = |source| UpdateError::Evidence { source: Box::new(source) };
    let evidence = given.isolated_data.get(EVIDENCE).cloned().unwrap_or_default();
    let found = Equivocation::decode(evidence).map_err(refused)?;
    if *given != update(bundle.channel_id(), &found) {
        return Err(refused(EvidenceError::Malformed { part: "update" }));
    }
    found.verify(bundle).map_err(refused)?;
    let id = found.consenter();
    let unknown = || refused(EvidenceError::Unknown { consenter: id });
    let consenters = bundle.orderer().map_or(&[][..], |orderer| &orderer.consenters);
    let (gone, rest): (Vec<BftConsenter>, _) =
        consenters.iter().cloned().partition(|consenter| consenter.id == id);
    if rest.is_empty() {
        return Err(UpdateError::LastConsenter { consenter: id });
    }
    let key = gone.first().and_then(BftConsenter::key_hash).ok_or_else(unknown)?;
    let mut stake = stake_of(bundle).cloned().ok_or_else(unknown)?;
    stake.stakes.remove(&id);
    stake.expelled.insert(id, key);
    write(bundle.config(), &stake, &rest)
}

/// The present configuration with other consenters. Three elements change, each by one version.
fn write(
    present: &Config,
    stake: &StakeConfig,
    consenters: &[BftConsenter],
) -> Result<Config, UpdateError> {
    let mut next = present.clone();
    next.sequence = next.sequence.saturating_add(1);
    let missing = || UpdateError::Incomplete { part: "orderer group" };
    let root = next.channel_group.as_mut().ok_or_else(missing)?;
    let group = root.groups.get_mut(keys::ORDERER).ok_or_else(missing)?;

    let kind = group.values.get_mut(keys::CONSENSUS_TYPE).ok_or_else(missing)?;
    let read: ConsensusType = decode("consensus type", kind.value.clone())
        .map_err(|source| UpdateError::Decode { source })?;
    let metadata = stake.to_message().encode_to_vec().into();
    kind.value = ConsensusType { metadata, ..read }.encode_to_vec().into();
    kind.version = kind.version.saturating_add(1);

    let listed = group.values.get_mut(keys::ORDERERS).ok_or_else(missing)?;
    let consenter_mapping = consenters.iter().map(BftConsenter::to_message).collect();
    listed.value = Orderers { consenter_mapping }.encode_to_vec().into();
    listed.version = listed.version.saturating_add(1);

    let policy = group.policies.get_mut(keys::BLOCK_VALIDATION).ok_or_else(missing)?;
    policy.policy = Consensus::ProofOfStake(stake.clone()).block_validation(consenters);
    policy.version = policy.version.saturating_add(1);
    Ok(next)
}
