//! Which of the consoles on one PostgreSQL database works on which channel. A lease only spares work:
//! checkpoints and idempotency keys stay right if two consoles believe that they hold one.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::error::IndexError;
use crate::records::Records;
use crate::sql::{Cell, Insert, Sql};
use crate::text;

/// Starts the name of the lease by which a console shows that it runs. No channel has a colon.
const REPLICA_PREFIX: &str = "replica:";

/// Starts the name of the lease of an idempotency key. It also ends with its replica's.
const KEY_PREFIX: &str = "key:";
const KEY_LIFETIME_MS: u64 = 5 * 60 * 1000;

const TAKE: Insert = Insert {
    into: "INSERT INTO console_leases",
    conflict:
        "ON CONFLICT (name) DO UPDATE SET expires = excluded.expires, failure = excluded.failure
        WHERE console_leases.holder = excluded.holder",
};

/// The lease of a channel.
#[derive(Clone, Debug)]
pub struct Lease {
    /// The console that holds it.
    pub holder: String,
    /// Why that console's index gets no blocks.
    pub failure: Option<String>,
}

impl Records<'_> {
    /// Takes or renews the leases of channels that no other console holds, and returns all leases.
    /// `channels` have the failure that other consoles should report.
    pub fn hold(
        &mut self,
        holder: &str,
        channels: &BTreeMap<String, Option<String>>,
        lifetime: Duration,
    ) -> Result<BTreeMap<String, Lease>, IndexError> {
        let now = self.begin_leasing()?;
        let expires = now + lifetime.as_millis() as u64;
        let own = (format!("{REPLICA_PREFIX}{holder}"), None);
        let row = |(name, failure): (&String, &Option<String>)| -> Vec<Cell> {
            let failure = failure.as_deref().map(text::escape);
            vec![name.as_str().into(), holder.into(), expires.into(), failure.into()]
        };
        let rows: Vec<Vec<Cell>> = channels.iter().chain([(&own.0, &own.1)]).map(row).collect();
        self.connection.insert(&TAKE, &rows)?;
        let all = Sql::new("SELECT name, holder, failure FROM console_leases");
        let leases = self.connection.all(all, |row| {
            (row.text(), Lease { holder: row.text(), failure: row.maybe_name() })
        })?;
        Ok(leases.into_iter().collect())
    }

    /// Whether any console runs.
    pub fn has_holders(&mut self) -> Result<bool, IndexError> {
        self.begin_leasing()?;
        let sql = Sql::new("SELECT name FROM console_leases WHERE name = ? || holder LIMIT 1");
        Ok(self.connection.first(sql.bind(REPLICA_PREFIX))?.is_some())
    }

    /// Takes the lease of an idempotency key; `false` if another console that runs holds it.
    pub fn claim_key(&mut self, holder: &str, key: &str) -> Result<bool, IndexError> {
        let sql = Sql::new(
            "INSERT INTO console_leases
             VALUES (?, ?, CAST(extract(epoch FROM clock_timestamp()) * 1000 AS BIGINT) + ?, NULL)
             ON CONFLICT (name) DO UPDATE SET holder = excluded.holder, expires = excluded.expires
             WHERE console_leases.holder = excluded.holder OR NOT EXISTS (
             SELECT 1 FROM console_leases running WHERE running.name = ? || console_leases.holder)",
        );
        let sql = sql.bind(format!("{KEY_PREFIX}{key}")).bind(holder).bind(KEY_LIFETIME_MS);
        Ok(self.connection.execute(sql.bind(REPLICA_PREFIX))? == 1)
    }

    /// Gives up the lease of an idempotency key.
    pub fn free_key(&mut self, holder: &str, key: &str) -> Result<(), IndexError> {
        let sql = Sql::new("DELETE FROM console_leases WHERE name = ? AND holder = ?");
        self.connection.execute(sql.bind(format!("{KEY_PREFIX}{key}")).bind(holder)).map(drop)
    }

    /// Gives up all leases of a console.
    pub fn release(&mut self, holder: &str) -> Result<(), IndexError> {
        self.begin_leasing()?;
        let sql = Sql::new("DELETE FROM console_leases WHERE holder = ?");
        self.connection.execute(sql.bind(holder)).map(drop)
    }

    /// Deletes the expired leases, and returns the database's time in milliseconds: the consoles'
    /// clocks may differ.
    fn begin_leasing(&mut self) -> Result<u64, IndexError> {
        assert!(!self.connection.is_sqlite(), "only PostgreSQL is shared");
        // One console at a time, so that none waits for rows in another order. This mode admits readers.
        self.connection.script("LOCK TABLE console_leases IN EXCLUSIVE MODE")?;
        let clock = Sql::new("SELECT CAST(extract(epoch FROM clock_timestamp()) * 1000 AS BIGINT)");
        let now = self.connection.first(clock)?.map_or(0, |mut row| row.number());
        let expired = Sql::new("DELETE FROM console_leases WHERE expires < ?");
        self.connection.execute(expired.bind(now))?;
        Ok(now)
    }
}
