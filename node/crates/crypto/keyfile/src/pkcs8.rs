//! PKCS#8 `EncryptedPrivateKeyInfo` (RFC 5958, 3) by PBES2 with PBKDF2 (RFC 8018, 6.2 and 5.2).
//!
//! Read and written: each [`Prf`] with each [`Cipher`]. Read as well: AES-128-CBC.

use std::num::NonZero;

use aws_lc_rs::cipher::{
    self as aes, DecryptionContext, PaddedBlockDecryptingKey, PaddedBlockEncryptingKey,
};
use aws_lc_rs::pbkdf2;
use weft_crypto::{KeyError, PrivateKey, RandomError, der, pem, random_bytes};
use weft_gm::{sm3, sm4};
use x509_parser::asn1_rs::{Any, FromDer, Oid, Sequence};
use zeroize::Zeroizing;

/// The label of the PEM block.
pub const LABEL: &str = "ENCRYPTED PRIVATE KEY";
/// The iterations that OWASP's Password Storage Cheat Sheet asks of PBKDF2 with a hash of 256 bits.
pub const ITERATIONS: u32 = 600_000;
/// The most iterations, so that no file keeps a process busy for minutes.
pub const MAX_ITERATIONS: u32 = 10_000_000;

/// The contents of object identifiers.
mod oid {
    use x509_parser::asn1_rs::oid;

    pub const PBES2: &[u8] = &oid!(raw 1.2.840.113549.1.5.13);
    pub const PBKDF2: &[u8] = &oid!(raw 1.2.840.113549.1.5.12);
    pub const HMAC_SHA256: &[u8] = &oid!(raw 1.2.840.113549.2.9);
    pub const HMAC_SM3: &[u8] = &oid!(raw 1.2.156.10197.1.401.2);
    pub const HMAC_SM3_OPENSSL: &[u8] = &oid!(raw 1.2.156.10197.1.401.3.1);
    pub const SM4_CBC: &[u8] = &oid!(raw 1.2.156.10197.1.104.2);
    pub const SM4_GCM: &[u8] = &oid!(raw 1.2.156.10197.1.104.8);
    pub const AES128_CBC: &[u8] = &oid!(raw 2.16.840.1.101.3.4.1.2);
    pub const AES256_CBC: &[u8] = &oid!(raw 2.16.840.1.101.3.4.1.42);
}

/// The parameters of an HMAC.
const NULL: [u8; 2] = [0x05, 0x00];
/// Bytes of GCM's tag, which follows the ciphertext.
const TAG: usize = size_of::<sm4::Tag>();

/// The pseudorandom function of PBKDF2.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Prf {
    /// HMAC-SM3 as 1.2.156.10197.1.401.2 (GM/T 0006).
    HmacSm3,
    /// HMAC-SM3 as 1.2.156.10197.1.401.3.1, the name that OpenSSL 3.5 knows.
    HmacSm3OpenSsl,
    /// HMAC-SHA256, OpenSSL's default.
    HmacSha256,
}

/// The cipher of PBES2.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cipher {
    /// AES-256-CBC.
    Aes256Cbc,
    /// SM4-CBC.
    Sm4Cbc,
    /// SM4-GCM with a nonce of 12 bytes and a tag of 16 (parameters as in RFC 5084, 3.2).
    Sm4Gcm,
}

/// A key cannot be encrypted or decrypted.
#[derive(Debug, thiserror::Error)]
pub enum Pkcs8Error {
    /// The bytes do not have the form of PBES2.
    #[error("it is not a well-formed key of PKCS#8 with PBES2")]
    Malformed,
    /// An algorithm, by its object identifier.
    #[error(
        "the algorithm {0} is not supported; use PBKDF2 with HMAC-SM3 or HMAC-SHA256, and SM4-CBC, SM4-GCM or AES-CBC"
    )]
    Unsupported(String),
    /// None, or more than [`MAX_ITERATIONS`].
    #[error("{0} iterations are not between 1 and {MAX_ITERATIONS}")]
    Iterations(u64),
    /// The decrypted bytes are not a key.
    #[error("the password is wrong, or the file is damaged")]
    Password,
    /// The key is held elsewhere.
    #[error(transparent)]
    Key(KeyError),
    /// AWS-LC failed.
    #[error("failed to encrypt the key with AES")]
    Aes,
    /// There is no salt.
    #[error(transparent)]
    Random(RandomError),
}

