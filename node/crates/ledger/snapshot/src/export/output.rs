//! The binary files of an export, with their hashes.

use std::collections::BTreeMap;
use std::path::Path;

use weft_crypto::Digest;

use crate::error::SnapshotError;
use crate::file::Writer;
use crate::layout::Pair;
use crate::progress::Progress;

pub(super) struct Output<'a> {
    directory: &'a Path,
    pub(super) progress: &'a Progress,
    hashes: BTreeMap<&'static str, Digest>,
}

/// The open files of a pair.
pub(super) struct Files<'a> {
    pair: Pair,
    pub(super) data: Writer<'a>,
    pub(super) counts: Writer<'a>,
}

impl<'a> Output<'a> {
    pub(super) fn new(directory: &'a Path, progress: &'a Progress) -> Self {
        Self { directory, progress, hashes: BTreeMap::new() }
    }

    /// Begins the files of a pair, in place of earlier ones.
    pub(super) fn begin(&self, pair: Pair) -> Result<Files<'a>, SnapshotError> {
        let create = |name: &str| Writer::create(self.directory.join(name), self.progress);
        Ok(Files { pair, data: create(pair.data)?, counts: create(pair.counts)? })
    }

    pub(super) fn finish(&mut self, files: Files<'_>) -> Result<(), SnapshotError> {
        self.hashes.insert(files.pair.data, files.data.finish()?);
        self.hashes.insert(files.pair.counts, files.counts.finish()?);
        Ok(())
    }

    pub(super) fn hashes(&self) -> &BTreeMap<&'static str, Digest> {
        &self.hashes
    }
}
