//! Writes a copy, and uploads only the segments that an earlier backup lacks.
//!
//! The destination itself carries a segment over, so each backup has all its segments under its own
//! name. Deleting one, by the operator or by a lifecycle rule, never harms another.

use std::collections::HashMap;
use std::pin::pin;

use futures::{Stream, TryStreamExt as _};
use tokio::task::spawn_blocking;
use weft_protos::backup::record::Kind;
use weft_protos::backup::{Record, Store};

use crate::backup::{Backup, Index};
use crate::check::CopyCheck;
use crate::cutter::{Cutter, Piece};
use crate::error::ArchiveError;
use crate::lookup::of_store;
use crate::segment::{MOST_SEGMENTS, Segment};

/// A copy that is being written. Every segment is read back and checked.
pub struct CopyWriter<'a> {
    backup: &'a Backup,
    room: usize,
    cutter: Cutter,
    check: CopyCheck,
    segments: Vec<Segment>,
    earlier_id: &'a str,
    earlier: &'a [Segment],
    by_content: HashMap<&'a str, &'a Segment>,
}

impl Backup {
    /// Begins the next copy of an index. It stops at the segment that would make all copies together
    /// too large.
    pub fn writer<T>(&self, index: &Index<T>) -> CopyWriter<'_> {
        CopyWriter {
            backup: self,
            room: MOST_SEGMENTS.saturating_sub(index.copies.values().map(Vec::len).sum()),
            cutter: Cutter::default(),
            check: CopyCheck::default(),
            segments: Vec::new(),
            earlier_id: "",
            earlier: &[],
            by_content: HashMap::new(),
        }
    }

    /// Writes a whole copy.
    ///
    /// # Errors
    /// The records' error, or [`ArchiveError`].
    pub async fn write<E: From<ArchiveError>>(
        &self,
        records: impl Stream<Item = Result<Record, E>>,
    ) -> Result<Vec<Segment>, E> {
        let mut writer = self.writer(&Index { contents: (), copies: [].into() });
        writer.extend(records).await?;
        Ok(writer.finish().await?)
    }
}

impl<'a> CopyWriter<'a> {
    /// Reuses the segments of a copy in the backup `id`, as far as they are intact and have the
    /// present key.
    #[must_use]
    pub fn after(self, id: &'a str, earlier: &'a [Segment]) -> Self {
        let known =
            earlier.iter().filter_map(|segment| Some((segment.content.as_deref()?, segment)));
        Self { earlier_id: id, earlier, by_content: known.collect(), ..self }
    }

    /// Begins a channel whose chain continues the earlier copy's. Returns the number of the next
    /// block: the blocks before it need not be fetched from a node.
    ///
    /// # Errors
    /// [`ArchiveError`].
    pub async fn resume_chain(&mut self, channel: &str) -> Result<u64, ArchiveError> {
        self.cutter.cut();
        self.write_full().await?;
        let own = of_store(self.earlier, channel);
        // The last one is not full, and may have the copy's end.
        let full = own.and_then(<[Segment]>::split_last).map(|(_, full)| full).unwrap_or_default();
        let mut height = 0;
        for segment in full {
            if !self.carry(segment).await? {
                break;
            }
            height = self.check.height;
        }
        if height == 0 {
            let store = Store { name: channel.to_owned(), ..Store::default() };
            self.cutter.push(Record { kind: Some(Kind::Store(store)) });
        }
        Ok(height)
    }

    /// Adds records.
    ///
    /// # Errors
    /// The records' error, or [`ArchiveError`].
    pub async fn extend<E: From<ArchiveError>>(
        &mut self,
        records: impl Stream<Item = Result<Record, E>>,
    ) -> Result<(), E> {
        let mut records = pin!(records);
        while let Some(record) = records.try_next().await? {
            self.cutter.push(record);
            self.write_full().await?;
        }
        Ok(())
    }

    /// The segments for the index.
    ///
    /// # Errors
    /// [`ArchiveError`], also if the copy has no end.
    pub async fn finish(mut self) -> Result<Vec<Segment>, ArchiveError> {
        self.cutter.cut();
        self.write_full().await?;
        self.check.finish().map_err(|what| self.backup.damaged(what))?;
        Ok(self.segments)
    }

    async fn write_full(&mut self) -> Result<(), ArchiveError> {
        for piece in std::mem::take(&mut self.cutter.full) {
            let keys = self.backup.keys.clone();
            let named = spawn_blocking(move || (keys.fingerprint(&piece.plain), piece)).await;
            let (content, piece) = named.map_err(ArchiveError::at("seal the backup"))?;
            if let Some(known) = self.by_content.get(content.as_str()).copied()
                && self.carry(known).await?
            {
                continue;
            }
            self.upload(piece, content).await?;
        }
        Ok(())
    }

    async fn upload(
        &mut self,
        Piece { store, plain }: Piece,
        content: String,
    ) -> Result<(), ArchiveError> {
        self.check_room()?;
        let Backup { keys, id, repository } = self.backup.clone();
        let seal = move || keys.seal(&id, &plain).map(|sealed| (Segment::of(&sealed), sealed));
        let sealed = spawn_blocking(seal).await.map_err(ArchiveError::at("seal the backup"))?;
        let (segment, sealed) = sealed.map_err(ArchiveError::at("seal the backup"))?;
        repository.put(&self.backup.id, &segment.digest, sealed.into()).await?;
        let records = self.backup.clone().get(segment.clone()).await?;
        self.add(Segment { content: Some(content), store, ..segment }, &records)
    }

    /// `false` if the segment cannot be reused for any reason. An upload replaces it then.
    async fn carry(&mut self, earlier: &Segment) -> Result<bool, ArchiveError> {
        self.check_room()?;
        let mut segment = earlier.clone();
        segment.sealed_for.get_or_insert_with(|| self.earlier_id.to_owned());
        let backup = self.backup.clone();
        let Ok(sealed) = backup.repository.carry(self.earlier_id, &backup.id, &segment).await
        else {
            return Ok(false);
        };
        let open = move || {
            let plain = backup.open(&segment, sealed).ok()?;
            segment
                .content
                .as_ref()
                .filter(|content| **content == backup.keys.fingerprint(&plain))?;
            Some((backup.decode(&segment, plain).ok()?, segment))
        };
        match spawn_blocking(open).await.map_err(ArchiveError::at("open the backup"))? {
            Some((records, segment)) => self.add(segment, &records).map(|()| true),
            None => Ok(false),
        }
    }

    fn check_room(&self) -> Result<(), ArchiveError> {
        match self.segments.len() < self.room {
            true => Ok(()),
            false => Err(ArchiveError::TooLarge(self.backup.id.clone())),
        }
    }

    fn add(&mut self, segment: Segment, records: &[Record]) -> Result<(), ArchiveError> {
        self.segments.push(segment);
        let checked = records.iter().try_for_each(|record| self.check.take(record));
        checked.map_err(|what| self.backup.damaged(what))
    }
}
