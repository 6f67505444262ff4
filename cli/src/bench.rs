//! `weft bench`: throughput, latency and the nodes' cost, through the Gateway.
//!
//! Closed loop by default: each client sends its next transaction when the last one is
//! committed, which finds the most that the network does. With `--rate` the loop is open:
//! transactions are due at fixed times whatever the network does, and a latency counts from
//! when the transaction was *due*, so that a stall shows in every transaction it held up.

mod catch_up;
mod figures;
mod order;
mod series;
mod workload;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use clap::{Args, Parser as _, Subcommand};
use futures::{TryStreamExt as _, future, stream};
use serde::Serialize;
use tokio::task::JoinSet;
use weft_client::{Call, ClientError, Gateway};
use weft_local::directory::layout::Layout;
use weft_local::directory::state::State;
use weft_local::network::connection::ConnectionFile;
use weft_local::process::Usage;
use weft_model::text::report;
use weft_types::ValidationCode;

use crate::answer::{CommandError, Output, patiently};
use crate::call::Wanted;
use crate::local;
use figures::{
    CLIENT, Percentiles, ProcessCost, costs, cpu_each, percentiles, print_processes, seconds,
    usages,
};
use order::OrderArgs;
use series::{Report, repeat};
use workload::{Calls, Workload, WorkloadArgs};

/// Clients that prepare a run at one time.
const PREPARING: usize = 8;

/// What to send, how much and how fast.
#[derive(Clone, Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct BenchArgs {
    /// What to measure instead of transactions.
    #[command(subcommand)]
    command: Option<BenchCommand>,
    /// Transactions in flight at one time.
    #[arg(long, default_value_t = 64, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    clients: u32,
    /// How long to measure, in seconds.
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=86_400))]
    seconds: u64,
    /// How long to run before measuring, in seconds.
    #[arg(long, default_value_t = 2)]
    warm_up: u64,
    /// Stop after this many transactions instead of after a time.
    #[arg(long)]
    transactions: Option<u64>,
    /// Send this many transactions a second (open loop) instead of as many as there is room for.
    #[arg(long)]
    rate: Option<u32>,
    /// Measure this many times, and report the least, the median and the most.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=100))]
    runs: u32,
    #[command(flatten)]
    work: WorkloadArgs,
    /// Streams of the chaincode's events that are read meanwhile. Only transfer has events.
    #[arg(long, default_value_t = 0, value_parser = clap::value_parser!(u32).range(..=10_000))]
    listeners: u32,
    /// Channel; that of the chaincode when absent.
    #[arg(long, value_name = "ID")]
    channel: Option<String>,
    /// Chaincode; the only one when absent.
    #[arg(long)]
    chaincode: Option<String>,
    /// Organizations whose peers the clients use, by name or MSP id; all of them when absent.
    #[arg(long, value_delimiter = ',')]
    orgs: Vec<String>,
    /// Call the function without a transaction (Evaluate).
    #[arg(long)]
    query: bool,
    /// Measure how fast the network's last peer takes the chain from its first block on, started
    /// without a ledger. Its data are set aside meanwhile and put back. With --transactions, that
    /// many are sent first.
    #[arg(long, conflicts_with = "runs")]
    catch_up: bool,
}

/// Measurements of one part of the network.
#[derive(Clone, Debug, Subcommand)]
enum BenchCommand {
    /// Measure the ordering service alone: envelopes from Broadcast to the block.
    Order(OrderArgs),
}

/// The result of a run. Times in milliseconds, sizes in bytes.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BenchReport {
    /// Transactions committed as valid (or queries answered) while measuring.
    pub transactions: u64,
    /// Calls that failed, and transactions that were committed as invalid.
    pub failed: u64,
    /// The first error.
    pub first_failure: Option<String>,
    /// Events that all listeners together received, during the warm-up too.
    pub events: u64,
    /// How long was measured, in seconds.
    pub seconds: f64,
    /// Transactions a second.
    pub throughput: f64,
    /// From the start (or the due time) to the commit status.
    pub total: Percentiles,
    /// Each stage of a transaction.
    pub stages: Vec<Stage>,
    /// Each process of the network.
    pub processes: Vec<ProcessCost>,
    /// CPU of orderers and peers for each transaction, in milliseconds.
    pub node_cpu_per_transaction: f64,
    /// CPU of everything, this client and contracts included, for each transaction.
    pub all_cpu_per_transaction: f64,
}

/// One stage of a transaction.
#[derive(Clone, Debug, Serialize)]
pub struct Stage {
    /// `endorse`, `submit` or `commit`.
    pub name: &'static str,
    /// Its latencies.
    pub latency: Percentiles,
    /// Its part of the total time, 0 to 1.
    pub share: f64,
}

