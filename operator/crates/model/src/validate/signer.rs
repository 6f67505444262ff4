//! The rules of a signer, which keeps keys in Vault or in hardware.

use weft_api::{ConsensusType, CryptoSuite, OrderingSpec, OrganizationSpec, SignerSpec, UserRole};
use weft_settings::SignerVault;

use super::checker::Checker;
use crate::problem::ObjectId;

impl Checker {
    /// `field` is the signer's.
    pub(super) fn signer(
        &mut self,
        object: &ObjectId,
        field: &str,
        spec: &SignerSpec,
        crypto: CryptoSuite,
    ) {
        if spec.vault.is_some() == spec.pkcs11.is_some() {
            self.problem(object, field, "needs either vault or pkcs11");
        }
        if spec.vault.as_ref().is_some_and(|vault| !SignerVault::is_protected(&vault.address)) {
            self.problem(object, format!("{field}.vault.address"), SignerVault::UNPROTECTED);
        }
        if crypto == CryptoSuite::Gm {
            let message = "needs a network of P256, because Vault and PKCS#11 have no SM2";
            self.problem(object, field, message);
        }
    }

    pub(super) fn orderers_at_signer(&mut self, object: &ObjectId, spec: &OrderingSpec) {
        if spec.ca.signer.is_some() && spec.consensus_type() == ConsensusType::ProofOfStake {
            let message =
                "excludes ProofOfStake, because Vault and PKCS#11 cannot draw its leaders: use BFT";
            self.problem(object, "spec.ordering.ca.signer", message);
        }
    }

    pub(super) fn users_at_signer(&mut self, object: &ObjectId, spec: &OrganizationSpec) {
        if spec.ca.signer.is_none() {
            return;
        }
        for (index, user) in spec.users.iter().enumerate() {
            if user.role == UserRole::Admin && !user.bindings.is_empty() {
                let message = "an administrator's key cannot leave ca.signer: give the application a user with the role Client";
                self.problem(object, format!("spec.users[{index}].bindings"), message);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::validate;
    use crate::validate::Manifest;

    const VAULT: &str = "vault: {address: 'https://vault:8200', tokenSecretRef: {name: a}}";

    fn check(network: &str, organization: &str) -> Result<(), String> {
        let text = format!(
            "{{apiVersion: weft.dev/v1alpha1, kind: LedgerNetwork, metadata: {{name: a}}, spec: {{{network}}}}}
---
{{apiVersion: weft.dev/v1alpha1, kind: Organization, metadata: {{name: b}},
  spec: {{networkRef: a, mspId: B, {organization}}}}}"
        );
        let found = validate(&Manifest::parse(&text).unwrap());
        found.map(drop).map_err(|problems| problems.to_string())
    }

    #[test]
    fn what_a_signer_cannot_do_is_refused() {
        let signer = format!("ca: {{signer: {{{VAULT}}}}}");
        check(&format!("ordering: {{{signer}}}"), &signer).unwrap();
        check("", &signer.replace("https://vault", "http://127.0.0.1")).unwrap();
        let stake = format!("ordering: {{consensus: ProofOfStake, replicas: 4, {signer}}}");
        let bound = "users: [{name: ada, role: Admin, bindings: [{name: c, channel: d}]}]";
        for (network, organization, expected) in [
            ("", "ca: {signer: {}}".to_owned(), "needs either vault or pkcs11"),
            ("", signer.replace("https", "http"), "must begin with https://"),
            ("crypto: GM", signer.clone(), "needs a network of P256"),
            (&stake, String::new(), "excludes ProofOfStake"),
            ("", format!("{signer}, {bound}"), "spec.users[0].bindings"),
        ] {
            let found = check(network, &organization);
            assert!(found.as_ref().unwrap_err().contains(expected), "{found:?}");
        }
    }
}
