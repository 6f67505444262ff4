//! The certificates that a channel depends on, by their expiry.

use std::collections::HashSet;

use bytes::Bytes;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use weft_config::Bundle;
use weft_crypto::Certificate;
use weft_index::read::{Identity, Page};
use weft_index::{IndexError, Reader, Time};

use super::parameters::Answer;
use super::revocations::name_of;
use super::standing::{self, Holder, Judgement, holder};
use crate::app::now;
use crate::channel::Survey;
use crate::scope::Scope;

const DAY_MS: i64 = 24 * 3600 * 1000;
/// A certificate is due in its last 30 days, or in the last fifth of a shorter life.
const DUE_MS: i64 = 30 * DAY_MS;
/// About so many identities of transactions are on a page.
const IDENTITIES: usize = 200;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Certificates {
    /// `next` of the page before.
    pub cursor: Option<String>,
}

/// What a certificate is for.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Usage {
    /// A CA of identities in the channel's config.
    Ca,
    /// A CA of TLS certificates in the config.
    TlsCa,
    /// An administrator that the config names.
    Admin,
    /// A consenter's certificate in the config.
    Consenter,
    /// What a node serves in TLS, or gossips with.
    Node,
    /// An identity of the console.
    Console,
    /// An identity that has created, endorsed or signed something.
    Identity,
}

/// A certificate and its time.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Lifetime {
    /// Its common name.
    pub name: String,
    /// Its organization; empty if that is unknown.
    pub msp_id: String,
    /// What it is for.
    pub usage: Usage,
    /// Its serial number, hexadecimal.
    pub serial: String,
    /// When it becomes valid.
    pub not_before: Time,
    /// When it expires.
    pub not_after: Time,
    /// Whole days until then; `null` once it has expired.
    pub days_left: Option<u64>,
    /// Whether it has expired, or is in its last 30 days and the last fifth of its life.
    pub is_due: bool,
    /// The id of its identity in the index.
    pub identity: Option<String>,
    #[serde(flatten)]
    pub judgement: Judgement,
}

/// A certificate before it is judged.
struct Found {
    usage: Usage,
    holder: Holder,
    identity: Option<String>,
}

impl Lifetime {
    fn new(Found { usage, holder, identity }: Found, judgement: Judgement) -> Self {
        let certificate = &holder.certificate;
        let not_before = Time::from(certificate.not_before());
        let not_after = Time::from(certificate.not_after());
        let left = not_after.millis() - now().millis();
        Self {
            name: name_of(certificate),
            msp_id: holder.msp_id,
            usage,
            serial: hex::encode(certificate.serial()),
            not_before,
            not_after,
            days_left: (left >= 0).then_some((left / DAY_MS).unsigned_abs()),
            is_due: left < DUE_MS.min((not_after.millis() - not_before.millis()) / 5),
            identity,
            judgement,
        }
    }
}

impl Found {
    fn new(usage: Usage, msp_id: &str, certificate: Certificate) -> Self {
        let is_identity = matches!(usage, Usage::Admin | Usage::Console);
        let holder = Holder { msp_id: msp_id.to_owned(), certificate, is_identity };
        Self { usage, holder, identity: None }
    }

    fn of_identity(identity: Identity) -> Option<Self> {
        let holder = holder(&identity)?;
        Some(Self { usage: Usage::Identity, holder, identity: Some(identity.signer.id) })
    }
}

/// A page has the certificates that expire from its cursor on, and before the next one.
pub(crate) async fn certificates(scope: Scope, wanted: Certificates) -> Answer<Page<Lifetime>> {
    let cursor = wanted.cursor.map(|text| text.parse().or(Err(IndexError::Cursor))).transpose()?;
    let from = cursor.map(Time::from_millis);
    let since = from.unwrap_or_else(|| Time::from_millis(now().millis() - DUE_MS));
    let running = of_running(&scope);
    let survey = scope.channel.survey();
    let list = move |reader: &mut Reader<'_>| {
        let (identities, next) = expiring(reader, since)?;
        let mut all: Vec<_> = identities.into_iter().filter_map(Found::of_identity).collect();
        all.extend(running);
        let mut items = with_config(reader, &survey, all)?;
        items.retain(|one| {
            Some(one.not_after) >= from && next.is_none_or(|end| one.not_after < end)
        });
        Ok(Page { items, next: next.map(|time| time.millis().to_string()) })
    };
    let (page, gaps) = scope.read(|reader| reader.with_gaps(None, list)).await?;
    scope.allow_gap(gaps.first().copied())?;
    Ok(page)
}

