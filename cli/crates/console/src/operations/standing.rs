//! Whether a channel accepts a certificate today, and since when it is revoked.

use prost::Message as _;
use schemars::JsonSchema;
use serde::Serialize;
use weft_base::report;
use weft_config::Bundle;
use weft_crypto::{Certificate, Timestamp};
use weft_index::read::{Identity, Paging};
use weft_index::{IndexError, Reader, Time};
use weft_model::pki::{Cause, Entry};
use weft_msp::{DeserializeError, IdentityError};
use weft_protos::msp::SerializedIdentity;

use super::issued::Record;
use super::revocations::{Revocations, name_of};
use crate::channel::Survey;
use crate::status::health;

/// How a certificate stands under the config in force.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Standing {
    /// The channel accepts it.
    Valid,
    /// It, or a CA above it, is on a revocation list.
    Revoked,
    /// It, or a CA above it, has expired.
    Expired,
    /// Its time has not begun.
    NotYetValid,
    /// Its organization is not in the channel.
    NotMember,
    /// Its CA is not in the channel, or its organization's MSP refuses it.
    Untrusted,
    /// There is no certificate to judge, or no config to judge it by.
    #[default]
    Unknown,
}

/// How a certificate stands, and why.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Judgement {
    /// Whether the channel accepts the certificate today.
    pub standing: Standing,
    /// Why it does not.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub standing_reason: Option<String>,
    /// Its revocation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revocation: Option<Revocation>,
    /// Whether its organization has revoked it, and the channel's config does not say so yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_revocation_pending: bool,
}

/// A revocation in a channel's config.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub(crate) struct Revocation {
    /// The config block since which it holds; absent if the index lacks the config before.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub block: Option<u64>,
    /// The time of that block.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time: Option<Time>,
    /// The intermediate CA that is revoked, if it is not the certificate itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub issuer: Option<String>,
}

/// A certificate to judge.
pub(super) struct Holder {
    /// Empty if it is unknown.
    pub msp_id: String,
    pub certificate: Certificate,
    /// Whether it signs as a member. Those of CAs and of TLS are judged by dates and lists alone.
    pub is_identity: bool,
}

/// A config with its block.
struct Version {
    block: u64,
    bundle: Bundle,
    revocations: Revocations,
}

/// The configs, newest first. Earlier ones are read when they are needed.
struct Configs<F> {
    versions: Vec<Version>,
    /// The newest config at or before a block.
    read: F,
    is_exhausted: bool,
}

/// A certificate as the console knows it.
pub(super) enum Known<'a> {
    /// Whole, from the ledger or a node.
    Seen(Holder),
    /// Only from the record of issued certificates.
    Recorded(&'a Entry),
    /// An identity without a readable certificate.
    Unreadable,
}

/// Judges certificates by the index's newest config. `survey` tells whether a newer one is withheld.
pub(super) fn judge<'a>(
    reader: &mut Reader<'_>,
    (survey, record): (&Survey, &Record),
    all: impl Iterator<Item = &'a Known<'a>>,
) -> Result<Vec<Judgement>, IndexError> {
    let now = weft_rpc::clock::now();
    let mut configs = Configs::new(|block| reader.config_at(block));
    let judged = all.map(|known| {
        let (judgement, entry) = match known {
            Known::Seen(holder) => {
                let serial = hex::encode(holder.certificate.serial());
                (configs.judge(holder, now)?, record.find(&holder.msp_id, &serial))
            }
            Known::Recorded(entry) => {
                (configs.recorded(record.msp_id(), entry, now)?, Some(*entry))
            }
            Known::Unreadable => (Judgement::unknown("it has no readable certificate"), None),
        };
        Ok(judgement.with_record(entry.and_then(Entry::revoked)))
    });
    let mut judged = judged.collect::<Result<Vec<_>, IndexError>>()?;
    if health::is_locked_out(survey) || reader.config_gap(u64::MAX)?.is_some() {
        for one in judged.iter_mut().filter(|one| one.standing == Standing::Valid) {
            *one = Judgement::unknown("the index may lack the config in force");
        }
    }
    for revocation in judged.iter_mut().filter_map(|one| one.revocation.as_mut()) {
        let Some(block) = revocation.block else { continue };
        let paging = Paging { limit: 1, cursor: Some(block.saturating_add(1).to_string()) };
        revocation.time = reader.configs(&paging)?.items.pop().and_then(|version| version.time);
    }
    Ok(judged)
}

