//! JSON documents as the rows of one table, with a column for each member. Pure.

use std::collections::HashMap;
use std::fmt;

use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::value::RawValue;
use weft_index::Data;

use super::display::{self, Extent};

const MAX_COLUMNS: usize = 12;
/// The members of an object at this depth share one cell.
const MAX_DEPTH: usize = 2;
/// A larger value is shown as text.
const MAX_DOCUMENT_BYTES: usize = 64 * 1024;
const CELL_LETTERS: usize = 48;
const TEXT_LETTERS: usize = 160;

/// The names that lead to a member.
type Path = Vec<String>;

#[derive(Serialize)]
pub(super) struct Table {
    /// Paths as a selector writes them. There are none if no value is a document.
    columns: Vec<Column>,
    rows: Vec<Row>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Column {
    name: String,
    is_numeric: bool,
}

#[derive(Debug, PartialEq, Serialize)]
#[serde(untagged)]
enum Row {
    /// `more` counts the members that have no column.
    Cells { cells: Vec<Option<String>>, more: usize },
    /// A value that is no document, or has none of the columns.
    Text { text: String },
    /// The value of an index entry, which says nothing.
    Blank {},
}

/// An object's members in their order. Their values stay text, so numbers keep their digits.
struct Members<'a>(Vec<(String, &'a RawValue)>);

pub(super) fn table<'a>(values: impl IntoIterator<Item = &'a Data>, extent: Extent) -> Table {
    let values: Vec<&Data> = values.into_iter().collect();
    if extent == Extent::Whole {
        return lines(values, extent);
    }
    let documents: Vec<_> = values.iter().map(|value| document(value)).collect();
    let paths = commonest(&documents);
    let column = |path: &&Path| {
        let mut found = documents.iter().filter_map(|members| member(members, path));
        let is_numeric = found.all(|json| json == "null" || is_number(json));
        Column { name: shorten(&path.join("."), CELL_LETTERS), is_numeric }
    };
    let row = |(value, members): (&&Data, &Vec<(Path, &str)>)| {
        let cells: Vec<_> = paths.iter().map(|path| member(members, path).map(cell)).collect();
        match cells.iter().flatten().count() {
            0 => whole(value, extent),
            shown => Row::Cells { cells, more: members.len() - shown },
        }
    };
    Table {
        columns: paths.iter().map(column).collect(),
        rows: values.iter().zip(&documents).map(row).collect(),
    }
}

/// A table without columns, which has each value as one text.
pub(super) fn lines<'a>(values: impl IntoIterator<Item = &'a Data>, extent: Extent) -> Table {
    Table {
        columns: Vec::new(),
        rows: values.into_iter().map(|value| whole(value, extent)).collect(),
    }
}

/// The members of a value; none if it is no JSON object.
fn document(value: &Data) -> Vec<(Path, &str)> {
    let mut members = Vec::new();
    let json = value.json.as_deref().filter(|json| json.get().len() <= MAX_DOCUMENT_BYTES);
    if let Some(json) = json {
        flatten(json, Path::new(), &mut members);
    }
    members
}

fn flatten<'a>(json: &'a RawValue, path: Path, into: &mut Vec<(Path, &'a str)>) {
    match serde_json::from_str(json.get()) {
        Ok(Members(members)) if path.len() < MAX_DEPTH && !members.is_empty() => {
            for (name, inner) in members {
                flatten(inner, [&path[..], &[name]].concat(), into);
            }
        }
        _ if path.is_empty() => {}
        _ => into.push((path, json.get())),
    }
}

/// The paths that most documents have, in the order in which they first appear.
fn commonest<'a>(documents: &'a [Vec<(Path, &str)>]) -> Vec<&'a Path> {
    let mut counts: HashMap<&Path, usize> = HashMap::new();
    let mut paths = Vec::new();
    for (path, _) in documents.iter().flatten() {
        let count = counts.entry(path).or_default();
        if *count == 0 {
            paths.push((paths.len(), path));
        }
        *count += 1;
    }
    paths.sort_by_key(|(_, path)| std::cmp::Reverse(counts.get(path).copied()));
    paths.truncate(MAX_COLUMNS);
    paths.sort_unstable();
    paths.into_iter().map(|(_, path)| path).collect()
}

