//! Blocks in the form of Fabric's block files.

use bytes::Bytes;
use prost::encoding::encode_varint;
use weft_protos::common::Block;

/// A block's record in a file.
#[must_use]
pub fn encode(block: &Block) -> Vec<u8> {
    let header = block.header.clone().unwrap_or_default();
    let mut body = Vec::new();
    encode_varint(header.number, &mut body);
    put(&header.data_hash, &mut body);
    put(&header.previous_hash, &mut body);
    put_all(&block.data.clone().unwrap_or_default().data, &mut body);
    put_all(&block.metadata.clone().unwrap_or_default().metadata, &mut body);
    let mut record = Vec::new();
    put(&body, &mut record);
    record
}

fn put_all(strings: &[Bytes], to: &mut Vec<u8>) {
    encode_varint(strings.len() as u64, to);
    strings.iter().for_each(|string| put(string, to));
}

fn put(string: &[u8], to: &mut Vec<u8>) {
    encode_varint(string.len() as u64, to);
    to.extend_from_slice(string);
}
