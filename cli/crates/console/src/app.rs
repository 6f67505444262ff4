//! What all tasks and requests share.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use parking_lot::{Mutex, RwLock};
use tokio::sync::{Notify, watch};
use weft_base::shares::Shares;
use weft_index::{Index, Time};
use weft_model::console::Settings;

use crate::access::Person;
use crate::channel::Channel;
use crate::counters::Counters;
use crate::network::Network;
use crate::rate::Rate;
use crate::sessions::Sessions;

pub(crate) struct App {
    /// Without a login, they have the owner's role.
    pub settings: Settings,
    pub index: Index,
    pub network: RwLock<Arc<Network>>,
    pub channels: RwLock<BTreeMap<String, Arc<Channel>>>,
    pub channel_added: Notify,
    /// Tells this console from others on the same database.
    pub replica: String,
    pub metrics: Counters,
    /// The idempotency keys whose calls are being endorsed here.
    pub busy_keys: Mutex<HashSet<String>>,
    /// Why no peer lists its channels.
    pub failure: Mutex<Option<String>>,
    pub sessions: Arc<Sessions>,
    pub rate: Mutex<Rate>,
    /// Open streams and exports, by person.
    pub streams: Shares<String>,
    /// Becomes `true` at shutdown, which ends the streams.
    pub is_stopping: watch::Sender<bool>,
}

impl App {
    pub(crate) fn network(&self) -> Arc<Network> {
        self.network.read().clone()
    }

    /// The channels that a person may read.
    pub(crate) fn channels_of(&self, person: &Person) -> Vec<Arc<Channel>> {
        let channels = self.channels.read();
        let may_read = |channel: &&Arc<Channel>| {
            person.grant(&self.settings.roles, channel.id.as_str()).is_some()
        };
        channels.values().filter(may_read).cloned().collect()
    }
}

pub(crate) fn now() -> Time {
    weft_rpc::clock::now().into()
}
