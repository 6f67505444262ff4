//! A restore that is asked for, as all its phases see it.

use weft_api::{LedgerNetwork, RestoreFrom};
use weft_archive::{Backup, Index};
use weft_model::Network;
use weft_objects::names::Group;

use super::contents::Contents;
use super::destination::Secrets;
use super::error::BackupError;
use crate::controllers::context::Context;
use crate::controllers::snapshot::Snapshot;

/// A restore that is asked for, of a valid network.
#[derive(Clone, Copy)]
pub(super) struct Restore<'a> {
    pub context: &'a Context,
    pub object: &'a LedgerNetwork,
    pub from: &'a RestoreFrom,
    pub snapshot: &'a Snapshot,
    pub network: &'a Network,
}

impl Restore<'_> {
    /// The backup of that id, or the newest.
    pub(super) async fn open(
        self,
        id: Option<&String>,
    ) -> Result<(Backup, Index<Contents>), BackupError> {
        let (secrets, destination) =
            (Secrets(self.context, &self.snapshot.namespace), &self.from.destination);
        let (repository, keys) =
            (secrets.repository(destination).await?, secrets.keys(destination).await?);
        let id = match id {
            Some(id) => id.clone(),
            None => repository.newest(&self.network.name).await?,
        };
        let backup = Backup { repository, id, keys };
        let index = backup.index().await?;
        Ok((backup, index))
    }

    /// The names of the ordering service and of the organizations that run here.
    pub(super) fn own_groups(self) -> Vec<String> {
        let own = self.network.organizations.iter().filter(|found| found.external.is_none());
        let own = own.map(|found| Group::Organization(found.name.clone()));
        own.chain([Group::Ordering(self.network.name.clone())]).map(|group| group.name()).collect()
    }
}