/// The first identities to expire from a time on, and the expiry with which the next ones begin.
fn expiring(
    reader: &mut Reader<'_>,
    since: Time,
) -> Result<(Vec<Identity>, Option<Time>), IndexError> {
    let mut limit = IDENTITIES;
    loop {
        let mut found = reader.expiring(since, limit + 1)?;
        let Some(next) = found.get(limit).map(|one| one.not_after) else {
            return Ok((found, None));
        };
        found.retain(|one| one.not_after < next);
        if !found.is_empty() {
            return Ok((found, next));
        }
        // Those that expire in the same second stay on one page.
        limit *= 2;
    }
}

/// The certificates of the config, of the nodes and of the console, by whatever the index has.
pub(super) async fn of_network(scope: &Scope) -> Answer<Vec<Lifetime>> {
    let running = of_running(scope);
    let survey = scope.channel.survey();
    scope.read_unchecked(move |reader| with_config(reader, &survey, running)).await
}

/// Those of the nodes and of the console.
fn of_running(scope: &Scope) -> Vec<Found> {
    let mut all = Vec::new();
    for node in &scope.channel.survey().nodes {
        let served = node.certificate.clone();
        all.extend(served.map(|certificate| Found::new(Usage::Node, &node.msp_id, certificate)));
    }
    for actor in std::iter::once(&scope.network.reader).chain(scope.network.callers.values()) {
        let own = &actor.signer;
        all.push(Found::new(Usage::Console, own.msp_id().as_str(), own.certificate().clone()));
    }
    all
}

/// Adds those of the config, and judges all.
fn with_config(
    reader: &mut Reader<'_>,
    survey: &Survey,
    mut all: Vec<Found>,
) -> Result<Vec<Lifetime>, IndexError> {
    all.extend(reader.config_at(u64::MAX)?.iter().flat_map(|(_, bundle)| of_config(bundle)));
    let judgements = standing::judge(reader, survey, all.iter().map(|found| &found.holder))?;
    let judged = all.into_iter().zip(judgements).map(|(one, judged)| Lifetime::new(one, judged));
    Ok(by_expiry(judged.collect()))
}

/// Each certificate once, the first to expire first.
fn by_expiry(mut all: Vec<Lifetime>) -> Vec<Lifetime> {
    let mut seen = HashSet::new();
    all.retain(|one| seen.insert((one.serial.clone(), one.name.clone())));
    all.sort_by(|a, b| (a.not_after, &a.msp_id, &a.name).cmp(&(b.not_after, &b.msp_id, &b.name)));
    all
}

fn of_config(bundle: &Bundle) -> Vec<Found> {
    let mut all = Vec::new();
    let mut add = |usage: Usage, msp_id: &str, pem: &Bytes| {
        all.extend(
            Certificate::from_channel_pem(pem)
                .map(|certificate| Found::new(usage, msp_id, certificate)),
        );
    };
    for organization in bundle.organizations() {
        let msp = &organization.msp;
        let lists = [
            (Usage::Ca, &msp.root_certs),
            (Usage::Ca, &msp.intermediate_certs),
            (Usage::TlsCa, &msp.tls_root_certs),
            (Usage::TlsCa, &msp.tls_intermediate_certs),
            (Usage::Admin, &msp.admins),
        ];
        for (usage, list) in lists {
            list.iter().for_each(|pem| add(usage, organization.msp_id.as_str(), pem));
        }
    }
    if let Some(orderer) = bundle.orderer() {
        for listed in orderer.consensus.listed().unwrap_or_default() {
            for pem in [&listed.server_tls_cert, &listed.client_tls_cert] {
                add(Usage::Consenter, "", pem);
            }
        }
        for consenter in &orderer.consenters {
            for pem in [&consenter.identity, &consenter.server_tls_cert, &consenter.client_tls_cert]
            {
                add(Usage::Consenter, consenter.msp_id.as_str(), pem);
            }
        }
    }
    all
}
