//! Profiles of `configtx.yaml`. `e2e/clients/fabric-tools.mjs` compares them with configtxgen's.
#![allow(clippy::unwrap_used, missing_docs)]

use std::time::Duration;

use bytes::Bytes;
use weft_config::configtx::{self, ConfigtxError, Files};
use weft_config::genesis::{self, ChannelProfile};
use weft_protos::msp::FabricMspConfig;
use weft_testkit::Org;
use weft_testkit::clock::NOW;
use weft_types::MspId;

const TEXT: &str = include_str!("../../../../fuzz/corpus/configtx/seed-profiles.yaml");

struct Folder(Org);

impl Files for Folder {
    fn read(&self, path: &str) -> Result<Bytes, String> {
        Ok(self.0.tls(path, &["localhost"]).cert_pem())
    }

    fn msp(&self, path: &str, _: &MspId) -> Result<FabricMspConfig, String> {
        if path == "msp" { Ok(self.0.msp_config()) } else { Err(format!("no {path}")) }
    }
}

fn profile(text: &str, name: &str) -> Result<ChannelProfile, ConfigtxError> {
    configtx::profile(text, name, "supply".parse().unwrap(), NOW, &Folder(Org::new("Org1MSP")))
}

#[test]
fn own_keys_come_before_merged_ones_at_every_depth() {
    for (name, kind, seconds) in [("Solo", "solo", 3), ("Raft", "etcdraft", 1), ("Bft", "BFT", 1)] {
        let profile = profile(TEXT, name).unwrap();
        genesis::block(&profile).unwrap();
        let orderer = profile.orderer;
        assert_eq!(
            (orderer.consensus.name(), orderer.batch_timeout),
            (kind, Duration::from_secs(seconds))
        );
        assert_eq!(
            (orderer.batch_size.preferred_max_bytes, orderer.batch_size.max_message_count),
            (512 * 1024, 500)
        );
        assert_eq!(Vec::from_iter(orderer.capabilities), ["V2_0"]);
    }
}

#[test]
fn a_mistake_is_named_with_its_place() {
    for (right, wrong, expected) in [
        ("  Raft:", "  Other:", "Profiles: has no Raft; there are: Bft, Other, Solo"),
        ("512 KB", "5 GB", "Profiles.Raft.Orderer.BatchSize.PreferredMaxBytes: must be a size"),
        (
            "ElectionTick",
            "Election",
            "Orderer.EtcdRaft.Options.Election: is unknown; there are Tick",
        ),
        ("MSPDir: msp", "MSPDir: gone", "Orderer.Organizations[0].MSPDir: no gone"),
        ("Type: Signature", "Type: ImplicitMeta", "Admins.Type: this rule is of Signature"),
        ("etcdraft", "kafka", "OrdererType: must be solo, etcdraft or BFT"),
        ("&org", "", "YAML: unknown anchor at line"),
    ] {
        let error = profile(&TEXT.replace(right, wrong), "Raft").unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_profile_can_name_its_hash() {
    let naming = |hash: &str| {
        let text = TEXT.replace("  Raft:", &format!("  Raft:\n    HashingAlgorithm: {hash}"));
        profile(&text, "Raft").map(|profile| profile.suite.hash_name())
    };
    assert_eq!(profile(TEXT, "Raft").unwrap().suite.hash_name(), "SHA256");
    assert_eq!(naming("SM3").unwrap(), "SM3");
    assert!(naming("MD5").unwrap_err().to_string().contains("must be SHA256 or SM3"));
}
