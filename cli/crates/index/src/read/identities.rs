//! The identities that have created, endorsed or signed something.

use schemars::JsonSchema;
use serde::Serialize;

use super::reader::{Page, Paging, Reader, text_cursor};
use crate::data::Time;
use crate::error::IndexError;
use crate::sql::{Cell, Row};
use crate::text;

const SELECT: &str = "SELECT identity, msp_id, name, units, serial, not_before, not_after,
    certificate, first_block FROM identities i WHERE channel = ?";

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

impl Signer {
    pub(super) fn read(row: &mut Row) -> Self {
        Self { id: row.text(), msp_id: row.name(), name: row.name() }
    }
}

impl Identity {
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
            let cursor = text_cursor(&identity.signer.id);
            (identity, cursor)
        })
    }

    /// An identity by its id.
    pub fn identity(&mut self, id: &str) -> Result<Option<Identity>, IndexError> {
        let sql = self.sql(SELECT).then("AND identity = ?").bind(Cell::name(id));
        Ok(self.connection.all(sql, Identity::read)?.pop())
    }

    /// The first identities to expire after a time. A certificate counts as renewed, and is left out,
    /// when the index has a later one of the same name and organization.
    pub fn expiring(&mut self, after: Time, limit: usize) -> Result<Vec<Identity>, IndexError> {
        let sql = self.sql(SELECT).then(
            "AND not_after >= ? AND NOT EXISTS (SELECT 1 FROM identities later
             WHERE later.channel = i.channel AND later.name = i.name AND later.msp_id = i.msp_id
             AND later.not_after > i.not_after) ORDER BY not_after LIMIT ?",
        );
        self.connection.all(sql.bind(after).bind(limit), Identity::read)
    }
}
