use std::process::Command;
use std::sync::Arc;

use weft_api::{CaSpec, RolloverSpec};
use weft_base::report;
use weft_model::NodeKind;
use weft_model::pki::rollover::{Phase, Rollover};

use super::*;
use crate::Runner;
use crate::channels::founding;
use crate::network::{LocalNetwork, UpOptions};
use crate::progress::Silent;

const CONSTRAINED: &str = "nameConstraints=critical,permitted;DNS:example.org";
const PLAIN: &str = "keyUsage=critical,keyCertSign,cRLSign";

/// A network whose nodes are never started.
struct Place {
    _directory: tempfile::TempDir,
    options: UpOptions,
    layout: Layout,
}

impl Place {
    fn new() -> Place {
        let directory = tempfile::tempdir().unwrap();
        let manifest = directory.path().join("network.yaml");
        // The contract's program must exist, though it never runs.
        let basic = include_str!("../../../../../examples/basic.yaml");
        fs::write(&manifest, basic.replace("asset-contract", "/bin/sh")).unwrap();
        let options = UpOptions {
            manifest: vec![manifest],
            manifest_folder: None,
            folder: directory.path().join("net"),
            weft: directory.path().join("weft"),
        };
        let layout = Layout::new(options.folder.clone());
        Place { _directory: directory, options, layout }
    }

    /// The state in which an earlier release left it: the CA is recorded, and was never tried.
    fn stuck(organization: &str) -> (Place, LocalNetwork) {
        let place = Place::new();
        let ca = place.put_ca(organization, "ca", CONSTRAINED);
        let mut state = State::default();
        state.cas.insert(material::record(organization, RootUse::Identity), pki::fingerprint(&ca));
        let tls = place.put_ca(organization, "tlsca", PLAIN);
        state.cas.insert(material::record(organization, RootUse::Tls), pki::fingerprint(&tls));
        state.save(&place.layout).unwrap();
        let local = Runner::prepare(&place.options, Arc::new(Silent)).unwrap().local;
        (place, local)
    }

    fn put_ca(&self, organization: &str, name: &str, extension: &str) -> Certificate {
        let directory = self.layout.organization(organization).join(name);
        fs::create_dir_all(&directory).unwrap();
        let arguments = format!(
            "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem \
             -out ca.pem -subj /CN=own-{name} -days 400 -addext {extension}"
        );
        let mut openssl = Command::new("openssl");
        let output = openssl.args(arguments.split_whitespace()).current_dir(&directory).output();
        assert!(output.as_ref().unwrap().status.success(), "{output:?}");
        Certificate::from_pem(&fs::read_to_string(directory.join(CERTIFICATE)).unwrap()).unwrap()
    }

    async fn up(&self) -> Result<LocalNetwork, String> {
        Runner::planned(&self.options, Arc::new(Silent))
            .await
            .map(|run| run.local)
            .map_err(|error| report(&error))
    }
}

/// Writes and records the channel's genesis block.
fn found_channel(local: &mut LocalNetwork) {
    let channel = local.network.channels[0].clone();
    founding::found_channel(local, &channel).map(drop).unwrap();
    local.state.save(&local.layout).unwrap();
}

fn begin_rollover(
    local: &LocalNetwork,
    generation: u32,
    subject: Option<&str>,
) -> Result<Rollover, String> {
    let identity_subject = subject.map(str::to_owned);
    let rollover =
        Some(RolloverSpec { generation, overlap: "0s".into(), new_keys: false, identity_subject });
    let spec = CaSpec { rollover, ..CaSpec::default() };
    let leaves = crate::network::survey::leaves(&local.nodes, "org1");
    let material = local.material("org1").unwrap();
    let begun = material.roll_over(&local.layout, generation, &spec, leaves, now());
    begun.map_err(|error| report(&error))
}

fn assert_nodes_accept_themselves(local: &LocalNetwork) {
    for node in &local.nodes {
        let (definition, identity) =
            weft_msp_folder::load(&node.folder.join("msp"), &node.msp_id).unwrap();
        weft_msp::NodeMsp::new(definition, identity).unwrap().check(now()).unwrap();
    }
}

#[tokio::test]
async fn a_ca_that_nodes_would_refuse_is_not_recorded() {
    for (organization, node) in [("org1", "peer0.org1"), (ORDERING, "orderer0")] {
        let place = Place::new();
        place.put_ca(organization, "ca", CONSTRAINED);
        let error = place.up().await.err().unwrap();
        assert!(error.contains(node) && error.contains("name constraints"), "{error}");
        assert_eq!(State::load(&place.layout).unwrap(), None);

        place.put_ca(organization, "ca", PLAIN);
        assert_nodes_accept_themselves(&place.up().await.unwrap());
    }
}

