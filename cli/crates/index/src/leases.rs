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

    /// Whether any console holds a lease.
    pub fn has_holders(&mut self) -> Result<bool, IndexError> {
        self.begin_leasing()?;
        Ok(self.connection.first(Sql::new("SELECT name FROM console_leases LIMIT 1"))?.is_some())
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
