//! A whole query: its selector and its options (CouchDB: `mango_opts:validate_find`).

use crate::error::{QueryError, quoted};
use crate::field::Field;
use crate::json::{self, Fields, Malformed, Value};
use crate::limits::{Limits, MAX_QUERY_DEPTH};
use crate::selector::Selector;

/// Most entries of `fields` or `sort`.
const MAX_FIELDS: usize = 1000;
/// The beginning of every design document's full name.
pub(crate) const DESIGN_PREFIX: &str = "_design/";

/// A valid query.
#[derive(Clone, Debug)]
pub struct Query {
    pub(crate) selector: Selector,
    pub(crate) sort: Sort,
    /// The fields to return; `None` for whole values.
    pub(crate) fields: Option<Vec<Field>>,
    pub(crate) skip: usize,
    pub(crate) use_index: Option<IndexChoice>,
    pub(crate) bookmark: String,
    pub(crate) batch_rows: usize,
}

/// Fields that all have one direction: those of `sort`, or of an index.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sort {
    pub(crate) fields: Vec<Field>,
    pub(crate) descends: bool,
}

/// What `use_index` names.
#[derive(Clone, Debug)]
pub(crate) struct IndexChoice {
    /// Without [`DESIGN_PREFIX`].
    pub(crate) design: String,
    pub(crate) name: Option<String>,
}

impl Query {
    /// Reads a query such as `{"selector": {"owner": "ada"}}`.
    ///
    /// # Errors
    /// Fails for a query that CouchDB refuses too, and above a limit.
    pub fn parse(text: &str, limits: &Limits) -> Result<Self, QueryError> {
        if text.len() > limits.query_bytes {
            let what = "the length of the query in bytes";
            return Err(QueryError::Limit { what, limit: limits.query_bytes });
        }
        let options = parse_options(text.as_bytes(), "the query")?;
        let selector = json::get(&options, "selector").ok_or_else(|| {
            QueryError::invalid("missing_required_key", "the query has no \"selector\"")
        })?;
        let mut query = Self {
            selector: Selector::parse(selector)?,
            sort: Sort::default(),
            fields: None,
            skip: 0,
            use_index: None,
            bookmark: String::new(),
            batch_rows: limits.batch_rows.max(1),
        };
        options.iter().try_for_each(|(name, value)| query.set(name, value))?;
        Ok(query)
    }

    /// The query for all of its matches with their whole values, from any index that fits.
    #[must_use]
    pub fn all_matches(&self) -> Self {
        Self { fields: None, skip: 0, use_index: None, bookmark: String::new(), ..self.clone() }
    }

    fn set(&mut self, option: &str, value: &Value<'_>) -> Result<(), QueryError> {
        let needs = |what| QueryError::invalid("invalid_value", format!("{option} must be {what}"));
        match (option, value) {
            ("sort", _) => self.sort = Sort::parse(option, value)?,
            ("fields", _) => {
                let field = |name: &Value<'_>| {
                    Field::parse(name.as_str().ok_or_else(|| needs("an array of names"))?)
                };
                self.fields =
                    Some(list(option, value)?.iter().map(field).collect::<Result<_, _>>()?);
            }
            ("skip", _) => {
                let skip = value.as_integer().and_then(|skip| usize::try_from(skip).ok());
                self.skip = skip.ok_or_else(|| needs("an integer from 0 on"))?;
            }
            ("use_index", _) => {
                let names = index_names(value);
                let names = names.ok_or_else(|| needs("\"ddoc\" or [\"ddoc\", \"name\"]"))?;
                self.use_index = names.first().map(|design| IndexChoice {
                    design: design.strip_prefix(DESIGN_PREFIX).unwrap_or(design).to_owned(),
                    name: names.get(1).map(|name| (*name).to_owned()),
                });
            }
            ("bookmark", Value::String(bookmark)) => self.bookmark = bookmark.to_string(),
            // Fabric overwrites `limit`. The others concern replicas and partitions.
            ("selector" | "limit", _)
            | ("bookmark", Value::Null)
            | ("conflicts" | "update" | "stable" | "execution_stats", Value::Bool(_))
            | ("r", Value::Number(_))
            | ("stale", Value::Bool(false)) => {}
            ("stale", Value::String(word)) if word == "ok" || word == "false" => {}
            ("partition", Value::String(name)) if name.is_empty() => {}
            (
                "bookmark" | "conflicts" | "update" | "stable" | "execution_stats" | "r" | "stale"
                | "partition",
                _,
            ) => {
                let reason = format!("the option {} has a wrong value", quoted(option));
                return Err(QueryError::invalid("invalid_key", reason));
            }
            _ => {
                let reason = format!("there is no option {}", quoted(option));
                return Err(QueryError::invalid("invalid_key", reason));
            }
        }
        Ok(())
    }
}