/// When a transaction's stages ended, from its start.
#[derive(Clone, Copy, Debug)]
struct Timing {
    endorsed: Duration,
    submitted: Duration,
    committed: Duration,
}

#[derive(Default)]
struct Tally {
    timings: Vec<Timing>,
    failed: u64,
    first_failure: Option<String>,
}

struct Plan {
    args: BenchArgs,
    calls: Calls,
    next: AtomicU64,
    begin: Instant,
    measure_from: Instant,
    end: Option<Instant>,
}

/// Runs the load and prints the report.
pub(super) async fn bench(dir: &Path, args: BenchArgs, output: Output) -> Result<(), CommandError> {
    let is_for_peers = args.rate.is_some() || args.listeners > 0 || args.query || args.catch_up;
    if let Some(args) = args.of_ordering() {
        if is_for_peers {
            return Err(
                "--rate, --listeners, --query and --catch-up are not for ordering alone".into()
            );
        }
        return repeat(args.runs, output, async || order::order(dir, &args).await).await;
    }
    if args.catch_up {
        if args.transactions.is_some() {
            load(dir, BenchArgs { warm_up: 0, ..args }).await?;
        }
        let done = catch_up::catch_up(dir, output).await;
        // It took the place of the one that looks after a detached network.
        weft_local::leave_supervisor(dir, &std::env::current_exe()?).await?;
        return done;
    }
    repeat(args.runs, output, async || load(dir, args.clone()).await).await
}

impl BenchArgs {
    /// Threads for the clients of transactions, which need about a third of the machine. More would
    /// spend the nodes' cores on waking each other. `None` leaves the number to tokio.
    pub(super) fn threads(&self) -> Option<usize> {
        if self.of_ordering().is_some() || std::env::var_os("TOKIO_WORKER_THREADS").is_some() {
            return None;
        }
        Some(std::thread::available_parallelism().ok()?.get().div_ceil(2))
    }

    /// What to measure, if it is the ordering service alone.
    fn of_ordering(&self) -> Option<OrderArgs> {
        if let Some(BenchCommand::Order(args)) = &self.command {
            return Some(args.clone());
        }
        (self.work.workload == Workload::Order).then(|| {
            let mut args = OrderArgs::parse_from(["order"]);
            (args.seconds, args.warm_up) = (self.seconds, self.warm_up);
            (args.transactions, args.runs) = (self.transactions, self.runs);
            args.channel.clone_from(&self.channel);
            args
        })
    }
}

async fn load(dir: &Path, mut args: BenchArgs) -> Result<BenchReport, CommandError> {
    let file = local::connection_file(dir)?;
    let (_, _, network) = local::network(dir)?;
    for named in &mut args.orgs {
        *named = local::organization(&network, named)?.msp_id.to_string();
    }
    let (channels, chaincode) = targets(dir, &file, &args)?;
    let gateways = gateways(&file, &args, &channels)?;
    let each = |count: u32| (0..count).zip(gateways.iter().cloned().cycle());
    let run = u32::from_be_bytes(weft_crypto::random_bytes()?);
    let calls = Calls::new(args.work.clone(), chaincode.clone(), args.clients, run);
    let prepared = stream::iter(each(args.clients).map(Ok))
        .try_for_each_concurrent(PREPARING, |(client, gateway)| {
            prepare(gateway, calls.preparation(client))
        });
    patiently("writing the keys that the run reads", prepared).await?;
    // They end with this set.
    let mut listeners = JoinSet::new();
    let heard = Arc::new(AtomicU64::new(0));
    for (_, gateway) in each(args.listeners) {
        let (events, heard) = (gateway.chaincode_events(&chaincode, None).await?, heard.clone());
        listeners.spawn(events.try_for_each(move |block| {
            heard.fetch_add(block.events.len() as u64, Ordering::Relaxed);
            future::ok(())
        }));
    }
    let state = State::load(&Layout::new(std::path::absolute(dir)?))?.unwrap_or_default();
    let report = measure(Plan::new(args.clone(), calls), each(args.clients), &state).await?;
    listeners.try_join_next().transpose()?.transpose()?;
    Ok(BenchReport { events: heard.load(Ordering::Relaxed), ..report })
}

