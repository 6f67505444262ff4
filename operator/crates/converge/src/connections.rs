//! Connections to real nodes, one a node and identity, kept between calls.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use futures::{StreamExt as _, stream};
use parking_lot::Mutex;
use weft_client::{
    Board, ChannelInfo, ClientError, Connection, ConnectionSpec, Operations, Orderer,
    Participation, Peer,
};
use weft_crypto::{Certificate, Digest};
use weft_model::NodeKind;
use weft_protos::board;
use weft_protos::common::{Block, BlockchainInfo, Config, Envelope};
use weft_report::{Doubt, NodeReport};
use weft_types::seek::Position;
use weft_types::{ChannelId, Timestamp};

use crate::node_ref::{Actor, NodeRef};
use crate::nodes::{Answer, Blocks, Command, Node, Nodes};
use crate::testimonies::Testimonies;
use crate::{CALL, port};

/// What identifies a connection: address, server name, roots and client.
type Key = (String, String, Vec<Digest>, Option<Digest>);

/// Clients, each with the time of its last use.
type Kept<T> = Arc<Mutex<BTreeMap<Key, (T, Instant)>>>;

/// Connections that are kept. A clone shares them; one is enough for a process.
#[derive(Clone, Default)]
pub struct Connections {
    services: Kept<Connection>,
    participation: Kept<Participation>,
    pub(crate) testimonies: Testimonies,
}

impl fmt::Debug for Connections {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connections").field("kept", &self.len()).finish()
    }
}

impl Connections {
    /// Drops connections that were not used within `unused`: their node, certificate or roots have
    /// changed.
    pub fn prune(&self, unused: Duration) {
        self.services.lock().retain(|_, (_, used)| used.elapsed() < unused);
        self.participation.lock().retain(|_, (_, used)| used.elapsed() < unused);
        self.testimonies.prune();
    }

    /// Number of connections kept.
    pub fn len(&self) -> usize {
        self.services.lock().len()
    }

    /// Whether none is kept.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub(crate) fn to(&self, node: &NodeRef, actor: &Actor, roots: &[Certificate]) -> Remote {
        let connections = self.clone();
        Remote { connections, node: node.clone(), actor: actor.clone(), roots: roots.to_vec() }
    }
}

fn find<T: Clone>(
    kept: &Kept<T>,
    spec: &ConnectionSpec,
    new: fn(&ConnectionSpec) -> Answer<T>,
) -> Answer<T> {
    let key = (
        spec.address.clone(),
        spec.server_name.clone().unwrap_or_default(),
        spec.roots.iter().map(Certificate::fingerprint).collect(),
        spec.client.as_ref().map(|client| client.leaf_sha256()),
    );
    let mut kept = kept.lock();
    if let Some((connection, used)) = kept.get_mut(&key) {
        *used = Instant::now();
        return Ok(connection.clone());
    }
    let connection = new(spec)?;
    kept.insert(key, (connection.clone(), Instant::now()));
    Ok(connection)
}

#[async_trait]
impl Nodes for Connections {
    fn now(&self) -> Timestamp {
        weft_rpc::clock::now()
    }

    fn node(&self, node: &NodeRef, actor: &Actor, roots: &[Certificate]) -> Box<dyn Node> {
        Box::new(self.to(node, actor, roots))
    }

    fn hang_up(&self, node: &NodeRef) {
        self.services.lock().retain(|key, _| key.0 != node.address);
    }

    async fn health(&self, operations: &str) -> Answer<BTreeMap<String, String>> {
        Operations::new(operations, CALL).healthy().await
    }

    async fn report(&self, operations: &str, is_live: bool) -> Answer<NodeReport> {
        port::report(&Operations::new(operations, CALL), is_live).await
    }
}

/// A real node, called by one administrator.
pub(crate) struct Remote {
    connections: Connections,
    node: NodeRef,
    actor: Actor,
    roots: Vec<Certificate>,
}

impl Remote {
    pub(crate) fn spec(&self) -> ConnectionSpec {
        ConnectionSpec {
            address: self.node.address.clone(),
            server_name: Some(self.node.server_name.clone()),
            roots: self.roots.clone(),
            client: Some(self.actor.tls.clone()),
        }
    }

    fn connection(&self) -> Answer<Connection> {
        find(&self.connections.services, &self.spec(), Connection::new)
    }

    pub(crate) fn orderer(&self) -> Answer<Orderer> {
        Ok(Orderer::new(self.connection()?, self.actor.signer.clone()))
    }

    pub(crate) fn peer(&self) -> Answer<Peer> {
        Ok(Peer::new(self.connection()?, self.actor.signer.clone()))
    }

