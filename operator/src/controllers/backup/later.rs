//! The chains that restored orderers get: the backup's blocks, and the later ones of the channels' nodes.

use std::collections::{BTreeMap, BTreeSet};

use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use k8s_openapi::api::core::v1::ConfigMap;
use weft_archive::{Backup, Index};
use weft_config::block::{BlockError, last_config_index};
use weft_converge::restore::{Restoring, Survey};
use weft_converge::{Access, NodeRef};
use weft_model::Channel;
use weft_model::text::report;
use weft_objects::names::{self, Group};
use weft_objects::resources::genesis::block_of;
use weft_objects::restore::Record;
use weft_plan::facts::Observation;
use weft_plan::restore::{ChainEnd, Loss, Obstacle, Owner, Restart, check_founding, decide};
use weft_protos::backup::record::Kind;
use weft_protos::backup::{self, Store};
use weft_protos::common::Block;
use weft_types::ChannelId;

use super::contents::Contents;
use super::error::BackupError;
use super::request::Restore;
use super::signs::Evidence;
use crate::controllers::endpoints;

/// How a person accepts a loss.
const CONSENT: &str = "spec.restoreFrom.acceptLossAt";

/// Records of a copy, or of a part of one.
pub(super) type Records = BoxStream<'static, Result<backup::Record, BackupError>>;

/// What an orderer gets of a channel besides the backup's blocks.
pub(super) struct Tail {
    pub channel: String,
    /// The record with which the channel begins.
    pub heading: Kind,
    pub blocks: Records,
}

/// Where the blocks come from.
pub(super) struct Later<'a> {
    pub restore: Restore<'a>,
    pub backup: &'a Backup,
    pub index: &'a Index<Contents>,
    pub access: &'a Access,
    /// The peers here that keep their volumes, and what they report.
    pub peers: &'a [NodeRef],
    pub seen: &'a Observation,
}

/// A channel's chain beyond the backup.
pub(super) struct Chain {
    channel: String,
    /// Block 0, if the backup lacks the channel.
    genesis: Option<Block>,
    survey: Survey,
}

