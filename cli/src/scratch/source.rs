//! The node whose blocks are read: a running peer, or the files of a stopped node.

use std::fs;
use std::io::ErrorKind;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::Bytes;
use prometheus::IntGauge;
use weft_base::{Backoff, report};
use weft_client::{Blocks, ClientError, Peer, Position};
use weft_config::block::config_from_block;
use weft_protos::common::{Block, Config};
use weft_types::block::metadata;
use weft_types::{BlockNumber, ChannelId};

use super::block_files::{BlockFiles, BlockReader};
use crate::answer::{CommandError, load};

/// Below a peer's `peer.fileSystemPath`.
const PEER_CHAINS: &str = "ledgersData/chains/chains";
const PEER_PACKAGES: &str = "lifecycle/chaincodes";
/// Below an orderer's `FileLedger.Location`.
const ORDERER_CHAINS: &str = "chains";

/// Longer than a node waits for its archive.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(90);
const RECONNECT: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(10));
/// The failures in a row at which a reader that does not follow gives up.
const MAX_FAILURES: u32 = 4;

pub(crate) enum Source {
    Running(Peer),
    /// The directory `peer.fileSystemPath`.
    PeerFiles(PathBuf),
    /// The directory `FileLedger.Location`.
    OrdererFiles(PathBuf),
}

/// A node's blocks of one channel.
pub(crate) enum Chain {
    Running { peer: Peer, channel: ChannelId, blocks: Range<BlockNumber> },
    Files(BlockFiles),
}

/// Blocks in their order.
pub(crate) enum BlockStream {
    Delivered(Box<Delivery>),
    Read(BlockReader),
}

/// A peer's blocks, over as many connections as it takes.
pub(crate) struct Delivery {
    peer: Peer,
    channel: ChannelId,
    next: BlockNumber,
    stream: Option<Blocks>,
    /// If it waits for new blocks, and for the peer, without end: shows whether the peer delivers.
    following: Option<IntGauge>,
}

impl Source {
    /// The files in a directory. Fabric's images have both kinds below `/var/hyperledger/production`.
    pub(crate) fn of_files(directory: &Path) -> Result<Self, CommandError> {
        let directory = fs::canonicalize(directory)
            .map_err(|error| format!("failed to read {}: {error}", directory.display()))?;
        let peers = directory.ancestors().take(2).find(|root| root.join(PEER_CHAINS).is_dir());
        let orderers = [directory.clone(), directory.join("orderer")];
        let orderers = orderers.into_iter().find(|root| root.join(ORDERER_CHAINS).is_dir());
        let found = peers.map(|root| Self::PeerFiles(root.to_owned()));
        found.or(orderers.map(Self::OrdererFiles)).ok_or_else(|| {
            let expected =
                "a Fabric peer's peer.fileSystemPath, or an orderer's FileLedger.Location";
            format!("{} has no ledgers; --data takes {expected}", directory.display()).into()
        })
    }

    pub(crate) fn name(&self) -> String {
        match self {
            Self::Running(peer) => format!("the peer {}", peer.address()),
            Self::PeerFiles(root) => format!("a peer's files in {}", root.display()),
            Self::OrdererFiles(root) => format!("an orderer's files in {}", root.display()),
        }
    }

    /// The named channels, or all of the node's. There is at least one.
    pub(crate) async fn choose_channels(
        &self,
        named: &[String],
    ) -> Result<Vec<ChannelId>, CommandError> {
        let mut channels =
            named.iter().map(|name| ChannelId::new(name)).collect::<Result<Vec<_>, _>>()?;
        channels.sort();
        channels.dedup();
        if channels.is_empty() {
            channels = self.channels().await?;
        }
        match channels.is_empty() {
            true => Err(format!("{} has no channel", self.name()).into()),
            false => Ok(channels),
        }
    }

    async fn channels(&self) -> Result<Vec<ChannelId>, CommandError> {
        let names = match self {
            Self::Running(peer) => in_time(peer.channels()).await?,
            Self::PeerFiles(root) => file_names(&root.join(PEER_CHAINS))?,
            Self::OrdererFiles(root) => file_names(&root.join(ORDERER_CHAINS))?,
        };
        let mut channels: Vec<_> =
            names.iter().filter_map(|name| ChannelId::new(name).ok()).collect();
        channels.sort();
        Ok(channels)
    }

    pub(crate) async fn chain(&self, channel: &ChannelId) -> Result<Chain, CommandError> {
        let chains = match self {
            Self::Running(peer) => {
                let info = in_time(peer.chain_info(channel)).await?;
                let first = match info.bootstrapping_snapshot_info {
                    Some(snapshot) => snapshot.last_block_in_snapshot.saturating_add(1),
                    None => in_time(peer.first_block(channel)).await?,
                };
                let blocks = first..info.height;
                return Ok(Chain::Running { peer: peer.clone(), channel: channel.clone(), blocks });
            }
            Self::PeerFiles(root) => root.join(PEER_CHAINS),
            Self::OrdererFiles(root) => root.join(ORDERER_CHAINS),
        };
        Ok(Chain::Files(BlockFiles::open(&chains.join(channel.as_str()))?))
    }

