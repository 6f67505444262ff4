//! The function of `cscc` that drops an index of rich queries.

use prost::Message as _;
use weft_base::report;
use weft_blocking::wait;
use weft_committer::Channel;
use weft_ledger::indexes::Keyspace;
use weft_protos::ext::decode_bounded;
use weft_protos::inspection::{DropIndexResult, IndexName};
use weft_protos::names::DROP_INDEX;

use super::reply::{Failure, Reply, error, success};
use super::{Named, SystemCall, SystemChaincodes};

impl SystemChaincodes {
    /// For the peer's administrators, whatever the channel's ACLs say: it changes what the peer
    /// endorses.
    pub(super) async fn drop_index(&self, call: &SystemCall<'_>) -> Reply {
        if let Err(denied) = self.check_resource(call, "cscc/JoinChain", None) {
            return error(Failure::denied(
                &denied,
                format!(
                    "access denied for [{DROP_INDEX}], which is for the peer's administrators: [{denied}]"
                ),
            ));
        }
        let [_, _, argument] = call.args else {
            return error(format!("Incorrect number of arguments, {}", call.args.len()));
        };
        let id = call.text(1).unwrap_or_default();
        let Some(Named { stored, .. }) = self.named(&id) else {
            return error(format!("Unknown channel ID, {id}"));
        };
        let index: IndexName = match decode_bounded("index name", argument.clone()) {
            Ok(index) => index,
            Err(malformed) => return error(report(&malformed)),
        };
        stored.run(|channel| wait(|| self.drop_leftover(channel, &index))).await
    }

    fn drop_leftover(&self, channel: &Channel, index: &IndexName) -> Reply {
        let IndexName { chaincode, collection, design_document, name } = index;
        // Just after a restart or an upgrade, the ledger does not know the package yet.
        self.installed.prepare_indexes(channel, chaincode);
        let keyspace = Keyspace::new(chaincode, Some(collection.as_str()));
        match channel.ledger().indexes().drop_leftover(&keyspace, design_document, name) {
            Ok(was_present) => {
                if was_present {
                    tracing::info!(channel = %channel.id(), ?index, "dropped an index");
                }
                success(DropIndexResult { was_present }.encode_to_vec())
            }
            Err(refused) => error(format!("failed to drop the index: {}", report(&refused))),
        }
    }
}
