use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use weft_api::{BatchSpec, OrderingSpec, PolicyOverrides};
use weft_config::{Bundle, Endpoint};
use weft_crypto::{CaProfile, CertificateAuthority, Name, Suite};
use weft_testkit::{Network, Org, clock};
use weft_types::Timestamp;

use super::answer::{AnswerFile, Applicant, Nodes, read_answer};
use super::armor::{self, MAX_TEXT_BYTES};
use super::error::MembershipError;
use super::invitation::{ConsensusOptions, InvitationFile, Terms};
use super::kind::FileKind;
use super::msp::fingerprint;
use crate::channel_config::shared;
use crate::network::crypto_of;

const GENESIS: &str = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
const DAY: Duration = Duration::from_secs(24 * 3600);

fn invite(network: &Network, bundle: &Bundle) -> InvitationFile {
    let terms = Terms {
        crypto: crypto_of(bundle.suite()),
        ordering: ConsensusOptions::of(&OrderingSpec::default()).unwrap(),
        shares_ordering: true,
        batch: BatchSpec::default(),
        policies: PolicyOverrides::default(),
        acls: BTreeMap::new(),
        contracts: Vec::new(),
    };
    let members: Vec<_> = network.orgs.iter().map(|org| org.msp_id.clone()).collect();
    let admin = &network.org(1).admin;
    InvitationFile::write(bundle, GENESIS, &members, terms, admin, clock::NOW).unwrap()
}

fn nodes(org: &Org, host: &str) -> Nodes {
    let endpoints = vec![Endpoint::new(host, 443)];
    Nodes { msp: org.msp_config(), endpoints, admin: Arc::new(org.admin.clone()) }
}

fn applicant(member: &str, ordering: &str) -> Applicant {
    Applicant {
        peers: nodes(&Org::new(member), "peer.acme.example"),
        orderers: Some(nodes(&Org::new(ordering), "orderer.acme.example")),
    }
}

fn invited() -> (Bundle, InvitationFile) {
    let network = Network::new(2, 3);
    let bundle = network.bundle("supply");
    let invitation = invite(&network, &bundle);
    (bundle, invitation)
}

/// The file with `from` replaced in its content.
fn edited(kind: FileKind, text: &str, from: &str, to: &str) -> String {
    let content = String::from_utf8(armor::unwrap(kind, text, Ok).unwrap()).unwrap();
    assert!(content.contains(from), "{content}");
    armor::wrap(kind, content.replacen(from, to, 1).as_bytes())
}

#[test]
fn an_answer_admits_its_author_once() {
    let (bundle, invitation) = invited();
    assert_eq!(invitation.inviter.as_str(), "Org1MSP");
    assert_eq!(invitation.location.orderers.len(), 3);
    assert_eq!(invitation.taken.len(), 3);
    let applicant = applicant("AcmeMSP", "AcmeOrdererMSP");
    let answer = AnswerFile::write(&invitation, &applicant).unwrap();
    assert_eq!(answer.invitation, invitation.fingerprint);
    answer.check(&bundle, GENESIS, clock::NOW).unwrap();

    let newcomer = read_answer(&answer.text).unwrap();
    assert_eq!(newcomer.member.msp, applicant.peers.msp);
    assert_eq!(newcomer.member.anchor_peers[0].address(), "peer.acme.example:443");
    let config = shared::admit(&bundle, &newcomer).unwrap();
    let after = Bundle::new(bundle.channel_id().clone(), config).unwrap();
    assert_eq!(after.organizations().len(), 5);
    let again = answer.check(&after, GENESIS, clock::NOW).unwrap_err();
    assert!(matches!(again, MembershipError::Admitted { .. }), "{again}");

    let repeated = AnswerFile::write(&invitation, &applicant).unwrap();
    assert_eq!(repeated.fingerprint, answer.fingerprint);
}

