//! Lookups that explain a revocation or a failed endorsement policy.

use weft_types::ValidationCode;

use super::identities::Identity;
use super::reader::Reader;
use super::state::Space;
use crate::data::Position;
use crate::error::IndexError;
use crate::sql::Cell;

/// The most serial numbers in one statement.
const SERIALS_AT_ONCE: usize = 200;

/// The endorsement policy of one key, as a transaction met it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyPolicy {
    /// The key had none of its own.
    Absent,
    /// The policy as text.
    Rule(String),
    /// This earlier transaction of the same block set it, so that no endorsement could suffice.
    ChangedBy(Position),
}

impl Reader<'_> {
    /// The identities whose certificates have one of these serial numbers, under whichever CA.
    pub fn identities_with(&mut self, serials: &[String]) -> Result<Vec<Identity>, IndexError> {
        let mut found = Vec::new();
        for some in serials.chunks(SERIALS_AT_ONCE) {
            let mut sql =
                self.sql("SELECT identity FROM identities WHERE channel = ? AND serial IN (''");
            for serial in some {
                sql = sql.then(", ?").bind(Cell::name(serial));
            }
            for id in self.connection.all(sql.then(")"), |row| row.text())? {
                found.extend(self.identity(&id)?);
            }
        }
        Ok(found)
    }

    /// The policy of a key for the transaction at a place; in a collection, of a key's hash.
    pub fn key_policy(
        &mut self,
        space: &Space,
        key: &str,
        at: Position,
    ) -> Result<KeyPolicy, IndexError> {
        if let Some(earlier) = self.policy_change_in_block(space, key, at)? {
            return Ok(KeyPolicy::ChangedBy(earlier));
        }
        // A new value keeps the policy, and a delete removes it.
        let sql = self.sql(
            "SELECT block, position, operation, value_json, value_text, value_bytes FROM writes
             WHERE channel = ? AND chaincode = ? AND collection = ? AND key = ? AND block < ?
             AND valid AND operation <> 'put' ORDER BY block DESC, position DESC, number LIMIT 1",
        );
        let sql = space.bind(sql).bind(Cell::name(key)).bind(at.block);
        let Some(mut row) = self.connection.first(sql)? else { return Ok(KeyPolicy::Absent) };
        let set_at = row.position();
        let is_policy = row.text() == "policy";
        let Some(rule) = row.value().and_then(|value| value.text).filter(|_| is_policy) else {
            return Ok(KeyPolicy::Absent);
        };
        // A ledger ignores the policy of a key that has no value.
        let last = self.change_before(space, key, set_at.following())?;
        let has_value = last.is_some_and(|change| change.operation == "put");
        Ok(if has_value { KeyPolicy::Rule(rule) } else { KeyPolicy::Absent })
    }

    /// A change counts once its transaction was endorsed, also if it then lost a conflict.
    fn policy_change_in_block(
        &mut self,
        space: &Space,
        key: &str,
        at: Position,
    ) -> Result<Option<Position>, IndexError> {
        let sql = self.sql(
            "SELECT w.block, w.position FROM writes w JOIN transactions t
             ON t.channel = w.channel AND t.block = w.block AND t.position = w.position
             WHERE w.channel = ? AND w.chaincode = ? AND w.collection = ? AND w.key = ?
             AND w.block = ? AND w.position < ? AND w.operation = 'policy'
             AND (t.valid OR t.code IN (?, ?)) ORDER BY w.position LIMIT 1",
        );
        let sql = space.bind(sql).bind(Cell::name(key)).bind_position(at);
        let sql = sql.bind(ValidationCode::MvccReadConflict.as_str_name());
        let sql = sql.bind(ValidationCode::PhantomReadConflict.as_str_name());
        Ok(self.connection.first(sql)?.map(|mut row| row.position()))
    }
}
