//! Verified blocks from other orderers: each continues the chain and has the signatures that the
//! configuration before it requires, and a config block follows that configuration.
//!
//! The genesis block has no signatures. The one that most consenters show is trusted until the chain
//! reaches the join block, whose hash then confirms it.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use futures::stream::{self, BoxStream, StreamExt as _, TryStreamExt as _};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};
use tonic::Streaming;
use tonic::transport::Channel as Transport;
use tracing::{debug, info, warn};
use weft_config::Bundle;
use weft_ordering::pull::{
    Ahead, ChainEnd, Fork, Next, Pull, Pulled, RefusedBlock, Source, sources, sources_after,
};
use weft_protos::common::{Block, Status};
use weft_protos::orderer::DeliverResponse;
use weft_protos::orderer::atomic_broadcast_client::AtomicBroadcastClient;
use weft_protos::orderer::deliver_response::Type;
use weft_protos::orderer::seek_info::{SeekBehavior, SeekErrorResponse};
use weft_rpc::clock::now;
use weft_rpc::connect::{ConnectError, Endpoint, EndpointTls, Inflow, Roots};
use weft_types::block;
use weft_types::seek::{Position, Seek};
use weft_types::{BlockNumber, ChannelId, SignError};

use crate::context::{Context, nonce};

/// Why no block comes from a source.
#[derive(Debug, thiserror::Error)]
pub enum PullError {
    /// It cannot be reached.
    #[error("failed to connect: {0}")]
    Connect(#[source] ConnectError),
    /// The call failed.
    #[error("failed to ask for blocks: {0}")]
    Call(#[source] Box<tonic::Status>),
    /// The request cannot be signed.
    #[error("failed to sign a request for blocks: {0}")]
    Sign(#[source] SignError),
    /// It answered with a status.
    #[error("failed to get blocks: the other side says {0:?}")]
    Status(Status),
    /// It sent no block in time.
    #[error("failed to get blocks: none arrived in {} ms", .0.as_millis())]
    Stalled(Duration),
    /// The stream ended.
    #[error("failed to get blocks: the stream ended")]
    Ended,
    /// Its block is refused.
    #[error("{0}")]
    Refused(#[source] RefusedBlock),
}

/// Time to ask the other orderers of a new channel for the next block, which takes four round trips.
const PROBE: Duration = Duration::from_secs(2);
/// Blocks that may wait for the store.
const AHEAD: usize = 8;

/// Fetches blocks until it is dropped or has them all.
pub struct Puller {
    blocks: mpsc::Receiver<Result<Pulled, Fork>>,
    task: JoinHandle<()>,
    /// The number of blocks after which it ends.
    pub until: Option<BlockNumber>,
}

impl Drop for Puller {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Puller {
    /// Starts behind `from`, up to a height of `until` or without end. `trusted` names the sources
    /// as long as there is no genesis block.
    pub fn start(
        context: Arc<Context>,
        channel: ChannelId,
        from: ChainEnd,
        until: Option<BlockNumber>,
        trusted: Bundle,
    ) -> Self {
        let (sender, blocks) = mpsc::channel(AHEAD);
        let runtime = context.runtime.clone();
        let own = context.settings.external_address.clone();
        let pull = Pull::new(channel, own, from, until, trusted);
        let work = Work { context, pull, sender };
        Self { blocks, task: runtime.spawn(work.run()), until }
    }

    /// The next block, or the fork that ends them; `None` after that or the last one.
    pub async fn next(&mut self) -> Option<Result<Pulled, Fork>> {
        self.blocks.recv().await
    }

    /// The next block, if it has already arrived.
    pub fn try_next(&mut self) -> Option<Result<Pulled, Fork>> {
        self.blocks.try_recv().ok()
    }
}

struct Work {
    context: Arc<Context>,
    pull: Pull,
    sender: mpsc::Sender<Result<Pulled, Fork>>,
}

/// Why a source is not used any more.
enum Left {
    /// All blocks are fetched.
    Done,
    /// The source failed.
    Failed(PullError),
}

impl Work {
    async fn run(mut self) {
        if self.pull.height() == 0
            && let Some(genesis) = self.compare_genesis().await
            && self.sender.send(Ok(genesis)).await.is_err()
        {
            return;
        }
        let mut quiet = false;
        loop {
            self.pull.set_later(self.context.later.sources(self.pull.channel()));
            match self.pull.next_step() {
                Next::Done => return,
                Next::Forked(fork) => return self.sender.send(Err(fork)).await.unwrap_or(()),
                Next::Ask(source) => match self.pull(&source).await {
                    Left::Done => return,
                    Left::Failed(error) => self.log(&source, &error),
                },
                Next::Rest { grew } => {
                    if !grew && !quiet {
                        let (channel, height) = (self.pull.channel(), self.pull.height());
                        info!(%channel, height, "no orderer has more blocks");
                    }
                    quiet = !grew;
                    sleep(self.context.settings.cluster.replication.retry_interval).await;
                }
            }
        }
    }

    /// `None` if no consenter answers; the first source with a genesis block counts then.
    async fn compare_genesis(&mut self) -> Option<Pulled> {
        let limit = self.context.settings.cluster.replication.pull_timeout;
        let consenters = self.pull.consenters();
        let mut asked = Vec::new();
        for source in &consenters {
            let copy = one(&self.context, self.pull.bundle(), source, Position::Block(0));
            asked.push(timeout(limit, copy));
        }
        let copies: Vec<Block> = join_all(asked).await.into_iter().flatten().flatten().collect();
        self.pull.take_genesis(&copies)
    }

    fn log(&self, source: &Source, error: &PullError) {
        let (channel, address) = (self.pull.channel(), &source.address);
        debug!(%channel, address, %error, "got no more blocks");
        if matches!(error, PullError::Refused(_)) {
            warn!(%channel, address, %error, "refused a block");
        }
    }

    async fn pull(&mut self, source: &Source) -> Left {
        let behavior = match self.pull.waits_at(source) {
            true => SeekBehavior::BlockUntilReady,
            false => SeekBehavior::FailIfNotReady,
        };
        let (mut blocks, mut inflow) = match self.open(source, behavior).await {
            Ok(opened) => opened,
            Err(error) => return Left::Failed(error),
        };
        while self.pull.wants_more() {
            let block = self.receive(&mut blocks, &mut inflow).await;
            let pulled =
                match block.and_then(|block| self.pull.take(block).map_err(PullError::Refused)) {
                    Ok(pulled) => pulled,
                    Err(error) => return Left::Failed(error),
                };
            if self.sender.send(Ok(pulled)).await.is_err() {
                return Left::Done;
            }
        }
        Left::Done
    }

    async fn open(
        &self,
        source: &Source,
        behavior: SeekBehavior,
    ) -> Result<(Streaming<DeliverResponse>, Inflow), PullError> {
        let stop = self.pull.until().map_or(u64::MAX, |until| until.saturating_sub(1));
        let (start, stop) = (Position::Block(self.pull.height()), Position::Block(stop));
        let mut seek = Seek::range(start, stop, behavior);
        seek.error_response = SeekErrorResponse::BestEffort;
        let opening = async {
            let endpoint = endpoint_of(source);
            let connected = self.context.pool.connector().connect_for_blocks(&endpoint).await;
            let (transport, inflow) = connected.map_err(PullError::Connect)?;
            Ok((request(&self.context, self.pull.channel(), transport, seek).await?, inflow))
        };
        let limit = self.context.settings.cluster.replication.pull_timeout;
        timeout(limit, opening).await.map_err(|_| PullError::Stalled(limit))?
    }

    /// A followed chain may be idle for long. Another source is tried nevertheless, as this one may
    /// withhold blocks.
    async fn receive(
        &self,
        blocks: &mut Streaming<DeliverResponse>,
        inflow: &mut Inflow,
    ) -> Result<Block, PullError> {
        let replication = &self.context.settings.cluster.replication;
        let limit = match self.pull.until() {
            Some(_) => replication.pull_timeout,
            None => replication.refresh_interval.max(replication.pull_timeout),
        };
        let next = tokio::select! {
            biased;
            next = blocks.message() => next,
            () = inflow.stalled(limit) => return Err(PullError::Stalled(limit)),
        };
        block_of(next.map_err(|status| PullError::Call(Box::new(status)))?)
    }
}

fn block_of(response: Option<DeliverResponse>) -> Result<Block, PullError> {
    match response.and_then(|response| response.r#type) {
        Some(Type::Block(block)) => Ok(block),
        Some(Type::Status(status)) => {
            Err(PullError::Status(Status::try_from(status).unwrap_or(Status::Unknown)))
        }
        None => Err(PullError::Ended),
    }
}

fn endpoint_of(source: &Source) -> Endpoint {
    let tls = EndpointTls { roots: Roots::Of(source.owners.clone()), ..EndpointTls::default() };
    Endpoint { address: source.address.clone(), tls: Some(tls) }
}

async fn open(
    context: &Context,
    bundle: &Bundle,
    source: &Source,
    seek: Seek,
) -> Result<Streaming<DeliverResponse>, PullError> {
    let transport = context.pool.get(&endpoint_of(source)).map_err(PullError::Connect)?;
    request(context, bundle.channel_id(), transport, seek).await
}

async fn request(
    context: &Context,
    channel: &ChannelId,
    transport: Transport,
    seek: Seek,
) -> Result<Streaming<DeliverResponse>, PullError> {
    let requests = signed(context, channel, seek).map_err(PullError::Sign)?;
    let mut client = client(transport, context.settings.limits.max_message_bytes);
    let failed = |status| PullError::Call(Box::new(status));
    Ok(client.deliver(requests).await.map_err(failed)?.into_inner())
}

/// A request for blocks in this orderer's name.
pub(crate) fn signed(
    context: &Context,
    channel: &ChannelId,
    seek: Seek,
) -> Result<Open, SignError> {
    let binding = context.tls.identity().map(|identity| identity.leaf_sha256());
    let binding = binding.map(|hash| Bytes::copy_from_slice(&hash)).unwrap_or_default();
    let signer = context.identity.current();
    seek.sign(channel, &*signer, now(), nonce()?, binding).map(|request| Open(Some(request)))
}

/// One request on a stream that stays open: the server would take its end for the end of the call.
pub(crate) struct Open(Option<weft_protos::common::Envelope>);

impl futures::Stream for Open {
    type Item = weft_protos::common::Envelope;

    fn poll_next(
        mut self: std::pin::Pin<&mut Self>,
        _: &mut std::task::Context<'_>,
    ) -> std::task::Poll<Option<Self::Item>> {
        match self.0.take() {
            Some(request) => std::task::Poll::Ready(Some(request)),
            None => std::task::Poll::Pending,
        }
    }
}

fn client(transport: Transport, limit: usize) -> AtomicBroadcastClient<Transport> {
    AtomicBroadcastClient::new(transport)
        .max_decoding_message_size(limit)
        .max_encoding_message_size(limit)
}

/// One block that a source has, unverified.
async fn one(
    context: &Context,
    bundle: &Bundle,
    source: &Source,
    at: Position,
) -> Result<Block, PullError> {
    let mut seek = Seek::one(at);
    seek.error_response = SeekErrorResponse::BestEffort;
    let mut blocks = open(context, bundle, source, seek).await?;
    let next = blocks.message().await.map_err(|status| PullError::Call(Box::new(status)))?;
    block_of(next)
}

/// Blocks of one source, unverified. It is asked when the stream is first polled.
pub type BlockStream = BoxStream<'static, Result<Block, PullError>>;

/// The address of each other orderer, with its copy of these blocks.
pub(crate) fn copies(
    context: &Arc<Context>,
    bundle: &Bundle,
    numbers: &Range<BlockNumber>,
) -> Vec<(String, BlockStream)> {
    let seek = Seek::stored(numbers);
    let copy_at = |source: Source| {
        let address = source.address.clone();
        let context = Arc::clone(context);
        let bundle = bundle.clone();
        let opening = async move { open(&context, &bundle, &source, seek).await };
        (address, stream::once(opening).map_ok(blocks_of).try_flatten().boxed())
    };
    sources(&context.settings.external_address, bundle).into_iter().map(copy_at).collect()
}

fn blocks_of(responses: Streaming<DeliverResponse>) -> BlockStream {
    let responses = responses.map_err(|status| PullError::Call(Box::new(status)));
    responses.map(|response| block_of(Some(response?))).boxed()
}

/// The other orderers of a config, after those of later ones.
fn all_sources(context: &Context, bundle: &Bundle) -> Vec<Source> {
    let later = context.later.sources(bundle.channel_id());
    sources_after(&later, &context.settings.external_address, bundle)
}

/// Whether any other orderer has a valid block behind `from`.
pub async fn is_behind(
    context: Arc<Context>,
    channel: ChannelId,
    from: ChainEnd,
    trusted: Bundle,
) -> bool {
    let (own, next) = (&context.settings.external_address, Position::Block(from.height));
    let probes = all_sources(&context, &trusted).into_iter().map(|source| {
        let (channel, from, trusted) = (channel.clone(), from.clone(), trusted.clone());
        let (context, mut pull) = (&context, Pull::new(channel, own.clone(), from, None, trusted));
        async move {
            let asked = timeout(PROBE, one(context, pull.bundle(), &source, next)).await;
            asked.ok().and_then(Result::ok).is_some_and(|block| pull.take(block).is_ok())
        }
    });
    join_all(probes).await.contains(&true)
}

/// Number of the newest block that a source says it has.
async fn newest(
    context: &Context,
    bundle: &Bundle,
    source: &Source,
) -> Result<BlockNumber, PullError> {
    let block = one(context, bundle, source, Position::Newest).await?;
    block::header(&block)
        .map(|header| header.number)
        .map_err(|error| PullError::Refused(RefusedBlock::Link(error)))
}

/// The newest block that any orderer has behind `from`, with a verified chain up to it; `None` if
/// there is none.
pub async fn look_ahead(
    context: Arc<Context>,
    channel: ChannelId,
    from: ChainEnd,
    trusted: Bundle,
) -> Option<Ahead> {
    let limit = context.settings.cluster.replication.pull_timeout;
    let mut height = 0;
    for source in all_sources(&context, &trusted) {
        let asked = timeout(limit, newest(&context, &trusted, &source)).await;
        let number = asked.ok().and_then(Result::ok);
        height = height.max(number.map_or(0, |number| number.saturating_add(1)));
    }
    if height <= from.height {
        return None;
    }
    let mut bundle = from.bundle.clone().unwrap_or_else(|| trusted.clone());
    let mut puller = Puller::start(Arc::clone(&context), channel, from, Some(height), trusted);
    let mut last = None;
    while let Ok(Some(Ok(pulled))) = timeout(limit * 2, puller.next()).await {
        last = Some(pulled.block);
        if let Some(next) = pulled.next {
            // The next source may be an orderer that this config has added.
            context.later.learn(&next);
            bundle = next;
        }
    }
    last.map(|newest| Ahead { newest, bundle })
}
