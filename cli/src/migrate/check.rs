//! `weft migrate check`: reads a node, compares its ledgers, and writes the report.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::Args;
use futures::future::join_all;
use indicatif::MultiProgress;
use tokio::sync::watch;
use weft_base::report;
use weft_client::Peer;
use weft_types::ChannelId;

use super::compare::Comparison;
use super::findings::{Finding, Findings, Severity, sentence};
use super::metrics::Metrics;
use super::report::{ChannelReport, PackageReport, Report, Verdict};
use super::settings::{Settings, SettingsArgs};
use crate::answer::{CommandError, Output, create_shared_directory, put, save};
use crate::network::Signals;
use crate::scratch::{PeerArgs, Source, Start, lock};

/// The directory of the scratch ledgers, below `--out`.
const SCRATCH: &str = "scratch";

/// Arguments of `migrate check`.
#[derive(Debug, Args)]
pub struct CheckArgs {
    #[command(flatten)]
    peer: PeerArgs,
    /// Read a stopped node's files instead: a peer's peer.fileSystemPath, or an orderer's
    /// FileLedger.Location.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["profile", "org", "follow"])]
    data: Option<PathBuf>,
    /// Check only this channel; can be repeated.
    #[arg(long, value_name = "ID")]
    channel: Vec<String>,
    /// Begin the snapshot's channel with it, instead of block 0; can be repeated.
    #[arg(long, value_name = "DIR")]
    snapshot: Vec<PathBuf>,
    #[command(flatten)]
    settings: SettingsArgs,
    /// The directory for report.txt, report.json and, while it runs, a copy of the ledgers.
    #[arg(long, value_name = "DIR", default_value = "weft-migration")]
    out: PathBuf,
    /// Go on comparing new blocks until Ctrl-C.
    #[arg(long)]
    follow: bool,
    /// Serve Prometheus's metrics at this address, also after a difference.
    #[arg(long, value_name = "HOST:PORT", requires = "follow")]
    metrics: Option<String>,
}

pub(super) async fn run(args: CheckArgs, output: Output) -> Result<(), CommandError> {
    let source = match &args.data {
        Some(directory) => Source::of_files(directory)?,
        None => args.peer.connect().map(|(to, signer)| Source::Running(Peer::new(to, signer)))?,
    };
    let Settings { read, env, has_couchdb, mut findings } = args.settings.check()?;
    let channels = source.choose_channels(&args.channel).await?;
    let starts = Start::of_snapshots(&args.snapshot, &channels)?;
    create_shared_directory(&args.out)?;
    let _lock = lock(&args.out, "check", "--out")?;
    let packages = check_packages(&source, &env, &mut findings).await;
    let channels =
        compare_all(&args, &source, channels, &starts, has_couchdb, &mut findings).await?;

    let report = Report::new(source.name(), channels, packages, read, findings);
    let json = Output::Json.structured(&report)?.unwrap_or_default();
    let text = report.to_string();
    save(&args.out.join("report.json"), json.as_bytes(), true)?;
    save(
        &args.out.join("report.txt"),
        weft_ops::escape::Lines(&text).to_string().as_bytes(),
        true,
    )?;
    // Gone only if no comparison is to be continued.
    let _ = std::fs::remove_dir(args.out.join(SCRATCH));
    put(&output.structured(&report)?.unwrap_or(text))?;
    eprintln!("\nreport.txt and report.json are in {}", args.out.display());
    match report.verdict {
        Verdict::Passed => Ok(()),
        Verdict::Blocked => Err("the check has found blockers".into()),
        Verdict::Incomplete => Err("the check is incomplete".into()),
    }
}

async fn check_packages(
    source: &Source,
    env: &[(String, String)],
    findings: &mut Vec<Finding>,
) -> Vec<PackageReport> {
    let unread = |subject: &str, error: CommandError| {
        let mut found = Findings::about(subject);
        let remedy =
            "Ask as an administrator of the peer's organization, or read the peer's files.";
        found.add(Severity::Incomplete, sentence(&report(&*error)), remedy);
        found.all
    };
    let names = source.packages().await.unwrap_or_else(|error| {
        findings.extend(unread("packages", error));
        Vec::new()
    });
    let mut packages = Vec::new();
    for name in names {
        let subject = format!("package {name}");
        let mut found = Findings::about(&subject);
        let kind = match source.package(&name).await {
            Ok(bytes) => found.add_package(&bytes, env),
            Err(error) => {
                findings.extend(unread(&subject, error));
                None
            }
        };
        findings.extend(found.all);
        packages.push(PackageReport { name, kind });
    }
    packages
}

/// One channel after the other, which bounds the memory; all at once if they are followed.
async fn compare_all(
    args: &CheckArgs,
    source: &Source,
    channels: Vec<ChannelId>,
    starts: &BTreeMap<ChannelId, Start>,
    has_couchdb: bool,
    findings: &mut Vec<Finding>,
) -> Result<Vec<ChannelReport>, CommandError> {
    let metrics = Metrics::new()?;
    if let Some(address) = &args.metrics {
        metrics.serve(address).await?;
    }
    let mut interrupted = watch_signals()?;
    let bars = MultiProgress::new();
    let comparisons = channels.iter().map(|channel| Comparison {
        source,
        channel,
        start: starts.get(channel),
        directory: args.out.join(SCRATCH).join(channel.as_str()),
        follows: args.follow,
        has_couchdb,
        metrics: metrics.of(channel),
        bars: &bars,
        interrupted: interrupted.clone(),
    });
    let mut results = Vec::new();
    if args.follow {
        results = join_all(comparisons.map(Comparison::run)).await;
    } else {
        for comparison in comparisons {
            results.push(comparison.run().await);
        }
    }
    if args.metrics.is_some() && !*interrupted.borrow() {
        eprintln!("nothing is left to compare; the metrics are served until Ctrl-C");
        let _ = interrupted.wait_for(|asked| *asked).await;
    }
    let (reports, found): (Vec<_>, Vec<_>) = results.into_iter().unzip();
    findings.extend(found.into_iter().flatten());
    Ok(reports)
}

/// Becomes true at the first signal. A second one ends the program at once.
fn watch_signals() -> Result<watch::Receiver<bool>, CommandError> {
    let mut signals = Signals::new()?;
    let (interrupt, interrupted) = watch::channel(false);
    tokio::spawn(async move {
        signals.asked_to_end().await;
        interrupt.send_replace(true);
        signals.asked_to_end().await;
        std::process::exit(1);
    });
    Ok(interrupted)
}
