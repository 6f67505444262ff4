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
    /// All that was to be read is compared to its end, and there is no blocker.
    Passed,
    /// There is a difference or another blocker.
    Blocked,
    /// There is no blocker so far, but something could not be read or compared.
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
        let is_compared = channels.iter().all(|channel| channel.is_complete);
        let verdict = match findings.first().map(|gravest| gravest.severity) {
            Some(Severity::Blocker) => Verdict::Blocked,
            Some(Severity::Incomplete) => Verdict::Incomplete,
            _ if is_compared => Verdict::Passed,
            _ => Verdict::Incomplete,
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
        let has_gaps = self.findings.iter().any(|finding| finding.severity == Severity::NotChecked);
        let verdict = match self.verdict {
            Verdict::Passed if has_gaps => {
                "PASSED, except for what is listed as not checked. Weft's results equal the peer's."
            }
            Verdict::Passed => {
                "PASSED. Weft's results equal the peer's, and nothing blocks a move."
            }
            Verdict::Blocked => "BLOCKED. Do not move before the blockers are removed.",
            Verdict::Incomplete => "INCOMPLETE. Something could not be read or compared.",
        };
        writeln!(f, "Migration check: {verdict}\n")?;
        writeln!(f, "Read {} at {}, with Weft {}.", self.source, self.time, self.weft_version)?;
        self.write_findings(f, Severity::Blocker, "Blockers")?;
        self.write_findings(f, Severity::Incomplete, "Could not be checked")?;
        self.write_findings(f, Severity::NotChecked, "Not checked")?;
        self.channels.iter().try_for_each(|channel| write!(f, "\n{channel}"))?;
        if !self.packages.is_empty() {
            writeln!(f, "\nPackages that were read")?;
        }
        for PackageReport { name, kind } in &self.packages {
            writeln!(f, "  {name} ({})", kind.as_deref().unwrap_or("not read"))?;
        }
        if !self.settings.is_empty() {
            writeln!(f, "\nSettings that were read\n  {}", self.settings.join("\n  "))?;
        }
        self.write_findings(f, Severity::Advice, "Advice")?;
        writeln!(f, "\nThe check runs no contract, and compares private data by its hashes.")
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
        let genesis = if equal.first_block == 1 { " (block 0 has no results)" } else { "" };
        row(
            "equal blocks",
            &format_args!("{} to {}{genesis}", equal.first_block, equal.height - 1),
        )?;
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::migrate::findings::Findings;

    fn report(severities: &[Severity]) -> Report {
        let mut findings = Findings::about("packages");
        severities.iter().for_each(|severity| findings.add(*severity, "Problem.", "Remedy."));
        let equal = ChannelReport { is_complete: true, ..ChannelReport::default() };
        Report::new("a peer".to_owned(), vec![equal], Vec::new(), Vec::new(), findings.all)
    }

    #[test]
    fn equal_ledgers_pass_only_if_all_else_was_read() {
        use Severity::{Advice, Blocker, Incomplete, NotChecked};
        for (severities, verdict, headline) in [
            (&[Advice][..], Verdict::Passed, "PASSED. "),
            (&[Advice, NotChecked], Verdict::Passed, "PASSED, except for "),
            (&[NotChecked, Incomplete], Verdict::Incomplete, "INCOMPLETE. "),
            (&[Incomplete, Blocker], Verdict::Blocked, "BLOCKED. "),
        ] {
            let report = report(severities);
            assert_eq!(report.verdict, verdict);
            assert!(report.to_string().starts_with(&format!("Migration check: {headline}")));
        }
    }
}
