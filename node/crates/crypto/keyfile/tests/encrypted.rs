//! Encrypted key files: with `openssl` in both directions, and what is refused.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use proptest::prelude::*;
use tempfile::TempDir;
use weft_base::report;
use weft_crypto::{KeyAlgorithm, PrivateKey, PublicKey, pem};
use weft_keyfile::pkcs8::{self, Cipher, Pkcs8Error, Prf};

const PASSWORD: &str = "口令 with spaces";
const CIPHERS: [Cipher; 3] = [Cipher::Aes256Cbc, Cipher::Sm4Cbc, Cipher::Sm4Gcm];

/// A folder with the files `password` and `plain`, and the key in the latter.
fn folder(kind: KeyAlgorithm) -> (TempDir, PrivateKey) {
    let (folder, key) = (TempDir::new().unwrap(), PrivateKey::generate_for(kind).unwrap());
    fs::write(folder.path().join("password"), format!("{PASSWORD}\nnot this line")).unwrap();
    fs::write(folder.path().join("plain"), key.to_pkcs8_pem().unwrap()).unwrap();
    (folder, key)
}

fn openssl(folder: &TempDir, words: &str) -> String {
    let done = Command::new("openssl").args(words.split(' ')).current_dir(folder).output().unwrap();
    assert!(done.status.success(), "{words}: {}", String::from_utf8_lossy(&done.stderr));
    String::from_utf8(done.stdout).unwrap()
}

fn by_openssl(folder: &TempDir, options: &str) -> String {
    openssl(folder, &format!("pkcs8 -topk8 -in plain -passout file:password {options}"))
}

fn encrypted(key: &PrivateKey, prf: Prf, cipher: Cipher) -> String {
    pkcs8::encrypt(key, PASSWORD.as_bytes(), prf, 3, cipher).unwrap()
}

fn write(folder: &TempDir, block: &str) -> PathBuf {
    let path = folder.path().join("key");
    fs::write(&path, format!("Password-File: password\n{block}")).unwrap();
    path
}

#[track_caller]
fn is_key(text: &str, key: &PrivateKey) {
    assert_eq!(PrivateKey::from_pkcs8_pem(text).unwrap().public_key(), key.public_key());
}

#[track_caller]
fn refused(path: &Path, expected: &str) {
    let error = report(&weft_keyfile::read(path).unwrap_err());
    assert!(error.contains(expected) && !error.contains(PASSWORD), "{error}");
}

#[test]
fn keys_go_to_and_come_from_openssl() {
    for kind in KeyAlgorithm::ALL {
        let (folder, key) = folder(kind);
        for cipher in ["sm4-cbc", "aes-128-cbc", "aes-256-cbc"] {
            let path = write(&folder, &by_openssl(&folder, &format!("-v2 {cipher}")));
            is_key(&weft_keyfile::read(&path).unwrap(), &key);
        }
        for cipher in [Cipher::Aes256Cbc, Cipher::Sm4Cbc] {
            write(&folder, &encrypted(&key, Prf::HmacSha256, cipher));
            is_key(&openssl(&folder, "pkcs8 -in key -passin file:password"), &key);
        }
    }
}

/// By `openssl pkcs8 -topk8 -v2 sm4-cbc -v2prf hmacWithSM3 -passout pass:a`, with its public key.
#[test]
fn a_key_of_openssl_3_5_with_hmac_sm3() {
    let text = include_str!("openssl-3.5.pem");
    let key = pkcs8::decrypt(&pem::parse_first(text, pkcs8::LABEL).unwrap(), b"a").unwrap();
    let expected = PublicKey::from_spki_pem(text).unwrap();
    assert_eq!(PrivateKey::from_der(&key).unwrap().public_key(), &expected);
}

