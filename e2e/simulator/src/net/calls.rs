//! The control plane's calls, answered in memory.

use std::collections::BTreeMap;
use std::future::pending;
use std::time::Duration;

use async_trait::async_trait;
use futures::{StreamExt as _, stream};
use tokio::time::sleep;
use weft_client::{Cause, ChannelInfo, ClientError, Resumption};
use weft_config::block::last_config_index;
use weft_converge::nodes::{Answer, Blocks, Command, Node, Nodes};
use weft_converge::{Actor, NodeRef};
use weft_crypto::Certificate;
use weft_ordering::{chain, store};
use weft_ordering_sim::fixture;
use weft_protos::board;
use weft_protos::common::{Block, BlockchainInfo, Config, Envelope, Status};
use weft_report::{Doubt, NodeReport};
use weft_types::seek::Position;
use weft_types::{ChannelId, MspId, Timestamp};

use super::{Id, Net, SharedNet};

/// The time that a call takes. A turn can be interrupted during each.
const LATENCY: Duration = Duration::from_millis(2);

/// All nodes, as one company's control plane reaches them.
#[derive(Clone)]
pub(crate) struct Dialler {
    pub(crate) net: SharedNet,
    pub(crate) company: usize,
}

impl Dialler {
    /// A node that is down refuses the connection, and one behind a cut link stays silent.
    async fn call<T>(&self, address: &str, answer: impl FnOnce(&mut Net, Id) -> T) -> Answer<T> {
        sleep(LATENCY).await;
        {
            let net = &mut *self.net.now();
            let id = net.at(address).ok_or_else(|| refused(address, "no such host"))?;
            let machine = &net.machines[id];
            let is_linked = !machine.is_cut_off && net.are_linked(self.company, machine.company);
            if machine.company == self.company || is_linked {
                let answer = machine.is_up.then(|| answer(net, id));
                return answer.ok_or_else(|| refused(address, "connection refused"));
            }
        }
        pending().await
    }
}

fn refused(address: &str, why: &str) -> ClientError {
    ClientError::Rpc {
        node: address.to_owned(),
        method: "a call",
        status: Box::new(tonic::Status::unavailable(why)),
        endorsers: Vec::new(),
    }
}

#[async_trait]
impl Nodes for Dialler {
    fn now(&self) -> Timestamp {
        self.net.now().time()
    }

    fn node(&self, node: &NodeRef, actor: &Actor, _: &[Certificate]) -> Box<dyn Node> {
        let caller = actor.signer.msp_id().clone();
        Box::new(Callee { dialler: self.clone(), node: node.clone(), caller })
    }

    fn hang_up(&self, _: &NodeRef) {}

    async fn health(&self, operations: &str) -> Answer<BTreeMap<String, String>> {
        let failure = self.call(operations, |net, id| net.failure(id)).await?;
        Ok(failure.map(|why| (fixture::channel().to_string(), why)).into_iter().collect())
    }

    async fn report(&self, operations: &str, _: bool) -> Answer<NodeReport> {
        let answer = self.call(operations, Net::report).await;
        let mut net = self.net.now();
        match net.at(operations) {
            Some(id) if net.flaw.overlooks_silence => Ok(net.report(id)),
            _ => answer,
        }
    }
}

#[derive(Clone)]
struct Callee {
    dialler: Dialler,
    node: NodeRef,
    caller: MspId,
}

impl Callee {
    async fn call<T>(&self, answer: impl FnOnce(&mut Net, Id) -> T) -> Answer<T> {
        self.dialler.call(&self.node.address, answer).await
    }

    /// A call that only the channel's readers may make.
    async fn read<T>(&self, answer: impl FnOnce(&mut Net, Id) -> Result<T, Status>) -> Answer<T> {
        let read = self.call(|net, id| match net.bundle(id) {
            None if net.has_channel(id) => Err(Status::ServiceUnavailable),
            None => Err(Status::NotFound),
            Some(_) if !net.serves(id, self.caller.as_str()) => Err(Status::Forbidden),
            Some(_) => answer(net, id),
        });
        let node = self.node.address.clone();
        read.await?.map_err(|status| ClientError::Deliver { node, status })
    }

    fn rejection(&self, status: u16, message: &str) -> ClientError {
        let node = self.node.address.clone();
        ClientError::Participation { node, status, message: message.to_owned() }
    }

    /// Gives a command to an orderer's core, and waits for the outcome.
    async fn obey(&self, command: chain::Command) -> Answer<()> {
        let given = self.call(|net, id| {
            let host = net.host(id).filter(|_| net.running(id).is_some())?;
            Some(net.world.command(host, command))
        });
        let ticket = given.await?.ok_or_else(|| self.rejection(503, "out of service"))?;
        loop {
            match self.call(|net, _| net.world.outcomes.remove(&ticket)).await? {
                Some((Status::Success, _)) => return Ok(()),
                Some((_, reason)) => return Err(self.rejection(400, &reason)),
                None => {}
            }
        }
    }
}

fn number_at(net: &Net, id: Id, at: Position) -> u64 {
    match at {
        Position::Oldest => 0,
        Position::Newest => net.height(id).saturating_sub(1),
        Position::Block(number) => number,
        Position::NextCommit => net.height(id),
    }
}

fn config_block(net: &Net, id: Id) -> Option<Block> {
    let newest = net.block(id, net.height(id).checked_sub(1)?)?;
    net.block(id, last_config_index(&newest).unwrap_or(0))
}

fn led(net: &Net, id: Id) -> Result<(), Status> {
    (net.peer(id).is_some() || net.is_available(id)).then_some(()).ok_or(Status::ServiceUnavailable)
}

