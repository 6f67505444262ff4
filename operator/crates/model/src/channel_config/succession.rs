//! Orderers that take the place of others: the same ones at new addresses, or those of another
//! organization. Each function returns the next config, or `None` where there is nothing to do.
//!
//! An organization hands the ordering over in one update: the successor joins the orderer group and
//! becomes its only administrator. The successor replaces the consenters one at a time, as with any that
//! run elsewhere. Then it removes its predecessor, and the group has its usual policy again.

use weft_config::edit::{self, EditError};
use weft_config::genesis::{OrgProfile, PolicyRule};
use weft_config::{Bundle, Endpoint, keys};
use weft_crypto::Certificate;
use weft_protos::common::Config;
use weft_protos::msp::FabricMspConfig;
use weft_types::MspId;

use super::shared::failed;
use super::{ChannelConfigError, DesiredChannel, consenters, seats, set_endpoints};

/// The organization that is to order a channel.
#[derive(Clone, Debug)]
pub struct Successor {
    /// Its MSP id.
    pub msp_id: MspId,
    /// Its MSP.
    pub msp: FabricMspConfig,
    /// Where its orderers serve.
    pub endpoints: Vec<Endpoint>,
}

/// The config in which wanted orderers that are consenters under an earlier address have their present
/// one. An orderer is recognized by its key, or by what `moved` says of an address.
///
/// # Errors
/// [`ChannelConfigError::Edit`].
pub fn relocate(
    bundle: &Bundle,
    desired: &DesiredChannel,
    moved: impl Fn(&Endpoint) -> Option<Endpoint>,
) -> Result<Option<Config>, ChannelConfigError> {
    let (listed, wanted) = (consenters(bundle), desired.endpoints());
    if wanted.iter().all(|at| listed.contains(at)) {
        return Ok(None);
    }
    let key_of = |pem: &[u8]| Some(Certificate::from_channel_pem(pem).ok()?.public_key().clone());
    let pinned = seats::consenters(bundle);
    let by_key = |at: &Endpoint| {
        let key =
            key_of(&pinned.iter().find(|consenter| consenter.endpoint == *at)?.server_tls_cert)?;
        let same = desired
            .orderers
            .iter()
            .find(|orderer| key_of(&orderer.tls_cert).as_ref() == Some(&key));
        same.map(|orderer| orderer.endpoint.clone())
    };
    let moved = |at: &Endpoint| {
        by_key(at).or_else(|| moved(at)).filter(|to| wanted.contains(to) && !listed.contains(to))
    };
    if !listed.iter().any(|at| moved(at).is_some()) {
        return Ok(None);
    }
    let mut config = bundle.config().clone();
    consenters::relocate(&mut config, bundle, &moved).map_err(failed(bundle))?;
    if desired.orders_alone(bundle) {
        set_endpoints(&mut config, bundle, desired)?;
    }
    Ok(Some(config))
}

/// The address under which a config has the own orderer with the key of this TLS certificate. A config
/// without consenters has only one orderer.
pub fn listed_at(bundle: &Bundle, desired: &DesiredChannel, tls: &Certificate) -> Option<Endpoint> {
    let listed = seats::consenters(bundle);
    if listed.is_empty() {
        return desired.own_ordering(bundle)?.endpoints.first().cloned();
    }
    let has_key = |consenter: &seats::Consenter| {
        let pinned = Certificate::from_channel_pem(&consenter.server_tls_cert);
        pinned.is_ok_and(|pinned| pinned.public_key() == tls.public_key())
    };
    listed.into_iter().find(has_key).map(|consenter| consenter.endpoint)
}

/// The config that gives the ordering to a successor.
///
/// # Errors
/// [`ChannelConfigError`].
pub fn hand_over(bundle: &Bundle, to: &Successor) -> Result<Option<Config>, ChannelConfigError> {
    if bundle.orderer().is_none_or(|orderer| orderer.org_of(&to.msp_id).is_some()) {
        return Ok(None);
    }
    let mut config = bundle.config().clone();
    let profile = OrgProfile::ordering(&to.msp_id, to.msp.clone(), to.endpoints.clone());
    edit::add_orderer_org(&mut config, &profile).map_err(failed(bundle))?;
    set_admins(&mut config, &only(bundle, &to.msp_id)?).map_err(failed(bundle))?;
    Ok(Some(config))
}

/// The config without the organizations that have handed the ordering over to ours. All their consenters
/// must have left.
///
/// # Errors
/// [`ChannelConfigError`].
pub fn retire(
    bundle: &Bundle,
    desired: &DesiredChannel,
) -> Result<Option<Config>, ChannelConfigError> {
    let (ours, mut config) = (&desired.orderer_msp_id, bundle.config().clone());
    let orgs = bundle.orderer().into_iter().flat_map(|orderer| orderer.orgs.values());
    let others: Vec<_> = orgs.filter(|one| one.org.msp_id != *ours).collect();
    if others.is_empty() || !seats::is_successor(bundle, ours) {
        return Ok(None);
    }
    for other in others {
        edit::remove_orderer_org(&mut config, &other.org.name).map_err(failed(bundle))?;
    }
    set_admins(&mut config, &PolicyRule::majority(keys::ADMINS)).map_err(failed(bundle))?;
    Ok(Some(config))
}

fn only(bundle: &Bundle, msp_id: &MspId) -> Result<PolicyRule, ChannelConfigError> {
    seats::sole_admin(msp_id).map_err(|source| {
        let channel = bundle.channel_id().clone();
        ChannelConfigError::Policy { channel, policy: keys::ADMINS, source }
    })
}

fn set_admins(config: &mut Config, rule: &PolicyRule) -> Result<(), EditError> {
    edit::set_policy(config, &format!("/{}/{}", keys::CHANNEL, keys::ORDERER), keys::ADMINS, rule)
}
