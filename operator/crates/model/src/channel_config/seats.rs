//! Orderers of several companies: whose each consenter is, and how many a company may have.
//!
//! Both are parts of the [company's record](weft_config::company). The policy with an organization's
//! seats has one rule for each. Without it, an organization has as many seats as consenters.

use bytes::Bytes;
use prost::Message as _;
use weft_config::company::{self, SEATS_PREFIX};
use weft_config::edit::{self, EditError};
use weft_config::genesis::{PolicyRule, PolicyRuleError};
use weft_config::{Bundle, Endpoint, OrdererConfig, OrdererOrg, keys};
use weft_crypto::Certificate;
use weft_msp::{Principal, PrincipalRole};
use weft_protos::common::signature_policy::{NOutOf, Type};
use weft_protos::common::{
    Config, ConfigGroup, ConfigPolicy, SignaturePolicy, SignaturePolicyEnvelope,
};
use weft_types::MspId;

/// The path of the orderer group.
pub(super) const ORDERER_GROUP: &str = "/Channel/Orderer";

/// A consenter of any consensus type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Consenter {
    /// Where it serves.
    pub endpoint: Endpoint,
    /// The organization that runs it; `None` if the config does not name it.
    pub owner: Option<MspId>,
    /// Its id, where the config gives one.
    pub id: Option<u32>,
    /// The certificate that it dials with, PEM.
    pub client_tls_cert: Bytes,
    /// The certificate that it serves with, PEM.
    pub server_tls_cert: Bytes,
    /// The certificate that it signs with, PEM, where the config has it.
    pub identity: Option<Bytes>,
    /// The weight of its vote: its stake, or 1.
    pub weight: u64,
}

/// The consenters of a channel, in the order of its config.
pub fn consenters(bundle: &Bundle) -> Vec<Consenter> {
    let Some(orderer) = bundle.orderer() else { return Vec::new() };
    if let Some(listed) = orderer.consensus.listed() {
        let issuers = tls_cas(orderer);
        let each = listed.iter().map(|listed| Consenter {
            endpoint: listed.endpoint.clone(),
            owner: issuer_of(&issuers, &listed.endpoint, &listed.server_tls_cert),
            id: None,
            client_tls_cert: listed.client_tls_cert.clone(),
            server_tls_cert: listed.server_tls_cert.clone(),
            identity: None,
            weight: 1,
        });
        return each.collect();
    }
    let stakes = orderer.consensus.stake().map(|stake| &stake.stakes);
    let numbered = orderer.consenters.iter().filter(|_| orderer.consensus.bft().is_some());
    let each = numbered.map(|numbered| Consenter {
        endpoint: numbered.endpoint.clone(),
        owner: Some(numbered.msp_id.clone()),
        id: Some(numbered.id),
        client_tls_cert: numbered.client_tls_cert.clone(),
        server_tls_cert: numbered.server_tls_cert.clone(),
        identity: Some(numbered.identity.clone()),
        weight: stakes.and_then(|stakes| stakes.get(&numbered.id)).copied().unwrap_or(1),
    });
    each.collect()
}

/// The organization whose TLS CA has issued a certificate. Any organization can add another's CA to
/// its MSP, so among several only the one that alone lists the address counts.
fn issuer_of(issuers: &[Issuer<'_>], endpoint: &Endpoint, pem: &[u8]) -> Option<MspId> {
    let mut issuers: Vec<&Issuer<'_>> = issuers.iter().collect();
    if issuers.len() > 1 {
        let certificate = Certificate::from_channel_pem(pem).ok()?;
        issuers.retain(|(_, cas)| cas.iter().any(|ca| ca.subject() == certificate.issuer()));
        // The orderers have verified that a CA of the config issued it, so one name settles it.
        if issuers.len() > 1 {
            issuers
                .retain(|(_, cas)| cas.iter().any(|ca| certificate.verify_signed_by(ca).is_ok()));
        }
    }
    if issuers.len() > 1 {
        issuers.retain(|(found, _)| found.endpoints.contains(endpoint));
    }
    let [(only, _)] = issuers.as_slice() else { return None };
    Some(only.org.msp_id.clone())
}

/// An orderer organization with its TLS CAs.
type Issuer<'a> = (&'a OrdererOrg, Vec<Certificate>);

