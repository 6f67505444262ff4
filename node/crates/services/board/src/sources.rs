//! The orderers of a later config than a node's, as its administrator names them.
//!
//! The orderers of the node's own config may have left the channel, or changed their CAs. A suggestion
//! only says where else to ask: blocks are verified as always.

use weft_config::Endpoint;
use weft_config::endpoint::EndpointError;
use weft_protos::board;
use weft_rpc::tls::{CertificateDer, RootSet, certificates_from_pem};
use weft_types::MspId;

/// The most organizations that are asked.
const MAX_ORGANIZATIONS: usize = 256;
/// The most addresses, and the most CAs, of one organization. It lists them with its own signature, so
/// a longer list is cut: a refusal would hide the other organizations too.
const MAX_PER_ORGANIZATION: usize = 32;

/// The orderers of a config.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Suggestion {
    /// The sequence of that config. A node that has reached it knows better.
    pub sequence: u64,
    /// Its orderers.
    pub orderers: Vec<SuggestedOrderer>,
}

/// An orderer that should have the channel's blocks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SuggestedOrderer {
    /// `host:port`.
    pub address: String,
    /// Its organization.
    pub owner: MspId,
    /// The TLS CAs of that organization.
    pub roots: Vec<CertificateDer<'static>>,
}

impl Suggestion {
    /// Reads a request's sources. CAs that TLS cannot use are left out, and so is an organization
    /// without a valid MSP id.
    pub(crate) fn read(sources: &board::Sources) -> Result<Self, EndpointError> {
        let mut orderers = Vec::new();
        for organization in sources.organizations.iter().take(MAX_ORGANIZATIONS) {
            let Ok(owner) = MspId::new(&organization.msp_id) else { continue };
            let roots = roots_of(organization);
            for address in organization.endpoints.iter().take(MAX_PER_ORGANIZATION) {
                let address = address.parse::<Endpoint>()?.to_string();
                orderers.push(SuggestedOrderer {
                    address,
                    owner: owner.clone(),
                    roots: roots.clone(),
                });
            }
        }
        Ok(Self { sequence: sources.sequence, orderers })
    }
}

fn roots_of(organization: &board::Source) -> Vec<CertificateDer<'static>> {
    let pems = organization.tls_roots.iter();
    let roots = pems.flat_map(|pem| certificates_from_pem(pem, "the sources").unwrap_or_default());
    roots.filter(RootSet::is_usable).take(MAX_PER_ORGANIZATION).collect()
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use weft_testkit::Org;

    use super::*;

    fn sources(organizations: Vec<board::Source>) -> board::Sources {
        board::Sources { sequence: 7, organizations }
    }

    #[test]
    fn one_organizations_lists_do_not_hide_the_others() {
        let ca = Org::new("OrdererMSP").tls_ca.certificate().clone();
        let no_certificate = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        let flooding = board::Source {
            msp_id: "FloodMSP".to_owned(),
            endpoints: (1..=1000).map(|port| format!("127.0.0.1:{port}")).collect(),
            tls_roots: vec![Bytes::from_static(b"no PEM"), no_certificate.into()],
        };
        let honest = board::Source {
            msp_id: "OrdererMSP".to_owned(),
            endpoints: vec!["localhost:7050".to_owned()],
            tls_roots: vec![ca.pem().into()],
        };
        let read = Suggestion::read(&sources(vec![flooding, honest])).unwrap();
        assert_eq!((read.sequence, read.orderers.len()), (7, MAX_PER_ORGANIZATION + 1));
        assert!(read.orderers[0].roots.is_empty());
        let roots = vec![CertificateDer::from(ca.der().to_vec())];
        let owner = MspId::new("OrdererMSP").unwrap();
        let expected = SuggestedOrderer { address: "localhost:7050".to_owned(), owner, roots };
        assert_eq!(read.orderers.last(), Some(&expected));
    }

    #[test]
    fn an_address_needs_a_port() {
        let source = board::Source {
            msp_id: "OrdererMSP".to_owned(),
            endpoints: vec!["localhost".to_owned()],
            tls_roots: Vec::new(),
        };
        let error = Suggestion::read(&sources(vec![source])).unwrap_err();
        assert_eq!(error.text, "localhost");
    }
}
