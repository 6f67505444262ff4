//! Rich queries: values that match a selector.

use std::sync::Arc;

use bytes::Bytes;
use weft_protos::peer::GetQueryResult;
use weft_protos::peer::chaincode_message::Type;

use super::private::check_collection;
use super::{Context, page_metadata};
use crate::{ContractError, Page, Query, StateQuery, query};

/// Rich queries. A query is JSON in CouchDB's Mango language, such as
/// `{"selector": {"owner": "ada"}, "sort": ["size"]}`; a sort needs an index. Build one that
/// contains a client's text with a JSON library, so that the text cannot become an operator.
impl Context {
    /// The committed keys and values that match a query, in the order of the index that it uses.
    /// The commit checks the returned keys for changes, but does not notice a key that has come to
    /// match since.
    ///
    /// # Errors
    /// Fails when the peer refuses the query, and at a peer of Fabric without CouchDB.
    pub async fn query(&self, query: &str) -> Result<StateQuery, ContractError> {
        let first = self.request_results("", query, Bytes::new()).await?;
        Query::of_state(Arc::clone(&self.inner.backend), &first)
    }

    /// One page of [`query`](Self::query), of at most `size` keys; `bookmark` is empty for the
    /// first page and then the previous page's. The last page has no entries and an empty bookmark.
    /// Such a transaction may not write.
    ///
    /// # Errors
    /// As [`query`](Self::query), and after a write.
    pub async fn query_page(
        &self,
        query: &str,
        size: u32,
        bookmark: &str,
    ) -> Result<Page, ContractError> {
        let metadata = page_metadata(size, bookmark)?;
        // The peer refuses pages after writes, so the writes are sent first.
        self.flush().await?;
        let mut page = query::page(&self.request_results("", query, metadata).await?)?;
        // Peers never end with an empty bookmark: they repeat the last one.
        if page.entries.is_empty() {
            page.bookmark.clear();
        }
        Ok(page)
    }

    /// The committed keys and values of a private collection that match a query. Such a transaction
    /// may not write, as the commit does not check the results for changes.
    ///
    /// # Errors
    /// As [`get_private`](Self::get_private) and [`query`](Self::query), and after a write.
    pub async fn private_query(
        &self,
        collection: &str,
        query: &str,
    ) -> Result<StateQuery, ContractError> {
        check_collection(collection)?;
        // The peer refuses this after writes, so the writes are sent first.
        self.flush().await?;
        let first = self.request_results(collection, query, Bytes::new()).await?;
        Query::of_state(Arc::clone(&self.inner.backend), &first)
    }

    async fn request_results(
        &self,
        collection: &str,
        query: &str,
        metadata: Bytes,
    ) -> Result<Bytes, ContractError> {
        let get =
            GetQueryResult { query: query.to_owned(), collection: collection.to_owned(), metadata };
        self.request(Type::GetQueryResult, &get).await
    }
}
