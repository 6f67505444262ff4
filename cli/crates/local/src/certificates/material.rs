//! Keys and certificates of a local network, on disk.
//!
//! Roots are checked before anything is written ([`OrgMaterial::find`]), made once, and their fingerprints
//! recorded ([`OrgMaterial::keep`]); a root that is gone or altered afterwards is an error, and is never
//! replaced. Leaves follow [`pki::due`]: issued when missing, renewed
//! with the same key.

mod leaves;
pub(crate) mod next_keys;
mod places;
pub mod register;
pub(crate) mod roots;

use std::path::{Path, PathBuf};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use weft_api::{CaSpec, UserSpec};
use weft_crypto::{Certificate, Crl};
use weft_model::Certificates;
use weft_model::pki::rollover::{self, CaRef, Rollover};
use weft_model::pki::{self, CaChain, CaFault, CaSubject, Cause, Leaf, Reason, Register, RootUse};
use weft_msp::SigningIdentity;
use weft_msp::folder::{self, FolderParts, entry};
use weft_package::PackageId;
use weft_rpc::tls::TlsIdentity;
use weft_types::{MspId, Timestamp};

pub use self::places::ENCRYPTION;
use self::places::{TlsPaths, update};
use self::roots::{find_root, write_root};
use crate::directory::layout::Layout;
use crate::directory::state::State;
pub use crate::error::material::MaterialError;
use crate::files::{self, FileError};
use crate::nodes::Node;

/// A certificate that was issued: what for, and why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Issued {
    /// Node or user, and which of its certificates.
    pub subject: String,
    /// Why.
    pub reason: Reason,
}

/// An organization's two roots.
#[derive(Clone, Debug)]
pub struct OrgMaterial {
    /// Folder name of the organization.
    pub name: String,
    /// Its MSP.
    pub msp_id: MspId,
    pub(crate) certificates: Certificates,
    /// For identities, and for TLS.
    pub(crate) issuing: [CaChain; 2],
    /// The names of their folders.
    pub(crate) places: [String; 2],
    /// The other two during a roll-over.
    beside: Option<[CaChain; 2]>,
    /// The last roll-over.
    pub(crate) rollover: Option<Rollover>,
    revocation_lists: Vec<Crl>,
    /// What it has issued, as of [`OrgMaterial::settle`].
    pub(crate) register: Register,
}

impl OrgMaterial {
    /// The roots of an organization, checked before anything is written: read, or made in memory when
    /// there are none. Those that are not in the record yet have to issue what `leaves` say, as far as
    /// nodes accept it.
    ///
    /// # Errors
    /// [`MaterialError::RootGone`] and [`MaterialError::RootAltered`] for a root that was made earlier;
    /// others for one that cannot be used.
    pub fn find(
        layout: &Layout,
        state: &State,
        name: &str,
        msp_id: &MspId,
        certificates: Certificates,
        leaves: Vec<Leaf>,
        now: Timestamp,
    ) -> Result<OrgMaterial, MaterialError> {
        let (folder, last) = (layout.organization(name), state.rollovers.get(name));
        let recorded = |use_| state.cas.get(&record(name, use_));
        let (issuing, places) = match last.map(Rollover::issuing) {
            Some(refs) => (referred(&folder, refs, now)?, refs.clone().map(|one| one.place)),
            None => {
                let subject = |use_| Ok(pki::ca_name(msp_id, use_, 0).into());
                let roots = generation(&folder, 0, subject, recorded, &certificates, now)?;
                (roots, RootUse::ALL.map(|use_| use_.label_of(0)))
            }
        };
        let beside = last.and_then(Rollover::beside).map(|(refs, at)| referred(&folder, refs, at));
        let mut material = OrgMaterial {
            name: name.to_owned(),
            msp_id: msp_id.clone(),
            certificates,
            issuing,
            places,
            beside: beside.transpose()?,
            rollover: last.cloned(),
            revocation_lists: Vec::new(),
            register: Register::default(),
        };
        if RootUse::ALL.map(recorded).contains(&None) {
            material.check(&folder, leaves, now)?;
        }
        // Before the first run there is no such folder.
        let published = material
            .msp_folder(layout)
            .join(entry::CRLS)
            .exists()
            .then(|| material.msp_config(layout));
        let lists = published.transpose()?.unwrap_or_default().revocation_list;
        let lists =
            lists.iter().filter_map(|pem| Crl::from_pem(&String::from_utf8_lossy(pem)).ok());
        material.revoke(lists.collect(), &[], now)?;
        Ok(material)
    }

