//! `protos.Snapshot`: the peer's administrators ask for snapshots (Fabric: core/ledger/snapshotgrpc).
//! As there, every refusal has the code UNKNOWN.

use std::sync::Arc;

use tonic::{Request, Response, Status};
use weft_base::report;
use weft_blocking::blocking;
use weft_committer::channel::RequestError;
use weft_committer::{Channel, Channels};
use weft_endorsing::acl::Acl;
use weft_msp::policy::SignedData;
use weft_protos::ext::decode_bounded;
use weft_protos::peer::snapshot_server::Snapshot;
use weft_protos::peer::{QueryPendingSnapshotsResponse, SignedSnapshotRequest, SnapshotRequest};
use weft_rpc::clock;
use weft_types::BlockNumber;

#[derive(Clone)]
pub(crate) struct SnapshotRequests {
    channels: Arc<Channels>,
    acl: Acl,
}

impl SnapshotRequests {
    pub(crate) fn new(channels: Arc<Channels>, acl: Acl) -> Self {
        Self { channels, acl }
    }

    /// The channel and the block of a request whose signer may use `resource`.
    fn admit(
        &self,
        resource: &str,
        request: Request<SignedSnapshotRequest>,
    ) -> Result<(Arc<Channel>, BlockNumber), Status> {
        let SignedSnapshotRequest { request: data, signature } = request.into_inner();
        // A query has the fields of a request, without the block.
        let request: SnapshotRequest = decode_bounded("snapshot request", data.clone())
            .map_err(|error| Status::unknown(report(&error)))?;
        let header =
            request.signature_header.ok_or_else(|| Status::unknown("missing signature header"))?;
        let signed = SignedData { data, identity: header.creator, signature };
        let allowed = self.acl.check_local(resource, &signed, clock::now());
        allowed.map_err(|denied| Status::unknown(denied.to_string()))?;
        let name = request.channel_id;
        if name.is_empty() {
            return Err(Status::unknown("missing channel ID"));
        }
        let unknown = || Status::unknown(format!("cannot find ledger for channel {name:.250}"));
        Ok((self.channels.get_str(&name).ok_or_else(unknown)?, request.block_number))
    }
}

fn refused(error: RequestError) -> Status {
    Status::unknown(report(&error))
}

#[tonic::async_trait]
impl Snapshot for SnapshotRequests {
    async fn generate(
        &self,
        request: Request<SignedSnapshotRequest>,
    ) -> Result<Response<()>, Status> {
        let (channel, block) = self.admit("snapshot/submitrequest", request)?;
        blocking(|| channel.snapshots().request(block)).await.map_err(refused)?;
        Ok(Response::new(()))
    }

    async fn cancel(
        &self,
        request: Request<SignedSnapshotRequest>,
    ) -> Result<Response<()>, Status> {
        let (channel, block) = self.admit("snapshot/cancelrequest", request)?;
        blocking(|| channel.snapshots().cancel(block)).await.map_err(refused)?;
        Ok(Response::new(()))
    }

    async fn query_pendings(
        &self,
        request: Request<SignedSnapshotRequest>,
    ) -> Result<Response<QueryPendingSnapshotsResponse>, Status> {
        let (channel, _) = self.admit("snapshot/listpending", request)?;
        let block_numbers = blocking(|| channel.snapshots().pending()).await.into_keys().collect();
        Ok(Response::new(QueryPendingSnapshotsResponse { block_numbers }))
    }
}
