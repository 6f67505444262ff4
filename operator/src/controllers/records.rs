//! The latest record of each manifest, beside the copy in the object's status.
//!
//! A record tells an edit from a manifest that lags, so an earlier one would hide an edit or repeat
//! it. The cache may show an earlier status, and a status may fail to be written. These records last
//! as long as the caches: new caches are listed from the API server.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use weft_api::ManifestRecord;

use crate::metrics::{ObjectKey, Watched};

/// The records that reconciles have made. Clones share them.
#[derive(Clone, Default)]
pub struct Records(Arc<Mutex<BTreeMap<ObjectKey, ManifestRecord>>>);

impl Records {
    /// The latest record of an object; `None` while its status has it.
    pub fn get(&self, object: &ObjectKey) -> Option<ManifestRecord> {
        self.0.lock().get(object).cloned()
    }

    /// Keeps the record of a reconcile, if it has one. Each later status of the object gets it.
    pub fn keep(&self, object: ObjectKey, record: Option<&ManifestRecord>) {
        if let Some(record) = record {
            self.0.lock().insert(object, record.clone());
        }
    }

    /// Drops the records of deleted objects.
    pub fn drop_deleted(&self, watched: &dyn Watched) {
        self.0.lock().retain(|object, _| watched.has(object));
    }
}