    /// Checks that nodes accept the MSP, and what its CAs issue.
    fn check(&self, folder: &Path, leaves: Vec<Leaf>, now: Timestamp) -> Result<(), MaterialError> {
        let cas = self.issuing.iter().zip(&self.places);
        for (use_, (ca, place)) in RootUse::ALL.into_iter().zip(cas) {
            pki::check_issuer(ca, use_, &self.msp_id, &leaves, now, &self.certificates).map_err(
                |source| MaterialError::Root { folder: folder.join(place), source: source.into() },
            )?;
        }
        pki::define_msp(&self.msp_id, &self.public_parts())
            .map(drop)
            .map_err(|fault| self.refused(fault))
    }

    fn refused(&self, fault: CaFault) -> MaterialError {
        MaterialError::Rules {
            name: self.name.clone(),
            msp_id: self.msp_id.clone(),
            source: fault.into(),
        }
    }

    /// Reads its record, and revokes what the manifest has withdrawn. `named` is `spec.ca.revoked`.
    /// Nothing is written.
    pub(crate) fn settle(
        &mut self,
        layout: &Layout,
        users: &[UserSpec],
        named: &[String],
        now: Timestamp,
    ) -> Result<(), MaterialError> {
        let parts = self.public_parts();
        self.register = register::load(layout, &self.name, users)?;
        self.register.follow(&parts.revocation_lists);
        self.register.settle(users, named, parts.cas(), now);
        let revoked = [self.register.revocations(now), pki::on_purpose(named)].concat();
        self.revoke(Vec::new(), &revoked, now).map(drop)
    }

    /// Adds to its [revocation lists](pki::revocation_lists); whether they changed.
    pub(crate) fn revoke(
        &mut self,
        lists: Vec<Crl>,
        revoked: &[(String, Cause)],
        now: Timestamp,
    ) -> Result<bool, MaterialError> {
        let cas = self.issuing.iter().chain(self.beside.iter().flatten());
        let lists = pki::revocation_lists(
            cas,
            &[self.revocation_lists.clone(), lists].concat(),
            revoked,
            now,
        );
        let lists = lists.map_err(|fault| self.refused(fault))?;
        Ok(std::mem::replace(&mut self.revocation_lists, lists) != self.revocation_lists)
    }

    /// The record of a roll-over that begins now. The next roots are the user's own, or are made.
    pub(crate) fn roll_over(
        &self,
        layout: &Layout,
        next: u32,
        spec: &CaSpec,
        leaves: Vec<Leaf>,
        now: Timestamp,
    ) -> Result<Rollover, MaterialError> {
        let folder = layout.organization(&self.name);
        let present = self.issuing[0].certificate();
        let subject = |use_| match use_ {
            RootUse::Identity => CaSubject::after(present, spec),
            RootUse::Tls => Ok(pki::ca_name(&self.msp_id, use_, next).into()),
        };
        let mut then = OrgMaterial {
            issuing: generation(&folder, next, subject, |_| None, &self.certificates, now)?,
            places: RootUse::ALL.map(|use_| use_.label_of(next)),
            beside: Some(self.issuing.clone()),
            ..self.clone()
        };
        rollover::check_overlap(&self.issuing[0], &then.issuing[0])
            .map_err(|fault| self.refused(fault))?;
        rollover::check_tls_root(&self.issuing[1], &then.issuing[1], spec).map_err(|source| {
            MaterialError::Root { folder: folder.join(&then.places[1]), source: source.into() }
        })?;
        then.revoke(Vec::new(), &[], now)?;
        then.check(&folder, leaves, now)?;
        pki::check_successor(present, then.issuing[0].certificate(), spec).map_err(|source| {
            MaterialError::Root { folder: folder.join(&then.places[0]), source: source.into() }
        })?;
        then.write_roots(layout)?;
        Ok(Rollover::begin(next, self.refs(), then.refs(), now).after(self.rollover.as_ref(), spec))
    }

