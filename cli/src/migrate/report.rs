//! The report of a check, as text and as JSON.

use std::fmt;

use indicatif::HumanCount;
use serde::Serialize;
use weft_types::{BlockNumber, Timestamp};
use weft_validation::comparison::{DefinedChaincode, Stop, Tally};

use super::findings::{Finding, Severity};

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Report {
    pub verdict: Verdict,
    /// The end of the check, in UTC.
    time: String,
    weft_version: String,
    /// The node that was read.
    source: String,
    channels: Vec<ChannelReport>,
    packages: Vec<PackageReport>,
    /// The settings files that were read.
    settings: Vec<String>,
    /// Blockers first.
    findings: Vec<Finding>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Verdict {
    /// Every chain was compared to its end, and there is no blocker.
    Passed,
    /// There is a difference or another blocker.
    Blocked,
    /// There is no blocker so far, but a chain was not compared to its end.
    Incomplete,
}

#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ChannelReport {
    pub channel: String,
    /// The node's height when the check began.
    pub height: BlockNumber,
    /// Whether the comparison has reached that height.
    pub is_complete: bool,
    /// The first block of this run, if it continued an earlier one.
    pub resumed_at: Option<BlockNumber>,
    /// The hash of the snapshot that stands for the earlier blocks.
    pub snapshot: Option<String>,
    pub equal: Tally,
    /// The first difference, or what else ended the comparison.
    pub stop: Option<Stop>,
    pub chaincodes: Vec<DefinedChaincode>,
}

#[derive(Serialize)]
pub(super) struct PackageReport {
    pub name: String,
    /// Absent if it cannot be read.
    #[serde(rename = "type")]
    pub kind: Option<String>,
}

impl Report {
    pub(super) fn new(
        source: String,
        channels: Vec<ChannelReport>,
        packages: Vec<PackageReport>,
        settings: Vec<String>,
        mut findings: Vec<Finding>,
    ) -> Self {
        findings.sort_by_key(|finding| finding.severity);
        let is_blocked = findings.iter().any(|finding| finding.severity == Severity::Blocker);
        let verdict = match (is_blocked, channels.iter().all(|channel| channel.is_complete)) {
            (true, _) => Verdict::Blocked,
            (false, true) => Verdict::Passed,
            (false, false) => Verdict::Incomplete,
        };
        let time = Timestamp::from_seconds(weft_rpc::clock::now().seconds()).to_string();
        let weft_version = weft_ops::version::text().to_owned();
        Self { verdict, time, weft_version, source, channels, packages, settings, findings }
    }

    fn write_findings(
        &self,
        f: &mut fmt::Formatter<'_>,
        severity: Severity,
        title: &str,
    ) -> fmt::Result {
        let chosen = self.findings.iter().filter(|finding| finding.severity == severity);
        for (number, Finding { subject, problem, remedy, .. }) in (1..).zip(chosen) {
            if number == 1 {
                writeln!(f, "\n{title}")?;
            }
            writeln!(f, "  {number}. {subject}: {problem}\n     Remedy: {remedy}")?;
        }
        Ok(())
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verdict = match self.verdict {
            Verdict::Passed => {
                "PASSED. Weft's results equal the peer's, and nothing checked blocks a move."
            }
            Verdict::Blocked => "BLOCKED. Do not move before the blockers are removed.",
            Verdict::Incomplete => "INCOMPLETE. Not every ledger was compared to its end.",
        };
        writeln!(f, "Migration check: {verdict}\n")?;
        writeln!(f, "Read {} at {}, with Weft {}.", self.source, self.time, self.weft_version)?;
        self.write_findings(f, Severity::Blocker, "Blockers")?;
        self.channels.iter().try_for_each(|channel| write!(f, "\n{channel}"))?;
        if !self.packages.is_empty() {
            writeln!(f, "\nPackages")?;
        }
        for PackageReport { name, kind } in &self.packages {
            writeln!(f, "  {name} ({})", kind.as_deref().unwrap_or("not read"))?;
        }
        if !self.settings.is_empty() {
            writeln!(f, "\nSettings\n  {}", self.settings.join("\n  "))?;
        }
        self.write_findings(f, Severity::NotChecked, "Not checked")?;
        self.write_findings(f, Severity::Advice, "Advice")
    }
}

impl fmt::Display for ChannelReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let equal = &self.equal;
        let result = match (&self.stop, self.is_complete) {
            (Some(Stop::Code { .. } | Stop::CommitHash { .. }), _) => "DIFFERS",
            (None, true) => "no difference",
            _ => "not compared to its end",
        };
        writeln!(f, "Channel {}: {result}", self.channel)?;
        let mut row = |name: &str, value: &dyn fmt::Display| writeln!(f, "  {name:24}{value}");
        if let Some(stop @ (Stop::Code { .. } | Stop::CommitHash { .. })) = &self.stop {
            row("first difference", stop)?;
        }
        row("height", &self.height)?;
        if let Some(hash) = &self.snapshot {
            row("begun with the snapshot", hash)?;
        }
        if equal.blocks() == 0 {
            return row("equal blocks", &"none");
        }
        row("equal blocks", &format_args!("{} to {}", equal.first_block, equal.height - 1))?;
        if let Some(block) = self.resumed_at {
            row("resumed at block", &block)?;
        }
        row("equal commit hashes", &HumanCount(equal.commit_hashes))?;
        row("equal validation codes", &HumanCount(equal.transactions()))?;
        for (code, count) in &equal.codes {
            row("", &format_args!("{} {code}", HumanCount(*count)))?;
        }
        row("config updates", &HumanCount(equal.config_updates))?;
        row("with private data", &HumanCount(equal.private_transactions))?;
        row("with key-level policies", &HumanCount(equal.key_policy_transactions))?;
        let names: Vec<&str> = self.chaincodes.iter().map(|one| one.name.as_str()).collect();
        row("chaincodes", &if names.is_empty() { "none".to_owned() } else { names.join(", ") })
    }
}
