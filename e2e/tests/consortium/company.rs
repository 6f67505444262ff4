//! One company: its directory, its shell, and what its own peer reports.

use std::cell::{Cell, RefCell};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;

use anyhow::Context;
use weft_client::{Connection, ConnectionSpec, Orderer, Peer, lifecycle};
use weft_config::Bundle;
use weft_config::block::bundle_from_block;
use weft_crypto::{Certificate, PrivateKey};
use weft_e2e::{LocalNetwork, connection, programs};
use weft_local::directory::layout::ORDERING;
use weft_local::network::connection::UserEntry;
use weft_local::process::logs::tail;
use weft_model::pki::RootUse;
use weft_msp::SigningIdentity;
use weft_protos::lifecycle::QueryChaincodeDefinitionResult;
use weft_types::MspId;

use crate::support::{authority, node_named};

pub struct Company {
    pub name: &'static str,
    pub directory: PathBuf,
    pub network: LocalNetwork,
    /// Whether it is a member whose nodes run.
    pub takes_part: Cell<bool>,
    /// The directory of the programs that it has installed.
    pub programs: RefCell<PathBuf>,
}

impl Company {
    pub fn new(name: &'static str, root: &Path) -> Company {
        let directory = root.join(name);
        fs::create_dir(&directory).unwrap();
        let network = LocalNetwork::at(directory.join(".weft")).unwrap();
        let programs = RefCell::new(programs().unwrap());
        Company { name, directory, network, takes_part: Cell::new(false), programs }
    }

    pub fn msp_id(&self) -> String {
        format!("{}MSP", self.capitalized())
    }

    pub fn orderer_msp_id(&self) -> String {
        format!("{}OrdererMSP", self.capitalized())
    }

    fn capitalized(&self) -> String {
        let (first, rest) = self.name.split_at(1);
        format!("{}{rest}", first.to_uppercase())
    }

    /// A command line in its directory, with all output on standard output.
    pub fn shell(&self, line: &str, limit_seconds: u32) -> Command {
        let path =
            format!("{}:{}", self.programs.borrow().display(), std::env::var("PATH").unwrap());
        let mut shell = Command::new("sh");
        // In the foreground, the command gets the signals that end the test.
        shell.arg("-c").arg(format!("exec timeout --foreground {limit_seconds} {line} 2>&1"));
        shell.current_dir(&self.directory).env("PATH", path).env_remove("WEFT_DIR");
        shell.stdin(Stdio::null());
        shell
    }

    /// Its peer, as its administrator.
    pub fn peer(&self) -> anyhow::Result<Peer> {
        self.network.peer(0, 0)
    }

    /// Its peer, as anybody.
    pub fn peer_for(&self, user: &Arc<SigningIdentity>) -> anyhow::Result<Peer> {
        let orgs = self.network.connection()?.orgs;
        let own = orgs.first().context("no organization")?;
        Ok(Peer::new(connection(own, &own.peer)?, user.clone()))
    }

    /// Its orderer, as anybody.
    pub fn orderer_for(&self, user: &Arc<SigningIdentity>) -> anyhow::Result<Orderer> {
        let spec = ConnectionSpec {
            address: node_named(&self.network, "orderer0").grpc,
            server_name: None,
            roots: vec![authority(&self.network, ORDERING, RootUse::Tls).certificate().clone()],
            client: None,
        };
        Ok(Orderer::new(Connection::new(&spec)?, user.clone()))
    }

    pub fn user(&self, name: &str) -> Arc<SigningIdentity> {
        self.user_of(self.name, &self.msp_id(), name)
    }

    pub fn user_of(&self, organization: &str, msp_id: &str, name: &str) -> Arc<SigningIdentity> {
        let files = UserEntry::of(&self.network.layout().user(organization, name));
        let certificate = Certificate::from_pem(&fs::read_to_string(files.cert).unwrap()).unwrap();
        let key = PrivateKey::from_pkcs8_pem(&fs::read_to_string(files.key).unwrap()).unwrap();
        let msp_id = MspId::new(msp_id).unwrap();
        Arc::new(SigningIdentity::new(msp_id, certificate, key).unwrap())
    }

    /// The channel's config at its peer.
    pub async fn config(&self) -> anyhow::Result<Bundle> {
        let block = self.peer()?.config_block(&self.network.channel()?).await?;
        Ok(bundle_from_block(&block)?)
    }

    /// The contract's definition at its peer.
    pub async fn definition(&self) -> anyhow::Result<QueryChaincodeDefinitionResult> {
        let found = lifecycle::committed(&self.peer()?, &self.network.channel()?, "asset").await?;
        found.context("the contract is not defined")
    }

    /// The files with the certificates of its nodes, its administrators and its application.
    pub fn certificate_files(&self) -> Vec<PathBuf> {
        let layout = self.network.layout();
        let mut files = Vec::new();
        for organization in [self.name, ORDERING] {
            for node in layout.organization(organization).join("nodes").read_dir().unwrap() {
                let node = node.unwrap().path();
                files.extend([node.join("msp/signcerts/cert.pem"), node.join("tls/server.crt")]);
            }
        }
        for (organization, name) in [(self.name, "app"), (self.name, "admin"), (ORDERING, "admin")]
        {
            let user = UserEntry::of(&layout.user(organization, name));
            files.extend([user.cert, user.tls_cert]);
        }
        files
    }

    /// Prints what helps to understand a failure.
    pub fn print_state(&self) {
        if !self.network.dir().exists() {
            return;
        }
        let log = tail(&self.network.layout().supervisor_log(), 40);
        println!("--- supervisor.log of the {}\n{log}", self.name);
        if let Ok(status) = self.shell("weft status", 15).output() {
            println!("{}$ weft status\n{}", self.name, String::from_utf8_lossy(&status.stdout));
        }
    }
}