    fn refs(&self) -> [CaRef; 2] {
        [0, 1].map(|at| CaRef {
            place: self.places[at].clone(),
            fingerprint: pki::fingerprint(self.issuing[at].certificate()),
        })
    }

    fn write_roots(&self, layout: &Layout) -> Result<(), MaterialError> {
        let mut roots = self.places.iter().zip(&self.issuing);
        roots.try_for_each(|(place, root)| {
            write_root(&layout.organization(&self.name).join(place), root)
        })
    }

    /// Writes the roots that are new, and records all. Writes the MSP without keys to
    /// `ORGANIZATION/msp`, for others to trust.
    ///
    /// # Errors
    /// [`MaterialError`] where files cannot be written.
    pub fn keep(&self, layout: &Layout, state: &mut State) -> Result<(), MaterialError> {
        self.write_roots(layout)?;
        for (use_, root) in RootUse::ALL.into_iter().zip(self.refs()) {
            state.cas.insert(record(&self.name, use_), root.fingerprint);
        }
        self.write_tls_roots(&layout.tls_roots(&self.name))?;
        self.write_msp(&self.msp_folder(layout))
    }

    /// Folder of the MSP without keys.
    pub fn msp_folder(&self, layout: &Layout) -> PathBuf {
        layout.root().join(&self.name).join("msp")
    }

    /// The MSP without keys, as a channel's config holds it.
    ///
    /// # Errors
    /// [`MaterialError`] when the MSP folder cannot be read.
    pub fn msp_config(
        &self,
        layout: &Layout,
    ) -> Result<weft_protos::msp::FabricMspConfig, MaterialError> {
        let folder = self.msp_folder(layout);
        weft_msp_folder::load_definition(&folder, &self.msp_id)
            .map_err(|source| MaterialError::Msp { folder, source })
    }

    /// A node's certificates: issues what is due and returns what was issued.
    ///
    /// # Errors
    /// [`MaterialError`] names the certificate or file.
    pub fn ensure_node(&self, node: &Node, now: Timestamp) -> Result<Vec<Issued>, MaterialError> {
        let paths = TlsPaths { cert: node.tls_cert(), key: node.tls_key(), root: node.tls_root() };
        self.ensure_holder(&node.folder, &node.leaves(), &paths, now)
    }

    /// A user's certificates: issues what is due and returns what was issued. A user who was revoked
    /// on purpose gets none.
    ///
    /// # Errors
    /// [`MaterialError`] names the certificate or file.
    pub fn ensure_user(
        &self,
        layout: &Layout,
        user: &UserSpec,
        now: Timestamp,
    ) -> Result<Vec<Issued>, MaterialError> {
        if self.register.barred(&user.name).is_some() {
            return Ok(Vec::new());
        }
        let folder = layout.user(&self.name, &user.name);
        let leaves = pki::leaves_of(user, &self.name);
        self.ensure_holder(&folder, &leaves, &TlsPaths::client(&folder), now)
    }

    fn ensure_holder(
        &self,
        folder: &Path,
        leaves @ [identity, tls]: &[Leaf; 2],
        paths: &TlsPaths,
        now: Timestamp,
    ) -> Result<Vec<Issued>, MaterialError> {
        let msp = folder.join("msp");
        let (cert, key) = (msp.join("signcerts/cert.pem"), msp.join("keystore/key.pem"));
        let signing = self.ensure_leaf(identity, &cert, &key, now)?;
        // A folder from elsewhere stays as it is for as long as the MSP does.
        if signing.is_some()
            || self.rollover.is_some()
            || !self.revocation_lists.is_empty()
            || !msp.join(entry::CA_CERTS).exists()
        {
            self.write_msp(&msp)?;
        }
        let mut issued =
            Vec::from_iter(signing.into_iter().chain(self.ensure_tls(tls, paths, now)?));
        if let Some(leaf) = pki::encryption_leaf(leaves, &self.certificates) {
            let [cert, key] = ENCRYPTION.map(|path| folder.join(path));
            issued.extend(self.ensure_leaf(&leaf, &cert, &key, now)?);
        }
        Ok(issued)
    }

