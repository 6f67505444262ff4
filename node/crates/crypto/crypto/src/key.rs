//! Private and public keys.

use std::{fmt, sync::Arc};

use x509_parser::{prelude::FromDer as _, x509::SubjectPublicKeyInfo};
use zeroize::Zeroizing;

use crate::{
    algorithm::{KeyAlgorithm, canonical, unusual::Unusual},
    der,
    digest::Digest,
    pem::{self, PemError},
    scheme::Scheme,
    signer::{KeyError, KeyPair, Malleability, SignError, SignatureError, Signer, Verifier},
    suite::Suite,
};

/// A private key with its public key. Cloning shares the key; its memory is cleared when the last
/// clone is dropped.
#[derive(Clone)]
pub struct PrivateKey {
    inner: Arc<dyn Signer>,
    public: PublicKey,
}

impl PrivateKey {
    /// A new random key of P-256.
    ///
    /// # Errors
    /// [`KeyError::Generate`].
    pub fn generate() -> Result<Self, KeyError> {
        Self::generate_for(KeyAlgorithm::default())
    }

    /// A new random key of that kind.
    ///
    /// # Errors
    /// [`KeyError::Generate`].
    pub fn generate_for(algorithm: KeyAlgorithm) -> Result<Self, KeyError> {
        Self::new(algorithm, algorithm.generate()?)
    }

    fn new(algorithm: KeyAlgorithm, (inner, bits): KeyPair) -> Result<Self, KeyError> {
        Ok(Self { inner: inner.into(), public: PublicKey::from_bits(algorithm, &bits)? })
    }

    /// The private key of `public` that `holder` keeps. Each of its signatures is verified: the key
    /// behind a name can be replaced.
    pub fn held_by(holder: impl Signer + 'static, public: PublicKey) -> Self {
        Self { inner: Arc::new(Verified { holder, public: public.clone() }), public }
    }

    /// Reads the first private key in `text`: PKCS#8 (`PRIVATE KEY`), PKCS#1 (`RSA PRIVATE KEY`)
    /// or SEC 1 (`EC PRIVATE KEY` or `SM2 PRIVATE KEY`, also after a block of parameters, as openssl
    /// writes it).
    ///
    /// # Errors
    /// [`KeyError`] when there is none, it is encrypted, or it is of no known suite.
    pub fn from_pkcs8_pem(text: &str) -> Result<Self, KeyError> {
        let blocks = pem::parse(text).map_err(KeyError::Pem)?;
        let key = blocks.iter().find(|block| block.label.ends_with(pem::PRIVATE_KEY));
        let key = key.ok_or(KeyError::Pem(PemError::Missing { label: pem::PRIVATE_KEY }))?;
        match key.label.as_str() {
            _ if key.encrypted => Err(KeyError::Encrypted),
            "ENCRYPTED PRIVATE KEY" => Err(KeyError::Encrypted),
            pem::PRIVATE_KEY | pem::EC_PRIVATE_KEY | pem::RSA_PRIVATE_KEY | "SM2 PRIVATE KEY" => {
                Self::from_der(&key.contents)
            }
            other => Err(KeyError::Private { reason: format!("{other} is not supported") }),
        }
    }

    /// Reads a private key from DER: PKCS#8, SEC 1 or PKCS#1.
    ///
    /// # Errors
    /// [`KeyError::Private`] when it is of no known suite.
    pub fn from_der(der: &[u8]) -> Result<Self, KeyError> {
        let mut kinds = KeyAlgorithm::ALL.into_iter().chain([KeyAlgorithm::Rsa]);
        let read = kinds.find_map(|one| Some((one, one.read(der)?)));
        let reason =
            || "it is not one of P-256, P-384, Ed25519, SM2 or RSA of 2048 to 8192 bits".to_owned();
        let (algorithm, pair) = read.ok_or_else(|| KeyError::Private { reason: reason() })?;
        Self::new(algorithm, pair)
    }

    /// The key as a PKCS#8 `PRIVATE KEY` block.
    ///
    /// # Errors
    /// [`KeyError::Encode`].
    pub fn to_pkcs8_pem(&self) -> Result<Zeroizing<String>, KeyError> {
        Ok(Zeroizing::new(pem::encode(pem::PRIVATE_KEY, &self.to_pkcs8_der()?)))
    }

    /// What is stored for the key: its holder's [reference](Signer::reference), or else PEM.
    ///
    /// # Errors
    /// As [`Self::to_pkcs8_pem`].
    pub fn to_stored(&self) -> Result<Zeroizing<String>, KeyError> {
        self.inner.reference().map_or_else(|| self.to_pkcs8_pem(), Ok)
    }

    /// The key as PKCS#8 DER (what TLS libraries take).
    ///
    /// # Errors
    /// [`KeyError::Encode`].
    pub fn to_pkcs8_der(&self) -> Result<Zeroizing<Vec<u8>>, KeyError> {
        self.inner.to_pkcs8()
    }

