//! The arguments of `weft replay`.

use std::path::PathBuf;
use std::str::FromStr;

use clap::Args;
use weft_types::BlockNumber;

use crate::scratch::PeerArgs;

/// Arguments of `replay`.
#[derive(Debug, Args)]
pub struct ReplayArgs {
    /// The contract's directory: a project in Go, Node, Java or Rust, which is built first. When
    /// absent, the one that the manifest of the network on this machine names, or else the current one.
    #[arg(value_name = "CONTRACT")]
    pub(super) contract: Option<PathBuf>,
    /// Replay only this transaction.
    #[arg(long, value_name = "ID", conflicts_with_all = ["blocks", "data"])]
    pub(super) tx: Option<String>,
    /// Replay only these blocks, such as 7, 7..20 (with 20) or 7.. (to the newest).
    #[arg(long, value_name = "FIRST..LAST")]
    pub(super) blocks: Option<Blocks>,
    /// Do not run this function, and count its transactions apart; can be repeated.
    #[arg(long, value_name = "FUNCTION")]
    pub(super) skip: Vec<String>,
    /// Also run another chaincode, which calls this one or is called by it; can be repeated.
    #[arg(long, value_name = "NAME=DIR")]
    pub(super) with: Vec<OtherContract>,
    /// Fail as well if a transaction cannot be replayed faithfully.
    #[arg(long)]
    pub(super) strict: bool,
    /// Wait for a contract that you start in a debugger, or start COMMAND, without any time limit.
    #[arg(long, requires = "tx")]
    pub(super) debug: bool,
    /// Show what the contract prints.
    #[arg(long)]
    pub(super) logs: bool,
    /// Let the contract see its state as on Fabric's peers with CouchDB.
    #[arg(long)]
    pub(super) couchdb: bool,
    /// Channel. When absent, that of the contract, or the peer's only one.
    #[arg(long, value_name = "ID")]
    pub(super) channel: Option<String>,
    /// Chaincode. When absent, the only one of a network of Weft.
    #[arg(long, value_name = "NAME")]
    pub(super) chaincode: Option<String>,
    #[command(flatten)]
    pub(super) peer: PeerArgs,
    /// Read a stopped Fabric peer's files instead: its peer.fileSystemPath.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["profile", "org"])]
    pub(super) data: Option<PathBuf>,
    /// Begin with this snapshot instead of block 0, for a peer that lacks the first blocks.
    #[arg(long, value_name = "DIR")]
    pub(super) snapshot: Option<PathBuf>,
    /// Keep the copy of the ledger and the builds in this directory, for the next replay. When absent,
    /// they are in a temporary one.
    #[arg(long, value_name = "DIR")]
    pub(super) scratch: Option<PathBuf>,
    /// Build nothing, and start this program in the contract's directory, as `spec.command` does.
    #[arg(last = true, value_name = "COMMAND")]
    pub(super) command: Vec<String>,
}

/// Blocks from one up to and with another. An absent bound is the chain's.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Blocks {
    pub first: Option<BlockNumber>,
    pub last: Option<BlockNumber>,
}

/// A chaincode with the directory of its contract.
#[derive(Clone, Debug)]
pub(super) struct OtherContract {
    pub chaincode: String,
    pub directory: PathBuf,
}

impl FromStr for Blocks {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let malformed = "write a block's number, or a range such as 7..20, 7.. or ..20";
        let bounds =
            text.split_once("..").or(text.split_once('-').filter(|(first, _)| !first.is_empty()));
        let (first, last) = bounds.unwrap_or((text, text));
        let number = |bound: &str| match bound.trim() {
            "" if bounds.is_some() => Ok(None),
            digits => digits.parse().map(Some).map_err(|_| malformed),
        };
        let blocks = Self { first: number(first)?, last: number(last)? };
        match blocks.first.zip(blocks.last) {
            Some((first, last)) if first > last => Err("the first block is after the last"),
            _ => Ok(blocks),
        }
    }
}

impl FromStr for OtherContract {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parts =
            text.split_once('=').filter(|(name, path)| !name.is_empty() && !path.is_empty());
        let (name, path) = parts.ok_or("write the chaincode's name, `=` and its directory")?;
        Ok(Self { chaincode: name.to_owned(), directory: path.into() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_are_one_number_or_a_range() {
        for (text, first, last) in [
            ("7", Some(7), Some(7)),
            ("7..20", Some(7), Some(20)),
            ("7-20", Some(7), Some(20)),
            ("7..", Some(7), None),
            ("..20", None, Some(20)),
        ] {
            assert_eq!(text.parse(), Ok(Blocks { first, last }), "{text}");
        }
        for text in ["", "-3", "20..7", "a..b", "1..2..3", "7...9"] {
            assert!(text.parse::<Blocks>().is_err(), "{text}");
        }
    }
}