#[tokio::test]
async fn the_next_ca_of_a_rollover_is_tried_too() {
    let place = Place::new();
    let local = place.up().await.unwrap();
    place.put_ca("org1", "ca-1", CONSTRAINED);
    let error = begin_rollover(&local, 1, None).unwrap_err();
    assert!(error.contains("org1/ca-1") && error.contains("name constraints"), "{error}");
    place.put_ca("org1", "ca-1", PLAIN);
    for subject in [None, Some("CN=another")] {
        let error = begin_rollover(&local, 1, subject).unwrap_err();
        assert!(error.contains(r#"identitySubject to "CN=own-ca-1""#), "{error}");
    }
    begin_rollover(&local, 1, Some("CN=own-ca-1")).unwrap();
}

#[tokio::test]
async fn the_identity_ca_keeps_its_subject_unless_the_spec_names_another() {
    const EARLIER: &str = "O=Org1MSP, CN=ca.Org1MSP";
    let place = Place::new();
    place.put_ca("org1", "ca", PLAIN);
    let mut local = place.up().await.unwrap();
    let error = begin_rollover(&local, 1, Some("C=DE, L=Ulm, CN=ca")).unwrap_err();
    assert!(error.contains("a managed CA needs the form"), "{error}");

    let steps = [(1, None, "CN=own-ca"), (2, Some(EARLIER), EARLIER), (3, None, EARLIER)];
    for (generation, named, issuer) in steps {
        let begun = begin_rollover(&local, generation, named).unwrap();
        for phase in [Phase::Trusting, Phase::Reissuing, Phase::Done] {
            local.state.rollovers.insert("org1".into(), Rollover { phase, ..begun.clone() });
            local.state.save(&place.layout).unwrap();
            drop(local);
            local = place.up().await.unwrap();
            assert_nodes_accept_themselves(&local);
        }
        let [identity, tls] = &local.material("org1").unwrap().issuing;
        assert_eq!(identity.certificate().subject_text(), issuer);
        assert_eq!(tls.certificate().subject_cn().unwrap(), format!("tlsca-{generation}.Org1MSP"));
    }
}

#[tokio::test]
async fn a_recorded_ca_that_nodes_refuse_gives_way_to_one_that_they_accept() {
    let (place, local) = Place::stuck("org1");
    drop(local);
    let key = place.layout.node("org1", "peer0.org1").join("msp/keystore/key.pem");
    let kept = || (fs::read(&key).unwrap(), State::load(&place.layout).unwrap().unwrap().cas);
    let before = kept();
    // The trial does not stop a network that has the CA already.
    place.up().await.unwrap();

    place.put_ca("org1", "ca", CONSTRAINED);
    let error = place.up().await.err().unwrap();
    assert!(error.contains("name constraints"), "{error}");
    assert_eq!(kept(), before);

    place.put_ca("org1", "ca", PLAIN);
    assert_nodes_accept_themselves(&place.up().await.unwrap());
    assert_eq!(kept().0, before.0);

    place.put_ca("org1", "ca", PLAIN);
    let error = place.up().await.err().unwrap();
    assert!(error.contains("was altered"), "{error}");
}

#[tokio::test]
async fn a_refused_ca_stays_while_a_channel_has_it() {
    let (place, mut local) = Place::stuck("org1");
    found_channel(&mut local);
    drop(local);
    place.put_ca("org1", "ca", PLAIN);
    let error = place.up().await.err().unwrap();
    assert!(error.contains("was altered"), "{error}");
}

#[tokio::test]
async fn the_channels_of_refused_orderers_are_set_aside() {
    let (place, mut local) = Place::stuck(ORDERING);
    found_channel(&mut local);
    let data = local.nodes_of(NodeKind::Orderer).next().unwrap().data_dir();
    files::write(&data.join("ledger"), b"blocks").unwrap();
    drop(local);

    fs::remove_dir_all(place.layout.ca(ORDERING, RootUse::Identity)).unwrap();
    let local = place.up().await.unwrap();
    assert_nodes_accept_themselves(&local);
    assert!(local.state.channels.is_empty());
    assert!(!data.exists() && !place.layout.channels().exists());
    assert_eq!(fs::read(data.with_file_name("data.refused-ca").join("ledger")).unwrap(), b"blocks");
}