/// The revocation of a serial number in the config in force, by whichever organization.
pub(super) fn revocation_of(
    reader: &mut Reader<'_>,
    serial: &[u8],
) -> Result<Option<Revocation>, IndexError> {
    let mut configs = Configs::new(|block| reader.config_at(block));
    let Some(current) = configs.get(0)? else { return Ok(None) };
    let owners: Vec<String> =
        current.bundle.msps().iter().map(|msp| msp.id().to_string()).collect();
    let Some(owner) = owners.into_iter().find(|id| current.revocations.list(id, serial)) else {
        return Ok(None);
    };
    Ok(configs.revoked(&owner, |all| all.list(&owner, serial), None)?.revocation)
}

impl Known<'_> {
    pub(super) fn of(identity: &Identity) -> Self {
        holder(identity).map_or(Self::Unreadable, Self::Seen)
    }
}

/// `None` for an identity without a readable certificate.
pub(super) fn holder(identity: &Identity) -> Option<Holder> {
    let certificate =
        Certificate::from_channel_pem(identity.certificate.as_ref()?.as_bytes()).ok()?;
    Some(Holder { msp_id: identity.signer.msp_id.clone(), certificate, is_identity: true })
}

impl Judgement {
    fn new(standing: Standing, reason: impl Into<String>) -> Self {
        Self { standing, standing_reason: Some(reason.into()), ..Self::default() }
    }

    pub(super) fn unknown(reason: &str) -> Self {
        Self::new(Standing::Unknown, reason)
    }

    fn not_member(msp_id: &str) -> Self {
        Self::new(Standing::NotMember, format!("{msp_id} is not an organization of the channel"))
    }

    fn valid() -> Self {
        Self { standing: Standing::Valid, ..Self::default() }
    }

    /// A config forgets a revocation when the certificate has ended anyway, and the record does not.
    fn with_record(self, revoked: Option<Cause>) -> Self {
        match (revoked, self.standing) {
            (None, _) | (_, Standing::Revoked) => self,
            (Some(_), Standing::Expired | Standing::Untrusted) => {
                Self::new(Standing::Revoked, "its organization's record has it as revoked")
            }
            (Some(_), _) => Self { is_revocation_pending: true, ..self },
        }
    }

    fn by_dates(not_before: Timestamp, not_after: Timestamp, now: Timestamp) -> Self {
        if now > not_after {
            Self::new(Standing::Expired, format!("it has not been valid since {not_after}"))
        } else if now < not_before {
            Self::new(Standing::NotYetValid, format!("it is not valid before {not_before}"))
        } else {
            Self::valid()
        }
    }
}

impl<F: FnMut(u64) -> Result<Option<(u64, Bundle)>, IndexError>> Configs<F> {
    fn new(read: F) -> Self {
        Self { versions: Vec::new(), read, is_exhausted: false }
    }

    /// The config that is `age` versions older than the newest.
    fn get(&mut self, age: usize) -> Result<Option<&Version>, IndexError> {
        while self.versions.len() <= age && !self.is_exhausted {
            let limit = self.versions.last().map_or(Some(u64::MAX), |one| one.block.checked_sub(1));
            match limit.map(&mut self.read).transpose()?.flatten() {
                Some((block, bundle)) => {
                    let revocations = Revocations::of(&bundle);
                    self.versions.push(Version { block, bundle, revocations });
                }
                None => self.is_exhausted = true,
            }
        }
        Ok(self.versions.get(age))
    }

    fn judge(&mut self, holder: &Holder, now: Timestamp) -> Result<Judgement, IndexError> {
        let Holder { msp_id, certificate, is_identity } = holder;
        let Some(current) = self.get(0)? else {
            return Ok(Judgement::unknown("the index has no config of the channel"));
        };
        let bundle = current.bundle.clone();
        if !is_identity {
            let mut owners = bundle.msps().iter().map(|msp| msp.id().as_str());
            return match owners.find(|id| current.revocations.contain(id, certificate)) {
                Some(owner) => self.revoked_by(owner, certificate, None),
                None => {
                    Ok(Judgement::by_dates(certificate.not_before(), certificate.not_after(), now))
                }
            };
        }
        // An MSP reports an expiry first, which would hide the revocation.
        if current.revocations.contain(msp_id, certificate) {
            return self.revoked_by(msp_id, certificate, None);
        }
        let Some(msp) = bundle.msps().get(msp_id) else { return Ok(Judgement::not_member(msp_id)) };
        let serialized =
            SerializedIdentity { mspid: msp_id.clone(), id_bytes: certificate.pem().into() };
        let identity = match msp.deserialize_identity(&serialized.encode_to_vec()) {
            Ok(identity) => identity,
            Err(error) => return self.untrusted(holder, &error),
        };
        let window = identity.window();
        match identity.validate(now) {
            Ok(()) => Ok(Judgement::valid()),
            Err(IdentityError::Revoked { .. }) => self.revoked_by(msp_id, certificate, None),
            Err(IdentityError::Expired { .. } | IdentityError::NotYetValid { .. }) => {
                Ok(Judgement::by_dates(window.not_before, window.not_after, now))
            }
            Err(error) => Ok(Judgement::new(Standing::Untrusted, report(&error))),
        }
    }

