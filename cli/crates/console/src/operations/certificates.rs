//! The certificates that a channel depends on, by their expiry.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashSet};

use bytes::Bytes;
use schemars::JsonSchema;
use serde::Serialize;
use weft_config::Bundle;
use weft_crypto::Certificate;
use weft_index::read::{Expiry, Page};
use weft_index::{IndexError, Reader, Time};

use super::issued::Record;
use super::parameters::{Answer, List, paging};
use super::renewals;
use super::revocations::name_of;
use super::standing::{self, Holder, Judgement, Known, holder};
use crate::app::now;
use crate::channel::Survey;
use crate::scope::Scope;

const DAY_MS: i64 = 24 * 3600 * 1000;
/// A certificate is due in its last 30 days, or in the last fifth of a shorter life.
const DUE_MS: i64 = 30 * DAY_MS;
/// The certificates on a page, unless a request names another limit.
const PAGE_LENGTH: usize = 200;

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
    /// An identity that has signed something, or that the organization has issued.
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
    /// When it becomes valid; `null` if that is unknown.
    pub not_before: Option<Time>,
    /// When it expires.
    pub not_after: Time,
    /// Whole days until then; `null` once it has expired.
    pub days_left: Option<u64>,
    /// Whether it has expired, or is in its last 30 days and the last fifth of its life.
    pub is_due: bool,
    /// The id of its identity in the index.
    pub identity: Option<String>,
    /// Whether only the ledger has it, so that its holder may have a newer one.
    pub may_be_renewed: bool,
    #[serde(flatten)]
    pub judgement: Judgement,
}

/// A certificate before it is judged.
struct Found<'a> {
    usage: Usage,
    name: String,
    msp_id: String,
    serial: String,
    not_before: Option<Time>,
    not_after: Time,
    is_only_on_ledger: bool,
    known: Known<'a>,
}

impl Lifetime {
    fn new(found: Found<'_>, judgement: Judgement) -> Self {
        let Found { usage, name, msp_id, serial, not_before, not_after, .. } = found;
        let left = not_after.millis() - now().millis();
        let life = not_before.map(|start| not_after.millis() - start.millis());
        Self {
            name,
            msp_id,
            usage,
            serial,
            not_before,
            not_after,
            days_left: (left >= 0).then_some((left / DAY_MS).unsigned_abs()),
            is_due: left < life.map_or(DUE_MS, |life| DUE_MS.min(life / 5)),
            identity: None,
            may_be_renewed: found.is_only_on_ledger,
            judgement,
        }
    }
}

impl Found<'_> {
    fn new(usage: Usage, msp_id: &str, certificate: Certificate) -> Self {
        let is_identity = matches!(usage, Usage::Admin | Usage::Console | Usage::Identity);
        Self {
            usage,
            name: name_of(&certificate),
            msp_id: msp_id.to_owned(),
            serial: hex::encode(certificate.serial()),
            not_before: Some(certificate.not_before().into()),
            not_after: certificate.not_after().into(),
            is_only_on_ledger: false,
            known: Known::Seen(Holder { msp_id: msp_id.to_owned(), certificate, is_identity }),
        }
    }

    fn place(&self) -> Expiry {
        Expiry::new(self.not_after, &self.serial, &self.msp_id)
    }
}

