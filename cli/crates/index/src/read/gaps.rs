//! What the blocks that are not indexed may hide.

use super::channel::Gap;
use super::reader::Reader;
use crate::error::IndexError;

impl Gap {
    /// Whether it has this block.
    pub fn contains(&self, block: u64) -> bool {
        (self.first_block..=self.last_block).contains(&block)
    }
}

impl Reader<'_> {
    /// Runs queries, and returns the gaps that they may have met: those of a contract, or else all. A
    /// gap may be filled or added meanwhile, so it looks before and after.
    pub fn with_gaps<T>(
        &mut self,
        chaincode: Option<&str>,
        work: impl FnOnce(&mut Self) -> Result<T, IndexError>,
    ) -> Result<(T, Vec<Gap>), IndexError> {
        let look = |reader: &mut Self| match chaincode {
            Some(chaincode) => reader.gaps_of(chaincode),
            None => reader.gaps(),
        };
        let mut gaps = look(self)?;
        let found = work(self)?;
        gaps.extend(look(self)?);
        gaps.sort_by_key(|gap| (gap.first_block, gap.last_block));
        gaps.dedup();
        Ok((found, gaps))
    }

    /// The gaps, oldest first.
    pub fn gaps(&mut self) -> Result<Vec<Gap>, IndexError> {
        let sql = self
            .sql("SELECT first_block, last_block FROM gaps WHERE channel = ? ORDER BY first_block");
        self.connection.all(sql, |row| Gap { first_block: row.number(), last_block: row.number() })
    }

    /// Whether a gap after one block, or after the ledger's start, and before another may have
    /// written keys of a contract.
    pub fn gap_between(
        &mut self,
        chaincode: &str,
        after_block: Option<u64>,
        block: u64,
    ) -> Result<bool, IndexError> {
        let is_between = |gap: &Gap| Some(gap.first_block) > after_block && gap.last_block < block;
        Ok(self.gaps_of(chaincode)?.iter().any(is_between))
    }

    /// A gap that may hide the config which was in force after a block.
    pub fn config_gap(&mut self, block: u64) -> Result<Option<Gap>, IndexError> {
        let Some(gap) = self.gaps()?.into_iter().rfind(|gap| gap.first_block <= block) else {
            return Ok(None);
        };
        if block < gap.last_block {
            return Ok(Some(gap));
        }
        // Signatures are verified exactly where the config is known.
        let sql = self.sql(
            "SELECT signatures_verified FROM blocks WHERE channel = ? AND block > ?
             AND block <= ? ORDER BY block DESC LIMIT 1",
        );
        let sql = sql.bind(gap.last_block).bind(block.max(gap.last_block + 1));
        let is_known = match self.connection.first(sql)? {
            Some(mut row) => row.flag(),
            None => self.chain()?.config.is_some(),
        };
        let sql =
            self.sql("SELECT block FROM configs WHERE channel = ? AND block > ? AND block <= ?");
        let later = self.connection.first(sql.bind(gap.last_block).bind(block).then("LIMIT 1"))?;
        Ok((!is_known && later.is_none()).then_some(gap))
    }
}
