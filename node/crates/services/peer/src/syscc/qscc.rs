//! `qscc`: queries of the ledger (Fabric: core/scc/qscc), and Weft's own [`weft_proof::FUNCTION`]
//! and functions of [`state`].

use bytes::Bytes;
use prost::Message;
use weft_base::report;
use weft_blocking::{long_turn, wait};
use weft_committer::Channel;
use weft_endorsing::syscc::QSCC;
use weft_msp::SigningIdentity;
use weft_proof::Proof;
use weft_protos::cause::Cause;
use weft_protos::names::{GET_REPORT, LIST_INDEXES, LIST_SNAPSHOTS, READ_SNAPSHOT};
use weft_types::BlockNumber;

use super::reply::{self, Failure, Reply, error, no_function, success};
use super::snapshots;
use super::state::{self, Inspection};
use super::{Named, SystemCall, SystemChaincodes};

/// A function with one argument after the channel.
type Query = fn(&Channel, &[u8]) -> Result<Bytes, Failure>;

impl SystemChaincodes {
    pub(super) async fn qscc(&self, call: &SystemCall<'_>) -> Reply {
        if call.args.len() < 2 {
            return error(format!("Incorrect number of arguments, {}", call.args.len()));
        }
        let function = call.function();
        let id = call.text(1).unwrap_or_default();
        if !matches!(&*function, "GetChainInfo" | GET_REPORT | LIST_SNAPSHOTS)
            && call.args.len() < 3
        {
            return error(format!("missing 3rd argument for {function}"));
        }
        let Some(Named { bundle, stored }) = self.named(&id) else {
            return error(format!("Invalid chain ID, {id}"));
        };
        // A proof shows a transaction, so it has that ACL; configs need no entry that Fabric lacks.
        let is_proof = function == weft_proof::FUNCTION;
        let guarded = match &*function {
            weft_proof::FUNCTION => "GetTransactionByID",
            GET_REPORT | LIST_SNAPSHOTS => "GetChainInfo",
            // A snapshot has nothing that the blocks do not show.
            READ_SNAPSHOT => "GetBlockByNumber",
            other => other,
        };
        if let Err(denied) = self.check_resource(call, &format!("{QSCC}/{guarded}"), Some(&bundle))
        {
            return error(Failure::denied(
                &denied,
                format!("access denied for [{guarded}][{id}]: [{denied}]"),
            ));
        }
        let argument = call.args.get(2).cloned().unwrap_or_default();
        if is_proof {
            let peer = self.identity.current();
            // The peer's key may be in a token or on another machine.
            let proof = stored.run(|channel| wait(|| proof(channel, &argument, &peer))).await;
            return self.answer(proof);
        }
        if function == GET_REPORT {
            let own = stored.run(|_| wait(|| self.reporter.channel(&id))).await;
            let own = own.ok_or_else(|| "the peer is starting".to_owned());
            let json = own.and_then(|own| serde_json::to_vec(&own).map_err(|error| report(&error)));
            return self.answer(json.map(Bytes::from));
        }
        if function == LIST_SNAPSHOTS {
            let is_own = call.creator.claimed_msp_id() == self.acl.msp_id();
            return self
                .answer(stored.run(|channel| wait(|| snapshots::list(channel, is_own))).await);
        }
        if function == READ_SNAPSHOT {
            let read = |channel: &Channel| snapshots::read(channel, argument, self.answer_bytes);
            return self.answer(stored.run(|channel| wait(|| read(channel))).await);
        }
        if state::has_function(&function) {
            let peer = self.identity.current().authenticated();
            let inspect = |channel: &Channel| {
                let inspection = Inspection {
                    ledger: channel.ledger(),
                    bundle: &bundle,
                    caller: call.creator,
                    peer: &peer,
                    answer_bytes: self.answer_bytes,
                    prepare_indexes: &|name: &str| self.installed.prepare_indexes(channel, name),
                };
                inspection.answer(&function, argument)
            };
            // Status depends on the list, which must not wait behind slow queries.
            let _turn = if function == LIST_INDEXES { None } else { Some(long_turn().await) };
            return stored
                .run(|channel| wait(|| inspect(channel)))
                .await
                .map_or_else(error, success);
        }
        let query: Query = match function.as_ref() {
            "GetChainInfo" => |channel, _| Ok(channel.ledger().info().encode_to_vec().into()),
            "GetBlockByNumber" => block_by_number,
            "GetBlockByHash" => block_by_hash,
            "GetBlockByTxID" => block_by_tx_id,
            "GetTransactionByID" => transaction_by_id,
            _ => return no_function(&function),
        };
        self.answer(stored.run(|channel| wait(|| query(channel, &argument))).await)
    }