/// It leaves out a certificate that is known to be replaced. So it does with one that has expired and is
/// known only from the ledger, which shows no renewal until its holder signs again.
pub(crate) async fn certificates(scope: Scope, wanted: List) -> Answer<Page<Lifetime>> {
    let mut paging = paging(wanted.limit, wanted.cursor);
    paging.limit = wanted.limit.map_or(PAGE_LENGTH, |_| paging.limit);
    let after = Expiry::before(&paging)?;
    let running = of_running(&scope);
    let survey = scope.channel.survey();
    let record = Record::read(&scope).await?;
    let list = move |reader: &mut Reader<'_>| {
        let mut known = with_config(reader, running)?;
        known.extend(of_record(&record));
        known.retain(|one| Some(one.place()) > after);
        let Page { items, next } = renewals::current(reader, &survey, &paging)?;
        let seen = items.iter().filter_map(holder).map(|it| Found {
            is_only_on_ledger: true,
            ..Found::new(Usage::Identity, &it.msp_id, it.certificate)
        });
        let seen = Page { items: seen.collect(), next };
        let Page { mut items, next } =
            Page::whole(known).merge(seen, paging.limit, Found::place, |it| it.place().cursor());
        let newest = record.newest();
        items.retain(|one| {
            let later = newest.get(one.name.as_str()).filter(|_| one.msp_id == record.msp_id());
            !one.is_only_on_ledger
                || later.is_none_or(|it| Time::from(it.not_after()) < one.not_after)
        });
        let mut items = judged(reader, (&survey, &record), items)?;
        add_identities(reader, &mut items)?;
        Ok(Page { items, next })
    };
    let (page, gaps) = scope.read(|reader| reader.with_gaps(None, list)).await?;
    scope.allow_gap(gaps.first().copied())?;
    Ok(page)
}

/// Each name's last certificate, unless that expired long ago.
fn of_record(record: &Record) -> impl Iterator<Item = Found<'_>> {
    let all = record.newest().into_values().map(|entry| Found {
        usage: Usage::Identity,
        name: entry.name().to_owned(),
        msp_id: record.msp_id().to_owned(),
        serial: entry.serial.clone(),
        not_before: entry.not_before().map(Time::from),
        not_after: entry.not_after().into(),
        is_only_on_ledger: false,
        known: Known::Recorded(entry),
    });
    all.filter(|one| one.not_after.millis() >= now().millis() - DUE_MS)
}

/// Adds what the ledger knows of these certificates.
fn add_identities(reader: &mut Reader<'_>, all: &mut [Lifetime]) -> Result<(), IndexError> {
    let serials: Vec<String> = all.iter().map(|one| one.serial.clone()).collect();
    let mut identities = reader.identities_with(&serials)?;
    // A certificate that copies the number and the expiry of another comes later, and must not win.
    identities.sort_by_key(|it| Reverse(it.first_block));
    let identities: BTreeMap<Expiry, _> = identities.iter().map(|it| (it.expiry(), it)).collect();
    for one in all {
        let place = Expiry::new(one.not_after, &one.serial, &one.msp_id);
        let Some(identity) = identities.get(&place) else { continue };
        one.identity = Some(identity.signer.id.clone());
    }
    Ok(())
}

/// The certificates of the config, of the nodes and of the console, by whatever the index has.
pub(super) async fn of_network(scope: &Scope) -> Answer<Vec<Lifetime>> {
    let running = of_running(scope);
    let survey = scope.channel.survey();
    let list = move |reader: &mut Reader<'_>| {
        let mut all = with_config(reader, running)?;
        all.sort_by_cached_key(Found::place);
        judged(reader, (&survey, &Record::default()), all)
    };
    scope.read_unchecked(list).await
}

/// Those of the nodes and of the console.
fn of_running(scope: &Scope) -> Vec<Found<'static>> {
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

/// With those of the config, each certificate once.
fn with_config<'a>(
    reader: &mut Reader<'_>,
    mut all: Vec<Found<'a>>,
) -> Result<Vec<Found<'a>>, IndexError> {
    all.extend(reader.config_at(u64::MAX)?.iter().flat_map(|(_, bundle)| of_config(bundle)));
    let mut seen = HashSet::new();
    all.retain(|one| seen.insert((one.serial.clone(), one.name.clone())));
    Ok(all)
}

fn judged(
    reader: &mut Reader<'_>,
    context: (&Survey, &Record),
    all: Vec<Found<'_>>,
) -> Result<Vec<Lifetime>, IndexError> {
    let judgements = standing::judge(reader, context, all.iter().map(|found| &found.known))?;
    Ok(all.into_iter().zip(judgements).map(|(one, judged)| Lifetime::new(one, judged)).collect())
}

fn of_config<'a>(bundle: &Bundle) -> Vec<Found<'a>> {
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
