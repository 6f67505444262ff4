//! The answers of `weft state` and `weft index`, as text and for programs.

use serde::Serialize;
use serde_json::json;
use weft_client::inspect::printable;
use weft_model::text::counted;
use weft_protos::inspection::{Explanation, Index, IndexList, IndexStatus, StatePage, StateRow};

use crate::answer::{CommandError, Output};
use crate::invoke::returned::{embedded, escape_controls};
use crate::table::Table;

/// Longest cell of a table, in characters.
const CELL_CHARS: usize = 100;

/// The definition of an index.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct IndexView {
    design_document: String,
    name: String,
    fields: Vec<String>,
    partial: bool,
}

/// The answer of `state explain`.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ExplanationView {
    index: Option<IndexView>,
    scans: bool,
    examined: u64,
    matched: u64,
    stopped_by: Option<String>,
    advice: Option<String>,
    advice_is_building: bool,
}

/// A row of `index list`.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct IndexStatusView {
    chaincode: String,
    collection: Option<String>,
    index: IndexView,
    entries: Option<u64>,
    bytes: Option<u64>,
    ready: bool,
    keys_read: Option<u64>,
    leftover: bool,
}

impl From<Index> for IndexView {
    fn from(Index { design_document, name, fields, is_partial }: Index) -> Self {
        Self { design_document, name, fields, partial: is_partial }
    }
}

impl IndexView {
    /// As `use_index` names it.
    fn full_name(&self) -> String {
        format!("{}/{}", self.design_document, self.name)
    }

    fn columns(&self) -> String {
        format!("{}{}", self.fields.join(", "), if self.partial { " (partial)" } else { "" })
    }
}

impl From<IndexStatus> for IndexStatusView {
    fn from(status: IndexStatus) -> Self {
        Self {
            chaincode: status.chaincode,
            collection: present(status.collection),
            index: status.index.unwrap_or_default().into(),
            entries: status.size.map(|size| size.entries),
            bytes: status.size.map(|size| size.bytes),
            ready: status.is_complete,
            keys_read: (!status.is_complete).then_some(status.keys_read),
            leftover: status.is_leftover,
        }
    }
}

/// Written by hand, because a JSON library would rewrite the numbers in values.
pub(super) fn page(page: &StatePage, output: Output) -> String {
    let rows = page.rows.iter();
    if output == Output::Text {
        let line = |StateRow { key, value }: &StateRow| {
            format!("{}\t{}\n", printable(key), printable(&embedded(output, value)))
        };
        return rows.map(line).collect();
    }
    let object = |StateRow { key, value }: &StateRow| {
        format!("\n  {{\"key\": {}, \"value\": {}}}", json!(key), embedded(output, value))
    };
    let rows = escape_controls(&rows.map(object).collect::<Vec<_>>().join(","));
    let bookmark = json!(present(page.bookmark.clone()));
    match output {
        Output::Yaml => format!("rows: [{rows}]\nbookmark: {bookmark}\n"),
        _ => format!("{{\"rows\": [{rows}], \"bookmark\": {bookmark}}}\n"),
    }
}

pub(super) fn page_summary(page: &StatePage) -> String {
    let rows = counted(page.rows.len(), "row");
    match page.bookmark.as_str() {
        "" => rows,
        bookmark => format!("{rows}; for the next page add --bookmark {}", printable(bookmark)),
    }
}

pub(super) fn explanation(
    found: Explanation,
    collection: &str,
    output: Output,
) -> Result<String, CommandError> {
    let view = ExplanationView {
        index: found.index.map(IndexView::from),
        scans: found.scans,
        examined: found.examined,
        matched: found.matched,
        stopped_by: present(found.stopped_by),
        advice: present(found.advice),
        advice_is_building: found.advice_is_building,
    };
    Ok(output.structured(&view)?.unwrap_or_else(|| explanation_text(&view, collection)))
}

fn explanation_text(view: &ExplanationView, collection: &str) -> String {
    let index = match &view.index {
        Some(index) => format!("{} on {}", index.full_name(), index.columns()),
        None if view.scans => "none: the query reads every key".to_owned(),
        None => "none: the query reads a range of keys".to_owned(),
    };
    let mut lines = vec![
        format!("index          {index}"),
        format!("rows examined  {}", view.examined),
        format!("rows matched   {}", view.matched),
    ];
    lines.extend(view.stopped_by.iter().map(|setting| format!("stopped by     {setting}")));
    let directory = match collection {
        "" => "META-INF/statedb/couchdb/indexes".to_owned(),
        name => format!("META-INF/statedb/couchdb/collections/{name}/indexes"),
    };
    match &view.advice {
        Some(_) if view.advice_is_building => lines.extend([
            String::new(),
            "An index that helps is being built; `weft index list` shows its progress.".to_owned(),
        ]),
        Some(file) => lines.extend([
            String::new(),
            format!("This index file in {directory} would help:"),
            format!("  {file}"),
            "For a contract with `command` or `image`, list the fields in `spec.indexes`."
                .to_owned(),
        ]),
        None => {}
    }
    lines.iter().map(|line| printable(line) + "\n").collect()
}

