//! The contracts that are connected or being launched.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::connection::Connection;
use crate::error::LaunchError;
use crate::instances::Instances;

/// Time after a failed launch in which calls fail at once.
const COOL_DOWN: Duration = Duration::from_secs(1);

/// The outcome of a launch.
pub(super) type Launched = Result<Arc<Instances>, Arc<LaunchError>>;

/// The state of a contract.
#[derive(Debug)]
enum Slot {
    /// The peer dials it, or waits for its registration.
    Launching(watch::Sender<Option<Launched>>),
    Ready(Arc<Instances>),
    Failed {
        at: Instant,
        error: Arc<LaunchError>,
    },
}

/// The next step for a caller that needs a contract.
#[derive(Debug)]
pub(super) enum Lookup {
    /// The contract is connected.
    Ready(Arc<Instances>),
    /// Wait for the outcome.
    Wait(watch::Receiver<Option<Launched>>),
    /// Launch it, and wait for the outcome.
    Launch(watch::Receiver<Option<Launched>>),
    /// A launch failed a moment ago.
    Failed(Arc<LaunchError>),
}

/// A contract of this id is already connected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("duplicate chaincodeID: {0}")]
pub(super) struct Duplicate(pub(super) String);

/// The contracts by the id that they register under.
#[derive(Debug, Default)]
pub(super) struct Registry {
    slots: Mutex<HashMap<String, Slot>>,
}

impl Registry {
    /// Finds a contract, or marks it as being launched.
    pub(super) fn look_up(&self, id: &str) -> Lookup {
        let mut slots = self.slots.lock();
        match slots.get(id) {
            Some(Slot::Ready(instances)) if instances.is_open() => {
                return Lookup::Ready(Arc::clone(instances));
            }
            Some(Slot::Launching(outcome)) => return Lookup::Wait(outcome.subscribe()),
            Some(Slot::Failed { at, error }) if at.elapsed() < COOL_DOWN => {
                return Lookup::Failed(Arc::clone(error));
            }
            _ => {}
        }
        let (outcome, receiver) = watch::channel(None);
        slots.insert(id.to_owned(), Slot::Launching(outcome));
        Lookup::Launch(receiver)
    }

    /// Whether the contract is connected.
    pub(super) fn is_connected(&self, id: &str) -> bool {
        matches!(self.slots.lock().get(id), Some(Slot::Ready(instances)) if instances.is_open())
    }

    /// Adds a contract whose first instance has sent REGISTER, and wakes the callers that wait for it.
    pub(super) fn register(
        &self,
        connection: &Arc<Connection>,
    ) -> Result<Arc<Instances>, Duplicate> {
        let mut slots = self.slots.lock();
        let id = connection.id();
        if matches!(slots.get(id), Some(Slot::Ready(other)) if other.is_open()) {
            return Err(Duplicate(id.to_owned()));
        }
        let instances = Arc::new(Instances::new(Arc::clone(connection)));
        let slot = slots.insert(id.to_owned(), Slot::Ready(Arc::clone(&instances)));
        drop(slots);
        if let Some(Slot::Launching(outcome)) = slot {
            outcome.send_replace(Some(Ok(Arc::clone(&instances))));
        }
        Ok(instances)
    }

    /// Adds an instance that has sent REGISTER, beside those that the contract has.
    pub(super) fn join(&self, connection: &Arc<Connection>) {
        // The last other stream may end, or a first one begin, between the two steps.
        while self.register(connection).is_err() {
            if let Some(Slot::Ready(instances)) = self.slots.lock().get(connection.id())
                && instances.join(connection)
            {
                return;
            }
        }
    }

    /// Records a failed launch, unless the contract has registered meanwhile.
    pub(super) fn fail(&self, id: &str, error: LaunchError) {
        let error = Arc::new(error);
        let mut slots = self.slots.lock();
        if !matches!(slots.get(id), Some(Slot::Launching(_))) {
            return;
        }
        let failed = Slot::Failed { at: Instant::now(), error: Arc::clone(&error) };
        let slot = slots.insert(id.to_owned(), failed);
        drop(slots);
        if let Some(Slot::Launching(outcome)) = slot {
            outcome.send_replace(Some(Err(error)));
        }
    }

    /// Removes a contract after its last stream has ended.
    pub(super) fn deregister(&self, id: &str) {
        let mut slots = self.slots.lock();
        if matches!(slots.get(id), Some(Slot::Ready(instances)) if !instances.is_open()) {
            slots.remove(id);
        }
    }

    /// The outcome of the contract's launch, while it is pending.
    pub(super) fn awaited(&self, id: &str) -> Option<watch::Receiver<Option<Launched>>> {
        match self.slots.lock().get(id) {
            Some(Slot::Launching(outcome)) => Some(outcome.subscribe()),
            _ => None,
        }
    }

    /// Ends all connections and launches.
    pub(super) fn close(&self) {
        let slots = std::mem::take(&mut *self.slots.lock());
        for slot in slots.into_values() {
            match slot {
                Slot::Ready(instances) => instances.close(),
                Slot::Launching(outcome) => {
                    outcome.send_replace(Some(Err(Arc::new(LaunchError::Shutdown))));
                }
                Slot::Failed { .. } => {}
            }
        }
    }
}
