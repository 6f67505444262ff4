//! Which of a profile's organizations the user belongs to.

use weft_crypto::Certificate;
use weft_profile::{Document, Organization};

use super::fault::Fault;
use super::nodes::is_same_name;
use super::{Credentials, KeySource, Node};
use crate::files;

/// The directories of an MSP that hold its own CAs.
const CA_DIRECTORIES: [&str; 4] =
    ["cacerts", "intermediatecerts", "tlscacerts", "tlsintermediatecerts"];

/// The organizations that have an MSP id, by name.
pub(super) struct Members<'a>(Vec<(&'a str, &'a Organization)>);

impl<'a> Members<'a> {
    pub(super) fn of(document: &'a Document) -> Result<Self, Fault> {
        let all = document.organizations.iter().filter(|(_, one)| !one.mspid.is_empty());
        let all: Vec<_> = all.map(|(name, one)| (name.as_str(), one)).collect();
        if all.is_empty() { Err(Fault::NoOrganizations) } else { Ok(Self(all)) }
    }

    /// The organization with this name or MSP id. The exact spelling goes first.
    pub(super) fn named(&self, named: &str) -> Result<&'a Organization, Fault> {
        let find = |is_same: fn(&str, &str) -> bool| {
            self.0.iter().find(|(name, one)| is_same(name, named) || is_same(&one.mspid, named))
        };
        let found = find(|one, other| one == other).or_else(|| find(is_same_name));
        let unknown =
            || Fault::UnknownOrganization { named: named.to_owned(), known: self.known() };
        found.map(|(_, one)| *one).ok_or_else(unknown)
    }

    /// The organization that lists a peer.
    pub(super) fn of_peer(&self, peer: &str) -> Option<&'a Organization> {
        self.all().find(|one| lists(one, peer))
    }

    /// The organization of `client.organization`; or else the user's, or the only candidate.
    pub(super) fn of_client(
        &self,
        named: &str,
        of_user: Option<&'a Organization>,
    ) -> Result<&'a Organization, Fault> {
        if !named.is_empty() {
            return self.named(named).or_else(|fault| of_user.ok_or(fault));
        }
        let with_peers = || only(self.all().filter(|one| !one.peers.is_empty()));
        let found = of_user.or_else(|| only(self.all())).or_else(with_peers);
        found.ok_or_else(|| Fault::UnnamedOrganization { known: self.known() })
    }

    /// A profile has no MSPs, but it has the TLS CAs of each organization's peers. They have issued the
    /// user's certificate too, or are in the user's MSP directory. Shared CAs prove nothing.
    pub(super) fn of_user(&self, user: &Credentials, peers: &[Node]) -> Option<&'a Organization> {
        let with_root = |is_users: &dyn Fn(&Certificate) -> bool| {
            only(self.all().filter(|one| {
                let own = peers.iter().filter(|peer| lists(one, &peer.name));
                own.flat_map(|peer| certificates(&peer.tls_roots)).any(|root| is_users(&root))
            }))
        };
        let certificate = Certificate::from_pem(&user.certificate).ok()?;
        with_root(&|root| certificate.verify_signed_by(root).is_ok()).or_else(|| {
            let authorities = authorities(user);
            with_root(&|root| authorities.iter().any(|ca| ca.der() == root.der()))
        })
    }

    fn all(&self) -> impl Iterator<Item = &'a Organization> {
        self.0.iter().map(|(_, one)| *one)
    }

    fn known(&self) -> String {
        self.all().map(|one| one.mspid.as_str()).collect::<Vec<_>>().join(", ")
    }
}

/// The certificates of a text; none if it is damaged.
pub(super) fn certificates(text: &str) -> Vec<Certificate> {
    Certificate::all_from_pem(text).unwrap_or_default()
}

fn lists(organization: &Organization, peer: &str) -> bool {
    organization.peers.iter().any(|name| is_same_name(name, peer))
}

fn only<T>(mut all: impl Iterator<Item = T>) -> Option<T> {
    all.next().filter(|_| all.next().is_none())
}

fn authorities(user: &Credentials) -> Vec<Certificate> {
    let KeySource::MspDirectory(msp) = &user.key else { return Vec::new() };
    let directories = CA_DIRECTORIES.iter().filter_map(|name| msp.join(name).read_dir().ok());
    let texts = directories.flatten().flatten().filter_map(|file| files::text(&file.path()).ok());
    texts.flat_map(|text| certificates(&text)).collect()
}
