//! What the calls of one connection have read, from which its pings and windows follow.

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::holder::Holder;

/// A connection counts as busy each time that members have sent this much.
const BUSY_BYTES: u64 = 64 * 1024;

/// The traffic from a connection's client.
#[derive(Debug)]
pub(crate) struct Intake {
    reading: Mutex<Reading>,
    busy: Notify,
}

/// An [`Intake`] at one moment.
#[derive(Debug, Clone)]
pub(crate) struct Reading {
    /// When the client last showed that it is alive.
    pub heard: Instant,
    /// The bytes that authenticated calls have read.
    pub bytes: u64,
    /// The holder of the last such call.
    pub member: Option<Holder>,
}

impl Intake {
    pub fn new() -> Self {
        let reading = Reading { heard: Instant::now(), bytes: 0, member: None };
        Self { reading: Mutex::new(reading), busy: Notify::new() }
    }

    pub fn reading(&self) -> Reading {
        self.reading.lock().clone()
    }

    /// Notes a sign of life.
    pub fn hear(&self) {
        self.reading.lock().heard = Instant::now();
    }

    /// Notes that a call has read `bytes`.
    pub fn count(&self, holder: Holder, bytes: usize) {
        let mut reading = self.reading.lock();
        reading.heard = Instant::now();
        if holder.is_stranger() {
            return;
        }
        let steps = reading.bytes / BUSY_BYTES;
        reading.bytes += bytes as u64;
        reading.member = Some(holder);
        if reading.bytes / BUSY_BYTES > steps {
            self.busy.notify_one();
        }
    }

    /// Resolves when the connection has been busy since the last call.
    pub async fn busy(&self) {
        self.busy.notified().await;
    }
}
