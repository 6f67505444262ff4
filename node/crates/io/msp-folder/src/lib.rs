//! Reads the directory of an MSP, and a signing identity with it. [`weft_msp::folder`] interprets
//! the entries.
//!
//! A file may hold several PEM blocks, text around them and either kind of line end; hidden files
//! and directories are skipped, so that a mounted Kubernetes secret reads like a plain directory.
//!
//! Fabric passes over some faults, such as a file without a usable block. A node [does so
//! too](load_for_node), and warns. Whatever may write the MSP into a channel refuses them.

use std::{
    cell::RefCell,
    fs, io,
    path::{Component, Path, PathBuf},
};

use bytes::Bytes;
use weft_crypto::{Certificate, CertificateError, pem};
use weft_keystore::KeystoreError;
use weft_msp::{
    SigningIdentity, SigningIdentityError,
    folder::{ConfigText, DefinitionError, FolderPems, entry, parse_config},
};
use weft_protos::msp::FabricMspConfig;
use weft_types::MspId;
use zeroize::Zeroizing;

/// The largest file that is read, in octets. Certificates and keys have a few thousand; a
/// revocation list can grow.
const MAX_FILE: u64 = 16 * 1024 * 1024;

/// An MSP directory cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum FolderError {
    /// A file or directory cannot be read.
    #[error("failed to read {}", path.display())]
    Read {
        /// Which one.
        path: PathBuf,
        /// The operating system's error.
        #[source]
        source: io::Error,
    },
    /// A file is too large for a certificate, key or list.
    #[error("failed to read {}: {size} octets are more than {MAX_FILE}", path.display())]
    TooLarge {
        /// Which one.
        path: PathBuf,
        /// Its size.
        size: u64,
    },
    /// A file holds no block of the kind that belongs into its directory.
    #[error("failed to read {}: no PEM block {label:?}", path.display())]
    NoBlock {
        /// Which one.
        path: PathBuf,
        /// The label of such a block.
        label: &'static str,
    },
    /// A file is not PEM.
    #[error("failed to read {}", path.display())]
    Pem {
        /// Which one.
        path: PathBuf,
        /// The cause.
        #[source]
        source: pem::PemError,
    },
    /// A certificate cannot be read.
    #[error("failed to read {}", path.display())]
    Certificate {
        /// Its file.
        path: PathBuf,
        /// The cause.
        #[source]
        source: CertificateError,
    },
    /// A directory that must hold something holds nothing.
    #[error("failed to load an MSP: {} holds no {what}", path.display())]
    Nothing {
        /// The directory.
        path: PathBuf,
        /// The expected contents.
        what: &'static str,
    },
    /// There is more than one certificate to sign as.
    #[error("failed to load a signing identity: {} holds {count} certificates", path.display())]
    SeveralSigners {
        /// The directory.
        path: PathBuf,
        /// How many there are.
        count: usize,
    },
    /// None of the private keys belongs to the certificate.
    #[error("failed to load a signing identity: {} holds no private key of {subject:?}{}", path.display(), listed(skipped))]
    NoKey {
        /// The directory.
        path: PathBuf,
        /// The certificate's subject.
        subject: String,
        /// The files that were tried, and why each one was refused.
        skipped: Vec<(PathBuf, KeyProblem)>,
    },
    /// The certificate cannot sign with any key.
    #[error("failed to use the certificate in {}", path.display())]
    Signer {
        /// The directory.
        path: PathBuf,
        /// The cause.
        #[source]
        source: SigningIdentityError,
    },
    /// `config.yaml` cannot be read.
    #[error("failed to read {}", path.display())]
    Config {
        /// The file.
        path: PathBuf,
        /// The cause.
        #[source]
        source: DefinitionError,
    },
    /// `config.yaml` names a file outside the directory.
    #[error("failed to read {}: {certificate:?} is not a file within the directory", path.display())]
    Outside {
        /// The configuration file.
        path: PathBuf,
        /// The name in it.
        certificate: String,
    },
}

/// Why a file of the keystore does not hold the certificate's key.
#[derive(Debug, thiserror::Error)]
pub enum KeyProblem {
    /// It is the key of another certificate.
    #[error("the key of another certificate")]
    Other,
    /// The file neither holds nor names a usable key.
    #[error("{}", weft_base::report(.0))]
    Unreadable(KeystoreError),
}

fn listed(skipped: &[(PathBuf, KeyProblem)]) -> String {
    let one = |(path, problem): &(PathBuf, KeyProblem)| format!("; {}: {problem}", path.display());
    skipped.iter().map(one).collect()
}

/// A node's MSP directory.
pub struct NodeFolder {
    /// All that is needed to validate identities.
    pub definition: FabricMspConfig,
    /// The identity to sign as.
    pub identity: SigningIdentity,
    /// The faults that were passed over.
    pub warnings: Vec<FolderError>,
}