#[test]
fn a_file_survives_mail_and_editors() {
    let (_, invitation) = invited();
    let text = &invitation.text;
    let flat: Vec<char> = text.replace('\n', " ").chars().collect();
    let rewrapped: Vec<String> = flat.chunks(17).map(String::from_iter).collect();
    let variants = [
        format!("\u{feff}{}", text.replace('\n', "\r\n")),
        format!("Dear Zoë,\n\nhere it is:\n{text}\n-- \nAda"),
        format!("> {}", text.replace('\n', "\n> ")),
        text.replace('\n', "\n\n\u{a0}\t"),
        text.replace("-----", "\u{2014}"),
        rewrapped.join("\n"),
        format!("{text}\nOn Monday Ada wrote:\n> {}", text.replace('\n', "\n> ")),
    ];
    for variant in variants {
        assert_eq!(InvitationFile::read(&variant).unwrap(), invitation, "{variant}");
    }
}

/// Mails that have marks around more than the file.
fn mails(kind: FileKind, file: &str) -> [String; 4] {
    let name = kind.to_string().to_uppercase();
    let sentence = format!("Please save all from BEGIN WEFT {name} to END WEFT {name} in a file.");
    let plain = format!("--part\nContent-Type: text/plain\n\n{file}\n");
    let html = format!("--part\nContent-Type: text/html\n\n{}\n", file.replace('\n', "<br>\n"));
    [
        format!("{sentence}\n{file}"),
        format!("{file}\n{sentence}"),
        format!("Content-Type: multipart/alternative; boundary=part\n\n{plain}{html}--part--\n"),
        format!("{sentence}\n{html}{plain}--part--\n"),
    ]
}

#[test]
fn a_mail_may_name_the_marks_and_repeat_the_file_as_html() {
    let (_, invitation) = invited();
    for mail in mails(FileKind::Invitation, &invitation.text) {
        assert_eq!(InvitationFile::read(&mail).unwrap(), invitation, "{mail}");
    }
    let answer = AnswerFile::write(&invitation, &applicant("AcmeMSP", "AcmeOrdererMSP")).unwrap();
    for mail in mails(FileKind::Answer, &answer.text) {
        assert_eq!(AnswerFile::read(&mail).unwrap().text, answer.text, "{mail}");
    }
}

#[test]
fn a_mail_hides_neither_a_second_file_nor_a_change() {
    let (_, invitation) = invited();
    let (_, other) = invited();
    let edit = |from: &str, to: &str| edited(FileKind::Invitation, &invitation.text, from, to);
    let newer = edit("\"version\":1", "\"version\":2");
    for mail in mails(FileKind::Invitation, &invitation.text) {
        for second in [&other.text, &newer] {
            let error = InvitationFile::read(&format!("{mail}\n{second}")).unwrap_err();
            assert!(matches!(error, MembershipError::Several { .. }), "{error}");
        }
    }
    for mail in mails(FileKind::Invitation, &edit("127.0.0.1", "127.0.0.2")) {
        let error = InvitationFile::read(&mail).unwrap_err();
        assert!(matches!(error, MembershipError::Unsigned { .. }), "{error}");
    }
}

#[test]
fn a_wrong_text_is_refused_with_what_to_do() {
    let (_, invitation) = invited();
    let answer = AnswerFile::write(&invitation, &applicant("AcmeMSP", "AcmeOrdererMSP")).unwrap();
    let other = AnswerFile::write(&invitation, &applicant("BetaMSP", "BetaOrdererMSP")).unwrap();
    let text = &answer.text;
    let edit = |from: &str, to: &str| edited(FileKind::Answer, text, from, to);
    let mut lines: Vec<&str> = text.lines().collect();
    lines.remove(20);
    let cases = [
        (String::new(), "ask for the whole file"),
        (text[..text.len() / 2].to_owned(), "ask for the whole file"),
        (invitation.text.clone(), "this is an invitation, for `weft member join`"),
        (format!("{text}{}", other.text), "keep only one"),
        (lines.join("\n"), "ask for a new one"),
        (" ".repeat(MAX_TEXT_BYTES + 1), "it has more than"),
        (armor::wrap(FileKind::Answer, &vec![b' '; 200_000]), "more than 131072 bytes"),
        (edit("\"version\":1", "\"version\":2"), "the answer has format version 2"),
        (edit("peer.acme", "peer.evil"), "no administrator of AcmeMSP has signed it"),
        (edit("peer.acme", "\\u001b[2J"), "is no address"),
        (edit("\"supply\"", "\"../x\""), "the channel's name is invalid"),
    ];
    for (text, expected) in cases {
        let error = read_answer(&text).unwrap_err().to_string();
        assert!(error.contains(expected), "{expected}: {error}");
        assert!(!error.contains(char::is_control), "{error:?}");
    }
    let moved = edited(FileKind::Invitation, &invitation.text, "127.0.0.1", "127.0.0.2");
    let error = InvitationFile::read(&moved).unwrap_err();
    assert!(matches!(error, MembershipError::Unsigned { .. }), "{error}");
}

