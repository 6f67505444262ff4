//! One certificate with its key: when it is issued, and whether the key stays.

use std::path::Path;

use weft_crypto::{Certificate, LeafUsage, PrivateKey};
use weft_model::pki::{self, CaChain, Fresh, IssueError, Leaf, Reason, Role, RootUse};
use weft_types::Timestamp;

use super::places::update;
use super::{Issued, MaterialError, OrgMaterial, read_certificate};
use crate::files::{self, FileError};

/// The file beside a key for encryption that has its predecessors.
const EARLIER_KEYS: &str = "earlier.pem";

impl OrgMaterial {
    /// Issues a certificate when it is due; the key that is there is kept, unless it is revoked. A
    /// certificate that was issued elsewhere is kept too, whatever it says, until it is revoked or its
    /// CA goes.
    pub(super) fn ensure_leaf(
        &self,
        leaf: &Leaf,
        cert: &Path,
        path: &Path,
        now: Timestamp,
    ) -> Result<Option<Issued>, MaterialError> {
        let (mut ca, beside) = self.cas_of(leaf);
        let subject = match leaf.usage {
            LeafUsage::Identity => leaf.common_name.clone(),
            LeafUsage::Encryption => format!("{} (encryption)", leaf.common_name),
            LeafUsage::Tls => format!("{} (TLS)", leaf.common_name),
        };
        let found = read_certificate(cert)?;
        let is_listed = |one: &Certificate| pki::is_revoked(&self.revocation_lists, one);
        if found.as_ref().is_some_and(|found| !self.is_ours(found, leaf, ca) && !is_listed(found)) {
            return Ok(None);
        }
        let key = path.exists().then(|| weft_keystore::open(path));
        let key = key.transpose().map_err(MaterialError::key(path))?;
        let current = pki::usable(found, key.as_ref());
        let is_revoked = current.as_ref().is_some_and(is_listed);
        let keeps_key =
            !current.as_ref().is_some_and(|one| pki::is_key_revoked(&self.revocation_lists, one));
        // A key in a token is in no copy of the directory.
        let mut has_leaked = key.as_ref().is_some_and(|key| !is_held(key))
            && self.has_leaked(leaf, current.as_ref());
        // Channels pin an orderer's keys, so it stays with the old CAs until its turn.
        let is_pinned = leaf.role == Role::Orderer && leaf.usage != LeafUsage::Encryption;
        if let Some(old) =
            beside.filter(|old| current.as_ref().is_some_and(|one| is_from(one, old)))
            && has_leaked
            && is_pinned
        {
            (ca, has_leaked) = (old, false);
        }
        let (reason, key) =
            match pki::due(leaf, current.as_ref(), ca.certificate(), now, &self.certificates) {
                _ if has_leaked => (Reason::Leaked, None),
                _ if is_revoked && keeps_key => (Reason::Revoked, key),
                // A key in a token is for its owner to replace.
                _ if is_revoked && key.as_ref().is_some_and(is_held) => return Ok(None),
                _ if is_revoked => (Reason::Revoked, None),
                Some(reason) => (reason, key),
                None => return Ok(None),
            };
        let is_new = key.is_none();
        let failed = |source: IssueError| MaterialError::Issue {
            subject: subject.clone(),
            key: path.to_owned(),
            source,
        };
        let Fresh { certificate, key, reason } =
            pki::issue(leaf, key, ca.issuer(), reason, now, &self.certificates).map_err(failed)?;
        if let Some(old) = current.filter(|_| leaf.usage == LeafUsage::Tls) {
            ca.check_tls_successor(&old, &certificate, now)
                .map_err(|fault| failed(IssueError::Refused(fault.into())))?;
        }
        if is_new && leaf.usage == LeafUsage::Encryption {
            keep_earlier(path)?;
        }
        if is_new {
            files::write(path, key.to_pkcs8_pem().map_err(MaterialError::key(path))?.as_bytes())?;
        }
        // Connections show those between it and the root as well.
        let above = ca.below_root().filter(|_| leaf.usage == LeafUsage::Tls).map(Certificate::pem);
        update(cert, &(certificate.pem() + &above.collect::<String>()))?;
        Ok(Some(Issued { subject, reason }))
    }

    fn is_ours(&self, found: &Certificate, leaf: &Leaf, ca: &CaChain) -> bool {
        match found.subject_cn() == Some(leaf.common_name.as_str()) {
            true => is_from(found, ca) || self.rollover.is_some(),
            false => self.beside.iter().flatten().any(|ca| is_from(found, ca)),
        }
    }

    /// The CA that issues it, and the other one of that use during a roll-over.
    fn cas_of(&self, leaf: &Leaf) -> (&CaChain, Option<&CaChain>) {
        let at = usize::from(leaf.root() == RootUse::Tls);
        (&self.issuing[at], self.beside.as_ref().map(|pair| &pair[at]))
    }

    /// As [`pki::rollover::Rollover::has_leaked`].
    pub(super) fn has_leaked(&self, leaf: &Leaf, found: Option<&Certificate>) -> bool {
        let (issuing, beside) = self.cas_of(leaf);
        let beside = beside.map(CaChain::certificate);
        self.rollover
            .as_ref()
            .is_some_and(|last| last.has_leaked(found, issuing.certificate(), beside))
    }
}

fn is_from(certificate: &Certificate, ca: &CaChain) -> bool {
    certificate.verify_signed_by(ca.certificate()).is_ok()
}

fn is_held(key: &PrivateKey) -> bool {
    key.to_pkcs8_der().is_err()
}

/// Without its key, what was encrypted for the holder would be lost.
fn keep_earlier(key: &Path) -> Result<(), FileError> {
    let Some(present) = files::read(key)? else { return Ok(()) };
    let all = key.with_file_name(EARLIER_KEYS);
    files::write(&all, &[files::read(&all)?.unwrap_or_default(), present].concat())
}