    pub(crate) fn its_board(&self) -> Answer<Board> {
        Ok(Board::new(self.connection()?, self.actor.signer.clone()))
    }

    pub(crate) fn participation(&self) -> Answer<Participation> {
        let address = self.node.participation.clone().ok_or_else(|| ClientError::Answer {
            node: self.node.name.clone(),
            what: "it has no participation API".to_owned(),
        })?;
        let spec = ConnectionSpec { address, ..self.spec() };
        find(&self.connections.participation, &spec, Participation::new)
    }
}

#[async_trait]
impl Node for Remote {
    async fn certificate(&self) -> Answer<Certificate> {
        self.spec().served_certificate().await
    }

    async fn channels(&self) -> Answer<Vec<String>> {
        match self.node.kind {
            NodeKind::Orderer => self.participation()?.channels().await,
            NodeKind::Peer => self.peer()?.channels().await,
        }
    }

    async fn join(&self, block: &Block) -> Answer<()> {
        match self.node.kind {
            NodeKind::Orderer => self.participation()?.join(block).await.map(drop),
            NodeKind::Peer => self.peer()?.join(block).await,
        }
    }

    async fn config_block(&self, channel: &ChannelId) -> Answer<Option<Block>> {
        match (self.node.kind, &self.node.participation) {
            (NodeKind::Peer, _) => self.peer()?.config_block(channel).await.map(Some),
            (NodeKind::Orderer, Some(_)) => self.participation()?.config_block(channel).await,
            (NodeKind::Orderer, None) => self.orderer()?.config_block(channel).await.map(Some),
        }
    }

    async fn block(&self, channel: &ChannelId, number: u64) -> Answer<Block> {
        match self.node.kind {
            NodeKind::Orderer => self.orderer()?.block(channel, Position::Block(number)).await,
            NodeKind::Peer => self.peer()?.block(channel, number).await,
        }
    }

    async fn header(&self, channel: &ChannelId, at: Position) -> Answer<Block> {
        match self.node.kind {
            NodeKind::Orderer => self.orderer()?.header(channel, at).await,
            NodeKind::Peer => self.peer()?.header(channel, at).await,
        }
    }

    async fn blocks(&self, channel: &ChannelId, from: Position) -> Answer<Blocks> {
        let blocks = match self.node.kind {
            NodeKind::Orderer => self.orderer()?.blocks(channel, from).await?,
            NodeKind::Peer => self.peer()?.blocks(channel, from).await?,
        };
        let next = async |mut blocks: weft_client::Blocks| Some((blocks.next().await, blocks));
        Ok(stream::unfold(blocks, next).boxed())
    }

    async fn board(
        &self,
        channel: &ChannelId,
        request: &board::Request,
        max_bytes: Option<usize>,
    ) -> Answer<Option<board::Answer>> {
        let board = max_bytes.into_iter().fold(self.its_board()?, Board::limited_to);
        board.exchange(channel, request).await
    }

    async fn led_height(&self, channel: &ChannelId) -> Answer<u64> {
        let newest = self.orderer()?.block(channel, Position::Newest).await?;
        Ok(newest.header.map_or(0, |header| header.number.saturating_add(1)))
    }

    async fn doubt(&self, channel: &ChannelId) -> Answer<Option<Doubt>> {
        let standing = self.orderer()?.standing(channel).await?;
        Ok(standing.and_then(|standing| Doubt::named(&standing.doubt)))
    }

    async fn broadcast(&self, envelope: &Envelope) -> Answer<()> {
        self.orderer()?.broadcast(envelope.clone()).await
    }

    async fn channel(&self, channel: &ChannelId) -> Answer<Option<ChannelInfo>> {
        self.participation()?.channel(channel).await
    }

    async fn role_and_term(&self, channel: &ChannelId) -> Answer<(u64, u64)> {
        self.participation()?.role_and_term(channel).await
    }

    async fn command(&self, channel: &ChannelId, command: Command<'_>) -> Answer<()> {
        let orderer = self.participation()?;
        match command {
            Command::Peers(peers) => orderer.set_peers(channel, peers).await,
            Command::Suspend => orderer.suspend(channel).await,
            Command::Append(block) => orderer.append(channel, block).await,
            Command::Resume(how) => orderer.resume(channel, how).await,
            Command::Leave => orderer.remove(channel).await,
        }
    }

    async fn chain_info(&self, channel: &ChannelId) -> Answer<BlockchainInfo> {
        self.peer()?.chain_info(channel).await
    }

    async fn config(&self, channel: &ChannelId) -> Answer<Config> {
        self.peer()?.config(channel).await
    }

    async fn first_block(&self, channel: &ChannelId) -> Answer<u64> {
        self.peer()?.first_block(channel).await
    }
}