/// The channels and the chaincode of a run.
fn targets(
    dir: &Path,
    file: &ConnectionFile,
    args: &BenchArgs,
) -> Result<(Vec<String>, String), CommandError> {
    let (channel, chaincode) = (args.channel.clone(), args.chaincode.clone());
    if args.work.workload != Workload::Channels {
        // A network without peers has no contract either, which is not what the user lacks.
        let needs_chaincode = !file.orgs.is_empty();
        let wanted = Wanted { channel, chaincode, needs_chaincode, ..Wanted::default() };
        let (channel, chaincode) = local::target(dir, file, &wanted)?;
        return Ok((vec![channel], chaincode));
    }
    if channel.is_some() {
        return Err("the workload `channels` uses all channels: leave --channel out".into());
    }
    let is_wanted = |name: &String| chaincode.as_ref().is_none_or(|wanted| wanted == name);
    let having = Vec::from_iter(file.chaincode_all.iter().filter(|one| is_wanted(&one.chaincode)));
    let name = &having.first().ok_or("no channel has such a chaincode")?.chaincode;
    if having.iter().any(|one| one.chaincode != *name) {
        return Err("there are several contracts; choose one with --chaincode".into());
    }
    Ok((having.iter().map(|one| one.channel.clone()).collect(), name.clone()))
}

/// A client for each organization that has a peer, on each channel of the run.
fn gateways(
    file: &ConnectionFile,
    args: &BenchArgs,
    channels: &[String],
) -> Result<Vec<Gateway>, CommandError> {
    let mut gateways = Vec::new();
    for channel in channels {
        for org in file.orgs.iter().filter(|org| org.channels.contains(channel)) {
            if args.orgs.is_empty() || args.orgs.contains(&org.msp_id) {
                gateways.push(local::gateway(org, &org.peer, channel)?);
            }
        }
    }
    match (gateways.is_empty(), args.orgs.as_slice()) {
        (false, _) => Ok(gateways),
        (_, []) => Err("the network has no peers; `weft bench order` measures its orderers".into()),
        (_, orgs) => {
            Err(format!("no organization of {} has a peer on the channel", orgs.join(", ")).into())
        }
    }
}

async fn prepare(gateway: Gateway, calls: Vec<Call>) -> Result<(), ClientError> {
    for call in calls {
        gateway.submit(call).await?;
    }
    Ok(())
}

async fn measure(
    plan: Plan,
    gateways: impl Iterator<Item = (u32, Gateway)>,
    state: &State,
) -> Result<BenchReport, CommandError> {
    let plan = Arc::new(plan);
    let mut clients: JoinSet<_> =
        gateways.map(|(index, gateway)| client(plan.clone(), index, gateway)).collect();
    tokio::time::sleep_until(plan.measure_from.into()).await;
    let before = usages(state);
    // What is in flight at the end does not count, and neither does its CPU.
    let mut after = None;
    if let Some(end) = plan.end {
        tokio::time::sleep_until(end.into()).await;
        after = Some(usages(state));
    }
    let mut all = Tally::default();
    while let Some(tally) = clients.join_next().await {
        let tally = tally?;
        all.timings.extend(tally.timings);
        all.failed += tally.failed;
        all.first_failure = all.first_failure.or(tally.first_failure);
    }
    let measured = plan.end.unwrap_or_else(Instant::now) - plan.measure_from;
    Ok(summarize(all, measured, &before, &after.unwrap_or_else(|| usages(state))))
}

async fn client(plan: Arc<Plan>, index: u32, gateway: Gateway) -> Tally {
    let mut tally = Tally::default();
    while let Some(number) = plan.take() {
        let due = plan.due(number);
        if plan.args.rate.is_some() {
            tokio::time::sleep_until(due.into()).await;
        }
        if plan.end.is_some_and(|end| Instant::now() >= end) {
            break;
        }
        // Closed loop: a transaction is due when there is room for it.
        let started = if plan.args.rate.is_some() { due } else { Instant::now() };
        let outcome =
            transact(&plan, &gateway, plan.calls.transaction(index, number), started).await;
        let now = Instant::now();
        if now < plan.measure_from || plan.end.is_some_and(|end| now > end) {
            continue;
        }
        match outcome {
            Ok(timing) => tally.timings.push(timing),
            Err(error) => {
                tally.failed += 1;
                tally.first_failure.get_or_insert_with(|| report(&error));
            }
        }
    }
    tally
}

async fn transact(
    plan: &Plan,
    gateway: &Gateway,
    call: Call,
    started: Instant,
) -> Result<Timing, ClientError> {
    if plan.args.query {
        gateway.evaluate(call).await?;
        let answered = started.elapsed();
        return Ok(Timing { endorsed: answered, submitted: answered, committed: answered });
    }
    let (envelope, submitted) = gateway.endorse(call).await?;
    let endorsed = started.elapsed();
    gateway.send(envelope, &submitted.tx_id).await?;
    let sent = started.elapsed();
    match gateway.commit_status(&submitted.tx_id).await? {
        (ValidationCode::Valid, _) => {
            Ok(Timing { endorsed, submitted: sent, committed: started.elapsed() })
        }
        (code, block) => Err(ClientError::Invalid { tx_id: submitted.tx_id, block, code }),
    }
}

