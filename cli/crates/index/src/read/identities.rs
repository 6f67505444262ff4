//! The identities that have created, endorsed or signed something.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;

use super::page::{Page, Paging, text_cursor};
use super::reader::Reader;
use crate::data::Time;
use crate::error::IndexError;
use crate::sql::{Cell, Row, Rows, Sql};
use crate::text;

const SELECT: &str = "SELECT identity, msp_id, name, units, serial, not_before, not_after,
    certificate, first_block FROM identities WHERE channel = ?";

/// The names whose identities one statement reads.
const NAMES_AT_ONCE: usize = 32;

/// An identity in short.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Signer {
    /// Its id in the index: the first half of the SHA-256 of the serialized identity.
    pub id: String,
    /// Its organization.
    pub msp_id: String,
    /// The common name of its certificate.
    pub name: String,
}

/// An identity. One without a readable certificate has only its id and organization.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Identity {
    /// Its id and names.
    #[serde(flatten)]
    pub signer: Signer,
    /// Its organizational units, its role among them.
    pub units: Vec<String>,
    /// Its certificate's serial number, hexadecimal.
    pub serial: Option<String>,
    /// When the certificate becomes valid.
    pub not_before: Option<Time>,
    /// When it expires.
    pub not_after: Option<Time>,
    /// The certificate as PEM.
    pub certificate: Option<String>,
    /// The first indexed block that has the identity.
    pub first_block: u64,
}

/// A common name in an organization. All certificates that have it are taken for one person's.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Name {
    /// The stored forms of the name and of the MSP id.
    stored: [String; 2],
}

/// The place of a certificate in the lists by expiry.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Expiry {
    not_after: Time,
    serial: String,
    /// In its stored form.
    msp_id: String,
}

impl Name {
    /// A name of an organization.
    pub fn new(msp_id: &str, name: &str) -> Self {
        Self { stored: [name, msp_id].map(text::bounded) }
    }

    /// The common name.
    pub fn name(&self) -> String {
        text::restore(self.stored[0].clone())
    }

    /// The organization.
    pub fn msp_id(&self) -> String {
        text::restore(self.stored[1].clone())
    }

    fn read(row: &mut Row) -> Self {
        Self { stored: [row.text(), row.text()] }
    }

    fn cursor(&self) -> String {
        text_cursor(self.stored.each_ref().map(String::as_str))
    }

    fn narrow(&self, sql: Sql) -> Sql {
        let sql = sql.then("AND name = ? AND msp_id = ?");
        self.stored.iter().map(String::as_str).fold(sql, Sql::bind)
    }
}

impl Expiry {
    /// That of a certificate with this hexadecimal serial number.
    pub fn new(not_after: Time, serial: &str, msp_id: &str) -> Self {
        Self { not_after, serial: serial.to_owned(), msp_id: text::bounded(msp_id) }
    }

    /// The place after which a page begins.
    pub fn before(paging: &Paging) -> Result<Option<Self>, IndexError> {
        let Some([time, serial, msp_id]) = paging.texts()? else { return Ok(None) };
        let not_after = Time::parse(&time).ok_or(IndexError::Cursor)?;
        Ok(Some(Self { not_after, serial, msp_id }))
    }

    /// The cursor of the page after it.
    pub fn cursor(&self) -> String {
        text_cursor([&self.not_after.to_string(), &self.serial, &self.msp_id])
    }
}

impl Signer {
    pub(super) fn read(row: &mut Row) -> Self {
        Self { id: row.text(), msp_id: row.name(), name: row.name() }
    }
}

impl Identity {
    /// Its place in the lists by expiry.
    pub fn expiry(&self) -> Expiry {
        let serial = self.serial.as_deref().unwrap_or_default();
        Expiry::new(self.not_after.unwrap_or_default(), serial, &self.signer.msp_id)
    }

    fn read(row: &mut Row) -> Self {
        Self {
            signer: Signer::read(row),
            units: row.json::<Vec<String>>().into_iter().map(text::restore).collect(),
            serial: row.maybe_text(),
            not_before: row.maybe_time(),
            not_after: row.maybe_time(),
            certificate: row.maybe_text(),
            first_block: row.number(),
        }
    }
}