    /// Signs `message` for the ledger: with ECDSA over its SHA-256, DER, low-S; with Ed25519; or
    /// with SM2 and SM3.
    ///
    /// # Errors
    /// [`SignError`].
    pub fn sign(&self, message: &[u8]) -> Result<Vec<u8>, SignError> {
        self.sign_as(self.algorithm().ledger_scheme().ok_or(SignError::Rsa)?, message)
    }

    /// Signs `message` by one of the schemes of the key's [algorithm](KeyAlgorithm).
    ///
    /// # Errors
    /// [`SignError`].
    pub fn sign_as(&self, scheme: Scheme, message: &[u8]) -> Result<Vec<u8>, SignError> {
        let signature = self.inner.sign(scheme, message)?;
        Ok(canonical(scheme, &signature).unwrap_or(signature))
    }

    /// The kind of key.
    #[must_use]
    pub fn algorithm(&self) -> KeyAlgorithm {
        self.public.algorithm()
    }

    /// This key's random number for `input`, and its proof: see [`PublicKey::random`].
    ///
    /// # Errors
    /// [`SignError`].
    pub fn prove(&self, input: &[u8]) -> Result<(Digest, Vec<u8>), SignError> {
        self.inner.prove(input)
    }

    /// The public half.
    #[must_use]
    pub fn public_key(&self) -> &PublicKey {
        &self.public
    }

    /// The key's suite.
    #[must_use]
    pub fn suite(&self) -> Suite {
        self.public.suite()
    }
}

struct Verified<S> {
    holder: S,
    public: PublicKey,
}

impl<S: Signer> Signer for Verified<S> {
    fn sign(&self, scheme: Scheme, message: &[u8]) -> Result<Vec<u8>, SignError> {
        let signature = self.holder.sign(scheme, message)?;
        self.public.verify_as(scheme, message, &signature).map_err(other_key)?;
        Ok(signature)
    }

    fn prove(&self, input: &[u8]) -> Result<(Digest, Vec<u8>), SignError> {
        let (_, proof) = self.holder.prove(input)?;
        Ok((self.public.random(input, &proof).map_err(other_key)?, proof))
    }

    fn reference(&self) -> Option<Zeroizing<String>> {
        self.holder.reference()
    }
}

fn other_key(_: SignatureError) -> SignError {
    SignError::Holder("its holder signs with another key".to_owned())
}

/// Shows the public half only.
impl fmt::Debug for PrivateKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PrivateKey(of {:?})", self.public)
    }
}

/// A public key, parsed once and shared by its clones.
#[derive(Clone)]
pub struct PublicKey(Arc<PublicInner>);

struct PublicInner {
    algorithm: KeyAlgorithm,
    bits: Vec<u8>,
    spki: Vec<u8>,
    verifier: Box<dyn Verifier>,
    is_unusual: bool,
}

impl PublicKey {
    /// Reads a DER SubjectPublicKeyInfo.
    ///
    /// # Errors
    /// [`KeyError::Algorithm`] for a key of no known suite, [`KeyError::Public`] for anything else.
    pub fn from_spki_der(der: &[u8]) -> Result<Self, KeyError> {
        let (rest, info) = SubjectPublicKeyInfo::from_der(der)
            .map_err(|error| KeyError::Public { reason: error.to_string() })?;
        if !rest.is_empty() {
            return Err(KeyError::Public { reason: "bytes after the key".to_owned() });
        }
        Self::from_spki(&info)
    }

    /// Reads the first `PUBLIC KEY` block of `text`.
    ///
    /// # Errors
    /// [`KeyError`].
    pub fn from_spki_pem(text: &str) -> Result<Self, KeyError> {
        let der = pem::parse_first(text, pem::PUBLIC_KEY).map_err(KeyError::Pem)?;
        Self::from_spki_der(&der)
    }

    pub(crate) fn from_spki(info: &SubjectPublicKeyInfo<'_>) -> Result<Self, KeyError> {
        let algorithm = KeyAlgorithm::of(&info.algorithm)
            .ok_or_else(|| KeyError::Algorithm { oid: info.algorithm.algorithm.to_id_string() })?;
        Self::from_bits(algorithm, &info.subject_public_key.data)
    }

    /// Reads the [bits](Self::bits) of a key.
    ///
    /// # Errors
    /// [`KeyError::Public`].
    pub fn from_bits(algorithm: KeyAlgorithm, bits: &[u8]) -> Result<Self, KeyError> {
        let verifier = algorithm.verifier(bits)?;
        let spki = der::sequence([algorithm.identifier(), der::bit_string(bits)]);
        let bits = bits.to_vec();
        Ok(Self(Arc::new(PublicInner { algorithm, bits, spki, verifier, is_unusual: false })))
    }

    /// A key of RSA with any positive numbers.
    pub(crate) fn of_any_rsa(modulus: &[u8], exponent: &[u8]) -> Self {
        let bits = der::sequence([modulus, exponent].map(der::unsigned_integer));
        Self::from_bits(KeyAlgorithm::Rsa, &bits).unwrap_or_else(|_| {
            Self::unusual(KeyAlgorithm::Rsa, &bits, None, Unusual::rsa(modulus, exponent))
        })
    }

