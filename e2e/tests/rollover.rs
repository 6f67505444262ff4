//! Certificates over the years, on a network of processes: roots roll over under load, a user is
//! revoked, and a network comes back whose certificates expired while it was down.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::collections::BTreeSet;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use crate::servers::files_below;
use crate::support::faults::{BFT, check, faketime};
use crate::support::{
    BASIC, PATIENCE, authority, eventually, node_named, now, tls_of, user, user_tls, valid,
};
use tokio::process::Command;
use tokio::time::{Instant, sleep, timeout};
use tokio_stream::StreamExt;
use weft_client::{Call, Gateway};
use weft_config::block::bundle_from_block;
use weft_e2e::load::{Pace, Persistent, assert_all_there};
use weft_e2e::{LocalNetwork, connection, in_suite, programs};
use weft_local::certificates::material::load_tls_roots;
use weft_model::pki::RootUse;
use weft_model::pki::rollover::Phase;
use weft_msp::SigningIdentity;
use weft_rpc::https::{Client, ClientOptions};
use weft_rpc::tls::{ReloadingTls, RootSet};

const EVERY_ROOT: &[&str] = &["ca", "rollover", "ordering", "org1", "org2"];
const PACE: Pace = Pace { clients: 2, pause: Duration::from_millis(200) };

fn weft(network: &LocalNetwork, args: &[&str]) -> Command {
    let mut command = Command::new(programs().unwrap().join("weft"));
    command.arg("--dir").arg(network.dir()).args(args).kill_on_drop(true);
    command
}

