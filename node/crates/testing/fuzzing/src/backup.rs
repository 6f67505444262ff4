//! A backup in a directory, written by somebody who has its key, or by somebody who has not.

use std::fs;
use std::sync::{Arc, LazyLock};

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use aws_lc_rs::hkdf::{HKDF_SHA256, Salt};
use tempfile::TempDir;
use tokio::runtime::Runtime;
use weft_archive::{Backup, Keys, Repository, Segment};
use weft_crypto::sha256;

const ID: &str = "basic_20270101T030000Z_9f2c";
const KEY: [u8; 16] = [7; 16];

static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| {
    tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime")
});

/// The first byte says whether the rest is what the destination has, what is sealed, or what is
/// compressed and sealed. It is read as a segment, and as an index.
pub(crate) fn backup(data: &[u8]) {
    let Some((layer, rest)) = data.split_first() else { return };
    let stored = match layer % 3 {
        0 => rest.to_vec(),
        1 => seal(rest),
        _ => seal(&lz4_flex::block::compress_prepend_size(rest)),
    };
    let digest = sha256(&stored);
    let segment =
        Segment { digest: digest.to_string(), bytes: stored.len() as u64, ..Segment::default() };
    let top = TempDir::new().expect("a directory");
    let directory = top.path().join("backups").join(ID);
    fs::create_dir_all(&directory).expect("a directory");
    fs::write(directory.join(&segment.digest), &stored).expect("a file");
    fs::write(directory.join("index"), [&[1], &digest[..], &stored].concat()).expect("a file");
    let backup = Backup {
        repository: Repository::folder(top.path(), "backups").expect("a repository"),
        id: ID.to_owned(),
        keys: Arc::new(Keys::parse(&hex::encode(KEY)).expect("a key")),
    };
    RUNTIME.block_on(async {
        let verified = backup.verify(&[segment]).await;
        let index = backup.index::<serde_json::Value>().await;
        assert!(layer % 3 != 0 || (verified.is_err() && index.is_err()), "only the key seals");
        let is_unopened = verified.is_err_and(|error| error.to_string().ends_with("is altered"));
        assert!(layer % 3 != 2 || !is_unopened, "what is sealed with the key opens");
        for segments in index.iter().flat_map(|index| index.copies.values()) {
            let _whole_or_damaged = backup.verify(segments).await;
        }
    });
}

/// Seals any bytes as the format says. The archive itself seals only what it has compressed.
fn seal(packed: &[u8]) -> Vec<u8> {
    let salt = [0; 32];
    let secret = Salt::new(HKDF_SHA256, &salt).extract(&KEY);
    let info = [b"weft backup ", ID.as_bytes()];
    let key = UnboundKey::from(secret.expand(&info, &AES_256_GCM).expect("a key"));
    let mut sealed = packed.to_vec();
    let nonce = Nonce::assume_unique_for_key([0; 12]);
    LessSafeKey::new(key)
        .seal_in_place_append_tag(nonce, Aad::empty(), &mut sealed)
        .expect("sealed");
    [&salt[..], &sealed].concat()
}
