//! What administrators put on disk: an MSP folder, a `configtx.yaml`.

use std::fs;

use bytes::Bytes;
use weft_config::configtx::{self, Files};
use weft_config::genesis;
use weft_crypto::pem;
use weft_msp::Msp;
use weft_protos::msp::FabricMspConfig;
use weft_testkit::clock::NOW;
use weft_types::{MspId, Signer as _};

use crate::fixture::BUNDLE;
use crate::parts::split;

/// The files of a folder by the kind of a part, and the PEM label that the part gets. A key is always
/// PEM: a URI in its place names code to load.
const FILES: [(&str, &str); 10] = [
    ("config.yaml", ""),
    ("cacerts/ca.pem", pem::CERTIFICATE),
    ("cacerts/text.pem", ""),
    ("intermediatecerts/ca.pem", pem::CERTIFICATE),
    ("admincerts/admin.pem", pem::CERTIFICATE),
    ("tlscacerts/ca.pem", pem::CERTIFICATE),
    ("tlsintermediatecerts/ca.pem", pem::CERTIFICATE),
    ("crls/crl.pem", pem::X509_CRL),
    ("signcerts/cert.pem", pem::CERTIFICATE),
    ("keystore/key.pem", pem::PRIVATE_KEY),
];

/// A folder, as a node reads it at its start.
pub(crate) fn msp_folder(data: &[u8]) {
    let folder = tempfile::tempdir().expect("a folder");
    for (kind, part) in split(data) {
        let (path, label) = FILES[usize::from(kind) % FILES.len()];
        let path = folder.path().join(path);
        let contents =
            if label.is_empty() { part.to_vec() } else { pem::encode(label, part).into() };
        fs::create_dir_all(path.parent().expect("a folder"))
            .and_then(|()| fs::write(path, contents))
            .expect("a file");
    }
    if let Ok((definition, signer)) =
        weft_msp_folder::load(folder.path(), &MspId::new("A").expect("an id"))
        && let Ok(msp) = Msp::new(&definition)
    {
        let _ =
            msp.deserialize_identity(&signer.serialized_identity()).map(|one| one.validate(NOW));
    }
}

struct Fixture;

impl Files for Fixture {
    fn read(&self, _: &str) -> Result<Bytes, String> {
        Ok(BUNDLE.tls_root_certs().remove(0))
    }

    fn msp(&self, _: &str, id: &MspId) -> Result<FabricMspConfig, String> {
        Ok(FabricMspConfig { name: id.to_string(), ..BUNDLE.organizations()[0].msp.clone() })
    }
}

/// A file with profiles, as far as their genesis blocks.
pub(crate) fn configtx(data: &[u8]) {
    for name in ["Solo", "Raft", "Bft"] {
        let (text, channel) = (String::from_utf8_lossy(data), BUNDLE.channel_id().clone());
        let _ = configtx::profile(&text, name, channel, NOW, &Fixture)
            .map(|profile| genesis::block(&profile));
    }
}