async fn succeed(command: &mut Command) {
    let output = command.output().await.unwrap();
    print!("{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
    assert!(output.status.success(), "{command:?}");
}

/// The CAs that the channel trusts.
async fn trusted(network: &LocalNetwork) -> BTreeSet<Vec<u8>> {
    let block = network.peer(0, 0).unwrap().config_block(&network.channel().unwrap()).await;
    let bundle = bundle_from_block(&block.unwrap()).unwrap();
    let msps = ["OrdererMSP", "Org1MSP", "Org2MSP"].map(|id| bundle.msps().get(id).unwrap());
    msps.iter().flat_map(|msp| msp.cas()).map(|ca| ca.der().to_vec()).collect()
}

/// The Gateway of the second organization, which knows an identity of the first by the channel alone.
fn gateway_for(network: &LocalNetwork, identity: SigningIdentity) -> Gateway {
    let org = &network.connection().unwrap().orgs[1];
    Gateway::new(
        connection(org, &org.peer).unwrap(),
        network.channel().unwrap(),
        Arc::new(identity),
    )
}

fn put(key: &str) -> Call {
    Call::new("asset", "Put", [key, key])
}

async fn is_refused(gateway: Gateway) {
    let refusal = gateway.submit(put("late")).await.unwrap_err();
    assert!(format!("{refusal:?}").contains("access denied"), "{refusal:?}");
}

/// Has `work` replace every root under load, and checks what came of it.
async fn roll_over(manifest: &str, work: impl AsyncFnOnce(&LocalNetwork)) {
    let network = LocalNetwork::start(manifest).await.unwrap();
    let (old, former) = (trusted(&network).await, user(&network, "org1", "user1"));
    let (began, connect) = (Instant::now(), async |org| network.gateway(org));
    let ((), written) = Persistent::during(PACE, connect, work(&network)).await.unwrap();
    let (took, count, retries) = (began.elapsed(), written.keys.len(), written.retries);
    println!("{took:.0?}: {count} commits, {retries} retries, the slowest {:.1?}", written.slowest);
    check(&network, &written.keys).await;
    let new = trusted(&network).await;
    assert!(new.len() == old.len() && new.is_disjoint(&old));
    is_refused(gateway_for(&network, former)).await;

    // The manifest knows nothing of it. A new peer verifies the chain across both generations.
    network.down().await.unwrap();
    let grown = manifest.replace("mspId: Org2MSP", "mspId: Org2MSP\n  peers: {replicas: 2}");
    network.apply(&grown).await.unwrap();
    network.gateway(0).unwrap().submit(put("after")).await.unwrap();
    network.settled().await.unwrap();
    assert_all_there(&network.gateway_at(1, 1).unwrap(), &written.keys).await.unwrap();
    assert_eq!(trusted(&network).await, new);
}

#[tokio::test(flavor = "multi_thread")]
async fn every_root_of_a_bft_network_rolls_over_under_load() {
    roll_over(BFT, async |network| succeed(&mut weft(network, EVERY_ROOT)).await).await;
}

/// The content of every key file and password in the network's directory, but for those of retired CAs.
fn credentials(network: &LocalNetwork) -> BTreeSet<Vec<u8>> {
    let mut files = files_below(&network.dir());
    files.retain(|file| {
        let name = file.file_name().unwrap().to_str().unwrap();
        let is_of_first_ca = ["ca/key.pem", "tlsca/key.pem"].iter().any(|ca| file.ends_with(ca));
        (name.ends_with(".key") || ["key.pem", "password"].contains(&name)) && !is_of_first_ca
    });
    files.iter().map(|file| std::fs::read(file).unwrap()).collect()
}

/// Nothing that a copy of the directory has from before still works.
async fn replace_keys(manifest: &str) {
    let with_server = manifest.replace("mspId: Org1MSP", "mspId: Org1MSP\n  ca: {server: {}}");
    let work = async |network: &LocalNetwork| {
        let leaked = credentials(network);
        let admins = ["org1", "ordering"].map(|org| user(network, org, "admin"));
        let certificates = ["org1", "ordering"].map(|org| user_tls(network, org, "admin"));
        // One that the thief issues with the CA's key, so that no list could name it.
        let ca = authority(network, "ordering", RootUse::Tls);
        let forged = tls_of(&ca, valid(&ca));
        succeed(&mut weft(network, &["ca", "replace-keys"])).await;

        let new = credentials(network);
        assert!(new.len() > leaked.len() && new.is_disjoint(&leaked));
        for admin in admins {
            let gateway = gateway_for(network, admin);
            let refusal = gateway.evaluate(Call::new("asset", "Get", ["a"])).await.unwrap_err();
            assert!(format!("{refusal:?}").contains("access denied"), "{refusal:?}");
        }
        let url =
            format!("https://{}/participation/v1/channels", node_named(network, "orderer0").extra);
        let roots = load_tls_roots(&network.layout(), "ordering").unwrap();
        let list = async |certificate| {
            let roots = roots.iter().map(|ca| ca.der().to_vec().into()).collect();
            let roots = RootSet::fixed(roots).unwrap();
            let tls = ReloadingTls::from_parts(Some(certificate), roots, RootSet::new());
            Client::new(tls, ClientOptions::default()).get(&url).await.map(|answer| answer.status)
        };
        assert!(list(user_tls(network, "ordering", "admin")).await.unwrap().is_success());
        for certificate in certificates.into_iter().chain([forged]) {
            // The listener reads its roots at its own pace.
            eventually("the handshake fails", || async {
                list(certificate.clone()).await.is_err()
            })
            .await;
        }
    };
    roll_over(&with_server, work).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn all_keys_of_a_raft_network_are_replaced_under_load() {
    replace_keys(BASIC).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn all_keys_of_a_network_with_one_orderer_are_replaced_under_load() {
    replace_keys(&crate::support::one_orderer()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn all_keys_of_a_bft_network_are_replaced_under_load() {
    replace_keys(BFT).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_roll_over_goes_on_after_it_and_a_node_were_killed_in_each_phase() {
    let work = async |network: &LocalNetwork| {
        let phase = || network.state().unwrap().rollovers.get("ordering").map(|one| one.phase);
        for (reached, node) in [
            (Phase::Trusting, "orderer0"),
            (Phase::Reissuing, "peer0.org1"),
            (Phase::Retiring, "orderer2"),
        ] {
            let mut running = weft(network, EVERY_ROOT).stdout(Stdio::null()).spawn().unwrap();
            while phase() != Some(reached) {
                assert_eq!(running.try_wait().unwrap(), None, "before {reached}");
                sleep(Duration::from_millis(20)).await;
            }
            running.kill().await.unwrap();
            network.kill(node).await.unwrap();
        }
        succeed(&mut weft(network, EVERY_ROOT)).await;
        let rollovers = network.state().unwrap().rollovers;
        assert!(rollovers.values().all(|one| (one.generation, one.phase) == (1, Phase::Done)));
    };
    roll_over(BASIC, work).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revocation_ends_the_streams_of_its_user_alone() {
    let network = LocalNetwork::start(BASIC).await.unwrap();
    let [revoked, other] =
        ["user1", "admin"].map(|name| gateway_for(&network, user(&network, "org1", name)));
    let mut ended = Box::pin(revoked.chaincode_events("asset", None).await.unwrap());
    let mut kept = Box::pin(other.chaincode_events("asset", None).await.unwrap());
    // The user gets another certificate, and goes on with the earlier one.
    let changed = BASIC.replace("- name: user1", "- {name: user1, attributes: {a: b}}");
    network.apply(&changed).await.unwrap();
    let present = gateway_for(&network, user(&network, "org1", "user1"));
    let mut revoke = weft(&network, &["identity", "revoke", "org1", "user1"]);
    let began = Instant::now();
    // No block follows the config.
    let (end, ()) = tokio::join!(
        async {
            let end = timeout(PATIENCE, ended.next()).await.unwrap().unwrap().unwrap_err();
            println!("the stream ended {:.1?} after the command began", began.elapsed());
            end
        },
        succeed(&mut revoke)
    );
    assert!(format!("{end:?}").contains("PermissionDenied"), "{end:?}");
    other.submit(Call::new("asset", "CreateAsset", ["a", "red", "1", "ada", "1"])).await.unwrap();
    timeout(PATIENCE, kept.next()).await.unwrap().unwrap().unwrap();

    // A manifest that still has the user takes nothing back, and gives it no new key.
    network.up().await.unwrap();
    is_refused(network.gateway(0).unwrap()).await;
    is_refused(revoked).await;
    is_refused(present).await;
}

/// Among them are the administrators', and those that the channel pins for its orderers.
#[tokio::test(flavor = "multi_thread")]
async fn a_network_comes_back_after_all_its_certificates_have_expired() {
    for manifest in [BASIC, BFT] {
        let (network, file) =
            (LocalNetwork::empty().unwrap(), tempfile::NamedTempFile::new().unwrap());
        std::fs::write(&file, in_suite(manifest).unwrap()).unwrap();
        let up = ["up", "--detach", "-f", file.path().to_str().unwrap()];
        for args in [up, ["invoke", "Put", "then", "then"]] {
            let clock = [("FAKETIME", "-2y"), ("FAKETIME_DONT_FAKE_MONOTONIC", "1")];
            succeed(weft(&network, &args).env("LD_PRELOAD", faketime()).envs(clock)).await;
        }
        network.down().await.unwrap();
        assert!(user(&network, "ordering", "admin").certificate().not_after() < now());

        network.apply(manifest).await.unwrap();
        network.gateway(0).unwrap().submit(put("now")).await.unwrap();
        check(&network, &["then", "now"].map(str::to_owned)).await;
    }
}