#[test]
fn only_an_administrator_of_each_msp_can_answer() {
    let (_, invitation) = invited();
    let acme = Org::new("AcmeMSP");
    let namesake = Org::new("AcmeMSP");
    for signer in [&acme.client, &namesake.admin] {
        let peers = Nodes { admin: Arc::new(signer.clone()), ..nodes(&acme, "peer") };
        let error =
            AnswerFile::write(&invitation, &Applicant { peers, orderers: None }).unwrap_err();
        assert!(matches!(error, MembershipError::Unsigned { .. }), "{error}");
    }
    let peers = nodes(&acme, "peer");
    let orderers = Nodes { admin: peers.admin.clone(), ..nodes(&Org::new("TheirsMSP"), "orderer") };
    let applicant = Applicant { peers, orderers: Some(orderers) };
    let error = AnswerFile::write(&invitation, &applicant).unwrap_err().to_string();
    assert!(error.contains("no administrator of TheirsMSP"), "{error}");
}

#[test]
fn an_answer_that_does_not_fit_the_channel_is_refused() {
    let (bundle, invitation) = invited();
    let refusal = |applicant: &Applicant, genesis: &str, now: Timestamp| {
        let answer = AnswerFile::write(&invitation, applicant).unwrap();
        answer.check(&bundle, genesis, now).unwrap_err().to_string()
    };
    let check = |applicant: &Applicant, expected: &str| {
        let error = refusal(applicant, GENESIS, clock::NOW);
        assert!(error.contains(expected), "{expected}: {error}");
    };
    let fitting = applicant("AcmeMSP", "AcmeOrdererMSP");
    assert!(refusal(&fitting, &"f".repeat(64), clock::NOW).contains("which is another one"));
    assert!(refusal(&fitting, GENESIS, clock::NOW.saturating_add(21 * DAY)).contains("expired"));
    invitation.check_time(clock::NOW.saturating_add(13 * DAY)).unwrap();
    invitation.check_time(clock::NOW.saturating_add(14 * DAY)).unwrap_err();
    check(&applicant("Org2MSP", "AcmeOrdererMSP"), "has an organization Org2MSP already");
    check(&applicant("AcmeMSP", "OrdererMSP"), "has an organization OrdererMSP already");

    let mut same_address = fitting.clone();
    same_address.orderers.as_mut().unwrap().endpoints =
        vec![invitation.location.orderers[0].parse().unwrap()];
    check(&same_address, "has an orderer at 127.0.0.1:");

    let other_suite = match weft_testkit::suite() {
        Suite::P256Sha256 => Suite::Sm2Sm3,
        Suite::Sm2Sm3 => Suite::P256Sha256,
    };
    let profile =
        CaProfile { name: Name::common("tlsca"), validity: clock::ALWAYS, max_path_len: None };
    let key = weft_testkit::org::key_of(other_suite);
    let mut acme = Org::new("AcmeMSP");
    acme.tls_ca = CertificateAuthority::new_root(key, &profile).unwrap();
    check(
        &Applicant { peers: nodes(&acme, "peer"), orderers: None },
        "the TLS CA of AcmeMSP is of",
    );
}

#[test]
fn the_fingerprint_of_an_msp_outlasts_revocations() {
    let mut acme = Org::new("AcmeMSP");
    let before = fingerprint(&acme.msp_config());
    assert_eq!(before.len(), 29, "{before}");
    let revoked = acme.client.certificate().clone();
    acme.revoke(&[revoked]);
    assert_eq!(fingerprint(&acme.msp_config()), before);
    acme.tls_ca = weft_testkit::org::authority("another");
    assert_ne!(fingerprint(&acme.msp_config()), before);
}
