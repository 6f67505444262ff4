//! A cache of authorized requests. Clients repeat requests, and a lookup is faster than verifying a
//! signature. An entry is valid for the very configuration under which the request was authorized, not
//! even for another channel of the same name.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use weft_config::Bundle;
use weft_crypto::Digest;
use weft_msp::policy::SignedData;

/// Entries, as many as in Fabric.
const MAX_ENTRIES: usize = 1000;
/// Lifetime of an entry: certificates can expire.
const MAX_AGE: Duration = Duration::from_secs(60);

/// The cache.
#[derive(Default)]
pub(super) struct AuthCache(Mutex<HashMap<Digest, Entry>>);

struct Entry {
    bundle: Weak<Bundle>,
    added: Instant,
}

impl AuthCache {
    /// Whether a request was authorized under this very configuration.
    pub(super) fn contains(&self, bundle: &Arc<Bundle>, signed: &SignedData) -> bool {
        let entries = self.0.lock();
        let entry = entries.get(&key(bundle, signed));
        entry.is_some_and(|entry| {
            entry.bundle.as_ptr() == Arc::as_ptr(bundle) && entry.added.elapsed() < MAX_AGE
        })
    }

    /// Adds an authorized request.
    pub(super) fn add(&self, bundle: &Arc<Bundle>, signed: &SignedData) {
        let mut entries = self.0.lock();
        if entries.len() >= MAX_ENTRIES {
            entries.retain(|_, entry| entry.added.elapsed() < MAX_AGE);
        }
        if entries.len() >= MAX_ENTRIES {
            entries.clear();
        }
        let entry = Entry { bundle: Arc::downgrade(bundle), added: Instant::now() };
        entries.insert(key(bundle, signed), entry);
    }
}

/// Hashes each part first, so that no bytes can move from one to the next.
fn key(bundle: &Bundle, signed: &SignedData) -> Digest {
    let channel = bundle.channel_id().as_str().as_bytes();
    let parts = [channel, &signed.data, &signed.signature, &signed.identity];
    let suite = bundle.suite();
    suite.hash_parts(parts.map(|part| suite.hash(part)))
}
