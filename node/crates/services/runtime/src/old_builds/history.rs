//! The packages that chaincodes have run, and the builds that are therefore worth keeping. Pure.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::fmt;
use std::time::{Duration, SystemTime};

use weft_builder::StoredBuild;

use crate::package::PackageId;

/// Builds that stay for each chaincode: the current one, and the previous one, so that going back
/// needs no registry.
const BUILDS_PER_CHAINCODE: usize = 2;
/// Builds that stay for each label while no chaincode has run them. They may await an approval.
const WAITING_BUILDS_PER_LABEL: usize = 2;
/// Time for which these stay.
const WAITING_TIME: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// A committed definition with the package that the peer's organization approved for it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Deployment {
    /// The definition's channel.
    pub channel: String,
    /// The chaincode's name.
    pub chaincode: String,
    /// The definition's sequence.
    pub sequence: i64,
    /// The package.
    pub package: PackageId,
}

impl Deployment {
    fn parse(line: &str) -> Option<Self> {
        let mut words = line.split(' ');
        Some(Self {
            channel: words.next()?.to_owned(),
            chaincode: words.next()?.to_owned(),
            sequence: words.next()?.parse().ok()?,
            package: words.next()?.parse().ok()?,
        })
    }

    fn is_of_same_chaincode(&self, other: &Self) -> bool {
        self.channel == other.channel && self.chaincode == other.chaincode
    }
}

/// The deployments of the packages that have a build, oldest first. The ledger cannot replace it:
/// a new approval for the same sequence overwrites the previous one.
#[derive(Debug, Default)]
pub(super) struct History {
    deployments: Vec<Deployment>,
}

impl History {
    /// Reads the text that `Display` writes. Damaged lines are left out.
    pub(super) fn parse(text: &str) -> Self {
        Self { deployments: text.lines().filter_map(Deployment::parse).collect() }
    }

    /// Adds the current deployments, and forgets packages without a build.
    pub(super) fn update(&mut self, current: &[Deployment], builds: &[StoredBuild]) {
        for deployment in current {
            self.add(deployment);
        }
        self.deployments.retain(|known| builds.iter().any(|build| build.id == known.package));
    }

    fn add(&mut self, deployment: &Deployment) {
        let is_same = |known: &Deployment| known.is_of_same_chaincode(deployment);
        // A peer that receives a channel again passes through its earlier definitions.
        if let Some(latest) = self.deployments.iter().rfind(|known| is_same(known))
            && (latest == deployment || latest.sequence > deployment.sequence)
        {
            return;
        }
        self.deployments.retain(|known| !is_same(known) || known.package != deployment.package);
        self.deployments.push(deployment.clone());
    }

    /// The builds that are neither among a chaincode's latest nor waiting for their first use.
    pub(super) fn expendable(&self, builds: &[StoredBuild], now: SystemTime) -> Vec<PackageId> {
        let mut newest_first: Vec<&StoredBuild> = builds.iter().collect();
        newest_first.sort_by_key(|build| Reverse(build.built_at));
        let mut waiting: HashMap<&str, usize> = HashMap::new();
        let mut expendable = Vec::new();
        for build in newest_first {
            let stays = match self.successors(&build.id) {
                Some(successors) => successors < BUILDS_PER_CHAINCODE,
                None => {
                    let rank = waiting.entry(build.id.label().as_str()).or_default();
                    *rank += 1;
                    let age = now.duration_since(build.built_at).unwrap_or_default();
                    *rank <= WAITING_BUILDS_PER_LABEL && age < WAITING_TIME
                }
            };
            if !stays {
                expendable.push(build.id.clone());
            }
        }
        expendable
    }

    /// The fewest packages that followed this one in any chaincode; `None` if none has run it.
    fn successors(&self, package: &PackageId) -> Option<usize> {
        let all = self.deployments.iter().enumerate();
        let own = all.filter(|(_, deployment)| deployment.package == *package);
        let counts = own.map(|(position, deployment)| {
            let later = self.deployments.iter().skip(position + 1);
            later.filter(|other| other.is_of_same_chaincode(deployment)).count()
        });
        counts.min()
    }
}

