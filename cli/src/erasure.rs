//! `weft erasure`: who may still have the private values that a transaction purged.

mod holder;
pub(crate) mod local;
mod report;

use clap::Args;
use weft_client::inspect::TransactionView;
use weft_config::Bundle;
use weft_types::ChannelId;

use crate::answer::{CommandError, Output, put};
use crate::block::committed;
use crate::call::{Reached, Wanted};
use crate::channel::AskArgs;
pub use holder::{Holder, Kind};
use report::{Purge, Report};

/// Arguments of `erasure`.
#[derive(Debug, Args)]
pub struct ErasureArgs {
    /// Id of the transaction that purged the values.
    #[arg(value_name = "ID")]
    transaction: String,
    /// Channel. When absent, the only one.
    #[arg(long, value_name = "ID")]
    channel: Option<String>,
    /// Who asks.
    #[command(flatten)]
    ask: AskArgs,
}

/// Prints the report. `reach` finds a peer and the identity, and `holders` asks all that may have
/// values of a channel.
///
/// # Errors
/// Their errors; that the transaction purged nothing; that a peer or console may still have a value.
pub async fn run(
    args: ErasureArgs,
    output: Output,
    reach: impl AsyncFnOnce(&Wanted) -> Result<Reached, CommandError>,
    holders: impl AsyncFnOnce(&ChannelId) -> Result<Vec<Holder>, CommandError>,
) -> Result<(), CommandError> {
    let reached = reach(&args.ask.about(args.channel)).await?;
    let id = args.transaction.trim().to_ascii_lowercase();
    let purge = purge_of(committed(&reached, &id).await?)?;
    let report = Report::new(purge, &members(&reached).await?, holders(&reached.channel).await?);
    put(&output.structured(&report)?.unwrap_or_else(|| report.text()))?;
    match report.is_erased {
        true => Ok(()),
        false => Err("a peer or a console may still have the values".into()),
    }
}

fn purge_of(transaction: TransactionView) -> Result<Purge, String> {
    let TransactionView { id, channel, block, code, call, .. } = transaction;
    let (Some(block), Some("VALID")) = (block, code) else {
        let code = code.unwrap_or("not validated");
        return Err(format!("transaction {id} purged nothing, because it is {code}"));
    };
    let namespaces = call.iter().flat_map(|call| &call.namespaces);
    let writes = namespaces.flat_map(|part| &part.collections).flat_map(|part| &part.writes);
    match writes.filter(|write| write.purged).count() {
        0 => Err(format!(
            "transaction {id} purges no private key. A deletion keeps the earlier values: the \
             contract must call purgePrivateData"
        )),
        keys => Ok(Purge { transaction: id, channel, block, keys }),
    }
}

/// The MSP ids of the channel's members.
async fn members(reached: &Reached) -> Result<Vec<String>, CommandError> {
    let config = reached.peer().config(&reached.channel).await;
    let config = config.map_err(|error| reached.error(error))?;
    let bundle = Bundle::ordered(reached.channel.clone(), config)?;
    let members = bundle.application().into_iter().flat_map(|group| group.orgs.values());
    Ok(members.map(|member| member.org.msp_id.to_string()).collect())
}