impl Sort {
    /// Reads `["size", {"owner": "asc"}]`; `what` names the list in errors.
    pub(crate) fn parse(what: &str, json: &Value<'_>) -> Result<Self, QueryError> {
        let mut sort = Self::default();
        for entry in list(what, json)? {
            let (name, descends) = sort_entry(entry).ok_or_else(|| {
                let reason = format!(
                    "an entry of {what} must be FIELD, {{FIELD: \"asc\"}} or {{FIELD: \"desc\"}}"
                );
                QueryError::invalid("invalid_sort_field", reason)
            })?;
            if !sort.fields.is_empty() && descends != sort.descends {
                let reason = "all fields to sort by must have the same direction";
                return Err(QueryError::invalid("unsupported_mixed_sort", reason));
            }
            sort.descends = descends;
            sort.fields.push(Field::parse(name)?);
        }
        Ok(sort)
    }
}

fn sort_entry<'v>(entry: &'v Value<'_>) -> Option<(&'v str, bool)> {
    let Value::Object(members) = entry else { return Some((entry.as_str()?, false)) };
    let [(name, direction)] = members.as_slice() else { return None };
    match direction.as_str()? {
        "asc" => Some((name, false)),
        "desc" => Some((name, true)),
        _ => None,
    }
}

/// The design document and perhaps the index that `use_index` names; neither for `null`.
fn index_names<'v>(value: &'v Value<'_>) -> Option<Vec<&'v str>> {
    match value {
        Value::Null => Some(Vec::new()),
        Value::String(text) if text.starts_with(DESIGN_PREFIX) => Some(vec![text.as_ref()]),
        Value::String(text) => Some(text.splitn(2, '/').collect()),
        Value::Array(names) if names.len() <= 2 => names.iter().map(Value::as_str).collect(),
        _ => None,
    }
}

fn list<'v, 'a>(what: &str, json: &'v Value<'a>) -> Result<&'v [Value<'a>], QueryError> {
    match json {
        Value::Array(items) if items.len() > MAX_FIELDS => {
            Err(QueryError::Limit { what: "the number of fields in a list", limit: MAX_FIELDS })
        }
        Value::Array(items) => Ok(items),
        _ => Err(QueryError::invalid("invalid_value", format!("{what} must be an array"))),
    }
}

/// Reads the JSON object of a query or an index file; `what` names it in errors.
pub(crate) fn parse_options<'a>(text: &'a [u8], what: &str) -> Result<Fields<'a>, QueryError> {
    let reason = match json::parse_prefix(text, MAX_QUERY_DEPTH) {
        Ok(Value::Object(options)) => return Ok(options),
        Err(Malformed::TooDeep) => {
            return Err(QueryError::Limit {
                what: "the depth of the JSON",
                limit: MAX_QUERY_DEPTH,
            });
        }
        Ok(other) => format!("{what} must be a JSON object, not {}", other.type_name()),
        Err(Malformed::At(offset)) if offset >= text.len() => format!("{what} ends too early"),
        Err(Malformed::At(offset)) => format!("{what} is not JSON at byte {}", offset + 1),
    };
    Err(QueryError::invalid("bad_request", reason))
}
