//! `weft-node chain`: reads or continues one chain of an orderer that does not run. `weft up` needs
//! that for a copy of a ledger, because an orderer votes as soon as it starts.
//!
//! Blocks travel on the standard streams, each behind its length as a varint.

use std::io::{self, BufRead, BufWriter, Read, Write};
use std::path::PathBuf;

use anyhow::{Context, bail, ensure};
use bytes::Bytes;
use clap::{Args, Subcommand};
use prost::Message as _;
use weft_channels::{Opened, Stores as _};
use weft_ledger::kv::Durability;
use weft_ledger::kv::column::ORDERER_COLUMNS;
use weft_ordering::store::{ChainStore, Resumption};
use weft_protos::common::Block;
use weft_settings::Storage;
use weft_types::ChannelId;

use crate::sizing::Resources;
use crate::stores::{self, CHANNELS, RocksStores};

/// The longest varint.
const LENGTH_BYTES: usize = 10;

/// The arguments of `chain`.
#[derive(Args)]
pub struct ChainArgs {
    /// The orderer's data directory.
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,
    /// The channel.
    #[arg(long)]
    channel: String,
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    /// Write the newest config block and the newest block; nothing if the chain has no block.
    End,
    /// Write one block.
    Block {
        /// Its number.
        number: u64,
    },
    /// Write the blocks from one on.
    Blocks {
        /// The number of the first.
        from: u64,
    },
    /// Append those blocks of the input that the chain lacks, and discard the consensus log. A chain that
    /// still lacks an offered block stays suspended, unless that is given up.
    Resume {
        /// Other consenters keep their logs.
        #[arg(long)]
        beside_others: bool,
        /// A person has given up the blocks that may follow these.
        #[arg(long = "accept-loss")]
        is_loss_accepted: bool,
        /// That person has given up unknown members' blocks too, and so an offered block.
        #[arg(long = "give-up-offered", requires = "is_loss_accepted")]
        is_offer_given_up: bool,
    },
    /// Append those blocks too, and have the orderer take no part in consensus until it is resumed.
    Suspend,
}

/// Takes the action.
pub async fn run(args: ChainArgs) -> anyhow::Result<()> {
    tokio::task::spawn_blocking(move || act(&args)).await?
}

fn act(args: &ChainArgs) -> anyhow::Result<()> {
    let store = open(args)?;
    let mut output = BufWriter::new(io::stdout().lock());
    match args.action {
        Action::End => {
            for block in [store.last_config_block()?, store.newest()?].into_iter().flatten() {
                output.write_all(&block.encode_length_delimited_to_vec())?;
            }
        }
        Action::Block { number } => write_block(&store, number, &mut output)?,
        Action::Blocks { from } => {
            for number in from..store.height() {
                write_block(&store, number, &mut output)?;
            }
        }
        Action::Resume { beside_others, is_loss_accepted, is_offer_given_up } => {
            append_input(&store)?;
            resume(&store, Resumption { beside_others, is_loss_accepted }, is_offer_given_up)?;
        }
        Action::Suspend => {
            append_input(&store)?;
            store.suspend(store.offered()?.as_ref())?;
        }
    }
    Ok(output.flush()?)
}

fn resume(store: &ChainStore, how: Resumption, is_offer_given_up: bool) -> anyhow::Result<()> {
    Ok(match store.offered()?.filter(|_| !is_offer_given_up) {
        Some(offered) => store.suspend(Some(&offered)),
        None => store.set_restored(how),
    }?)
}

fn append_input(store: &ChainStore) -> anyhow::Result<()> {
    let mut input = io::stdin().lock();
    while let Some(block) = read_block(&mut input)? {
        if weft_types::block::header(&block)?.number >= store.height() {
            store.append(block, Durability::Buffered)?;
        }
    }
    Ok(())
}

fn open(args: &ChainArgs) -> anyhow::Result<ChainStore> {
    let channel = ChannelId::new(&args.channel)?;
    // Opening would create it.
    let directory = args.data_dir.join(CHANNELS).join(channel.as_str());
    ensure!(directory.is_dir(), "there is no ledger in {}", directory.display());
    let options = stores::options(&Storage::default(), Resources::SMALL);
    let stores = RocksStores::new(&args.data_dir, ORDERER_COLUMNS, options);
    let Opened::Found(store) = stores.open(&channel)? else {
        bail!("the ledger in {} is of a join that did not finish", directory.display());
    };
    Ok(ChainStore::open(store)?)
}

fn write_block(store: &ChainStore, number: u64, output: &mut impl Write) -> anyhow::Result<()> {
    ensure!(number < store.height(), "the chain has only {} blocks", store.height());
    let block = store.block(number)?.with_context(|| format!("block {number} is pruned"))?;
    Ok(output.write_all(&block.encode_length_delimited_to_vec())?)
}

/// The next block of a stream; `None` at its end.
pub fn read_block(input: &mut impl BufRead) -> anyhow::Result<Option<Block>> {
    let mut prefix = Vec::new();
    for byte in Read::by_ref(input).bytes().take(LENGTH_BYTES) {
        let byte = byte?;
        prefix.push(byte);
        if byte < 0x80 {
            break;
        }
    }
    if prefix.is_empty() {
        return Ok(None);
    }
    let length = prost::decode_length_delimiter(prefix.as_slice())?;
    let mut encoded = Vec::new();
    Read::by_ref(input).take(length as u64).read_to_end(&mut encoded)?;
    ensure!(encoded.len() == length, "the input breaks off");
    Ok(Some(Block::decode(Bytes::from(encoded))?))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use weft_ledger::kv::memory::MemoryKv;
    use weft_protos::common::BlockHeader;

    use super::*;

    #[test]
    fn a_loss_at_a_known_member_does_not_give_up_an_offered_block() {
        let store = ChainStore::open(Arc::new(MemoryKv::new())).unwrap();
        let offered = BlockHeader { number: 1, ..BlockHeader::default() };
        store.suspend(Some(&offered)).unwrap();
        let how = Resumption { is_loss_accepted: true, ..Resumption::default() };
        resume(&store, how, false).unwrap();
        assert_eq!(store.offered().unwrap(), Some(offered));
        resume(&store, how, true).unwrap();
        assert!(!store.is_suspended().unwrap());
    }
}
