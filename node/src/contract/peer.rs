//! The peer of a contract's pod, asked with the certificate of the pod's package.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context;
use bytes::Bytes;
use clap::Args;
use tonic::transport::Channel;
use tonic::{Response, Status};
use weft_package::PackageId;
use weft_protos::packages::packages_client::PackagesClient;
use weft_protos::packages::{DrainRequest, GetStatusRequest, GetStatusResponse, ReadRequest};
use weft_rpc::connect::{ConnectOptions, Connector, Endpoint, explain};
use weft_rpc::tls::{ReloadingTls, TlsFiles};
use weft_settings::Limits;

const DIAL_TIME: Duration = Duration::from_secs(5);
const CALL_TIME: Duration = Duration::from_secs(20);

/// The package and its peer.
#[derive(Args)]
pub struct PeerArgs {
    /// Id of the package.
    #[arg(long, value_name = "ID")]
    pub(super) package_id: PackageId,
    /// The peer's address for contracts.
    #[arg(long, value_name = "HOST:PORT")]
    pub(super) peer: String,
    /// The directory with the package's certificate: tls.crt, tls.key and the peer's ca.crt.
    #[arg(long, value_name = "DIR")]
    pub(super) tls: PathBuf,
}

/// A client of the peer. After a failure it reads the certificate again, which may be renewed.
pub(super) struct Peer<'a> {
    args: &'a PeerArgs,
    client: Option<PackagesClient<Channel>>,
}

impl<'a> Peer<'a> {
    pub(super) fn new(args: &'a PeerArgs) -> Self {
        Self { args, client: None }
    }

    /// The part of the package from `offset` on; empty at its end.
    pub(super) async fn read(&mut self, offset: u64) -> anyhow::Result<Bytes> {
        let request = ReadRequest { package_id: self.args.package_id.to_string(), offset };
        let mut client = self.take_client()?;
        let answer = answer_of(client.read(request)).await?;
        self.client = Some(client);
        Ok(answer.data)
    }

    /// The processes that the peer has for the package.
    pub(super) async fn status(&mut self) -> anyhow::Result<GetStatusResponse> {
        let request = GetStatusRequest { package_id: self.args.package_id.to_string() };
        let mut client = self.take_client()?;
        let answer = answer_of(client.get_status(request)).await?;
        self.client = Some(client);
        Ok(answer)
    }

    /// Waits until a process has finished its calls. It gets no further ones.
    pub(super) async fn drain(&mut self, process: u64) -> anyhow::Result<()> {
        let request = DrainRequest { package_id: self.args.package_id.to_string(), process };
        answer_of(self.take_client()?.drain(request)).await.map(drop)
    }

    fn take_client(&mut self) -> anyhow::Result<PackagesClient<Channel>> {
        if let Some(client) = self.client.take() {
            return Ok(client);
        }
        let dir = &self.args.tls;
        let tls = ReloadingTls::load(TlsFiles {
            cert: dir.join("tls.crt"),
            key: dir.join("tls.key"),
            root_cas: vec![dir.join("ca.crt")],
            ..TlsFiles::default()
        })?;
        let connector = Connector::new(tls, ConnectOptions::new(DIAL_TIME, &Limits::default()));
        Ok(PackagesClient::new(connector.channel(&Endpoint::tls(&self.args.peer))?))
    }
}

async fn answer_of<T>(
    call: impl Future<Output = Result<Response<T>, Status>>,
) -> anyhow::Result<T> {
    let answer = tokio::time::timeout(CALL_TIME, call).await.context("the peer does not answer")?;
    answer.map(Response::into_inner).map_err(|status| anyhow::anyhow!(explain(&status)))
}