/// `key` as a PEM block [`LABEL`].
///
/// # Errors
/// [`Pkcs8Error::Iterations`], [`Pkcs8Error::Key`], [`Pkcs8Error::Aes`], [`Pkcs8Error::Random`].
pub fn encrypt(
    key: &PrivateKey,
    password: &[u8],
    prf: Prf,
    iterations: u32,
    cipher: Cipher,
) -> Result<String, Pkcs8Error> {
    let mut plain = key.to_pkcs8_der().map_err(Pkcs8Error::Key)?;
    let salt: [u8; 16] = random_bytes().map_err(Pkcs8Error::Random)?;
    let derivation = Derivation { prf, salt: &salt, iterations: bounded(iterations.into())? };
    let (scheme, ciphertext) = match cipher {
        Cipher::Aes256Cbc => {
            let secret = derivation.key::<32>(password);
            let (iv, ciphertext) = aes_256_cbc_encrypt(&*secret, &plain).ok_or(Pkcs8Error::Aes)?;
            (identifier(oid::AES256_CBC, &der::octet_string(&iv)), ciphertext)
        }
        Cipher::Sm4Cbc => {
            let iv = random_bytes().map_err(Pkcs8Error::Random)?;
            (
                identifier(oid::SM4_CBC, &der::octet_string(&iv)),
                sm4::cbc_encrypt(&derivation.key(password), &iv, &plain),
            )
        }
        Cipher::Sm4Gcm => {
            let nonce = random_bytes().map_err(Pkcs8Error::Random)?;
            let tag = sm4::Gcm::new(&derivation.key(password)).seal(&nonce, &[], &mut plain);
            let parameters = der::sequence([der::octet_string(&nonce), der::integer(TAG as u64)]);
            (identifier(oid::SM4_GCM, &parameters), [&plain[..], &tag].concat())
        }
    };
    let pbes2 = identifier(oid::PBES2, &der::sequence([derivation.identifier(), scheme]));
    Ok(pem::encode(LABEL, &der::sequence([pbes2, der::octet_string(&ciphertext)])))
}

/// The DER of the `PrivateKeyInfo` in the DER of an `EncryptedPrivateKeyInfo`.
///
/// # Errors
/// [`Pkcs8Error`].
pub fn decrypt(encrypted: &[u8], password: &[u8]) -> Result<Zeroizing<Vec<u8>>, Pkcs8Error> {
    let mut info = Fields(encrypted).sequence()?;
    let mut pbes2 = info.algorithm(oid::PBES2)?.sequence()?;
    let derivation = Derivation::read(pbes2.algorithm(oid::PBKDF2)?.sequence()?)?;
    let (mut scheme, ciphertext) = (pbes2.sequence()?, info.next::<&[u8]>()?);
    let cipher: Oid<'_> = scheme.next()?;
    let plain = match cipher.as_bytes() {
        oid::SM4_CBC => {
            let iv = scheme.octets()?;
            sm4::cbc_decrypt(&derivation.key(password), &iv, ciphertext).ok()
        }
        oid::SM4_GCM => {
            let mut parameters = scheme.sequence()?;
            let (nonce, tag) = (parameters.octets()?, parameters.next::<u64>()?);
            let parts = ciphertext.split_last_chunk().filter(|_| tag == TAG as u64);
            let (ciphertext, tag) = parts.ok_or(Pkcs8Error::Malformed)?;
            let mut data = Zeroizing::new(ciphertext.to_vec());
            let opened = sm4::Gcm::new(&derivation.key(password)).open(&nonce, &[], &mut data, tag);
            opened.ok().map(|()| data)
        }
        oid::AES128_CBC => {
            aes_cbc(&aes::AES_128, &*derivation.key::<16>(password), scheme.octets()?, ciphertext)
        }
        oid::AES256_CBC => {
            aes_cbc(&aes::AES_256, &*derivation.key::<32>(password), scheme.octets()?, ciphertext)
        }
        _ => return Err(Pkcs8Error::Unsupported(cipher.to_id_string())),
    };
    // CBC has no tag, and one wrong password of 256 yields a right padding.
    plain.filter(|plain| is_key_info(plain)).ok_or(Pkcs8Error::Password)
}

/// Whether bytes are one `PrivateKeyInfo`, of any algorithm.
fn is_key_info(plain: &[u8]) -> bool {
    let mut all = Fields(plain);
    let has_fields = |mut info: Fields<'_>| info.next::<u8>().is_ok() && info.sequence().is_ok();
    all.sequence().is_ok_and(has_fields) && all.0.is_empty()
}

/// The random IV, and the ciphertext.
fn aes_256_cbc_encrypt(key: &[u8], plain: &[u8]) -> Option<(Vec<u8>, Vec<u8>)> {
    let key = aes::UnboundCipherKey::new(&aes::AES_256, key).ok()?;
    // With room for the padding, so that no freed buffer has the plain text.
    let mut data = Vec::with_capacity(plain.len() + aes::AES_256.block_len());
    data.extend_from_slice(plain);
    let context = PaddedBlockEncryptingKey::cbc_pkcs7(key).ok()?.encrypt(&mut data).ok()?;
    let iv: &[u8] = (&context).try_into().ok()?;
    Some((iv.to_vec(), data))
}

