//! Tables as CSV (RFC 4180), with all their pages. No cell is a formula in a spreadsheet.

use std::sync::Arc;

use axum::body::Body;
use axum::http::header;
use axum::response::IntoResponse as _;
use axum::routing::{MethodRouter, get};
use futures::{StreamExt as _, stream};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use weft_index::read::Page;

use super::{answers, display};
use crate::app::App;
use crate::operations::parameters::{Answer, MAX_LIMIT};
use crate::operations::{
    certificates, config, contracts, identities, ledger, overview, people, state,
};
use crate::problem::Problem;
use crate::scope::Scope;

/// Excel reads UTF-8 only after it.
const BYTE_ORDER_MARK: &str = "\u{feff}";

type Route = (String, MethodRouter<Arc<App>>);

/// Each table's name, and its columns: fields of the API's items.
pub(super) fn routes() -> [Route; 15] {
    [
        table(
            "blocks",
            ledger::blocks,
            "number time transactions invalid size isConfig hash previousHash",
        ),
        table(
            "transactions",
            ledger::transactions,
            "block position id time code creator.mspId creator.name chaincode function arguments",
        ),
        table("events", ledger::events, "block position transactionId time chaincode name payload"),
        table(
            "keys",
            state::keys,
            "chaincode collection key privateKey parts value block position time",
        ),
        table(
            "history",
            state::history,
            "block position transactionId time creator.mspId creator.name function operation value",
        ),
        table(
            "deletions",
            state::deletions,
            "block position transactionId time creator.mspId creator.name function operation chaincode collection key parts",
        ),
        table(
            "people",
            people::people,
            "name mspId standing units attributes notAfter serial isRecorded",
        ),
        table(
            "person",
            people::certificates,
            "serial standing revocation.block units attributes notBefore notAfter identity firstBlock",
        ),
        table(
            "identities",
            identities::identities,
            "name mspId units notBefore notAfter serial id standing",
        ),
        table(
            "certificates",
            certificates::certificates,
            "name mspId usage notBefore notAfter daysLeft serial standing",
        ),
        table(
            "contracts",
            contracts::contracts,
            "name definition.version definition.sequence definition.endorsementPolicy definition.approved definition.missing proposed running",
        ),
        table("configs", config::versions, "sequence block time signers summary"),
        table("differences", config::differences, "path before after"),
        table(
            "nodes",
            overview::nodes,
            "name kind mspId address state height blocksBehind isLeader error",
        ),
        table(
            "audit",
            ledger::audit,
            "number time person action target identity function arguments transactionId outcome detail",
        ),
    ]
}

fn table<P, T, F>(name: &'static str, list: fn(Scope, P) -> F, columns: &'static str) -> Route
where
    P: DeserializeOwned + Send + 'static,
    T: Serialize + Send + 'static,
    F: Future<Output = Answer<Page<T>>> + Send + 'static,
{
    // The rows of the scope's page, and the scope of the next one.
    let rows = move |mut scope: Scope| async move {
        let parameters = scope.parse()?;
        let page = list(scope.clone(), parameters).await?;
        let items = serde_json::to_value(&page.items).map_err(Problem::internal)?;
        let bytes = write(items.as_array().into_iter().flatten().map(|item| row(item, columns)))?;
        let is_known = scope.app.sessions.visitor(&scope.headers).is_some();
        is_known.then_some(()).ok_or_else(|| Problem::bad_request("the session has ended"))?;
        scope.set("limit", MAX_LIMIT);
        scope.set("cursor", page.next.as_deref().unwrap_or_default());
        Answer::Ok((bytes, page.next.map(|_| scope)))
    };
    let download = get(move |mut scope: Scope| async move {
        answers::prepare(&mut scope);
        let permit = scope.open_stream()?;
        let file = if scope.is_partial { format!("{name}-partial") } else { name.to_owned() };
        let may_meet_gap = !scope.is_partial && !scope.shortfall().await?.gaps.is_empty();
        // A problem of the first page gets its own status. A later one breaks the download.
        let (first, next) = rows(scope).await?;
        // A list fails only at the page that meets a gap, and by then a part would be saved.
        let mut ahead = next.clone().filter(|_| may_meet_gap);
        while let Some(scope) = ahead {
            ahead = rows(scope).await?.1;
        }
        let head = [
            BYTE_ORDER_MARK.into(),
            write([columns.split(' ').map(str::to_owned).collect()])?,
            first,
        ]
        .concat();
        let rest = stream::try_unfold((next, permit), move |(scope, permit)| async move {
            let Some(scope) = scope else { return Ok(None) };
            rows(scope)
                .await
                .map(|(bytes, next)| Some((bytes, (next, permit))))
                .map_err(|problem| problem.detail)
        });
        let headers = [
            (header::CONTENT_TYPE, "text/csv; charset=utf-8".to_owned()),
            (header::CONTENT_DISPOSITION, format!("attachment; filename=\"{file}.csv\"")),
        ];
        Answer::Ok(
            (headers, Body::from_stream(stream::iter([Ok(head)]).chain(rest))).into_response(),
        )
    });
    (format!("/{name}.csv"), download)
}

