//! A CA's identities, affiliations and certificates in a key-value store. A name is only ever a key:
//! there is no query that it could become part of.

use std::sync::Arc;

use bytes::Bytes;
use parking_lot::{Mutex, MutexGuard};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use weft_base::Format;
use weft_ledger::kv::{Batch, Column, Direction, Durability, KeyRange, Kv, KvError, Record, Value};

use crate::affiliation::Affiliation;
use crate::error::Refusal;
use crate::identity::Identity;

type Table<'a, T> = Column<&'a str, Json<T>>;

const META: Column = Column::new("meta");
/// The version of the forms below, written with the first registrar.
const FORMAT: Record<u64> = Record::new(META, "format");
const VERSION: u64 = 1;
/// The version of Weft that wrote [`FORMAT`], as text. Registries of version 1 have none.
const WRITTEN_BY: Record<Bytes> = Record::new(META, "written_by");
/// The generation of the last bootstrap; 0 when absent.
const GENERATION: Record<u64> = Record::new(META, "generation");
/// By enrollment id.
const IDENTITIES: Table<Identity> = Column::new("identities");
/// By name.
const AFFILIATIONS: Table<Affiliation> = Column::new("affiliations");
/// By enrollment id, a zero byte, which no id has, and serial number.
const CERTIFICATES: Table<Issued> = Column::new("certificates");
/// The enrollment id, by serial number.
const OWNERS: Table<String> = Column::new("owners");
/// The revoked certificates once more, by serial number.
const REVOKED: Table<Issued> = Column::new("revoked");

/// The columns of a registry's store.
pub const COLUMNS: &[Column] =
    &[META, IDENTITIES.raw(), AFFILIATIONS.raw(), CERTIFICATES.raw(), OWNERS.raw(), REVOKED.raw()];

struct Json<T>(T);

impl<T: Serialize + DeserializeOwned> Value for Json<T> {
    fn to_stored(&self) -> Bytes {
        // Text, numbers and lists always have a JSON form.
        serde_json::to_vec(&self.0).unwrap_or_default().into()
    }

    fn from_stored(stored: Bytes) -> Result<Self, &'static str> {
        serde_json::from_slice(&stored).map(Self).map_err(|_| "JSON")
    }
}

/// A certificate that the CA issued. Times are seconds since 1970.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Issued {
    pub owner: String,
    pub serial: String,
    pub aki: String,
    pub pem: String,
    pub expires: i64,
    pub revoked: Option<i64>,
    /// RFC 5280, 5.3.1.
    pub reason: Option<u8>,
}

/// The store of one CA.
pub(crate) struct Registry(Mutex<Arc<dyn Kv>>);

impl Registry {
    pub(crate) fn new(store: Arc<dyn Kv>) -> Self {
        Self(Mutex::new(store))
    }

    /// Waits until no other transaction is open.
    pub(crate) fn begin(&self) -> Transaction<'_> {
        Transaction {
            store: self.0.lock(),
            batch: Batch::new(),
            changes: Vec::new(),
            newly_revoked: 0,
        }
    }
}

/// Reads the registry as it was at the beginning, and collects changes. Dropping it discards them.
pub(crate) struct Transaction<'a> {
    store: MutexGuard<'a, Arc<dyn Kv>>,
    batch: Batch,
    changes: Vec<String>,
    newly_revoked: usize,
}

