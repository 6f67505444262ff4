//! The certificates that a channel depends on, by their expiry.

use std::collections::HashSet;

use bytes::Bytes;
use schemars::JsonSchema;
use serde::Serialize;
use weft_config::Bundle;
use weft_crypto::Certificate;
use weft_index::Time;
use weft_index::read::{Identity, Page};

use super::parameters::{Answer, Nothing, whole};
use crate::app::now;
use crate::scope::Scope;

const DAY_MS: i64 = 24 * 3600 * 1000;
/// A certificate is due in its last 30 days, or in the last fifth of a shorter life.
const DUE_MS: i64 = 30 * DAY_MS;
/// The most identities of transactions that are listed.
const IDENTITIES: usize = 200;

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
}

impl Lifetime {
    fn new(usage: Usage, msp_id: &str, certificate: &Certificate) -> Self {
        let not_before = Time::from(certificate.not_before());
        let not_after = Time::from(certificate.not_after());
        let left = not_after.millis() - now().millis();
        Self {
            name: certificate.subject_cn().unwrap_or(certificate.subject_text()).to_owned(),
            msp_id: msp_id.to_owned(),
            usage,
            serial: hex::encode(certificate.serial()),
            not_before,
            not_after,
            days_left: (left >= 0).then_some((left / DAY_MS).unsigned_abs()),
            is_due: left < DUE_MS.min((not_after.millis() - not_before.millis()) / 5),
            identity: None,
        }
    }

    fn of_identity(identity: Identity) -> Option<Self> {
        let certificate = Certificate::from_pem(&identity.certificate?).ok()?;
        let lifetime = Self::new(Usage::Identity, &identity.signer.msp_id, &certificate);
        Some(Self { identity: Some(identity.signer.id), ..lifetime })
    }
}

pub(crate) async fn certificates(scope: Scope, _: Nothing) -> Answer<Page<Lifetime>> {
    let since = Time::from_millis(now().millis() - DUE_MS);
    let identities = scope.read(move |reader| reader.expiring(since, IDENTITIES)).await?;
    let mut all: Vec<Lifetime> = identities.into_iter().filter_map(Lifetime::of_identity).collect();
    all.extend(of_network(&scope).await?);
    Ok(whole(by_expiry(all)))
}

/// The certificates of the config, of the nodes and of the console.
pub(super) async fn of_network(scope: &Scope) -> Answer<Vec<Lifetime>> {
    let config = scope.read(|reader| reader.config_at(u64::MAX)).await?;
    let mut all = Vec::new();
    for node in &scope.channel.survey().nodes {
        all.extend(
            node.certificate
                .iter()
                .map(|certificate| Lifetime::new(Usage::Node, &node.msp_id, certificate)),
        );
    }
    all.extend(config.iter().flat_map(|(_, bundle)| of_config(bundle)));
    let own = &scope.network.reader.signer;
    all.push(Lifetime::new(Usage::Console, own.msp_id().as_str(), own.certificate()));
    Ok(by_expiry(all))
}

/// Each certificate once, the first to expire first.
fn by_expiry(mut all: Vec<Lifetime>) -> Vec<Lifetime> {
    let mut seen = HashSet::new();
    all.retain(|one| seen.insert((one.serial.clone(), one.name.clone())));
    all.sort_by(|a, b| (a.not_after, &a.msp_id, &a.name).cmp(&(b.not_after, &b.msp_id, &b.name)));
    all
}

fn of_config(bundle: &Bundle) -> Vec<Lifetime> {
    let mut all = Vec::new();
    let mut add = |usage: Usage, msp_id: &str, pem: &Bytes| {
        all.extend(
            Certificate::from_channel_pem(pem)
                .map(|certificate| Lifetime::new(usage, msp_id, &certificate)),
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
