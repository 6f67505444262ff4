//! One backup: its copies in segments, and its index.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use futures::stream::{self, BoxStream};
use futures::{Stream, StreamExt, TryStreamExt};
use prost::Message as _;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::task::spawn_blocking;
use weft_base::format::{Format, JsonError};
use weft_crypto::{Suite, sha256};
use weft_protos::backup::Record;
use weft_protos::backup::record::Kind;
use weft_types::block;

use crate::error::ArchiveError;
use crate::remote::LARGEST_INDEX;
use crate::repository::Repository;
use crate::seal::Keys;
use crate::segment::{MOST_SEGMENTS, Segment};

/// Bytes of records from which a segment is full.
const SEGMENT: usize = 4 << 20;

/// The first byte of an index. Then come the SHA-256 of the rest, by which damage differs from a wrong
/// key, and the sealed JSON, which names the version of Weft that wrote it.
const VERSION: u8 = 1;
const FORMAT: Format = Format::new("the backup", VERSION as u64);

/// The id of a backup that begins at that time, RFC 3339 in UTC. Ids of a network sort by time.
///
/// # Errors
/// When the system has no random numbers.
pub fn new_id(network: &str, time: &str) -> Result<String, ArchiveError> {
    let random = weft_crypto::random_bytes::<2>().map_err(ArchiveError::at("name the backup"))?;
    Ok(format!("{network}_{}_{}", time.replace(['-', ':'], ""), hex::encode(random)))
}

/// What a backup has.
#[derive(Serialize, Deserialize, Debug, PartialEq, Eq)]
pub struct Index<T> {
    /// Everything but ledgers.
    pub contents: T,
    /// The segments of each copy, in their order, by the name of those whom it is for.
    pub copies: BTreeMap<String, Vec<Segment>>,
}

/// A backup that is there, or is being written. Cheap to clone.
#[derive(Clone)]
pub struct Backup {
    /// Where it is.
    pub repository: Repository,
    /// Its name there.
    pub id: String,
    /// The user's keys.
    pub keys: Arc<Keys>,
}

impl Backup {
    /// Writes a copy, and checks it as it is read back.
    ///
    /// # Errors
    /// That of the records, or [`ArchiveError`].
    pub async fn write<E: From<ArchiveError>>(
        &self,
        records: impl Stream<Item = Result<Record, E>>,
    ) -> Result<Vec<Segment>, E> {
        self.write_at_most(MOST_SEGMENTS, records).await
    }

    /// Writes a copy as [`Backup::write`] does, and adds it to an index. It stops at the segment that
    /// would make all copies together too large.
    ///
    /// # Errors
    /// As [`Backup::write`].
    pub async fn add<T, E: From<ArchiveError>>(
        &self,
        index: &mut Index<T>,
        name: String,
        records: impl Stream<Item = Result<Record, E>>,
    ) -> Result<(), E> {
        let room = MOST_SEGMENTS.saturating_sub(index.copies.values().map(Vec::len).sum());
        index.copies.insert(name, self.write_at_most(room, records).await?);
        Ok(())
    }

    async fn write_at_most<E: From<ArchiveError>>(
        &self,
        room: usize,
        records: impl Stream<Item = Result<Record, E>>,
    ) -> Result<Vec<Segment>, E> {
        let (mut records, mut segments, mut plain) = (pin!(records), Vec::new(), Vec::new());
        while let Some(record) = records.try_next().await? {
            if segments.len() >= room {
                return Err(ArchiveError::TooLarge(self.id.clone()).into());
            }
            // A vector grows as needed.
            let _ = record.encode_length_delimited(&mut plain);
            if plain.len() >= SEGMENT {
                segments.push(self.put(std::mem::take(&mut plain)).await?);
            }
        }
        if !plain.is_empty() {
            segments.push(self.put(plain).await?);
        }
        self.verify(&segments).await?;
        Ok(segments)
    }

    async fn put(&self, plain: Vec<u8>) -> Result<Segment, ArchiveError> {
        let (keys, id) = (self.keys.clone(), self.id.clone());
        let seal = move || keys.seal(&id, &plain).map(|sealed| (Segment::of(&sealed), sealed));
        let sealed = spawn_blocking(seal).await.map_err(ArchiveError::at("seal the backup"))?;
        let (segment, sealed) = sealed.map_err(ArchiveError::at("seal the backup"))?;
        self.repository.put(&self.id, &segment.digest, sealed.into()).await?;
        Ok(segment)
    }