#[async_trait]
impl Node for Callee {
    async fn certificate(&self) -> Answer<Certificate> {
        self.call(|net, id| net.machines[id].certificate.clone()).await
    }

    async fn channels(&self) -> Answer<Vec<String>> {
        let has_channel = self.call(|net, id| net.has_channel(id)).await?;
        Ok(Vec::from_iter(has_channel.then(|| fixture::channel().to_string())))
    }

    async fn join(&self, block: &Block) -> Answer<()> {
        let joined = self.call(|net, id| match net.host(id) {
            _ if net.has_channel(id) || net.machines[id].is_full => false,
            Some(host) => net.world.join_with(host, block.clone()),
            None => net.join_peer(id, block),
        });
        joined.await?.then_some(()).ok_or_else(|| self.rejection(400, "failed to join"))
    }

    async fn config_block(&self, _: &ChannelId) -> Answer<Option<Block>> {
        if self.node.participation.is_some() {
            return self.call(|net, id| net.running(id).and(config_block(net, id))).await;
        }
        self.read(|net, id| led(net, id).map(|()| config_block(net, id))).await
    }

    async fn block(&self, _: &ChannelId, number: u64) -> Answer<Block> {
        self.read(|net, id| led(net, id).and(net.block(id, number).ok_or(Status::NotFound))).await
    }

    async fn header(&self, _: &ChannelId, at: Position) -> Answer<Block> {
        let block =
            self.read(|net, id| net.block(id, number_at(net, id, at)).ok_or(Status::NotFound));
        Ok(Block { data: None, ..block.await? })
    }

    async fn blocks(&self, _: &ChannelId, from: Position) -> Answer<Blocks> {
        let first = self.call(|net, id| number_at(net, id, from)).await?;
        let next = async |(callee, number): (Callee, u64)| loop {
            match callee.read(|net, id| Ok(net.block(id, number))).await.transpose() {
                Some(block) => return Some((block, (callee, number + 1))),
                None => sleep(Duration::from_millis(super::STEP)).await,
            }
        };
        Ok(stream::unfold((self.clone(), first), next).boxed())
    }

    async fn board(
        &self,
        _: &ChannelId,
        request: &board::Request,
        _: Option<usize>,
    ) -> Answer<Option<board::Answer>> {
        let exchanged = self.call(|net, id| {
            let config = net.bundle(id).cloned().ok_or("no such channel")?;
            let is_administrator = net.machines[id].node.msp_id == self.caller;
            let is_reader = net.serves(id, self.caller.as_str()) && request.post.is_empty();
            (is_administrator || is_reader).then_some(()).ok_or("access denied")?;
            let now = net.time();
            let board = &mut net.machines[id].board;
            let refused = board.post(&config, request.post.clone(), now);
            let refusals = refused.iter().map(ToString::to_string).collect();
            Ok(Some(board::Answer { refusals, ..board.read(&config, &request.known, now) }))
        });
        exchanged.await?.map_err(|why: &str| refused(&self.node.address, why))
    }

    async fn led_height(&self, _: &ChannelId) -> Answer<u64> {
        self.read(|net, id| led(net, id).map(|()| net.height(id))).await
    }

    async fn doubt(&self, _: &ChannelId) -> Answer<Option<Doubt>> {
        self.call(|net, id| {
            let standing = net.machines[id].pretence.clone().or_else(|| net.standing(id));
            standing.filter(|_| net.serves(id, self.caller.as_str()))?.doubt
        })
        .await
    }

    async fn broadcast(&self, envelope: &Envelope) -> Answer<()> {
        let node = self.node.address.clone();
        let outcome = self.call(|net, id| net.broadcast(id, envelope)).await?;
        outcome.map_err(|(status, info)| ClientError::Broadcast {
            node,
            status,
            info,
            cause: Cause::Unstated,
        })
    }

    async fn channel(&self, _: &ChannelId) -> Answer<Option<ChannelInfo>> {
        self.call(|net, id| net.info(id)).await
    }

    async fn role_and_term(&self, _: &ChannelId) -> Answer<(u64, u64)> {
        let own = self.call(|net, id| net.engine_standing(id)).await?;
        let own = own.ok_or_else(|| self.rejection(404, "no such channel"))?;
        Ok((own.role as u64, own.term))
    }

    async fn command(&self, _: &ChannelId, command: Command<'_>) -> Answer<()> {
        let command = match command {
            Command::Peers(peers) => {
                chain::Command::Peers(peers.iter().map(|it| it.parse().expect("a peer")).collect())
            }
            Command::Suspend => chain::Command::Suspend,
            Command::Append(block) => chain::Command::Append(block.clone()),
            Command::Resume(Resumption { beside_others, is_loss_accepted }) => {
                chain::Command::Resume(store::Resumption { beside_others, is_loss_accepted })
            }
            Command::Leave => {
                let leave = |net: &mut Net, id| net.host(id).map(|it| net.world.replace_disk(it));
                return self.call(leave).await.map(drop);
            }
        };
        self.obey(command).await
    }

    async fn chain_info(&self, _: &ChannelId) -> Answer<BlockchainInfo> {
        self.read(|net, id| Ok(net.peer(id).ok_or(Status::NotFound)?.info())).await
    }

    async fn config(&self, _: &ChannelId) -> Answer<Config> {
        self.read(|net, id| Ok(net.bundle(id).ok_or(Status::NotFound)?.config().clone())).await
    }

    async fn first_block(&self, _: &ChannelId) -> Answer<u64> {
        self.read(|_, _| Ok(0)).await
    }
}
