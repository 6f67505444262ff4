//! The files inside an archive.

use std::io::Read;

use flate2::read::{DeflateDecoder, MultiGzDecoder};
use rawzip::{CompressionMethod, ZipArchive, ZipSliceArchive};

const GZIP: &[u8] = b"\x1f\x8b";
/// The starts of xz, Zstandard, 7z, RAR, LZ4 in both its forms, lzip and lzop.
const CLOSED_ARCHIVES: [&[u8]; 8] = [
    b"\xfd7zXZ\0",
    b"\x28\xb5\x2f\xfd",
    b"7z\xbc\xaf\x27\x1c",
    b"Rar!\x1a\x07",
    b"\x04\x22\x4d\x18",
    b"\x02\x21\x4c\x18",
    b"LZIP\x01",
    b"\x89LZO\0",
];
/// The longest digest. One of the many in a lock file may begin like an archive by chance.
const MAX_DIGEST_BYTES: usize = 64;
const ZIP: &[u8] = b"PK\x03\x04";
const TAR_MAGIC_AT: usize = 257;

/// The contents of one file of an archive.
pub(super) type File<'a> = Box<dyn Read + 'a>;

/// What kind of archive some bytes are.
pub(super) enum Archive<'a> {
    /// One whose files can be read.
    Open(Box<dyn Iterator<Item = File<'a>> + 'a>),
    /// One for which Weft has no decoder or no password.
    Closed,
}

impl<'a> Archive<'a> {
    /// `None` if the bytes are no archive.
    pub(super) fn of(bytes: &'a [u8]) -> Option<Self> {
        let is_tar = bytes.get(TAR_MAGIC_AT..).is_some_and(|rest| rest.starts_with(b"ustar"));
        if is_closed_archive(bytes) {
            Some(Self::Closed)
        } else if bytes.starts_with(GZIP) {
            Some(Self::open([Box::new(MultiGzDecoder::new(bytes)) as File<'a>]))
        } else if is_tar && !bytes.starts_with(ZIP) {
            Some(tar_files(bytes).map_or(Self::Closed, Self::open))
        } else if let Ok(zip) = ZipArchive::from_slice(bytes) {
            Some(zip_files(&zip).map_or(Self::Closed, Self::open))
        } else {
            bytes.starts_with(ZIP).then_some(Self::Closed)
        }
    }

    fn open(files: impl IntoIterator<Item = File<'a>> + 'a) -> Self {
        Self::Open(Box::new(files.into_iter()))
    }
}

/// Whether this is a kind of archive for which Weft has no decoder.
fn is_closed_archive(bytes: &[u8]) -> bool {
    match bytes {
        // bzip2.
        [b'B', b'Z', b'h', b'1'..=b'9', rest @ ..] => rest.starts_with(b"1AY&SY"),
        // A skippable frame, with which `pzstd` begins.
        [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => bytes.len() > MAX_DIGEST_BYTES,
        // `compress`.
        [0x1f, 0x9d, 0x89..=0x90, ..] => bytes.len() > MAX_DIGEST_BYTES,
        // LZMA, as a stream of unknown size.
        [0x5d, 0, 0, _, _, rest @ ..] => rest.starts_with(&[0xff; 8]),
        _ => CLOSED_ARCHIVES.iter().any(|magic| bytes.starts_with(magic)),
    }
}

/// The files of a ZIP archive, and the bytes before and behind it. Java's classes are left out: Netty,
/// which every contract's jar has, probes its TLS library with a key.
///
/// `None` if the archive is damaged, or a file is encrypted or compressed in another way than by Deflate.
fn zip_files<'a>(zip: &ZipSliceArchive<&'a [u8]>) -> Option<Vec<File<'a>>> {
    let bytes = *zip.get_ref();
    let part = |from: u64, to: u64| bytes.get(from.try_into().ok()?..to.try_into().ok()?);
    let mut files: Vec<File<'a>> = Vec::new();
    let mut start = zip.directory_offset();
    for entry in zip.entries() {
        let entry = entry.ok().filter(|entry| !entry.flags().is_encrypted())?;
        start = start.min(entry.local_header_offset());
        if entry.file_path().as_ref().ends_with(b".class") {
            continue;
        }
        let (from, to) = zip.get_entry(entry.wayfinder()).ok()?.compressed_data_range();
        files.push(match entry.compression_method() {
            CompressionMethod::STORE => Box::new(part(from, to)?),
            CompressionMethod::DEFLATE => Box::new(DeflateDecoder::new(part(from, to)?)),
            _ => return None,
        });
    }
    files.push(Box::new(part(0, start)?));
    files.push(Box::new(part(zip.end_offset(), bytes.len() as u64)?));
    Some(files)
}

/// `None` if the archive is damaged.
fn tar_files(tar: &[u8]) -> Option<Vec<File<'_>>> {
    let mut archive = tar::Archive::new(tar);
    // Archives that were joined have an end in the middle.
    archive.set_ignore_zeros(true);
    let files = archive.entries().ok()?.raw(true).map(|entry| {
        let entry = entry.ok()?;
        let data = tar.get(usize::try_from(entry.raw_file_position()).ok()?..)?;
        Some(Box::new(data.take(entry.size())) as File<'_>)
    });
    files.collect()
}
