//! A snapshot, as another organization may hand it over: any bytes, under hashes that match them.

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::sync::Arc;

use prost::Message as _;
use prost::encoding::bytes::encode as encode_field;
use serde_json::json;
use weft_crypto::sha256;
use weft_ledger::Ledger;
use weft_ledger::kv::memory::MemoryKv;
use weft_protos::common::ConfigEnvelope;
use weft_snapshot::{Progress, Snapshot, Source, import};

use crate::fixture::BUNDLE;
use crate::{edits, parts};

struct Files(BTreeMap<&'static str, Vec<u8>>);

impl Source for Files {
    fn open(&self, name: &str) -> io::Result<Box<dyn Read + '_>> {
        Ok(Box::new(self.0.get(name).ok_or(io::ErrorKind::NotFound)?.as_slice()))
    }
}

/// After the first byte, each part is an [edit](edits::apply) of the file that its kind chooses.
pub(crate) fn snapshot(data: &[u8]) {
    let Some((_, rest)) = data.split_first() else { return };
    let edited = |index: u8, valid: Vec<u8>| {
        let own = parts::split(rest).filter(|(kind, _)| kind % 10 == index);
        own.fold(valid, |bytes, (_, edit)| edits::apply(edit, &bytes))
    };
    let mut files: BTreeMap<&str, Vec<u8>> = (0..)
        .zip(valid_files())
        .map(|(index, (name, bytes))| (name, edited(index, bytes)))
        .collect();
    let hashes: BTreeMap<&str, String> =
        files.iter().map(|(name, bytes)| (*name, sha256(bytes).to_string())).collect();
    let signable = json!({
        "channel_name": BUNDLE.channel_id().as_str(),
        "last_block_number": 9,
        "last_block_hash": sha256(b"9").to_string(),
        "previous_block_hash": sha256(b"8").to_string(),
        "snapshot_files_raw_hashes": hashes,
        "state_db_type": "CouchDB",
    });
    let signable = edited(8, signable.to_string().into_bytes());
    let additional =
        json!({"snapshot_hash": sha256(&signable).to_string(), "last_block_commit_hash": ""});
    files.insert("_snapshot_signable_metadata.json", signable);
    files.insert(
        "_snapshot_additional_metadata.json",
        edited(9, additional.to_string().into_bytes()),
    );

    let store = Arc::new(MemoryKv::new());
    let imported = Snapshot::open(Files(files)).and_then(|snapshot| {
        import(&snapshot, &*store, &Progress::default(), |_| Ok(()))?;
        Ok(snapshot.metadata().clone())
    });
    assert!(
        imported.is_ok() || !rest.is_empty(),
        "the snapshot is valid without edits: {imported:?}"
    );
    let channel = imported.as_ref().map_or(BUNDLE.channel_id(), |metadata| &metadata.channel);
    let ledger = Ledger::open(store, channel.clone()).expect("the store opens");
    assert_eq!(ledger.height(), imported.map_or(0, |metadata| metadata.last_block + 1));
}

fn valid_files() -> [(&'static str, Vec<u8>); 8] {
    let config = ConfigEnvelope { config: Some(BUNDLE.config().clone()), last_update: None };
    let config = record(b"CHANNEL_CONFIG_ENV_BYTES", &config.encode_to_vec());
    let definition = [&b"slscc\0asset~collection"[..], &(!1_u64).to_be_bytes()].concat();
    // One collection, `c`, whose data lives for 20 blocks.
    let collections = b"\x0a\x07\x0a\x05\x0a\x01c\x28\x14";
    [
        ("public_state.data", file(&[&record(b"key", b"value"), &config])),
        ("public_state.metadata", b"\x01\x02\x05asset\x01\x00\x01".to_vec()),
        ("private_state_hashes.data", file(&[&record(&[1; 32], &[2; 32])])),
        ("private_state_hashes.metadata", b"\x01\x01\x09asset$$hc\x01".to_vec()),
        ("txids.data", file(&[b"first", b"second"])),
        ("txids.metadata", vec![1, 2]),
        ("confighistory.data", file(&[&definition, collections])),
        ("confighistory.metadata", vec![1, 1]),
    ]
}

fn record(key: &[u8], value: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for (tag, field) in [(1, key), (2, value), (4, &[1, 5, 0])] {
        encode_field(tag, &field.to_vec(), &mut bytes);
    }
    bytes
}

fn file(strings: &[&[u8]]) -> Vec<u8> {
    let mut bytes = vec![1];
    for string in strings {
        prost::encoding::encode_varint(string.len() as u64, &mut bytes);
        bytes.extend_from_slice(string);
    }
    bytes
}
