//! `cscc`: joining channels and reading their configuration (Fabric: core/scc/cscc).

use prost::Message;
use weft_base::report;
use weft_committer::JoinError;
use weft_protos::common::Block;
use weft_protos::ext::decode;
use weft_protos::inspection::HotKeys;
use weft_protos::names::{
    DELETE_SNAPSHOT, DROP_INDEX, GET_HOT_KEYS, GET_SNAPSHOT_JOIN, JOIN_FROM_PEER,
};
use weft_protos::peer::{ChannelInfo, ChannelQueryResponse};

use super::reply::{Failure, Reply, error, no_function, success};
use super::{Named, SystemCall, SystemChaincodes};

impl SystemChaincodes {
    pub(super) async fn cscc(&self, call: &SystemCall<'_>) -> Reply {
        let function = call.function().into_owned();
        let alone = matches!(function.as_str(), "GetChannels" | "JoinBySnapshotStatus");
        if call.args.is_empty() || (!alone && call.args.len() < 2) {
            return error(format!("Incorrect number of arguments, {}", call.args.len()));
        }
        match function.as_str() {
            "JoinChain" => self.join_chain(call).await,
            "GetConfigBlock" | "GetChannelConfig" => self.config(call).await,
            "GetChannels" => self.channels(call),
            DROP_INDEX => self.drop_index(call).await,
            GET_HOT_KEYS => self.hot_keys(call),
            "JoinChainBySnapshot"
            | "JoinBySnapshotStatus"
            | JOIN_FROM_PEER
            | GET_SNAPSHOT_JOIN
            | DELETE_SNAPSHOT => self.manage_snapshots(call).await.map_or_else(error, success),
            _ => no_function(&function),
        }
    }

    async fn join_chain(&self, call: &SystemCall<'_>) -> Reply {
        if let Err(denied) = self.check(call, None) {
            return error(Failure::denied(
                &denied,
                format!("access denied for [JoinChain]: [{denied}]"),
            ));
        }
        let genesis = call.args.get(1).cloned().unwrap_or_default();
        let genesis: Block = match decode("genesis block", genesis) {
            Ok(genesis) => genesis,
            Err(e) => return error(format!("Failed to reconstruct the genesis block, {e}")),
        };
        match self.channels.join(genesis).await {
            Ok(channel) => {
                tracing::info!(channel = %channel.id(), "joined a channel");
                success(Vec::new())
            }
            // Fabric's tools search for this text.
            Err(JoinError::AlreadyJoined { channel }) => error(format!(
                "cannot create ledger from genesis block: ledger [{channel}] already exists with state [ACTIVE]"
            )),
            Err(refused) => error(format!("\"JoinChain\" failed: {}", report(&refused))),
        }
    }

    /// Answers with the configuration, or with its block if the peer has that.
    async fn config(&self, call: &SystemCall<'_>) -> Reply {
        let (function, name) = (call.function(), call.text(1).unwrap_or_default());
        if name.is_empty() {
            return error("empty channel name provided");
        }
        let Some(Named { bundle, stored }) = self.named(&name) else {
            return error(format!("Unknown channel ID, {name}"));
        };
        if let Err(denied) = self.check(call, Some(&bundle)) {
            return error(Failure::denied(
                &denied,
                format!("access denied for [{function}][{name}]: {denied}"),
            ));
        }
        if function == "GetChannelConfig" {
            return success(bundle.config().encode_to_vec());
        }
        match stored.run(|channel| channel.ledger().blocks().last_config_block()).await {
            Ok(Some(newest)) => success(newest.encode_to_vec()),
            Ok(None) => error(format!("channel {name} has no config block")),
            Err(failed) => error(report(&failed)),
        }
    }

    /// For the peer's administrators: the keys may be of transactions that never reach a block.
    fn hot_keys(&self, call: &SystemCall<'_>) -> Reply {
        if let Err(denied) = self.check_resource(call, "cscc/JoinChain", None) {
            let message = "access denied: only the peer's administrators may list hot keys";
            return error(Failure::denied(&denied, message.to_owned()));
        }
        let name = call.text(1).unwrap_or_default();
        let Some(channel) = self.channels.get_str(&name) else {
            return error(format!("Unknown channel ID, {name}"));
        };
        let Some(scheduler) = &self.scheduler else {
            return error("no transaction waits at this peer: its gateway.hotKeyWait is 0s");
        };
        success(HotKeys { keys: scheduler.hot_keys(&channel) }.encode_to_vec())
    }

    fn channels(&self, call: &SystemCall<'_>) -> Reply {
        if let Err(denied) = self.check(call, None) {
            return error(Failure::denied(
                &denied,
                format!("access denied for [GetChannels]: {denied}"),
            ));
        }
        // Failed channels are included: the peer has joined them.
        let channels = self.channels.names().into_iter();
        let channels = channels.map(|channel| ChannelInfo { channel_id: channel.to_string() });
        success(ChannelQueryResponse { channels: channels.collect() }.encode_to_vec())
    }
}
