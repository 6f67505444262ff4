//! Conditions of a status, each with the time of its last transition. Pure.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};

/// Types of conditions. All but [`kind::STALLED`] are positive: `True` is good.
pub mod kind {
    /// Everything that the object describes works.
    pub const READY: &str = "Ready";
    /// The CAs are the recorded ones, and no certificate is about to expire.
    pub const CERTIFICATES: &str = "CertificatesReady";
    /// Every orderer serves. A channel has it only while an orderer does not serve that channel.
    pub const ORDERERS: &str = "OrderersReady";
    /// Every peer serves.
    pub const PEERS: &str = "PeersReady";
    /// Every channel of the network is ready.
    pub const CHANNELS: &str = "ChannelsReady";
    /// Every chaincode of the network is ready.
    pub const CHAINCODES: &str = "ChaincodesReady";
    /// A channel's config on the ledger is what the spec says.
    pub const CONFIG: &str = "ConfigInSync";
    /// A transaction can commit on a channel now.
    pub const CAN_COMMIT: &str = "CanCommit";
    /// All nodes of a channel have the same blocks and results. Only while they do not.
    pub const CONSISTENT: &str = "Consistent";
    /// The spec has what the owners have agreed on. Only on a channel with other owners, and on its
    /// chaincodes.
    pub const MANIFEST: &str = "ManifestCurrent";
    /// No company can stop or fork a channel alone. Only on a channel with other owners.
    pub const FAULT_TOLERANT: &str = "FaultTolerant";
    /// The other owners run the same code under a chaincode's definition. Only while they do not.
    pub const CODE: &str = "CodeInSync";
    /// A chaincode's program runs.
    pub const PROGRAM: &str = "ProgramReady";
    /// The pods of an organization's packages that have no `Chaincode` run. Only while there are any.
    pub const PACKAGES: &str = "PackagesReady";
    /// A chaincode's definition on the ledger is what the spec says.
    pub const COMMITTED: &str = "Committed";
    /// A chaincode's peers have the indexes of its package, and no others. Only while they do not.
    pub const INDEXES: &str = "IndexesInSync";
    /// The Gateway that the spec names leads to the nodes. Only where it names one.
    pub const ROUTES: &str = "RoutesReady";
    /// A channel's config has the nodes' public addresses. Only while it does not.
    pub const ADDRESSES: &str = "AddressesAnnounced";
    /// The CAs are of the generation that the spec asks for.
    pub const ROLLED_OVER: &str = "RolledOver";
    /// The CA server answers.
    pub const CA_SERVER: &str = "CaServerReady";
    /// The signer signs with keys in Vault or in hardware. Only where there is one.
    pub const SIGNER: &str = "SignerReady";
    /// An organization's console serves. Only where it has one.
    pub const CONSOLE: &str = "ConsoleReady";
    /// The bundle of an external ordering service is valid.
    pub const EXTERNAL: &str = "ExternalOrderingReady";
    /// The volumes are of the wanted class, and have room. Only while they are not.
    pub const VOLUMES: &str = "VolumesReady";
    /// The network has what `restoreFrom` asks for. Only where that is set.
    pub const RESTORED: &str = "Restored";
    /// The users' `bindings` are delivered. Only where there are any.
    pub const BINDINGS: &str = "BindingsDelivered";
    /// A schedule's destination lacks nothing that is older than a minute.
    pub const CONTINUOUS: &str = "Continuous";
    /// The spec can be applied; `False` when a step was refused.
    pub const PROGRESSING: &str = "Progressing";
    /// The spec has to be corrected, so that waiting is of no use. Only while that is so.
    pub const STALLED: &str = "Stalled";
}

/// The reason of an object whose spec breaks a rule.
pub const INVALID_SPEC: &str = "InvalidSpec";

/// The reason of an object that has a value of a newer CustomResourceDefinition.
pub const UNKNOWN_VALUE: &str = "UnknownValue";

/// A condition without its times.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// One of [`kind`].
    pub kind: &'static str,
    /// `True`, `False`; `None` is `Unknown`.
    pub status: Option<bool>,
    /// One word in CamelCase.
    pub reason: &'static str,
    /// A user-facing sentence, without a full stop.
    pub message: String,
}

impl Finding {
    /// A condition that is `True`.
    pub fn yes(kind: &'static str, reason: &'static str, message: impl Into<String>) -> Finding {
        Finding { kind, status: Some(true), reason, message: message.into() }
    }

