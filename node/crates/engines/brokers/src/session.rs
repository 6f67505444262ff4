//! A session: one thread reads the partition, another one keeps checking the topic.

use std::ops::Range;
use std::sync::{Arc, OnceLock, Weak};
use std::thread;
use std::time::{Duration, Instant};

use tokio::runtime::Handle;
use tokio::sync::mpsc;
use weft_engine::partition::{Fault, Offset, Reply};
use weft_settings::Kafka;

use crate::clients::Clients;
use crate::topic::Topic;

/// Replies that may wait for the engine.
const AHEAD: usize = 16;
/// How soon the threads notice the end of the session.
const STEP: Duration = Duration::from_millis(100);
/// Time between two checks of the topic.
const CHECK: Duration = Duration::from_secs(2);
/// How long a check is tried again, since another broker may answer.
const PATIENCE: Duration = Duration::from_secs(5);

/// The execution of one [`Request::Open`](weft_engine::partition::Request::Open). No method blocks.
/// Dropping it closes it.
pub struct Session {
    replies: mpsc::Receiver<Reply>,
    /// The session's thread owns them, as their destruction waits for the network.
    clients: Weak<OnceLock<Clients>>,
}

impl Session {
    /// Begins a session. `runtime` only lends its `block_on`.
    #[must_use]
    pub fn open(topic: Topic, access: Kafka, from: Offset, create: bool, runtime: Handle) -> Self {
        let ((sender, replies), slot) = (mpsc::channel(AHEAD), Arc::new(OnceLock::new()));
        let (clients, unborn) = (Arc::downgrade(&slot), sender.clone());
        let work = move || {
            let served = Clients::new(topic, &access, runtime).and_then(|clients| {
                Work { clients: slot.get_or_init(|| clients), sender: &sender }.run(from, create)
            });
            let _ = served.map_err(|fault| sender.blocking_send(Reply::Failed(fault)));
        };
        if let Err(error) = thread::Builder::new().name("kafka-read".into()).spawn(work) {
            let _ = unborn.try_send(Reply::Failed(no_thread(&error)));
        }
        Self { replies, clients }
    }

    /// Appends a record, best effort.
    pub fn append(&self, record: &[u8]) {
        if let Some(clients) = self.clients.upgrade().as_deref().and_then(OnceLock::get) {
            clients.append(record);
        }
    }

    /// The next reply; `None` behind [`Reply::Failed`].
    pub async fn next(&mut self) -> Option<Reply> {
        self.replies.recv().await
    }

    /// The next reply, if it is there already.
    pub fn try_next(&mut self) -> Option<Reply> {
        self.replies.try_recv().ok()
    }
}

fn no_thread(error: &std::io::Error) -> Fault {
    Fault::Unavailable(format!("no thread can be started: {error}"))
}

struct Work<'a> {
    clients: &'a Clients,
    sender: &'a mpsc::Sender<Reply>,
}

impl Work<'_> {
    fn run(&self, from: Offset, create: bool) -> Result<(), Fault> {
        let Range { start: first, end } = self.check(create)?;
        self.clients.seek(from.max(first))?;
        self.send(Reply::Opened { first, end })?;
        // Whichever fails first ends the other.
        let fail = |fault| self.clients.observer.fail(fault);
        thread::scope(|scope| {
            let watcher = thread::Builder::new().name("kafka-check".into());
            let watcher = watcher.spawn_scoped(scope, || self.watch().map_err(fail));
            let read = watcher.map_err(|error| no_thread(&error)).and_then(|_| self.read());
            let _ = read.map_err(fail);
        });
        self.clients.observer.check()
    }

    fn read(&self) -> Result<(), Fault> {
        loop {
            self.goes_on()?;
            if let Some(record) = self.clients.read(STEP)? {
                self.send(record)?;
            }
        }
    }

    fn watch(&self) -> Result<(), Fault> {
        loop {
            self.pause(CHECK)?;
            self.check(false)?;
        }
    }

    /// Checks the topic, after creating it if it is missing and may be.
    fn check(&self, create: bool) -> Result<Range<Offset>, Fault> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let passing = match self.clients.check() {
                Err(Fault::Missing) if create => match self.clients.create() {
                    Ok(()) => Fault::Unavailable("the new topic is not served yet".into()),
                    Err(fault @ Fault::Unavailable(_)) => fault,
                    Err(lasting) => return Err(lasting),
                },
                Err(fault @ Fault::Unavailable(_)) => fault,
                lasting => return lasting,
            };
            self.pause(STEP)?;
            if deadline <= Instant::now() {
                return Err(passing);
            }
        }
    }

    fn pause(&self, time: Duration) -> Result<(), Fault> {
        let end = Instant::now() + time;
        while Instant::now() < end {
            self.goes_on()?;
            thread::sleep(STEP);
        }
        self.goes_on()
    }

    fn goes_on(&self) -> Result<(), Fault> {
        self.clients.observer.check()?;
        if self.sender.is_closed() { Err(closed()) } else { Ok(()) }
    }

    fn send(&self, reply: Reply) -> Result<(), Fault> {
        self.sender.blocking_send(reply).map_err(|_| closed())
    }
}

/// Ends the threads; nobody hears of it.
fn closed() -> Fault {
    Fault::Unavailable("the session was closed".into())
}