/// Of a repeated name the last one counts, as it does for a selector.
fn member<'a>(members: &[(Path, &'a str)], path: &Path) -> Option<&'a str> {
    members.iter().rfind(|(other, _)| other == path).map(|(_, json)| *json)
}

fn is_number(json: &str) -> bool {
    json.starts_with(|first: char| first == '-' || first.is_ascii_digit())
}

fn cell(json: &str) -> String {
    let text = serde_json::from_str(json).unwrap_or_else(|_| display::one_line(json));
    shorten(&text, CELL_LETTERS)
}

fn whole(value: &Data, extent: Extent) -> Row {
    let text = match (&value.text, &value.base64) {
        _ if display::is_blank(value) => return Row::Blank {},
        (Some(text), _) if value.json.is_some() && text.len() <= MAX_DOCUMENT_BYTES => {
            shorten(&display::one_line(text), extent.most(TEXT_LETTERS))
        }
        (Some(text), _) => shorten(text, extent.most(TEXT_LETTERS)),
        (None, encoded) => {
            format!("base64:{}", shorten(encoded.as_deref().unwrap_or(""), extent.most(16)))
        }
    };
    Row::Text { text }
}

/// The beginning of a text. It ends between two words, unless that would lose half of it.
fn shorten(text: &str, letters: usize) -> String {
    let Some((end, next)) = text.char_indices().nth(letters) else { return text.to_owned() };
    let space = text[..end + next.len_utf8()].rfind(char::is_whitespace);
    match space.filter(|space| *space >= end / 2) {
        Some(space) => format!("{} …", &text[..space]),
        None => format!("{}…", &text[..end]),
    }
}

impl<'de> Deserialize<'de> for Members<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Self(Vec::new()))
    }
}

impl<'de> Visitor<'de> for Members<'de> {
    type Value = Self;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some(member) = map.next_entry()? {
            self.0.push(member);
        }
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn table_of(values: &[&str]) -> Value {
        let values: Vec<Data> = values.iter().map(|text| Data::of(text.as_bytes())).collect();
        json!(table(&values, Extent::Brief))
    }

    #[test]
    fn members_keep_their_order_and_numbers_their_digits() {
        let found = table_of(&[
            r#"{"z": 12345678901234567890123, "to": {"city": "Köln", "at": {"x":1}}, "a": [1,2]}"#,
            r#"{"a": "x\"y", "z": null}"#,
        ]);
        let columns = found["columns"].as_array().unwrap();
        let names: Vec<_> = columns.iter().map(|column| &column["name"]).collect();
        assert_eq!(names, ["z", "to.city", "to.at", "a"]);
        assert_eq!([&columns[0]["isNumeric"], &columns[3]["isNumeric"]], [true, false]);
        let expected = json!([
            {"cells": ["12345678901234567890123", "Köln", r#"{"x": 1}"#, "[1, 2]"], "more": 0},
            {"cells": ["null", null, null, "x\"y"], "more": 0},
        ]);
        assert_eq!(found["rows"], expected);
    }

    #[test]
    fn other_values_are_text() {
        let found = table_of(&["plain", "[1,2]", "{}", "\0", "\0\0", r#"{"a":1}"#]);
        let expected = json!([
            {"text": "plain"}, {"text": "[1, 2]"}, {"text": "{}"}, {}, {"text": "base64:AAA="},
            {"cells": ["1"], "more": 0},
        ]);
        assert_eq!(found["rows"], expected);
    }

    #[test]
    fn members_without_a_column_are_counted() {
        let members: Vec<_> = (0..20).map(|number| format!(r#""m{number}": 1"#)).collect();
        let wide = format!("{{{}}}", members.join(","));
        let found = table_of(&[&wide, r#"{"m19": 2}"#, r#"{"rare": 3}"#]);
        assert_eq!(found["columns"][MAX_COLUMNS - 1]["name"], "m19");
        assert_eq!(found["rows"][0]["more"], 20 - MAX_COLUMNS);
        assert_eq!(found["rows"][2], json!({"text": r#"{"rare": 3}"#}));
    }

    #[test]
    fn a_long_text_ends_between_words() {
        assert_eq!(shorten("keep cold and dry", 11), "keep cold …");
        assert_eq!(shorten("keep cold and dry", 13), "keep cold and …");
        assert_eq!(shorten("保持低温干燥", 4), "保持低温…");
    }
}