    /// The names of the installed packages.
    pub(crate) async fn packages(&self) -> Result<Vec<String>, CommandError> {
        let mut names = match self {
            Self::Running(peer) => in_time(peer.installed()).await?,
            Self::PeerFiles(root) => {
                let mut names = file_names(&root.join(PEER_PACKAGES))?;
                names.retain(|name| name.ends_with(".tar.gz") && !name.starts_with("._"));
                names
            }
            Self::OrdererFiles(_) => Vec::new(),
        };
        names.sort();
        Ok(names)
    }

    pub(crate) async fn package(&self, name: &str) -> Result<Bytes, CommandError> {
        match self {
            Self::Running(peer) => in_time(peer.installed_package(name)).await,
            Self::PeerFiles(root) | Self::OrdererFiles(root) => {
                Ok(load(&root.join(PEER_PACKAGES).join(name))?.into())
            }
        }
    }
}

impl Chain {
    /// The numbers of the blocks that the node had when it was asked.
    pub(crate) fn blocks(&self) -> Range<BlockNumber> {
        match self {
            Self::Running { blocks, .. } => blocks.clone(),
            Self::Files(files) => files.first().unwrap_or(0)..files.height,
        }
    }

    /// The newest config.
    pub(crate) async fn config(&self) -> Result<Config, CommandError> {
        match self {
            Self::Running { peer, channel, .. } => in_time(peer.config(channel)).await,
            Self::Files(files) => {
                let newest = files.read_from(files.height.saturating_sub(1))?.next_block()?;
                let number = if files.height == 1 { 0 } else { metadata::last_config(&newest)? };
                Ok(config_from_block(&files.read_from(number)?.next_block()?)?.1)
            }
        }
    }

    /// The blocks from one on. With `following` it waits for new ones, and shows there whether a peer
    /// delivers them.
    pub(crate) fn read_from(
        &self,
        next: BlockNumber,
        following: Option<IntGauge>,
    ) -> Result<BlockStream, CommandError> {
        Ok(match self {
            Self::Running { peer, channel, .. } => BlockStream::Delivered(Box::new(Delivery {
                peer: peer.clone(),
                channel: channel.clone(),
                next,
                stream: None,
                following,
            })),
            Self::Files(files) => BlockStream::Read(files.read_from(next)?),
        })
    }
}

impl BlockStream {
    pub(crate) async fn next(&mut self) -> Result<Block, CommandError> {
        match self {
            Self::Delivered(delivery) => delivery.next().await,
            Self::Read(reader) => Ok(reader.next_block()?),
        }
    }
}

impl Delivery {
    async fn next(&mut self) -> Result<Block, CommandError> {
        let follows = self.following.is_some();
        let mut failures = 0;
        loop {
            let received = match follows {
                true => self.receive().await.map_err(CommandError::from),
                false => in_time(self.receive()).await,
            };
            let Err(error) = &received else { return received };
            self.stream = None;
            self.following.iter().for_each(|connected| connected.set(0));
            failures += 1;
            if !follows && failures == MAX_FAILURES {
                return received;
            }
            if failures == 1 {
                eprintln!("{}: {}; trying again", self.channel, report(&**error));
            }
            tokio::time::sleep(RECONNECT.delay(failures)).await;
        }
    }

    async fn receive(&mut self) -> Result<Block, ClientError> {
        let stream = match &mut self.stream {
            Some(stream) => stream,
            None => {
                // A peer sends nothing before its first block, not even the sign of an open stream.
                self.peer.chain_info(&self.channel).await?;
                self.following.iter().for_each(|connected| connected.set(1));
                self.stream
                    .insert(self.peer.blocks(&self.channel, Position::Block(self.next)).await?)
            }
        };
        let block = stream.next().await?;
        self.next = self.next.saturating_add(1);
        Ok(block)
    }
}

pub(crate) async fn in_time<T>(
    call: impl Future<Output = Result<T, ClientError>>,
) -> Result<T, CommandError> {
    let late = |_| format!("the peer gave no answer in {} s", ANSWER_TIMEOUT.as_secs());
    Ok(tokio::time::timeout(ANSWER_TIMEOUT, call).await.map_err(late)??)
}

/// A directory that does not exist has none.
fn file_names(directory: &Path) -> Result<Vec<String>, CommandError> {
    let failed = |error| format!("failed to read {}: {error}", directory.display());
    let entries = match fs::read_dir(directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.map_err(failed)?,
    };
    let names = entries.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()));
    Ok(names.collect::<Result<_, std::io::Error>>().map_err(failed)?)
}
