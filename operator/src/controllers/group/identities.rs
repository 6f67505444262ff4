//! The certificates of a group's users, nodes and registering contracts: issued when missing, renewed
//! in time.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use weft_crypto::LeafUsage;
use weft_model::pki::{Barred, Holding};
use weft_model::{Certificates, pki, text};
use weft_objects::group::{GroupSpec, Identity, Renewal, Wanted};
use weft_objects::identity::turn::{Turn, takes_a_turn};
use weft_objects::identity::{CaPair, Ensured, Hold, Issued, SecretData, holding};
use weft_objects::names::{key, label};
use weft_types::Timestamp;

use super::cas::{Cas, Keys};
use super::error::{GroupError, pass};
use super::external::Sources;
use super::register;
use crate::apply::{Created, Refusals, Replaced};
use crate::controllers::context::Context;
use crate::controllers::stores::find;
use crate::events::Note;
use crate::metrics::Expiry;

/// The certificates of a group.
#[derive(Clone, Debug, Default)]
pub struct Identities {
    /// When the first one expires.
    pub soonest: Option<Timestamp>,
    /// When the next renewal is due.
    pub renew_at: Option<Timestamp>,
    /// Why a Secret does not have its certificates, by its name.
    pub failed: BTreeMap<String, String>,
    /// The users that get no certificate.
    pub barred: Vec<Barred>,
    /// The orderers that still have to get a new key.
    pub waiting: BTreeSet<String>,
    /// What was issued, for Events.
    pub notes: Vec<Note>,
}

/// Issues what is missing or due. One Secret that fails holds up no other.
///
/// # Errors
/// Those of [`Refusals::pass`].
pub async fn issue(
    context: &Context,
    spec: &GroupSpec,
    cas: &Cas,
    wanted: &[Identity],
    refusals: &mut Refusals,
) -> Result<Identities, GroupError> {
    let barred = |identity: &Identity| cas.register.barred(user_of(identity)?);
    let mut found =
        Identities { barred: wanted.iter().filter_map(barred).collect(), ..Identities::default() };
    let wanted: Vec<&Identity> = wanted.iter().filter(|one| barred(one).is_none()).collect();
    context.metrics.keep_certificates(spec, wanted.iter().map(|identity| identity.name.clone()));
    let mut is_taken = false;
    let mut issuer =
        Issuer { context, spec, cas, sources: Sources::new(context, spec), written: Vec::new() };
    for identity in wanted {
        let turn = match &spec.renewal {
            Renewal::ByTurn { unsettled, .. } if identity.is_node => Some(Turn {
                is_free: unsettled.is_empty() && !is_taken,
                is_pinned: !unsettled.contains(&identity.holder),
            }),
            _ => None,
        };
        let seen = find(&context.stores.secrets, &spec.namespace, &identity.name);
        if let Some(seen) = seen.filter(|seen| identity.owned && spec.owns(seen.as_ref())) {
            refusals.pass(context.applier.adopt(seen.as_ref(), &spec.owner).await)?;
        }
        let has_changed = match issuer.ensure(identity, turn, &mut found).await {
            Ok(has_changed) => has_changed,
            Err(error) => {
                found.failed.insert(identity.name.clone(), text::report(&error));
                let GroupError::Apply(error) = error else { continue };
                // A write that ends in the server's error may have been done.
                let is_uncertain = error.can_retry();
                refusals.pass::<()>(Err(error))?;
                is_uncertain
            }
        };
        is_taken |= identity.is_node && has_changed;
    }
    found.waiting.extend(issuer.sources.waiting);
    if let Renewal::ByTurn { deferred, .. } = &spec.renewal {
        found.waiting.extend(deferred.iter().cloned());
    }
    pass(refusals, register::note(context, spec, &issuer.written).await)?;
    Ok(found)
}

fn user_of(identity: &Identity) -> Option<&str> {
    identity.labels.get(label::USER).map(String::as_str)
}

/// Issues the certificates of one group.
struct Issuer<'a> {
    context: &'a Context,
    spec: &'a GroupSpec,
    cas: &'a Cas,
    sources: Sources<'a>,
    /// The Secrets that got a certificate of the group's own CAs.
    written: Vec<Holding>,
}

