//! Whether a contract runs, from what its peers answer. Pure.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::Serialize;
use weft_protos::common::{MspPrincipal, SignaturePolicyEnvelope};

use crate::lacking;

/// The defined contracts of a channel, by name.
pub(crate) type Contracts = BTreeMap<String, Availability>;

/// Whether a contract's calls can be endorsed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[expect(clippy::enum_variant_names, reason = "the API has these words")]
pub(crate) enum Running {
    /// It runs, and has stopped at no peer.
    Running,
    /// It has stopped at some peer, and the others suffice for its policy.
    Partly,
    /// Too few peers run it for its policy.
    Stopped,
    /// It is not defined, or no peer has told.
    #[default]
    Unknown,
}

/// How a contract is at one peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ProcessState {
    /// It is connected to the peer, or has answered a call.
    Running,
    /// It or the peer does not answer.
    Stopped,
    /// The peer lacks its package, or the organization's approval.
    NotInstalled,
    /// It was not called; `error` says why.
    Unknown,
}

/// A contract at one peer.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ContractAtPeer {
    /// The peer; or an MSP id, for that organization's peers outside the connection profile.
    pub name: String,
    /// Its organization.
    pub msp_id: String,
    /// How the contract is there.
    pub state: ProcessState,
    /// Why it is not known to run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// Whether the peer itself is down, which is a finding of its own.
    #[serde(skip)]
    pub is_peer_down: bool,
}

/// A contract at all peers.
#[derive(Clone, Debug, Default)]
pub(crate) struct Availability {
    pub running: Running,
    pub peers: Vec<ContractAtPeer>,
    /// For a stopped contract, the organizations that its policy asks for in vain.
    pub lacking: BTreeSet<String>,
}

impl Availability {
    /// A peer whose state is unknown may endorse, so it stops no contract.
    pub(crate) fn new(
        policy: Option<&SignaturePolicyEnvelope>,
        peers: Vec<ContractAtPeer>,
    ) -> Self {
        let has = |state: ProcessState| peers.iter().any(|peer| peer.state == state);
        let lacking = lacking(policy, &peers, &[ProcessState::Running, ProcessState::Unknown]);
        let running = if lacking.is_some() {
            Running::Stopped
        } else if has(ProcessState::Stopped) {
            Running::Partly
        } else if has(ProcessState::Running) {
            Running::Running
        } else {
            Running::Unknown
        };
        Self { running, peers, lacking: lacking.unwrap_or_default() }
    }
}

/// The organizations that a policy needs besides the peers in these states; `None` if it needs
/// none. Where the policy is unknown, any one peer suffices.
pub(crate) fn lacking(
    policy: Option<&SignaturePolicyEnvelope>,
    peers: &[ContractAtPeer],
    states: &[ProcessState],
) -> Option<BTreeSet<String>> {
    let able: Vec<_> = peers.iter().filter(|peer| states.contains(&peer.state)).collect();
    let Some(policy) = policy else {
        return able.is_empty().then(|| peers.iter().map(|peer| peer.msp_id.clone()).collect());
    };
    let is_present = |principal: &MspPrincipal| {
        lacking::msp_id(principal).is_none_or(|id| able.iter().any(|peer| peer.msp_id == id))
    };
    lacking::organizations(policy, &is_present)
}

#[cfg(test)]
pub(crate) mod tests {
    use ProcessState::{NotInstalled, Stopped, Unknown};
    use weft_msp::policy::dsl;

    use super::*;

    pub(crate) fn availability(policy: &str, peers: &[(&str, ProcessState)]) -> Availability {
        let peer = |(msp_id, state): &(&str, ProcessState)| ContractAtPeer {
            name: format!("peer.{msp_id}"),
            msp_id: (*msp_id).to_owned(),
            state: *state,
            error: (*state == Stopped).then(|| "refused".to_owned()),
            is_peer_down: false,
        };
        Availability::new(Some(&dsl::parse(policy).unwrap()), peers.iter().map(peer).collect())
    }

    #[test]
    fn a_contract_is_stopped_when_its_policy_cannot_be_met() {
        let any = "OR('A.peer', 'B.peer')";
        let both = "AND('A.peer', 'B.peer')";
        let of = |policy, other| {
            availability(policy, &[("A", ProcessState::Running), ("B", other)]).running
        };
        assert_eq!(of(any, Stopped), Running::Partly);
        assert_eq!(of(both, Stopped), Running::Stopped);
        assert_eq!(of(any, NotInstalled), Running::Running);
        assert_eq!(of(both, NotInstalled), Running::Stopped);
        assert_eq!(of(both, Unknown), Running::Running);
        assert_eq!(availability(any, &[("A", Unknown)]).running, Running::Unknown);
    }
}