    fn answer(&self, found: Result<Bytes, impl Into<Failure>>) -> Reply {
        match found {
            Ok(found) if found.len() > self.answer_bytes => error(format!(
                "the answer of {} bytes is larger than {} bytes; take blocks of this size from Deliver",
                found.len(),
                self.answer_bytes
            )),
            found => found.map_or_else(error, success),
        }
    }
}

fn block_by_number(channel: &Channel, argument: &[u8]) -> Result<Bytes, Failure> {
    let text = String::from_utf8_lossy(argument);
    let number: BlockNumber =
        text.parse().map_err(|e| format!("Failed to parse block number with error {e}"))?;
    // The largest number stands for the newest block.
    let wanted = match number {
        u64::MAX => channel.height().saturating_sub(1),
        number => number,
    };
    let step = || format!("Failed to get block number {number}");
    block(channel, wanted).map_err(|failure| failure.after(&step()))
}

fn block_by_hash(channel: &Channel, hash: &[u8]) -> Result<Bytes, Failure> {
    let text = hex::encode(hash);
    let blocks = channel.ledger().blocks();
    let unknown = || {
        let unknown = format!("no such block hash [{text}] in index");
        // The hashes of pruned blocks go with them.
        match blocks.first_kept() {
            0 => unknown.into(),
            first => Failure::new(
                Cause::Lacking,
                format!("{unknown}; this peer lacks the hashes of the blocks before {first}"),
            ),
        }
    };
    let number = blocks.number_by_hash(hash).map_err(reply::of_blocks);
    let found = number.and_then(|number| block(channel, number.ok_or_else(unknown)?));
    found.map_err(|failure| failure.after(&format!("Failed to get block hash {text}")))
}

fn block_by_tx_id(channel: &Channel, argument: &[u8]) -> Result<Bytes, Failure> {
    let id = String::from_utf8_lossy(argument);
    let status = channel.tx_status(&id).map_err(reply::of_blocks);
    let found = status.and_then(|status| block(channel, status.ok_or_else(|| unknown(&id))?.block));
    found.map_err(|failure| failure.after(&format!("Failed to get block for txID {id}")))
}

fn transaction_by_id(channel: &Channel, argument: &[u8]) -> Result<Bytes, Failure> {
    let id = String::from_utf8_lossy(argument);
    let found = channel.ledger().transaction(&id).map_err(reply::of_ledger);
    let found =
        found.and_then(|found| Ok(found.ok_or_else(|| unknown(&id))?.encode_to_vec().into()));
    found.map_err(|failure| failure.after(&format!("Failed to get transaction with id {id}")))
}

fn unknown(tx_id: &str) -> Failure {
    Failure::new(Cause::UnknownTransaction, format!("no such transaction ID [{tx_id}] in index"))
}

fn proof(channel: &Channel, argument: &[u8], peer: &SigningIdentity) -> Result<Bytes, Failure> {
    let id = String::from_utf8_lossy(argument);
    let proof = Proof::issue(channel.ledger(), &id, peer).map_err(reply::of_proof)?;
    Ok(serde_json::to_vec(&proof.stamped()).map_err(|e| report(&e))?.into())
}

/// The stored bytes of a block, which are its encoding.
fn block(channel: &Channel, number: BlockNumber) -> Result<Bytes, Failure> {
    let found = channel.ledger().blocks().get(number).map_err(reply::of_blocks)?;
    Ok(found.ok_or_else(|| format!("no such block number [{number}] in index"))?)
}
