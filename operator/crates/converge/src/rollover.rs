//! Whether channels and nodes have followed a phase of a [roll-over](weft_model::pki::rollover). The
//! nodes are asked, not a record of them: a channel that nobody describes any more counts too.

use std::collections::BTreeSet;

use weft_config::Bundle;
use weft_config::block::bundle_from_block;
use weft_crypto::Certificate;
use weft_model::NodeKind;
use weft_model::pki::rollover::Phase;
use weft_model::text::report;
use weft_msp::folder::FolderParts;
use weft_plan::exposition;
use weft_plan::facts::Observation;
use weft_types::{ChannelId, MspId};

use crate::access::{Access, NodeRef};
use crate::observe::observe;
use crate::served::config_block;

/// What an organization has in one phase.
#[derive(Clone, Copy, Debug)]
pub struct Goal<'a> {
    /// The phase.
    pub phase: Phase,
    /// The organization.
    pub msp_id: &'a MspId,
    /// Its MSP.
    pub msp: &'a FolderParts,
    /// The CAs that issue: for identities, and for TLS.
    pub issuing: [&'a Certificate; 2],
}

impl Goal<'_> {
    /// Asks the network's nodes. All orderers and the organization's own peers have to answer.
    ///
    /// # Errors
    /// The first thing that is still missing, in words.
    pub async fn is_reached(&self, access: &Access, nodes: &[NodeRef]) -> Result<(), String> {
        let seen = observe(access, nodes).await;
        let mut checked = BTreeSet::new();
        for orderer in nodes.iter().filter(|node| node.kind == NodeKind::Orderer) {
            let channels =
                seen.orderers.get(&orderer.name).and_then(|facts| facts.channels.as_ref());
            for channel in channels.ok_or_else(|| silent(orderer))?.keys() {
                if checked.insert(channel) {
                    let followed = self.at_channel(access, nodes, orderer, channel, &seen).await;
                    followed.map_err(|why| format!("channel {channel} {why}"))?;
                }
            }
        }
        for node in nodes.iter().filter(|node| node.msp_id == *self.msp_id) {
            self.at_node(access, node).await?;
        }
        Ok(())
    }

    async fn at_channel(
        &self,
        access: &Access,
        nodes: &[NodeRef],
        orderer: &NodeRef,
        channel: &str,
        seen: &Observation,
    ) -> Result<(), String> {
        let id = ChannelId::new(channel).map_err(|error| report(&error))?;
        let block = access.within(orderer, "the config", config_block(access, orderer, &id)).await;
        let unread = || format!("cannot be read at {}", orderer.name);
        let block = block.ok().flatten().ok_or_else(unread)?;
        let bundle = bundle_from_block(&block).map_err(|_| unread())?;
        let Some(msp) = bundle.msps().get(self.msp_id.as_str()) else { return Ok(()) };
        if key_ids(msp.cas()) != key_ids(self.msp.cas()) {
            return Err("does not have the changed MSP yet".to_owned());
        }
        let is_outdated = |pinned: &Certificate| {
            let is_issuer = |ca: &Certificate| pinned.verify_signed_by(ca).is_ok();
            msp.cas().any(is_issuer) && !self.issuing.into_iter().any(is_issuer)
        };
        if self.phase == Phase::Reissuing
            && let Some(old) = pinned(&bundle).find(is_outdated)
        {
            return Err(format!(
                "still pins an old certificate of {}",
                old.subject_cn().unwrap_or("a consenter")
            ));
        }
        // Peers keep the ledger of a channel that their organization has left.
        let mut members =
            nodes.iter().filter(|node| bundle.msps().get(node.msp_id.as_str()).is_some());
        let (heights, number) =
            (seen.heights(channel), block.header.map_or(0, |header| header.number));
        match members.find(|node| heights.get(&node.name).is_some_and(|height| *height <= number)) {
            Some(behind) => Err(format!("is behind at {}", behind.name)),
            None => Ok(()),
        }
    }

    async fn at_node(&self, access: &Access, node: &NodeRef) -> Result<(), String> {
        let operations = access.operations(node).ok_or_else(|| silent(node))?;
        let mut samples = exposition::read(&operations.metrics().await.map_err(|_| silent(node))?);
        samples.retain(|sample| sample.name == "weft_certificate_ca_info");
        let shown = |kind: &str| -> BTreeSet<String> {
            let of_kind = samples
                .iter()
                .filter(|one| one.labels.get("certificate").is_some_and(|it| it == kind));
            of_kind.filter_map(|one| one.labels.get("key_id").cloned()).collect()
        };
        if shown("trusted") != key_ids(self.msp.cas()) {
            return Err(format!("{} has not read the changed MSP yet", node.name));
        }
        if self.phase == Phase::Reissuing
            && ["signing", "tls"].map(shown) != self.issuing.map(|ca| key_ids([ca]))
        {
            return Err(format!("{} does not use its new certificates yet", node.name));
        }
        Ok(())
    }
}

fn silent(node: &NodeRef) -> String {
    format!("{} does not answer", node.name)
}

fn key_ids<'a>(cas: impl IntoIterator<Item = &'a Certificate>) -> BTreeSet<String> {
    cas.into_iter().filter_map(Certificate::ski).map(hex::encode).collect()
}

/// The certificates of a channel's consenters.
fn pinned(bundle: &Bundle) -> impl Iterator<Item = Certificate> {
    let mut all = Vec::new();
    if let Some(orderer) = bundle.orderer() {
        all.extend(
            orderer
                .consenters
                .iter()
                .flat_map(|one| [&one.identity, &one.client_tls_cert, &one.server_tls_cert]),
        );
        let listed = orderer.consensus.listed().into_iter().flatten();
        all.extend(listed.flat_map(|one| [&one.client_tls_cert, &one.server_tls_cert]));
    }
    all.into_iter().filter_map(|pem| Certificate::from_pem(&String::from_utf8_lossy(pem)).ok())
}
