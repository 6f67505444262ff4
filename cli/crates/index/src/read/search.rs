//! Keys of all contracts, by their beginnings.

use super::page::{Page, Paging, text_cursor};
use super::reader::Reader;
use super::space::KeyFilter;
use crate::data::Key;
use crate::error::IndexError;
use crate::text;

/// The most types of composite keys that are searched for one page.
const MAX_KEY_TYPES: usize = 1000;

impl Reader<'_> {
    /// The current keys that start with `start`, or whose first attribute does, by space and key. The flag
    /// says that there are too many types of keys to search them all.
    pub fn keys_starting(
        &mut self,
        start: &str,
        paging: &Paging,
    ) -> Result<(Page<Key>, bool), IndexError> {
        let after = paging.texts::<3>()?;
        let place = |key: &Key| {
            let collection = key.collection.as_deref().unwrap_or_default();
            [&key.chaincode, collection, &key.key].map(text::bounded)
        };
        let cursor = |key: &Key| text_cursor(place(key).each_ref().map(String::as_str));
        let mut found = Page::default();
        let mut skips_types = false;
        let mut types_left = MAX_KEY_TYPES;
        for space in self.spaces()? {
            let first = place(&Key::new(&space.chaincode, space.collection.as_deref(), ""));
            if found.next.is_some() || after.as_ref().is_some_and(|after| first[..2] < after[..2]) {
                continue;
            }
            let within = after.as_ref().filter(|after| first[..2] == after[..2]);
            let paging = Paging { cursor: within.map(|after| text_cursor([&after[2]])), ..*paging };
            let (types, has_more) = self.key_types(&space, types_left)?;
            types_left -= types.len();
            skips_types |= has_more;
            let prefixes = types.iter().map(|name| format!("\0{name}\0{start}"));
            for prefix in prefixes.chain([start.to_owned()]) {
                let filter = KeyFilter { prefix, ..KeyFilter::default() };
                let Page { items, next } = self.keys(&space, &filter, &paging)?;
                let items = items.into_iter().map(|entry| entry.key).collect();
                found = found.merge(Page { items, next }, paging.limit, place, cursor);
            }
        }
        Ok((found, skips_types))
    }
}
