//! Keys in a PKCS#11 token, named by RFC 7512.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use cryptoki::context::{CInitializeArgs, CInitializeFlags, Pkcs11};
use cryptoki::error::{Error, RvError};
use cryptoki::mechanism::Mechanism;
use cryptoki::mechanism::aead::GcmParams;
use cryptoki::mechanism::eddsa::{EddsaParams, EddsaSignatureScheme};
use cryptoki::object::{Attribute, AttributeType, ObjectClass, ObjectHandle};
use cryptoki::session::{Session, UserType};
use parking_lot::Mutex;
use weft_crypto::{Digest, KeyAlgorithm, PrivateKey, PublicKey, Scheme, SignError, Signer, Suite};
use weft_encryption::{WrapError, WrappingKey};
use weft_keyfile::read_secret;
use weft_settings::SignerToken;
use zeroize::Zeroizing;

use crate::error::KeystoreError;
use crate::token_gcm::{self, Nonce, TokenGcm};
use crate::uri::Uri;

/// A process initializes each module once.
static MODULES: Mutex<BTreeMap<PathBuf, Pkcs11>> = Mutex::new(BTreeMap::new());
/// Hashes of the PINs that tokens refused. A token locks itself after a few attempts.
static REFUSED: Mutex<BTreeSet<Digest>> = Mutex::new(BTreeSet::new());
/// Bits of the tag of AES-GCM.
const TAG_BITS: usize = 128;
/// The object identifier of the curve P-256, DER.
const P256: [u8; 10] = [0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07];
/// Held from the search for a key until it is created: a token takes two keys with one label.
static CREATING: Mutex<()> = Mutex::new(());

/// What a session may do.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Access {
    Read,
    Write,
}

struct TokenKey {
    module: Pkcs11,
    token: String,
    /// Label, id or both; the private and the public key have the same.
    name: Vec<Attribute>,
    /// A private key or a secret key.
    class: ObjectClass,
    pin: PathBuf,
    /// A session signs one message at a time: there are as many as were ever needed at once.
    idle: Mutex<Vec<(Session, ObjectHandle)>>,
}

pub(crate) fn open(uri: Uri<'_>) -> Result<PrivateKey, KeystoreError> {
    open_private(TokenKey::named(uri, ObjectClass::PRIVATE_KEY)?)
}

pub(crate) fn open_labelled(token: &SignerToken, label: &str) -> Result<PrivateKey, KeystoreError> {
    open_private(TokenKey::labelled(token, label)?)
}

/// Generates a key of P-256 that cannot leave the token, unless a key has this label.
pub(crate) fn create(token: &SignerToken, label: &str) -> Result<(), KeystoreError> {
    let key = TokenKey::labelled(token, label)?;
    let _creating = CREATING.lock();
    let session = key.log_in(Access::Write)?;
    if !session.find_objects(&key.name)?.is_empty() {
        return Ok(());
    }
    // Tools pair the two halves by their id.
    let id = Attribute::Id(weft_crypto::sha256(label.as_bytes())[..20].to_vec());
    let both = [&key.name[..], &[id, Attribute::Token(true)]].concat();
    let public = [Attribute::EcParams(P256.to_vec()), Attribute::Verify(true)];
    let private = [
        Attribute::Private(true),
        Attribute::Sensitive(true),
        Attribute::Extractable(false),
        Attribute::Sign(true),
    ];
    let (public, private) = ([&both[..], &public].concat(), [&both[..], &private].concat());
    session.generate_key_pair(&Mechanism::EccKeyPairGen, &public, &private)?;
    Ok(())
}

fn open_private(key: TokenKey) -> Result<PrivateKey, KeystoreError> {
    let (session, private) = key.connect()?;
    let public = key.public_key(&session)?;
    if public.algorithm() == KeyAlgorithm::Sm2 {
        return Err(KeystoreError::Token(NO_SM2.to_owned()));
    }
    key.idle.lock().push((session, private));
    Ok(PrivateKey::held_by(key, public))
}