impl fmt::Display for History {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for Deployment { channel, chaincode, sequence, package } in &self.deployments {
            writeln!(f, "{channel} {chaincode} {sequence} {package}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(label: &str, number: u64) -> PackageId {
        format!("{label}:{number:064x}").parse().unwrap()
    }

    fn at(seconds: u64) -> SystemTime {
        SystemTime::UNIX_EPOCH + Duration::from_secs(seconds)
    }

    /// The builds 1 to `count` of a label, each a second after the last.
    fn builds(label: &str, count: u64) -> Vec<StoredBuild> {
        let build = |number| StoredBuild { id: id(label, number), built_at: at(number) };
        (1..=count).map(build).collect()
    }

    /// The history after these deployments of chaincode, sequence and package, stored after each.
    fn history(steps: &[(&str, i64, u64)], builds: &[StoredBuild]) -> History {
        let mut history = History::default();
        for (chaincode, sequence, number) in steps.iter().copied() {
            let deployment = Deployment {
                channel: "supply".to_owned(),
                chaincode: chaincode.to_owned(),
                sequence,
                package: id("asset", number),
            };
            history.update(&[deployment], builds);
            history = History::parse(&history.to_string());
        }
        history
    }

    /// Checks which of four builds are expendable after these deployments.
    fn check(steps: &[(&str, i64, u64)], expected: &[u64]) {
        let builds = builds("asset", 4);
        let expected: Vec<_> = expected.iter().map(|number| id("asset", *number)).collect();
        assert_eq!(history(steps, &builds).expendable(&builds, at(10)), expected, "{steps:?}");
    }

    #[test]
    fn each_chaincode_keeps_its_current_and_previous_build() {
        check(&[("a", 1, 1), ("a", 1, 2), ("a", 1, 3), ("a", 1, 4), ("a", 1, 4)], &[2, 1]);
        // Going back.
        check(&[("a", 1, 1), ("a", 2, 2), ("a", 3, 3), ("a", 4, 4), ("a", 5, 1)], &[3, 2]);
        // A new definition with the same package.
        check(&[("a", 1, 1), ("a", 2, 2), ("a", 3, 3), ("a", 4, 4), ("a", 5, 4)], &[2, 1]);
        // A package of two chaincodes.
        check(&[("a", 1, 1), ("b", 1, 1), ("a", 1, 2), ("a", 1, 3), ("a", 1, 4)], &[2]);
    }

    #[test]
    fn earlier_definitions_of_a_channel_that_is_received_again_displace_nothing() {
        let first = [("a", 1, 1), ("a", 2, 2), ("a", 3, 3), ("a", 4, 4)];
        check(&[&first[..], &first[..2]].concat(), &[2, 1]);
    }

    #[test]
    fn the_newest_unused_builds_of_each_label_wait_for_a_week() {
        let all = [builds("asset", 3), builds("coin", 1)].concat();
        let history = History::default();
        assert_eq!(history.expendable(&all, at(10)), [id("asset", 1)]);
        // The clock was set back.
        assert_eq!(history.expendable(&all, at(0)), [id("asset", 1)]);
        assert_eq!(history.expendable(&all, at(10) + WAITING_TIME).len(), all.len());
    }

    #[test]
    fn the_history_forgets_removed_builds_and_damaged_lines() {
        let all = builds("asset", 3);
        let text = history(&[("a", 1, 1), ("a", 2, 2), ("a", 3, 3)], &all).to_string();
        let mut history = History::parse(&format!("supply a\n{text}"));
        history.update(&[], &all[2..]);
        assert_eq!(history.to_string(), format!("supply a 3 {}\n", id("asset", 3)));
    }
}
