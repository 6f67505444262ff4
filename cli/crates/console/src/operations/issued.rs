//! The organization's record of issued certificates. Unlike the ledger, it also knows the certificates
//! that have signed nothing.

use std::collections::HashMap;
use std::io::ErrorKind;
use std::path::Path;

use weft_api::ConsolePermission;
use weft_base::report;
use weft_index::Time;
use weft_index::read::{Expiry, Name};
use weft_model::pki::{Entry, Register};

use super::parameters::Answer;
use crate::problem::{Kind, Problem};
use crate::scope::Scope;

/// It is empty for a console that has none, and for a person who may not read it.
#[derive(Default)]
pub(super) struct Record {
    /// The organization; `None` without a record.
    msp_id: Option<String>,
    register: Register,
}

impl Record {
    /// The record has people who have nothing to do with this channel, so it needs `Audit`. The file
    /// changes with every renewal, so it is read for each request.
    pub(super) async fn read(scope: &Scope) -> Answer<Self> {
        let may_read = scope.grant.permissions.contains_key(&ConsolePermission::Audit);
        let Some(path) = scope.app.settings.issued.clone().filter(|_| may_read) else {
            return Ok(Self::default());
        };
        let read = tokio::task::spawn_blocking(move || register_in(&path)).await;
        Ok(match read.map_err(Problem::internal)?? {
            Some(register) => {
                Self { msp_id: Some(scope.network.profile().msp_id.clone()), register }
            }
            None => Self::default(),
        })
    }

    pub(super) fn msp_id(&self) -> &str {
        self.msp_id.as_deref().unwrap_or_default()
    }

    /// The certificates with which somebody can sign.
    pub(super) fn signing(&self) -> impl Iterator<Item = &Entry> {
        self.register.entries().iter().filter(|entry| entry.signs())
    }

    /// Each name's signing certificate that expires last.
    pub(super) fn newest(&self) -> HashMap<&str, &Entry> {
        let mut all: Vec<&Entry> = self.signing().collect();
        all.sort_by_key(|entry| entry.not_after());
        all.into_iter().map(|entry| (entry.name(), entry)).collect()
    }

    /// The signing certificates of one name.
    pub(super) fn of<'a>(&'a self, msp_id: &str, name: &str) -> impl Iterator<Item = &'a Entry> {
        let is_own = self.msp_id.as_deref() == Some(msp_id);
        self.signing().filter(move |entry| is_own && entry.name() == name)
    }

    pub(super) fn names(&self) -> Vec<Name> {
        self.newest().into_keys().map(|name| Name::new(self.msp_id(), name)).collect()
    }

    /// The certificate with a serial number, also one for TLS.
    pub(super) fn find(&self, msp_id: &str, serial: &str) -> Option<&Entry> {
        let mut all = self.register.entries().iter();
        all.find(|entry| entry.serial == serial).filter(|_| self.msp_id.as_deref() == Some(msp_id))
    }

    /// Whose that certificate is.
    pub(super) fn name_of(&self, serial: &str) -> Option<Name> {
        Some(Name::new(self.msp_id(), self.find(self.msp_id(), serial)?.name()))
    }

    /// An entry's place in the lists by expiry.
    pub(super) fn expiry(&self, entry: &Entry) -> Expiry {
        Expiry::new(Time::from(entry.not_after()), &entry.serial, self.msp_id())
    }
}

/// `None` until the organization has a record.
fn register_in(path: &Path) -> Answer<Option<Register>> {
    let unreadable = |reason: String| {
        let detail = format!("the record of issued certificates cannot be read: {reason}");
        Problem::new(Kind::Unavailable, detail)
    };
    match std::fs::read(path) {
        Ok(json) => Register::from_json(&json).map(Some).map_err(|it| unreadable(report(&it))),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(unreadable(report(&error))),
    }
}
