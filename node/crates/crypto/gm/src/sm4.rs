//! The cipher SM4 (GB/T 32907-2016) in the modes GCM and CBC.

mod cipher;
mod sbox;

use ghash::{GHash, universal_hash::UniversalHash as _};
use subtle::{ConstantTimeEq as _, ConstantTimeGreater as _};
use zeroize::Zeroizing;

use self::cipher::{BATCH, Batch, Block, RoundKeys};

/// A key.
pub type Key = [u8; 16];
/// The nonce of GCM. Two messages under one key and nonce give away both, and allow forgeries.
pub type Nonce = [u8; 12];
/// The tag of GCM.
pub type Tag = [u8; 16];

/// A ciphertext was changed, or is of another key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("failed to decrypt: the key is wrong or the data is damaged")]
pub struct DecryptError;

/// A key of SM4-GCM (NIST SP 800-38D; RFC 8998, 3.2.2), for messages below 64 GiB.
pub struct Gcm {
    keys: RoundKeys,
    ghash: GHash,
}

impl Gcm {
    /// Expands a key.
    #[must_use]
    pub fn new(key: &Key) -> Self {
        let keys = RoundKeys::for_encryption(key);
        let ghash = GHash::new(&one(&keys, [0; 16]).into());
        Self { keys, ghash }
    }

    /// Encrypts `data` in place. The tag covers it and `associated`.
    #[must_use]
    pub fn seal(&self, nonce: &Nonce, associated: &[u8], data: &mut [u8]) -> Tag {
        let first = self.stream(nonce, 0);
        self.add_stream(nonce, &first, data);
        self.tag(&first, associated, data)
    }

    /// Decrypts `data` in place.
    ///
    /// # Errors
    /// [`DecryptError`]; `data` is then unchanged.
    pub fn open(
        &self,
        nonce: &Nonce,
        associated: &[u8],
        data: &mut [u8],
        tag: &Tag,
    ) -> Result<(), DecryptError> {
        let first = self.stream(nonce, 0);
        if !bool::from(self.tag(&first, associated, data).ct_eq(tag)) {
            return Err(DecryptError);
        }
        self.add_stream(nonce, &first, data);
        Ok(())
    }

    /// One batch of the encrypted counter. The very first block is for the tag.
    fn stream(&self, nonce: &Nonce, batch: usize) -> Batch {
        let mut blocks = [[0; 16]; BATCH];
        for (counter, block) in (batch * BATCH + 1..).zip(&mut blocks) {
            block[..12].copy_from_slice(nonce);
            block[12..].copy_from_slice(&(counter as u32).to_be_bytes());
        }
        self.keys.apply(&mut blocks);
        blocks
    }

    fn add_stream(&self, nonce: &Nonce, first: &Batch, data: &mut [u8]) {
        let (head, rest) = data.split_at_mut(data.len().min(size_of_val(&first[1..])));
        add(head, first[1..].as_flattened());
        for (batch, piece) in (1..).zip(rest.chunks_mut(size_of::<Batch>())) {
            add(piece, self.stream(nonce, batch).as_flattened());
        }
    }

    fn tag(&self, first: &Batch, associated: &[u8], ciphertext: &[u8]) -> Tag {
        let lengths = [associated, ciphertext].map(|part| (part.len() as u64 * 8).to_be_bytes());
        let mut ghash = self.ghash.clone();
        for part in [associated, ciphertext, lengths.as_flattened()] {
            ghash.update_padded(part);
        }
        let mut tag: Tag = ghash.finalize().into();
        add(&mut tag, &first[0]);
        tag
    }
}

/// Encrypts in CBC mode with the padding of PKCS#7 (RFC 8018, 6.2.1). For key files: it goes block by
/// block, which is slow, and nothing shows a change of the ciphertext.
#[must_use]
pub fn cbc_encrypt(key: &Key, iv: &[u8; 16], plaintext: &[u8]) -> Vec<u8> {
    let keys = RoundKeys::for_encryption(key);
    let padding = 16 - plaintext.len() % 16;
    let mut data = [plaintext, &[padding as u8; 16][..padding]].concat();
    let mut previous = *iv;
    for block in data.as_chunks_mut::<16>().0 {
        add(&mut previous, block);
        previous = one(&keys, previous);
        *block = previous;
    }
    data
}

/// The inverse of [`cbc_encrypt`].
///
/// # Errors
/// [`DecryptError`] for a wrong length or padding. One wrong key of 256 yields a right padding.
pub fn cbc_decrypt(
    key: &Key,
    iv: &[u8; 16],
    ciphertext: &[u8],
) -> Result<Zeroizing<Vec<u8>>, DecryptError> {
    let (blocks @ [_, ..], []) = ciphertext.as_chunks() else { return Err(DecryptError) };
    let keys = RoundKeys::for_decryption(key);
    let mut data = Zeroizing::new(Vec::with_capacity(ciphertext.len()));
    let mut last = Zeroizing::new([0; 16]);
    for (block, previous) in blocks.iter().zip([iv].into_iter().chain(blocks)) {
        *last = one(&keys, *block);
        add(&mut *last, previous);
        data.extend_from_slice(&*last);
    }
    let padding = last[15];
    let mut is_padded = padding.ct_gt(&0) & !padding.ct_gt(&16);
    for (from_end, byte) in (0..).zip(last.iter().rev()) {
        is_padded &= !padding.ct_gt(&from_end) | byte.ct_eq(&padding);
    }
    if !bool::from(is_padded) {
        return Err(DecryptError);
    }
    data.truncate(ciphertext.len() - usize::from(padding));
    Ok(data)
}

fn one(keys: &RoundKeys, block: Block) -> Block {
    let mut batch = Zeroizing::new([block; BATCH]);
    keys.apply(&mut batch);
    batch[0]
}

fn add(data: &mut [u8], other: &[u8]) {
    data.iter_mut().zip(other).for_each(|(byte, other)| *byte ^= other);
}