impl Transaction<'_> {
    /// Returns when the changes are on disk, with each in words.
    pub(crate) fn commit(self) -> Result<Vec<String>, KvError> {
        if !self.batch.is_empty() {
            self.store.write(self.batch, Durability::Synced)?;
        }
        Ok(self.changes)
    }

    fn get<'k, T: Serialize + DeserializeOwned>(
        &self,
        table: Table<'k, T>,
        key: &'k str,
    ) -> Result<Option<T>, KvError> {
        Ok(table.get(&**self.store, key)?.map(|Json(value)| value))
    }

    fn scan<T: Serialize + DeserializeOwned>(
        &self,
        table: Table<T>,
        range: KeyRange,
    ) -> Result<Vec<T>, KvError> {
        let found = table.scan(&**self.store, &range, Direction::Forward, usize::MAX)?;
        Ok(found.into_iter().map(|(_, Json(value))| value).collect())
    }

    pub(crate) fn is_new(&self) -> Result<bool, KvError> {
        let Some(found) = FORMAT.get(&**self.store)? else { return Ok(true) };
        let writer = WRITTEN_BY.get(&**self.store)?;
        let writer = writer.as_deref().and_then(|text| str::from_utf8(text).ok());
        Format::new("the registry", VERSION)
            .check(found, writer)
            .map_err(|source| KvError::Format { store: "of the CA".to_owned(), source })?;
        Ok(false)
    }

    pub(crate) fn generation(&self) -> Result<u64, KvError> {
        Ok(GENERATION.get(&**self.store)?.unwrap_or(0))
    }

    pub(crate) fn mark_bootstrap(&mut self, generation: u64) {
        self.batch.put_record(FORMAT, VERSION);
        self.batch.put_record(GENERATION, generation);
    }

    pub(crate) fn find_identity(&self, id: &str) -> Result<Option<Identity>, KvError> {
        self.get(IDENTITIES, id)
    }

    pub(crate) fn identity(&self, id: &str) -> Result<Identity, Refusal> {
        self.find_identity(id)?.ok_or_else(|| Refusal::NotFound("identity", id.to_owned()))
    }

    pub(crate) fn identities(&self, within: &Affiliation) -> Result<Vec<Identity>, KvError> {
        let mut all = self.scan(IDENTITIES, KeyRange::all())?;
        all.retain(|one| within.contains(&one.affiliation));
        Ok(all)
    }

    /// `done` is a verb for the audit log.
    pub(crate) fn put_identity(&mut self, identity: &Identity, done: &str) {
        self.changes.push(format!("{done} {} {}", identity.kind, identity.id));
        self.batch.put(IDENTITIES, &*identity.id, Json(identity.clone()));
    }

    pub(crate) fn delete_identity(&mut self, id: &str) {
        self.changes.push(format!("removed {id}"));
        self.batch.delete(IDENTITIES, id);
    }

    pub(crate) fn has_affiliation(&self, name: &Affiliation) -> Result<bool, KvError> {
        Ok(name.parent().is_none() || self.get(AFFILIATIONS, name.as_str())?.is_some())
    }

    pub(crate) fn check_affiliation(&self, name: &Affiliation) -> Result<(), Refusal> {
        let missing = || Refusal::NotFound("affiliation", name.to_string());
        self.has_affiliation(name)?.then_some(()).ok_or_else(missing)
    }

    pub(crate) fn affiliations(&self, within: &Affiliation) -> Result<Vec<Affiliation>, KvError> {
        let mut all = self.scan(AFFILIATIONS, KeyRange::all())?;
        all.retain(|one| within.contains(one));
        Ok(all)
    }

    /// With those above it.
    pub(crate) fn put_affiliation(&mut self, name: &Affiliation) {
        self.changes.push(format!("added affiliation {name}"));
        let path = std::iter::successors(Some(name.clone()), Affiliation::parent);
        for one in path.filter(|one| one.parent().is_some()) {
            self.batch.put(AFFILIATIONS, one.as_str(), Json(one.clone()));
        }
    }

    pub(crate) fn delete_affiliation(&mut self, name: &Affiliation) {
        self.changes.push(format!("removed affiliation {name}"));
        self.batch.delete(AFFILIATIONS, name.as_str());
    }

    pub(crate) fn certificate(&self, serial: &str) -> Result<Option<Issued>, KvError> {
        let Some(owner) = self.get(OWNERS, serial)? else { return Ok(None) };
        self.get(CERTIFICATES, &format!("{owner}\0{serial}"))
    }

    /// Keeps all certificates in their owners' lists, but finds none by its number any more.
    pub(crate) fn disown_certificates(&mut self) -> Result<(), KvError> {
        for issued in self.certificates(None)? {
            self.batch.delete(OWNERS, &*issued.serial);
        }
        Ok(())
    }

    /// Those of one owner, or all.
    pub(crate) fn certificates(&self, owner: Option<&str>) -> Result<Vec<Issued>, KvError> {
        self.scan(
            CERTIFICATES,
            owner.map_or_else(KeyRange::all, |id| KeyRange::prefix(format!("{id}\0"))),
        )
    }

    pub(crate) fn revoked(&self) -> Result<Vec<Issued>, KvError> {
        self.scan(REVOKED, KeyRange::all())
    }

    /// The length of the revocation list after this transaction; `None` if it adds nothing.
    pub(crate) fn grown_list(&self) -> Result<Option<usize>, KvError> {
        match self.newly_revoked {
            0 => Ok(None),
            added => Ok(Some(self.revoked()?.len() + added)),
        }
    }

    pub(crate) fn put_certificate(&mut self, issued: &Issued) {
        let Issued { owner, serial, revoked, .. } = issued;
        let done = if revoked.is_some() { "revoked" } else { "issued" };
        self.changes.push(format!("{done} certificate {serial} of {owner}"));
        self.batch.put(CERTIFICATES, &*format!("{owner}\0{serial}"), Json(issued.clone()));
        self.batch.put(OWNERS, &**serial, Json(owner.clone()));
        if revoked.is_some() {
            self.newly_revoked += 1;
            self.batch.put(REVOKED, &**serial, Json(issued.clone()));
        }
    }
}

#[cfg(test)]
mod tests {
    use weft_ledger::kv::memory::MemoryKv;

    use super::*;

    #[test]
    fn a_newer_registry_is_refused_and_not_called_corrupt() {
        let registry = Registry::new(Arc::new(MemoryKv::new()));
        let mut newer = registry.begin();
        newer.batch.put_record(FORMAT, VERSION + 1);
        newer.batch.put_record(WRITTEN_BY, "9.0.0");
        newer.commit().unwrap();
        let error = registry.begin().is_new().unwrap_err();
        assert!(!error.is_corruption());
        assert!(weft_base::report(&error).contains("use Weft 9.0.0"));
    }
}
