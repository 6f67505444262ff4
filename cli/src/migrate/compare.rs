//! Compares one channel: feeds a node's blocks to a scratch ledger.

use std::path::PathBuf;
use std::pin::pin;

use indicatif::MultiProgress;
use tokio::sync::watch;
use weft_base::report;
use weft_types::{BlockNumber, ChannelId};
use weft_validation::comparison::{Compared, Tally};

use super::findings::{Finding, Findings, Severity, sentence};
use super::metrics::ChannelMetrics;
use super::report::ChannelReport;
use crate::answer::CommandError;
use crate::scratch::{Chain, Input, Scratch, Source, Start, first_block, origin, progress_bar};

const RESUME: &str = "Run the same command again; it resumes.";

/// The comparison of a channel.
pub(super) struct Comparison<'a> {
    pub source: &'a Source,
    pub channel: &'a ChannelId,
    pub start: Option<&'a Start>,
    /// For the scratch ledger.
    pub directory: PathBuf,
    pub follows: bool,
    /// Whether the peer runs on CouchDB.
    pub has_couchdb: bool,
    pub metrics: ChannelMetrics,
    pub bars: &'a MultiProgress,
    pub interrupted: watch::Receiver<bool>,
}

impl Comparison<'_> {
    /// What could not be read or compared is among the findings.
    pub(super) async fn run(self) -> (ChannelReport, Vec<Finding>) {
        let mut findings = Findings::about(format!("channel {}", self.channel));
        let mut result = ChannelReport {
            channel: self.channel.to_string(),
            snapshot: self.start.map(|start| start.metadata.hash.to_string()),
            ..ChannelReport::default()
        };
        if let Err(error) = self.check(&mut result, &mut findings).await {
            let problem = sentence(&report(&*error));
            self.tell(&problem);
            findings.add(Severity::Incomplete, problem, &format!("Remove the cause. {RESUME}"));
        }
        self.metrics.connected.set(0);
        (result, findings.all)
    }

    async fn check(
        &self,
        result: &mut ChannelReport,
        findings: &mut Findings,
    ) -> Result<(), CommandError> {
        let chain = self.source.chain(self.channel).await?;
        result.height = chain.blocks().end;
        match chain.config().await {
            Ok(config) => findings.add_config(self.channel, config),
            Err(error) => {
                let problem = format!("Its newest config cannot be read: {}.", report(&*error));
                findings.add(Severity::Incomplete, problem, "Check a running peer.");
            }
        }
        if !self.can_compare(&chain, findings) {
            return Ok(());
        }
        let origin = origin(self.source, &chain, self.start).await?;
        let scratch = Scratch::open(self.directory.clone(), &origin)?;
        let fed = self.compare(&chain, &scratch, result).await?;
        result.is_complete = result.stop.is_none() && result.equal.height >= result.height;
        if let Some(block) = result.equal.rewritten_at {
            findings.add_rewritten(block);
        }
        if let Some(stop) = &result.stop {
            self.metrics.differences.set(1);
            self.tell(&stop.to_string());
            findings.add_stop(stop);
        } else if result.is_complete {
            result.chaincodes.iter().for_each(|chaincode| findings.add_chaincode(chaincode));
        } else {
            fed?;
            findings.add(Severity::Incomplete, "The comparison was interrupted.", RESUME);
            return Ok(());
        }
        // A check that has ended must read the node's blocks again, because they may have changed.
        if self.follows && result.stop.is_none() { Ok(()) } else { scratch.delete() }
    }

    fn can_compare(&self, chain: &Chain, findings: &mut Findings) -> bool {
        let blocks = chain.blocks();
        let first = first_block(self.start);
        if let Chain::Files(files) = chain
            && files.torn_bytes > 0
        {
            let problem =
                format!("The last {} bytes of its files are no whole block.", files.torn_bytes);
            let remedy = "Start the node once and stop it, which drops what a kill has left. If that does not \
                 help, the files are damaged.";
            findings.add(Severity::Incomplete, problem, remedy);
        }
        let (problem, remedy) = if matches!(self.source, Source::OrdererFiles(_)) {
            ("An orderer's blocks have no validation codes.".to_owned(), "Check a peer too.")
        } else if first < blocks.start {
            let problem = format!("The peer's first block is {}.", blocks.start);
            (problem, "Pass a snapshot that reaches up to it as --snapshot, or check another peer.")
        } else if first >= blocks.end && !(self.follows && first == blocks.end) {
            let problem = format!("The peer has no block {first}.");
            (problem, "Pass an earlier snapshot, or check a peer that has more blocks.")
        } else {
            return true;
        };
        findings.add(Severity::Incomplete, problem, remedy);
        false
    }

    /// The inner error is the source's, after which the results so far still count.
    async fn compare(
        &self,
        chain: &Chain,
        scratch: &Scratch,
        result: &mut ChannelReport,
    ) -> Result<Result<(), CommandError>, CommandError> {
        let snapshot = self.start.map(|start| start.directory.as_path());
        let starting = scratch.start(self.channel, snapshot, self.has_couchdb, None);
        let (input, results, earlier) =
            crate::patiently("preparing a scratch ledger", starting).await?;
        if earlier.height > result.height {
            scratch.delete()?;
            let height = earlier.height;
            return Err(
                format!("the peer had {height} blocks at an earlier check, and has fewer").into()
            );
        }
        result.resumed_at = (earlier.blocks() > 0).then_some(earlier.height);
        let bar = self.bars.add(progress_bar(self.channel, earlier.height..result.height));
        let show = |tally: &Tally| {
            self.metrics.height.set(i64::try_from(tally.height).unwrap_or(i64::MAX));
            bar.update(|state| {
                state.set_len(state.len().unwrap_or(0).max(tally.height));
                state.set_pos(tally.height);
            });
        };
        show(&earlier);
        let mut finishing = pin!(results.finish(show));
        let (fed, compared) = tokio::select! {
            fed = self.feed(chain, earlier.height, input) => (fed, finishing.await?),
            compared = &mut finishing => (Ok(()), compared?),
        };
        let Compared { equal, stop, chaincodes } = compared;
        result.equal = equal;
        result.stop = stop;
        result.chaincodes = chaincodes;
        Ok(fed)
    }

    async fn feed(
        &self,
        chain: &Chain,
        from: BlockNumber,
        mut input: Input,
    ) -> Result<(), CommandError> {
        let end = if self.follows { BlockNumber::MAX } else { chain.blocks().end };
        let mut blocks =
            chain.read_from(from, self.follows.then(|| self.metrics.connected.clone()))?;
        let mut interrupted = self.interrupted.clone();
        for _ in from..end {
            let block = tokio::select! {
                biased;
                _ = interrupted.wait_for(|asked| *asked) => break,
                block = blocks.next() => block?,
            };
            if !input.send(&block).await {
                break;
            }
        }
        Ok(())
    }

    /// A check that follows has its report only at the end.
    fn tell(&self, text: &str) {
        if self.follows {
            self.bars.suspend(|| eprintln!("{}: {text}", self.channel));
        }
    }
}