/// Reads the MSP in `dir` together with the identity to sign as. The definition does not contain
/// the signing identity, so that a channel's configuration can include it unchanged.
///
/// # Errors
/// [`FolderError`] naming the file or directory that cannot be used.
pub fn load(dir: &Path, msp_id: &MspId) -> Result<(FabricMspConfig, SigningIdentity), FolderError> {
    Ok((load_definition(dir, msp_id)?, load_signing_identity(dir, msp_id)?))
}

/// The same as Fabric's nodes read it (`msp/configbuilder.go`): a file that cannot be used is left
/// out, the first of several certificates signs, a role whose certificate is missing is tied to no
/// CA, and `config.yaml` may name files outside the directory.
///
/// # Errors
/// [`FolderError`] for any other fault, and unlike in Fabric for a file in `crls`.
pub fn load_for_node(dir: &Path, msp_id: &MspId) -> Result<NodeFolder, FolderError> {
    let reader = Reader { dir, warnings: Some(RefCell::default()) };
    let definition = reader.definition(msp_id)?;
    let identity = reader.signing_identity(msp_id)?;
    Ok(NodeFolder { definition, identity, warnings: reader.warnings.unwrap_or_default().take() })
}

/// The certificate that [`load_for_node`] signs with. It opens no key.
///
/// # Errors
/// [`FolderError`] naming the file or directory that cannot be used.
pub fn load_node_certificate(dir: &Path) -> Result<Certificate, FolderError> {
    Reader { dir, warnings: Some(RefCell::default()) }.signing_certificate()
}

/// Reads the MSP in `dir`: all that is needed to validate identities.
///
/// # Errors
/// [`FolderError`] naming the file or directory that cannot be used.
pub fn load_definition(dir: &Path, msp_id: &MspId) -> Result<FabricMspConfig, FolderError> {
    Reader { dir, warnings: None }.definition(msp_id)
}

/// Reads the certificate in `signcerts` and the private key in `keystore` that belongs to it.
///
/// # Errors
/// [`FolderError`] naming the file or directory that cannot be used.
pub fn load_signing_identity(dir: &Path, msp_id: &MspId) -> Result<SigningIdentity, FolderError> {
    Reader { dir, warnings: None }.signing_identity(msp_id)
}

struct Reader<'a> {
    dir: &'a Path,
    /// The faults that Fabric passes over; `None` if they are errors.
    warnings: Option<RefCell<Vec<FolderError>>>,
}

impl Reader<'_> {
    fn pass_over(&self, fault: FolderError) -> Result<(), FolderError> {
        let Some(warnings) = &self.warnings else { return Err(fault) };
        let mut warnings = warnings.borrow_mut();
        // All roles usually name the same file.
        if warnings.last().is_none_or(|last| last.to_string() != fault.to_string()) {
            warnings.push(fault);
        }
        Ok(())
    }

    /// What `read` finds in each file of a subdirectory.
    fn each<T>(
        &self,
        name: &str,
        read: impl Fn(PathBuf) -> Result<T, FolderError>,
    ) -> Result<Vec<T>, FolderError> {
        let mut found = Vec::new();
        for path in files(&self.dir.join(name))? {
            match read(path) {
                Ok(contents) => found.push(contents),
                Err(fault) => self.pass_over(fault)?,
            }
        }
        Ok(found)
    }

    fn definition(&self, msp_id: &MspId) -> Result<FabricMspConfig, FolderError> {
        let certificates =
            |name| self.each(name, |path| blocks(path, pem::CERTIFICATE)).map(|it| it.concat());
        // A list that is left out would let revoked identities in.
        let strict = Reader { dir: self.dir, warnings: None };
        let roots = certificates(entry::CA_CERTS)?;
        if roots.is_empty() {
            let path = self.dir.join(entry::CA_CERTS);
            return Err(FolderError::Nothing { path, what: "root certificate" });
        }
        let pems = FolderPems {
            roots,
            intermediates: certificates(entry::INTERMEDIATE_CERTS)?,
            admins: certificates(entry::ADMIN_CERTS)?,
            revocation_lists: strict
                .each(entry::CRLS, |path| blocks(path, pem::X509_CRL))?
                .concat(),
            tls_roots: certificates(entry::TLS_CA_CERTS)?,
            tls_intermediates: certificates(entry::TLS_INTERMEDIATE_CERTS)?,
        };
        let config = config(&self.dir.join(entry::CONFIG))?;
        pems.define(msp_id, &config, |name| self.unit_certificate(&config, name))
    }

    /// The certificate that a unit is tied to; empty for none.
    fn unit_certificate(&self, config: &ConfigText, name: &str) -> Result<Bytes, FolderError> {
        if !is_within(name) {
            let path = self.dir.join(entry::CONFIG);
            self.pass_over(FolderError::Outside { path, certificate: name.to_owned() })?;
        }
        // Fabric appends even an absolute name to the directory.
        let read = read_text(&self.dir.join(name.trim_start_matches('/')));
        let is_role = config.recognized_units.iter().all(|unit| unit.certificate != name);
        match read {
            Err(fault) if is_role => self.pass_over(fault).map(|()| Bytes::new()),
            read => read.map(|text| Bytes::copy_from_slice(text.as_bytes())),
        }
    }

    fn signing_certificate(&self) -> Result<Certificate, FolderError> {
        let path = self.dir.join(entry::SIGN_CERTS);
        let mut found = self.each(entry::SIGN_CERTS, first_certificate)?;
        found.dedup();
        if found.len() > 1 {
            self.pass_over(FolderError::SeveralSigners { path: path.clone(), count: found.len() })?;
        }
        found.into_iter().next().ok_or(FolderError::Nothing { path, what: "certificate" })
    }

    fn signing_identity(&self, msp_id: &MspId) -> Result<SigningIdentity, FolderError> {
        let certificate = self.signing_certificate()?;
        let path = self.dir.join(entry::KEYSTORE);
        let mut skipped = Vec::new();
        for file in files(&path)? {
            let found = weft_keystore::open(&file);
            match found.map(|key| SigningIdentity::new(msp_id.clone(), certificate.clone(), key)) {
                Ok(Ok(identity)) => return Ok(identity),
                Ok(Err(SigningIdentityError::KeyMismatch { .. })) => {
                    skipped.push((file, KeyProblem::Other));
                }
                Ok(Err(source)) => {
                    let path = self.dir.join(entry::SIGN_CERTS);
                    return Err(FolderError::Signer { path, source });
                }
                Err(error) => skipped.push((file, KeyProblem::Unreadable(error))),
            }
        }
        let subject = certificate.subject_text().to_owned();
        Err(FolderError::NoKey { path, subject, skipped })
    }
}

