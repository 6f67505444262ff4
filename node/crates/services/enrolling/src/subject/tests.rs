use weft_crypto::{LeafProfile, LeafUsage, Validity};
use weft_testkit::clock::NOW;
use weft_testkit::org::{authority, key};

use super::*;

fn name(units: &[&str]) -> Name {
    Name { units: units.iter().map(ToString::to_string).collect(), ..Name::common("ada") }
}

/// An unsigned request with these attributes, each by the last arc of its identifier.
fn request(attributes: &[(u8, &str)]) -> Csr {
    let subject = attributes.iter().map(|(arc, value)| {
        der::set_of_one(&der::sequence([der::oid(&[0x55, 0x04, *arc]), der::utf8_string(value)]))
    });
    let info = der::sequence([
        der::integer(0),
        der::sequence(subject),
        key().public_key().spki_der().to_vec(),
        der::context_constructed(0, &[]),
    ]);
    let ecdsa_with_sha256 = der::oid(&[0x2a, 0x86, 0x48, 0xce, 0x3d, 0x04, 0x03, 0x02]);
    let unsigned = [info, der::sequence([ecdsa_with_sha256]), der::bit_string(&[0])];
    Csr::from_der(&der::sequence(unsigned)).unwrap()
}

/// What `fabric-ca-client` asks for unless it is configured otherwise.
fn default_request() -> Csr {
    request(&[(6, "US"), (8, "North Carolina"), (10, "Hyperledger"), (11, "Fabric"), (3, "ada")])
}

fn certificate(subject: &[u8]) -> Certificate {
    let ca = authority("ca");
    let profile = LeafProfile {
        name: Name::default(),
        sans: Vec::new(),
        usage: LeafUsage::Identity,
        validity: Validity::starting(NOW, std::time::Duration::ZERO).within(ca.certificate()),
        attributes: Vec::new(),
    };
    ca.issue_as(subject, key().public_key(), &profile).unwrap()
}

fn issued(subject: &[u8], expires: i64) -> Issued {
    Issued {
        owner: "ada".to_owned(),
        serial: String::new(),
        aki: String::new(),
        pem: certificate(subject).pem(),
        expires,
        revoked: None,
        reason: None,
    }
}

fn first_subject(units: &[&str], request: &Csr) -> String {
    certificate(&encode(&name(units), request, &[]).unwrap()).subject_text().to_owned()
}

#[test]
fn units_share_a_set_and_are_sorted_as_go_sorts_them() {
    let bare = request(&[(3, "ada")]);
    assert_eq!(
        first_subject(&["client", "org1", "department1"], &bare),
        "OU=org1 + OU=client + OU=department1, CN=ada"
    );
    // Among values of one length, a UTF8String comes before a PrintableString.
    assert_eq!(
        first_subject(&["client", "zone_1", "agency"], &bare),
        "OU=zone_1 + OU=agency + OU=client, CN=ada"
    );
}

#[test]
fn the_names_of_the_request_are_copied_except_its_units() {
    assert_eq!(
        first_subject(&["client"], &default_request()),
        "C=US, ST=North Carolina, O=Hyperledger, OU=client, CN=ada"
    );
    let shuffled = [(5, "7"), (3, "ada"), (10, "Farm"), (9, "Street"), (7, "北京"), (10, "Co")];
    assert_eq!(
        first_subject(&["client"], &request(&shuffled)),
        "L=北京, O=Co + O=Farm, OU=client, CN=ada, serialNumber=7"
    );
}

#[test]
fn names_that_mislead_or_are_too_long_are_left_out() {
    let names = [(6, "Germany"), (8, ""), (7, "a\nb"), (10, "x/CN=admin"), (3, "ada")];
    assert_eq!(first_subject(&["client"], &request(&names)), "OU=client, CN=ada");
    let many = first_subject(&["client"], &request(&[(10, "Farm"); 100]));
    assert_eq!(many.matches("O=Farm").count(), MAX_VALUES);
}

#[test]
fn an_identity_keeps_the_form_of_its_latest_certificate() {
    for units in [&["client"][..], &["client", "org1", "department1"]] {
        let name = name(units);
        let plain = name.to_der().unwrap();
        let bare = as_fabric_ca(&name, &request(&[(3, "ada")]));
        let full = as_fabric_ca(&name, &default_request());
        let renewed = |earlier: &[Issued]| encode(&name, &default_request(), earlier).unwrap();
        assert_eq!(renewed(&[issued(&plain, 1)]), plain);
        assert_eq!(renewed(&[issued(&bare, 1)]), full);
        // After a rollback, an earlier release has issued the latest.
        assert_eq!(renewed(&[issued(&plain, 2), issued(&full, 1)]), plain);
    }
}
