//! Checks of a proposal before its chaincode is executed
//! (Fabric: core/endorser/msgvalidation.go, core/handlers/auth/filter).

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use weft_committer::Channel;
use weft_endorsing::acl::PEER_PROPOSE;
use weft_endorsing::syscc;
use weft_msp::{Authenticated, IdentityError, MspManager};
use weft_protos::peer::SignedProposal;
use weft_types::Timestamp;
use weft_types::proposal::ParsedProposal;

use super::error::EndorserError;
use super::parts::EndorserParts;

/// A proposal that passed all checks.
pub(super) struct Admitted {
    /// As it was received.
    pub(super) signed: SignedProposal,
    /// Parsed.
    pub(super) proposal: ParsedProposal,
    /// The channel; `None` for the peer as a whole.
    pub(super) channel: Option<Arc<Channel>>,
    /// The creator, whose signature was verified. Its rights follow from the MSPs of each channel that
    /// the proposal reads.
    pub(super) creator: Authenticated,
    /// The time of the checks.
    pub(super) now: Timestamp,
    /// Whether its contract has asked for a part of a ledger that this peer lacks.
    pub(super) has_lacked: Arc<AtomicBool>,
    /// Whether its results go to its creator alone.
    pub(super) is_dry_run: bool,
}

impl Admitted {
    pub(super) fn channel_id(&self) -> &str {
        self.channel.as_ref().map_or("", |channel| channel.id().as_str())
    }
}

/// Checks a proposal, the cheap rules first.
pub(super) fn admit(
    parts: &EndorserParts,
    signed: SignedProposal,
    now: Timestamp,
) -> Result<Admitted, EndorserError> {
    let proposal = ParsedProposal::parse(signed.clone()).map_err(EndorserError::Proposal)?;
    check_time(parts, &proposal, now)?;
    let name = proposal.header.channel_id();
    let channel = match name {
        "" => None,
        name => Some(
            parts
                .channels
                .get_str(name)
                .ok_or_else(|| EndorserError::UnknownChannel { channel: name.to_owned() })?,
        ),
    };
    let Some(channel) = channel else {
        let creator = creator(&parts.acl.local(), &proposal, now)?;
        return Ok(Admitted {
            signed,
            proposal,
            channel: None,
            creator,
            now,
            has_lacked: Arc::default(),
            is_dry_run: false,
        });
    };
    let bundle = channel.bundle();
    match proposal.suite == bundle.suite() {
        // Parsing has hashed the id already.
        true => bundle.check_key(proposal.header.creator())?,
        false => bundle.check_suite(&proposal.header)?,
    }
    let creator = creator(bundle.msps(), &proposal, now)?;
    check_new(&channel, &proposal)?;
    // System chaincodes have resources of their own.
    if !syscc::is_system(&proposal.chaincode) {
        let allowed = parts.acl.check_authenticated(&bundle, PEER_PROPOSE, &creator, now);
        allowed.map_err(EndorserError::Access)?;
    }
    Ok(Admitted {
        signed,
        proposal,
        channel: Some(channel),
        creator,
        now,
        has_lacked: Arc::default(),
        is_dry_run: false,
    })
}

fn check_time(
    parts: &EndorserParts,
    proposal: &ParsedProposal,
    now: Timestamp,
) -> Result<(), EndorserError> {
    let window = parts.time_window;
    // A missing timestamp counts as the epoch.
    let stated = proposal.header.channel_header.timestamp.unwrap_or_default();
    let refused = |proposal: String| EndorserError::Time { proposal, peer: now, window };
    let at = Timestamp::try_from(stated).map_err(|e| refused(format!("({e})")))?;
    if at.saturating_add(window) < now || at > now.saturating_add(window) {
        return Err(refused(at.to_string()));
    }
    Ok(())
}

/// The creator, if it is valid and has signed the proposal.
fn creator(
    msps: &MspManager,
    proposal: &ParsedProposal,
    now: Timestamp,
) -> Result<Authenticated, EndorserError> {
    let channel = || proposal.header.channel_id().to_owned();
    let creator = msps.deserialize_identity(proposal.header.creator()).map_err(|error| {
        weft_rpc::sampled!(warn, "creator", %error, "the creator of a proposal is malformed");
        EndorserError::UnknownCreator { channel: channel() }
    })?;
    if !creator.is_plain() {
        // Contracts read the certificate themselves, and would believe another one's attributes.
        weft_rpc::sampled!(warn, "creator", %creator, "the PEM of a proposal's creator is ambiguous");
        return Err(EndorserError::UnknownCreator { channel: channel() });
    }
    let denied =
        || EndorserError::Denied { channel: channel(), msp_id: creator.msp_id().to_string() };
    if let Err(error) = creator.validate(now) {
        weft_rpc::sampled!(warn, "creator", %error, %creator, "the creator of a proposal is not valid");
        return Err(match error {
            IdentityError::Expired { .. } => EndorserError::Expired,
            _ => denied(),
        });
    }
    creator.authenticate(&proposal.proposal_bytes, &proposal.signature).map_err(|error| {
        weft_rpc::sampled!(warn, "signature", %error, %creator, "the signature of a proposal is invalid");
        denied()
    })
}

/// Refuses a transaction that is on the ledger: its id cannot be used twice.
fn check_new(channel: &Channel, proposal: &ParsedProposal) -> Result<(), EndorserError> {
    let tx_id = proposal.tx_id.to_string();
    let found = channel.ledger().blocks().contains_transaction(&tx_id);
    if found.map_err(EndorserError::Ledger)? {
        let creator = hex::encode(proposal.header.creator());
        return Err(EndorserError::Duplicate { tx_id, creator });
    }
    Ok(())
}