    fn ensure_tls(
        &self,
        tls: &Leaf,
        paths: &TlsPaths,
        now: Timestamp,
    ) -> Result<Option<Issued>, MaterialError> {
        let issued = self.ensure_leaf(tls, &paths.cert, &paths.key, now)?;
        if issued.is_some() || self.rollover.is_some() || !paths.root.exists() {
            self.write_tls_roots(&paths.root)?;
        }
        Ok(issued)
    }

    /// The certificate of a contract that registers with the organization's peers: issues it when
    /// it is due. The same is written in base64 beside the PEM files, as the contract libraries for
    /// Node and Java want them.
    ///
    /// # Errors
    /// [`MaterialError`] names the certificate or file.
    pub fn ensure_contract(
        &self,
        folder: &Path,
        chaincode: &str,
        package: &PackageId,
        now: Timestamp,
    ) -> Result<Option<Issued>, MaterialError> {
        let leaf = pki::contract_leaf(chaincode, package, &self.name);
        let paths = TlsPaths::contract(folder);
        let issued = self.ensure_tls(&leaf, &paths, now)?;
        for path in [&paths.cert, &paths.key] {
            let Some(pem) = files::read(path)? else { continue };
            let wrapped = STANDARD.encode(pem);
            let mut name = path.clone().into_os_string();
            name.push(".base64");
            update(Path::new(&name), &wrapped)?;
        }
        Ok(issued)
    }

    /// The certificates and lists of the MSP.
    pub(crate) fn public_parts(&self) -> FolderParts {
        let of = |[identity, tls]: &[CaChain; 2]| pki::msp_parts(identity, tls);
        let parts = self.beside.iter().map(of).fold(of(&self.issuing), rollover::overlapping);
        FolderParts { revocation_lists: self.revocation_lists.clone(), ..parts }
    }

    fn write_tls_roots(&self, path: &Path) -> Result<(), FileError> {
        update(
            path,
            &self.public_parts().tls_roots.iter().map(Certificate::pem).collect::<String>(),
        )
    }

    /// Writes the public part of an MSP folder. After a roll-over it has no other CAs and lists.
    fn write_msp(&self, folder: &Path) -> Result<(), MaterialError> {
        let all = folder::layout(&self.public_parts()).map_err(MaterialError::key(folder))?;
        all.iter().try_for_each(|file| update(&folder.join(&file.path), &file.contents))?;
        let lists = [
            entry::CA_CERTS,
            entry::INTERMEDIATE_CERTS,
            entry::TLS_CA_CERTS,
            entry::TLS_INTERMEDIATE_CERTS,
            entry::CRLS,
        ];
        let found =
            lists.iter().filter_map(|list| folder.join(list).read_dir().ok()).flatten().flatten();
        for path in found.map(|entry| entry.path()).filter(|_| self.rollover.is_some()) {
            if !all.iter().any(|file| path.ends_with(&file.path)) {
                std::fs::remove_file(&path).map_err(|source| FileError {
                    action: "delete",
                    path,
                    source,
                })?;
            }
        }
        Ok(())
    }
}

/// The two roots of a generation: read, or made in memory where there is none.
fn generation<'a>(
    folder: &Path,
    generation: u32,
    subject: impl Fn(RootUse) -> Result<CaSubject, CaFault>,
    recorded: impl Fn(RootUse) -> Option<&'a String>,
    certificates: &Certificates,
    now: Timestamp,
) -> Result<[CaChain; 2], MaterialError> {
    let [identity, tls] = RootUse::ALL.map(|use_| {
        let folder = folder.join(use_.label_of(generation));
        match find_root(&folder, recorded(use_), now)? {
            Some(root) => pki::check_suite(root.iter(), use_.suite(certificates))
                .map(|()| root)
                .map_err(|source| MaterialError::Root { folder, source: source.into() }),
            None => match subject(use_) {
                Ok(subject) => pki::make_root(subject, use_, now, certificates)
                    .map_err(|source| MaterialError::Make { folder, source }),
                Err(source) => Err(MaterialError::Root { folder, source: source.into() }),
            },
        }
    });
    Ok([identity?, tls?])
}