pub(crate) fn open_secret(uri: Uri<'_>) -> Result<Box<dyn WrappingKey>, KeystoreError> {
    let key = TokenKey::named(uri, ObjectClass::SECRET_KEY)?;
    // A key that cannot decrypt is found now, not after it has wrapped a data key.
    token_gcm::check(&key.connect()?)?;
    Ok(Box::new(key))
}

fn module(path: &Path) -> Result<Pkcs11, Error> {
    let mut modules = MODULES.lock();
    if let Some(module) = modules.get(path) {
        return Ok(module.clone());
    }
    let module = Pkcs11::new(path)?;
    modules.insert(path.to_owned(), module.clone());
    Ok(module)
}

impl TokenKey {
    fn named(mut uri: Uri<'_>, class: ObjectClass) -> Result<Self, KeystoreError> {
        let name =
            [uri.optional("object").map(Attribute::Label), uri.optional("id").map(Attribute::Id)];
        let name = name.into_iter().flatten().collect();
        let (token, pin, path) =
            (uri.text("token")?, uri.path("pin-source")?, uri.path("module-path")?);
        uri.optional("type");
        uri.finish()?;
        Ok(Self { module: module(&path)?, token, name, class, pin, idle: Mutex::default() })
    }

    fn labelled(token: &SignerToken, label: &str) -> Result<Self, KeystoreError> {
        Ok(Self {
            module: module(&token.module)?,
            token: token.token.clone(),
            name: vec![Attribute::Label(label.into())],
            class: ObjectClass::PRIVATE_KEY,
            pin: token.pin_file.clone(),
            idle: Mutex::default(),
        })
    }

    fn connect(&self) -> Result<(Session, ObjectHandle), KeystoreError> {
        let session = self.log_in(Access::Read)?;
        let key = self.find(&session, self.class)?;
        Ok((session, key))
    }

    /// A new session. The token may be in another slot than before, and have another PIN.
    fn log_in(&self, access: Access) -> Result<Session, KeystoreError> {
        let mut refused = REFUSED.lock();
        match self.module.initialize(CInitializeArgs::new(CInitializeFlags::OS_LOCKING_OK)) {
            Ok(()) | Err(Error::Pkcs11(RvError::CryptokiAlreadyInitialized, _)) => {}
            Err(error) => return Err(error.into()),
        }
        let has_it = |slot: &_| {
            self.module.get_token_info(*slot).is_ok_and(|token| token.label() == self.token)
        };
        let slot = self.module.get_slots_with_token()?.into_iter().find(has_it);
        let missing = || KeystoreError::Token(format!("there is no token {:?}", self.token));
        let slot = slot.ok_or_else(missing)?;
        let session = match (access == Access::Read).then(|| self.module.open_ro_session(slot)) {
            // AWS CloudHSM's client 5 has no read-only sessions.
            None | Some(Err(Error::Pkcs11(RvError::FunctionFailed, _))) => {
                self.module.open_rw_session(slot)?
            }
            Some(read_only) => read_only?,
        };

        let pin = read_secret(&self.pin)?;
        let pin = pin.trim_end_matches(['\r', '\n']);
        let attempt = Suite::P256Sha256.hash_parts([&self.token, "\0", pin]);
        if refused.contains(&attempt) {
            return Err(KeystoreError::Pin(self.pin.clone()));
        }
        match session.login(UserType::User, Some(&pin.into())) {
            Ok(()) | Err(Error::Pkcs11(RvError::UserAlreadyLoggedIn, _)) => {}
            Err(Error::Pkcs11(RvError::PinIncorrect, _)) => {
                refused.insert(attempt);
                return Err(KeystoreError::Pin(self.pin.clone()));
            }
            Err(error) => return Err(error.into()),
        }
        Ok(session)
    }

