//! Whether a channel is healthy, and if not, why. Pure.

use schemars::JsonSchema;
use serde::Serialize;
use weft_index::read::{Activity, Checkpoint};

use crate::channel::{NodeKind, NodeState, Survey};

/// The index counts as behind from this many blocks on.
const INDEX_LAG_BLOCKS: u64 = 10;
/// Invalid transactions are a finding from this many on, if they are a tenth of all.
const MANY_INVALID: u64 = 10;

/// How serious a finding is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Level {
    /// Nothing is wrong with the network.
    Healthy,
    /// It works, and needs attention.
    Degraded,
    /// It does not work, or the console cannot see it.
    Failing,
}

/// What a finding is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Subject {
    /// No peer of the profile answers.
    NoPeer,
    /// No orderer serves blocks.
    NoOrderer,
    /// The index gets no blocks; `detail` says why.
    IndexStopped,
    /// Every peer has fewer blocks than the index: it is of another ledger, or they were restored.
    IndexAhead,
    /// The node `name` does not answer; `detail` says why.
    NodeDown,
    /// The node `name` lacks `count` blocks.
    NodeBehind,
    /// The certificate `name` has expired.
    CertificateExpired,
    /// The certificate `name` expires in `count` days.
    CertificateExpiring,
    /// `count` percent of the last five minutes' transactions are invalid.
    ManyInvalid,
    /// The index has `count` more blocks to read.
    IndexBehind,
    /// `count` blocks are not indexed, because no peer had them.
    Gap,
}

/// Something that is wrong, or worth knowing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub(crate) struct Finding {
    /// How serious it is.
    pub level: Level,
    /// What it is about.
    pub kind: Subject,
    /// The node or the certificate.
    pub name: Option<String>,
    /// A number that belongs to the kind.
    pub count: Option<u64>,
    /// The error of a node or of the database.
    pub detail: Option<String>,
}

/// What the findings follow from.
pub(crate) struct Facts<'a> {
    pub survey: &'a Survey,
    pub checkpoint: &'a Checkpoint,
    /// Why the index gets no blocks.
    pub failure: Option<String>,
    /// The last five minutes.
    pub recent: &'a [Activity],
    /// The certificates of CAs and nodes that are due, each with its days left; `None` has expired.
    pub due: Vec<(String, Option<u64>)>,
}

impl Finding {
    fn new(level: Level, kind: Subject) -> Self {
        Self { level, kind, name: None, count: None, detail: None }
    }

    fn counting(level: Level, kind: Subject, count: u64) -> Self {
        Self { count: Some(count), ..Self::new(level, kind) }
    }
}

/// The findings, the most serious first.
pub(crate) fn findings(facts: Facts<'_>) -> Vec<Finding> {
    let mut found = of_nodes(facts.survey);
    let has_peer = !found.iter().any(|finding| finding.kind == Subject::NoPeer);
    found.extend(
        of_index(&facts).into_iter().filter(|finding| has_peer || finding.kind == Subject::Gap),
    );
    for (name, days) in facts.due {
        let kind =
            if days.is_some() { Subject::CertificateExpiring } else { Subject::CertificateExpired };
        found.push(Finding {
            name: Some(name),
            count: days,
            ..Finding::new(Level::Degraded, kind)
        });
    }
    let all: u64 = facts.recent.iter().map(|period| period.transactions).sum();
    let invalid: u64 = facts.recent.iter().map(|period| period.invalid).sum();
    if invalid >= MANY_INVALID && invalid * 10 >= all {
        found.push(Finding::counting(
            Level::Degraded,
            Subject::ManyInvalid,
            invalid * 100 / all.max(1),
        ));
    }
    found.sort_by_key(|finding| std::cmp::Reverse(finding.level));
    found
}

fn of_nodes(survey: &Survey) -> Vec<Finding> {
    let mut found = Vec::new();
    for (kind, subject) in
        [(NodeKind::Peer, Subject::NoPeer), (NodeKind::Orderer, Subject::NoOrderer)]
    {
        let known = survey.nodes.iter().filter(|node| node.kind == kind && node.is_asked);
        let mut known = known.filter(|node| node.state != NodeState::Unknown).peekable();
        if known.peek().is_some() && known.all(|node| !node.answers()) {
            found.push(Finding::new(Level::Failing, subject));
        }
    }
    for node in &survey.nodes {
        let finding = match node.state {
            NodeState::Down => Finding {
                detail: node.error.clone(),
                ..Finding::new(Level::Degraded, Subject::NodeDown)
            },
            NodeState::Behind => {
                Finding::counting(Level::Degraded, Subject::NodeBehind, node.blocks_behind)
            }
            NodeState::Up | NodeState::Unknown => continue,
        };
        found.push(Finding { name: Some(node.name.clone()), ..finding });
    }
    found
}

fn of_index(Facts { survey, checkpoint, failure, .. }: &Facts<'_>) -> Vec<Finding> {
    let mut found = Vec::new();
    let greatest = survey.asked_peers().filter_map(|peer| peer.height).max();
    let all_answer = survey.asked_peers().all(|peer| peer.answers());
    if all_answer && greatest.is_some_and(|height| height < survey.indexed_before) {
        found.push(Finding::new(Level::Failing, Subject::IndexAhead));
    } else if failure.is_some() {
        found.push(Finding {
            detail: failure.clone(),
            ..Finding::new(Level::Failing, Subject::IndexStopped)
        });
    }
    let unread = greatest.unwrap_or_default().saturating_sub(checkpoint.height);
    if unread >= INDEX_LAG_BLOCKS {
        found.push(Finding::counting(Level::Healthy, Subject::IndexBehind, unread));
    }
    let missing: u64 = checkpoint.gaps.iter().map(|gap| gap.last_block - gap.first_block + 1).sum();
    if missing > 0 {
        found.push(Finding::counting(Level::Healthy, Subject::Gap, missing));
    }
    found
}
