//! Server-sent events.

use std::convert::Infallible;
use std::num::NonZeroU32;
use std::time::Duration;

use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse as _, Response};
use futures::{Stream, StreamExt as _, stream};
use schemars::JsonSchema;
use serde::Deserialize;
use weft_index::Position;
use weft_index::read::EventFilter;

use crate::feed::{Feed, FeedError};
use crate::operations::completeness::Shortfall;
use crate::operations::parameters::Answer;
use crate::problem::{Kind, Problem};
use crate::scope::Scope;

/// The least time between two reloads of a page.
const LIVE_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct Blocks {
    /// The first block; the next one when absent. `Last-Event-ID` overrides it.
    from_block: Option<u64>,
    /// The stream ends after this many items, for clients that read an answer to its end.
    limit: Option<NonZeroU32>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct Events {
    /// The first block; the next one when absent. `Last-Event-ID` overrides it.
    from_block: Option<u64>,
    /// Only events of this contract.
    chaincode: Option<String>,
    /// Only events of this name.
    name: Option<String>,
    /// The stream ends after this many items, for clients that read an answer to its end.
    limit: Option<NonZeroU32>,
}

pub(super) async fn blocks(scope: Scope, Blocks { from_block, limit }: Blocks) -> Answer<Response> {
    of_feed(scope, None, from_block, limit).await
}

pub(super) async fn events(scope: Scope, wanted: Events) -> Answer<Response> {
    let Events { from_block, chaincode, name, limit } = wanted;
    of_feed(scope, Some(EventFilter { chaincode, name }), from_block, limit).await
}

/// The height of the index whenever it grows, for the pages' script.
pub(crate) async fn heights(scope: Scope) -> Answer<Response> {
    let mut heights = scope.channel.height.subscribe();
    heights.mark_changed();
    let events = stream::unfold((heights, Duration::ZERO), |(mut heights, pause)| async move {
        tokio::time::sleep(pause).await;
        heights.changed().await.ok()?;
        let height = *heights.borrow_and_update();
        Some((Event::default().data(height.to_string()), (heights, LIVE_INTERVAL)))
    });
    respond(scope, Event::default(), events)
}

async fn of_feed(
    scope: Scope,
    events: Option<EventFilter>,
    from_block: Option<u64>,
    limit: Option<NonZeroU32>,
) -> Answer<Response> {
    let from = start_of(&scope, from_block).await?;
    if !scope.is_partial {
        check_start(&scope, events.as_ref(), from).await?;
    }
    let is_partial = scope.is_partial;
    let feed = Feed::new(scope.app.index.clone(), &scope.channel, events, from);
    // After a failure the stream ends. The client resumes it, and then learns of a lasting one.
    let items = stream::unfold(Some(feed), move |feed| async move {
        let mut feed = feed?;
        let item = match feed.next().await {
            Ok(item) => item,
            Err(FeedError::Gap(gap)) if is_partial => feed.skip(gap),
            Err(FeedError::Gap(gap)) => {
                let at_gap = Feed::id_before(Position::start_of(gap.first_block).max(from));
                return Some((Event::default().id(at_gap), None));
            }
            Err(FeedError::Index(_)) => return None,
        };
        // In JSON a line break is only ever white space.
        let data = item.json.replace(['\r', '\n'], " ");
        Some((Event::default().event(item.kind).id(item.id).data(data), Some(feed)))
    });
    let mut is_other_ledger = scope.channel.is_other_ledger.subscribe();
    let mut ledger_changes = scope.channel.ledger_changes.subscribe();
    let ledger_ends = async move {
        tokio::select! {
            _ = is_other_ledger.wait_for(|is_other| *is_other && !is_partial) => {}
            _ = ledger_changes.changed() => {}
        }
    };
    let items = items.take(limit.map_or(usize::MAX, |limit| limit.get() as usize));
    // With an id from the start, a client that is cut off before its first item resumes at this place.
    respond(scope, Event::default().id(Feed::id_before(from)), items.take_until(ledger_ends))
}

async fn start_of(scope: &Scope, from_block: Option<u64>) -> Answer<Position> {
    let Some(id) = scope.headers.get("last-event-id").filter(|id| !id.is_empty()) else {
        return Ok(Position::start_of(match from_block {
            Some(block) => block,
            None => scope.next_block().await,
        }));
    };
    let from = id.to_str().ok().and_then(Feed::after);
    let from =
        from.ok_or_else(|| Problem::bad_request("Last-Event-ID is not the id of an event"))?;
    // The block of the event that the client has seen.
    let seen = from.block.saturating_sub(u64::from(from.position == 0));
    // A stream that waits for a later block opens with an id that no node has yet.
    if from != Position::start_of(from_block.unwrap_or_default())
        && seen >= scope.channel.height()
        && scope.no_node_has(seen).await
    {
        let detail = format!(
            "no node has block {seen} of Last-Event-ID: the ledger was restored, or made anew"
        );
        return Err(Problem::new(Kind::OtherLedger, detail));
    }
    Ok(from)
}

/// Fails for a stream that could not begin. One that only has to wait for the index can.
async fn check_start(scope: &Scope, events: Option<&EventFilter>, from: Position) -> Answer<()> {
    let chaincode = events.and_then(|filter| filter.chaincode.clone());
    let found =
        scope.read_unchecked(move |reader| reader.with_gaps(chaincode.as_deref(), |_| Ok(())));
    let ((), mut gaps) = found.await?;
    gaps.retain(|gap| gap.contains(from.block));
    let is_other_ledger = *scope.channel.is_other_ledger.borrow();
    Shortfall { is_other_ledger, blocks_behind: 0, gaps }.problem().map_or(Ok(()), Err)
}

/// The stream keeps a permit. It ends at shutdown, and when its session or token does.
fn respond(
    scope: Scope,
    first: Event,
    events: impl Stream<Item = Event> + Send + 'static,
) -> Answer<Response> {
    let permit = scope.open_stream()?;
    let mut is_stopping = scope.app.is_stopping.subscribe();
    let stopped = async move { is_stopping.wait_for(|is_stopping| *is_stopping).await.is_ok() };
    let is_known = move |_: &Event| {
        let _kept = &permit;
        std::future::ready(scope.app.sessions.visitor(&scope.headers).is_some())
    };
    // A first comment makes proxies pass the headers on.
    let events = stream::once(async { first.comment("open") }).chain(events);
    let events = events.take_while(is_known).take_until(stopped).map(Ok::<_, Infallible>);
    Ok(([("x-accel-buffering", "no")], Sse::new(events).keep_alive(KeepAlive::default()))
        .into_response())
}
