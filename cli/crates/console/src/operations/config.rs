//! A channel's config, its versions, and their differences.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use weft_config::inspect::{self, GroupView};
use weft_config::{Bundle, ConsensusState, OrdererConfig};
use weft_index::read::{ConfigVersion, Gap, Page};
use weft_index::{IndexError, Reader};
use weft_model::membership::fingerprint;
use weft_plan::changes;

use super::difference::{self, Difference};
use super::issued::Record;
use super::parameters::{Answer, Limit, paging};
use super::people::{self, Creators};
use super::standing::holder;
use crate::channel::Channel;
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

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Versions {
    /// Only those whose update a person of this name has signed.
    pub signer: Option<String>,
    /// The MSP id of that person's organization.
    pub organization: Option<String>,
    pub limit: Option<Limit>,
    /// `next` of the page before.
    pub cursor: Option<String>,
}

/// A version of a channel's config.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "ConfigVersion")]
pub(crate) struct Version {
    #[serde(flatten)]
    pub version: ConfigVersion,
    /// What its update was for, in words; empty if the index lacks the version before.
    pub summary: Vec<String>,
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
    /// The fingerprint of its MSP, as `weft proposal show` prints it.
    pub fingerprint: String,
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
        fingerprint: fingerprint(&member.org.msp),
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

impl Between {
    /// A comparison backwards in time would report every revocation as lifted.
    pub(crate) fn forwards(self) -> Self {
        match self.from.zip(self.to) {
            Some((from, to)) => Self { from: Some(from.min(to)), to: Some(from.max(to)) },
            None => self,
        }
    }
}

pub(crate) async fn versions(scope: Scope, wanted: Versions) -> Answer<Page<Version>> {
    let Versions { signer, organization, limit, cursor } = wanted;
    if signer.is_none() && organization.is_some() {
        return Err(Problem::bad_request("parameter organization needs signer"));
    }
    let signer = match signer {
        Some(text) => match people::creators(&scope, text).await? {
            Creators::Person(name) => Some(name),
            Creators::Certificate(_) => {
                return Err(Problem::bad_request("parameter signer: give a name"));
            }
        },
        None => None,
    };
    let paging = paging(limit, cursor.clone());
    let channel = scope.channel.clone();
    let list = move |reader: &mut Reader<'_>| {
        let (Page { items, next }, gaps) = reader.with_gaps(None, |reader| match &signer {
            Some(name) => reader.configs_signed_by(name, organization.as_deref(), &paging),
            None => reader.configs(&paging),
        })?;
        let items = items.into_iter().map(|version| summarized(reader, &channel, version));
        let page = Page { items: items.collect::<Result<_, _>>()?, next };
        let mut hiding = Vec::new();
        for gap in gaps {
            hiding.extend(may_hide_config(reader, gap)?.then_some(gap));
        }
        Ok((page, hiding))
    };
    let place = |Version { version, .. }: &Version| (version.block, version.block.to_string());
    scope.end_at_gap(scope.read(list).await?, cursor.as_deref(), place)
}

/// A summary needs two configs, which take long to read, and it never changes.
fn summarized(
    reader: &mut Reader<'_>,
    channel: &Channel,
    version: ConfigVersion,
) -> Result<Version, IndexError> {
    let key = (*channel.ledger_changes.borrow(), version.block);
    if let Some(summary) = channel.summaries.lock().get(&key).cloned() {
        return Ok(Version { version, summary });
    }
    let before = version.block.checked_sub(1).map(|block| reader.config_at(block)).transpose()?;
    let before = before.flatten().filter(|(_, before)| before.sequence() + 1 == version.sequence);
    let Some(((_, before), (_, after))) = before.zip(reader.config_at(version.block)?) else {
        return Ok(Version { version, summary: Vec::new() });
    };
    let summary = changes::purposes(&before, after.config()).lines;
    channel.summaries.lock().put(key, summary.clone());
    Ok(Version { version, summary })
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

pub(crate) async fn differences(scope: Scope, between: Between) -> Answer<Page<Difference>> {
    let Between { from, to } = between.forwards();
    let (block, after) = bundle_at(&scope, to).await?;
    let limit = from.unwrap_or(block.saturating_sub(1));
    let before = scope.read(move |reader| reader.config_at(limit)).await?.map(|(_, bundle)| bundle);
    let is_previous = before.as_ref().is_some_and(|one| one.sequence() + 1 == after.sequence());
    if from.is_some() {
        scope.allow_config_gap(limit).await?;
    } else if after.sequence() > 0 && !is_previous {
        let gaps = scope.read(|reader| reader.gaps()).await?;
        scope.allow_gap(gaps.into_iter().rfind(|gap| gap.first_block < block))?;
    }
    // The first indexed config has none before it.
    let Some(before) = before else { return Ok(Page::whole(Vec::new())) };
    let trees = [tree_of(&before)?, tree_of(&after)?];
    let record = Record::read(&scope).await?;
    let compare = move |reader: &mut Reader<'_>| {
        let change = difference::Change::new([before, after], trees);
        let known = reader.identities_with(&change.serials())?;
        let known = known.iter().filter_map(|one| Some((one.signer.id.clone(), holder(one)?)));
        Ok(Page::whole(change.differences(&known.collect::<Vec<_>>(), &record)))
    };
    scope.read(compare).await
}

pub(super) async fn bundle_at(scope: &Scope, block: Option<u64>) -> Answer<(u64, Bundle)> {
    let block = block.unwrap_or(u64::MAX);
    scope.allow_config_gap(block).await?;
    match scope.read(move |reader| reader.config_at(block)).await? {
        Some(found) => Ok(found),
        None => Err(scope.missing("config in the index").await),
    }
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
