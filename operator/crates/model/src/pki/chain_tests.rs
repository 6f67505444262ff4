use std::process::Command;
use std::time::SystemTime;

use super::*;
use crate::network::Certificates;
use crate::network::NodeKind;
use crate::pki::{Leaf, Reason, Role, RootUse, check_issuer, issue, node_leaves, user_leaves};

/// Extensions of a CA, as `openssl` reads them.
const CA: &str = "basicConstraints=critical,CA:true\nsubjectKeyIdentifier=hash\n";
const P256: &str = "EC -pkeyopt ec_paramgen_curve:P-256";

/// CAs made with the `openssl` command line.
struct Openssl(tempfile::TempDir);

impl Openssl {
    fn new() -> Openssl {
        Openssl(tempfile::tempdir().unwrap())
    }

    fn run(&self, command: &str) {
        let arguments = command.split_whitespace();
        let output = Command::new("openssl").args(arguments).current_dir(&self.0).output().unwrap();
        let message = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "openssl {command}: {message}");
    }

    fn text(&self, name: &str) -> String {
        std::fs::read_to_string(self.0.path().join(name)).unwrap()
    }

    fn key(&self, name: &str, algorithm: &str) {
        self.run(&format!("genpkey -algorithm {algorithm} -out {name}.key"));
    }

    /// Certifies a key that is there: by that of `upper`, or by itself.
    fn certify(&self, name: &str, upper: Option<&str>, extensions: &str) {
        std::fs::write(self.0.path().join("extensions"), extensions).unwrap();
        self.run(&format!("req -new -key {name}.key -subj /CN={name} -out csr"));
        let signer = match upper {
            Some(upper) => format!("-CA {upper}.pem -CAkey {upper}.key -CAcreateserial"),
            None => format!("-signkey {name}.key"),
        };
        let rest = format!("-days 365 -extfile extensions -out {name}.pem");
        self.run(&format!("x509 -req -in csr {signer} {rest}"));
    }

    /// A root with these extensions.
    fn root(&self, extensions: &str) {
        self.key("root", P256);
        self.certify("root", None, extensions);
    }

    fn read(&self, names: &[&str]) -> Result<CaChain, CaFault> {
        let chain: String = names.iter().map(|name| self.text(&format!("{name}.pem"))).collect();
        let key = PrivateKey::from_pkcs8_pem(&self.text(&format!("{}.key", names[0])));
        CaChain::read(&chain, "", key, now())
    }

    /// What is wrong with a CA and those above it for one use.
    fn try_for(&self, use_: RootUse, names: &[&str], leaves: &[Leaf]) -> Result<(), CaFault> {
        let msp_id = MspId::new("Org1MSP").unwrap();
        check_issuer(&self.read(names)?, use_, &msp_id, leaves, now(), &certificates())
    }

    /// The same for both uses, with a user's certificates and a peer's for TLS.
    fn validate(&self, names: &[&str]) -> Result<(), CaFault> {
        let leaves = [vec![peer()], user_leaves("admin", Role::Admin, "org1").to_vec()].concat();
        [RootUse::Tls, RootUse::Identity]
            .into_iter()
            .try_for_each(|use_| self.try_for(use_, names, &leaves))
    }

    #[track_caller]
    fn refused(&self, names: &[&str], expected: &str) {
        let error = weft_base::report(&self.validate(names).unwrap_err());
        assert!(error.contains(expected), "{error}");
    }
}

fn now() -> Timestamp {
    Timestamp::from_system_time(SystemTime::now()).saturating_add(Duration::from_secs(2))
}

fn certificates() -> Certificates {
    let hours = |count: u64| Duration::from_secs(count * 3600);
    Certificates {
        suite: Suite::P256Sha256,
        tls_suite: Suite::P256Sha256,
        encryption: false,
        duration: hours(2),
        renew_before: hours(1),
        ca_duration: hours(3),
    }
}

fn peer() -> Leaf {
    let hosts = vec!["peer0.org1.example.com".to_owned(), "127.0.0.1".to_owned()];
    Leaf { hosts, ..Leaf::new("peer0".to_owned(), Role::Peer, weft_crypto::LeafUsage::Tls) }
}

#[test]
fn a_root_is_validated_by_the_rules_of_nodes() {
    let openssl = Openssl::new();
    let check = |extensions: &str, expected: &str| {
        openssl.root(extensions);
        openssl.refused(&["root"], expected);
    };
    check("basicConstraints=CA:false", "the certificate is not a CA's");
    check(&format!("{CA}keyUsage=digitalSignature"), "the certificate is not a CA's");
    check("basicConstraints=CA:true\nsubjectKeyIdentifier=none", "no subject key identifier");
    check(&format!("{CA}extendedKeyUsage=clientAuth"), "extended key usage must be absent, any");
    check(
        &format!("{CA}nameConstraints=permitted;DNS:org2.example.com"),
        "for peer0, peer0.org1.example.com, 127.0.0.1: the name constraints of a CA forbid",
    );
    for extensions in [
        CA.to_owned(),
        format!("{CA}keyUsage=critical,keyCertSign\nextendedKeyUsage=serverAuth,clientAuth"),
        format!("{CA}nameConstraints=permitted;DNS:org1.example.com"),
    ] {
        openssl.root(&extensions);
        openssl.validate(&["root"]).unwrap();
    }
}

