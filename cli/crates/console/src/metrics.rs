//! Prometheus metrics. The gauges are read from the index at each scrape, so every replica reports
//! the same, and a deleted webhook leaves no series.

use std::sync::Arc;

use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse as _, Response};
use prometheus::{IntGaugeVec, Opts, Registry};
use weft_index::read::Checkpoint;
use weft_index::records::Webhook;

use crate::app::App;
use crate::channel::Channel;
use crate::counters::Counters;
use crate::erasure::ERASED_METRIC;
use crate::operations::parameters::Answer;
use crate::problem::Problem;
use crate::sessions::Visitor;

const OF_CHANNEL: [(&str, &str); 7] = [
    ("weft_console_index_height", "The number of the next block of the index."),
    ("weft_console_ledger_height", "The greatest height of the organization's peers."),
    ("weft_console_index_lag_blocks", "The newest blocks that the index lacks."),
    ("weft_console_index_missing_blocks", "The blocks in gaps of the index."),
    ("weft_console_index_stopped", "1 while the index gets no blocks, or cannot be read."),
    ("weft_console_other_ledger", "1 while the peers have another ledger than the index."),
    (ERASED_METRIC, "No file of the index has a value that an earlier block has purged."),
];
const OF_WEBHOOK: [(&str, &str); 2] = [
    ("weft_console_webhook_failing", "1 while the last attempt of a webhook has failed."),
    (
        "weft_console_webhook_lag_blocks",
        "The blocks from a webhook's next item to the index's end.",
    ),
];

/// The metrics of all channels, for the address that needs no login.
pub(crate) async fn of_all(State(app): State<Arc<App>>) -> Answer<Response> {
    let channels: Vec<Arc<Channel>> = app.channels.read().values().cloned().collect();
    scrape(&app, &channels).await
}

/// The metrics of the channels that a person may read.
pub(crate) async fn of_visitor(State(app): State<Arc<App>>, visitor: Visitor) -> Answer<Response> {
    scrape(&app, &app.channels_of(&visitor.person)).await
}

async fn scrape(app: &App, channels: &[Arc<Channel>]) -> Answer<Response> {
    let mut stored = Vec::new();
    let mut has_failed = false;
    for channel in channels {
        let read = app.index.read(channel.id.as_str(), |reader| {
            let checkpoint = reader.checkpoint()?;
            let erased_below = reader.erased_below()?.unwrap_or(checkpoint.height);
            Ok(Stored { checkpoint, erased_below, webhooks: reader.webhooks()? })
        });
        // A scrape must not wait for a lost database once for each channel.
        let found = if has_failed { None } else { read.await.ok() };
        has_failed = found.is_none();
        stored.push((channel.as_ref(), found));
    }
    let text = render(&app.metrics, &stored).map_err(Problem::internal)?;
    Ok(([(header::CONTENT_TYPE, prometheus::TEXT_FORMAT)], text).into_response())
}

/// What the database says of a channel.
struct Stored {
    checkpoint: Checkpoint,
    erased_below: u64,
    webhooks: Vec<Webhook>,
}

/// A channel has no [`Stored`] if the database failed.
fn render(
    counters: &Counters,
    channels: &[(&Channel, Option<Stored>)],
) -> prometheus::Result<String> {
    let registry = Registry::new();
    registry.register(Box::new(prometheus::process_collector::ProcessCollector::for_self()))?;
    registry.register(Box::new(counters.requests.clone()))?;
    registry.register(Box::new(counters.submits.clone()))?;
    let of_channel = gauges(&registry, &OF_CHANNEL, &["channel"])?;
    let of_webhook = gauges(&registry, &OF_WEBHOOK, &["channel", "webhook"])?;
    for (channel, stored) in channels {
        let id = channel.id.as_str();
        let height = channel.height();
        let gaps = stored.iter().flat_map(|stored| &stored.checkpoint.gaps);
        let values = [
            height,
            channel.ledger_height(),
            channel.ledger_height().saturating_sub(height),
            gaps.map(|gap| gap.last_block - gap.first_block + 1).sum(),
            (stored.is_none() || channel.failure.lock().is_some()).into(),
            (*channel.is_other_ledger.borrow()).into(),
            stored.as_ref().map_or(0, |stored| stored.erased_below),
        ];
        set(&of_channel, &[id], &values);
        for hook in stored.iter().flat_map(|stored| &stored.webhooks) {
            let values =
                [hook.failure.is_some().into(), height.saturating_sub(hook.next.block + 1)];
            set(&of_webhook, &[id, &hook.id], &values);
        }
    }
    let is_shown = |id: &str| channels.iter().any(|(channel, _)| channel.id.as_str() == id);
    let mut families = registry.gather();
    for family in &mut families {
        family.mut_metric().retain(|series| {
            series
                .get_label()
                .iter()
                .all(|label| label.name() != "channel" || is_shown(label.value()))
        });
    }
    families.retain(|family| !family.get_metric().is_empty());
    prometheus::TextEncoder::new().encode_to_string(&families)
}

fn gauges(
    registry: &Registry,
    names: &[(&str, &str)],
    labels: &[&str],
) -> prometheus::Result<Vec<IntGaugeVec>> {
    let register = |(name, help): &(&str, &str)| {
        let gauge = IntGaugeVec::new(Opts::new(*name, *help), labels)?;
        registry.register(Box::new(gauge.clone())).map(|()| gauge)
    };
    names.iter().map(register).collect()
}

fn set(gauges: &[IntGaugeVec], labels: &[&str], values: &[u64]) {
    assert_eq!(gauges.len(), values.len(), "one value for each gauge");
    for (gauge, value) in gauges.iter().zip(values) {
        gauge.with_label_values(labels).set(i64::try_from(*value).unwrap_or(i64::MAX));
    }
}
