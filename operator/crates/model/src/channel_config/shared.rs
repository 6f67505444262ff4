//! Changes of what several owners share, each with one purpose. A function takes from the manifest
//! only the setting that it is about, because the manifest may lag in all others.

use weft_config::company::OWNER_POLICY;
use weft_config::edit::{self, EditError};
use weft_config::genesis::OrgProfile;
use weft_config::{Bundle, Consensus as Configured, Endpoint, OrdererConfig};
use weft_protos::common::Config;
use weft_types::MspId;

use super::seats::{self, ORDERER_GROUP};
use super::{ChannelConfigError, DesiredChannel, Edit, apply, consenters, members};
use crate::network::Batch;
use crate::sharing::{NewOrdering, Newcomer};

type Changed = Result<Config, ChannelConfigError>;

/// The config with a new member, and with seats for its orderers.
///
/// # Errors
/// [`ChannelConfigError::Edit`] if the config has one of its organizations already.
pub fn admit(bundle: &Bundle, newcomer: &Newcomer) -> Changed {
    changed(bundle, |config| {
        let profile = newcomer.member.profile(&newcomer.msp_id);
        members::add(config, bundle, &newcomer.msp_id, &profile)?;
        let Some(ordering) = &newcomer.ordering else { return Ok(()) };
        add_ordering(config, ordering, [&newcomer.msp_id])
    })
}

/// The config without a member. The orderer organizations of its company lose their seats, unless no
/// other consenter would be left. Their consenters leave later, one at a time.
///
/// # Errors
/// [`ChannelConfigError::Edit`].
pub fn remove(bundle: &Bundle, member: &MspId) -> Changed {
    let application = bundle.application();
    let stays = |msp_id: &MspId| {
        msp_id != member && application.is_some_and(|group| group.org_of(msp_id).is_some())
    };
    let goes = |msp_id: &MspId| {
        let company = seats::company_of(bundle, msp_id);
        msp_id == member || (company.contains(member) && !company.iter().any(stays))
    };
    let listed = seats::consenters(bundle);
    let has_successor = listed
        .iter()
        .filter_map(|listed| listed.owner.as_ref())
        .any(|owner| !goes(owner) && seats::granted(bundle, owner) != Some(0));
    changed(bundle, |config| {
        if let Some(found) = application.and_then(|group| group.org_of(member)) {
            members::dismiss(config, &found.org.name, member)?;
        }
        let ordering = bundle.orderer().into_iter().flat_map(|group| group.orgs.values());
        for found in ordering.filter(|found| has_successor && goes(&found.org.msp_id)) {
            seats::set_seats(config, &found.org.name, &found.org.msp_id, 0)?;
        }
        Ok(())
    })
}

/// The config in which each orderer of the manifest has a seat.
///
/// # Errors
/// [`ChannelConfigError::Edit`].
pub fn set_own_seats(bundle: &Bundle, desired: &DesiredChannel) -> Changed {
    let msp_id = &desired.orderer_msp_id;
    changed(bundle, |config| match bundle.orderer().and_then(|group| group.org_of(msp_id)) {
        Some(found) => seats::set_seats(config, &found.org.name, msp_id, desired.orderers.len()),
        None => {
            let ordering = NewOrdering {
                msp_id: msp_id.clone(),
                msp: desired.orderer_msp.clone(),
                endpoints: desired.endpoints(),
            };
            add_ordering(config, &ordering, desired.own_members())
        }
    })
}

/// The config after a change of one consenter. An organization keeps the seat of one that leaves.
///
/// # Errors
/// As [`apply`].
pub fn change_consenter(bundle: &Bundle, desired: &DesiredChannel, edit: &Edit) -> Changed {
    let listed = seats::consenters(bundle);
    let mut desired = desired.clone();
    // More than that takes a vote of its own.
    let lowest = listed.iter().map(|listed| listed.weight).min().unwrap_or(u64::MAX);
    desired.orderers.iter_mut().for_each(|orderer| orderer.stake = orderer.stake.min(lowest));
    let mut config = apply(bundle, &desired, std::slice::from_ref(edit))?;
    let msp_id = &desired.orderer_msp_id;
    if let Edit::RemoveConsenter(at) = edit
        && listed
            .iter()
            .any(|consenter| consenter.endpoint == *at && consenter.owner.as_ref() == Some(msp_id))
        && let Some(found) = bundle.orderer().and_then(|group| group.org_of(msp_id))
    {
        let kept = seats::seats(bundle, &listed, msp_id);
        seats::set_seats(&mut config, &found.org.name, msp_id, kept).map_err(failed(bundle))?;
    }
    Ok(config)
}

