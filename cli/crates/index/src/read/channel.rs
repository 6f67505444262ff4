//! What is known of a channel as a whole: checkpoint, gaps, activity, configs and approvals.

use prost::Message as _;
use schemars::JsonSchema;
use serde::Serialize;
use weft_config::Bundle;
use weft_protos::lifecycle::ApproveChaincodeDefinitionForMyOrgArgs;
use weft_protos::names::LIFECYCLE;

use super::identities::Signer;
use super::page::{Page, Paging};
use super::reader::Reader;
use super::space::Space;
use crate::chain::Chain;
use crate::data::{Position, Time};
use crate::error::IndexError;
use crate::sql::{Cell, Connection, Rows, Sql};
use crate::write::ACTIVITY_SECONDS;

const SELECT_CONFIGS: &str =
    "SELECT block, sequence, time, signers FROM configs c WHERE channel = ?";

/// How much of a channel is indexed.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Checkpoint {
    /// The number of the next block.
    pub height: u64,
    /// Indexed transactions.
    pub transactions: u64,
    /// The invalid ones among them.
    pub invalid: u64,
    /// Blocks that no node has given yet. Keys that they last wrote are missing or stale.
    pub gaps: Vec<Gap>,
}

/// Blocks that are not indexed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Gap {
    /// The first one.
    pub first_block: u64,
    /// The last one.
    pub last_block: u64,
}

/// The transactions of one period.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Activity {
    /// When it starts.
    pub time: Time,
    /// Its transactions.
    pub transactions: u64,
    /// The invalid ones among them.
    pub invalid: u64,
    /// Mean time from a client's timestamp to the console; absent if it saw none arrive.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub latency_ms: Option<u64>,
}

/// A version of a channel's config.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConfigVersion {
    /// Its block.
    pub block: u64,
    /// Its number; the first config has 0.
    pub sequence: u64,
    /// The time of its block; absent if that is not indexed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time: Option<Time>,
    /// Who signed the update that led to it.
    pub signers: Vec<Signer>,
}

/// An organization's last approval of one sequence of a chaincode.
#[derive(Clone, Debug)]
pub struct Approval {
    /// The organization.
    pub msp_id: String,
    /// The approving transaction.
    pub at: Position,
    /// What it approved.
    pub definition: ApproveChaincodeDefinitionForMyOrgArgs,
}

/// Appends the condition that somebody of this name has signed the update of the config `c`.
pub(super) fn signed_by(sql: Sql, name: &str, msp_id: Option<&str>) -> Sql {
    // An id is hexadecimal, and all have one length.
    let sql = sql.then(
        "AND EXISTS (SELECT 1 FROM identities s WHERE s.channel = c.channel AND s.name = ?
         AND CAST(c.signers AS TEXT) LIKE '%' || s.identity || '%'",
    );
    sql.bind(Cell::name(name)).when("AND s.msp_id = ?", msp_id.map(Cell::name)).then(")")
}

pub(crate) fn channels(connection: &mut Connection) -> Result<Vec<String>, IndexError> {
    connection.all(Sql::new("SELECT channel FROM channels"), |row| row.text())
}

