//! A CouchDB of the test's own, and what Fabric does around its queries.

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use reqwest::Method;
use tempfile::TempDir;
use weft_query::Page;

use crate::generate::Json;
use crate::{Answer, BATCH_ROWS};

/// Queries come one at a time, so more threads, and threads that spin, only cost processor time.
const ERLANG_FLAGS: &str =
    "-start_epmd false +S 1:1 +SDcpu 1:1 +SDio 1 +sbwt none +sbwtdcpu none +sbwtdio none";

#[derive(Debug)]
pub enum Refusal {
    Invalid(#[expect(dead_code, reason = "it is printed")] String),
    /// An internal error, with its reason.
    Crashed(String),
}

pub struct CouchDb {
    processes: Vec<Child>,
    url: String,
    client: reqwest::Client,
    _dir: TempDir,
}

impl Drop for CouchDb {
    fn drop(&mut self) {
        for process in &mut self.processes {
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

fn free_port() -> u16 {
    TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port()
}

/// The file of this name in a directory or below it.
fn find(dir: &Path, name: &str, depth: usize) -> Option<PathBuf> {
    if dir.join(name).is_file() {
        return Some(dir.join(name));
    }
    let below = std::fs::read_dir(dir).ok()?.flatten().filter(|_| depth > 0);
    below.into_iter().find_map(|entry| find(&entry.path(), name, depth - 1))
}

impl CouchDb {
    /// Starts the CouchDB that `.ci/deps test` installs. Without one it reports a skip.
    pub async fn start() -> Option<Self> {
        let home = Path::new(&std::env::var("HOME").unwrap()).join(".cache/weft/tools/couchdb");
        let Some(defaults) = find(&home, "default.ini", 4) else {
            weft_skip::missing_tool("CouchDB");
            return None;
        };
        let release = defaults.parent().unwrap().parent().unwrap();
        let dir = TempDir::new().unwrap();
        let data = dir.path().display();
        let port = free_port();
        let settings = format!(
            "[couchdb]\ndatabase_dir = {data}\nview_index_dir = {data}\nsingle_node = true\n\
             file_compression = none\n\
             [cluster]\nn = 1\nq = 1\n[chttpd]\nbind_address = 127.0.0.1\nport = {port}\n\
             [chttpd_auth]\niterations = 1\n[admins]\nadmin = judge\n\
             [log]\nlevel = none\n[smoosh]\nstate_dir = {data}\n"
        );
        std::fs::write(dir.path().join("test.ini"), settings).unwrap();
        let epmd_port = free_port().to_string();
        let spawn = |command: &mut Command| {
            let command = command.env("ERL_EPMD_PORT", &epmd_port).env("HOME", dir.path());
            command.current_dir(dir.path()).stdin(Stdio::null()).spawn().unwrap()
        };
        let epmd = find(release, "epmd", 2).unwrap();
        let epmd = spawn(Command::new(epmd).args(["-address", "127.0.0.1"]));
        let server = spawn(
            Command::new(release.join("bin/couchdb"))
                .env("COUCHDB_INI_FILES", format!("{} {data}/test.ini", defaults.display()))
                .env("ERL_ZFLAGS", ERLANG_FLAGS),
        );
        let client = reqwest::Client::builder().no_proxy().build().unwrap();
        let url = format!("http://127.0.0.1:{port}");
        let couchdb = Self { processes: vec![server, epmd], url, client, _dir: dir };
        for _ in 0..1200 {
            if couchdb.call(Method::GET, "_users", String::new()).await.is_ok() {
                return Some(couchdb);
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        panic!("CouchDB did not start");
    }

    async fn call(
        &self,
        method: Method,
        path: &str,
        body: String,
    ) -> Result<serde_json::Value, Refusal> {
        let request = self.client.request(method, format!("{}/{path}", self.url));
        let request = request.basic_auth("admin", Some("judge"));
        let response = request.header("content-type", "application/json").body(body).send().await;
        let broken = |_| Refusal::Crashed("the answer breaks off".to_owned());
        let response = response.map_err(broken)?;
        let status = response.status();
        let text = response.text().await.map_err(broken)?;
        match serde_json::from_str(&text) {
            Ok(answer) if status.is_success() => Ok(answer),
            _ if status.is_client_error() => Err(Refusal::Invalid(text)),
            Ok(answer) => {
                Err(Refusal::Crashed(answer["reason"].to_string().chars().take(60).collect()))
            }
            Err(_) => Err(Refusal::Crashed("the answer is no JSON".to_owned())),
        }
    }

    /// Creates a database with these values and indexes, as Fabric would have it.
    pub async fn create(&self, name: &str, values: &BTreeMap<String, Json>, indexes: &[Json]) {
        self.call(Method::PUT, name, String::new()).await.unwrap();
        let documents = values.iter().map(|(key, value)| {
            let fields = match value {
                Json::Object(_) => value.clone(),
                _ => Json::Object(Vec::new()),
            };
            fields.with("_id", Json::text(key))
        });
        let body = Json::of("docs", Json::Array(documents.collect())).stored();
        let results = self.call(Method::POST, &format!("{name}/_bulk_docs"), body).await.unwrap();
        assert!(results.as_array().unwrap().iter().all(|one| one["ok"] == true), "{results}");
        for index in indexes {
            self.call(Method::POST, &format!("{name}/_index"), index.sorted()).await.unwrap();
        }
        // CouchDB caches its list of indexes, and refreshes it in the background.
        let names = std::collections::BTreeSet::from_iter(
            indexes
                .iter()
                .map(|index| ["ddoc", "name"].map(|field| index.get(field).unwrap().written())),
        );
        loop {
            let listed = self.call(Method::GET, &format!("{name}/_index"), String::new()).await;
            if listed.unwrap()["total_rows"] == names.len() + 1 {
                return;
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }

    pub async fn delete(&self, name: &str) {
        self.call(Method::DELETE, name, String::new()).await.unwrap();
    }

    /// A page, asked for in batches as Fabric does.
    pub async fn ask(&self, name: &str, query: &Json, page: &Page) -> Result<Answer, Refusal> {
        let mut query = query.clone();
        if let Some(Json::Array(fields)) = query.get("fields").cloned() {
            query = query.with("fields", Json::Array([fields, vec![Json::text("_id")]].concat()));
        }
        let size = if page.size == 0 { usize::MAX } else { page.size };
        let mut answer = Answer { rows: Vec::new(), bookmark: page.bookmark.clone() };
        loop {
            let limit = BATCH_ROWS.min(size - answer.rows.len());
            let batch = query.clone().with("limit", Json::literal(&limit.to_string()));
            let batch = batch.with("bookmark", Json::text(&answer.bookmark));
            let found = self.call(Method::POST, &format!("{name}/_find"), batch.sorted()).await?;
            let documents = found["docs"].as_array().unwrap();
            for document in documents {
                let mut fields = document.as_object().unwrap().clone();
                let key = fields.remove("_id").unwrap().as_str().unwrap().to_owned();
                fields.remove("_rev");
                answer.rows.push((key, serde_json::Value::Object(fields)));
            }
            found["bookmark"].as_str().unwrap_or_default().clone_into(&mut answer.bookmark);
            if documents.len() < BATCH_ROWS || answer.rows.len() == size {
                return Ok(answer);
            }
        }
    }
}
