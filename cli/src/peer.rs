//! Commands for a network that was made by hand, and the peer that Fabric's variables name.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use clap::{Args, Subcommand};
use prost::Message as _;
use weft_client::lifecycle::{self, Definition};
use weft_client::{Connection, ConnectionSpec, Peer};
use weft_crypto::Certificate;
use weft_protos::common::Block;
use weft_rpc::tls::TlsIdentity;
use weft_types::{ChannelId, MspId};

use crate::answer::{CommandError, Output, load, put};
use crate::call::{Reached, Wanted};

/// The variable with the user's MSP folder.
pub(super) const MSP_PATH: &str = "CORE_PEER_MSPCONFIGPATH";

/// Arguments of `channel join`.
#[derive(Debug, Args)]
pub struct JoinArgs {
    /// The channel's genesis block.
    #[arg(value_name = "FILE")]
    block: PathBuf,
}

/// Commands on chaincodes.
#[derive(Debug, Subcommand)]
pub enum ChaincodeCommand {
    /// Approve the next definition for one's organization, and commit it once all members have.
    Define {
        /// The chaincode.
        name: String,
        /// Its version. A peer in development mode takes the process that registers as NAME:VERSION.
        #[arg(id = "VERSION")]
        version: String,
        /// The channel; the peer's only one when absent.
        #[arg(long, value_name = "ID")]
        channel: Option<String>,
    },
    /// Build and run a contract's source in a cluster, and wait until it is committed.
    Deploy(DeployArgs),
    /// Install package files on all peers of an organization in a cluster. It changes no channel: a
    /// package runs where the organization has approved it.
    Install(InstallArgs),
}

/// Arguments of `chaincode install`.
#[derive(Debug, Args)]
pub struct InstallArgs {
    /// The package files.
    #[arg(value_name = "FILE", required = true)]
    pub files: Vec<PathBuf>,
    /// The organization; the first one that runs here when absent.
    #[arg(long)]
    pub org: Option<String>,
    /// How long to wait for its peers, in seconds.
    #[arg(long, value_name = "SECONDS", default_value_t = 300)]
    pub timeout: u64,
}

/// Arguments of `chaincode deploy`.
#[derive(Debug, Args)]
#[command(disable_version_flag = true)]
pub struct DeployArgs {
    /// The directory with the source in Go, JavaScript, TypeScript or Java, or a package file.
    #[arg(value_name = "PATH")]
    pub path: PathBuf,
    /// Name of the Chaincode; the directory's name when absent.
    #[arg(long)]
    pub name: Option<String>,
    /// Version of the contract; that of an existing Chaincode when absent, or 1.0.
    #[arg(long = "version", value_name = "VERSION")]
    pub contract_version: Option<String>,
    /// The channel; that of an existing Chaincode when absent, or the only one.
    #[arg(long, value_name = "ID")]
    pub channel: Option<String>,
    /// The member whose administrator installs the package; the first one when absent.
    #[arg(long)]
    pub org: Option<String>,
    /// Pack the compiled output in the directory, and run it as it is.
    #[arg(long)]
    pub prebuilt: bool,
    /// Fabric's file of collections, which replace those of the Chaincode.
    #[arg(long, value_name = "FILE", conflicts_with = "install_only")]
    pub collections_config: Option<PathBuf>,
    /// The Secret with the settings and credentials of private registries, for the build.
    #[arg(long, value_name = "NAME", conflicts_with = "install_only")]
    pub registry_secret: Option<String>,
    /// Only install the package, and print its id for `spec.package` of your own Chaincode.
    #[arg(long)]
    pub install_only: bool,
    /// Return once the Chaincode is written.
    #[arg(long, conflicts_with = "install_only")]
    pub no_wait: bool,
    /// On a channel with other owners: switch to other code under the committed version, although
    /// they keep theirs.
    #[arg(long, conflicts_with = "install_only")]
    pub force: bool,
}

fn variable(name: &str) -> Result<String, String> {
    std::env::var(name).map_err(|_| {
        format!("set {name}: this command takes peer and user from Fabric's variables")
    })
}

