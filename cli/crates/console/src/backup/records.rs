//! The records as a copy: one store, whose entries are the lines of [`weft_index::backup`]. On its way
//! back it may be preceded by the heights of the restored ledgers.

use std::pin::pin;
use std::time::Duration;

use futures::stream::{self, BoxStream};
use futures::{Stream, StreamExt as _, TryStreamExt as _};
use tokio::sync::mpsc;
use weft_index::backup::{Heights, Imported};
use weft_index::{Index, Location};
use weft_protos::backup::record::Kind;
use weft_protos::backup::{End, Entries, Entry, Record, Store};
use weft_types::ChannelId;

use crate::database;
use crate::error::{Cause, ConsoleError};
use crate::network::{Description, Network, within};
use crate::server::Options;

const STORE: &str = "console";
/// The column of the lines, by their numbers.
const LINES: &str = "lines";
/// The column of the heights, each as eight bytes under its channel's id.
const HEIGHTS: &str = "heights";

/// Lines between the network and the database.
const AHEAD: usize = 16;
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// Which way records go.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// Into a backup.
    Out,
    /// Out of a backup, while no console serves from the database.
    In,
}

/// The audit log, idempotency keys and webhooks of a console, which may be running.
pub struct Records {
    index: Index,
}

impl Records {
    /// Opens the database of a console with these options, or creates it for an import.
    ///
    /// # Errors
    /// [`ConsoleError`] names the database.
    pub async fn open(options: &Options, direction: Direction) -> Result<Self, ConsoleError> {
        Self::at(location(options)?, direction).await
    }

    pub(super) async fn at(location: Location, direction: Direction) -> Result<Self, ConsoleError> {
        // A mistyped path must not give an empty backup.
        if let (Location::Sqlite(path), Direction::Out) = (&location, direction) {
            path.metadata().map_err(ConsoleError::file(path))?;
        }
        let opening = format!("open {location}");
        Ok(Self { index: Index::open(location).await.map_err(ConsoleError::step(opening))? })
    }

    /// A copy of them.
    pub fn export(&self) -> BoxStream<'static, Result<Record, ConsoleError>> {
        let entries = self.index.export().enumerate().map(|(number, line)| {
            let value = line.map_err(ConsoleError::step("read the console's records"))?.into();
            let key = (number as u64).to_be_bytes().to_vec().into();
            let entries = vec![Entry { key, value }];
            Ok(Kind::Entries(Entries { column: LINES.to_owned(), entries }))
        });
        let store = Kind::Store(Store { name: STORE.to_owned(), ..Store::default() });
        let kinds = stream::iter([Ok(store)]).chain(entries);
        let kinds = kinds.chain(stream::iter([Ok(Kind::End(End {}))]));
        kinds.map_ok(|kind| Record { kind: Some(kind) }).boxed()
    }

    /// Adds what they lack of a copy: all of it, or nothing. No webhook stays beyond `heights`.
    ///
    /// # Errors
    /// The stream's error, or why the copy or the database cannot be used.
    pub async fn import<E: Into<Cause>>(
        &self,
        records: impl Stream<Item = Result<Record, E>>,
        mut heights: Heights,
    ) -> Result<Imported, ConsoleError> {
        let imported = async {
            let mut records = pin!(records.map_err(Into::<Cause>::into));
            read_heading(&mut records, &mut heights).await?;
            let (sender, lines) = mpsc::channel(AHEAD);
            let (sent, imported) =
                tokio::join!(send(records, sender), self.index.import(lines, heights));
            // A stream that broke is why the copy is not whole.
            imported.map_err(|error| sent.err().unwrap_or_else(|| error.into()))
        };
        imported.await.map_err(ConsoleError::step("import the console's records"))
    }

    /// Asks the peers for the height of each channel with webhooks that `known` lacks, and moves
    /// webhooks that are beyond it back.
    ///
    /// # Errors
    /// [`ConsoleError::Step`] names a channel for which no peer answers.
    pub async fn rewind_to_peers(
        &self,
        options: &Options,
        known: &Heights,
    ) -> Result<(), ConsoleError> {
        let channels = self.index.channels_with_webhooks().await;
        let mut channels = channels.map_err(ConsoleError::step("read the webhooks"))?;
        channels.retain(|channel| !known.contains_key(channel));
        if channels.is_empty() {
            return Ok(());
        }
        let network = Network::open(Description::read(&options.profile, &options.settings)?)?;
        let mut heights = Heights::new();
        for channel in channels {
            let asking = ConsoleError::step(format!("ask for the height of {channel}"));
            let height = height(&network, &channel).await.map_err(asking)?;
            heights.insert(channel, height);
        }
        self.index.rewind_webhooks(heights).await.map_err(ConsoleError::step("rewind the webhooks"))
    }
}

pub(super) fn location(options: &Options) -> Result<Location, ConsoleError> {
    database::location(&options.settings, options.database_url.clone())
}

/// Reads up to the beginning of the store.
async fn read_heading(
    mut records: impl Stream<Item = Result<Record, Cause>> + Unpin,
    heights: &mut Heights,
) -> Result<(), Cause> {
    loop {
        match records.try_next().await?.and_then(|record| record.kind) {
            Some(Kind::Store(store)) if store.name == STORE => return Ok(()),
            Some(Kind::Entries(Entries { column, entries })) if column == HEIGHTS => {
                for Entry { key, value } in entries {
                    let height = u64::from_be_bytes(value.as_ref().try_into()?);
                    heights.insert(String::from_utf8(key.into())?, height);
                }
            }
            _ => return Err("the copy is not a console's".into()),
        }
    }
}

/// Passes the lines on, until they end or nobody takes them.
async fn send(
    mut records: impl Stream<Item = Result<Record, Cause>> + Unpin,
    sender: mpsc::Sender<Vec<u8>>,
) -> Result<(), Cause> {
    while let Some(Kind::Entries(Entries { entries, .. })) =
        records.try_next().await?.and_then(|record| record.kind)
    {
        for entry in entries {
            if sender.send(entry.value.into()).await.is_err() {
                return Ok(());
            }
        }
    }
    Ok(())
}

/// The height at the first peer that answers. One that lags only causes deliveries to be repeated.
async fn height(network: &Network, channel: &str) -> Result<u64, Cause> {
    let id = ChannelId::new(channel)?;
    let mut failure: Cause = "the profile has no peer of it".into();
    for node in network.peers_of(channel) {
        let Some(peer) = network.reader.peer(node) else { continue };
        match within(ANSWER_TIMEOUT, &node.name, peer.chain_info(&id)).await {
            Ok(info) => return Ok(info.height),
            Err(error) => failure = error.into(),
        }
    }
    Err(failure)
}