/// The units in `config.yaml`; none where there is no such file.
fn config(path: &Path) -> Result<ConfigText, FolderError> {
    let bytes = match read_bytes(path) {
        Err(FolderError::Read { source, .. }) if source.kind() == io::ErrorKind::NotFound => {
            return Ok(ConfigText::default());
        }
        bytes => bytes?,
    };
    let text = weft_yaml::decode(&bytes).map_err(DefinitionError::Config);
    let config = text.and_then(|text| parse_config(&text));
    config.map_err(|source| FolderError::Config { path: path.to_owned(), source })
}

fn is_within(name: &str) -> bool {
    Path::new(name)
        .components()
        .all(|part| matches!(part, Component::Normal(_) | Component::CurDir))
}

/// After the certificate itself a file may hold those of its CAs.
fn first_certificate(path: PathBuf) -> Result<Certificate, FolderError> {
    let read = Certificate::all_from_pem(&read_text(&path)?)
        .map_err(|source| FolderError::Certificate { path: path.clone(), source })?;
    read.into_iter().next().ok_or(FolderError::NoBlock { path, label: pem::CERTIFICATE })
}

/// All blocks with `label` in a file, each as PEM of its own.
fn blocks(path: PathBuf, label: &'static str) -> Result<Vec<Bytes>, FolderError> {
    let read = pem::parse(&read_text(&path)?)
        .map_err(|source| FolderError::Pem { path: path.clone(), source })?;
    let wanted = read.iter().filter(|block| block.label == label);
    let found = Vec::from_iter(wanted.map(|block| pem::encode(label, &block.contents).into()));
    if found.is_empty() { Err(FolderError::NoBlock { path, label }) } else { Ok(found) }
}

/// The files of a directory by name, so that the result does not depend on the file system; none
/// when there is no such directory.
fn files(dir: &Path) -> Result<Vec<PathBuf>, FolderError> {
    let failed = |source| FolderError::Read { path: dir.to_owned(), source };
    let entries = match fs::read_dir(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.map_err(failed)?,
    };
    let mut found = Vec::new();
    for entry in entries {
        let entry = entry.map_err(failed)?;
        let hidden = entry.file_name().as_encoded_bytes().starts_with(b".");
        // Follows links: a mounted secret consists of links into a hidden directory.
        if !hidden && entry.path().is_file() {
            found.push(entry.path());
        }
    }
    found.sort();
    Ok(found)
}

fn read_bytes(path: &Path) -> Result<Vec<u8>, FolderError> {
    let failed = |source| FolderError::Read { path: path.to_owned(), source };
    let size = fs::metadata(path).map_err(failed)?.len();
    if size > MAX_FILE {
        return Err(FolderError::TooLarge { path: path.to_owned(), size });
    }
    fs::read(path).map_err(failed)
}

/// The text around the blocks may have any encoding, and the file may have a key too.
fn read_text(path: &Path) -> Result<Zeroizing<String>, FolderError> {
    let bytes = Zeroizing::new(read_bytes(path)?);
    Ok(Zeroizing::new(String::from_utf8_lossy(&bytes).into_owned()))
}
