//! The rules of a network whose cryptography is left to libraries.

use weft_api::{ConsensusType, CryptoSuite, LedgerNetworkSpec, NodeSpec};
use weft_settings::key_tables;

use super::checker::Checker;
use super::nodes::Level;
use crate::problem::ObjectId;

const FIELD: &str = "spec.libraryCryptography";

impl Checker {
    /// Refuses the features that only Weft's own code implements.
    pub(super) fn library_cryptography(&mut self, object: &ObjectId, spec: &LedgerNetworkSpec) {
        if !spec.library_cryptography {
            return;
        }
        if spec.crypto == CryptoSuite::Gm {
            self.problem(object, FIELD, "excludes GM, whose algorithms are Weft's own code");
        }
        if spec.ordering.consensus_type() == ConsensusType::ProofOfStake {
            let message =
                "excludes ProofOfStake, whose draw of leaders is Weft's own code: use BFT";
            self.problem(object, FIELD, message);
        }
        self.refuse_key_tables(&Level { object, field: "spec.node", spec: &spec.node });
    }

    /// Turns the tables of a group of nodes off. Its CA server and its console inherit that.
    pub(super) fn without_key_tables(&mut self, own: &Level<'_>, merged: &mut NodeSpec) {
        self.refuse_key_tables(own);
        merged.config.insert(key_tables::PATH.to_owned(), "0".to_owned());
    }

    fn refuse_key_tables(&mut self, level: &Level<'_>) {
        let config = &level.spec.config;
        if config.contains_key(key_tables::PATH) && key_tables::limit_of_group(config) > 0 {
            let field = format!("{}.config[{:?}]", level.field, key_tables::PATH);
            let message = "must be 0 or absent, because the network has libraryCryptography";
            self.problem(level.object, field, message);
        }
    }
}

#[cfg(test)]
mod tests {
    use weft_settings::key_tables;

    use crate::validate::Manifest;
    use crate::{Network, validate};

    fn check(network: &str, peers: &str) -> Result<Network, String> {
        let text = format!(
            "{{apiVersion: weft.dev/v1alpha1, kind: LedgerNetwork, metadata: {{name: a}}, spec: {{{network}}}}}
---
{{apiVersion: weft.dev/v1alpha1, kind: Organization, metadata: {{name: b}},
  spec: {{networkRef: a, mspId: B, peers: {{{peers}}}}}}}"
        );
        let found = validate(&Manifest::parse(&text).unwrap());
        found.map(|mut all| all.remove(0)).map_err(|problems| problems.to_string())
    }

    #[test]
    fn the_field_turns_the_tables_of_all_nodes_off() {
        let limits = |network| {
            let network = check(network, "").unwrap();
            let groups = [&network.ordering.node, &network.organizations[0].node];
            groups.map(|group| key_tables::limit_of_group(&group.config))
        };
        assert_eq!(limits("libraryCryptography: true"), [0, 0]);
        assert_eq!(limits(""), [256, 256]);
    }

    #[test]
    fn the_field_refuses_all_that_needs_own_code() {
        let tables = "node: {config: {limits.keyTables: '8'}}";
        let stake = "ordering: {consensus: ProofOfStake, replicas: 4}";
        for (network, peers, expected) in [
            ("crypto: GM", "", "excludes GM"),
            (stake, "", "excludes ProofOfStake"),
            (tables, "", "spec.node.config[\"limits.keyTables\"]"),
            ("", tables, "spec.peers.node.config[\"limits.keyTables\"]"),
        ] {
            check(network, peers).unwrap();
            let found = check(&format!("libraryCryptography: true, {network}"), peers);
            assert!(found.as_ref().unwrap_err().contains(expected), "{found:?}");
        }
    }
}
