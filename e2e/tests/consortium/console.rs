//! A company's console shows a proposal as its command line does.

use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::Command;
use tokio::time::Instant;

use super::company::Company;
use super::story::until;

pub async fn assert_shows_alike(company: &Company, id: &str) {
    let mut command = Command::new(company.programs.borrow().join("weft"));
    command.args(["console", "--listen", "127.0.0.1:0", "--database", "proposals.db"]);
    command.current_dir(&company.directory).env_remove("WEFT_DIR").kill_on_drop(true);
    let mut console = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let link = BufReader::new(console.stdout.take().unwrap()).lines().next_line().await;
    let link = link.unwrap().unwrap();
    let (url, token) = link.split_once("/login?token=").unwrap();
    let get = async |route: &str| -> anyhow::Result<Value> {
        let mut curl = Command::new("curl");
        curl.args(["-fsS", "--noproxy", "*", "--oauth2-bearer", token]);
        let answer = curl.arg(format!("{url}/api/v1/channels{route}")).output().await?;
        Ok(serde_json::from_slice(&answer.stdout)?)
    };
    let agree = async || {
        let channels = get("").await?;
        let channel = channels["items"][0]["name"].as_str().context("no channel")?;
        let listed = get(&format!("/{channel}/proposals")).await?;
        let shown = listed["items"].as_array().into_iter().flatten().find(|one| one["id"] == id);
        let shown = shown.context("not listed")?;
        let show = format!("weft proposal show {id} -o json");
        let printed = Command::from(company.shell(&show, 60)).output().await?;
        let printed: Value = serde_json::from_slice(&printed.stdout)?;
        for field in ["changes", "signed", "awaited", "warnings", "mspFingerprints"] {
            ensure!(shown[field] == printed[field], "{field}: {shown} and {printed}");
        }
        let is_own = |name: &Value| *name == company.msp_id() || *name == company.orderer_msp_id();
        let is_awaited = printed["awaited"].as_array().into_iter().flatten().any(is_own);
        ensure!(shown["awaitsOwnSignature"] == is_awaited, "{shown}");
        Ok(())
    };
    until("the console agrees", Instant::now() + Duration::from_secs(60), agree).await;
    console.kill().await.unwrap();
}
