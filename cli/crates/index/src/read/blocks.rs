//! Blocks.

use bytes::Bytes;
use schemars::JsonSchema;
use serde::Serialize;

use super::identities::Signer;
use super::page::{Page, Paging, text_cursor};
use super::reader::Reader;
use crate::data::Time;
use crate::error::IndexError;
use crate::sql::{Cell, Row, Sql};

const SELECT: &str =
    "SELECT block, hash, previous_hash, data_hash, time, transactions, invalid, size,
    is_config, signatures_verified FROM blocks WHERE channel = ?";

/// A block.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Block {
    /// Its number.
    pub number: u64,
    /// The hash of its header, which the next block names.
    pub hash: String,
    /// The hash of the block before.
    pub previous_hash: String,
    /// The hash of its transactions.
    pub data_hash: String,
    /// When the console saw it arrive, or else the time of its newest transaction.
    pub time: Time,
    /// The number of its transactions.
    pub transactions: u64,
    /// The invalid ones among them.
    pub invalid: u64,
    /// Its size in bytes.
    pub size: u64,
    /// Whether it changes the channel's config.
    pub is_config: bool,
    /// Whether the orderers' signatures were verified. A genesis block has none, and after a gap the
    /// config to verify them by may be unknown.
    pub signatures_verified: bool,
}

/// A block with its signers.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct BlockDetail {
    /// The block.
    #[serde(flatten)]
    pub block: Block,
    /// The orderers that signed the peer's copy.
    pub signers: Vec<Signer>,
}

impl Block {
    fn read(row: &mut Row) -> Self {
        Self {
            number: row.number(),
            hash: row.text(),
            previous_hash: row.text(),
            data_hash: row.text(),
            time: row.time(),
            transactions: row.number(),
            invalid: row.number(),
            size: row.number(),
            is_config: row.flag(),
            signatures_verified: row.flag(),
        }
    }
}

impl Reader<'_> {
    /// Blocks, newest first.
    pub fn blocks(&mut self, paging: &Paging) -> Result<Page<Block>, IndexError> {
        let sql =
            self.sql(SELECT).when("AND block < ?", paging.number()?).then("ORDER BY block DESC");
        self.page(sql, paging.limit, |row| {
            let block = Block::read(row);
            let cursor = block.number.to_string();
            (block, cursor)
        })
    }

    /// The blocks whose hashes start with `prefix`, by hash.
    pub fn blocks_starting(
        &mut self,
        prefix: &str,
        paging: &Paging,
    ) -> Result<Page<Block>, IndexError> {
        let sql = self.sql(SELECT).starting_with(["AND hash >= ?", "AND hash < ?"], prefix);
        self.page(
            sql.when("AND hash > ?", paging.text()?).then("ORDER BY hash"),
            paging.limit,
            |row| {
                let block = Block::read(row);
                let cursor = text_cursor([&block.hash]);
                (block, cursor)
            },
        )
    }

    /// The last block before `end`. Times come from clients' clocks, and may be out of order. It is then the
    /// block that leaves the fewest on the wrong side, so that no single transaction can move it far.
    pub fn last_block_before(&mut self, end: Time) -> Result<Option<u64>, IndexError> {
        let mut first = |condition| {
            let sql = self.sql("SELECT block FROM blocks WHERE channel = ? AND").then(condition);
            Ok(self.connection.first(sql.bind(end))?.map(|mut row| row.number()))
        };
        let last_early = first("time < ? ORDER BY block DESC LIMIT 1")?;
        let first_late = first("time >= ? ORDER BY block LIMIT 1")?;
        let Some(first_late) = first_late.filter(|late| Some(*late) < last_early) else {
            return Ok(last_early);
        };
        let sql = Sql::new(
            "SELECT block FROM (SELECT block, sum(CASE WHEN time < ? THEN 1 ELSE -1 END) OVER (ORDER BY block)
             AS gain FROM blocks WHERE channel = ? AND block >= ? AND block <= ?) cuts
             WHERE gain > 0 ORDER BY gain DESC, block LIMIT 1",
        );
        let sql = sql.bind(end).bind(self.channel).bind(first_late).bind(last_early);
        Ok(self.connection.first(sql)?.map(|mut row| row.number()).or(first_late.checked_sub(1)))
    }

    /// Up to `limit` blocks from a number on, oldest first.
    pub fn blocks_from(&mut self, first: u64, limit: usize) -> Result<Vec<Block>, IndexError> {
        let sql = self.sql(SELECT).then("AND block >= ? ORDER BY block LIMIT ?");
        self.connection.all(sql.bind(first).bind(limit), Block::read)
    }

    /// The hash of a block, if that block or the next one is indexed.
    pub fn hash_of(&mut self, number: u64) -> Result<Option<Bytes>, IndexError> {
        let hash = match self.blocks_from(number, 1)?.pop() {
            Some(block) if block.number == number => block.hash,
            Some(block) if block.number == number + 1 => block.previous_hash,
            _ => return Ok(None),
        };
        let hash = hex::decode(hash).or(Err(IndexError::Damaged { what: "a block's hash" }))?;
        Ok(Some(hash.into()))
    }

    /// A block by its number or its hash.
    pub fn block(&mut self, name: &str) -> Result<Option<BlockDetail>, IndexError> {
        let sql = match name.parse::<u64>() {
            Ok(number) => self.sql(SELECT).then("AND block = ?").bind(number),
            Err(_) => self.sql(SELECT).then("AND hash = ?").bind(Cell::name(&name.to_lowercase())),
        };
        let Some(block) = self.connection.all(sql, Block::read)?.pop() else { return Ok(None) };
        let sql = self.sql(
            "SELECT i.identity, i.msp_id, i.name FROM block_signers s
             JOIN identities i ON i.channel = s.channel AND i.identity = s.identity
             WHERE s.channel = ? AND s.block = ?",
        );
        let signers = self.connection.all(sql.bind(block.number), Signer::read)?;
        Ok(Some(BlockDetail { block, signers }))
    }
}