/// The config without an orderer organization that has neither seats nor consenters; `None` if
/// there is none.
///
/// # Errors
/// [`ChannelConfigError::Edit`].
pub fn retire_unseated(bundle: &Bundle) -> Result<Option<Config>, ChannelConfigError> {
    let ordering = bundle.orderer().into_iter().flat_map(|group| group.orgs.values());
    let mut unseated =
        ordering.filter(|found| seats::granted(bundle, &found.org.msp_id) == Some(0));
    let is_empty = |msp_id: &MspId| seats::count(&seats::consenters(bundle), msp_id) == 0;
    let Some(found) = unseated.find(|found| is_empty(&found.org.msp_id)) else { return Ok(None) };
    let retired = changed(bundle, |config| {
        edit::remove_orderer_org(config, &found.org.name)?;
        edit::remove_policy(config, ORDERER_GROUP, &seats::seats_policy(&found.org.name))
    });
    retired.map(Some)
}

/// The config with the manifest's batches. The options of BFT repeat them.
///
/// # Errors
/// As [`apply`].
pub fn set_batch(bundle: &Bundle, desired: &DesiredChannel) -> Changed {
    let mut config = apply(bundle, desired, &[Edit::BatchSize, Edit::BatchTimeout])?;
    if let Some(orderer) = bundle.orderer().filter(|orderer| orderer.consensus.bft().is_some()) {
        let next = consenters::with_batch(&orderer.consensus, &desired.batch);
        edit::set_consensus(&mut config, &next, &orderer.consenters).map_err(failed(bundle))?;
    }
    Ok(config)
}

/// The config with the manifest's consensus type and options, and the stakes that it has.
///
/// # Errors
/// [`ChannelConfigError::ConsensusType`] for a type that a channel cannot change to.
pub fn set_consensus(bundle: &Bundle, desired: &DesiredChannel) -> Changed {
    let Some(orderer) = bundle.orderer() else { return Ok(bundle.config().clone()) };
    let mut desired = DesiredChannel { batch: batch_of(orderer), ..desired.clone() };
    if orderer.consensus.stake().is_some() {
        desired.orderers.clear();
    }
    if super::timing_edit(orderer, &desired)?.is_none() {
        return Ok(bundle.config().clone());
    }
    changed(bundle, |config| consenters::set_writable_timing(config, orderer, &desired))
}

/// The config in which a consenter's stake is as close to `stake` as one update can bring it.
///
/// # Errors
/// [`ChannelConfigError::Edit`].
pub fn set_stake(bundle: &Bundle, at: &Endpoint, stake: u64) -> Changed {
    changed(bundle, |config| {
        let Some(orderer) = bundle.orderer() else { return Ok(()) };
        let Some(mut next) = orderer.consensus.stake().cloned() else { return Ok(()) };
        let id = orderer
            .consenters
            .iter()
            .find(|consenter| consenter.endpoint == *at)
            .map(|consenter| consenter.id);
        let most = next.max_change;
        if let Some(present) = id.and_then(|id| next.stakes.get_mut(&id)) {
            *present = stake.clamp(present.saturating_sub(most), present.saturating_add(most));
        }
        edit::set_consensus(config, &Configured::ProofOfStake(next), &orderer.consenters)
    })
}

/// The batches of a channel.
pub fn batch_of(orderer: &OrdererConfig) -> Batch {
    Batch {
        timeout: orderer.batch_timeout,
        max_message_count: orderer.batch_size.max_message_count,
        absolute_max_bytes: orderer.batch_size.absolute_max_bytes,
        preferred_max_bytes: orderer.batch_size.preferred_max_bytes,
    }
}

/// A consensus type with its options alone: without consenters, stakes and batches.
pub fn options_of(consensus: &Configured) -> Configured {
    consenters::bare(consensus)
}

/// The same without the options that no manifest can write, which Fabric's tools may have set.
pub fn writable_options(consensus: &Configured) -> Configured {
    consenters::writable(consenters::bare(consensus))
}

/// The same of a manifest.
pub fn wanted_options(desired: &DesiredChannel) -> Configured {
    consenters::bare(&consenters::founded(desired).0)
}

fn add_ordering<'a>(
    config: &mut Config,
    ordering: &NewOrdering,
    company: impl IntoIterator<Item = &'a MspId>,
) -> Result<(), EditError> {
    let NewOrdering { msp_id, msp, endpoints } = ordering;
    let mut profile = OrgProfile::ordering(msp_id, msp.clone(), endpoints.clone());
    let mut company = company.into_iter().peekable();
    if company.peek().is_some() {
        profile.policies.insert(OWNER_POLICY.to_owned(), seats::owner_rule(company));
    }
    edit::add_orderer_org(config, &profile)?;
    seats::set_seats(config, &profile.name, msp_id, endpoints.len())
}

fn changed(bundle: &Bundle, change: impl FnOnce(&mut Config) -> Result<(), EditError>) -> Changed {
    let mut config = bundle.config().clone();
    change(&mut config).map_err(failed(bundle))?;
    Ok(config)
}

pub(super) fn failed(bundle: &Bundle) -> impl FnOnce(EditError) -> ChannelConfigError {
    |source| ChannelConfigError::Edit { channel: bundle.channel_id().clone(), source }
}
