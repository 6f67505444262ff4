//! A contract's page, and its form that calls a function.

use axum::body::Bytes;
use axum::extract::rejection::BytesRejection;
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::response::Response;
use serde_json::{Value, json};

use super::display;
use super::frame::Frame;
use super::views::attempt;
use crate::operations::calls::{self, IDEMPOTENCY_KEY};
use crate::operations::contracts::{self, OneContract};
use crate::operations::input::{Argument, Call};
use crate::operations::metadata;
use crate::operations::parameters::Answer;
use crate::problem::Problem;
use crate::scope::Scope;
use crate::sessions::random_text;

/// The fields of a form, in their order.
struct Fields(Vec<(String, String)>);

pub(super) async fn show(mut scope: Scope) -> Answer<Value> {
    scope.take("function");
    let wanted: OneContract = scope.parse()?;
    let (contract, functions, indexes) = tokio::join!(
        contracts::contract(scope.clone(), wanted.clone()),
        metadata::functions(scope.clone(), wanted.clone()),
        contracts::indexes(scope.clone(), wanted),
    );
    // With it, a form that is sent twice makes one transaction.
    let key = random_text().map_err(Problem::internal)?;
    Ok(
        json!({"contract": contract?, "functions": attempt(functions), "indexes": attempt(indexes), "key": key}),
    )
}

pub(super) async fn send(
    frame: Frame,
    mut scope: Scope,
    body: Result<Bytes, BytesRejection>,
) -> Answer<Response> {
    let body = body.map_err(|error| Problem::bad_request(error.body_text()))?;
    let fields = Fields(form_urlencoded::parse(&body).into_owned().collect());
    scope.visitor.check_csrf(Some(fields.one("csrf").as_bytes()))?;
    let mut content = show(scope.clone()).await?;
    scope.take("function");
    let outcome = match fields.one("mode") {
        "submit" => {
            scope.headers.extend(
                HeaderValue::from_str(fields.one("key"))
                    .map(|key| (HeaderName::from_static(IDEMPOTENCY_KEY), key)),
            );
            let receipt = calls::submit(scope.clone(), scope.parse()?, fields.call()?).await;
            receipt.map(|receipt| json!({"result": display::listing(&receipt.result), "transactionId": receipt.transaction_id}))
        }
        _ => {
            let evaluation = calls::query(scope.clone(), scope.parse()?, fields.call()?).await;
            evaluation.map(|evaluation| json!({ "result": display::listing(&evaluation.result) }))
        }
    };
    let status = outcome.as_ref().map_or_else(Problem::status, |_| StatusCode::OK);
    content["outcome"] = attempt(outcome);
    // Transient data is not shown again.
    let lines: Vec<&str> = fields.one("lines").lines().collect();
    content["sent"] = json!({"function": fields.one("function"), "arguments": fields.all("argument").collect::<Vec<_>>(), "lines": lines.join("\n")});
    Ok(frame.render("contract", status, content))
}

impl Fields {
    fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(found, _)| found == name).map(|(_, value)| value.as_str())
    }

    fn one<'a>(&'a self, name: &'a str) -> &'a str {
        self.all(name).next().unwrap_or_default()
    }

    /// A function with known parameters has a field for each; another has one line for each.
    fn call(&self) -> Answer<Call> {
        let argument = |text: &str| Argument(Bytes::copy_from_slice(text.as_bytes()));
        let entry = |line: &str| {
            let (name, value) = line
                .split_once('=')
                .ok_or_else(|| Problem::bad_request("write transient data as NAME=VALUE"))?;
            Ok((name.trim().to_owned(), argument(value)))
        };
        Ok(Call {
            function: self.one("function").trim().to_owned(),
            arguments: self
                .all("argument")
                .chain(self.one("lines").lines())
                .map(argument)
                .collect(),
            transient: self
                .one("transient")
                .lines()
                .filter(|line| !line.trim().is_empty())
                .map(entry)
                .collect::<Answer<_>>()?,
            endorsers: Vec::new(),
        })
    }
}
