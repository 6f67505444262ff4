//! `weft invoke` and `weft query`.

use clap::Args;
use weft_client::Call;

use crate::answer::{CommandError, Output, patiently};
use crate::call::{Reached, Wanted};

mod dry_run;
pub(crate) mod returned;
mod transient;

use transient::Transient;

/// Arguments of `invoke`.
#[derive(Debug, Args)]
pub struct InvokeArgs {
    /// Make the first call of a contract that requires one (`initRequired`), once for each version.
    #[arg(long)]
    init: bool,
    /// Submit nothing: run the call at one peer, and print its result, reads, writes, event and the
    /// endorsers that it needs.
    #[arg(long)]
    dry_run: bool,
    /// The call.
    #[command(flatten)]
    call: CallArgs,
}

/// A call of a contract's function.
#[derive(Debug, Args)]
pub struct CallArgs {
    /// Organization to act for, by name or MSP id. When absent, the first member of the channel;
    /// in a cluster, its only one.
    #[arg(long, value_name = "MSP_ID")]
    org: Option<String>,
    /// The organization's user to act as. When absent, the first that is not the administrator,
    /// or else the administrator.
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// Channel. When absent, that of the contract.
    #[arg(long, value_name = "ID")]
    channel: Option<String>,
    /// Chaincode. When absent, the only one.
    #[arg(long, value_name = "NAME")]
    chaincode: Option<String>,
    /// Organizations that endorse, by MSP id; derived from the policy when absent. With transient
    /// data or private data: those that may see it.
    #[arg(long, value_name = "MSP_ID", value_delimiter = ',')]
    endorsers: Vec<String>,
    /// Data for the contract alone, which does not become part of the transaction: a value, or with
    /// KEY=@FILE the bytes of a file, which no list of processes shows. May be repeated.
    #[arg(long, value_name = "KEY=VALUE")]
    transient: Vec<Transient>,
    /// The contract's function.
    function: String,
    /// Its arguments. Put `--` before them if one may look like a flag.
    #[arg(allow_hyphen_values = true, trailing_var_arg = true)]
    args: Vec<String>,
}

/// Submits a transaction and prints its result once it is committed. `reach` finds the peer and
/// the identity.
///
/// # Errors
/// Those of `reach`, and why the transaction is not committed.
pub async fn invoke(
    args: InvokeArgs,
    output: Output,
    reach: impl AsyncFnOnce(&Wanted) -> Result<Reached, CommandError>,
) -> Result<(), CommandError> {
    let (reached, mut call) = prepare(args.call, reach).await?;
    call.is_init = args.init;
    if args.dry_run {
        return dry_run::run(&reached, call, output).await;
    }
    let submitted = reached.submit(call).await?;
    let id = submitted.tx_id.to_string();
    if output == Output::Text {
        eprintln!("committed {id}");
    }
    returned::write(output, Some(&id), &submitted.result)
}

/// Evaluates a function and prints its result.
///
/// # Errors
/// Those of `reach`, and those of the function.
pub async fn query(
    args: CallArgs,
    output: Output,
    reach: impl AsyncFnOnce(&Wanted) -> Result<Reached, CommandError>,
) -> Result<(), CommandError> {
    let (reached, call) = prepare(args, reach).await?;
    let asking = reached.gateway();
    let result = patiently("waiting for the answer", asking.evaluate(call))
        .await
        .map_err(|error| reached.error(error))?;
    returned::write(output, None, &result)
}

pub(crate) async fn prepare(
    args: CallArgs,
    reach: impl AsyncFnOnce(&Wanted) -> Result<Reached, CommandError>,
) -> Result<(Reached, Call), CommandError> {
    let transient = transient::read(args.transient)?;
    let wanted = Wanted {
        org: args.org,
        user: args.user,
        as_admin: false,
        channel: args.channel,
        chaincode: args.chaincode,
        needs_chaincode: true,
        any_member: false,
        peer: None,
    };
    let reached = reach(&wanted).await?;
    let mut call = Call::new(&reached.chaincode, &args.function, args.args);
    call.organizations = args.endorsers;
    call.transient = transient;
    Ok((reached, call))
}
