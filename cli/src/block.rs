//! `weft block` and `weft tx`: a block or a transaction in words, from a peer or from a file.

use std::convert::Infallible;
use std::fmt::Display;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use clap::Args;
use serde::Serialize;
use weft_client::inspect;
use weft_model::text::report;

use crate::answer::{CommandError, Output, patiently, put};
use crate::call::{Reached, Wanted};
use crate::channel::AskArgs;

/// Arguments of `block`.
#[derive(Debug, Args)]
pub struct BlockArgs {
    /// Which block: its number, `newest` or `oldest`; or a file that holds one, `-` for the standard
    /// input.
    #[arg(value_name = "NUMBER|FILE", default_value = "newest")]
    block: BlockSource,
    /// Channel. When absent, the only one.
    #[arg(long, value_name = "ID")]
    channel: Option<String>,
    /// Who asks.
    #[command(flatten)]
    ask: AskArgs,
}

/// Arguments of `tx`.
#[derive(Debug, Args)]
pub struct TxArgs {
    /// Id of a committed transaction; or a file that holds an envelope, `-` for the standard input.
    #[arg(value_name = "ID|FILE", required = true)]
    transaction: Option<TxSource>,
    /// Channel. When absent, the only one.
    #[arg(long, value_name = "ID")]
    channel: Option<String>,
    /// Who asks.
    #[command(flatten)]
    ask: AskArgs,
}

/// Where a block is.
#[derive(Clone, Debug, PartialEq, Eq)]
enum BlockSource {
    /// At a peer, which takes the largest number for the newest block.
    Number(u64),
    /// The first of the blocks that a peer serves without a gap.
    Oldest,
    File(PathBuf),
}

impl FromStr for BlockSource {
    type Err = Infallible;

    fn from_str(text: &str) -> Result<Self, Infallible> {
        Ok(match text {
            "newest" => BlockSource::Number(u64::MAX),
            "oldest" => BlockSource::Oldest,
            _ => text.parse().map_or_else(|_| BlockSource::File(text.into()), BlockSource::Number),
        })
    }
}

/// Where a transaction is.
#[derive(Clone, Debug, PartialEq, Eq)]
enum TxSource {
    Id(String),
    File(PathBuf),
}

impl FromStr for TxSource {
    type Err = Infallible;

    fn from_str(text: &str) -> Result<Self, Infallible> {
        let is_id = text.len() == 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        Ok(match is_id {
            true => TxSource::Id(text.to_ascii_lowercase()),
            false => TxSource::File(text.into()),
        })
    }
}

/// Prints a block. `reach` finds the peer and the identity; a file needs neither.
///
/// # Errors
/// Those of `reach`, why the peer does not answer, and what is wrong with the block.
pub async fn block(
    args: BlockArgs,
    output: Output,
    reach: impl AsyncFnOnce(&Wanted) -> Result<Reached, CommandError>,
) -> Result<(), CommandError> {
    let view = match args.block {
        BlockSource::File(path) => in_file(&path, inspect::block)?,
        at_peer => {
            let reached = reach(&args.ask.about(args.channel)).await?;
            let peer = reached.peer();
            let number = match at_peer {
                BlockSource::Number(number) => number,
                // A user may have the right to read blocks, and none to stream them.
                _ => patiently("asking the peer", peer.first_block(&reached.channel))
                    .await
                    .unwrap_or(0),
            };
            let found = patiently("asking the peer", peer.block(&reached.channel, number)).await;
            inspect::view(&found.map_err(|error| reached.error(error))?)?
        }
    };
    print(&view, output)
}

/// Prints a transaction. `reach` finds the peer and the identity; a file needs neither.
///
/// # Errors
/// Those of `reach`, why the peer does not answer, and what is wrong with the envelope.
pub async fn transaction(
    args: TxArgs,
    output: Output,
    reach: impl AsyncFnOnce(&Wanted) -> Result<Reached, CommandError>,
) -> Result<(), CommandError> {
    let view = match args.transaction.ok_or("name a transaction")? {
        TxSource::File(path) => in_file(&path, inspect::envelope)?,
        TxSource::Id(id) => committed(&reach(&args.ask.about(args.channel)).await?, &id).await?,
    };
    print(&view, output)
}

/// The committed transaction with this id.
pub(crate) async fn committed(
    reached: &Reached,
    id: &str,
) -> Result<inspect::TransactionView, CommandError> {
    let peer = reached.peer();
    let found = patiently("asking the peer", peer.block_of(&reached.channel, id)).await;
    let block = inspect::view(&found.map_err(|error| reached.error(error))?)?;
    let found = block.transactions.into_iter().find(|one| one.id == id);
    Ok(found.ok_or_else(|| format!("block {} does not hold transaction {id}", block.number))?)
}

fn in_file<T>(
    path: &Path,
    read: impl Fn(bytes::Bytes) -> Result<T, inspect::InspectError>,
) -> Result<T, CommandError> {
    let (name, bytes) = match path.to_str() {
        Some("-") => {
            let mut bytes = Vec::new();
            let done = std::io::stdin().read_to_end(&mut bytes);
            ("the standard input".to_owned(), done.map(|_| bytes))
        }
        _ => (path.display().to_string(), std::fs::read(path)),
    };
    let failed = |what: String| format!("failed to read {name}: {what}");
    let bytes = bytes.map_err(|error| failed(error.to_string()))?;
    Ok(read(bytes.into()).map_err(|error| failed(report(&error)))?)
}

fn print(view: &(impl Display + Serialize), output: Output) -> Result<(), CommandError> {
    let structured = output.structured(view)?;
    put(&structured.unwrap_or_else(|| view.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_ids_are_at_a_peer_and_the_rest_in_files() {
        let block = |text: &str| text.parse::<BlockSource>().unwrap();
        assert_eq!(block("7"), BlockSource::Number(7));
        assert_eq!(block("newest"), BlockSource::Number(u64::MAX));
        assert_eq!(block("oldest"), BlockSource::Oldest);
        assert_eq!(block("./7"), BlockSource::File("./7".into()));
        let tx = |text: &str| text.parse::<TxSource>().unwrap();
        assert_eq!(tx(&"0A".repeat(32)), TxSource::Id("0a".repeat(32)));
        assert_eq!(tx("update.pb"), TxSource::File("update.pb".into()));
    }

    #[test]
    fn a_file_that_holds_something_else_is_named() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.block");
        std::fs::write(&path, "kind: Channel").unwrap();
        let error = in_file(&path, inspect::block).unwrap_err().to_string();
        let expected = format!("failed to read {}: failed to decode block: ", path.display());
        assert!(error.starts_with(&expected), "{error}");
        let missing = in_file(Path::new("/no/such"), inspect::envelope).unwrap_err().to_string();
        assert!(missing.starts_with("failed to read /no/such: "), "{missing}");
    }
}
