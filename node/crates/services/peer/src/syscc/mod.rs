//! System chaincodes: functions of the peer itself, called with proposals like contracts.
//!
//! - `cscc` joins channels, returns their configuration and drops indexes;
//! - `qscc` reads blocks and transactions, signs proofs of them, and answers rich queries;
//! - `_lifecycle` installs and defines chaincodes ([`weft_endorsing::lifecycle`] has its functions for channels);
//! - `lscc` answers clients of the older lifecycle.
//!
//! This module decodes arguments, checks access (resource `<chaincode>/<function>`) and encodes results.
//! Contracts may ask `_lifecycle` for definitions. All other calls by contracts get a response of status
//! 500, as Fabric's `cscc` and `qscc` give it (Fabric: core/scc).
//!
//! Calls read ledgers through [`Blocking`] only.

mod cscc;
mod drop_index;
mod install;
mod lifecycle;
mod lscc;
mod old_builds;
mod qscc;
mod reply;
mod snapshots;
mod state;

use std::sync::Arc;

use bytes::Bytes;
use weft_blocking::Blocking;
use weft_committer::{Channel, Channels};
use weft_config::Bundle;
use weft_endorsing::syscc::{CSCC, LSCC, QSCC};
use weft_msp::{Authenticated, CurrentIdentity};
use weft_ops::report::Reporter;
use weft_rpc::connect::Connector;
use weft_runtime::{BlockingState, LedgerState};
use weft_types::Timestamp;
use weft_validation::lifecycle::NAMESPACE;

use crate::turns::Scheduler;
pub use install::{InstallError, Installed};
pub use old_builds::OldBuilds;
pub use reply::Reply;
use reply::error;
use weft_endorsing::acl::{Acl, AclError};

/// The system chaincodes of a peer.
#[derive(Clone)]
pub struct SystemChaincodes {
    channels: Arc<Channels>,
    acl: Acl,
    installed: Installed,
    identity: CurrentIdentity,
    answer_bytes: usize,
    connector: Option<Connector>,
    scheduler: Option<Arc<Scheduler>>,
    reporter: Reporter,
}

/// Largest answer of `qscc` by default, bytes. A proposal response contains it twice: for the client,
/// and in the signed payload.
const ANSWER_BYTES: usize = 48 * 1024 * 1024;

/// One call of a system chaincode.
pub struct SystemCall<'a> {
    /// The chaincode.
    pub chaincode: &'a str,
    /// Function name and arguments.
    pub args: &'a [Bytes],
    /// The configuration of the proposal's channel, if it has one.
    pub channel: Option<&'a Bundle>,
    /// The caller, whose signature over the proposal was verified.
    pub creator: &'a Authenticated,
    /// The time of the call.
    pub now: Timestamp,
}

impl SystemCall<'_> {
    fn function(&self) -> std::borrow::Cow<'_, str> {
        self.args.first().map(|name| String::from_utf8_lossy(name)).unwrap_or_default()
    }

    fn text(&self, index: usize) -> Option<std::borrow::Cow<'_, str>> {
        self.args.get(index).map(|arg| String::from_utf8_lossy(arg))
    }
}

impl SystemChaincodes {
    /// The system chaincodes of a peer with these channels and packages, which signs as `identity`.
    #[must_use]
    pub fn new(
        channels: Arc<Channels>,
        acl: Acl,
        installed: Installed,
        identity: CurrentIdentity,
    ) -> Self {
        Self {
            channels,
            acl,
            installed,
            identity,
            answer_bytes: ANSWER_BYTES,
            connector: None,
            scheduler: None,
            reporter: Reporter::default(),
        }
    }

    /// Lets the peer join channels by the snapshots of other peers.
    #[must_use]
    pub fn with_connector(self, connector: Connector) -> Self {
        Self { connector: Some(connector), ..self }
    }

    /// Lets a channel's readers ask for the report on it.
    #[must_use]
    pub fn with_reporter(self, reporter: Reporter) -> Self {
        Self { reporter, ..self }
    }

    /// Lets administrators list hot keys.
    #[must_use]
    pub fn with_scheduler(self, scheduler: Option<Arc<Scheduler>>) -> Self {
        Self { scheduler, ..self }
    }

    /// Limits answers according to the peer's largest message, bytes.
    #[must_use]
    pub fn with_message_limit(self, max_message_bytes: usize) -> Self {
        // Two copies, and some room for signatures and headers.
        Self { answer_bytes: (max_message_bytes / 25 * 12).min(ANSWER_BYTES), ..self }
    }

    /// Executes a call. Failures are responses of status 500, like those of contracts.
    pub async fn invoke(
        &self,
        call: SystemCall<'_>,
        state: Option<&mut Blocking<LedgerState>>,
    ) -> Reply {
        match call.chaincode {
            CSCC => self.cscc(&call).await,
            QSCC => self.qscc(&call).await,
            LSCC => self.lscc(&call).await,
            NAMESPACE => self.lifecycle(&call, state).await,
            other => error(format!("there is no system chaincode {other}")),
        }
    }

    /// Executes a call by a contract on the `state` of its transaction. `proposed` is the chaincode that the
    /// proposal names.
    pub async fn invoke_by_contract(
        &self,
        call: SystemCall<'_>,
        proposed: &str,
        state: &mut BlockingState,
    ) -> Reply {
        let alone = matches!(&*call.function(), "GetChannels" | "JoinBySnapshotStatus");
        let required = if call.chaincode == CSCC && alone { 1 } else { 2 };
        match call.chaincode {
            NAMESPACE => self.lifecycle_by_contract(&call, state).await,
            CSCC | QSCC if call.args.len() < required => {
                error(format!("Incorrect number of arguments, {}", call.args.len()))
            }
            CSCC => error(format!(
                "Rejecting invoke of CSCC from another chaincode, original invocation for '{proposed}'"
            )),
            QSCC => error(format!(
                "Rejecting invoke of QSCC from another chaincode because of potential for deadlocks, original invocation for '{proposed}'"
            )),
            other => error(format!(
                "{other} cannot be called from another chaincode, original invocation for '{proposed}': ask {NAMESPACE} for definitions"
            )),
        }
    }

    /// The channel of a name, if this peer has joined it.
    fn named(&self, name: &str) -> Option<Named> {
        let channel = self.channels.get_str(name)?;
        Some(Named { bundle: channel.bundle(), stored: Blocking::new(channel) })
    }

    /// Checks access to a resource of a channel, or of the peer without one. The channel is that of the
    /// call, which can differ from the proposal's; its MSPs deserialize the caller.
    fn check(&self, call: &SystemCall<'_>, channel: Option<&Bundle>) -> Result<(), AclError> {
        self.check_resource(call, &format!("{}/{}", call.chaincode, call.function()), channel)
    }

    fn check_resource(
        &self,
        call: &SystemCall<'_>,
        resource: &str,
        channel: Option<&Bundle>,
    ) -> Result<(), AclError> {
        match channel {
            Some(bundle) => self.acl.check_authenticated(bundle, resource, call.creator, call.now),
            None => self.acl.check_local_authenticated(resource, call.creator, call.now),
        }
    }
}

/// The channel in an argument.
struct Named {
    bundle: Arc<Bundle>,
    /// The channel with its ledger.
    stored: Blocking<Arc<Channel>>,
}
