//! What the manifest said of a channel or a chaincode when it was last compared with the ledger. That
//! distinguishes an edit, which proposes, from a manifest that merely lags.
//!
//! The records have files of their own, because released programs refuse unknown fields in
//! `state.json`.
//!
//! A copy of a shared channel's record may be older than the manifest that it is started with. That
//! manifest would pass for an edit, although the others may have undone it since. So a copy counts as
//! no record, as after a restore in a cluster.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use weft_api::ManifestRecord;
use weft_types::ChannelId;

use super::instance;
use super::layout::Layout;
use crate::files::FileError;

/// The record of a channel; `None` if there is none that can be read.
pub fn channel(layout: &Layout, channel: &ChannelId) -> Option<ManifestRecord> {
    RecordFile::of_channel(layout, channel).ok()?.stored.manifest
}

/// Whether a channel has ever had another owner, also by a record that is a copy.
pub(crate) fn was_shared(layout: &Layout, channel: &ChannelId) -> bool {
    let Ok(RecordFile { stored, .. }) = RecordFile::of_channel(layout, channel) else {
        return false;
    };
    stored.was_shared || stored.manifest.is_some_and(|record| record.shared)
}

/// The record of a chaincode, by its name on the channel.
pub fn chaincode(layout: &Layout, channel: &ChannelId, name: &str) -> Option<ManifestRecord> {
    RecordFile::of_chaincode(layout, channel, name).ok()?.stored.manifest
}

/// Whether the other owners' orderers refused this one at its last turn on a channel.
pub fn is_refused(layout: &Layout, channel: &ChannelId) -> bool {
    RecordFile::of_channel(layout, channel).is_ok_and(|file| file.stored.refused)
}

/// The content of a record's file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct Stored {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) manifest: Option<ManifestRecord>,
    /// Ids of a chaincode's packages that are ready to take over, by the names that the state has.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) next_packages: BTreeMap<String, String>,
    /// Whether another member runs other code under the chaincode's definition.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) code_differs: bool,
    /// Whether the channel's orderers refuse this owner, as after its removal.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) refused: bool,
    /// Whether the record of a shared channel was dropped, because it was a copy.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    was_shared: bool,
    /// The [`instance`] of the file that this was written to.
    #[serde(skip_serializing_if = "Option::is_none")]
    instance: Option<String>,
}

/// A record's file, which may not exist yet. Only the holder of the lock updates it.
pub(crate) struct RecordFile {
    path: PathBuf,
    pub(crate) stored: Stored,
}

impl RecordFile {
    pub(crate) fn of_channel(layout: &Layout, channel: &ChannelId) -> Result<Self, FileError> {
        Self::read(layout.records(channel).join("channel.json"))
    }

    pub(crate) fn of_chaincode(
        layout: &Layout,
        channel: &ChannelId,
        name: &str,
    ) -> Result<Self, FileError> {
        Self::read(layout.records(channel).join(format!("chaincode.{name}.json")))
    }

    fn read(path: PathBuf) -> Result<Self, FileError> {
        // One descriptor, because the holder of the lock may replace the file meanwhile.
        let file = match File::open(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return Ok(RecordFile { path, stored: Stored::default() });
            }
            opened => opened.map_err(FileError::at("read", &path))?,
        };
        let present = instance::of(&file.metadata().map_err(FileError::at("read", &path))?);
        let mut stored: Stored = serde_json::from_reader(BufReader::new(file))
            .map_err(|error| invalid("read the record", &path, error))?;
        let is_copy = stored.instance.take().is_some_and(|written| written != present);
        if is_copy && stored.manifest.take_if(|record| record.shared).is_some() {
            stored.was_shared = true;
        }
        Ok(RecordFile { path, stored })
    }

    /// Writes the file only if `change` changes it.
    pub(crate) fn update(&mut self, change: impl FnOnce(&mut Stored)) -> Result<(), FileError> {
        let mut next = self.stored.clone();
        change(&mut next);
        if next == self.stored {
            return Ok(());
        }
        instance::write(&self.path, |instance| {
            Ok(serde_json::to_vec_pretty(&Stored { instance: Some(instance), ..next.clone() })?)
        })?;
        self.stored = next;
        Ok(())
    }
}

