//! Server-sent events.

use std::convert::Infallible;
use std::time::Duration;

use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse as _, Response};
use futures::{Stream, StreamExt as _, stream};
use schemars::JsonSchema;
use serde::Deserialize;
use weft_index::Position;
use weft_index::read::EventFilter;

use crate::feed::Feed;
use crate::operations::parameters::Answer;
use crate::problem::Problem;
use crate::scope::Scope;

/// The least time between two reloads of a page.
const LIVE_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct Blocks {
    /// The first block; the next one when absent. `Last-Event-ID` overrides it.
    from_block: Option<u64>,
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
}

pub(super) fn blocks(scope: Scope, Blocks { from_block }: Blocks) -> Answer<Response> {
    of_feed(scope, None, from_block)
}

pub(super) fn events(
    scope: Scope,
    Events { from_block, chaincode, name }: Events,
) -> Answer<Response> {
    of_feed(scope, Some(EventFilter { chaincode, name }), from_block)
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
    respond(scope, events)
}

fn of_feed(scope: Scope, events: Option<EventFilter>, from_block: Option<u64>) -> Answer<Response> {
    let from = match scope.headers.get("last-event-id").filter(|id| !id.is_empty()) {
        Some(id) => id
            .to_str()
            .ok()
            .and_then(Feed::after)
            .ok_or_else(|| Problem::bad_request("Last-Event-ID is not the id of an event"))?,
        None => Position::start_of(from_block.unwrap_or(scope.channel.height())),
    };
    let feed = Feed::new(scope.app.index.clone(), &scope.channel, events, from);
    // After a failure the stream ends, and the client resumes it.
    let events = stream::unfold(feed, |mut feed| async move {
        let item = feed.next().await.ok()?;
        // In JSON a line break is only ever white space.
        let data = item.json.replace(['\r', '\n'], " ");
        Some((Event::default().event(item.kind).id(item.id).data(data), feed))
    });
    respond(scope, events)
}

/// The stream keeps a permit. It ends at shutdown, and when its session or token does.
fn respond(scope: Scope, events: impl Stream<Item = Event> + Send + 'static) -> Answer<Response> {
    let permit = scope.open_stream()?;
    let mut is_stopping = scope.app.is_stopping.subscribe();
    let stopped = async move { is_stopping.wait_for(|is_stopping| *is_stopping).await.is_ok() };
    let is_known = move |_: &Event| {
        let _kept = &permit;
        std::future::ready(scope.app.sessions.visitor(&scope.headers).is_some())
    };
    // A first comment makes proxies pass the headers on.
    let events = stream::once(async { Event::default().comment("open") }).chain(events);
    let events = events.take_while(is_known).take_until(stopped).map(Ok::<_, Infallible>);
    Ok(([("x-accel-buffering", "no")], Sse::new(events).keep_alive(KeepAlive::default()))
        .into_response())
}