impl Later<'_> {
    /// Asks the nodes of every channel, and records which blocks the orderers get. `refusal` makes the
    /// error for blocks of a peer here that no node gives.
    pub(super) async fn decide(
        &self,
        record: &mut Record,
        refusal: fn(String) -> BackupError,
    ) -> Result<(), BackupError> {
        let Restore { context, from, snapshot, network, .. } = self.restore;
        let nodes = endpoints::orderers(context, snapshot, network).wanted;
        let orderers = endpoints::tls_certificates(context, &nodes);
        // Peers also keep the ledgers of channels that were deleted.
        let mut names: BTreeSet<String> = self.index.contents.heights.keys().cloned().collect();
        names.extend(network.channels.iter().map(|channel| channel.id.to_string()));
        let evidence = Evidence::gather(self.restore, self.backup, &self.index.contents).await;
        let mut chains = Vec::new();
        let mut given_up = BTreeSet::new();
        for name in names {
            let signs = evidence.signs(&name);
            let Some(chain) = self.chain(&name, None).await? else {
                if self.seen.height_at_peers(&name) > 0 {
                    let why = format!("no peer has all blocks of {name}: use a newer backup");
                    return Err(refusal(why));
                }
                if let Some(channel) = self.described(&name).filter(|it| it.sharing.is_founder()) {
                    check_founding(&channel.id, &signs, &from.accept_loss_at)
                        .map_err(|obstacle| BackupError::Consent(obstacle.explain(CONSENT)))?;
                }
                continue;
            };
            let owner =
                Owner { orderers: &orderers, signs: &signs, accept_loss_at: &from.accept_loss_at };
            let restart = match decide(&chain.survey.findings, owner) {
                Ok(restart) => restart,
                Err(obstacle) if self.may_suspend(&chain, &obstacle) => Restart::Suspended,
                Err(obstacle) => return Err(chain.error(&obstacle, refusal)),
            };
            let end = chain.survey.findings.end;
            let is_loss_accepted =
                Loss::accepted(end.bundle(), &signs, &from.accept_loss_at).is_accepted();
            given_up.extend(is_loss_accepted.then(|| name.clone()));
            // The orderers join a channel that never had a second block as a new one.
            let is_new = chain.genesis.is_some() && end.height() <= 1 && !is_loss_accepted;
            if !is_new || restart == Restart::Suspended {
                chains.push((name, end, restart));
            }
        }
        record.note_chains(chains);
        record.given_up = given_up;
        Ok(())
    }

    /// Only a Channel's controller ends a suspension. And while a person may yet give the restore up, it
    /// replaces no volume with later blocks.
    fn may_suspend(&self, chain: &Chain, obstacle: &Obstacle) -> bool {
        let findings = &chain.survey.findings;
        findings.is_awaited_suspended(obstacle)
            && self.described(&chain.channel).is_some()
            && self.seen.height(&chain.channel) <= findings.end.height()
    }

    /// The chains that a record has decided on.
    pub(super) async fn chains(&self, record: &Record) -> Result<Vec<Chain>, BackupError> {
        let mut chains = Vec::new();
        for (name, height) in record.heights.clone().unwrap_or_default() {
            let chain = self.chain(&name, Some(height)).await?;
            match chain.filter(|chain| record.has_decided(&name, &chain.survey.findings.end)) {
                Some(chain) => chains.push(chain),
                None => {
                    let why = format!("no node gives the {height} blocks of {name} any more");
                    return Err(BackupError::Waiting(why));
                }
            }
        }
        Ok(chains)
    }

    fn described(&self, name: &str) -> Option<&Channel> {
        self.restore.network.channels.iter().find(|channel| channel.id.as_str() == name)
    }

    /// `None` for a channel without a known genesis block.
    async fn chain(&self, name: &str, until: Option<u64>) -> Result<Option<Chain>, BackupError> {
        let Restore { context, snapshot, network, .. } = self.restore;
        let organizations = self.restore.own_groups();
        let ordering = Group::Ordering(network.name.clone());
        let invitation = self.described(name).and_then(|it| it.sharing.invitation.as_ref());
        let restoring = Restoring {
            access: &self.access.trusting_invitation(&ordering.name(), invitation),
            organizations: &organizations,
            peers: self.peers,
            seen: self.seen,
        };
        let unreadable = |error: BlockError| {
            BackupError::Refused(format!("failed to continue channel {name}: {}", report(&error)))
        };
        let copy = ordering.service();
        let segments = self.index.copies.get(&copy).map_or(&[][..], Vec::as_slice);
        let mut genesis = None;
        let start = if let Some(height) = self.index.contents.heights.get(name) {
            let last = self.backup.block(segments, name, height.saturating_sub(1)).await?;
            let number = last_config_index(&last).map_err(unreadable)?;
            ChainEnd::new(&self.backup.block(segments, name, number).await?, &last)
        } else {
            let Ok(channel) = ChannelId::new(name) else { return Ok(None) };
            genesis = restoring.genesis(&channel).await;
            if genesis.is_none() {
                let map = names::genesis(name);
                let map = context.applier.get::<ConfigMap>(&snapshot.namespace, &map).await?;
                genesis = map.as_ref().and_then(block_of);
            }
            let Some(first) = &genesis else { return Ok(None) };
            ChainEnd::new(first, first)
        };
        let start = start.map_err(unreadable)?;
        let first = genesis.as_ref();
        let earlier = move |number| async move {
            match first {
                Some(first) => Ok(first.clone()),
                None => self.backup.block(segments, name, number).await.map_err(|it| report(&it)),
            }
        };
        let survey = match until {
            Some(height) => restoring.survey_again(start, height).await,
            None => restoring.survey(start, earlier).await,
        };
        Ok(Some(Chain { channel: name.to_owned(), genesis, survey }))
    }
}

impl Chain {
    /// What an orderer gets of it; `None` if it gets no ledger.
    pub(super) fn tail(&self, record: &Record, orderer: &str) -> Option<Tail> {
        let restart = Some(record.restart(&self.channel)).filter(|it| it.includes(orderer))?;
        let genesis = stream::iter(self.genesis.clone().map(Ok));
        let blocks = genesis.chain(self.survey.blocks());
        let blocks = blocks.map_ok(|block| backup::Record { kind: Some(Kind::Block(block)) });
        let store = Store {
            name: self.channel.clone(),
            beside_others: matches!(restart, Restart::BesideOthers(_)),
            is_loss_accepted: record.given_up.contains(&self.channel),
            ..Store::default()
        };
        let heading = match restart {
            Restart::Suspended => Kind::SuspendedStore(store),
            _ => Kind::Store(store),
        };
        Some(Tail { channel: self.channel.clone(), heading, blocks: blocks.err_into().boxed() })
    }

