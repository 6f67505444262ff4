//! The certificates of an organization that are not in its record.

use std::fmt;

use weft_crypto::{Certificate, Crl};
use weft_model::pki::is_revoked;
use weft_model::text::report;

use crate::answer::CommandError;

/// What an MSP says about certificates that sign.
pub struct Trust {
    /// Its identity CAs.
    pub cas: Vec<Certificate>,
    /// Its revocation lists.
    pub lists: Vec<Crl>,
}

impl Trust {
    /// A CA server's certificates that can sign. A TLS CA's cannot, nor can a retired CA's.
    pub fn accepted(&self, mut enrolled: Vec<Certificate>) -> Vec<Certificate> {
        enrolled.retain(|one| {
            let is_trusted = || self.cas.iter().any(|ca| one.verify_signed_by(ca).is_ok());
            !one.is_ca() && !is_revoked(&self.lists, one) && is_trusted()
        });
        enrolled
    }
}

/// A source of certificates that nobody can be asked about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Gap {
    /// Weft did not make the identity CA.
    ForeignCa,
    /// The spec had a CA server once.
    RemovedServer,
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Gap::ForeignCa => {
                "the organization's CA comes from elsewhere: Weft cannot know the certificates that \
                 were issued there, so it neither lists them nor revokes them by a user's name"
            }
            Gap::RemovedServer => {
                "the organization had a CA server: the certificates that it issued may still sign, and \
                 are neither listed nor revoked by a user's name until spec.ca.server is set again"
            }
        })
    }
}

/// The failure of `identity list` without the CA server's answer.
pub fn unlisted(error: &CommandError) -> CommandError {
    format!(
        "the list would lack those who enrolled at the CA server, which cannot be asked: {}",
        report(&**error)
    )
    .into()
}

/// The failure of `identity revoke` without the CA server's answer.
pub fn unrevoked(user: &str, error: &CommandError) -> CommandError {
    format!(
        "certificates that {user} enrolled at the CA server may still sign, so run this command \
         again when the server takes the revocation: {}",
        report(&**error)
    )
    .into()
}

#[cfg(test)]
mod tests {
    use weft_msp::NodeRole;
    use weft_testkit::Network;

    use super::*;

    #[test]
    fn a_certificate_of_a_ca_that_left_the_msp_does_not_sign() {
        let network = Network::new(2, 1);
        let [own, other] = [0, 1]
            .map(|at| network.orgs[at].identity("ada", NodeRole::Client).certificate().clone());
        let ca = network.orgs[0].ca.certificate().clone();
        let trust = Trust { cas: vec![ca.clone()], lists: Vec::new() };
        assert_eq!(trust.accepted(vec![other, own.clone(), ca]), [own]);
    }
}