fn aes_cbc(
    algorithm: &'static aes::Algorithm,
    key: &[u8],
    iv: [u8; 16],
    ciphertext: &[u8],
) -> Option<Zeroizing<Vec<u8>>> {
    let key = PaddedBlockDecryptingKey::cbc_pkcs7(aes::UnboundCipherKey::new(algorithm, key).ok()?);
    let mut data = Zeroizing::new(ciphertext.to_vec());
    let length = key.ok()?.decrypt(&mut data, DecryptionContext::Iv128(iv.into())).ok()?.len();
    data.truncate(length);
    Some(data)
}

fn bounded(iterations: u64) -> Result<NonZero<u32>, Pkcs8Error> {
    let count = u32::try_from(iterations).ok().filter(|count| *count <= MAX_ITERATIONS);
    count.and_then(NonZero::new).ok_or(Pkcs8Error::Iterations(iterations))
}

fn identifier(oid: &[u8], parameters: &[u8]) -> Vec<u8> {
    der::sequence([&der::oid(oid)[..], parameters])
}

impl Prf {
    /// All of them.
    pub const ALL: [Self; 3] = [Self::HmacSm3, Self::HmacSm3OpenSsl, Self::HmacSha256];

    fn oid(self) -> &'static [u8] {
        match self {
            Self::HmacSm3 => oid::HMAC_SM3,
            Self::HmacSm3OpenSsl => oid::HMAC_SM3_OPENSSL,
            Self::HmacSha256 => oid::HMAC_SHA256,
        }
    }
}

/// `PBKDF2-params` (RFC 8018, A.2).
struct Derivation<'a> {
    prf: Prf,
    salt: &'a [u8],
    iterations: NonZero<u32>,
}

impl<'a> Derivation<'a> {
    fn read(mut fields: Fields<'a>) -> Result<Self, Pkcs8Error> {
        let (salt, iterations) = (fields.next()?, bounded(fields.next()?)?);
        // The key's length is optional, and follows from the cipher.
        let _ = fields.next::<u64>();
        if fields.0.is_empty() {
            return Err(Pkcs8Error::Unsupported("HMAC-SHA1".to_owned()));
        }
        let named: Oid<'_> = fields.sequence()?.next()?;
        let prf = Prf::ALL.into_iter().find(|prf| prf.oid() == named.as_bytes());
        let prf = prf.ok_or_else(|| Pkcs8Error::Unsupported(named.to_id_string()))?;
        Ok(Self { prf, salt, iterations })
    }

    fn identifier(&self) -> Vec<u8> {
        let (salt, count) =
            (der::octet_string(self.salt), der::integer(self.iterations.get().into()));
        identifier(oid::PBKDF2, &der::sequence([salt, count, identifier(self.prf.oid(), &NULL)]))
    }

    /// No key is longer than a hash, so the first block of PBKDF2 suffices.
    fn key<const N: usize>(&self, password: &[u8]) -> Zeroizing<[u8; N]> {
        const { assert!(N <= sm3::LEN) };
        let mut key = Zeroizing::new([0; N]);
        if self.prf == Prf::HmacSha256 {
            pbkdf2::derive(
                pbkdf2::PBKDF2_HMAC_SHA256,
                self.iterations,
                self.salt,
                password,
                &mut *key,
            );
            return key;
        }
        let hmac = sm3::Hmac::new(password);
        let mut link = Zeroizing::new(hmac.tag(&[self.salt, &1_u32.to_be_bytes()]));
        for _ in 0..self.iterations.get() {
            key.iter_mut().zip(link.iter()).for_each(|(sum, byte)| *sum ^= byte);
            *link = hmac.tag(&[&*link]);
        }
        key
    }
}

/// The elements of a SEQUENCE that were not read yet.
struct Fields<'a>(&'a [u8]);

impl<'a> Fields<'a> {
    fn next<T: FromDer<'a>>(&mut self) -> Result<T, Pkcs8Error> {
        let (rest, value) = T::from_der(self.0).map_err(|_| Pkcs8Error::Malformed)?;
        self.0 = rest;
        Ok(value)
    }

    fn octets<const N: usize>(&mut self) -> Result<[u8; N], Pkcs8Error> {
        self.next::<&[u8]>()?.try_into().map_err(|_| Pkcs8Error::Malformed)
    }

    fn sequence(&mut self) -> Result<Self, Pkcs8Error> {
        let element: Any<'a> = self.next()?;
        let contents = element.data;
        Sequence::try_from(element).map(|_| Self(contents)).map_err(|_| Pkcs8Error::Malformed)
    }

    /// The parameters of an `AlgorithmIdentifier` that must name `expected`.
    fn algorithm(&mut self, expected: &[u8]) -> Result<Self, Pkcs8Error> {
        let mut fields = self.sequence()?;
        match fields.next::<Oid<'_>>()? {
            named if named.as_bytes() == expected => Ok(fields),
            other => Err(Pkcs8Error::Unsupported(other.to_id_string())),
        }
    }
}