    fn find(&self, session: &Session, class: ObjectClass) -> Result<ObjectHandle, KeystoreError> {
        match session.find_objects(&[&self.name[..], &[Attribute::Class(class)]].concat())?[..] {
            [only] => Ok(only),
            ref found => {
                let (token, count) = (&self.token, found.len());
                Err(KeystoreError::Token(format!(
                    "{count} objects {class} in {token:?} match the URI, not one"
                )))
            }
        }
    }

    fn public_key(&self, session: &Session) -> Result<PublicKey, KeystoreError> {
        let handle = self.find(session, ObjectClass::PUBLIC_KEY)?;
        let point = match session.get_attributes(handle, &[AttributeType::EcPoint])?.pop() {
            Some(Attribute::EcPoint(point)) => point,
            _ => Vec::new(),
        };
        // The standard wraps the point in an OCTET STRING, and some tokens do not.
        let read = |bits| {
            KeyAlgorithm::ALL.into_iter().find_map(|kind| PublicKey::from_bits(kind, bits).ok())
        };
        let key = point.get(2..).and_then(read).or_else(|| read(&point));
        key.ok_or_else(|| {
            KeystoreError::Token("the key is not one of P-256, P-384 or Ed25519".to_owned())
        })
    }
}

const NO_SM2: &str = "PKCS#11 has no mechanism for SM2; put a remote signer before the token";

impl Signer for TokenKey {
    fn sign(&self, scheme: Scheme, message: &[u8]) -> Result<Vec<u8>, SignError> {
        let mechanism = match scheme {
            Scheme::EcdsaSha256 | Scheme::EcdsaSha384 => Mechanism::Ecdsa,
            Scheme::Ed25519 => Mechanism::Eddsa(EddsaParams::new(EddsaSignatureScheme::Pure)),
            Scheme::Sm2Sm3 => return Err(SignError::Holder(NO_SM2.to_owned())),
            _ => return Err(SignError::Failed),
        };
        let input = scheme.input(message);
        let sign = |(session, key): (Session, ObjectHandle)| {
            let raw = session.sign(&mechanism, key, &input)?;
            self.idle.lock().push((session, key));
            Ok::<_, KeystoreError>(scheme.encode(&raw))
        };
        let idle = self.idle.lock().pop();
        match idle.map(sign) {
            Some(Ok(signature)) => return Ok(signature),
            // A token that was restarted or unplugged has ended all sessions.
            Some(Err(_)) => self.idle.lock().clear(),
            None => {}
        }
        Ok(sign(self.connect()?)?)
    }
}

/// `CKM_AES_GCM`, as PKCS#11 has no mechanism for SM4.
impl WrappingKey for TokenKey {
    fn wrap_key(&self, _: Suite, associated: &[u8], key: &[u8]) -> Result<Vec<u8>, WrapError> {
        Ok(token_gcm::seal(&self.connect()?, associated, key)?)
    }

    fn unwrap_key(
        &self,
        _: Suite,
        associated: &[u8],
        wrapped: &[u8],
    ) -> Result<Option<Zeroizing<Vec<u8>>>, WrapError> {
        Ok(token_gcm::open(&self.connect()?, associated, wrapped)?)
    }
}

impl TokenGcm for (Session, ObjectHandle) {
    fn encrypt(
        &self,
        nonce: &mut Nonce,
        associated: &[u8],
        plain: &[u8],
    ) -> Result<Vec<u8>, Error> {
        let (session, key) = self;
        session.encrypt(&gcm(nonce, associated)?, *key, plain)
    }

    fn decrypt(
        &self,
        mut nonce: Nonce,
        associated: &[u8],
        sealed: &[u8],
    ) -> Result<Vec<u8>, Error> {
        let (session, key) = self;
        session.decrypt(&gcm(&mut nonce, associated)?, *key, sealed)
    }
}

fn gcm<'a>(nonce: &'a mut Nonce, associated: &'a [u8]) -> Result<Mechanism<'a>, Error> {
    Ok(Mechanism::AesGcm(GcmParams::new(nonce, associated, TAG_BITS.try_into()?)?))
}
