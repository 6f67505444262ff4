//! Private keys in a project, in each of their forms, and the directories in which Weft keeps them.

use std::io::Write as _;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::write::{DeflateEncoder, GzEncoder};
use rawzip::CompressionMethod;
use weft_builder::{Omission, Source};
use weft_crypto::PrivateKey;

use crate::packing::{names, packed, project};
use crate::support::write;

const PLAIN: (&str, &str) = ("package.json", "{}");
const GO: [(&str, &str); 2] = [("go.mod", "module a.test/cc\n"), ("main.go", "package main\n")];

fn pem() -> String {
    PrivateKey::generate().unwrap().to_pkcs8_pem().unwrap().to_string()
}

fn body(pem: &str) -> String {
    pem.lines().filter(|line| !line.starts_with('-')).collect()
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

fn tar(bytes: &[u8]) -> Vec<u8> {
    let mut header = tar::Header::new_ustar();
    header.set_size(bytes.len() as u64);
    let mut archive = tar::Builder::new(Vec::new());
    archive.append_data(&mut header, "file", bytes).unwrap();
    archive.into_inner().unwrap()
}

fn zip(name: &str, bytes: &[u8]) -> Vec<u8> {
    let mut encoder = DeflateEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(bytes).unwrap();
    zip_of(name, CompressionMethod::DEFLATE, &encoder.finish().unwrap())
}

/// A ZIP archive of one file that is compressed already. Its size and checksum are not read.
fn zip_of(name: &str, method: CompressionMethod, data: &[u8]) -> Vec<u8> {
    let mut archive = rawzip::ZipArchiveWriter::new(Vec::new());
    let (mut entry, config) = archive.new_file(name).compression_method(method).start().unwrap();
    let mut writer = config.wrap(&mut entry);
    writer.write_all(data).unwrap();
    let (_, descriptor) = writer.finish().unwrap();
    entry.finish(descriptor).unwrap();
    archive.finish().unwrap()
}

fn is_packed(bytes: &[u8]) -> bool {
    let dir = project(&[PLAIN]);
    std::fs::write(dir.path().join("notes.txt"), bytes).unwrap();
    let source = Source::read(dir.path(), &[], false).unwrap();
    let is_packed = source.files().len() == 2;
    let is_reported = source.warnings().concat().contains("notes.txt: left out");
    assert_ne!(is_packed, is_reported);
    is_packed
}

fn refusal(dir: &Path) -> String {
    Source::read(dir, &[], false).unwrap_err().to_string()
}

#[test]
fn a_key_is_left_out_in_every_form_under_any_name() {
    let key = pem();
    let encoded = STANDARD.encode(&key);
    let wrapped = Vec::from_iter(encoded.as_bytes().chunks(76)).join(&b"\n    "[..]);
    let forms: [(&str, Vec<u8>); 17] = [
        ("PEM", key.clone().into()),
        ("late", ("a line\n".repeat(50_000) + &key).into()),
        ("OpenSSH", key.replace("PRIVATE", "OPENSSH PRIVATE").into()),
        ("wallet", format!(r#"{{"credentials": {{"privateKey": {key:?}}}}}"#).into()),
        ("profile", format!("pem: |\n  {}", key.replace('\n', "\n  ")).into()),
        ("Secret", format!("kind: Secret\ndata:\n  tls.key: {encoded}\ntype: Opaque\n").into()),
        ("wrapped", [b"key: >\n    ", &wrapped[..], b"\n"].concat()),
        ("bare", format!("KEY={}\n", body(&key)).into()),
        ("PKCS #8", STANDARD.decode(body(&key)).unwrap()),
        ("SEC 1", [&b"\x30\x77\x02\x01\x01\x04\x20"[..], &[7; 114]].concat()),
        ("PKCS #1", b"\x30\x82\x04\xa3\x02\x01\x00\x02\x82\x01\x01\x00".into()),
        ("encrypted", b"\x30\x81\xec\x30\x57\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x05\x0d".into()),
        (
            "PKCS #12",
            b"\x30\x80\x02\x01\x03\x30\x80\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07".into(),
        ),
        ("JKS", b"\xfe\xed\xfe\xed\0\0\0\x02".into()),
        ("JWK", format!(r#"{{"kty": "EC", "d": "{}"}}"#, "a-".repeat(22)).into()),
        ("package", gzip(&tar(&gzip(&tar(key.as_bytes()))))),
        ("ZIP", zip("eve/key.pem", key.as_bytes())),
    ];
    for (form, bytes) in forms {
        assert!(!is_packed(&bytes), "{form}");
    }
}

#[test]
fn an_archive_that_cannot_be_searched_is_left_out() {
    for start in [
        &b"\xfd7zXZ\0\0\x04"[..],
        b"BZh91AY&SY",
        b"\x28\xb5\x2f\xfd",
        b"\x50\x2a\x4d\x18",
        b"7z\xbc\xaf\x27\x1c",
        b"Rar!\x1a\x07\x01\0",
        b"\x04\x22\x4d\x18",
        b"\x1f\x9d\x90",
        b"\x5d\0\0\x80\0\xff\xff\xff\xff\xff\xff\xff\xff",
        // ZIP without its directory.
        b"PK\x03\x04\x14\0\x08\x08\x08\0",
    ] {
        assert!(!is_packed(&[start, &[7; 100]].concat()), "{start:?}");
    }
    assert!(!is_packed(&gzip(&tar(b"BZh91AY&SY"))));
    assert!(is_packed(b"BZh9 begins a file of bzip2"));
    assert!(!is_packed(&zip_of("notes", CompressionMethod::new(12), b"bzip2")));
    let mut with_password = zip("notes", b"anything");
    let directory = memchr::memmem::rfind(&with_password, b"PK\x01\x02").unwrap();
    with_password[directory + 8] |= 1;
    assert!(!is_packed(&with_password));
}

#[test]
fn a_zip_archive_is_searched_whole_wherever_it_stands_in_its_file() {
    let forms = |text: String| {
        let (secret, other) = (zip("a", text.as_bytes()), zip("notes", b"anything"));
        let encoded = STANDARD.encode(&text).into_bytes();
        let stored = [b"PK\x03\x04\n", &encoded[..]].concat();
        let stored = [b"notes\n", &stored[..]].concat();
        [
            ("behind a script", [b"#!/bin/sh\nexec java -jar $0\n", &secret[..]].concat()),
            ("behind a header's bytes", zip_of("notes", CompressionMethod::STORE, &stored)),
            ("first of two", [&secret[..], &other].concat()),
            ("in the script", [&encoded[..], b"\n", &other].concat()),
            ("behind the archive", [&other[..], b"\n", &encoded].concat()),
        ]
    };
    let packed = forms(pem()).into_iter().filter(|(_, bytes)| is_packed(bytes));
    assert_eq!(packed.map(|(form, _)| form).collect::<Vec<_>>(), [""; 0]);
    for (form, bytes) in forms("no secret".to_owned()) {
        assert!(is_packed(&bytes), "{form}");
    }
}

#[test]
fn no_size_or_depth_hides_a_key() {
    let der = STANDARD.decode(body(&pem())).unwrap();
    let after = |bytes: usize, key: String| (" ".repeat(bytes) + "." + &key).into_bytes();
    let layers = |count, bytes: &[u8]| (0..count).fold(bytes.to_vec(), |inner, _| gzip(&inner));
    let forms: [(&str, Vec<u8>); 7] = [
        ("late in a text", after(5 << 20, STANDARD.encode(pem()))),
        ("late in a ZIP archive's file", zip("notes", &after(300 << 10, pem()))),
        ("second part of a gzip file", [gzip(b"first"), gzip(pem().as_bytes())].concat()),
        ("ZIP in tar", gzip(&tar(&zip("key", &der)))),
        ("five layers", layers(5, &der)),
        ("too many layers", layers(9, b"anything")),
        ("too many bytes", gzip(&vec![0; 1 << 20]).repeat(257)),
    ];
    let packed = forms.iter().filter(|(_, bytes)| is_packed(bytes)).map(|(form, _)| *form);
    assert_eq!(packed.collect::<Vec<_>>(), [""; 0]);
    assert!(is_packed(&layers(8, b"anything")));
    assert!(is_packed(&gzip(&tar(&zip("notes", &after(300 << 10, String::new()))))));
}

#[test]
fn a_prepared_transaction_is_left_out_if_it_has_transient_data() {
    let file = |payload: &[u8]| {
        let header = [&b"\x0a\xc8\x01"[..], &[7; 200]].concat();
        let proposal = [&header[..], &[0x12, payload.len().try_into().unwrap()], payload].concat();
        let message = STANDARD.encode(proposal);
        format!(r#"{{"stage": {{"proposal": {{"endorsers": []}}}}, "message": "{message}"}}"#)
    };
    let secret = file(b"\x0a\x03Put\x12\x09\x0a\x01k\x12\x044711");
    assert!(!is_packed(secret.as_bytes()));
    assert!(!is_packed(&gzip(&tar(secret.as_bytes()))));
    assert!(is_packed(file(b"\x0a\x03Put").as_bytes()));
}

#[test]
fn what_only_looks_like_a_key_is_packed() {
    let (begin, end) = ("-----BEGIN PRIVATE KEY-----", "-----END PRIVATE KEY-----");
    for text in [
        format!("text.replace('{begin}', '').replace('{end}', '')"),
        format!("`{begin}\\n${{key}}\\n{end}`"),
        format!("{begin}\n...\n{end}"),
        // The starts of a certificate and of a public key.
        "MIICKTCCAdCgAwIBAgIRAKZ1234567890abcdefghijkwCgYIKoZIzj0EAwIw".to_owned(),
        "MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE1234567890abcdefghijklmnopqr".to_owned(),
        r#"{"kty": "EC", "x": "1234567890123456789012345678901234567890123"}"#.to_owned(),
    ] {
        assert!(is_packed(text.as_bytes()), "{text}");
    }
    assert!(is_packed(&zip("io/netty/OpenSsl.class", pem().as_bytes())));
}

#[test]
fn a_key_that_the_build_uses_is_refused_until_the_user_asks_for_it() {
    let key = pem();
    let code = format!("const key = `{key}`");
    let embeds = ("embed.go", "package main\n//go:embed data\nvar files embed.FS\n");
    for (files, name) in [
        (vec![PLAIN, ("sign.js", &code)], "sign.js"),
        (vec![GO[0], GO[1], embeds, ("data/own.pem", &key)], "own.pem"),
        (vec![("pom.xml", "<project/>"), ("src/main/resources/own.pem", &key)], "own.pem"),
        (vec![GO[0], GO[1], embeds, ("data/rates.bz2", "BZh91AY&SY")], "rates.bz2"),
    ] {
        let dir = project(&files);
        let said = refusal(dir.path());
        assert!(said.contains(&format!("`!{name}`")), "{said}");
        write(&dir.path().join(".weftignore"), &format!("!{name}\n"));
        assert!(names(&packed(dir.path(), &[])).iter().any(|file| file.ends_with(name)));
    }
}

#[test]
fn keys_of_tests_and_of_dependencies_do_not_stop_a_build() {
    let code = format!("package lib\nconst key = `{}`", pem());
    let dir = project(&[GO[0], GO[1], ("a_test.go", &code), ("vendor/a.test/lib/a.go", &code)]);
    let expected = ["src/go.mod", "src/main.go", "src/vendor/a.test/lib/a.go"];
    assert_eq!(names(&packed(dir.path(), &[])), expected);
}

#[test]
fn copies_backups_and_exports_are_known_by_their_contents() {
    let segment = format!("nightly/{}", "ab".repeat(32));
    let dir = project(&[
        PLAIN,
        (".weftignore", "!copy\n"),
        ("copy/state.json", ""),
        ("copy/weft.yaml", ""),
        ("copy/org1/nodes/peer0/data/000001.sst", ""),
        ("ledger/CURRENT", ""),
        ("ledger/SYNCED", ""),
        ("nightly/index", ""),
        (&segment, ""),
        ("eve/msp/keystore/key.pem", &pem()),
        ("eve/tls/client.crt", ""),
        ("lib/state.json", ""),
    ]);
    let source = Source::read(dir.path(), &[], false).unwrap();
    assert_eq!(source.files(), ["lib/state.json", "package.json"].map(Path::new));
    assert!(source.left_out().contains(&("copy".into(), Omission::Network)));
}