    /// Reads a whole copy: every segment opens, every block follows from the one before, and it has its
    /// end.
    ///
    /// # Errors
    /// [`ArchiveError::Damaged`], [`ArchiveError::Destination`].
    pub async fn verify(&self, segments: &[Segment]) -> Result<(), ArchiveError> {
        let mut records = self.read(segments.to_vec());
        let (mut suite, mut previous): (Option<Suite>, _) = (None, Bytes::new());
        while let Some(record) = records.try_next().await? {
            match record.kind {
                Some(Kind::Store(_)) => (suite, previous) = (None, Bytes::new()),
                Some(Kind::Block(next)) => {
                    let suite = *suite.get_or_insert_with(|| block::suite_of(&next));
                    let header = block::check(suite, &next).and_then(|()| block::header(&next));
                    let header = header.map_err(|error| self.damaged(error))?;
                    if header.previous_hash != previous {
                        return Err(
                            self.damaged(format!("block {} is not of its chain", header.number))
                        );
                    }
                    previous = block::header_hash(suite, header).into();
                }
                Some(Kind::End(_)) => return Ok(()),
                Some(Kind::Entries(_)) | None => {}
            }
        }
        Err(self.damaged("a copy has no end"))
    }

    /// The records of a copy.
    pub fn read(&self, segments: Vec<Segment>) -> BoxStream<'static, Result<Record, ArchiveError>> {
        let backup = self.clone();
        let segments = stream::iter(segments).then(move |segment| backup.clone().get(segment));
        segments.map_ok(|records| stream::iter(records).map(Ok)).try_flatten().boxed()
    }

    async fn get(self, segment: Segment) -> Result<Vec<Record>, ArchiveError> {
        let sealed = self.repository.get(&self.id, &segment.digest, segment.bytes).await?;
        let open = move || {
            let damaged = |how| self.damaged(format!("segment {:.12} is {how}", segment.digest));
            let sealed = sealed.ok_or_else(|| damaged("missing"))?;
            let plain =
                (Segment::of(&sealed) == segment).then(|| self.keys.open(&self.id, &sealed));
            let mut plain = Bytes::from(plain.flatten().ok_or_else(|| damaged("altered"))?);
            let mut records = Vec::new();
            while !plain.is_empty() {
                records.push(
                    Record::decode_length_delimited(&mut plain)
                        .map_err(|_| damaged("malformed"))?,
                );
            }
            Ok(records)
        };
        spawn_blocking(open).await.map_err(ArchiveError::at("open the backup"))?
    }

    /// Writes the index, by which the backup comes to exist, and reads it back.
    ///
    /// # Errors
    /// [`ArchiveError`].
    pub async fn finish<T: Serialize + DeserializeOwned>(
        &self,
        index: &Index<T>,
    ) -> Result<(), ArchiveError> {
        let plain = serde_json::to_vec(&FORMAT.stamp(index))
            .map_err(ArchiveError::at("write the index"))?;
        let sealed =
            self.keys.seal(&self.id, &plain).map_err(ArchiveError::at("seal the index"))?;
        let stored = [&[VERSION][..], &sha256(&sealed)[..], &sealed].concat();
        if stored.len() as u64 > LARGEST_INDEX {
            return Err(ArchiveError::TooLarge(self.id.clone()));
        }
        let last = index.copies.values().flatten().next_back();
        self.repository.put_index(&self.id, stored.into(), last).await?;
        self.index::<T>().await.map(drop)
    }

    /// Reads the index.
    ///
    /// # Errors
    /// [`ArchiveError`].
    pub async fn index<T: DeserializeOwned>(&self) -> Result<Index<T>, ArchiveError> {
        let id = || self.id.clone();
        let stored =
            self.repository.index(&self.id).await?.ok_or_else(|| ArchiveError::Missing(id()))?;
        let parts = stored
            .split_first()
            .and_then(|(format, rest)| Some((format, rest.split_at_checked(32)?)));
        let (format, (_, sealed)) = parts
            .filter(|(_, (digest, sealed))| sha256(sealed)[..] == **digest)
            .ok_or_else(|| self.damaged("its index is altered"))?;
        let plain = self.keys.open(&self.id, sealed);
        let newer = |source| ArchiveError::Format { id: id(), source };
        // The sealed version comes first, as it has the version of Weft beside it.
        if let Some(Err(JsonError::Format(source))) =
            plain.as_ref().map(|json| FORMAT.check_json(json))
        {
            return Err(newer(source));
        }
        FORMAT.check((*format).into(), None).map_err(newer)?;
        let plain = plain.ok_or_else(|| ArchiveError::WrongKey(id()))?;
        // The parser's own words may quote a key.
        serde_json::from_slice(&plain)
            .map_err(|_| self.damaged("its index has objects of another version"))
    }

    fn damaged(&self, what: impl ToString) -> ArchiveError {
        ArchiveError::Damaged { id: self.id.clone(), what: what.to_string() }
    }
}
