//! The parts in which every list comes, and their cursors.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use schemars::JsonSchema;
use serde::Serialize;

use crate::data::Position;
use crate::error::IndexError;

/// Which part of a list is wanted.
#[derive(Clone, Debug)]
pub struct Paging {
    /// Most items. A page with large values has fewer.
    pub limit: usize,
    /// `next` of the page before.
    pub cursor: Option<String>,
}

/// A part of a list.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "{T}Page")]
pub struct Page<T> {
    /// The items.
    pub items: Vec<T>,
    /// The cursor of the next page; absent on the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

impl<T> Default for Page<T> {
    fn default() -> Self {
        Self::whole(Vec::new())
    }
}

impl<T> Page<T> {
    /// A list as its only page.
    pub fn whole(items: Vec<T>) -> Self {
        Self { items, next: None }
    }

    /// One page of two lists that are both ordered by `place`, and whose pages follow the same cursor.
    /// Of items with one place the first stays.
    #[must_use]
    pub fn merge<P: Ord>(
        self,
        other: Self,
        limit: usize,
        place: impl Fn(&T) -> P,
        cursor: impl Fn(&T) -> String,
    ) -> Self {
        let end_of = |page: &Self| page.next.as_ref().and(page.items.last()).map(&place);
        let end = end_of(&self).into_iter().chain(end_of(&other)).min();
        let mut items: Vec<T> = self.items.into_iter().chain(other.items).collect();
        items.retain(|item| end.as_ref().is_none_or(|end| place(item) <= *end));
        items.sort_by_cached_key(&place);
        items.dedup_by_key(|item| place(item));
        let has_more = end.is_some() || items.len() > limit;
        items.truncate(limit);
        Self { next: items.last().filter(|_| has_more).map(cursor), items }
    }
}

impl Paging {
    /// The first `limit` items.
    pub fn first(limit: usize) -> Self {
        Self { limit, cursor: None }
    }

    pub(crate) fn number(&self) -> Result<Option<u64>, IndexError> {
        self.cursor.as_ref().map(|text| text.parse().or(Err(IndexError::Cursor))).transpose()
    }

    pub(super) fn position(&self) -> Result<Option<Position>, IndexError> {
        self.cursor.as_ref().map(|text| text.parse().or(Err(IndexError::Cursor))).transpose()
    }

    /// The numbers of a cursor such as `7.0.2`.
    pub(super) fn numbers<const N: usize>(&self) -> Result<Option<[u64; N]>, IndexError> {
        self.parts(|part| part.parse().ok())
    }

    /// The stored texts that [`text_cursor`] was given.
    pub(super) fn texts<const N: usize>(&self) -> Result<Option<[String; N]>, IndexError> {
        self.parts(|part| {
            let text = String::from_utf8(URL_SAFE_NO_PAD.decode(part).ok()?).ok()?;
            (!text.contains('\0')).then_some(text)
        })
    }

    /// The only one of those texts.
    pub(super) fn text(&self) -> Result<Option<String>, IndexError> {
        Ok(self.texts()?.map(|[text]| text))
    }

    fn parts<P, const N: usize>(
        &self,
        read: impl Fn(&str) -> Option<P>,
    ) -> Result<Option<[P; N]>, IndexError> {
        let split = |cursor: &String| {
            cursor.split('.').map(&read).collect::<Option<Vec<P>>>()?.try_into().ok()
        };
        self.cursor.as_ref().map(|cursor| split(cursor).ok_or(IndexError::Cursor)).transpose()
    }
}

pub(super) fn text_cursor<const N: usize>(stored: [&str; N]) -> String {
    stored.map(|text| URL_SAFE_NO_PAD.encode(text)).join(".")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_merged_page_ends_where_the_first_of_its_lists_may_go_on() {
        let merged = |items: &[u8], has_more: bool, limit| {
            let page = Page { items: items.to_vec(), next: has_more.then(String::new) };
            let page = page.merge(Page::whole(vec![9, 2, 3]), limit, |it| *it, u8::to_string);
            (page.items, page.next)
        };
        assert_eq!(merged(&[1, 3], false, 9), (vec![1, 2, 3, 9], None));
        assert_eq!(merged(&[1, 3], true, 9), (vec![1, 2, 3], Some("3".to_owned())));
        assert_eq!(merged(&[1, 3], false, 2), (vec![1, 2], Some("2".to_owned())));
    }
}
