//! Greets a name on the network that `weft up` started: `cargo run --bin client NAME`

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context;
use serde::Deserialize;
use weft_client::{Call, Connection, ConnectionSpec, Gateway};
use weft_crypto::{Certificate, PrivateKey};
use weft_msp::SigningIdentity;
use weft_types::{ChannelId, MspId};

/// The fields of `connection.json` that this client uses.
#[derive(Deserialize)]
struct ConnectionFile {
    channel: String,
    chaincode: String,
    orgs: Vec<Organization>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Organization {
    msp_id: String,
    peer: String,
    tls_ca_cert: PathBuf,
    tls_server_name: String,
    user: User,
}

#[derive(Deserialize)]
struct User {
    cert: PathBuf,
    key: PathBuf,
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let name = std::env::args().nth(1).unwrap_or_else(|| "world".to_owned());
    let directory = std::env::var_os("WEFT_DIR").unwrap_or_else(|| ".weft".into());
    let file = Path::new(&directory).join("connection.json");
    let network: ConnectionFile = serde_json::from_str(&read(&file)?)?;
    let gateway = connect(&network)?;

    // Returns once the transaction is committed.
    gateway.submit(Call::new(&network.chaincode, "greet", [&name])).await?;
    // Asks one peer, and writes nothing.
    let count = gateway.evaluate(Call::new(&network.chaincode, "count", [&name])).await?;
    println!("greetings for {name}: {}", String::from_utf8_lossy(&count));
    Ok(())
}

fn connect(network: &ConnectionFile) -> anyhow::Result<Gateway> {
    let org = network.orgs.first().context("the network has no organization with a peer")?;
    let connection = Connection::new(&ConnectionSpec {
        address: org.peer.clone(),
        server_name: Some(org.tls_server_name.clone()),
        roots: Certificate::all_from_pem(&read(&org.tls_ca_cert)?)?,
        client: None,
    })?;
    let user = SigningIdentity::new(
        MspId::new(&org.msp_id)?,
        Certificate::from_pem(&read(&org.user.cert)?)?,
        PrivateKey::from_pkcs8_pem(&read(&org.user.key)?)?,
    )?;
    Ok(Gateway::new(connection, ChannelId::new(&network.channel)?, Arc::new(user)))
}

fn read(path: &Path) -> anyhow::Result<String> {
    std::fs::read_to_string(path).with_context(|| format!("failed to read {}", path.display()))
}
