//! A backup together with its increments, as a restore reads it.

use chrono::NaiveDateTime;
use futures::TryStreamExt as _;
use serde::{Deserialize, Serialize};
use weft_archive::{ArchiveError, Backup, Increment, Index};
use weft_objects::restore::position::Position;

use super::contents::Contents;
use super::error::BackupError;
use super::packages;

/// The backups that are searched for one with increments.
const MOST_SEARCHED: usize = 20;

/// What an increment has beside segments. It has keys, and is never printed.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Step {
    pub position: Position,
    /// All objects, if any has changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub contents: Option<Contents>,
}

/// A backup that reads as if it had been taken at its recovery point.
pub(super) struct Rolled {
    pub backup: Backup,
    pub index: Index<Contents>,
    /// The number of the last increment that was applied, and the position with it.
    pub end: Option<(u64, Position)>,
}

impl Rolled {
    /// Applies at most `most` increments.
    pub(super) async fn read(backup: Backup, most: Option<u64>) -> Result<Rolled, ArchiveError> {
        let mut index = backup.index::<Contents>().await?;
        let last = match most {
            Some(0) => 0,
            _ => backup.increments().await?.min(most.unwrap_or(u64::MAX)),
        };
        let mut increments = backup.read_increments::<Step>(last);
        let mut end = None;
        while let Some(Increment { contents: step, additions }) = increments.try_next().await? {
            additions.into_iter().for_each(|addition| index.add(addition));
            if let Some(contents) = step.contents {
                let earlier = std::mem::replace(&mut index.contents, contents);
                index.contents.succeed(earlier);
            }
            end = Some((last, step.position));
        }
        if let Some((_, position)) = &end {
            index.contents.heights.clone_from(&position.heights);
            index.contents.tips.clone_from(&position.tips);
        }
        Ok(Rolled { backup, index, end })
    }
}

/// When the backup of that id began, in seconds.
pub(super) fn began(id: &str) -> i64 {
    let time = id.split('_').nth(1).unwrap_or_default();
    NaiveDateTime::parse_from_str(time, "%Y%m%dT%H%M%SZ").map_or(0, |at| at.and_utc().timestamp())
}

/// The position of a backup without increments.
pub(super) fn start(id: &str, Index { contents, copies }: &Index<Contents>) -> Position {
    let packages = copies.iter().filter(|(copy, _)| packages::restored_with(copy) != *copy);
    let packages = packages.map(|(copy, segments)| {
        (copy.clone(), segments.iter().filter_map(|segment| segment.store.clone()).collect())
    });
    Position {
        recovery_point: began(id),
        heights: contents.heights.clone(),
        tips: contents.tips.clone(),
        private: contents.peer_heights.clone().unwrap_or_default(),
        packages: packages.collect(),
        origins: contents.origins.clone(),
        ..Position::default()
    }
}

/// The number of a backup's last increment and the position with it; `None` without increments.
pub(super) async fn end(backup: &Backup) -> Result<Option<(u64, Position)>, ArchiveError> {
    let last = backup.increments().await?;
    if last == 0 {
        return Ok(None);
    }
    Ok(Some((last, backup.increment::<Step>(last).await?.contents.position)))
}

/// The id of the network's backup with the latest recovery point. An earlier one gets increments while the
/// `newest` is taken, and after one that a person has asked for. If that one cannot be read, a person chooses.
pub(super) async fn latest(newest: &Backup, network: &str) -> Result<String, BackupError> {
    let mut ids = newest.repository.ids(network).await?;
    ids.retain(|id| *id <= newest.id);
    for id in ids.into_iter().rev().take(MOST_SEARCHED) {
        let backup = Backup { id, ..newest.clone() };
        match end(&backup).await {
            Ok(None) => {}
            Ok(Some((_, position))) if position.recovery_point >= began(&newest.id) => {
                if backup.repository.has(&backup.id).await? {
                    return Ok(backup.id);
                }
            }
            Err(error @ ArchiveError::Destination { .. }) => return Err(error.into()),
            Err(error) if backup.id != newest.id => {
                return Err(BackupError::Refused(format!(
                    "{error}. It may have later transactions than the newest backup, {}, so name one of \
                     the two in restoreFrom.backup",
                    newest.id
                )));
            }
            Ok(Some(_)) | Err(_) => break,
        }
    }
    Ok(newest.id.clone())
}

#[cfg(test)]
mod tests {
    use weft_archive::{Keys, Repository};

    use super::*;

    #[tokio::test]
    async fn unreadable_increments_that_may_be_the_latest_are_not_passed_over() {
        let top = tempfile::tempdir().unwrap();
        let backup = |time: &str, key: &str| Backup {
            repository: Repository::folder(top.path(), "all").unwrap(),
            keys: Keys::parse(&key.repeat(32)).unwrap().into(),
            id: format!("basic_20270101T{time}Z_9f2c"),
        };
        let earlier = backup("030000", "1");
        let newest = backup("040000", "1");
        for taken in [&earlier, &newest] {
            taken.finish(&Index { contents: (), copies: Default::default() }).await.unwrap();
        }
        let position = Position { recovery_point: began(&newest.id) + 9, ..Position::default() };
        let contents = Step { position, contents: None };
        earlier.add(1, &Increment { contents, additions: Vec::new() }).await.unwrap();
        assert_eq!(latest(&newest, "basic").await.unwrap(), earlier.id);

        let refusal = latest(&backup("040000", "2"), "basic").await.unwrap_err().to_string();
        assert!(
            refusal.contains(&earlier.id) && refusal.contains("restoreFrom.backup"),
            "{refusal}"
        );
    }
}
