//! Readers that pause and writers of large values take no node past its memory limit, and another
//! organization's client keeps committing.

use std::collections::BTreeMap;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::stream::{self, StreamExt as _};
use prost::Message as _;
use tokio::process::{Child, Command};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tonic::Streaming;
use weft_client::{Call, Gateway, Orderer};
use weft_e2e::LocalNetwork;
use weft_msp::SigningIdentity;
use weft_protos::common::HeaderType;
use weft_protos::orderer::{DeliverResponse, deliver_response};
use weft_types::ChannelId;
use weft_types::envelope::EnvelopeSpec;
use weft_types::seek::{Position, Seek};

use crate::support::cgroup::Cgroup;
use crate::support::faults::metric;
use crate::support::{
    Node, PATIENCE, Random, Raw, Watch, channel, eventually, is_healthy, node_named, nodes, nonce,
    now, orderer, user, user_tls,
};

const MIB: u64 = 1 << 20;
/// The operator's default limits.
const ORDERER_BYTES: u64 = 512 * MIB;
const PEER_BYTES: u64 = 1024 * MIB;
/// A transaction has the value twice, as its argument and as its write.
const VALUE_BYTES: usize = 1_000_000;
const LARGE_BLOCKS: usize = 3;
/// Of the other organization's client, in each phase.
const LEAST_COMMITS: usize = 5;

fn manifest(ordering: &str, channels: usize) -> String {
    let object = |kind: &str, name: &str, spec: &str| {
        format!(
            "---\napiVersion: weft.dev/v1alpha1\nkind: {kind}\nmetadata: {{name: {name}}}\nspec: {{{spec}}}\n"
        )
    };
    let mut all = object("LedgerNetwork", "net", &format!("ordering: {{{ordering}}}"));
    for number in 1..=2 {
        let spec = format!("networkRef: net, mspId: Org{number}MSP");
        all += &object("Organization", &format!("org{number}"), &spec);
    }
    for name in (0..channels).map(channel_id) {
        all += &object("Channel", name.as_str(), "networkRef: net, organizations: [org1, org2]");
        let spec = format!(
            "channelRef: {name}, name: asset, version: '1', command: [asset-contract], shared: true"
        );
        all += &object("Chaincode", &format!("asset-{name}"), &spec);
    }
    all
}

fn channel_id(number: usize) -> ChannelId {
    ChannelId::new(&format!("ch{number}")).unwrap()
}

fn put_large(key: String, value: &Bytes) -> Call {
    let mut call = Call::new("asset", "Put", [key]);
    call.args.push(value.clone());
    call
}

/// Commits blocks of 2 MB, and returns the number of the first.
async fn fill(network: &LocalNetwork, id: &ChannelId, value: &Bytes) -> u64 {
    let first = network.peer(0, 0).unwrap().chain_info(id).await.unwrap().height;
    let gateway = network.gateway_of(0, id).unwrap();
    for index in 0..LARGE_BLOCKS {
        gateway.submit(put_large(format!("fill{index}"), value)).await.unwrap();
    }
    first
}

/// Streams of org1 that nobody reads, each on a connection of its own. They have the TLS certificate
/// of a user, and so share their budgets with the organization's peer.
async fn paused_readers(
    network: &LocalNetwork,
    name: &str,
    count: usize,
    starts: &[(ChannelId, u64)],
) -> Vec<Streaming<Bytes>> {
    let node = node_named(network, name);
    let path = if node.is_orderer() {
        "/orderer.AtomicBroadcast/Deliver"
    } else {
        "/protos.Deliver/Deliver"
    };
    let signer = user(network, "org1", "admin");
    let tls = user_tls(network, "org1", "admin");
    let open = async |(id, first): &(ChannelId, u64)| {
        let seek = Seek::from(Position::Block(*first));
        let request = seek.sign(id, &signer, now(), nonce(), Bytes::new()).unwrap();
        let requests =
            stream::iter([Bytes::from(request.encode_to_vec())]).chain(stream::pending());
        let connection = channel(network, &node, &node.grpc, Some(tls.clone()));
        let mut grpc = tonic::client::Grpc::new(connection);
        grpc.ready().await.unwrap();
        let answer = grpc.streaming(tonic::Request::new(requests), path.parse().unwrap(), Raw);
        answer.await.unwrap().into_inner()
    };
    stream::iter(starts.iter().cycle().take(count)).map(open).buffered(32).collect().await
}

