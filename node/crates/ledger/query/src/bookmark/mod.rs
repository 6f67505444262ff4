//! Bookmarks in CouchDB's form (`mango_json_bookmark`): an Erlang term with the last key and its
//! indexed values, compressed if that is shorter, in Base64.
//!
//! Contracts return bookmarks to their clients. So peers endorse together only if their bookmarks
//! have the same bytes, and the next page may be asked of a peer of the other kind.

mod deflate;
mod huffman;
mod term;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use self::term::Term;
use crate::error::{QueryError, quoted};
use crate::json::Value;

/// The first byte of an Erlang term.
const VERSION: u8 = 131;
/// The tag of a compressed term, which its length and a zlib stream follow.
const COMPRESSED: u8 = 80;
/// Largest bookmark, compressed or not, bytes.
const MAX_BYTES: usize = 1024 * 1024;

/// The last row of a page.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Bookmark {
    pub(crate) key: String,
    /// Its values in the index that was read; `None` without an index.
    pub(crate) values: Option<Vec<Value<'static>>>,
}

impl Bookmark {
    pub(crate) fn to_text(&self) -> String {
        let key = Value::text(self.key.as_str());
        let start = self.values.clone().map_or(key.clone(), Value::Array);
        let pair = |name: &str, value: &Value<'_>| {
            Term::Tuple(vec![Term::Atom(name.to_owned()), Term::of(value)])
        };
        let mut plain = Vec::new();
        Term::List(vec![pair("startkey_docid", &key), pair("startkey", &start)]).write(&mut plain);
        let length = u32::try_from(plain.len()).unwrap_or(u32::MAX).to_be_bytes();
        let compressed = deflate::compress(&plain)
            .map(|stream| [&[COMPRESSED], length.as_slice(), stream.as_slice()].concat())
            .filter(|compressed| compressed.len() <= plain.len());
        let term = compressed.unwrap_or(plain);
        URL_SAFE_NO_PAD.encode([&[VERSION], term.as_slice()].concat())
    }

    pub(crate) fn parse(text: &str) -> Result<Self, QueryError> {
        if text.len() > MAX_BYTES {
            let what = "the length of the bookmark in bytes";
            return Err(QueryError::Limit { what, limit: MAX_BYTES });
        }
        Self::read(text).ok_or_else(|| {
            QueryError::invalid("invalid_bookmark", format!("{} is no bookmark", quoted(text)))
        })
    }

    fn read(text: &str) -> Option<Self> {
        let bytes = URL_SAFE_NO_PAD.decode(text.trim_end_matches('=')).ok()?;
        let plain = match bytes.as_slice() {
            [VERSION, COMPRESSED, _, _, _, _, stream @ ..] => {
                miniz_oxide::inflate::decompress_to_vec_zlib_with_limit(stream, MAX_BYTES).ok()?
            }
            [VERSION, plain @ ..] => plain.to_vec(),
            _ => return None,
        };
        let Term::List(pairs) = Term::read(&plain)? else { return None };
        let named = |wanted: &str| {
            pairs.iter().find_map(|pair| match pair.as_pair()? {
                (Term::Atom(name), value) if name == wanted => value.to_value(),
                _ => None,
            })
        };
        let key = named("startkey_docid")?.as_str()?.to_owned();
        match named("startkey")? {
            Value::Array(values) => Some(Self { key, values: Some(values) }),
            Value::String(_) => Some(Self { key, values: None }),
            _ => None,
        }
    }
}
