//! Bounds the bytes of the segments that are being read or written.

use parking_lot::{Condvar, Mutex};

/// Admits transfers in the order of their arrival, so that none starves.
pub(super) struct Transfers {
    limit_bytes: u64,
    queue: Mutex<Queue>,
    changed: Condvar,
}

#[derive(Default)]
struct Queue {
    running_bytes: u64,
    arrived: u64,
    admitted: u64,
}

/// An admitted transfer. It ends when it is dropped.
pub(super) struct Transfer<'a> {
    transfers: &'a Transfers,
    bytes: u64,
}

impl Transfers {
    pub(super) fn new(limit_bytes: u64) -> Self {
        Self { limit_bytes, queue: Mutex::default(), changed: Condvar::new() }
    }

    /// Waits for room. A transfer that exceeds the limit runs alone.
    pub(super) fn admit(&self, bytes: u64) -> Transfer<'_> {
        let mut queue = self.queue.lock();
        let position = queue.arrived;
        queue.arrived += 1;
        let has_room = |running: u64| running == 0 || running + bytes <= self.limit_bytes;
        while queue.admitted != position || !has_room(queue.running_bytes) {
            self.changed.wait(&mut queue);
        }
        queue.admitted += 1;
        queue.running_bytes += bytes;
        self.changed.notify_all();
        Transfer { transfers: self, bytes }
    }
}

impl Drop for Transfer<'_> {
    fn drop(&mut self) {
        self.transfers.queue.lock().running_bytes -= self.bytes;
        self.transfers.changed.notify_all();
    }
}
