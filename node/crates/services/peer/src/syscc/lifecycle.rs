//! `_lifecycle`: each function takes one encoded `…Args` message and answers with one encoded
//! `…Result` (Fabric: core/chaincode/lifecycle/scc.go).

use prost::Message;
use weft_blocking::Blocking;
use weft_endorsing::lifecycle::{ChannelCall, FunctionError};
use weft_protos::cause::Cause;
use weft_protos::ext::decode;
use weft_protos::peer::Response;
use weft_runtime::{BlockingState, LedgerState};

use super::install::InstallError;
use super::reply::{Failure, Reply, error, success};
use super::{SystemCall, SystemChaincodes};

/// The functions that contracts may call: those that only read, and public definitions alone.
const BY_CONTRACTS: [&str; 3] =
    ["QueryChaincodeDefinition", "QueryChaincodeDefinitions", "CheckCommitReadiness"];

/// Weft's own list of packages. It shares the ACL of Fabric's list.
const QUERY_STORED: &str = "QueryStoredPackages";
/// Weft's trial start of a package. It runs the package's code, as an install does, and has its ACL.
const TRY_PACKAGE: &str = "TryPackage";

/// A call that failed.
enum Refused {
    /// The arguments cannot be decoded.
    Arguments(String),
    /// There is no such function.
    Unknown,
    /// Contracts cannot call the function.
    Contract,
    /// The function failed.
    Function(FunctionError),
    /// A function for packages failed.
    Install(InstallError),
}

impl From<FunctionError> for Refused {
    fn from(error: FunctionError) -> Self {
        Self::Function(error)
    }
}

impl From<InstallError> for Refused {
    fn from(error: InstallError) -> Self {
        Self::Install(error)
    }
}

type Answer = Result<Vec<u8>, Refused>;

impl SystemChaincodes {
    pub(super) async fn lifecycle(
        &self,
        call: &SystemCall<'_>,
        state: Option<&mut Blocking<LedgerState>>,
    ) -> Reply {
        if let Err(refused) = self.admit(call) {
            return error(refused);
        }
        let function = call.function();
        let answer = match self.peer_function(call, &function).await {
            Err(Refused::Unknown) => self.channel_function(call, &function, state).await,
            answer => answer,
        };
        respond(&function, answer)
    }

    /// Answers a contract on the state of its transaction, which records the reads.
    pub(super) async fn lifecycle_by_contract(
        &self,
        call: &SystemCall<'_>,
        state: &mut BlockingState,
    ) -> Reply {
        if let Err(refused) = self.admit(call) {
            return error(refused);
        }
        let function = call.function();
        if !BY_CONTRACTS.contains(&&*function) {
            return respond(&function, Err(Refused::Contract));
        }
        let sources = self.installed.sources();
        let answer = state.run_mut(|state| match (call.channel, state.simulation()) {
            (Some(bundle), Some(simulator)) => {
                on_channel(ChannelCall { bundle, sources, simulator }, call, &function)
            }
            _ => Err(Refused::Arguments("no channel is named".to_owned())),
        });
        respond(&function, answer.await)
    }

    /// Checks the number of arguments, the channel's capability and the caller's access.
    fn admit(&self, call: &SystemCall<'_>) -> Result<(), Failure> {
        match call.args.len() {
            0 => return Err("lifecycle scc must be invoked with arguments".into()),
            2 => {}
            count => {
                return Err(format!(
                    "lifecycle scc operations require exactly two arguments but received {count}"
                )
                .into());
            }
        }
        check_capability(call)?;
        let allowed = match &*call.function() {
            QUERY_STORED => {
                self.check_resource(call, "_lifecycle/QueryInstalledChaincodes", call.channel)
            }
            TRY_PACKAGE => self.check_resource(call, "_lifecycle/InstallChaincode", call.channel),
            _ => self.check(call, call.channel),
        };
        allowed.map_err(|denied| {
            let message =
                format!("Failed to authorize invocation due to failed ACL check: {denied}");
            Failure::denied(&denied, message)
        })
    }