    fn error(&self, obstacle: &Obstacle, refusal: fn(String) -> BackupError) -> BackupError {
        let text = obstacle.explain(CONSENT);
        match (obstacle, self.survey.own_trouble()) {
            (Obstacle::Gap { .. }, Some(trouble)) => BackupError::Waiting(trouble.to_owned()),
            (Obstacle::Gap { .. }, None) => refusal(text),
            _ if obstacle.needs_consent() => BackupError::Consent(text),
            _ => BackupError::Waiting(text),
        }
    }
}

/// The orderers' copy as one orderer gets it: only the channels of `tails`, each with its later blocks,
/// and also those that the copy lacks.
pub(super) fn continued(records: Records, tails: Vec<Tail>) -> Records {
    let only =
        |kind| -> Records { stream::iter([Ok(backup::Record { kind: Some(kind) })]).boxed() };
    if tails.is_empty() {
        return only(Kind::End(backup::End {}));
    }
    let mut tails: BTreeMap<String, Tail> =
        tails.into_iter().map(|tail| (tail.channel.clone(), tail)).collect();
    // The later blocks of the present channel; `None` while a channel is left out.
    let mut pending: Option<Records> = None;
    let parts = records.map_ok(move |record| {
        let mut parts: Vec<Records> = Vec::new();
        match record.kind {
            Some(Kind::Store(store)) => {
                parts.extend(pending.take());
                if let Some(Tail { heading, blocks, .. }) = tails.remove(&store.name) {
                    parts.push(only(heading));
                    pending = Some(blocks);
                }
            }
            Some(Kind::End(end)) => {
                parts.extend(pending.take());
                for Tail { heading, blocks, .. } in std::mem::take(&mut tails).into_values() {
                    parts.extend([only(heading), blocks]);
                }
                parts.push(only(Kind::End(end)));
            }
            Some(other) if pending.is_some() => parts.push(only(other)),
            _ => {}
        }
        stream::iter(parts).flatten()
    });
    parts.try_flatten().boxed()
}

#[cfg(test)]
mod tests {
    use weft_protos::common::BlockHeader;

    use super::*;

    fn heading(name: char) -> Store {
        Store { name: name.into(), ..Store::default() }
    }

    /// A letter is a channel, a digit a block, a full stop the end.
    fn records(text: &str) -> Vec<backup::Record> {
        let kind = |sign: char| match sign.to_digit(10) {
            _ if sign == '.' => Kind::End(backup::End {}),
            Some(number) => {
                let header = BlockHeader { number: number.into(), ..BlockHeader::default() };
                Kind::Block(Block { header: Some(header), ..Block::default() })
            }
            None => Kind::Store(heading(sign)),
        };
        text.chars().map(|sign| backup::Record { kind: Some(kind(sign)) }).collect()
    }

    async fn copy_with(tails: &[(char, &str)]) -> Vec<backup::Record> {
        let of = |text: &str| -> Records { stream::iter(records(text)).map(Ok).boxed() };
        let tails = tails.iter().map(|(name, text)| Tail {
            channel: name.to_string(),
            heading: Kind::Store(heading(*name)),
            blocks: of(text),
        });
        continued(of("a01c012d0."), tails.collect()).try_collect().await.unwrap()
    }

    #[tokio::test]
    async fn later_blocks_and_later_channels_find_their_places() {
        let copy = copy_with(&[('a', "23"), ('b', "01"), ('c', ""), ('d', "1")]).await;
        assert_eq!(copy, records("a0123c012d01b01."));
    }

    #[tokio::test]
    async fn an_orderer_gets_no_block_of_a_channel_to_which_it_returns_under_a_new_id() {
        assert_eq!(copy_with(&[('a', "2"), ('d', "")]).await, records("a012d0."));
        assert_eq!(copy_with(&[]).await, records("."));
    }
}
