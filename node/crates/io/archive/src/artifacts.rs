//! Backups as artifacts of a registry.
//!
//! Registries limit the layers of a manifest, and collect blobs that no manifest names. So the segments of
//! a large or slow backup are tagged while it is written, as `part.ID.0`, `part.ID.1` and so on. The
//! artifact `ID` has the index and the remaining segments. Readers fetch segments by digest, and need to
//! know nothing of parts.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use serde_json::json;
use tokio::time::Instant;

use crate::registry::Registry;
use crate::remote::Failure;
use crate::segment::{MOST_SEGMENTS, Segment};

const INDEX: &str = "application/vnd.weft.backup.index.v1";
const PART: &str = "application/vnd.weft.backup.part.v1";

/// GitLab.com takes 200 references in a manifest. One is the config.
const MOST_LAYERS: usize = 199;

/// How long a blob stays without a manifest. zot collects it after an hour.
const LONGEST_UNTAGGED: Duration = Duration::from_secs(600);

/// The backups in one repository.
pub(crate) struct Artifacts {
    pub registry: Registry,
    /// By the id of the backup that is being written.
    writing: Mutex<BTreeMap<String, Untagged>>,
}

/// The segments that were written since the last part.
#[derive(Default)]
struct Untagged {
    /// Number of parts before them.
    parts: usize,
    layers: Vec<Segment>,
    since: Option<Instant>,
}

impl Untagged {
    /// The number and the layers of the next part, if it is time for one.
    fn take_part(&mut self) -> Option<(usize, Vec<Segment>)> {
        if self.layers.len() < MOST_LAYERS && self.since?.elapsed() < LONGEST_UNTAGGED {
            return None;
        }
        let next = Untagged { parts: self.parts + 1, ..Untagged::default() };
        let full = std::mem::replace(self, next);
        Some((full.parts, full.layers))
    }
}

impl Artifacts {
    pub(crate) fn new(registry: Registry) -> Self {
        Self { registry, writing: Mutex::default() }
    }

    pub(crate) async fn put(&self, id: &str, digest: &str, bytes: Bytes) -> Result<(), Failure> {
        self.tag_part(id).await?;
        let layer =
            Segment { digest: digest.to_owned(), bytes: bytes.len() as u64, ..Segment::default() };
        self.registry.put_blob(digest, bytes).await?;
        self.add_layer(id, layer);
        Ok(())
    }

    /// Makes a blob of an earlier backup a layer of this one. A manifest must name no missing blob.
    pub(crate) async fn carry(
        &self,
        id: &str,
        segment: &Segment,
    ) -> Result<Option<Bytes>, Failure> {
        let found = self.get(id, &segment.digest, segment.bytes).await?;
        Ok(found
            .filter(|sealed| segment.matches(sealed))
            .inspect(|_| self.add_layer(id, segment.clone())))
    }

    fn add_layer(&self, id: &str, layer: Segment) {
        let mut writing = self.writing.lock();
        let untagged = writing.entry(id.to_owned()).or_default();
        untagged.layers.push(layer);
        untagged.since.get_or_insert_with(Instant::now);
    }

    pub(crate) async fn get(
        &self,
        id: &str,
        digest: &str,
        most: u64,
    ) -> Result<Option<Bytes>, Failure> {
        // Reading a copy back can take hours.
        self.tag_part(id).await?;
        self.registry.blob(digest, most).await
    }

    /// `last` is a segment of the backup, which is named again if parts have all.
    pub(crate) async fn put_index(
        &self,
        id: &str,
        index: Bytes,
        last: Option<&Segment>,
    ) -> Result<(), Failure> {
        let mut layers = self.writing.lock().remove(id).unwrap_or_default().layers;
        if layers.is_empty() {
            // The image specification advises at least one layer, for portability.
            layers.extend(last.cloned());
        }
        self.registry.tag(id, INDEX, index, &layers).await
    }

    /// The index goes first, then the parts from the last: what an interruption leaves is found again.
    pub(crate) async fn delete(&self, id: &str) -> Result<(), Failure> {
        self.registry.delete(id).await?;
        let mut parts = 0;
        while parts < MOST_SEGMENTS && self.registry.manifest(&part(id, parts)).await?.is_some() {
            parts += 1;
        }
        for number in (0..parts).rev() {
            self.registry.delete(&part(id, number)).await?;
        }
        Ok(())
    }

    async fn tag_part(&self, id: &str) -> Result<(), Failure> {
        let due = self.writing.lock().get_mut(id).and_then(Untagged::take_part);
        let Some((number, layers)) = due else { return Ok(()) };
        let config = json!({"backup": id}).to_string();
        self.registry.tag(&part(id, number), PART, config.into(), &layers).await
    }
}

/// No id has a dot, so no reader takes a part for a backup.
fn part(id: &str, number: usize) -> String {
    format!("part.{id}.{number}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_slow_backup_is_tagged_before_its_blobs_are_collected() {
        let layers = vec![Segment::of(b"one")];
        let mut untagged =
            Untagged { parts: 3, layers: layers.clone(), since: Some(Instant::now()) };
        assert_eq!(untagged.take_part(), None);
        tokio::time::advance(LONGEST_UNTAGGED).await;
        assert_eq!(untagged.take_part(), Some((3, layers)));
        tokio::time::advance(LONGEST_UNTAGGED).await;
        assert_eq!((untagged.take_part(), untagged.parts), (None, 4));
    }
}