fn write(rows: impl IntoIterator<Item = Vec<String>>) -> Answer<Vec<u8>> {
    let mut builder = csv::WriterBuilder::new();
    let mut writer = builder
        .terminator(csv::Terminator::CRLF)
        .quote_style(csv::QuoteStyle::NonNumeric)
        .from_writer(Vec::new());
    rows.into_iter().try_for_each(|row| writer.write_record(row)).map_err(Problem::internal)?;
    writer.into_inner().map_err(Problem::internal)
}

fn row(item: &Value, columns: &str) -> Vec<String> {
    columns
        .split(' ')
        .map(|column| cell(column.split('.').fold(item, |value, field| &value[field])))
        .collect()
}

fn cell(value: &Value) -> String {
    let text = match plain(value) {
        Value::Null => String::new(),
        Value::String(text) => display::visible(&text),
        other => display::visible(&other.to_string()),
    };
    // A spreadsheet that expects another separator ignores our quotes, and starts cells in this one.
    let mut cell = String::with_capacity(text.len());
    for piece in text.split_inclusive([';', '\t', '\n']) {
        if is_formula(piece) || (cell.is_empty() && piece.starts_with(['\t', '\n'])) {
            cell.push('\'');
        }
        cell += piece;
    }
    cell
}

/// As OWASP advises. Spreadsheets in Chinese and Japanese also read the wide forms.
fn is_formula(text: &str) -> bool {
    text.trim_start_matches(|letter: char| letter.is_whitespace() || letter == '"')
        .starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠'])
}

/// The value with each of the API's forms of bytes as one string.
fn plain(value: &Value) -> Value {
    // Other objects, such as a certificate's attributes, may have members of these names.
    let mut names = value.as_object().into_iter().flat_map(|members| members.keys());
    if names.any(|name| !["text", "json", "base64"].contains(&name.as_str())) {
        return value.clone();
    }
    match (value, value.get("text"), value["base64"].as_str()) {
        (_, Some(text), _) => text.clone(),
        (_, _, Some(encoded)) => format!("base64:{encoded}").into(),
        (Value::Array(items), ..) => items.iter().map(plain).collect(),
        (other, ..) => other.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_formula_starts_where_a_spreadsheet_may_split_a_cell() {
        for (text, expected) in [
            ("=1+1", "'=1+1"),
            (" ＠x", "' ＠x"),
            ("\tx", "'\tx"),
            ("a;=1+1;b", "a;'=1+1;b"),
            ("a; \"=1+1", "a;' \"=1+1"),
            ("a\n+1\t-1", "a\n'+1\t'-1"),
            ("a=1; b-2,-3\n\nc", "a=1; b-2,-3\n\nc"),
        ] {
            assert_eq!(cell(&text.into()), expected);
        }
    }
}