    /// A condition that is `False`.
    pub fn no(kind: &'static str, reason: &'static str, message: impl Into<String>) -> Finding {
        Finding { kind, status: Some(false), reason, message: message.into() }
    }

    /// A condition that is `Unknown`.
    pub fn unknown(
        kind: &'static str,
        reason: &'static str,
        message: impl Into<String>,
    ) -> Finding {
        Finding { kind, status: None, reason, message: message.into() }
    }

    fn status_word(&self) -> &'static str {
        match self.status {
            Some(true) => "True",
            Some(false) => "False",
            None => "Unknown",
        }
    }

    /// `Stalled` from `Ready`. Tools that follow Kubernetes' convention fail on it instead of waiting.
    pub fn stalled(&self) -> Option<Finding> {
        let is_stalled = [INVALID_SPEC, UNKNOWN_VALUE].contains(&self.reason);
        is_stalled.then(|| Finding::yes(kind::STALLED, self.reason, &self.message))
    }

    /// `Ready` from its parts: the first part that is not `True` gives the reason.
    pub fn roll_up(parts: &[Finding], ready: impl Into<String>) -> Finding {
        match parts.iter().find(|part| part.status != Some(true)) {
            Some(part) => Finding {
                kind: kind::READY,
                status: part.status.or(Some(false)),
                reason: part.reason,
                message: part.message.clone(),
            },
            None => Finding::yes(kind::READY, "Ready", ready),
        }
    }
}

/// The new conditions: those found now, each with the time of its last transition. Types that were
/// not found are dropped.
pub fn merge(
    before: &[Condition],
    found: &[Finding],
    generation: Option<i64>,
    now: &Time,
) -> Vec<Condition> {
    let next = |finding: &Finding| {
        let status = finding.status_word();
        let since = before
            .iter()
            .find(|one| one.type_ == finding.kind && one.status == status)
            .map_or_else(|| now.clone(), |one| one.last_transition_time.clone());
        Condition {
            type_: finding.kind.to_owned(),
            status: status.to_owned(),
            reason: finding.reason.to_owned(),
            message: finding.message.clone(),
            observed_generation: generation,
            last_transition_time: since,
        }
    };
    found.iter().map(next).collect()
}

/// Findings whose status or reason has changed: each is worth an Event.
pub fn transitions<'a>(before: &[Condition], found: &'a [Finding]) -> Vec<&'a Finding> {
    let is_new = |finding: &&Finding| {
        !before.iter().any(|one| {
            one.type_ == finding.kind
                && one.status == finding.status_word()
                && one.reason == finding.reason
        })
    };
    found.iter().filter(is_new).collect()
}

/// Whether the condition of that type is `True`.
pub fn is_true(conditions: &[Condition], kind: &str) -> bool {
    conditions.iter().any(|one| one.type_ == kind && one.status == "True")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: i64) -> Time {
        Time(k8s_openapi::jiff::Timestamp::from_second(seconds).unwrap())
    }

    #[test]
    fn the_time_of_a_condition_is_that_of_its_last_change_of_status() {
        let first = merge(&[], &[Finding::no(kind::READY, "Starting", "a")], Some(1), &at(1));
        let same = merge(&first, &[Finding::no(kind::READY, "Waiting", "b")], Some(1), &at(2));
        assert_eq!(same[0].last_transition_time, at(1));
        assert_eq!(same[0].reason, "Waiting");
        let changed = merge(&same, &[Finding::yes(kind::READY, "Ready", "c")], Some(2), &at(3));
        assert_eq!(changed[0].last_transition_time, at(3));
        assert_eq!(changed[0].observed_generation, Some(2));
    }

    #[test]
    fn what_changed_is_reported_once() {
        let found = [Finding::no(kind::READY, "Starting", "a")];
        assert_eq!(transitions(&[], &found).len(), 1);
        let before = merge(&[], &found, None, &at(1));
        assert!(transitions(&before, &found).is_empty());
        let reworded = [Finding::no(kind::READY, "Starting", "b")];
        assert!(transitions(&before, &reworded).is_empty());
    }

    #[test]
    fn ready_says_what_is_missing_first() {
        let parts = [
            Finding::yes(kind::CERTIFICATES, "Issued", "all"),
            Finding::unknown(kind::PEERS, "Starting", "1 of 2 peers"),
        ];
        let ready = Finding::roll_up(&parts, "fine");
        assert_eq!((ready.status, ready.reason), (Some(false), "Starting"));
        assert_eq!(Finding::roll_up(&parts[..1], "fine").status, Some(true));
    }
}
