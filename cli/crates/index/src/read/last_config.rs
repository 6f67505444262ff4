//! The config that was read last. Most pages need the one in force, and building it verifies certificates.

use std::sync::Arc;

use parking_lot::Mutex;
use prost::Message as _;
use weft_config::Bundle;
use weft_protos::common::Config;
use weft_types::ChannelId;

/// Clones share it.
#[derive(Clone, Default)]
pub(crate) struct LastConfig(Arc<Mutex<Option<Built>>>);

struct Built {
    stored: Vec<u8>,
    bundle: Bundle,
}

impl LastConfig {
    /// The config with these stored bytes; `None` if they are damaged.
    pub(super) fn bundle(&self, channel: &str, stored: Vec<u8>) -> Option<Bundle> {
        let channel = ChannelId::new(channel).ok()?;
        if let Some(last) = &*self.0.lock()
            && last.stored == stored
            && *last.bundle.channel_id() == channel
        {
            return Some(last.bundle.clone());
        }
        let bundle = Bundle::ordered(channel, Config::decode(stored.as_slice()).ok()?).ok()?;
        *self.0.lock() = Some(Built { stored, bundle: bundle.clone() });
        Some(bundle)
    }
}
