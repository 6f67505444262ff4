use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};

use rustls_pki_types::CertificateDer;

use super::*;

struct Ca(CertifiedIssuer<'static, KeyPair>);

impl Ca {
    fn new(name: &str) -> Self {
        let mut params = CertificateParams::new(Vec::new()).unwrap();
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        Self(CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap())
    }

    fn der(&self) -> CertificateDer<'static> {
        self.0.der().clone()
    }

    fn leaf(&self) -> CertificateDer<'static> {
        let params = CertificateParams::new(vec!["client".to_owned()]).unwrap();
        params.signed_by(&KeyPair::generate().unwrap(), &self.0).unwrap().der().clone()
    }
}

async fn door(roots: &RootSet) -> (Door, Connections) {
    let options = ListenOptions {
        max_connections: 10,
        stranger_connections: 10,
        handshake_timeout: Duration::from_secs(1),
    };
    let listener = Listener::bind("127.0.0.1:0", options, Security::Plain, Alpn::H2);
    let listener = listener.await.unwrap();
    let door = Door { roots: Some(roots.clone()), ..Door::new(&listener) };
    (door, listener.connections())
}

/// The roots change between the check of a client's certificate and the connection's entry among
/// the open ones, so that the sweep misses it.
#[tokio::test]
async fn a_certificate_revoked_during_the_handshake_opens_nothing() {
    let (gone, stays) = (Ca::new("gone"), Ca::new("stays"));
    let roots = RootSet::fixed(vec![gone.der(), stays.der()]).unwrap();
    let (door, open) = door(&roots).await;
    let of = |ca: &Ca| PeerCertificates::new(vec![ca.leaf()]);
    let (revoked, good, stranger) = (of(&gone), of(&stays), PeerCertificates::default());

    let seen = Some(roots.version());
    let before = door.register(&revoked, seen).expect("it is trusted yet");
    roots.set("fixed", vec![stays.der()]);
    let now = UnixTime::now();
    open.close_if(|certificates| !certificates.stand_under(&roots, now));
    assert!(before.token.is_cancelled(), "the sweep closes what is open");

    assert!(door.register(&revoked, seen).is_none(), "it was trusted when the handshake began");
    assert!(door.register(&good, seen).is_some());
    assert!(door.register(&stranger, seen).is_some());
    drop(before);
    assert!(open.is_empty());
}

#[test]
fn a_client_counts_for_the_ca_that_its_chain_comes_from() {
    let (one, two) = (Ca::new("one"), Ca::new("two"));
    let roots = RootSet::fixed(vec![one.der(), two.der()]).unwrap();
    let holder = |chain: Vec<CertificateDer<'static>>| {
        let certificates = PeerCertificates::new(chain).verified_by(&roots, UnixTime::now());
        PeerInfo { remote: ([10, 0, 0, 1], 1).into(), secure: true, certificates }.holder()
    };
    let first = holder(vec![one.leaf()]);
    assert!(matches!(first, Holder::Authority(_)));
    assert_eq!(first, holder(vec![one.leaf()]));
    assert_ne!(first, holder(vec![two.leaf()]));
    // Certificates outside of the path change nothing: they bring no second share.
    assert_eq!(first, holder(vec![one.leaf(), two.der(), Ca::new("made up").der()]));
    let nobody = Holder::address(([10, 0, 0, 1], 2).into());
    assert_eq!(holder(vec![Ca::new("unknown").leaf()]), nobody);
    assert_eq!(holder(Vec::new()), nobody);
}

#[test]
fn a_certificate_counts_only_under_roots_that_accept_it() {
    let (known, unknown) = (Ca::new("known"), Ca::new("unknown"));
    let roots = RootSet::fixed(vec![known.der()]).unwrap();
    let now = UnixTime::now();
    let verified = |ca: &Ca| PeerCertificates::new(vec![ca.leaf()]).verified_by(&roots, now);
    let (member, stranger) = (verified(&known), verified(&unknown));
    assert!(member.leaf().is_some());
    assert_eq!((stranger.leaf(), stranger.chain()), (None, [].as_slice()));
    assert!(stranger.leaf_sha256().is_some(), "requests can still be bound to it");

    // The stranger's CA becomes known, so that it has to be verified again; nothing else changes.
    roots.set("channel/supply", vec![unknown.der()]);
    assert!(member.stand_under(&roots, now) && !stranger.stand_under(&roots, now));
    assert!(PeerCertificates::default().stand_under(&roots, now));
}

#[test]
fn an_organization_has_one_share_however_many_cas_it_lists() {
    let [first, second, theirs] = ["first", "second", "theirs"].map(Ca::new);
    let [flood, other] = ["Flood", "Other"].map(|id| weft_types::MspId::new(id).unwrap());
    let mut cas = vec![
        (flood.clone(), first.der()),
        (flood.clone(), second.der()),
        (other.clone(), theirs.der()),
    ];
    let roots = RootSet::new();
    roots.set_owned("channel/supply", cas.clone());
    let holder = |ca: &Ca| roots.holder_of(&[ca.leaf()], UnixTime::now()).unwrap();
    assert_eq!(holder(&first), Holder::organization(&flood));
    assert_eq!(holder(&second), Holder::organization(&flood));
    assert_eq!(holder(&theirs), Holder::organization(&other));

    cas.push((flood, theirs.der()));
    roots.set_owned("channel/supply", cas);
    assert_ne!(holder(&theirs), holder(&first), "a copy of a CA does not capture its clients");
}
