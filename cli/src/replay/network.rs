//! The node, channel and blocks of a replay.

use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use weft_base::report;
use weft_client::Peer;
use weft_model::Chaincode;
use weft_types::{BlockNumber, ChannelId, block};

use super::args::ReplayArgs;
use crate::answer::CommandError;
use crate::call::{Reached, Wanted};
use crate::local;
use crate::scratch::{Chain, Source, Start, first_block, in_time};

/// Length of a transaction's id, in hexadecimal digits.
const TX_ID_DIGITS: usize = 64;

/// The transactions of a chaincode, as a node has them.
pub(super) struct History {
    pub source: Source,
    pub chain: Chain,
    pub start: Option<Start>,
    pub channel: ChannelId,
    pub chaincode: String,
    /// The organization of the user who asks, which contracts take for their peer's.
    pub msp_id: Option<String>,
    pub manifest: Option<LocalContracts>,
    /// Keeps a way into a cluster open.
    _reached: Option<Reached>,
}

/// What the manifest of a network on this machine says about the channel's contracts.
pub(super) struct LocalContracts {
    pub chaincodes: Vec<Chaincode>,
    /// The directory to which its paths are relative.
    pub directory: PathBuf,
    /// The network's own directory, which is never packed.
    pub network: PathBuf,
}

impl History {
    pub(super) async fn find(
        args: &ReplayArgs,
        local_network: Option<&Path>,
        reach: impl AsyncFnOnce(&Wanted) -> Result<Reached, CommandError>,
    ) -> Result<Self, CommandError> {
        if args.data.is_some() || args.peer.has_profile() {
            return Self::of_named_node(args).await;
        }
        let wanted = Wanted {
            org: args.peer.org.clone(),
            channel: args.channel.clone(),
            chaincode: args.chaincode.clone(),
            needs_chaincode: true,
            any_member: true,
            ..Wanted::default()
        };
        let reached = reach(&wanted).await?;
        let source = Source::Running(reached.peer());
        let chain = source.chain(&reached.channel).await;
        let chain = chain.map_err(|error| (reached.explain)(report(&*error)))?;
        let manifest = local_network.map(|network| LocalContracts::read(network, &reached.channel));
        Ok(Self {
            source,
            chain,
            start: start(args, &reached.channel)?,
            channel: reached.channel.clone(),
            chaincode: reached.chaincode.clone(),
            msp_id: Some(reached.signer.msp_id().to_string()),
            manifest: manifest.transpose()?,
            _reached: Some(reached),
        })
    }

    async fn of_named_node(args: &ReplayArgs) -> Result<Self, CommandError> {
        let chaincode = args.chaincode.clone().ok_or("name the contract with --chaincode")?;
        let mut msp_id = None;
        let source = match &args.data {
            Some(directory) => Source::of_files(directory)?,
            None => {
                let (connection, signer) = args.peer.connect()?;
                msp_id = Some(signer.msp_id().to_string());
                Source::Running(Peer::new(connection, signer))
            }
        };
        if matches!(source, Source::OrdererFiles(_)) {
            return Err("an orderer's blocks have no validation codes; name a peer's files".into());
        }
        let channels = source.choose_channels(args.channel.as_slice()).await?;
        let [channel] = &channels[..] else {
            let names = Vec::from_iter(channels.iter().map(ChannelId::as_str));
            return Err(format!("name the channel with --channel: {}", names.join(", ")).into());
        };
        Ok(Self {
            chain: source.chain(channel).await?,
            source,
            start: start(args, channel)?,
            channel: channel.clone(),
            chaincode,
            msp_id,
            manifest: None,
            _reached: None,
        })
    }

    /// The blocks that the arguments choose. The node has them, and all that lead up to them.
    pub(super) async fn choose_blocks(
        &self,
        args: &ReplayArgs,
    ) -> Result<RangeInclusive<BlockNumber>, CommandError> {
        let available = self.chain.blocks();
        let needed = first_block(self.start.as_ref());
        if needed < available.start {
            let text = format!(
                "the peer's first block is {}; pass a snapshot that reaches up to it as --snapshot, \
                 or read another peer",
                available.start
            );
            return Err(text.into());
        }
        let newest = available.end.saturating_sub(1);
        let mut asked = args.blocks.unwrap_or_default();
        if let Some(tx_id) = &args.tx {
            asked.first = Some(self.block_of(tx_id).await?);
            asked.last = asked.first;
        }
        let first = asked.first.unwrap_or(needed);
        if first < needed {
            return Err(format!("the snapshot is after block {first}; pass an earlier one").into());
        }
        // Block 0 has no transaction of a contract.
        let first = first.max(1);
        if asked.last.is_none()
            && matches!(&self.chain, Chain::Files(files) if files.torn_bytes > 0)
        {
            let text = format!(
                "the files end in bytes that are no whole block, so blocks may be missing; copy them \
                 again from the stopped peer, or replay the whole ones with --blocks {first}..{newest}"
            );
            return Err(text.into());
        }
        let last = asked.last.unwrap_or(newest);
        if first.max(last) > newest {
            let missing = first.max(last);
            return Err(format!("there is no block {missing}: the newest is {newest}").into());
        }
        if last < first {
            return Err(format!("the first block that can be replayed is {first}").into());
        }
        Ok(first..=last)
    }

    async fn block_of(&self, tx_id: &str) -> Result<BlockNumber, CommandError> {
        let Source::Running(peer) = &self.source else {
            return Err(
                "only a running peer finds a transaction; name its block with --blocks".into()
            );
        };
        let found = in_time(peer.block_of(&self.channel, tx_id)).await.map_err(|error| {
            let advice = if tx_id.len() < TX_ID_DIGITS { "; give its whole id" } else { "" };
            format!("failed to find the transaction {tx_id:?}: {}{advice}", report(&*error))
        })?;
        Ok(block::header(&found)?.number)
    }
}

impl LocalContracts {
    fn read(network: &Path, channel: &ChannelId) -> Result<Self, CommandError> {
        let (layout, state, manifest) = local::network(network)?;
        let own = manifest.channels.into_iter().filter(|one| one.id == *channel);
        Ok(Self {
            chaincodes: own.flat_map(|channel| channel.chaincodes).collect(),
            directory: state.manifest_folder,
            network: layout.root().to_owned(),
        })
    }
}

fn start(args: &ReplayArgs, channel: &ChannelId) -> Result<Option<Start>, CommandError> {
    let starts = Start::of_snapshots(args.snapshot.as_slice(), std::slice::from_ref(channel))?;
    Ok(starts.into_values().next())
}