/// The peer and the user of the variables that Fabric's `peer` command reads.
pub(super) fn connect() -> Result<(Connection, Arc<weft_msp::SigningIdentity>), CommandError> {
    let base = variable("FABRIC_CFG_PATH").unwrap_or_default();
    let path = |name| variable(name).map(|value| Path::new(&base).join(value));
    let signer = weft_msp_folder::load_signing_identity(
        &path(MSP_PATH)?,
        &MspId::new(&variable("CORE_PEER_LOCALMSPID")?)?,
    )?;
    let client = match path("CORE_PEER_TLS_CLIENTCERT_FILE") {
        Ok(cert) => Some(TlsIdentity::load(&cert, &path("CORE_PEER_TLS_CLIENTKEY_FILE")?)?),
        Err(_) => None,
    };
    let spec = ConnectionSpec {
        address: variable("CORE_PEER_ADDRESS")?,
        server_name: variable("CORE_PEER_TLS_SERVERHOSTOVERRIDE").ok(),
        roots: Certificate::all_from_pem(&String::from_utf8(load(&path(
            "CORE_PEER_TLS_ROOTCERT_FILE",
        )?)?)?)?,
        client,
    };
    Ok((Connection::new(&spec)?, Arc::new(signer)))
}

fn peer() -> Result<Peer, CommandError> {
    connect().map(|(connection, signer)| Peer::new(connection, signer))
}

/// That peer, for a call.
pub(super) async fn reach(wanted: &Wanted) -> Result<Reached, CommandError> {
    if wanted.needs_chaincode && wanted.chaincode.is_none() {
        return Err("name the contract with --chaincode".into());
    }
    let (connection, signer) = connect()?;
    let channels = match &wanted.channel {
        Some(named) => vec![named.clone()],
        None => Peer::new(connection.clone(), signer.clone()).channels().await?,
    };
    let [channel] = &channels[..] else { return Err("name the channel with --channel".into()) };
    Ok(Reached {
        connection,
        signer,
        channel: ChannelId::new(channel)?,
        chaincode: wanted.chaincode.clone().unwrap_or_default(),
        no_certificate: None,
        explain: Box::new(|text| text),
    })
}

/// Has the peer join a channel.
pub(super) async fn join(JoinArgs { block }: JoinArgs) -> Result<(), CommandError> {
    let (block, peer) = (Block::decode(Bytes::from(load(&block)?))?, peer()?);
    let (channel, _) = weft_config::block::config_from_block(&block)?;
    peer.join(&block).await?;
    eprintln!("{} joined {channel}", peer.address());
    Ok(())
}

/// Prints the peer's channels.
pub(super) async fn list(output: Output) -> Result<(), CommandError> {
    let channels = peer()?.channels().await?;
    let lines = || channels.iter().map(|channel| format!("{channel}\n")).collect();
    put(&output.structured(&channels)?.unwrap_or_else(lines))
}

/// Defines a chaincode without a package, under the channel's endorsement policy.
pub(super) async fn chaincode(command: ChaincodeCommand) -> Result<(), CommandError> {
    let verb = if matches!(command, ChaincodeCommand::Install(_)) { "install" } else { "deploy" };
    let ChaincodeCommand::Define { name, version, channel } = command else {
        let text = format!(
            "chaincode {verb} is for a cluster: call it as `kubectl weft`; on this machine, set \
             spec.source of a Chaincode and run `weft up`"
        );
        return Err(text.into());
    };
    let reached = reach(&Wanted { channel, ..Wanted::default() }).await?;
    let (peer, channel, own) = (reached.peer(), &reached.channel, reached.signer.msp_id().as_str());
    let sequence =
        lifecycle::committed(&peer, channel, &name).await?.map_or(1, |last| last.sequence + 1);
    let what = format!("{name} {version}, sequence {sequence}");
    let definition = Definition {
        name,
        version,
        sequence,
        policy: Bytes::new(),
        init_required: false,
        collections: None,
    };

    let mut approvals = lifecycle::readiness(&peer, channel, &definition).await?;
    if approvals.get(own) != Some(&true) {
        reached.submit(definition.approval(None).endorsed_by([own])).await?;
        // Only now is the peer sure to have the approvals that came before.
        approvals = lifecycle::readiness(&peer, channel, &definition).await?;
    }
    if let Some((missing, _)) = approvals.iter().find(|(_, has_approved)| !**has_approved) {
        eprintln!("approved {what}; {missing} has not yet");
        return Ok(());
    }
    reached.submit(definition.commit().endorsed_by(approvals.keys())).await?;
    eprintln!("committed {what}");
    Ok(())
}
