//! Lists of transactions.

use std::cmp::Reverse;

use schemars::JsonSchema;
use serde::Serialize;

use super::channel::signed_by;
use super::history::Period;
use super::identities::Signer;
use super::page::{Page, Paging, text_cursor};
use super::reader::Reader;
use crate::data::{Data, Position, Time};
use crate::error::IndexError;
use crate::sql::{Cell, Row, Sql};

const SELECT: &str = "SELECT t.block, t.position, t.tx_id, t.type, t.time, t.valid, t.code,
    i.identity, i.msp_id, i.name, t.chaincode, t.function, t.arguments FROM transactions t
    LEFT JOIN identities i ON i.channel = t.channel AND i.identity = t.creator WHERE t.channel = ?";

/// The most certificates of one person whose transactions are listed together.
const MAX_CREATORS: usize = 2000;

/// A transaction.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Transaction {
    /// Its place.
    #[serde(flatten)]
    pub at: Position,
    /// Its id. An invalid transaction may have any id, also another one's.
    pub id: String,
    /// Its type, such as `ENDORSER_TRANSACTION` or `CONFIG`.
    pub r#type: String,
    /// When it was made, by its creator's clock.
    pub time: Time,
    /// Whether its writes took effect.
    pub valid: bool,
    /// Its validation code, such as `MVCC_READ_CONFLICT`.
    pub code: String,
    /// Who made it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub creator: Option<Signer>,
    /// The contract that it called.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub chaincode: Option<String>,
    /// The function.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub function: Option<String>,
    /// The function's arguments.
    pub arguments: Vec<Data>,
}

/// Which transactions are wanted.
#[derive(Clone, Debug, Default)]
pub struct TransactionFilter {
    /// Those of one block.
    pub block: Option<u64>,
    /// Those of one contract.
    pub chaincode: Option<String>,
    /// Those of one identity, by its id.
    pub creator: Option<String>,
    /// Whether config updates are left out. Their creator is only the orderer that applied them.
    pub skips_configs: bool,
    /// The valid ones, or the invalid ones.
    pub valid: Option<bool>,
    /// Those of one function.
    pub function: Option<String>,
    /// Those that one organization's identities made, by its MSP id.
    pub organization: Option<String>,
    /// Those of a period, by their creators' clocks.
    pub period: Period,
}

impl TransactionFilter {
    /// Whether no index of `transactions` serves it.
    fn needs_spans(&self) -> bool {
        let has_period = self.period.from.is_some() || self.period.until.is_some();
        self.block.is_none()
            && (has_period || self.function.is_some() || self.organization.is_some())
    }
}

impl Transaction {
    fn read(row: &mut Row) -> Self {
        Self {
            at: row.position(),
            id: row.name(),
            r#type: row.text(),
            time: row.time(),
            valid: row.flag(),
            code: row.text(),
            creator: Some(Signer::read(row)).filter(|creator| !creator.id.is_empty()),
            chaincode: row.maybe_name(),
            function: row.maybe_name(),
            arguments: row.arguments(),
        }
    }

    fn argument_bytes(&self) -> usize {
        let texts =
            self.arguments.iter().filter_map(|one| one.text.as_ref().or(one.base64.as_ref()));
        texts.map(String::len).sum()
    }
}

