//! Rich queries on a ledger in memory, answered by the peer's own engine.

use weft_protos::peer::QueryMetadata;
use weft_protos::queryresult::Kv;

use crate::ContractError;

/// The indexes of a contract's public keys, or of one of its collections.
#[derive(Debug, Default)]
pub(super) struct Indexes {
    #[cfg(feature = "mock-queries")]
    definitions: Vec<weft_query::IndexDefinition>,
}

#[cfg(feature = "mock-queries")]
impl Indexes {
    /// Adds an index, replacing one of the same name.
    pub(super) fn add(&mut self, file: &[u8]) -> Result<(), ContractError> {
        let added = weft_query::IndexDefinition::parse(file);
        let added = added.map_err(|error| ContractError::invalid(error.to_string()))?;
        self.definitions.retain(|earlier| !earlier.has_name_of(&added));
        self.definitions.push(added);
        Ok(())
    }

    /// The results of a query among all `rows` of `namespace`, and the next page's bookmark.
    pub(super) fn find(
        &self,
        namespace: &str,
        rows: Vec<Kv>,
        query: &str,
        page: QueryMetadata,
    ) -> Result<(Vec<Kv>, String), ContractError> {
        let values = rows.into_iter().map(|row| (row.key, row.value)).collect();
        let size = usize::try_from(page.page_size).unwrap_or(0);
        let page = weft_query::Page { size, bookmark: page.bookmark };
        let found = weft_query::memory::find(&values, &self.definitions, query, &page);
        let found = found.map_err(|error| ContractError::Peer(error.to_string()))?;
        let row = |(key, value)| Kv { namespace: namespace.to_owned(), key, value };
        Ok((found.rows.into_iter().map(row).collect(), found.bookmark))
    }
}

#[cfg(not(feature = "mock-queries"))]
impl Indexes {
    pub(super) fn add(&mut self, _file: &[u8]) -> Result<(), ContractError> {
        Err(Self::no_engine())
    }

    pub(super) fn find(
        &self,
        _namespace: &str,
        _rows: Vec<Kv>,
        _query: &str,
        _page: QueryMetadata,
    ) -> Result<(Vec<Kv>, String), ContractError> {
        Err(Self::no_engine())
    }

    fn no_engine() -> ContractError {
        let text = "rich queries on MockLedger need the feature \"mock-queries\" of weft-contract; \
                    enable it under [dev-dependencies]";
        ContractError::Peer(text.to_owned())
    }
}