/// Reads the large blocks of an orderer's stream.
async fn resume(reader: &mut Streaming<Bytes>, first: u64) {
    for number in (first..).take(LARGE_BLOCKS) {
        let response = timeout(PATIENCE, reader.message()).await.unwrap().unwrap().unwrap();
        let content = DeliverResponse::decode(response).unwrap().r#type;
        let Some(deliver_response::Type::Block(block)) = content else { panic!("{content:?}") };
        let header = block.header.as_ref().unwrap();
        let envelopes = weft_types::block::transactions(&block).concat();
        assert_eq!(header.number, number);
        assert_eq!(*header.data_hash, *weft_crypto::Suite::P256Sha256.hash(&envelopes));
    }
}

/// Waits until a node has sent its readers all that they take.
async fn until_stalled(network: &LocalNetwork, name: &str) {
    let pid = network.pid(name).unwrap().as_raw_nonzero();
    let mut before = 0;
    while before < status_kib(pid.get().cast_unsigned(), "VmHWM") {
        before = status_kib(pid.get().cast_unsigned(), "VmHWM");
        sleep(Duration::from_millis(500)).await;
    }
}

/// A figure of proc_pid_status(5); 0 for a process that has ended.
fn status_kib(pid: u32, field: &str) -> u64 {
    let text = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let line = text.lines().find(|line| line.starts_with(field));
    line.map_or(0, |line| line.split_whitespace().nth(1).unwrap().parse().unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn paused_readers_take_little_memory_and_get_every_block() {
    let limited = "replicas: 1, node: {config: {limits.memoryBytes: '536870912'}}";
    let network = LocalNetwork::start(&manifest(limited, 1)).await.unwrap();
    assert_eq!(
        metric(&network, "orderer0", "weft_memory_limit_bytes").await,
        Some(ORDERER_BYTES as f64)
    );
    let environment = std::fs::read(format!(
        "/proc/{}/environ",
        network.pid("orderer0").unwrap().as_raw_nonzero()
    ));
    assert!(String::from_utf8_lossy(&environment.unwrap()).contains("glibc.malloc.mmap_threshold"));
    let value = Random::of(1).bytes(VALUE_BYTES).into();
    let first = fill(&network, &channel_id(0), &value).await;
    let watch = Watch::new(&network);
    let mut readers = paused_readers(&network, "orderer0", 64, &[(channel_id(0), first)]).await;
    until_stalled(&network, "orderer0").await;
    // The readers' own peer still gets large blocks.
    network.gateway(0).unwrap().submit(put_large("beside".to_owned(), &value)).await.unwrap();
    watch.unharmed(128).await;
    for reader in readers.iter_mut().step_by(8) {
        resume(reader, first).await;
    }
}

/// Envelopes count for as long as any part of the orderer has them.
#[tokio::test(flavor = "multi_thread")]
async fn ordered_envelopes_leave_the_budget() {
    for ordering in ["replicas: 3", "consensus: BFT, replicas: 4"] {
        let network = LocalNetwork::start(&manifest(ordering, 1)).await.unwrap();
        for org in 0..2 {
            let call = Call::new("asset", "Put", ["k", "v"]);
            network.gateway(org).unwrap().submit(call).await.unwrap();
        }
        for orderer in nodes(&network).iter().filter(|node| node.is_orderer()) {
            let queued = || metric(&network, &orderer.name, "broadcast_queued_bytes");
            eventually("an empty budget", async || queued().await == Some(0.0)).await;
        }
    }
}

/// A node that has started in a cgroup with its default limit.
struct Confined {
    node: Node,
    process: Child,
    _cgroup: Cgroup,
}

async fn confine(network: &LocalNetwork, node: Node) -> Option<Confined> {
    let (kind, bytes) =
        if node.is_orderer() { ("orderer", ORDERER_BYTES) } else { ("peer", PEER_BYTES) };
    let cgroup = Cgroup::with_memory(&node.name, bytes)?;
    network.kill(&node.name).await.unwrap();
    eventually("a free port", async || std::net::TcpListener::bind(&node.grpc).is_ok()).await;
    let log = std::fs::File::options().append(true).open(node.folder.join("node.log")).unwrap();
    let process = Command::new("sh")
        .args(["-c", "echo $$ >\"$0\" && exec \"$@\""])
        .args([cgroup.entrance(), weft_e2e::programs().unwrap().join("weft-node")])
        .args([kind, "--config"])
        .arg(node.folder.join("node.yaml"))
        .stdin(Stdio::null())
        .stdout(log.try_clone().unwrap())
        .stderr(log)
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    eventually("a healthy node", || is_healthy(network, &node)).await;
    Some(Confined { node, process, _cgroup: cgroup })
}

/// Clients that write large values without a pause, and how many they have committed. Every fourth lets
/// the contract make its value, so that its proposal is small, and another fourth sends straight to
/// an orderer.
fn writers(
    network: &LocalNetwork,
    count: usize,
    channels: &[(ChannelId, u64)],
    value: &Bytes,
) -> (JoinSet<()>, Arc<AtomicUsize>) {
    let committed = Arc::<AtomicUsize>::default();
    let mut clients = JoinSet::new();
    for (index, (id, _)) in channels.iter().cycle().take(count).enumerate() {
        if index % 4 == 2 {
            let signer = user(network, "org1", "admin");
            clients.spawn(broadcast(
                orderer(network, "orderer0"),
                signer,
                id.clone(),
                value.clone(),
            ));
            continue;
        }
        let gateway = network.gateway_of(0, id).unwrap();
        let key = format!("writer{index}");
        let call = match index % 4 {
            3 => Call::new("asset", "Fill", [key.as_str(), "0", "250", "4000"]),
            _ => put_large(key, value),
        };
        let committed = Arc::clone(&committed);
        clients.spawn(async move {
            loop {
                match gateway.submit(call.clone()).await {
                    Ok(_) => drop(committed.fetch_add(1, Ordering::Relaxed)),
                    Err(_) => sleep(Duration::from_secs(1)).await,
                }
            }
        });
    }
    (clients, committed)
}

async fn broadcast(orderer: Orderer, signer: SigningIdentity, channel: ChannelId, value: Bytes) {
    loop {
        let spec = EnvelopeSpec {
            header_type: HeaderType::Message,
            channel_id: Some(channel.clone()),
            data: value.clone(),
            timestamp: now(),
            nonce: nonce(),
            tls_cert_hash: Bytes::new(),
        };
        let _ = orderer.broadcast(spec.sign(&signer).unwrap()).await;
        // Nothing else ties it to the pace of the peers.
        sleep(Duration::from_secs(10)).await;
    }
}

/// The times of the commits of a client that writes one small value after the other.
async fn commit_times(gateway: Gateway, duration: Duration) -> Vec<Instant> {
    let mut times = vec![Instant::now()];
    while times[0].elapsed() < duration || times.len() <= LEAST_COMMITS {
        let silence = times.last().unwrap().elapsed();
        assert!(silence < PATIENCE, "the other organization's client does not keep committing");
        let call = Call::new("asset", "Put", ["modest", "v"]);
        match timeout(PATIENCE, gateway.submit(call)).await.expect("the client is starved") {
            Ok(_) => times.push(Instant::now()),
            Err(error) => println!("  the other client failed: {error}"),
        }
        sleep(Duration::from_millis(100)).await;
    }
    times
}

/// The most anonymous memory of each node, MiB, while `work` runs. No node may end.
async fn peaks<T>(
    confined: &mut [Confined],
    work: impl Future<Output = T>,
) -> (T, BTreeMap<String, u64>) {
    let mut peaks = BTreeMap::new();
    let mut work = std::pin::pin!(work);
    loop {
        for Confined { node, process, .. } in confined.iter_mut() {
            let ended = process.try_wait().unwrap();
            assert!(ended.is_none(), "{} ended with {ended:?}; {peaks:?}", node.name);
            let peak: &mut u64 = peaks.entry(node.name.clone()).or_default();
            *peak = (status_kib(process.id().unwrap(), "RssAnon") / 1024).max(*peak);
        }
        if let Ok(done) = timeout(Duration::from_millis(20), &mut work).await {
            return (done, peaks);
        }
    }
}

/// The readers at each node, and the writers. Unoptimized nodes get a quarter: on two slow cores
/// they pass under 2 MB a second to a contract, and every call would wait beyond its timeout.
fn load_size() -> (usize, usize) {
    let is_unoptimized = cfg!(debug_assertions) && std::env::var_os("PROGRAM_DIR").is_none();
    if is_unoptimized {
        weft_skip::unavailable("the full load needs optimized programs in PROGRAM_DIR");
        return (250, 64);
    }
    (1000, 256)
}

async fn no_node_is_killed(ordering: &str) {
    const CHANNELS: usize = 10;
    const PHASE: Duration = Duration::from_secs(20);
    let network = LocalNetwork::start(&manifest(ordering, CHANNELS)).await.unwrap();
    let value = Random::of(1).bytes(VALUE_BYTES).into();
    let mut starts = Vec::new();
    for id in (0..CHANNELS).map(channel_id) {
        starts.push((id.clone(), fill(&network, &id, &value).await));
    }
    let mut confined = Vec::new();
    for node in nodes(&network) {
        let Some(node) = confine(&network, node).await else {
            return weft_skip::unavailable("no cgroup with a memory limit can be created");
        };
        confined.push(node);
    }
    let modest = network.gateway_of(1, &channel_id(0)).unwrap();
    let call = || Call::new("asset", "Put", ["modest", "v"]);
    eventually("a commit", async || modest.submit(call()).await.is_ok()).await;
    let (all_readers, all_writers) = load_size();
    let phases = [(all_readers, 0, 1), (0, all_writers, 1), (all_readers, all_writers, CHANNELS)];
    for (reader_count, writer_count, channels) in phases {
        let starts = &starts[..channels];
        let load = async {
            let at_orderer = paused_readers(&network, "orderer0", reader_count, starts).await;
            let at_peer = paused_readers(&network, "peer0.org1", reader_count, starts).await;
            let (_clients, committed) = writers(&network, writer_count, starts, &value);
            let times = commit_times(modest.clone(), PHASE).await;
            let began = Instant::now();
            while writer_count > 0 && committed.load(Ordering::Relaxed) < CHANNELS {
                assert!(began.elapsed() < PATIENCE, "the writers commit nothing");
                sleep(Duration::from_millis(100)).await;
            }
            (times, committed.load(Ordering::Relaxed), at_orderer, at_peer)
        };
        let ((times, large, mut at_orderer, _), peaks) = peaks(&mut confined, load).await;
        let longest = times.windows(2).map(|pair| pair[1] - pair[0]).max();
        println!(
            "{reader_count} readers, {writer_count} writers, {channels} channels: {large} large \
             and {} small commits, longest gap {longest:.1?}, peaks in MiB {peaks:?}",
            times.len() - 1
        );
        if let (Some(reader), 1) = (at_orderer.first_mut(), channels) {
            resume(reader, starts[0].1).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root and 8 GiB of memory: make faults"]
async fn no_node_of_raft_is_killed_under_the_default_limits() {
    no_node_is_killed("replicas: 3").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root and 8 GiB of memory: make faults"]
async fn no_node_of_bft_is_killed_under_the_default_limits() {
    no_node_is_killed("consensus: BFT, replicas: 4").await;
}
