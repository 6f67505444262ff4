//! SM2, SM3 and SM4, which must compute what RustCrypto's do.

use sm2::dsa::signature::Verifier as _;
use sm4::cipher::{BlockCipherEncrypt as _, KeyInit as _};
use weft_gm::sm2::{Id, SigningKey, VerifyingKey};
use weft_gm::sm4::{Gcm, cbc_decrypt, cbc_encrypt};

const ID: &str = "1234567812345678";

/// A private key, a nonce, a change of the signature, and a message.
pub(crate) fn primitives(data: &[u8]) {
    let (head, tail) = data.split_at(data.len() / 3);
    assert_eq!(weft_gm::sm3::hash(&[head, tail])[..], <sm3::Sm3 as sm3::Digest>::digest(data)[..]);
    let point = sm2::PublicKey::from_sec1_bytes(data).is_ok() && data.first() == Some(&4);
    assert_eq!(VerifyingKey::new(data).is_some(), point);
    let Some((numbers, message)) = data.split_first_chunk::<128>() else { return };
    let ([d, k, change @ ..], _) = numbers.as_chunks() else { return };
    cipher(d.first_chunk().expect("16 of 32 bytes"), message);
    signature(d, k, change.as_flattened(), message);
}

fn cipher(key: &[u8; 16], message: &[u8]) {
    let mut block = [0; 16].into();
    sm4::Sm4::new(key.into()).encrypt_block(&mut block);
    assert_eq!(cbc_encrypt(key, &[0; 16], &[0; 16])[..16], block[..]);
    if let Ok(plain) = cbc_decrypt(key, key, message) {
        assert_eq!(cbc_encrypt(key, key, &plain), message);
    }
    let (gcm, mut data) = (Gcm::new(key), message.to_vec());
    let tag = gcm.seal(&[0; 12], key, &mut data);
    assert!(gcm.open(&[0; 12], b"", &mut data, &tag).is_err());
    assert!(gcm.open(&[0; 12], key, &mut data, &tag).is_ok() && data == message);
}

fn signature(d: &[u8; 32], k: &[u8; 32], change: &[u8], message: &[u8]) {
    let Some(key) = SigningKey::new(d) else { return };
    let ours = key.verifying_key();
    let digest = ours.digest(Id::DEFAULT, message);
    let Some(mut signature) = key.sign_with_nonce(&digest, k) else { return };
    // Often enough for the key to get its table on the way.
    assert!((0..10).all(|_| ours.verifies(&digest, &signature)));
    signature.as_flattened_mut().iter_mut().zip(change).for_each(|(byte, change)| *byte ^= change);
    let theirs = sm2::dsa::VerifyingKey::from_sec1_bytes(ID, ours.point()).expect("a point");
    let read = sm2::dsa::Signature::from_slice(signature.as_flattened());
    let is_valid = read.and_then(|signature| theirs.verify(message, &signature)).is_ok();
    assert_eq!(is_valid, change.iter().all(|byte| *byte == 0));
    assert_eq!(ours.verifies(&digest, &signature), is_valid);
}