fn invalid(action: &'static str, path: &Path, error: serde_json::Error) -> FileError {
    let source = io::Error::new(io::ErrorKind::InvalidData, error);
    FileError { action, path: path.to_owned(), source }
}

/// The `last` record with the settings whose values the manifest has changed since, as `reviewed` has
/// them. That review may be of an outdated config, which must not close an edit that is pending.
pub(crate) fn with_edits(
    last: Option<&ManifestRecord>,
    reviewed: ManifestRecord,
) -> ManifestRecord {
    let Some(last) = last else { return reviewed };
    let mut items = reviewed.items;
    for (name, item) in &last.items {
        let seen = items.get(name).map_or("", |present| present.seen.as_str());
        if seen == item.seen {
            items.insert(name.clone(), item.clone());
        }
    }
    let shared = last.shared || reviewed.shared;
    let adopted = last.adopted || reviewed.adopted;
    ManifestRecord { shared, adopted, items, ..last.clone() }
}

#[cfg(test)]
mod tests {
    use weft_api::{PendingEdit, RecordedItem};

    use super::*;

    /// Each item has a name, a value, and whether that is a pending edit.
    fn record(items: &[(&str, &str, bool)]) -> ManifestRecord {
        let mut record = ManifestRecord { shared: true, ..ManifestRecord::default() };
        for &(name, seen, is_pending) in items {
            let pending = is_pending.then(PendingEdit::default);
            record.items.insert(name.to_owned(), RecordedItem { seen: seen.to_owned(), pending });
        }
        record
    }

    #[test]
    fn a_record_is_read_back_and_a_damaged_one_is_not_overwritten() {
        let directory = tempfile::tempdir().unwrap();
        let layout = Layout::new(directory.path().to_owned());
        let id = ChannelId::new("supply").unwrap();
        let mut file = RecordFile::of_chaincode(&layout, &id, "channel").unwrap();
        file.update(|_| {}).unwrap();
        assert!(!layout.channels().exists());

        let written = record(&[("definition", "a", true)]);
        file.update(|stored| stored.manifest = Some(written.clone())).unwrap();
        assert_eq!(chaincode(&layout, &id, "channel"), Some(written));
        assert_eq!(channel(&layout, &id), None);

        std::fs::write(&file.path, "{").unwrap();
        let error = RecordFile::of_chaincode(&layout, &id, "channel").err().unwrap();
        assert!(error.to_string().ends_with("supply.records/chaincode.channel.json"), "{error}");
    }

    #[test]
    fn a_copy_of_a_shared_record_makes_no_manifest_an_edit() {
        let directory = tempfile::tempdir().unwrap();
        let layout = Layout::new(directory.path().to_owned());
        let id = ChannelId::new("supply").unwrap();
        let mut file = RecordFile::of_channel(&layout, &id).unwrap();
        let written = record(&[("batch", "a", false)]);
        file.update(|stored| stored.manifest = Some(written.clone())).unwrap();
        assert_eq!(channel(&layout, &id), Some(written));

        let copy = directory.path().join("copy");
        std::fs::copy(&file.path, &copy).unwrap();
        std::fs::rename(&copy, &file.path).unwrap();
        assert_eq!(channel(&layout, &id), None);
        assert!(was_shared(&layout, &id));
        let mut file = RecordFile::of_channel(&layout, &id).unwrap();
        file.update(|stored| stored.refused = true).unwrap();
        assert_eq!(channel(&layout, &id), None, "a write of another field does not revive it");
        assert!(was_shared(&layout, &id));
    }

    #[test]
    fn an_outdated_review_adds_edits_and_closes_none() {
        let last = record(&[("batch", "a", true), ("member/B", "", true), ("seats", "1", false)]);
        let mut reviewed = record(&[("batch", "a", false), ("seats", "2", true)]);
        reviewed.rejections.push("an id".to_owned());
        let expected =
            record(&[("batch", "a", true), ("member/B", "", true), ("seats", "2", true)]);
        assert_eq!(with_edits(Some(&last), reviewed.clone()), expected);
        assert_eq!(with_edits(None, reviewed.clone()), reviewed);
    }
}
