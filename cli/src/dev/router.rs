//! Passes connections from the published ports to the nodes on loopback.
//!
//! TLS is not terminated: each node authenticates itself and authorizes its callers as ever. The only
//! addresses that are dialled are those of [`Routes`].

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncWriteExt as _, BufReader, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::hello::Hello;
use super::place::Place;
use super::routes::Routes;
use crate::answer::CommandError;

/// Open connections of one port; further ones wait. Each takes two file descriptors.
const MAX_CONNECTIONS: usize = 1024;
/// Time for a client to name its node.
const HELLO_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause after a failed `accept`, which usually lacks a file descriptor.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// What a published port leads to.
#[derive(Clone, Copy)]
enum Destination {
    Nodes,
    /// By its position in [`Routes::ca_servers`]. Its clients send no name of their own choice.
    CaServer(usize),
}

/// The published ports.
pub(super) struct Router {
    routes: watch::Sender<Routes>,
    listeners: JoinSet<()>,
    ca_ports: usize,
}

impl Router {
    /// Opens the nodes' port. It closes connections until there are routes.
    pub(super) async fn start(place: &Place) -> Result<Router, CommandError> {
        let routes = watch::Sender::default();
        let mut router = Router { routes, listeners: JoinSet::new(), ca_ports: 0 };
        router.listen(place.nodes, Destination::Nodes).await?;
        Ok(router)
    }

    /// Replaces the routes, and opens a port for each new CA server.
    pub(super) async fn follow(&mut self, place: &Place) -> Result<(), CommandError> {
        let routes = Routes::read(&place.network)?;
        let ca_servers = routes.ca_servers.len();
        self.routes.send_replace(routes);
        for position in self.ca_ports..ca_servers {
            let address = place.ca_server(position).ok_or("no port is left for a CA server")?;
            self.listen(address, Destination::CaServer(position)).await?;
            self.ca_ports = position + 1;
        }
        Ok(())
    }

    /// Closes the ports and their connections. A node that stops would wait for its clients.
    pub(super) async fn close(&mut self) {
        self.listeners.shutdown().await;
    }

    async fn listen(&mut self, address: SocketAddr, to: Destination) -> Result<(), CommandError> {
        let listener = TcpListener::bind(address).await.map_err(|error| {
            format!("failed to listen at {address}: {error}; WEFT_DEV_LISTEN sets other ports")
        })?;
        self.listeners.spawn(accept(listener, to, self.routes.subscribe()));
        Ok(())
    }
}

async fn accept(listener: TcpListener, to: Destination, routes: watch::Receiver<Routes>) {
    let mut connections = JoinSet::new();
    loop {
        // A client sees a failure as a closed connection, and nodes log their own.
        while connections.try_join_next().is_some() {}
        if connections.len() >= MAX_CONNECTIONS {
            connections.join_next().await;
        }
        let Ok((client, _)) = listener.accept().await else {
            sleep(ACCEPT_PAUSE).await;
            continue;
        };
        connections.spawn(relay(client, to, routes.clone()));
    }
}

async fn relay(
    client: TcpStream,
    to: Destination,
    routes: watch::Receiver<Routes>,
) -> io::Result<()> {
    client.set_nodelay(true)?;
    let mut client = BufReader::new(client);
    let hello = timeout(HELLO_TIMEOUT, Hello::read(&mut client)).await??;
    let address = match to {
        Destination::Nodes => routes
            .borrow()
            .choose(hello.server_name.as_deref(), hello.target.as_deref())
            .map(str::to_owned),
        Destination::CaServer(position) => routes.borrow().ca_servers.get(position).cloned(),
    };
    let mut node = TcpStream::connect(address.ok_or(ErrorKind::NotConnected)?).await?;
    node.set_nodelay(true)?;
    node.write_all(&hello.bytes).await?;
    copy_bidirectional(&mut client, &mut node).await.map(drop)
}
