//! `weft state` and `weft index`: a contract's state and indexes at its peers, reached without the
//! contract.

mod drop_index;
mod hot;
mod selector;
mod show;

use clap::{Args, Subcommand};
use weft_client::ClientError;
use weft_protos::inspection::StateQuery;
use weft_types::ChannelId;

use self::selector::{GivenQuery, ignores_use_index};
use crate::answer::{CommandError, Output, patiently, put};
use crate::call::{Member, Reached, Wanted};
use crate::channel::AskArgs;

/// Rows of `state query` unless the flag or the query says otherwise.
const DEFAULT_ROWS: u32 = 100;

/// Commands on a contract's state.
#[derive(Debug, Subcommand)]
pub enum StateCommand {
    /// Print the keys and values that match a selector.
    Query(QueryArgs),
    /// Run a query and show its index, the rows that it reads, and an index that would help.
    Explain(SearchArgs),
    /// List the keys for which most transactions wait at a peer.
    Hot(hot::HotArgs),
}

/// Commands on indexes.
#[derive(Debug, Subcommand)]
pub enum IndexCommand {
    /// List a peer's indexes, with their size and the progress of their build.
    List(ListArgs),
    /// Drop an index that the contract's current package lacks, at all of the channel's peers that
    /// run here. --org and --peer choose fewer.
    Drop(drop_index::DropArgs),
}

/// Arguments of `state query`.
#[derive(Debug, Args)]
pub struct QueryArgs {
    #[command(flatten)]
    search: SearchArgs,
    /// Continue after the page that printed this bookmark.
    #[arg(long, value_name = "BOOKMARK", allow_hyphen_values = true)]
    bookmark: Option<String>,
}

/// A query, and the state that it searches.
#[derive(Debug, Args)]
pub struct SearchArgs {
    /// A selector such as '{"owner":"ada"}', or a whole query with "selector", "sort" and so on.
    /// @FILE reads it from a file, and - from standard input.
    #[arg(value_name = "SELECTOR")]
    selector: String,
    /// Most rows. When absent, the query's "limit"; without one, 100 for `query` and all for
    /// `explain`.
    #[arg(long, value_name = "ROWS", value_parser = clap::value_parser!(u32).range(1..))]
    limit: Option<u32>,
    /// Search this collection of private data. Its policy must admit the user.
    #[arg(long, value_name = "NAME", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    collection: Option<String>,
    /// Channel. When absent, that of the contract.
    #[arg(long, value_name = "ID")]
    channel: Option<String>,
    /// Chaincode. When absent, the only one.
    #[arg(long, value_name = "NAME")]
    chaincode: Option<String>,
    #[command(flatten)]
    ask: AskArgs,
}

/// Arguments of `index list`.
#[derive(Debug, Args)]
pub struct ListArgs {
    /// Channel. When absent, that of the chaincode, or else the only one.
    #[arg(long, value_name = "ID")]
    channel: Option<String>,
    /// Chaincode. When absent, all of the channel.
    #[arg(long, value_name = "NAME")]
    chaincode: Option<String>,
    #[command(flatten)]
    ask: AskArgs,
}

/// Runs a command of `state`. `reach` finds the peer and the identity.
///
/// # Errors
/// Those of `reach`, what is wrong with the query, and why the peer does not answer.
pub async fn run(
    command: StateCommand,
    output: Output,
    reach: impl AsyncFnOnce(&Wanted) -> Result<Reached, CommandError>,
) -> Result<(), CommandError> {
    match command {
        StateCommand::Query(args) => {
            let (reached, mut query) = prepare(args.search, DEFAULT_ROWS, reach).await?;
            query.bookmark = args.bookmark.unwrap_or_default();
            let peer = reached.peer();
            let page = answer(&reached, peer.query_state(&reached.channel, &query)).await?;
            put(&show::page(&page, output))?;
            if output == Output::Text {
                eprintln!("{}", show::page_summary(&page));
            }
            Ok(())
        }
        StateCommand::Hot(args) => hot::run(args, output, reach).await,
        StateCommand::Explain(args) => {
            let (reached, query) = prepare(args, 0, reach).await?;
            let peer = reached.peer();
            let found = answer(&reached, peer.explain_query(&reached.channel, &query)).await?;
            if ignores_use_index(&query.query, found.index.as_ref()) {
                eprintln!(
                    "use_index is ignored: `weft index list` has no such index that is ready, or \
                     it does not fit the selector and the sort"
                );
            }
            put(&show::explanation(found, &query.collection, output)?)
        }
    }
}

/// Runs a command of `index`. `reach` finds a peer and the identity, and `members` the
/// organizations of a channel whose peers it can reach.
///
/// # Errors
/// Those of `reach` and `members`, and why a peer does not answer or refuses.
pub async fn index(
    command: IndexCommand,
    output: Output,
    reach: impl AsyncFn(&Wanted) -> Result<Reached, CommandError>,
    members: impl AsyncFnOnce(&ChannelId) -> Result<Vec<Member>, CommandError>,
) -> Result<(), CommandError> {
    match command {
        IndexCommand::List(args) => list_indexes(args, output, reach).await,
        IndexCommand::Drop(args) => drop_index::run(args, output, reach, members).await,
    }
}

async fn list_indexes(
    args: ListArgs,
    output: Output,
    reach: impl AsyncFnOnce(&Wanted) -> Result<Reached, CommandError>,
) -> Result<(), CommandError> {
    let wanted = Wanted {
        needs_chaincode: args.chaincode.is_some(),
        chaincode: args.chaincode,
        ..args.ask.about(args.channel)
    };
    let reached = reach(&wanted).await?;
    let peer = reached.peer();
    let chaincode = wanted.needs_chaincode.then_some(reached.chaincode.as_str());
    let list = answer(&reached, peer.indexes(&reached.channel, chaincode)).await?;
    if output == Output::Text && list.indexes.is_empty() {
        eprintln!("no indexes on channel {}", reached.channel);
    }
    put(&show::indexes(list, output)?)
}

async fn prepare(
    args: SearchArgs,
    default_rows: u32,
    reach: impl AsyncFnOnce(&Wanted) -> Result<Reached, CommandError>,
) -> Result<(Reached, StateQuery), CommandError> {
    let given = GivenQuery::read(&args.selector)?;
    let wanted =
        Wanted { chaincode: args.chaincode, needs_chaincode: true, ..args.ask.about(args.channel) };
    let reached = reach(&wanted).await?;
    let query = StateQuery {
        chaincode: reached.chaincode.clone(),
        collection: args.collection.unwrap_or_default(),
        query: given.text,
        limit: args.limit.or(given.limit).unwrap_or(default_rows),
        bookmark: String::new(),
    };
    Ok((reached, query))
}

/// Awaits the peer's answer.
async fn answer<T>(
    reached: &Reached,
    asking: impl Future<Output = Result<T, ClientError>>,
) -> Result<T, CommandError> {
    patiently("asking the peer", asking).await.map_err(|error| {
        let is_denied = error.is_denied();
        let error = reached.error(error);
        if !is_denied {
            return error;
        }
        let advice = "the command is for administrators of the peer's organization, unless the \
                      channel's ACLs name a policy for it";
        format!("{error}; {advice}").into()
    })
}