pub(super) fn indexes(list: IndexList, output: Output) -> Result<String, CommandError> {
    let views: Vec<IndexStatusView> = list.indexes.into_iter().map(Into::into).collect();
    if let Some(text) = output.structured(&views)? {
        return Ok(text);
    }
    let headings = ["CHAINCODE", "COLLECTION", "INDEX", "FIELDS", ">ENTRIES", ">KiB", "STATE"];
    let mut table = Table::new(&headings);
    let number = |number: Option<u64>| number.map_or("-".to_owned(), |number| number.to_string());
    for view in &views {
        let state =
            view.keys_read.map_or("ready".to_owned(), |keys| format!("building, {keys} keys read"));
        table.row(vec![
            cell(&view.chaincode),
            cell(view.collection.as_deref().unwrap_or("-")),
            cell(&view.index.full_name()),
            cell(&view.index.columns()),
            number(view.entries),
            number(view.bytes.map(|bytes| bytes.div_ceil(1024))),
            if view.leftover { format!("{state}, leftover") } else { state },
        ]);
    }
    Ok(table.render())
}

fn cell(text: &str) -> String {
    match text.char_indices().nth(CELL_CHARS) {
        Some((end, _)) => printable(&text[..end]) + "…",
        None => printable(text),
    }
}

fn present(text: String) -> Option<String> {
    (!text.is_empty()).then_some(text)
}

#[cfg(test)]
mod tests {
    use serde_json::Value;
    use weft_protos::inspection::IndexSize;

    use super::*;

    #[test]
    fn rows_keep_their_digits_and_cannot_control_a_terminal() {
        let row =
            |key: &str, value: &'static [u8]| StateRow { key: key.into(), value: value.into() };
        let rows =
            vec![row("a", b"{\n \"n\": 1.10}"), row("\0b\x1b[2J", b"\xff"), row("c", b"\xc2\x9b")];
        let found = StatePage { rows, bookmark: "g1".into() };
        assert_eq!(
            page(&found, Output::Text),
            "a\t{\"n\":1.10}\n\\u{0}b\\u{1b}[2J\t{\"base64\":\"/w==\"}\nc\t\"\\u{9b}\"\n"
        );
        assert_eq!(page_summary(&found), "3 rows; for the next page add --bookmark g1");
        let text = page(&found, Output::Json);
        let json: Value = serde_json::from_str(&text).unwrap();
        assert!(text.contains("1.10"), "{text}");
        assert_eq!(json["rows"][1]["key"], "\0b\x1b[2J");
        assert_eq!(json["bookmark"], "g1");
        assert_eq!(serde_yaml::from_str::<Value>(&page(&found, Output::Yaml)).unwrap(), json);
        assert_eq!(
            page(&StatePage::default(), Output::Json),
            "{\"rows\": [], \"bookmark\": null}\n"
        );
    }

    #[test]
    fn the_list_shows_sizes_and_progress() {
        let status = |collection: &str, name: &str, size, keys_read| IndexStatus {
            chaincode: "asset".into(),
            collection: collection.into(),
            index: Some(Index {
                design_document: "d".into(),
                name: name.into(),
                fields: vec!["a".into(), "b".into()],
                is_partial: false,
            }),
            size,
            is_complete: keys_read == 0,
            keys_read,
            is_leftover: name == "one",
            ..IndexStatus::default()
        };
        let size = IndexSize { entries: 70, bytes: 2049 };
        let all = vec![status("", "one", Some(size), 0), status("prices", "t\n", None, 512)];
        assert_eq!(
            indexes(IndexList { indexes: all, package_id: String::new() }, Output::Text).unwrap(),
            "CHAINCODE  COLLECTION  INDEX  FIELDS  ENTRIES  KiB  STATE\n\
             asset      -           d/one  a, b         70    3  ready, leftover\n\
             asset      prices      d/t\\n  a, b          -    -  building, 512 keys read\n"
        );
    }
}