/// The two roots that a roll-over's record names.
fn referred(
    folder: &Path,
    refs: &[CaRef; 2],
    at: Timestamp,
) -> Result<[CaChain; 2], MaterialError> {
    let [identity, tls] = refs.each_ref().map(|CaRef { place, fingerprint }| {
        let folder = folder.join(place);
        find_root(&folder, Some(fingerprint), at)?.ok_or(MaterialError::RootGone { folder })
    });
    Ok([identity?, tls?])
}

/// The first certificate of a file, or `None` when there is no such file.
fn read_certificate(path: &Path) -> Result<Option<Certificate>, MaterialError> {
    let Some(pem) = files::read_text(path)? else { return Ok(None) };
    Certificate::from_pem(&pem)
        .map(Some)
        .map_err(|source| MaterialError::Certificate { path: path.to_owned(), source })
}

/// A user's or node's identity, read back to be used.
///
/// # Errors
/// [`MaterialError`] when certificate or key is missing or cannot be used.
pub fn load_signer(folder: &Path, msp_id: &MspId) -> Result<SigningIdentity, MaterialError> {
    let folder = folder.join("msp");
    weft_msp_folder::load_signing_identity(&folder, msp_id)
        .map_err(|source| MaterialError::Msp { folder: folder.clone(), source })
}

/// A user's TLS certificate and key, read back to be used.
///
/// # Errors
/// [`MaterialError`] when certificate or key is missing or cannot be used.
pub fn load_client_tls(folder: &Path) -> Result<TlsIdentity, MaterialError> {
    let paths = TlsPaths::client(folder);
    TlsIdentity::load(&paths.cert, &paths.key)
        .map_err(|source| MaterialError::Tls { subject: folder.display().to_string(), source })
}

/// A node's certificate as a channel's config has it, PEM: without those above it, which follow in the
/// file for connections. Empty when there is none.
///
/// # Errors
/// [`MaterialError`] when it cannot be read.
pub fn pinned_certificate(path: &Path) -> Result<Bytes, MaterialError> {
    let pem = read_certificate(path)?.map(|certificate| certificate.pem());
    Ok(pem.unwrap_or_default().into())
}

/// The certificates of a user or node that are in its folder.
///
/// # Errors
/// [`MaterialError`] when one that is there cannot be read.
pub fn certificates(folder: &Path) -> Result<Vec<Certificate>, MaterialError> {
    let paths = ["msp/signcerts/cert.pem", "tls/server.crt", "tls/client.crt"];
    let mut found = Vec::new();
    for path in paths {
        if let Some(pem) = files::read_text(&folder.join(path))? {
            found.extend(Certificate::from_pem(&pem).ok());
        }
    }
    Ok(found)
}

/// The roots of an organization's TLS certificates, read back to be used.
///
/// # Errors
/// [`MaterialError`] when it is missing or cannot be read.
pub fn load_tls_roots(
    layout: &Layout,
    organization: &str,
) -> Result<Vec<Certificate>, MaterialError> {
    let path = layout.tls_roots(organization);
    let pem = std::fs::read_to_string(&path).map_err(|source| FileError {
        action: "read",
        path: path.clone(),
        source,
    })?;
    Certificate::all_from_pem(&pem).map_err(|source| MaterialError::Certificate { path, source })
}

/// The name under which the fingerprint of a root is recorded.
pub(crate) fn record(organization: &str, use_: RootUse) -> String {
    format!("{organization}/{}", use_.label())
}

#[cfg(test)]
#[path = "material_tests.rs"]
mod tests;
