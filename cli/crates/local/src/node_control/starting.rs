//! Starts one node, and waits until it serves.

use std::net::TcpListener;
use std::time::{Duration, Instant};

use tokio::net::TcpStream;
use weft_rpc::https::{Client, ClientOptions};
use weft_rpc::tls::{ReloadingTls, RootSet};

use crate::error::{LocalError, Unready};
use crate::network::{LocalNetwork, programs};
use crate::nodes::Node;
use crate::wait::Patience;

/// Time for a node to serve after its start.
const PATIENCE: Duration = Duration::from_secs(30);
/// The same while it keeps reading, as for the recovery of its stores. A pod gets as long.
const RECOVERY: Duration = Duration::from_secs(300);
/// Time for the system to take a killed process's sockets away.
const PORTS_PATIENCE: Duration = Duration::from_secs(3);

pub(crate) async fn start_node(local: &mut LocalNetwork, node: &Node) -> Result<bool, LocalError> {
    let settings = node
        .settings()
        .map_err(|source| LocalError::Settings { node: node.name.clone(), source })?;
    programs::configure(&local.state, &node.name, &node.settings_file(), &settings).await?;
    if !local.is_running(&node.name) {
        await_ports(node).await;
    }
    local.ensure_process(&node.name, local.node_process(node)).await
}

/// Waits until a node reports to be well and its second port is open, which may come later.
pub(crate) async fn await_ready(local: &LocalNetwork, node: &Node) -> Result<(), Unready> {
    let tls = ReloadingTls::from_parts(None, RootSet::new(), RootSet::new());
    let client = Client::new(tls, ClientOptions::default());
    let [_, operations, extra] = node.sockets();
    let url = format!("http://{operations}/healthz");
    let mut patience = Patience::new(PATIENCE);
    let began = Instant::now();
    loop {
        if client.get(&url).await.is_ok_and(|response| response.status.is_success())
            && TcpStream::connect(&extra).await.is_ok()
        {
            return Ok(());
        }
        let read = local.state.processes.get(&node.name).and_then(|process| process.bytes_read());
        if let Some(bytes) = read.filter(|_| began.elapsed() < RECOVERY) {
            // In MiB, which these polls do not add up to.
            patience.follow(&node.name, bytes >> 20, u64::MAX);
        }
        let what = match local.is_running(&node.name) {
            false => "it ended".to_owned(),
            true if patience.lasts().await => continue,
            true => format!("it does not serve after {} s", began.elapsed().as_secs()),
        };
        return Err(Unready::new(
            &node.name,
            programs::with_last_words(&local.state, &node.name, &what),
        ));
    }
}

/// Waits until a node's ports are free: a process that was killed counts as ended a moment before
/// the system takes its sockets away. A port that stays taken is for the node to report.
async fn await_ports(node: &Node) {
    let mut patience = Patience::new(PORTS_PATIENCE);
    let is_taken = |socket: &String| TcpListener::bind(socket).is_err();
    while node.sockets().iter().any(is_taken) {
        if !patience.lasts().await {
            return;
        }
    }
}