impl Reader<'_> {
    /// Transactions, newest first.
    pub fn transactions(
        &mut self,
        filter: &TransactionFilter,
        paging: &Paging,
    ) -> Result<Page<Transaction>, IndexError> {
        let before = paging.position()?;
        if !filter.needs_spans() {
            return self.matching(self.sql(SELECT), filter, before, paging.limit);
        }
        let weigh = |one: &Transaction| (one.at, one.argument_bytes());
        self.by_spans(filter, paging, weigh, |reader, blocks, before, limit| {
            let sql = reader.sql(SELECT).then("AND t.block >= ? AND t.block <= ?");
            reader.matching(sql.bind(*blocks.start()).bind(*blocks.end()), filter, before, limit)
        })
    }

    /// The same for what a person has made: the transactions that a certificate with this name has created,
    /// and the config updates that one has signed. `filter.organization` is that of the person.
    pub fn transactions_of(
        &mut self,
        name: &str,
        filter: &TransactionFilter,
        paging: &Paging,
    ) -> Result<Page<Transaction>, IndexError> {
        let mut filter = filter.clone();
        let msp_id = filter.organization.take();
        let sql = self
            .sql(SELECT)
            .then("AND t.block IN (SELECT block FROM configs c WHERE c.channel = ?");
        let sql = signed_by(sql.bind(self.channel), name, msp_id.as_deref()).then(")");
        let mut all = self.matching(sql, &filter, paging.position()?, paging.limit)?;
        // The order leaves PostgreSQL only the index. For `EXISTS` it reads all transactions when its
        // statistics show few creators.
        let sql = self.sql(
            "SELECT identity FROM identities i WHERE channel = ? AND name = ? AND identity = (
             SELECT t.creator FROM transactions t WHERE t.channel = i.channel
             AND t.creator >= i.identity ORDER BY t.creator LIMIT 1)",
        );
        let sql =
            sql.bind(Cell::name(name)).when("AND msp_id = ?", msp_id.as_deref().map(Cell::name));
        let creators = self.page(sql, MAX_CREATORS, |row| (row.text(), String::new()))?;
        if creators.next.is_some() {
            return Err(IndexError::TooManyCertificates { limit: MAX_CREATORS });
        }
        // One query for all would sort all their transactions.
        for creator in creators.items.into_iter().map(Some) {
            let filter = TransactionFilter { creator, skips_configs: true, ..filter.clone() };
            let own = self.transactions(&filter, paging)?;
            all = all.merge(own, paging.limit, |one| Reverse(one.at), |one| one.at.to_string());
        }
        Ok(all)
    }

    /// The rows of `select` that match a filter and come before a place, newest first.
    fn matching(
        &mut self,
        select: Sql,
        filter: &TransactionFilter,
        before: Option<Position>,
        limit: usize,
    ) -> Result<Page<Transaction>, IndexError> {
        let sql = select.when("AND t.block = ?", filter.block);
        let sql = sql.when("AND t.function = ?", filter.function.as_deref().map(Cell::name));
        let sql = sql.when("AND i.msp_id = ?", filter.organization.as_deref().map(Cell::name));
        let sql = sql.when("AND t.time >= ?", filter.period.from);
        let sql = sql.when("AND t.time < ?", filter.period.until);
        let sql = sql.when("AND t.chaincode = ?", filter.chaincode.as_deref().map(Cell::name));
        let sql = sql.when("AND t.creator = ?", filter.creator.as_deref().map(Cell::name));
        let sql = sql.when("AND t.type <> ?", filter.skips_configs.then_some("CONFIG"));
        let sql = match filter.valid {
            // As the partial index states it.
            Some(false) => sql.then("AND t.valid = FALSE"),
            Some(true) => sql.then("AND t.valid"),
            None => sql,
        };
        let sql = sql.when_at("AND (t.block, t.position) < (?, ?)", before);
        self.page(sql.then("ORDER BY t.block DESC, t.position DESC"), limit, |row| {
            let transaction = Transaction::read(row);
            let cursor = transaction.at.to_string();
            (transaction, cursor)
        })
    }

    /// The transactions whose ids start with `prefix`, by id.
    pub fn transactions_starting(
        &mut self,
        prefix: &str,
        paging: &Paging,
    ) -> Result<Page<Transaction>, IndexError> {
        let mut sql =
            self.sql(SELECT).starting_with(["AND t.tx_id >= ?", "AND t.tx_id < ?"], prefix);
        if let Some([at]) = paging.texts()? {
            let at: Position = at.parse().or(Err(IndexError::Cursor))?;
            sql = sql.then(
                "AND (t.tx_id, t.block, t.position) > (SELECT tx_id, block, position FROM transactions
                 WHERE channel = ? AND block = ? AND position = ?)",
            );
            sql = sql.bind(self.channel).bind_position(at);
        }
        self.page(sql.then("ORDER BY t.tx_id, t.block, t.position"), paging.limit, |row| {
            let transaction = Transaction::read(row);
            let cursor = text_cursor([&transaction.at.to_string()]);
            (transaction, cursor)
        })
    }

    /// A transaction by its id or as `BLOCK.POSITION`. Of several with one id it is the valid one, or
    /// else the first.
    pub fn transaction(&mut self, name: &str) -> Result<Option<Transaction>, IndexError> {
        let sql = match name.parse::<Position>() {
            Ok(at) => self.sql(SELECT).then("AND t.block = ? AND t.position = ?").bind_position(at),
            Err(()) => {
                let sql =
                    self.sql(SELECT).then("AND t.tx_id = ?").bind(Cell::name(&name.to_lowercase()));
                sql.then("ORDER BY t.valid DESC, t.block, t.position LIMIT 1")
            }
        };
        Ok(self.connection.all(sql, Transaction::read)?.pop())
    }
}