impl Reader<'_> {
    /// How much is indexed.
    pub fn checkpoint(&mut self) -> Result<Checkpoint, IndexError> {
        let sql = self.sql("SELECT height, transactions, invalid FROM channels WHERE channel = ?");
        let Some(mut row) = self.connection.first(sql)? else { return Ok(Checkpoint::default()) };
        let gaps = self.gaps()?;
        Ok(Checkpoint {
            height: row.number(),
            transactions: row.number(),
            invalid: row.number(),
            gaps,
        })
    }

    /// The gaps in which keys of a contract may have been written: those after its first definition.
    pub fn gaps_of(&mut self, chaincode: &str) -> Result<Vec<Gap>, IndexError> {
        let mut gaps = self.gaps()?;
        if gaps.is_empty() {
            return Ok(gaps);
        }
        let lifecycle = Space { chaincode: LIFECYCLE.to_owned(), collection: None };
        // Later definitions do not write this key again.
        if let Some(defined) = self.key(&lifecycle, &format!("namespaces/metadata/{chaincode}"))? {
            gaps.retain(|gap| gap.last_block > defined.at.block);
        }
        Ok(gaps)
    }

    /// The number of the next block.
    pub fn height(&mut self) -> Result<u64, IndexError> {
        let sql = self.sql("SELECT height FROM channels WHERE channel = ?");
        Ok(self.connection.first(sql)?.map_or(0, |mut row| row.number()))
    }

    /// The end of the indexed chain, which the next block must continue.
    pub fn chain(&mut self) -> Result<Chain, IndexError> {
        let sql =
            self.sql("SELECT height, last_hash, config_block FROM channels WHERE channel = ?");
        let Some(mut row) = self.connection.first(sql)? else { return Ok(Chain::default()) };
        let height = row.number();
        let last_hash = row.maybe_text().map(hex::decode).transpose();
        let last_hash = last_hash.or(Err(IndexError::Damaged { what: "a checkpoint" }))?;
        let config = row.maybe_number().map(|block| self.config_at(block)).transpose()?.flatten();
        Ok(Chain { height, last_hash: last_hash.map(Into::into), config, span: None })
    }

    /// The newest indexed config at or before a block, with the number of its own block.
    pub fn config_at(&mut self, block: u64) -> Result<Option<(u64, Bundle)>, IndexError> {
        let sql = self.sql(
            "SELECT block, config FROM configs WHERE channel = ? AND block <= ? ORDER BY block DESC LIMIT 1",
        );
        let Some(mut row) = self.connection.first(sql.bind(block))? else { return Ok(None) };
        let block = row.number();
        let bundle =
            row.maybe_bytes().and_then(|stored| self.last_config.bundle(self.channel, stored));
        Ok(Some((block, bundle.ok_or(IndexError::Damaged { what: "a config" })?)))
    }

    /// The versions of the config, newest first.
    pub fn configs(&mut self, paging: &Paging) -> Result<Page<ConfigVersion>, IndexError> {
        self.configs_where(self.sql(SELECT_CONFIGS), paging)
    }

    /// The same for the updates that somebody of this name has signed: of one organization, or else of any.
    pub fn configs_signed_by(
        &mut self,
        name: &str,
        msp_id: Option<&str>,
        paging: &Paging,
    ) -> Result<Page<ConfigVersion>, IndexError> {
        self.configs_where(signed_by(self.sql(SELECT_CONFIGS), name, msp_id), paging)
    }

    fn configs_where(
        &mut self,
        sql: Sql,
        paging: &Paging,
    ) -> Result<Page<ConfigVersion>, IndexError> {
        let sql = sql.when("AND block < ?", paging.number()?).then("ORDER BY block DESC");
        let found = self.page(sql, paging.limit, |row| {
            let block = row.number();
            let sequence = row.number();
            let version =
                ConfigVersion { block, sequence, time: row.maybe_time(), signers: Vec::new() };
            ((version, row.json::<Vec<String>>()), block.to_string())
        })?;
        let mut items = Vec::new();
        for (mut version, ids) in found.items {
            for id in ids {
                version.signers.extend(self.identity(&id)?.map(|identity| identity.signer));
            }
            items.push(version);
        }
        Ok(Page { items, next: found.next })
    }

    /// The last `count` periods of `seconds` each, oldest first. The last one contains `now`.
    pub fn activity(
        &mut self,
        now: Time,
        seconds: i64,
        count: i64,
    ) -> Result<Vec<Activity>, IndexError> {
        let seconds = (seconds / ACTIVITY_SECONDS).max(1) * ACTIVITY_SECONDS;
        let start = (now.millis() / 1000 / seconds + 1 - count) * seconds;
        let period = |number: i64| Activity {
            time: Time::from_millis((start + number * seconds) * 1000),
            ..Activity::default()
        };
        let mut periods: Vec<Activity> = (0..count).map(period).collect();
        let sql = Sql::new(
            "SELECT (second - ?) / ? AS period, CAST(sum(transactions) AS BIGINT),
             CAST(sum(invalid) AS BIGINT), CAST(sum(latency_ms) AS BIGINT), CAST(sum(timed) AS BIGINT)
             FROM activity WHERE channel = ? AND second >= ? GROUP BY period",
        );
        let sql = sql.bind(start).bind(seconds).bind(self.channel).bind(start);
        for mut row in self.connection.query(sql)?.rows {
            if let Some(period) = periods.get_mut(row.number() as usize) {
                period.transactions = row.number();
                period.invalid = row.number();
                period.latency_ms = row.number().checked_div(row.number());
            }
        }
        Ok(periods)
    }

    /// The chaincodes that have an approval.
    pub fn approved_chaincodes(&mut self) -> Result<Vec<String>, IndexError> {
        let sql = self.sql("SELECT DISTINCT chaincode FROM approvals WHERE channel = ?");
        self.connection.all(sql, |row| row.name())
    }

    /// The chaincodes that have an approval or keys, by name.
    pub fn chaincodes(&mut self) -> Result<Vec<String>, IndexError> {
        let sql = self.sql(
            "SELECT chaincode FROM approvals WHERE channel = ?
             UNION SELECT chaincode FROM namespaces WHERE channel = ? ORDER BY 1",
        );
        self.connection.all(sql.bind(self.channel), |row| row.name())
    }

    /// The approvals of one sequence of a chaincode, oldest first.
    pub fn approvals(
        &mut self,
        chaincode: &str,
        sequence: i64,
    ) -> Result<Vec<Approval>, IndexError> {
        let mut all: Vec<Approval> = Vec::new();
        // One member's large approval would fill a result.
        loop {
            let sql = self.sql(
                "SELECT msp_id, block, position, definition FROM approvals
                 WHERE channel = ? AND chaincode = ? AND sequence = ? ORDER BY block, position, msp_id
                 LIMIT 100000 OFFSET ?",
            );
            let sql = sql.bind(Cell::name(chaincode)).bind(sequence).bind(all.len());
            let Rows { mut rows, is_cut, .. } = self.connection.query(sql)?;
            all.extend(rows.iter_mut().map(|row| {
                let msp_id = row.name();
                let at = row.position();
                let encoded = row.maybe_bytes().unwrap_or_default();
                let definition = ApproveChaincodeDefinitionForMyOrgArgs::decode(encoded.as_slice());
                Approval { msp_id, at, definition: definition.unwrap_or_default() }
            }));
            if !is_cut {
                return Ok(all);
            }
        }
    }
}
