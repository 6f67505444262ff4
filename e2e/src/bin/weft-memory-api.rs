//! Serves the tests' Kubernetes API server on loopback, so that the operator of any release runs
//! without a cluster (`e2e/fixtures`). It prints its URL once it has written the kubeconfig.
//!
//! Beside the routes of Kubernetes, `GET /objects` lists every object, and `POST /objects` creates
//! the documents of a YAML file in the namespace `ledgers`.

use anyhow::Context;
use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::routing::get;
use axum::{Json, Router};
use http::request::Parts;
use http::{Request, Response, StatusCode};
use serde::Deserialize;
use serde_json::{Value, json};
use weft_apiserver::ApiServer;

const NAMESPACE: &str = "ledgers";

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let path = std::env::args_os().nth(1).context("usage: weft-memory-api NEW_KUBECONFIG")?;
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}", listener.local_addr()?);
    let kubeconfig = json!({
        "clusters": [{"name": "memory", "cluster": {"server": url}}],
        "contexts": [{"name": "memory", "context": {"cluster": "memory"}}],
        "current-context": "memory",
    });
    let file = std::fs::File::create_new(path).context("failed to create the kubeconfig")?;
    serde_json::to_writer(file, &kubeconfig)?;
    println!("{url}");
    let router = Router::new().route("/objects", get(list).post(create)).fallback(forward);
    Ok(axum::serve(listener, router.with_state(ApiServer::new())).await?)
}

async fn list(State(server): State<ApiServer>) -> Json<Vec<Value>> {
    Json(server.objects().into_values().collect())
}

async fn create(State(server): State<ApiServer>, yaml: String) -> Result<(), StatusCode> {
    for document in serde_yaml::Deserializer::from_str(&yaml) {
        let object = Value::deserialize(document).map_err(|_| StatusCode::BAD_REQUEST)?;
        server.put(&object, NAMESPACE);
    }
    Ok(())
}

async fn forward(
    State(server): State<ApiServer>,
    head: Parts,
    body: Bytes,
) -> Result<Response<Body>, StatusCode> {
    let response = server.client().send(Request::from_parts(head, body.into())).await;
    Ok(response.map_err(|_| StatusCode::BAD_GATEWAY)?.map(Body::new))
}
