//! The messages of nodes that state no cause: Fabric's (`internal/pkg/gateway`, `core/endorser`,
//! `core/chaincode`, `core/scc`, `orderer/common`), and Weft's up to 0.2.0. Nothing else reads them.

use super::Cause;

/// Parts of messages. The first that matches counts, so a part that precedes a contract's or a
/// definition's own words stands before those that such words could imitate.
const PARTS: [(Cause, &[&str]); 16] = [
    (Cause::UnknownTransaction, &["no such transaction ID ["]),
    (
        Cause::UnknownFunction,
        &["Unmapped policy for ", "no policy is defined for resource ", "Requested function "],
    ),
    (
        Cause::Lacking,
        &[
            "bootstrapped from a snapshot",
            "is not on this peer, which",
            "is archived, and storage.archive is not set",
            "failed to read archived block",
            "keeps no Merkle trees",
            "this peer lacks",
            "for this query is still being built",
            "matching public hash version is not available",
        ],
    ),
    (Cause::AlreadyInstalled, &["chaincode already successfully installed"]),
    (
        Cause::Contract,
        &[
            "chaincode response ",
            "transaction returned with failure",
            "failed to invoke backing implementation",
        ],
    ),
    (Cause::Mismatch, &["ProposalResponsePayloads do not match"]),
    (Cause::NotInitialized, &["must call as init first"]),
    (Cause::AlreadyInitialized, &["is already initialized but called as init"]),
    (
        Cause::Denied,
        &["access denied", "identity expired", "ailed evaluating policy", "failed ACL check"],
    ),
    (
        Cause::Invalid,
        &[
            "error validating proposal",
            "No metadata was found for chaincode",
            "called as init",
            "larger than the limit",
            "calls are nested more than",
            "doesn't exist in collection config",
            "endorsement policy cannot be satisfied",
            "not in the distribution policy",
        ],
    ),
    (Cause::NotInstalled, &["has been successfully defined", "no peers available to evaluate"]),
    (Cause::ContractEnded, &["chaincode stream terminated"]),
    (Cause::Unavailable, &["error in simulation: ", "failed to endorse: "]),
    (Cause::Collision, &["the transaction collides with another one"]),
    (Cause::AlreadySubmitted, &["failed to submit request: request already exists"]),
    (Cause::UnknownChannel, &["channel does not exist"]),
];

pub(super) fn cause_of(message: &str) -> Option<Cause> {
    let names_channel = message.starts_with("channel \"") && message.ends_with("\" does not exist");
    let listed = PARTS.iter().find(|(_, parts)| parts.iter().any(|part| message.contains(part)));
    listed.map(|(cause, _)| *cause).or(names_channel.then_some(Cause::UnknownChannel))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_messages_have_their_causes() {
        let simulation = "error in simulation: failed to execute transaction 1f";
        let backing = "failed to invoke backing implementation of 'CheckCommitReadiness'";
        for (message, cause) in [
            (format!("{simulation}: could not launch chaincode a:2e"), Cause::Unavailable),
            (format!("{simulation}: chaincode stream terminated"), Cause::ContractEnded),
            (format!("{simulation}: must call as init first"), Cause::NotInitialized),
            (format!("{backing}: invalid name 'access denied'"), Cause::Contract),
            ("chaincode response 500, access denied".to_owned(), Cause::Contract),
            (
                "access denied for [A][b]: [Unmapped policy for A]".to_owned(),
                Cause::UnknownFunction,
            ),
            ("access denied for [A][b]: [policy not satisfied]".to_owned(), Cause::Denied),
            ("channel \"supply\" does not exist".to_owned(), Cause::UnknownChannel),
        ] {
            assert_eq!(cause_of(&message), Some(cause), "{message}");
        }
        assert_eq!(cause_of("no peer combination can satisfy the endorsement policy"), None);
    }
}
