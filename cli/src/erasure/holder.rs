//! Those who may have private values, and what each says about its erasures.

use std::collections::BTreeMap;

use serde::Serialize;
use weft_client::Operations;
use weft_console::ERASED_METRIC;
use weft_converge::port;
use weft_model::text::report;
use weft_plan::exposition;

/// What holds private values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// A peer of this owner.
    Peer,
    /// A console of this owner.
    Console,
    /// A backup in a cluster.
    Backup,
    /// A checkpoint on this machine.
    Checkpoint,
    /// A member of the channel that has no peer here.
    Member,
}

/// One holder.
#[derive(Clone, Debug)]
pub struct Holder {
    pub(super) kind: Kind,
    pub(super) name: String,
    /// The organization of a peer.
    pub(super) msp_id: Option<String>,
    /// For each channel that it holds, the block below which it has erased every purged value, if it
    /// says so; or why it cannot be asked.
    pub(super) erased_below: Result<BTreeMap<String, Option<u64>>, String>,
    /// What ends a copy, such as "you delete it".
    pub(super) until: Option<String>,
}

impl Holder {
    /// Asks a peer at its operations port, or records why that is out of reach.
    pub async fn peer(name: &str, msp_id: &str, port: Result<&Operations, String>) -> Self {
        let ask = async {
            let found = port::report(port?, false).await.map_err(|error| report(&error))?;
            if found.is_starting {
                return Err("it is starting".to_owned());
            }
            let channels = found.channels.into_iter();
            Ok(channels.map(|(id, own)| (id, own.holdings.erased_below)).collect())
        };
        Self {
            kind: Kind::Peer,
            name: name.to_owned(),
            msp_id: Some(msp_id.to_owned()),
            erased_below: ask.await,
            until: None,
        }
    }

    /// A console, with the channels of which it may have private values.
    pub fn console(name: String, erased_below: Result<BTreeMap<String, u64>, String>) -> Self {
        let erased_below = erased_below.map(known);
        Self { kind: Kind::Console, name, msp_id: None, erased_below, until: None }
    }

    /// A console that has answered with its metrics.
    pub fn console_of_metrics(name: String, metrics: Result<String, String>) -> Self {
        let read = |text: String| {
            let samples = exposition::read(&text);
            let channels = samples.iter().filter_map(|sample| sample.labels.get("channel"));
            let height = |id: &String| exposition::of_channel(&samples, ERASED_METRIC, id);
            channels.map(|id| (id.clone(), height(id))).collect()
        };
        Self { erased_below: metrics.map(read), ..Self::console(name, Ok(BTreeMap::new())) }
    }

    /// A backup or a checkpoint. It may have any value of a channel that `erased_below` lacks.
    pub fn copy(
        kind: Kind,
        name: String,
        erased_below: BTreeMap<String, u64>,
        until: String,
    ) -> Self {
        Self { kind, name, msp_id: None, erased_below: Ok(known(erased_below)), until: Some(until) }
    }
}

fn known(heights: BTreeMap<String, u64>) -> BTreeMap<String, Option<u64>> {
    heights.into_iter().map(|(channel, height)| (channel, Some(height))).collect()
}