#[test]
fn a_chain_is_taken_up_to_its_root() {
    let openssl = Openssl::new();
    openssl.root(CA);
    openssl.key("ca", P256);
    let named = format!("{CA}authorityKeyIdentifier=keyid:always\n");
    openssl.certify("ca", Some("root"), &named);
    openssl.validate(&["ca", "root"]).unwrap();
    openssl.refused(&["ca"], "its chain ends with \"CN=ca\", which is not a root");
    // The root's name and key under another identifier.
    let other = CA.replace("hash", "01:02:03");
    openssl.certify("root", None, &other);
    openssl.refused(&["ca", "root"], "the authority key identifier of \"CN=ca\"");
    openssl.root(CA);
    openssl.refused(&["ca", "root"], "failed to verify \"CN=ca\" against the certificate above it");
    openssl.certify("ca", Some("root"), &format!("{named}extendedKeyUsage=serverAuth"));
    openssl.refused(&["ca", "root"], "or allow servers and clients");
}

#[test]
fn a_key_of_another_algorithm_is_named() {
    let openssl = Openssl::new();
    for (algorithm, expected) in [
        ("EC -pkeyopt ec_paramgen_curve:P-521", "certificate 1 has ECDSA on P-521"),
        ("EC -pkeyopt ec_paramgen_curve:secp256k1", "certificate 1 has ECDSA on secp256k1"),
        ("RSA -pkeyopt rsa_keygen_bits:1024", "an RSA key needs 2048 to 8192 bits, not 1024"),
    ] {
        openssl.key("root", algorithm);
        openssl.certify("root", None, CA);
        openssl.refused(&["root"], expected);
    }
    openssl.key("root", "EC -pkeyopt ec_paramgen_curve:P-521");
    openssl.certify("root", None, CA);
    openssl.key("ca", P256);
    openssl.certify("ca", Some("root"), CA);
    openssl.refused(&["ca", "root"], "certificate 2 has ECDSA on P-521");
}

#[test]
fn an_rsa_ca_issues_or_stands_above_the_issuer() {
    let openssl = Openssl::new();
    openssl.key("root", "RSA");
    openssl.certify("root", None, CA);
    openssl.validate(&["root"]).unwrap();
    openssl.key("ca", P256);
    openssl.certify("ca", Some("root"), CA);
    openssl.validate(&["ca", "root"]).unwrap();
}

#[test]
fn identities_are_tried_as_an_msp_validates_them() {
    let openssl = Openssl::new();
    let constrained = format!("{CA}nameConstraints=critical,permitted;DNS:example.org");
    let refusal = |names: &[&str], kind: NodeKind, node: &str| {
        let leaves = node_leaves(node, kind, Vec::new());
        weft_base::report(&openssl.try_for(RootUse::Identity, names, &leaves).unwrap_err())
    };
    openssl.root(&constrained);
    for (kind, node) in [(NodeKind::Peer, "peer0.org1"), (NodeKind::Orderer, "orderer0")] {
        let error = refusal(&["root"], kind, node);
        let start = format!("nodes refuse the identity that it issues for {node}:");
        assert!(error.starts_with(&start) && error.contains("name constraints"), "{error}");
    }
    // An organization without nodes can work under it.
    let users = user_leaves("ada", Role::Client, "org1");
    openssl.try_for(RootUse::Identity, &["root"], &users).unwrap();

    openssl.key("ca", P256);
    openssl.certify("ca", Some("root"), CA);
    let error = refusal(&["ca", "root"], NodeKind::Peer, "peer0.org1");
    assert!(error.contains("name constraints"), "{error}");

    openssl.root(&format!("{CA}1.2.3.4=critical,ASN1:NULL"));
    let error = refusal(&["root"], NodeKind::Peer, "peer0.org1");
    assert!(error.contains("critical extension 1.2.3.4"), "{error}");
}

#[test]
fn a_tls_certificate_that_works_has_no_successor_that_nodes_refuse() {
    let openssl = Openssl::new();
    openssl.root(&format!("{CA}nameConstraints=permitted;DNS:org1.example.com"));
    let ca = openssl.read(&["root"]).unwrap();
    let [inside, outside] = ["peer0.org1.example.com", "peer0.example.net"].map(|host| {
        let leaf = Leaf { hosts: vec![host.to_owned()], ..peer() };
        let fresh = issue(&leaf, None, ca.issuer(), Reason::Missing, now(), &certificates());
        fresh.unwrap().certificate
    });
    let error = ca.check_tls_successor(&inside, &outside, now()).unwrap_err().to_string();
    assert!(error.contains("peer0.example.net"), "{error}");
    for (current, next) in [(&inside, &inside), (&outside, &inside), (&outside, &outside)] {
        ca.check_tls_successor(current, next, now()).unwrap();
    }
}
