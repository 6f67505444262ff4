//! CAs that have the name of another's CA, as any member of a channel can list them.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use rcgen::{BasicConstraints, CertificateParams, DnType, GeneralSubtree, IsCa, NameConstraints};
use rustls_pki_types::UnixTime;
use weft_rpc::connect::Endpoint;
use weft_rpc::listen::Security;
use weft_rpc::tls::{CertificateDer, ClientAuth, Profile, ReloadingTls, RootSet};

use crate::support::{Ca, Server, call, connector};

/// CAs of one name, in the order of a set. Over 100 stand on either side of the middle one.
fn namesakes() -> (Vec<Ca>, RootSet) {
    let mut all: Vec<_> = (0..221).map(|_| Ca::new("ca")).collect();
    all.sort_by_key(|ca| ca.der().to_vec());
    let roots = RootSet::fixed(all.iter().map(Ca::der).collect()).unwrap();
    (all, roots)
}

fn tls_of(ca: &Ca, name: &str, roots: &RootSet) -> ReloadingTls {
    ReloadingTls::from_parts(Some(ca.leaf(&[name], 7).identity()), roots.clone(), roots.clone())
}

fn authority(name: &str) -> CertificateParams {
    let mut params = CertificateParams::new(Vec::new()).unwrap();
    params.distinguished_name.push(DnType::CommonName, name);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params
}

fn leaf_of(ca: &Ca, names: &[&str]) -> CertificateDer<'static> {
    ca.leaf(names, 7).identity().chain()[0].clone()
}

#[tokio::test]
async fn namesakes_hide_no_ca_of_a_server_or_a_client() {
    let (all, roots) = namesakes();
    for ca in [&all[0], &all[110], &all[220]] {
        let tls = tls_of(ca, "127.0.0.1", &roots);
        let server = Server::start(Security::tls(&tls, ClientAuth::Required)).await;
        let channel = connector(tls).connect(&Endpoint::tls(&server.address)).await.unwrap();
        let seen = call(channel).await.unwrap();
        assert!(!seen.is_empty() && !seen.ends_with('?'), "{seen}");
    }
}

#[test]
fn namesakes_hide_no_root_above_an_intermediate() {
    let (all, roots) = namesakes();
    let below = all[110].below(authority("below"));
    roots.set("other", (0..101).map(|_| Ca::new("below").der()).collect());
    let chain = [leaf_of(&below, &["client"]), below.der()];
    roots.verify_client(&chain, UnixTime::now()).unwrap();
    roots.verify_client(&[leaf_of(&Ca::new("ca"), &["client"])], UnixTime::now()).unwrap_err();
}

#[tokio::test]
async fn namesakes_hide_no_reason_for_a_refusal() {
    let (all, roots) = namesakes();
    let tls = tls_of(&all[110], "elsewhere", &roots);
    let server = Server::start(Security::tls(&tls, ClientAuth::Optional)).await;
    let error = connector(tls).connect(&Endpoint::tls(&server.address)).await.unwrap_err();
    assert!(error.to_string().contains("is not for 127.0.0.1"), "{error}");
}

#[test]
fn a_namesake_with_the_same_key_and_many_constraints_hides_no_ca() {
    let ca = Ca::of(Profile::Standard, "ca");
    let below = ca.below(authority("below"));
    let excluded = (0..4000).map(|number| GeneralSubtree::DnsName(format!("n{number}.x")));
    let mut params = authority("below");
    params.name_constraints = Some(NameConstraints {
        permitted_subtrees: Vec::new(),
        excluded_subtrees: excluded.collect(),
    });
    let other = Ca::of(Profile::Standard, "other");
    let copy = params.signed_by(below.issuer.key(), &other.issuer).unwrap();
    let roots = RootSet::fixed(vec![ca.der(), copy.der().clone()]).unwrap();
    let chain = [leaf_of(&below, &["client"; 100]), below.der()];
    roots.verify_client(&chain, UnixTime::now()).unwrap();
}

#[tokio::test]
async fn a_ca_vouches_only_for_the_servers_of_its_organization() {
    use weft_rpc::connect::{ConnectError, EndpointTls, Roots};

    let [own, rival] = ["Own", "Rival"].map(|id| weft_types::MspId::new(id).unwrap());
    let (true_ca, rivals_ca) = (Ca::new("ca"), Ca::new("ca"));
    let roots = RootSet::new();
    let copy = (rival.clone(), true_ca.der());
    roots.set_owned("channel", vec![copy, (rival, rivals_ca.der()), (own.clone(), true_ca.der())]);
    let connect = async |ca: &Ca| {
        let tls = tls_of(ca, "127.0.0.1", &roots);
        let server = Server::start(Security::tls(&tls, ClientAuth::Optional)).await;
        let checks = EndpointTls { roots: Roots::Of(vec![own.clone()]), ..EndpointTls::default() };
        let endpoint = Endpoint { address: server.address.clone(), tls: Some(checks) };
        connector(tls).connect(&endpoint).await
    };
    connect(&true_ca).await.unwrap();
    let refused = connect(&rivals_ca).await;
    assert!(matches!(refused, Err(ConnectError::Foreign { .. })), "{refused:?}");
}
