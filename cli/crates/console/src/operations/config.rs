//! A channel's config, its versions, and their differences.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use weft_config::inspect::{self, GroupView};
use weft_config::{Bundle, ConsensusState, OrdererConfig};
use weft_index::read::{ConfigVersion, Gap, Page};
use weft_index::{IndexError, Reader};

use super::difference::{self, Difference};
use super::parameters::{Answer, List, paging, whole};
use super::standing::holder;
use crate::problem::Problem;
use crate::scope::Scope;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AtBlock {
    /// The config that was in force after this block; the current one when absent.
    pub block: Option<u64>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Between {
    /// The block of the earlier config; the config before `to` when absent.
    pub from: Option<u64>,
    /// The block of the later config; the current one when absent.
    pub to: Option<u64>,
}

/// A version of a channel's config.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Config {
    /// Its block.
    pub block: u64,
    /// Its number; the first config has 0.
    pub sequence: u64,
    /// The member organizations.
    pub members: Vec<Member>,
    /// The ordering service.
    pub ordering: Option<Ordering>,
    /// The rule of each policy above the organizations' own, by its path.
    pub policies: BTreeMap<String, String>,
    /// The whole config, decoded as `weft channel inspect` prints it.
    pub tree: Value,
}

/// A member organization.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Member {
    /// Its MSP id.
    pub msp_id: String,
    /// `host:port` of its anchor peers.
    pub anchor_peers: Vec<String>,
}

/// A channel's ordering service.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Ordering {
    /// The consensus type, such as `etcdraft` or `BFT`.
    pub consensus: &'static str,
    /// Whether it takes no transactions, for a change of that type.
    pub is_in_maintenance: bool,
    /// The MSP ids of its organizations.
    pub organizations: Vec<String>,
    /// `host:port` of its consenters.
    pub consenters: Vec<String>,
    /// The most transactions in a block.
    pub max_message_count: u32,
    /// The most bytes in a block.
    pub absolute_max_bytes: u32,
    /// The longest wait for more transactions, such as `2s`.
    pub batch_timeout: String,
}

pub(crate) async fn config(scope: Scope, AtBlock { block }: AtBlock) -> Answer<Config> {
    let (block, bundle) = bundle_at(&scope, block).await?;
    let tree = tree_of(&bundle)?;
    let organizations =
        bundle.application().into_iter().flat_map(|application| application.orgs.values());
    let members = organizations.map(|member| Member {
        msp_id: member.org.msp_id.to_string(),
        anchor_peers: member.anchor_peers.iter().map(|peer| peer.address()).collect(),
    });
    let groups = tree.groups.iter().map(|(name, group)| (format!("/Channel/{name}"), group));
    let mut policies = BTreeMap::new();
    for (path, group) in groups.chain([("/Channel".to_owned(), &tree)]) {
        policies.extend(
            group
                .policies
                .iter()
                .map(|(name, policy)| (format!("{path}/{name}"), policy.rule.clone())),
        );
    }
    Ok(Config {
        block,
        sequence: bundle.sequence(),
        members: members.collect(),
        ordering: bundle.orderer().map(ordering),
        policies,
        tree: serde_json::to_value(&tree).map_err(Problem::internal)?,
    })
}

pub(crate) async fn versions(
    scope: Scope,
    List { limit, cursor }: List,
) -> Answer<Page<ConfigVersion>> {
    let paging = paging(limit, cursor.clone());
    let list = move |reader: &mut Reader<'_>| {
        let (page, gaps) = reader.with_gaps(None, |reader| reader.configs(&paging))?;
        let mut hiding = Vec::new();
        for gap in gaps {
            hiding.extend(may_hide_config(reader, gap)?.then_some(gap));
        }
        Ok((page, hiding))
    };
    let place = |version: &ConfigVersion| (version.block, version.block.to_string());
    scope.end_at_gap(scope.read(list).await?, cursor.as_deref(), place)
}

/// The configs before and after a gap tell by their sequences how many it has.
fn may_hide_config(reader: &mut Reader<'_>, gap: Gap) -> Result<bool, IndexError> {
    let Some((block, after)) = reader.config_at(gap.last_block)? else { return Ok(true) };
    let before = gap.first_block.checked_sub(1).map(|block| reader.config_at(block));
    let next = before.transpose()?.flatten().map_or(0, |(_, bundle)| bundle.sequence() + 1);
    let is_indexed = gap.contains(block);
    let has_more = after.sequence() + 1 > next + u64::from(is_indexed);
    Ok(has_more || reader.config_gap(gap.last_block)?.is_some())
}

pub(crate) async fn differences(
    scope: Scope,
    Between { from, to }: Between,
) -> Answer<Page<Difference>> {
    let (block, after) = bundle_at(&scope, to).await?;
    let limit = from.unwrap_or(block.saturating_sub(1));
    let before = scope.read(move |reader| reader.config_at(limit)).await?.map(|(_, bundle)| bundle);
    let is_previous = before.as_ref().is_some_and(|one| one.sequence() + 1 == after.sequence());
    if from.is_some() {
        allow_config_gap(&scope, limit).await?;
    } else if after.sequence() > 0 && !is_previous {
        let gaps = scope.read(|reader| reader.gaps()).await?;
        scope.allow_gap(gaps.into_iter().rfind(|gap| gap.first_block < block))?;
    }
    // The first indexed config has none before it.
    let Some(before) = before else { return Ok(whole(Vec::new())) };
    let trees = [tree_of(&before)?, tree_of(&after)?];
    let compare = move |reader: &mut Reader<'_>| {
        let change = difference::Change::new([before, after], trees);
        let known = reader.identities_with(&change.serials())?;
        let known = known.iter().filter_map(|one| Some((one.signer.id.clone(), holder(one)?)));
        Ok(whole(change.differences(&known.collect::<Vec<_>>())))
    };
    scope.read(compare).await
}

pub(super) async fn bundle_at(scope: &Scope, block: Option<u64>) -> Answer<(u64, Bundle)> {
    let block = block.unwrap_or(u64::MAX);
    allow_config_gap(scope, block).await?;
    match scope.read(move |reader| reader.config_at(block)).await? {
        Some(found) => Ok(found),
        None => Err(scope.missing("config in the index").await),
    }
}

/// Fails if a gap may hide the config that was in force after a block.
pub(super) async fn allow_config_gap(scope: &Scope, block: u64) -> Answer<()> {
    scope.allow_gap(scope.read(move |reader| reader.config_gap(block)).await?)
}

fn tree_of(bundle: &Bundle) -> Answer<GroupView> {
    inspect::view(bundle.channel_id(), bundle.config())
        .channel
        .ok_or_else(|| Problem::not_found("config"))
}

fn ordering(config: &OrdererConfig) -> Ordering {
    let listed =
        config.consensus.listed().unwrap_or_default().iter().map(|consenter| &consenter.endpoint);
    let endpoints = listed.chain(config.consenters.iter().map(|consenter| &consenter.endpoint));
    Ordering {
        consensus: config.consensus.name(),
        is_in_maintenance: config.state == ConsensusState::Maintenance,
        organizations: config.orgs.values().map(|one| one.org.msp_id.to_string()).collect(),
        consenters: endpoints.map(ToString::to_string).collect(),
        max_message_count: config.batch_size.max_message_count,
        absolute_max_bytes: config.batch_size.absolute_max_bytes,
        batch_timeout: weft_base::duration::format(config.batch_timeout),
    }
}