impl Issuer<'_> {
    /// Returns whether the Secret has something for the channels that the cache does not show: from this
    /// call, or from one a moment ago.
    async fn ensure(
        &mut self,
        identity: &Identity,
        turn: Option<Turn>,
        found: &mut Identities,
    ) -> Result<bool, GroupError> {
        let Issuer { context, spec, cas: Cas { keys, place, .. }, .. } = *self;
        let seen = find(&context.stores.secrets, &spec.namespace, &identity.name);
        let data = seen.as_deref().and_then(|secret| secret.data.as_ref());
        let is_news = |after: Option<&SecretData>| {
            data.zip(after).is_some_and(|(before, after)| takes_a_turn(before, after))
        };
        let hold = if turn.is_some_and(|turn| !turn.is_free) { Hold::Tls } else { Hold::Nothing };
        let hold = relax(hold, data, &spec.certificates, context.now());
        // The cache may lag behind what was issued a moment ago.
        let read_live = || context.applier.get::<Secret>(&spec.namespace, &identity.name);
        let mut has_changed = false;
        let ensured = match keys {
            Keys::Here(cas, _) => {
                let issue = |cas: &CaPair, current: Option<&SecretData>| match (
                    &identity.wanted,
                    current,
                    turn,
                ) {
                    (Wanted::Identity(leaves), Some(current), Some(turn))
                        if cas.awaits_new_keys(leaves, current) =>
                    {
                        // The turn follows from the cache.
                        let turn = if data == Some(current) { turn } else { Turn::default() };
                        cas.ensure_in_turn(leaves, current, turn, context.now())
                    }
                    _ => identity.wanted.ensure(cas, current, hold, context.now()),
                };
                // It only tells whether anything is due, so its keys are not created at a signer.
                let mut ensured = issue(cas, data)?;
                if ensured.data.is_some() {
                    let live = read_live().await?;
                    let current = live.as_ref().and_then(|secret| secret.data.as_ref());
                    ensured = issue(&cas.clone().creating_keys(place.clone()), current)?;
                    has_changed = is_news(ensured.data.as_ref().or(current));
                    let held = ensured.data.as_ref().map(|data| holding(data, user_of(identity)));
                    self.write(identity, live, &mut ensured).await?;
                    self.written.extend(held.filter(|_| !ensured.issued.is_empty()));
                }
                if ensured.held == Some(pki::Reason::Leaked) {
                    found.waiting.insert(identity.holder.clone());
                }
                ensured
            }
            Keys::Elsewhere(cas) => {
                let live = read_live().await?;
                let current =
                    live.as_ref().and_then(|secret| secret.data.clone()).unwrap_or_default();
                // The turn follows from the cache.
                let is_stale = is_news(Some(&current));
                let turn = turn.map(|turn| if is_stale { Turn::default() } else { turn });
                let (ensured, problem) =
                    self.sources.ensure(cas, identity, &current, hold, turn).await?;
                found.failed.extend(problem.map(|problem| (identity.name.clone(), problem)));
                let Some(mut ensured) = ensured else { return Ok(is_stale) };
                has_changed = is_stale || is_news(ensured.data.as_ref());
                self.write(identity, live, &mut ensured).await?;
                ensured
            }
        };
        self.record(identity, ensured, found);
        Ok(has_changed)
    }

    async fn write(
        &self,
        identity: &Identity,
        live: Option<Secret>,
        ensured: &mut Ensured,
    ) -> Result<(), GroupError> {
        let Issuer { context, spec, .. } = *self;
        let Some(data) = ensured.data.take() else { return Ok(()) };
        let mut secret = live.clone().unwrap_or_default();
        secret.metadata = ObjectMeta {
            name: Some(identity.name.clone()),
            namespace: Some(spec.namespace.clone()),
            owner_references: identity.owned.then(|| vec![spec.owner.clone()]),
            ..secret.metadata
        };
        secret.metadata.labels.get_or_insert_default().extend(identity.labels.clone());
        secret.data = Some(data);
        let unchanged = match live {
            // Only over what was just read: two writers never mix a key with another's
            // certificate.
            Some(live) => {
                matches!(context.applier.replace(&live, &secret).await?, Replaced::Conflict)
            }
            None => matches!(context.applier.create(&secret).await?, Created::Existing(_)),
        };
        if unchanged {
            // Another writer was faster: its certificates are checked the next time.
            ensured.issued.clear();
        }
        Ok(())
    }

    fn record(&self, identity: &Identity, ensured: Ensured, found: &mut Identities) {
        let soonest = ensured.expires.iter().map(|(_, at)| *at).min();
        found.soonest = found.soonest.into_iter().chain(soonest).min();
        found.renew_at = found.renew_at.into_iter().chain(ensured.renew_at).min();
        let note = |one: &Issued| match one.reason {
            pki::Reason::Missing => Note::normal("CertificateIssued", one.to_string()),
            _ => Note::normal("CertificateRenewed", one.to_string()),
        };
        found.notes.extend(ensured.issued.iter().map(note));
        let life = self.spec.certificates.duration;
        let expiries = ensured.expires.into_iter().map(|(use_, ends)| {
            let which = match use_ {
                LeafUsage::Identity => "signing",
                LeafUsage::Tls => "tls",
                LeafUsage::Encryption => "encryption",
            };
            Expiry { which: which.to_owned(), ends, life }
        });
        self.context.metrics.certificates(self.spec, &identity.name, &Vec::from_iter(expiries));
    }
}

/// A certificate that is about to expire no longer waits for its turn: in the last third of the
/// renewal period a valid certificate matters more than order. Neither does one wait
/// that is not valid yet. A new key always waits.
fn relax(
    hold: Hold,
    data: Option<&SecretData>,
    certificates: &Certificates,
    now: Timestamp,
) -> Hold {
    let pem = data.and_then(|data| data.get(key::TLS_CERT));
    let pem = pem.and_then(|value| std::str::from_utf8(&value.0).ok());
    let ends = pem.and_then(|pem| weft_crypto::Certificate::from_pem(pem).ok());
    let last: Duration = certificates.renew_before / 3;
    match ends {
        Some(certificate) if now.saturating_add(last) >= certificate.not_after() => Hold::Nothing,
        Some(certificate) if now < certificate.not_before() => Hold::Nothing,
        _ => hold,
    }
}
