//! Backups in registries.

use std::net::SocketAddr;

use axum::body::Body;
use axum::response::IntoResponse;
use parking_lot::Mutex;

use super::servers::{MemoryRegistry, serve};
use super::*;

fn at(server: SocketAddr) -> Backup {
    backup_in(Repository::oci(&format!("http://{server}/a/b"), None, None).unwrap())
}

#[tokio::test]
async fn a_backup_survives_a_failure_of_any_one_request() {
    for failing in 0.. {
        let requests = Arc::new(Mutex::new(0));
        let counted = requests.clone();
        let mut registry = MemoryRegistry::default();
        let server = serve(move |request| {
            *counted.lock() += 1;
            // It takes effect all the same, as behind a proxy that gave up.
            let answer = registry.answer(request);
            if *counted.lock() != failing + 1 {
                return answer;
            }
            let status = StatusCode::from_u16([429, 500, 502, 503, 504][failing % 5]).unwrap();
            (status, [("retry-after", "0")]).into_response()
        });
        let backup = at(server.await);
        write(&backup, empty_copy()).await.unwrap();
        assert_eq!(backup.repository.newest("basic").await.unwrap(), ID);
        backup.repository.delete(ID).await.unwrap();
        assert!(read(&backup).await.unwrap_err().contains("has no backup"));
        if *requests.lock() <= failing {
            break;
        }
    }
}

#[tokio::test]
async fn an_answer_that_breaks_off_is_read_again() {
    let mut registry = MemoryRegistry::default();
    let mut breaks = true;
    let server = serve(move |request| {
        if request.method == "GET" && std::mem::take(&mut breaks) {
            let chunks = stream::iter([Ok("the start"), Err(std::io::Error::other("reset"))]);
            let flushed = chunks.then(|chunk| async {
                tokio::task::yield_now().await;
                chunk
            });
            return Body::from_stream(flushed).into_response();
        }
        registry.answer(request)
    });
    write(&at(server.await), empty_copy()).await.unwrap();
}

#[tokio::test]
async fn retries_end_and_the_error_quotes_the_registry() {
    for (status, expected) in [(StatusCode::FORBIDDEN, 1), (StatusCode::TOO_MANY_REQUESTS, 7)] {
        let requests = Arc::new(Mutex::new(0));
        let counted = requests.clone();
        let server = serve(move |_| {
            *counted.lock() += 1;
            let text = format!("quota\nexceeded {}", "x".repeat(100_000));
            (status, [("retry-after", "0")], text).into_response()
        });
        let said = cause(&write(&at(server.await), empty_copy()).await.unwrap_err());
        assert!(said.contains("quota exceeded") && said.len() < 500, "{said}");
        assert_eq!(*requests.lock(), expected);
    }
}

#[tokio::test]
async fn a_backup_has_more_layers_than_a_manifest_takes() {
    let registry = Arc::new(Mutex::new(MemoryRegistry::default()));
    let served = registry.clone();
    let backup = at(serve(move |request| served.lock().answer(request)).await);
    let mut index = Index { contents: (), copies: Default::default() };
    for number in 0..2 * 199 {
        let records = stream::iter(empty_copy()).map(Ok::<_, ArchiveError>);
        index.copies.insert(number.to_string(), backup.write(records).await.unwrap());
    }
    assert!(matches!(backup.repository.newest("basic").await, Err(ArchiveError::Missing(_))));
    backup.finish(&index).await.unwrap();
    registry.lock().collect_garbage();
    assert_eq!(backup.repository.newest("basic").await.unwrap(), ID);
    for segments in index.copies.values() {
        backup.verify(segments).await.unwrap();
    }
    backup.repository.delete(ID).await.unwrap();
    registry.lock().collect_garbage();
    assert_eq!(registry.lock().blobs.len(), 0);
}

#[tokio::test]
async fn a_list_of_tags_that_is_too_long_names_no_newest_backup() {
    let page = serde_json::json!({"tags": vec!["other_1"; 60_000]}).to_string();
    let next = [("link", r#"</v2/a/b/tags/list?last=other_1>; rel="next""#)];
    let backup = at(serve(move |_| (next, page.clone()).into_response()).await);
    let refusal = backup.repository.newest("basic").await.unwrap_err();
    assert!(matches!(refusal, ArchiveError::Destination { .. }), "{refusal}");
}

/// The two clients differ in their CAs; here in their names.
#[tokio::test]
async fn a_redirect_to_another_server_is_followed_by_the_other_client_without_credentials() {
    let registry = Arc::new(Mutex::new(MemoryRegistry::default()));
    let stored = registry.clone();
    let storage = serve(move |request| {
        assert_eq!([request.header("user-agent"), request.header("authorization")], ["others", ""]);
        stored.lock().answer(request)
    });
    let storage = storage.await;
    let server = serve(move |mut request| {
        assert_eq!(request.header("user-agent"), "own");
        assert!(request.header("authorization").starts_with("Basic"));
        let place = match request.path.strip_prefix("/moved") {
            None if request.method == "GET" => format!("/moved{}", request.path),
            Some(path) if path.contains("/blobs/") => format!("http://{storage}{path}"),
            path => {
                request.path = path.unwrap_or(&request.path).to_owned();
                return registry.lock().answer(request);
            }
        };
        (StatusCode::TEMPORARY_REDIRECT, [("location", place)]).into_response()
    });
    let url = format!("http://{}/a/b", server.await);
    let login = Some(("ada".to_owned(), "pw".to_owned()));
    let client = |name| reqwest::Client::builder().user_agent(name).tls_certs_only([]);
    let repository = Repository::oci_over(&url, login, client("own"), client("others")).unwrap();
    write(&backup_in(repository), empty_copy()).await.unwrap();
}