    async fn peer_function(&self, call: &SystemCall<'_>, function: &str) -> Answer {
        let installed = &self.installed;
        match function {
            "InstallChaincode" => encode(installed.install(args(call)?).await),
            "QueryInstalledChaincode" => encode(installed.query(args(call)?).await),
            "QueryInstalledChaincodes" => Ok(installed.query_all().await.encode_to_vec()),
            QUERY_STORED => encode(installed.query_stored().await),
            TRY_PACKAGE => encode(installed.try_package(args(call)?).await),
            "GetInstalledChaincodePackage" => encode(installed.package(args(call)?).await),
            _ => Err(Refused::Unknown),
        }
    }

    async fn channel_function(
        &self,
        call: &SystemCall<'_>,
        function: &str,
        state: Option<&mut Blocking<LedgerState>>,
    ) -> Answer {
        let (Some(bundle), Some(state)) = (call.channel, state) else {
            return Err(Refused::Arguments("no channel is named".to_owned()));
        };
        let sources = self.installed.sources();
        state
            .run_mut(|state| {
                let on = ChannelCall { bundle, sources, simulator: state.simulator() };
                on_channel(on, call, function)
            })
            .await
    }
}

fn on_channel(mut on: ChannelCall<'_>, call: &SystemCall<'_>, function: &str) -> Answer {
    match function {
        "ApproveChaincodeDefinitionForMyOrg" => encode(on.approve(args(call)?)),
        "QueryApprovedChaincodeDefinition" => encode(on.query_approved(args(call)?)),
        "QueryApprovedChaincodeDefinitions" => encode(on.query_approved_all()),
        "CheckCommitReadiness" => encode(on.readiness(args(call)?)),
        "CommitChaincodeDefinition" => encode(on.commit(args(call)?)),
        "QueryChaincodeDefinition" => encode(on.query(args(call)?)),
        "QueryChaincodeDefinitions" => encode(on.query_all()),
        _ => Err(Refused::Unknown),
    }
}

/// Channels without the capability use the older lifecycle.
fn check_capability(call: &SystemCall<'_>) -> Result<(), String> {
    let Some(bundle) = call.channel else { return Ok(()) };
    let channel = bundle.channel_id();
    let application = bundle
        .application()
        .ok_or_else(|| format!("could not get application config for channel '{channel}'"))?;
    if application.capabilities.lifecycle_v2() {
        return Ok(());
    }
    Err(format!(
        "cannot use new lifecycle for channel '{channel}' as it does not have the required capabilities enabled"
    ))
}

fn args<M: Message + Default>(call: &SystemCall<'_>) -> Result<M, Refused> {
    let bytes = call.args.get(1).cloned().unwrap_or_default();
    decode("arguments", bytes).map_err(|e| Refused::Arguments(e.source.to_string()))
}

fn encode<M: Message>(result: Result<M, impl Into<Refused>>) -> Answer {
    result.map(|result| result.encode_to_vec()).map_err(Into::into)
}

fn respond(function: &str, answer: Answer) -> Reply {
    let cause = match &answer {
        Err(Refused::Unknown) => Cause::UnknownFunction,
        Err(Refused::Install(error)) => error.cause(),
        _ => Cause::Contract,
    };
    let reason = match answer {
        Ok(payload) => return success(payload),
        Err(Refused::Function(e)) if e.is_not_found() => {
            let response = Response { status: 404, message: e.to_string(), ..Response::default() };
            return Reply { response, cause };
        }
        Err(Refused::Function(e)) => e.to_string(),
        Err(Refused::Install(e)) => e.to_string(),
        Err(Refused::Arguments(e)) => format!("could not decode arguments: {e}"),
        Err(Refused::Unknown) => format!("function '{function}' does not exist"),
        Err(Refused::Contract) => {
            format!("a contract may call only {}", BY_CONTRACTS.join(", "))
        }
    };
    let message = format!("failed to invoke backing implementation of '{function}': {reason}");
    error(Failure::new(cause, message))
}
