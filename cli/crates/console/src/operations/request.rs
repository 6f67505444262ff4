//! A call as a person asked for it, and its way to the call that a peer gets.

use weft_api::ConsolePermission;
use weft_client::Call as PeerCall;

use super::contracts;
use super::idempotency::Key;
use super::input::{Call, TypedCall};
use super::metadata::{self, Function};
use super::parameters::Answer;
use crate::network::Actor;
use crate::problem::{Kind, Problem};
use crate::scope::Scope;

/// They answer about other channels too, and administer peers.
const SYSTEM_CHAINCODES: [&str; 6] = ["_lifecycle", "cscc", "escc", "lscc", "qscc", "vscc"];

pub(super) struct Request {
    pub chaincode: String,
    pub input: Input,
}

pub(super) enum Input {
    Ordered(Call),
    Named { function: String, call: TypedCall },
}

/// A call for a peer.
pub(super) struct Resolved {
    pub call: PeerCall,
    /// The metadata that gave named arguments their order.
    described: Option<Function>,
}

impl Request {
    /// Checks that the person may make it, and returns the identity that signs it.
    pub(super) fn caller<'a>(
        &self,
        scope: &'a Scope,
        permission: ConsolePermission,
    ) -> Answer<&'a Actor> {
        if SYSTEM_CHAINCODES.contains(&self.chaincode.as_str()) {
            return Err(Problem::new(Kind::Forbidden, "the console calls no system chaincode"));
        }
        scope.caller(permission, self.names())
    }

    /// The call without its arguments, which may have no order yet, or be of somebody who may not
    /// store anything.
    pub(super) fn outline(&self) -> PeerCall {
        let [chaincode, function] = self.names();
        PeerCall::new(chaincode, function, Vec::<String>::new())
    }

    /// The contract and the function.
    pub(super) fn names(&self) -> [&str; 2] {
        match &self.input {
            Input::Ordered(Call { function, .. }) | Input::Named { function, .. } => {
                [&self.chaincode, function]
            }
        }
    }

    /// Its hash in the form in which it was written.
    pub(super) fn hash(&self, key: &Key) -> String {
        match &self.input {
            Input::Ordered(call) => key.hash_call(&self.for_peer(call.clone())),
            Input::Named { call, .. } => key.hash_typed(self.names(), call),
        }
    }

    pub(super) async fn resolve(&self, scope: &Scope) -> Answer<Resolved> {
        let (call, described) = match &self.input {
            Input::Ordered(call) => (call.clone(), None),
            Input::Named { function, call } => {
                let described = metadata::function(scope, &self.chaincode, function).await?;
                (call.clone().into_call(&described).map_err(Problem::bad_request)?, Some(described))
            }
        };
        check_endorsers(scope, &call.endorsers).await?;
        Ok(Resolved { call: self.for_peer(call), described })
    }

    fn for_peer(&self, call: Call) -> PeerCall {
        let arguments = call.arguments.into_iter().map(|argument| argument.0);
        PeerCall {
            chaincode: self.chaincode.clone(),
            args: std::iter::once(call.function.into()).chain(arguments).collect(),
            transient: call.transient.into_iter().map(|(name, value)| (name, value.0)).collect(),
            is_init: call.init,
            organizations: call.endorsers,
        }
    }
}

impl Resolved {
    /// Checks, after the contract has run, that it still has the parameters that ordered the arguments.
    /// Its code can change at any moment, also under the same definition.
    pub(super) async fn confirm(&self, scope: &Scope) -> Answer<()> {
        let Some(described) = &self.described else { return Ok(()) };
        let current = metadata::function(scope, &self.call.chaincode, &described.name).await?;
        if current.parameters == described.parameters {
            return Ok(());
        }
        Err(Problem::new(Kind::Unavailable, "the contract changed during the call; repeat it"))
    }
}

/// A gateway reports a contract that is not defined like one whose peers are down.
pub(super) async fn unless_undefined(scope: &Scope, chaincode: &str, problem: Problem) -> Problem {
    if problem.status().is_server_error()
        && matches!(contracts::committed(scope, chaincode).await, Ok(None))
    {
        return Problem::new(Kind::Refused, format!("the channel has no contract {chaincode:?}"));
    }
    problem
}

/// A peer reports an organization that is no member as unavailable, which would invite a retry.
async fn check_endorsers(scope: &Scope, endorsers: &[String]) -> Answer<()> {
    // Without the current config in the index, the peer decides.
    if endorsers.is_empty() || !scope.shortfall().await?.is_none() {
        return Ok(());
    }
    let Some((_, config)) = scope.read_unchecked(|reader| reader.config_at(u64::MAX)).await? else {
        return Ok(());
    };
    let members = config.application().into_iter().flat_map(|application| application.msp_ids());
    let members: Vec<&str> = members.map(|id| id.as_str()).collect();
    if endorsers.iter().all(|id| members.contains(&id.as_str())) {
        return Ok(());
    }
    Err(Problem::bad_request(format!(
        "endorsers must be among the members: {}",
        members.join(", ")
    )))
}