impl Reader<'_> {
    /// The identities whose names start with `prefix`, by name.
    pub fn identities(
        &mut self,
        prefix: &str,
        paging: &Paging,
    ) -> Result<Page<Identity>, IndexError> {
        let mut sql = self.sql(SELECT).starting_with(["AND name >= ?", "AND name < ?"], prefix);
        if let Some(id) = paging.text()? {
            let after = "AND (name, identity) > (SELECT name, identity FROM identities WHERE channel = ? AND identity = ?)";
            sql = sql.then(after).bind(self.channel).bind(id);
        }
        self.page(sql.then("ORDER BY name, identity"), paging.limit, |row| {
            let identity = Identity::read(row);
            let cursor = text_cursor([&identity.signer.id]);
            (identity, cursor)
        })
    }

    /// An identity by its id.
    pub fn identity(&mut self, id: &str) -> Result<Option<Identity>, IndexError> {
        let sql = self.sql(SELECT).then("AND identity = ?").bind(Cell::name(id));
        Ok(self.connection.all(sql, Identity::read)?.pop())
    }

    /// The identities that expire from a time on, the first to expire first.
    pub fn expiring(&mut self, from: Time, paging: &Paging) -> Result<Page<Identity>, IndexError> {
        let sql = self.sql(SELECT).then("AND not_after >= ?");
        let order = [
            "AND (not_after, serial, msp_id) > (?, ?, ?)",
            "ORDER BY not_after, serial, msp_id, first_block",
        ];
        self.by_expiry(sql.bind(from), order, paging)
    }

    /// The identities of one name, the last to expire first.
    pub fn identities_of(
        &mut self,
        name: &Name,
        paging: &Paging,
    ) -> Result<Page<Identity>, IndexError> {
        let order = [
            "AND (not_after, serial, msp_id) < (?, ?, ?)",
            "ORDER BY not_after DESC, serial DESC, first_block",
        ];
        self.by_expiry(name.narrow(self.sql(SELECT)), order, paging)
    }

    /// The first `limit` of [`identities_of`](Self::identities_of) for each of several names.
    pub fn last_identities(
        &mut self,
        names: &[Name],
        limit: usize,
    ) -> Result<BTreeMap<Name, Vec<Identity>>, IndexError> {
        let mut found = BTreeMap::from_iter(names.iter().map(|name| (name.clone(), Vec::new())));
        for some in names.chunks(NAMES_AT_ONCE) {
            let sql = self.sql(
                "SELECT identity, msp_id, name, units, serial, not_before, not_after, certificate,
                 first_block, name, msp_id FROM (SELECT *, row_number() OVER (PARTITION BY name, msp_id
                 ORDER BY not_after DESC, serial DESC, first_block) AS place
                 FROM identities WHERE channel = ?",
            );
            let parts = |part: usize| some.iter().map(move |name| name.stored[part].as_str());
            let sql = sql.then("AND name IN").list(parts(0)).then("AND msp_id IN").list(parts(1));
            let sql = sql.then(") placed WHERE place <= ? ORDER BY place").bind(limit);
            let Rows { mut rows, is_cut, .. } = self.connection.query(sql)?;
            if is_cut {
                // One name's large certificates must not hide those of another.
                for name in some {
                    let own = self.identities_of(name, &Paging::first(limit))?;
                    found.insert(name.clone(), own.items);
                }
                continue;
            }
            for row in &mut rows {
                let (identity, name) = (Identity::read(row), Name::read(row));
                if let Some(own) = found.get_mut(&name).filter(|_| some.contains(&name)) {
                    own.push(identity);
                }
            }
        }
        Ok(found)
    }

    /// Anybody can copy a serial number and an expiry, so the first that the ledger had comes first.
    fn by_expiry(
        &mut self,
        mut sql: Sql,
        [after, order]: [&'static str; 2],
        paging: &Paging,
    ) -> Result<Page<Identity>, IndexError> {
        if let Some(Expiry { not_after, serial, msp_id }) = Expiry::before(paging)? {
            sql = sql.then(after).bind(not_after).bind(serial).bind(msp_id);
        }
        self.page(sql.then(order), paging.limit, |row| {
            let identity = Identity::read(row);
            let cursor = identity.expiry().cursor();
            (identity, cursor)
        })
    }

    /// The names that start with `prefix`, with those of `further`, by name. It leaves out the empty name.
    pub fn names(
        &mut self,
        prefix: &str,
        mut further: Vec<Name>,
        paging: &Paging,
    ) -> Result<Page<Name>, IndexError> {
        let after = paging.texts()?.map(|stored| Name { stored });
        further.retain(|name| name.name().starts_with(prefix) && Some(name) > after.as_ref());
        let sql = self
            .sql("SELECT DISTINCT name, msp_id FROM identities WHERE channel = ? AND name > ''");
        let mut sql = sql.starting_with(["AND name >= ?", "AND name < ?"], prefix);
        if let Some(Name { stored: [name, msp_id] }) = after {
            sql = sql.then("AND (name, msp_id) > (?, ?)").bind(name).bind(msp_id);
        }
        let own = self.page(sql.then("ORDER BY name, msp_id"), paging.limit, |row| {
            (Name::read(row), String::new())
        })?;
        Ok(own.merge(Page::whole(further), paging.limit, Name::clone, Name::cursor))
    }

    /// The name of the identity with this id.
    pub fn name_of(&mut self, id: &str) -> Result<Option<Name>, IndexError> {
        let sql =
            self.sql("SELECT name, msp_id FROM identities WHERE channel = ? AND identity = ?");
        Ok(self.connection.all(sql.bind(Cell::name(id)), Name::read)?.pop())
    }

    /// Whether an identity of any organization has this name.
    pub fn has_name(&mut self, name: &str) -> Result<bool, IndexError> {
        let sql =
            self.sql("SELECT identity FROM identities WHERE channel = ? AND name = ? LIMIT 1");
        Ok(self.connection.first(sql.bind(Cell::name(name)))?.is_some())
    }
}
