//! The sessions of people, which the consoles on one database share. A row has no secret that opens
//! a session: its id and its token are hashes.

use std::collections::BTreeSet;

use crate::data::Time;
use crate::error::IndexError;
use crate::read::Reader;
use crate::records::Records;
use crate::sql::{Cell, Sql};

/// The ids in one statement.
const IDS_AT_ONCE: usize = 500;

/// A session as it is stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredSession {
    /// A hash of its cookie.
    pub id: String,
    /// The person's name.
    pub name: String,
    /// The person's groups.
    pub groups: Vec<String>,
    /// What a request that changes something must repeat.
    pub csrf: String,
    /// A hash of the API token that opened it.
    pub token: Option<String>,
    /// When it was opened.
    pub started: Time,
}

/// Which sessions remain when one is added. The newest ones do.
#[derive(Clone, Copy, Debug)]
pub struct SessionLimits {
    /// The earliest start.
    pub since: Time,
    /// The most sessions of one name.
    pub of_a_person: usize,
    /// The most sessions.
    pub in_all: usize,
}

#[derive(Default, serde::Deserialize)]
struct Person {
    name: String,
    groups: Vec<String>,
}

impl Records<'_> {
    /// Adds a session, and deletes those beyond the limits.
    pub fn add_session(
        &mut self,
        session: StoredSession,
        limits: SessionLimits,
    ) -> Result<(), IndexError> {
        let name = Cell::name(&session.name);
        let person = serde_json::json!({"name": session.name, "groups": session.groups});
        let expired = Sql::new("DELETE FROM console_sessions WHERE started < ?");
        self.connection.execute(expired.bind(limits.since))?;

        let of_person = Sql::new(
            "DELETE FROM console_sessions WHERE name = ? AND id NOT IN
             (SELECT id FROM console_sessions WHERE name = ? ORDER BY started DESC LIMIT ?)",
        );
        let of_person = of_person.bind(name.clone()).bind(name.clone());
        self.connection.execute(of_person.bind(limits.of_a_person.saturating_sub(1)))?;

        let of_all = Sql::new(
            "DELETE FROM console_sessions WHERE started <=
             (SELECT started FROM console_sessions ORDER BY started DESC LIMIT 1 OFFSET ?)",
        );
        self.connection.execute(of_all.bind(limits.in_all.saturating_sub(1)))?;

        let insert = Sql::new(
            "INSERT INTO console_sessions (id, person, name, csrf, token, started)
             VALUES (?, ?, ?, ?, ?, ?)",
        );
        let insert = insert.bind(session.id).bind(person.to_string()).bind(name);
        let insert = insert.bind(session.csrf).bind(session.token).bind(session.started);
        self.connection.execute(insert).map(drop)
    }

    /// Ends a session.
    pub fn delete_session(&mut self, id: &str) -> Result<(), IndexError> {
        let sql = Sql::new("DELETE FROM console_sessions WHERE id = ?");
        self.connection.execute(sql.bind(id)).map(drop)
    }

    /// Ends all sessions.
    pub fn delete_sessions(&mut self) -> Result<(), IndexError> {
        self.connection.execute(Sql::new("DELETE FROM console_sessions")).map(drop)
    }
}

/// Sessions belong to no channel, so any reader has all.
impl Reader<'_> {
    /// The session with an id.
    pub fn session(&mut self, id: &str) -> Result<Option<StoredSession>, IndexError> {
        let sql =
            Sql::new("SELECT person, csrf, token, started FROM console_sessions WHERE id = ?");
        Ok(self.connection.first(sql.bind(id))?.map(|mut row| {
            let person: Person = row.json();
            StoredSession {
                id: id.to_owned(),
                name: person.name,
                groups: person.groups,
                csrf: row.text(),
                token: row.maybe_text(),
                started: row.time(),
            }
        }))
    }

    /// Those of `ids` whose sessions are stored.
    pub fn sessions_among(&mut self, ids: &[String]) -> Result<BTreeSet<String>, IndexError> {
        let mut found = BTreeSet::new();
        for part in ids.chunks(IDS_AT_ONCE) {
            let sql = Sql::new("SELECT id FROM console_sessions WHERE id IN (''");
            let sql = part.iter().fold(sql, |sql, id| sql.then(", ?").bind(id.as_str()));
            found.extend(self.connection.all(sql.then(")"), |row| row.text())?);
        }
        Ok(found)
    }

    /// Text that tells this PostgreSQL database's sessions from another's, by whatever address or
    /// pooler it is reached.
    pub fn session_store_id(&mut self) -> Result<String, IndexError> {
        let may_read = Sql::new("SELECT has_function_privilege('pg_control_system()', 'EXECUTE')");
        let has_server_id = self.connection.first(may_read)?.is_some_and(|mut row| row.flag());
        let sql = Sql::new("SELECT concat_ws(' ', current_database(), current_schema()");
        let sql = match has_server_id {
            true => sql.then(", system_identifier) FROM pg_control_system()"),
            false => sql.then(")"),
        };
        Ok(self.connection.first(sql)?.map(|mut row| row.text()).unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Index, Location};

    fn session(name: &str, started: i64) -> StoredSession {
        StoredSession {
            id: started.to_string(),
            name: name.to_owned(),
            groups: vec!["a\0'b".to_owned()],
            csrf: "csrf".to_owned(),
            token: None,
            started: Time::from_millis(started),
        }
    }

    #[tokio::test]
    async fn the_newest_sessions_within_the_limits_remain() {
        let directory = tempfile::tempdir().unwrap();
        let index = Index::open(Location::Sqlite(directory.path().join("index.db"))).await.unwrap();
        let add = async |name: &str, started: i64, since: i64| {
            let limits =
                SessionLimits { since: Time::from_millis(since), of_a_person: 2, in_all: 4 };
            let session = session(name, started);
            index.record(move |records| records.add_session(session, limits)).await.unwrap();
            let ids: Vec<String> = (0..1200).rev().map(|id| id.to_string()).collect();
            let left = index.read("", move |reader| reader.sessions_among(&ids)).await.unwrap();
            left.into_iter().collect::<String>()
        };
        add("bert", 1, 0).await;
        add("ada", 2, 0).await;
        assert_eq!(add("ada", 3, 0).await, "123");
        assert_eq!(add("ada", 4, 0).await, "134");
        assert_eq!(add("cleo", 5, 0).await, "1345");
        assert_eq!(add("dan", 6, 0).await, "3456");
        assert_eq!(add("eve\0", 7, 6).await, "67");
        let stored = index.read("", |reader| reader.session("7")).await.unwrap();
        assert_eq!(stored, Some(session("eve\0", 7)));
    }
}