    /// The record has no certificates, so it goes by dates and serial numbers.
    fn recorded(
        &mut self,
        msp_id: &str,
        entry: &Entry,
        now: Timestamp,
    ) -> Result<Judgement, IndexError> {
        let serial = hex::decode(&entry.serial).unwrap_or_default();
        let is_listed = |all: &Revocations| all.list(msp_id, &serial);
        Ok(match self.get(0)? {
            None => Judgement::unknown("the index has no config of the channel"),
            Some(current) if is_listed(&current.revocations) => {
                self.revoked(msp_id, is_listed, None)?
            }
            Some(current) if current.bundle.msps().get(msp_id).is_none() => {
                Judgement::not_member(msp_id)
            }
            Some(_) if !entry.is_trusted() => {
                Judgement::new(Standing::Untrusted, "its CA is retired")
            }
            Some(_) => Judgement::by_dates(now, entry.not_after(), now),
        })
    }

    /// A revoked intermediate CA leaves the config, so its certificate comes from an earlier one.
    fn untrusted(
        &mut self,
        Holder { msp_id, certificate, .. }: &Holder,
        error: &DeserializeError,
    ) -> Result<Judgement, IndexError> {
        let mut age = 1;
        let mut issuers = Vec::new();
        while let Some(version) = self.get(age)?.filter(|_| issuers.is_empty()) {
            let msp = version.bundle.msps().get(msp_id);
            issuers = msp.map_or_else(Vec::new, |msp| {
                issuers_of(certificate, msp.intermediate_certificates())
            });
            age += 1;
        }
        let current = self.get(0)?;
        let is_revoked =
            |ca: &&Certificate| current.is_some_and(|one| one.revocations.contain(msp_id, ca));
        match issuers.iter().find(is_revoked) {
            Some(ca) => self.revoked_by(msp_id, ca, Some(name_of(ca))),
            None => Ok(Judgement::new(Standing::Untrusted, report(error))),
        }
    }

    fn revoked_by(
        &mut self,
        msp_id: &str,
        certificate: &Certificate,
        issuer: Option<String>,
    ) -> Result<Judgement, IndexError> {
        self.revoked(msp_id, |all| all.contain(msp_id, certificate), issuer)
    }

    /// Looks for the oldest config of the unbroken run of those that revoke a certificate.
    fn revoked(
        &mut self,
        msp_id: &str,
        is_listed: impl Fn(&Revocations) -> bool,
        issuer: Option<String>,
    ) -> Result<Judgement, IndexError> {
        let mut age = 0;
        let mut oldest = None;
        let sequence_before = loop {
            match self.get(age)? {
                Some(version) if is_listed(&version.revocations) => {
                    oldest = Some((version.block, version.bundle.sequence()));
                }
                before => break before.map(|version| version.bundle.sequence()),
            }
            age += 1;
        };
        // A jump in the sequence means that a gap hides the config that revoked it.
        let since = oldest.filter(|(_, sequence)| sequence.checked_sub(1) == sequence_before);
        let reason = match &issuer {
            Some(name) => format!("{msp_id} has revoked its CA {name}"),
            None => format!("{msp_id} has revoked it"),
        };
        let revocation = Revocation { block: since.map(|(block, _)| block), time: None, issuer };
        Ok(Judgement { revocation: Some(revocation), ..Judgement::new(Standing::Revoked, reason) })
    }
}

/// The CAs above a certificate among `intermediates`, the nearest first.
fn issuers_of(certificate: &Certificate, intermediates: &[Certificate]) -> Vec<Certificate> {
    let above =
        |below: &&Certificate| intermediates.iter().find(|ca| below.verify_signed_by(ca).is_ok());
    let chain = std::iter::successors(Some(certificate), above);
    chain.skip(1).take(intermediates.len()).cloned().collect()
}

#[cfg(test)]
pub(super) mod tests {
    use weft_crypto::{CaProfile, Name};
    use weft_msp::{NodeRole, SigningIdentity};
    use weft_testkit::clock::{ALWAYS, EXPIRED, NOW};
    use weft_testkit::{Network, org};