impl Plan {
    /// A run that begins now.
    fn new(args: BenchArgs, calls: Calls) -> Self {
        let begin = Instant::now();
        let measure_from = begin + Duration::from_secs(args.warm_up);
        let end = measure_from + Duration::from_secs(args.seconds);
        let end = args.transactions.is_none().then_some(end);
        Self { args, calls, next: AtomicU64::new(0), begin, measure_from, end }
    }

    fn take(&self) -> Option<u64> {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        self.args.transactions.is_none_or(|count| number < count).then_some(number)
    }

    fn due(&self, number: u64) -> Instant {
        match self.args.rate {
            Some(rate) => {
                self.begin + Duration::from_secs_f64(number as f64 / f64::from(rate.max(1)))
            }
            None => self.begin,
        }
    }
}

fn summarize(
    tally: Tally,
    measured: Duration,
    before: &[(String, Usage)],
    after: &[(String, Usage)],
) -> BenchReport {
    let count = tally.timings.len();
    let column = |of: fn(&Timing) -> Duration| tally.timings.iter().map(of).collect::<Vec<_>>();
    let total = column(|t| t.committed);
    let sum = seconds(&total).max(f64::MIN_POSITIVE);
    let stage = |name, times: Vec<Duration>| Stage {
        name,
        share: seconds(&times) / sum,
        latency: percentiles(times),
    };
    let stages = vec![
        stage("endorse", column(|t| t.endorsed)),
        stage("submit", column(|t| t.submitted.saturating_sub(t.endorsed))),
        stage("commit", column(|t| t.committed.saturating_sub(t.submitted))),
    ];
    let processes = costs(before, after);
    let is_node = |name: &str| name != CLIENT && !name.starts_with("chaincode/");
    BenchReport {
        transactions: count as u64,
        failed: tally.failed,
        first_failure: tally.first_failure,
        events: 0,
        seconds: measured.as_secs_f64(),
        throughput: count as f64 / measured.as_secs_f64(),
        total: percentiles(total),
        stages,
        node_cpu_per_transaction: cpu_each(&processes, count, is_node),
        all_cpu_per_transaction: cpu_each(&processes, count, |_| true),
        processes,
    }
}

impl Report for BenchReport {
    fn figures(&self) -> [f64; 3] {
        [self.throughput, self.total.p50, self.node_cpu_per_transaction]
    }

    fn print(&self) {
        print(self);
    }
}

fn print(report: &BenchReport) {
    println!(
        "{} transactions in {:.1} s: {:.0} tx/s, {} failed",
        report.transactions, report.seconds, report.throughput, report.failed
    );
    if let Some(failure) = &report.first_failure {
        println!("first failure: {failure}");
    }
    if report.events > 0 {
        println!("the listeners received {} events", report.events);
    }
    println!("\n{:<10}{}{:>8}", "ms", Percentiles::HEADER, "share");
    let row = |name: &str, latency: &Percentiles, share: f64| {
        println!("{name:<10}{latency}{:>7.0}%", share * 100.0);
    };
    for stage in &report.stages {
        row(stage.name, &stage.latency, stage.share);
    }
    row("total", &report.total, 1.0);
    print_processes(&report.processes);
    println!(
        "\nCPU a transaction: {:.2} ms in nodes, {:.2} ms in all",
        report.node_cpu_per_transaction, report.all_cpu_per_transaction
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shares_add_up_and_clients_are_not_nodes() {
        let timing = Timing {
            endorsed: Duration::from_millis(2),
            submitted: Duration::from_millis(3),
            committed: Duration::from_millis(10),
        };
        let usage =
            |milliseconds| Usage { cpu: Duration::from_millis(milliseconds), resident_bytes: 1 };
        let names = ["peer0.org1", "chaincode/c.asset", "client"];
        let at = |milliseconds| names.map(|name| (name.to_owned(), usage(milliseconds))).to_vec();
        let tally = Tally { timings: vec![timing; 4], ..Tally::default() };
        let report = summarize(tally, Duration::from_secs(2), &at(100), &at(108));
        assert_eq!(report.throughput, 2.0);
        let shares: f64 = report.stages.iter().map(|stage| stage.share).sum();
        assert!((shares - 1.0).abs() < 1e-9);
        assert!((report.node_cpu_per_transaction - 2.0).abs() < 1e-9);
        assert!((report.all_cpu_per_transaction - 6.0).abs() < 1e-9);
        let empty = summarize(Tally::default(), Duration::from_secs(2), &at(100), &at(108));
        assert_eq!(format!("{:.0}", empty.stages[0].share), "0");
    }
}
