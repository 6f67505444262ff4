//! `CommitStatus` (Fabric: internal/pkg/gateway/commitstatus.go).

use tokio::sync::watch;
use tonic::{Code, Status};
use weft_base::report;
use weft_blocking::blocking;
use weft_committer::{Channel, StatusError};
use weft_endorsing::acl::GATEWAY_COMMIT_STATUS;
use weft_msp::SignedBy;
use weft_msp::policy::SignedData;
use weft_protos::ext::decode_bounded;
use weft_protos::gateway::{CommitStatusRequest, CommitStatusResponse, SignedCommitStatusRequest};
use weft_rpc::clock;

use super::admission::Admission;
use super::inner::Inner;

impl Inner {
    pub(super) async fn commit_status(
        &self,
        signed: SignedCommitStatusRequest,
        admission: &Admission<'_>,
    ) -> Result<CommitStatusResponse, Status> {
        if signed.request.is_empty() {
            return Err(Status::invalid_argument("a commit status request is required"));
        }
        let request: CommitStatusRequest =
            decode_bounded("commit status request", signed.request.clone()).map_err(|error| {
                Status::invalid_argument(format!("invalid status request: {}", error.source))
            })?;
        let missing = match () {
            () if request.identity.is_empty() => Some("no identity provided"),
            () if request.channel_id.is_empty() => Some("no channel ID provided"),
            () if request.transaction_id.is_empty() => Some("transaction ID should not be empty"),
            () => None,
        };
        if let Some(missing) = missing {
            return Err(Status::invalid_argument(missing));
        }
        // The answer must not reveal whether the channel exists.
        let channel = self.channel(&request.channel_id).map_err(Status::permission_denied)?;
        let signed = SignedData {
            data: signed.request,
            identity: request.identity,
            signature: signed.signature,
        };
        self.bursts.verify_ahead(|| signed_by(&channel, &signed)).await;
        let config = channel.config_watch();
        self.check(&channel, GATEWAY_COMMIT_STATUS, &signed)?;
        let _slot = admission.slot(Some(&signed.identity))?;
        let id = &request.transaction_id;
        let status = tokio::select! {
            biased;
            status = channel.commit_status(id) => status,
            () = self.deps.shutdown.cancelled() => Err(StatusError::Closed),
            refusal = self.refusal(&channel, config, id, &signed) => {
                // The blocks before the configuration are published, and one of them may have it.
                let found = blocking(|| channel.tx_status(id)).await;
                found.map_err(StatusError::Ledger).transpose().ok_or(refusal)?
            }
        };
        let status = status.map_err(|error| {
            let code = match error {
                StatusError::Busy { .. } => Code::ResourceExhausted,
                StatusError::Closed | StatusError::Forked(_) => Code::Unavailable,
                StatusError::Stopped(_) | StatusError::Ledger(_) => Code::Aborted,
            };
            Status::new(code, report(&error))
        })?;
        self.accepted.remove(channel.id(), id);
        Ok(CommitStatusResponse { result: status.code.into(), block_number: status.block })
    }

    /// Waits for a configuration that refuses a transaction, or the caller who asks for it.
    async fn refusal(
        &self,
        channel: &Channel,
        mut config: watch::Receiver<u64>,
        id: &str,
        caller: &SignedData,
    ) -> Status {
        let mut access = Ok(());
        loop {
            let bundle = channel.bundle();
            if let Some(reason) = self.accepted.refusal(&bundle, id) {
                return Status::aborted(format!(
                    "transaction {id} was dropped: a config update was ordered before it, and now {reason}"
                ));
            }
            if let Err(denied) = access {
                return denied;
            }
            if config.changed().await.is_err() {
                // The channel has stopped, which the wait for the commit reports.
                return std::future::pending().await;
            }
            access = self.check(channel, GATEWAY_COMMIT_STATUS, caller);
        }
    }

    /// Checks that the signer may use a resource of the channel.
    pub(super) fn check(
        &self,
        channel: &Channel,
        resource: &str,
        signed: &SignedData,
    ) -> Result<(), Status> {
        let now = clock::now();
        let checked = self.deps.acl.check(&channel.bundle(), resource, signed, now);
        checked.map_err(|error| Status::permission_denied(error.to_string()))
    }
}

/// The signature of a request, if the channel knows its signer.
fn signed_by(channel: &Channel, signed: &SignedData) -> Option<SignedBy> {
    let identity = channel.bundle().msps().deserialize_identity(&signed.identity).ok()?;
    Some(SignedBy { identity, message: signed.data.clone(), signature: signed.signature.clone() })
}