    use super::*;

    /// The network's config with this sequence, as that of the block ten times as high.
    pub(in crate::operations) fn version(network: &Network, sequence: u64) -> (u64, Bundle) {
        let mut config = network.config("supply");
        config.sequence = sequence;
        (sequence * 10, Bundle::new(weft_types::ChannelId::new("supply").unwrap(), config).unwrap())
    }

    fn judged(versions: &[(u64, Bundle)], who: &SigningIdentity) -> Judgement {
        let read = |limit| Ok(versions.iter().rev().find(|(block, _)| *block <= limit).cloned());
        let holder = Holder {
            msp_id: who.msp_id().to_string(),
            certificate: who.certificate().clone(),
            is_identity: true,
        };
        Configs::new(read).judge(&holder, NOW).unwrap()
    }

    #[test]
    fn a_revocation_dates_from_the_first_config_that_has_it() {
        let mut network = Network::new(1, 1);
        let [ann, ben] = ["ann", "ben"].map(|name| network.org(1).identity(name, NodeRole::Client));
        let mut versions = vec![version(&network, 0)];
        network.orgs[0].revoke(&[ann.certificate().clone()]);
        versions.push(version(&network, 1));
        assert_eq!(judged(&versions, &ben).standing, Standing::Valid);
        network.orgs[0].revoke(&[ann.certificate().clone(), ben.certificate().clone()]);
        versions.push(version(&network, 2));
        let since = |versions: &[_], who| judged(versions, who).revocation.unwrap().block;
        assert_eq!([since(&versions, &ann), since(&versions, &ben)], [Some(10), Some(20)]);
        versions.remove(1);
        assert_eq!(since(&versions, &ann), None);
    }

    #[test]
    fn who_has_left_or_expired_is_not_valid() {
        let network = Network::new(2, 1);
        let old = network.org(1).identity_valid("old", NodeRole::Client, EXPIRED);
        let mut versions = vec![version(&network, 0)];
        assert_eq!(judged(&versions, &old).standing, Standing::Expired);
        versions.push(version(&Network::new(1, 1), 1));
        assert_eq!(judged(&versions, &network.org(1).client).standing, Standing::Untrusted);
        assert_eq!(judged(&versions, &network.org(2).client).standing, Standing::NotMember);
    }

    #[test]
    fn an_expiry_hides_no_revocation() {
        let mut network = Network::new(1, 1);
        let old = network.org(1).identity_valid("old", NodeRole::Client, EXPIRED);
        let forgotten = judged(&[version(&network, 0)], &old);
        assert_eq!(forgotten.with_record(Some(Cause::OnPurpose)).standing, Standing::Revoked);
        network.orgs[0].revoke(&[old.certificate().clone()]);
        assert_eq!(judged(&[version(&network, 1)], &old).standing, Standing::Revoked);
    }

    #[test]
    fn a_revoked_intermediate_revokes_whom_it_certified() {
        let mut network = Network::new(1, 1);
        let owner = network.org(1).clone();
        let profile =
            CaProfile { name: Name::common("branch"), validity: ALWAYS, max_path_len: None };
        let branch = owner.ca.new_intermediate(org::key(), &profile).unwrap();
        let clerk = org::identity(&owner.msp_id, &branch, "clerk", &["client"], ALWAYS);
        let mut with_branch = network.profile("supply");
        let msp = &mut with_branch.application.as_mut().unwrap().orgs[0].msp;
        msp.intermediate_certs.push(branch.certificate().pem().into());
        let mut versions = vec![(0, weft_testkit::network::bundle(&with_branch))];
        assert_eq!(judged(&versions, &clerk).standing, Standing::Valid);
        network.orgs[0].revoke(&[branch.certificate().clone()]);
        versions.push(version(&network, 1));
        let Revocation { block, issuer, .. } = judged(&versions, &clerk).revocation.unwrap();
        assert_eq!((block, issuer.as_deref()), (Some(10), Some("branch")));
    }

    #[test]
    fn a_list_of_another_ca_revokes_nobody() {
        let mut network = Network::new(2, 1);
        let client = network.org(1).client.clone();
        network.orgs[1].revoke(&[client.certificate().clone()]);
        network.orgs[0].revocation_lists = network.orgs[1].revocation_lists.clone();
        let (block, bundle) = version(&network, 0);
        assert!(!Revocations::of(&bundle).contain("Org1MSP", client.certificate()));
        assert_eq!(judged(&[(block, bundle)], &client).standing, Standing::Valid);
    }
}