/// OpenSSL 3.0 has no name for HMAC-SM3 in a key file, but derives keys with it.
#[test]
fn openssl_derives_the_same_key_with_hmac_sm3() {
    let (folder, key) = folder(KeyAlgorithm::Sm2);
    let block = pkcs8::encrypt(&key, b"a", Prf::HmacSm3, 1000, Cipher::Sm4Cbc).unwrap();
    fs::write(folder.path().join("key"), &block).unwrap();
    let parsed = openssl(&folder, "asn1parse -in key");
    let octets = Vec::from_iter(parsed.lines().filter_map(|line| line.split("DUMP]:").nth(1)));
    let [salt, iv, ciphertext] = octets.try_into().unwrap();
    let der = pem::parse_first(&block, pkcs8::LABEL).unwrap();
    fs::write(folder.path().join("ciphertext"), &der[der.len() - ciphertext.len() / 2..]).unwrap();

    let options =
        ["digest:SM3", "pass:a", "iter:1000", &format!("hexsalt:{salt}")].join(" -kdfopt ");
    let derived = openssl(&folder, &format!("kdf -keylen 16 -kdfopt {options} PBKDF2"));
    let derived = derived.trim().replace(':', "");
    openssl(&folder, &format!("enc -d -sm4-cbc -K {derived} -iv {iv} -in ciphertext -out der"));
    assert_eq!(fs::read(folder.path().join("der")).unwrap(), *key.to_pkcs8_der().unwrap());
}

#[test]
fn only_the_password_decrypts() {
    let (folder, key) = folder(KeyAlgorithm::Sm2);
    for (prf, cipher) in Prf::ALL.into_iter().flat_map(|prf| CIPHERS.map(|cipher| (prf, cipher))) {
        let block = encrypted(&key, prf, cipher);
        is_key(&weft_keyfile::read(&write(&folder, &block)).unwrap(), &key);
        let der = pem::parse_first(&block, pkcs8::LABEL).unwrap();
        // Some of them yield a right padding.
        for wrong in 0..2000_u32 {
            assert!(matches!(
                pkcs8::decrypt(&der, &wrong.to_be_bytes()),
                Err(Pkcs8Error::Password)
            ));
        }
    }
}

#[test]
fn a_refusal_names_its_cause() {
    let (folder, key) = folder(KeyAlgorithm::Sm2);
    for (options, expected) in [
        ("-v2 des3", "1.2.840.113549.3.7 is not supported"),
        ("-v2 sm4-cbc -v2prf hmacWithSHA1", "HMAC-SHA1 is not supported"),
        ("-scrypt -scrypt_N 2", "1.3.6.1.4.1.11591.4.11 is not supported"),
    ] {
        refused(&write(&folder, &by_openssl(&folder, options)), expected);
    }
    let block = encrypted(&key, Prf::HmacSm3, Cipher::Sm4Gcm);
    let (path, password) = (write(&folder, &block), folder.path().join("password"));
    // The right password is not remembered for a wrong one.
    weft_keyfile::read(&path).unwrap();
    for (text, expected) in [("other", "the password is wrong"), ("\n", "is empty")] {
        fs::write(&password, text).unwrap();
        refused(&path, expected);
    }
    fs::remove_file(&password).unwrap();
    refused(&path, &format!("failed to read {}", password.display()));
    fs::write(&path, block).unwrap();
    refused(&path, "add the line `Password-File: PATH`");
}

#[test]
fn iterations_are_bounded() {
    let (folder, key) = folder(KeyAlgorithm::Sm2);
    assert!(pkcs8::encrypt(&key, b"a", Prf::HmacSm3, 0, Cipher::Sm4Cbc).is_err());
    let block = by_openssl(&folder, "-v2 sm4-cbc -iter 2048");
    let mut der = pem::parse_first(&block, pkcs8::LABEL).unwrap();
    // The count grows by 4 bytes, which its salt gives up.
    let salt = der.windows(11).position(|bytes| bytes.starts_with(b"\x05\x0c\x30")).unwrap() + 5;
    der[salt] -= 4;
    let count = salt + 1 + usize::from(der[salt]);
    der[count..][..8].copy_from_slice(&[0x02, 0x06, 1, 0, 0, 0, 0, 1]);
    refused(&write(&folder, &pem::encode(pkcs8::LABEL, &der)), "1099511627777 iterations");
}

proptest! {
    #[test]
    fn no_file_causes_a_panic(
        cipher in proptest::sample::select(&CIPHERS[..]),
        changes in proptest::collection::vec(any::<(proptest::sample::Index, u8)>(), 1..4),
    ) {
        let block = encrypted(&PrivateKey::generate().unwrap(), Prf::HmacSm3, cipher);
        let mut der = pem::parse_first(&block, pkcs8::LABEL).unwrap();
        changes.iter().for_each(|(at, byte)| *at.get_mut(&mut der) = *byte);
        let _ = pkcs8::decrypt(&der, PASSWORD.as_bytes());
    }
}