    /// A key of Ed25519 in any encoding of its point.
    pub(crate) fn of_any_ed25519(bits: &[u8]) -> Option<Self> {
        match Unusual::ed25519(bits) {
            Some(verifier) => Some(Self::unusual(KeyAlgorithm::Ed25519, bits, None, verifier)),
            None => Self::from_bits(KeyAlgorithm::Ed25519, bits).ok(),
        }
    }

    /// A key of an unknown algorithm, with its SubjectPublicKeyInfo.
    pub(crate) fn unknown(spki: &[u8], bits: &[u8]) -> Self {
        Self::unusual(KeyAlgorithm::Unknown, bits, Some(spki), Unusual::Useless)
    }

    fn unusual(algorithm: KeyAlgorithm, bits: &[u8], spki: Option<&[u8]>, key: Unusual) -> Self {
        let encode = || der::sequence([algorithm.identifier(), der::bit_string(bits)]);
        let spki = spki.map_or_else(encode, <[u8]>::to_vec);
        let verifier = Box::new(key);
        let bits = bits.to_vec();
        Self(Arc::new(PublicInner { algorithm, bits, spki, verifier, is_unusual: true }))
    }

    /// Whether [`Self::from_spki_der`] refuses it, or verifies other signatures with it.
    pub(crate) fn is_unusual(&self) -> bool {
        self.0.is_unusual
    }

    /// Checks a signature of the ledger, as [`PrivateKey::sign`] makes it: of ECDSA with a low s only.
    ///
    /// # Errors
    /// [`SignatureError`] naming the violated rule.
    pub fn verify(&self, message: &[u8], signature: &[u8]) -> Result<(), SignatureError> {
        self.verify_with(message, signature, Malleability::Refuse)
    }

    /// Checks a signature; `rule` says whether both of its equivalent forms are accepted.
    ///
    /// # Errors
    /// [`SignatureError`] naming why the signature does not count.
    pub fn verify_with(
        &self,
        message: &[u8],
        signature: &[u8],
        malleability: Malleability,
    ) -> Result<(), SignatureError> {
        let scheme = self.algorithm().ledger_scheme().ok_or(SignatureError::Rsa)?;
        self.0.verifier.verify(scheme, message, signature, malleability)
    }

    /// As [`Self::verify`], with a scheme that an MSP chooses.
    ///
    /// # Errors
    /// [`SignatureError`] naming the violated rule.
    pub fn verify_low(
        &self,
        scheme: Scheme,
        message: &[u8],
        signature: &[u8],
    ) -> Result<(), SignatureError> {
        self.0.verifier.verify(scheme, message, signature, Malleability::Refuse)
    }

    pub(crate) fn for_table(
        &self,
        signature: &[u8],
    ) -> Option<(&weft_curve::EcdsaKey, p256::ecdsa::Signature)> {
        self.0.verifier.for_table(signature)
    }

    /// Checks a signature of the scheme that its message names, in either form.
    ///
    /// # Errors
    /// [`SignatureError`] naming why the signature does not count.
    pub fn verify_as(
        &self,
        scheme: Scheme,
        message: &[u8],
        signature: &[u8],
    ) -> Result<(), SignatureError> {
        self.0.verifier.verify(scheme, message, signature, Malleability::Accept)
    }

    /// The kind of key.
    #[must_use]
    pub fn algorithm(&self) -> KeyAlgorithm {
        self.0.algorithm
    }

    /// The key's random number for `input` (a verifiable random function, RFC 9381). The key's
    /// holder alone can compute it, and has no choice: an input has one number, whatever the proof.
    ///
    /// # Errors
    /// [`SignatureError`] if `proof` is not one of this key's for `input`.
    pub fn random(&self, input: &[u8], proof: &[u8]) -> Result<Digest, SignatureError> {
        self.0.verifier.random(input, proof)
    }

    /// The key's suite.
    #[must_use]
    pub fn suite(&self) -> Suite {
        self.algorithm().suite()
    }

    /// DER SubjectPublicKeyInfo.
    #[must_use]
    pub fn spki_der(&self) -> &[u8] {
        &self.0.spki
    }

    /// A `PUBLIC KEY` block.
    #[must_use]
    pub fn to_spki_pem(&self) -> String {
        pem::encode(pem::PUBLIC_KEY, &self.0.spki)
    }

    /// The key's bits as in the SubjectPublicKeyInfo (P-256: the uncompressed point, 65 bytes).
    #[must_use]
    pub fn bits(&self) -> &[u8] {
        &self.0.bits
    }

    /// The key identifier written into certificates: the leftmost 160 bits of the hash of the
    /// key's bits (RFC 7093, 2, method 1).
    #[must_use]
    pub fn key_identifier(&self) -> Vec<u8> {
        self.suite().hash(self.bits()).iter().copied().take(20).collect()
    }
}

impl PartialEq for PublicKey {
    fn eq(&self, other: &Self) -> bool {
        self.algorithm() == other.algorithm() && self.bits() == other.bits()
    }
}

impl Eq for PublicKey {}

impl std::hash::Hash for PublicKey {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        self.bits().hash(state);
    }
}

impl fmt::Debug for PublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PublicKey({}, {})", self.algorithm(), hex::encode(self.key_identifier()))
    }
}