fn tls_cas(orderer: &OrdererConfig) -> Vec<Issuer<'_>> {
    let issuers = orderer.orgs.values().map(|found| {
        let cas = found.org.tls_root_certs().iter().chain(found.org.tls_intermediate_certs());
        (found, cas.filter_map(|pem| Certificate::from_channel_pem(pem).ok()).collect())
    });
    issuers.collect()
}

/// The seats that a vote has given an orderer organization; `None` if there was no such vote.
pub fn granted(bundle: &Bundle, msp_id: &MspId) -> Option<usize> {
    let name = &bundle.orderer()?.org_of(msp_id)?.org.name;
    counted_by(orderer_group(bundle)?.policies.get(&seats_policy(name))?)
}

/// The number in a [`tally`].
pub fn counted_by(policy: &ConfigPolicy) -> Option<usize> {
    let envelope = SignaturePolicyEnvelope::decode(policy.policy.as_ref()?.value.clone()).ok()?;
    let Type::NOutOf(seats) = envelope.rule?.r#type? else { return None };
    Some(seats.rules.len())
}

/// How many consenters an organization may have. `listed` are the channel's [`consenters`].
pub fn seats(bundle: &Bundle, listed: &[Consenter], msp_id: &MspId) -> usize {
    granted(bundle, msp_id).unwrap_or_else(|| count(listed, msp_id))
}

/// How many of these consenters are an organization's.
pub fn count(listed: &[Consenter], msp_id: &MspId) -> usize {
    listed.iter().filter(|consenter| consenter.owner.as_ref() == Some(msp_id)).count()
}

/// The name of the policy with the seats of the organization whose group has this name.
pub fn seats_policy(group: &str) -> String {
    format!("{SEATS_PREFIX}{group}")
}

/// Gives the organization whose group has this name so many seats.
///
/// # Errors
/// [`EditError`] for a config without orderers.
pub fn set_seats(
    config: &mut Config,
    group: &str,
    msp_id: &MspId,
    seats: usize,
) -> Result<(), EditError> {
    let rule = tally(msp_id, PrincipalRole::Orderer, seats);
    edit::set_policy(config, ORDERER_GROUP, &seats_policy(group), &rule)
}

/// A policy that names an organization, with so many rules.
pub fn tally(msp_id: &MspId, role: PrincipalRole, count: usize) -> PolicyRule {
    let rules = vec![SignaturePolicy { r#type: Some(Type::SignedBy(0)) }; count];
    // None must not read as a policy that everybody satisfies.
    let n = i32::try_from(count).unwrap_or(i32::MAX).max(1);
    PolicyRule::Signature(SignaturePolicyEnvelope {
        version: 0,
        rule: Some(SignaturePolicy { r#type: Some(Type::NOutOf(NOutOf { n, rules })) }),
        identities: vec![Principal::role(msp_id.as_str(), role)],
    })
}

/// The members that an orderer organization names as its company. It may have left some behind.
pub fn company_of(bundle: &Bundle, msp_id: &MspId) -> Vec<MspId> {
    let parts = company::parts(bundle);
    let own = parts.iter().find(|it| it.section == keys::ORDERER && it.org.msp_id == *msp_id);
    own.map(company::Part::company).unwrap_or_default()
}

/// The policy that names these members as a company.
pub(super) fn owner_rule<'a>(members: impl IntoIterator<Item = &'a MspId>) -> PolicyRule {
    let admin = |msp_id: &MspId| Principal::role(msp_id.as_str(), PrincipalRole::Admin);
    PolicyRule::Signature(weft_msp::policy::any_of(members.into_iter().map(admin).collect()))
}

/// Whether the ordering was handed over to this organization: it alone administers the orderers.
pub(super) fn is_successor(bundle: &Bundle, msp_id: &MspId) -> bool {
    let admins = orderer_group(bundle).and_then(|group| group.policies.get(keys::ADMINS));
    let only = sole_admin(msp_id);
    admins.zip(only.ok()).is_some_and(|(admins, only)| admins.policy == Some(only.to_policy()))
}

/// The policy of an orderer group that was handed over.
pub(super) fn sole_admin(msp_id: &MspId) -> Result<PolicyRule, PolicyRuleError> {
    PolicyRule::parse(&format!("OR('{msp_id}.admin')"))
}

fn orderer_group(bundle: &Bundle) -> Option<&ConfigGroup> {
    bundle.config().channel_group.as_ref()?.groups.get(keys::ORDERER)
}
