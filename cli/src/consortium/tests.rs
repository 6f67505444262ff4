use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs;
use std::path::Path;
use std::sync::Arc;

use prost::Message as _;
use weft_api::{ProposalStatus, StandingConsent};
use weft_config::{Bundle, Endpoint, edit, genesis, update};
use weft_converge::proposals::Committed;
use weft_local::directory::layout::Layout;
use weft_local::directory::state::State as Record;
use weft_local::read_manifest;
use weft_model::channel_config::{DesiredChannel, DesiredMember, DesiredOrderer, shared};
use weft_model::manifest::{Manifest, Reading};
use weft_model::membership::{AnswerFile, Applicant, InvitationFile, Nodes};
use weft_model::{Network, Place};
use weft_plan::consortium::Review;
use weft_plan::consortium::change::Change;
use weft_plan::revision::revision;
use weft_plan::signatures::SignedUpdate;
use weft_protos::common::{ConfigUpdate, ConfigUpdateEnvelope, Envelope};
use weft_protos::lifecycle::QueryChaincodeDefinitionResult;
use weft_rpc::clock::now;
use weft_testkit::{OrdererNode, Org};
use weft_types::MspId;

use super::decision::{Intent, State, is_made};
use super::description::{Description, count_details};
use super::join::validate;
use super::machine::Machine;
use super::manifest::{Composed, Wishes, compose};
use super::members::{Listing, leaver, member, terms};
use super::proposals::{from_file, summary, to_file};
use super::site::{OwnChannel, Present};
use crate::answer::{CommandError, Output};
use crate::args::{Cli, Command, Name};

const GENESIS: &str = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

/// Nothing that the members share has its default.
const FOUNDER: &str = r#"
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata: {name: first}
spec:
  crypto: CRYPTO
  ordering: {consensus: BFT, replicas: 1, shared: true, bft: {viewChangeTimeout: 17s}}
  batch: {timeout: 250ms, maxMessageCount: 77}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: org1}
spec: {networkRef: first, mspId: Org1MSP}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: org2}
spec: {networkRef: first, mspId: Org2MSP}
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata: {name: supply}
spec:
  networkRef: first
  organizations: [org1, org2]
  policies: {lifecycleEndorsement: ANY Endorsement}
  acls: {peer/Propose: /Channel/Application/Admins}
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata: {name: asset}
spec:
  channelRef: supply
  version: "2.0"
  command: [the-founders-program]
  endorsementPolicy: OutOf(1, 'Org1MSP.peer', AND('Org2MSP.peer', 'Org2MSP.admin'))
  initRequired: true
  collections: [{name: prices, organizations: [org2, org1], blockToLive: 9}]
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata: {name: notary}
spec: {channelRef: supply, name: Notary_2, version: "1", command: [the-founders-program]}
"#;

const OWN: &str = r#"
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: acme}
spec: {users: [{name: ada}]}
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata: {name: asset}
spec: {version: "1.0", source: contract}
"#;

/// A channel of one owner, and its invitation.
struct Founded {
    orgs: [Org; 2],
    bundle: Bundle,
    definitions: Vec<Committed>,
    invitation: InvitationFile,
}

fn network_of(text: &str) -> (Manifest, Network) {
    let manifest = validate(text, Path::new("network.yaml"), Place::Machine).unwrap();
    let network = weft_model::validate(&manifest).unwrap().remove(0);
    (manifest, network)
}

/// The channel of a manifest with one orderer.
fn desired(network: &Network, ordering: &Org, members: &[Org], host: &str) -> DesiredChannel {
    let node = OrdererNode::new(ordering, 0);
    let orderer = DesiredOrderer {
        endpoint: Endpoint::new(host, 7050),
        tls_cert: node.tls.cert_pem(),
        identity: node.identity.certificate().pem().into(),
        stake: 100,
    };
    let member = |org: &Org| {
        let peers = [Endpoint::new(host, 7051)];
        (org.msp_id.clone(), DesiredMember::new(org.msp_config(), peers, None))
    };
    let members = members.iter().map(member).collect();
    let channel = &network.channels[0];
    DesiredChannel::new(&network.ordering, channel, ordering.msp_config(), vec![orderer], members)
}

fn founder() -> String {
    FOUNDER.replace("CRYPTO", &weft_model::crypto_of(weft_testkit::suite()).to_string())
}

fn found() -> Founded {
    let (_, network) = network_of(&founder());
    let orgs = [Org::new("Org1MSP"), Org::new("Org2MSP")];
    let desired = desired(&network, &Org::new("OrdererMSP"), &orgs, "first.example");
    let config = genesis::config(&desired.profile(now()).unwrap()).unwrap();
    let bundle = Bundle::new(desired.id.clone(), config).unwrap();
    let commit = |chaincode: &weft_model::Chaincode| {
        let first = revision(chaincode, None).unwrap();
        let definition = QueryChaincodeDefinitionResult {
            sequence: first.sequence,
            version: chaincode.version.clone(),
            validation_parameter: first.policy,
            collections: first.collections,
            init_required: chaincode.init_required,
            ..QueryChaincodeDefinitionResult::default()
        };
        (chaincode.name.clone(), definition)
    };
    let definitions: Vec<Committed> = network.channels[0].chaincodes.iter().map(commit).collect();
    let (members, terms, warnings) = terms(&bundle, &definitions, true).unwrap();
    assert!(warnings.is_empty(), "{warnings:?}");
    let invitation =
        InvitationFile::write(&bundle, GENESIS, &members, terms, &orgs[0].admin, now()).unwrap();
    Founded { orgs, bundle, definitions, invitation }
}

fn composed(founded: &Founded, own: &str, name: Option<&str>) -> Result<Composed, CommandError> {
    let mut reading = Reading::default();
    reading.add(own.as_bytes()).unwrap();
    let wishes = Wishes {
        objects: &reading.written,
        directory: Some(Path::new("/home/ada")),
        name,
        orderers: None,
        place: Place::Machine,
    };
    compose(&founded.invitation, wishes)
}

fn own_channel(manifest: Manifest) -> OwnChannel {
    Present { manifest, ..Present::default() }.channel(None).unwrap()
}

/// The config after the admission of a company with one peer and one orderer.
fn admit(founded: &Founded, member: &Org, ordering: &Org) -> Bundle {
    let nodes = |org: &Org, port: u16| Nodes {
        msp: org.msp_config(),
        endpoints: vec![Endpoint::new("acme.example", port)],
        admin: Arc::new(org.admin.clone()),
    };
    let applicant = Applicant { peers: nodes(member, 7051), orderers: Some(nodes(ordering, 7050)) };
    let answer = AnswerFile::write(&founded.invitation, &applicant).unwrap();
    answer.check(&founded.bundle, GENESIS, now()).unwrap();
    let config = shared::admit(&founded.bundle, &answer.newcomer).unwrap();
    Bundle::new(founded.bundle.channel_id().clone(), config).unwrap()
}

#[test]
fn a_newcomers_manifest_is_current_with_the_ledger() {
    let founded = found();
    let Composed { text, notes } = composed(&founded, OWN, None).unwrap();
    assert!(!text.contains("the-founders-program"), "{text}");
    for part in ["standingConsent: Consenters", "version 2.0 of asset, not 1.0", "endorse notary-2"]
    {
        assert!(notes.iter().any(|note| note.contains(part)), "{part}: {notes:?}");
    }
    let (manifest, _) = network_of(&text);
    assert_eq!(manifest.channels[0].spec.standing_consent, Some(StandingConsent::Consenters));
    assert_eq!(manifest.chaincodes.len(), 1);
    assert_eq!(manifest.chaincodes[0].spec.source.as_deref(), Some("/home/ada/contract"));

    let uncommented = text.replace("\n# ", "\n");
    let (_, network) = network_of(&uncommented);
    let chaincodes = &network.channels[0].chaincodes;
    assert_eq!(chaincodes.len(), 2);
    for (chaincode, (name, committed)) in chaincodes.iter().zip(&founded.definitions) {
        assert_eq!(chaincode.name, *name);
        assert!(revision(chaincode, Some(committed)).unwrap().is_committed, "{name}");
    }

    let acme = Org::new("AcmeMSP");
    let ordering = Org::new("AcmeOrdererMSP");
    assert_eq!((&network.ordering.msp_id, network.ordering.replicas), (&ordering.msp_id, 1));
    let bundle = admit(&founded, &acme, &ordering);
    let desired = desired(&network, &ordering, std::slice::from_ref(&acme), "acme.example");
    let review =
        Review::of(&bundle, &desired, &[&acme.admin, &ordering.admin], None, now()).unwrap();
    assert!(review.behind.is_empty() && review.wishes.is_empty(), "{review:?}");
    assert!(review.obstacles.is_empty(), "{review:?}");
}

#[test]
fn a_company_that_cannot_join_learns_what_to_change() {
    let founded = found();
    let several = format!("{OWN}---{}", OWN.replace("name: acme", "name: beta"));
    let other_channel = format!(
        "{OWN}---\n{{apiVersion: weft.dev/v1alpha1, kind: Channel, metadata: {{name: audit}}}}"
    );
    let cases = [
        ("", None, "name your company with --name"),
        ("", Some("org2"), "has an organization Org2MSP already"),
        (OWN, Some("beta"), "has the Organizations acme: choose"),
        (several.as_str(), None, "acme, beta: choose one with --name"),
        (other_channel.as_str(), None, "join with a LedgerNetwork of its own"),
    ];
    for (own, name, expected) in cases {
        let error = composed(&founded, own, name).err().unwrap().to_string();
        assert!(error.contains(expected), "{expected}: {error}");
    }
    // Its name may be the one that a member would get.
    let namesake = "{apiVersion: weft.dev/v1alpha1, kind: Organization, metadata: {name: org1}, \
                    spec: {mspId: AcmeMSP}}";
    let (manifest, _) = network_of(&composed(&founded, namesake, None).unwrap().text);
    assert_eq!(manifest.channels[0].spec.organizations, ["org1", "org1-2", "org2"]);
}

#[test]
fn a_second_channel_joins_the_network_of_the_first() {
    let founded = found();
    let first = composed(&founded, "", Some("acme")).unwrap().text.replace("supply", "audit");
    assert!(first.contains("consensus: BFT"), "{first}");
    for own in [first.clone(), first.replace("consensus: BFT", "")] {
        let (manifest, _) = network_of(&composed(&founded, &own, None).unwrap().text);
        let channels: Vec<&str> = manifest.channels.iter().map(|one| one.name.as_str()).collect();
        assert_eq!(channels, ["audit", "supply"]);
        assert_eq!(manifest.networks, network_of(&first).0.networks);
    }
}

#[test]
fn a_newcomer_may_name_fabrics_file_of_collections() {
    let founded = found();
    let collections_of = |own: &str| {
        let (manifest, _) = network_of(&composed(&founded, own, None).unwrap().text);
        manifest.chaincodes[0].spec.collections.clone()
    };
    let naming =
        |file: &str| OWN.replace("source:", &format!("collectionsConfig: {file}, source:"));
    assert_eq!(collections_of(&naming("own.json")), collections_of(OWN), "the ledger's count");

    let of_new_contract = |file: &str| naming(file).replace("name: asset", "name: bids");
    let text = composed(&founded, &of_new_contract("own.json"), None).unwrap().text;
    assert!(text.contains("/home/ada/own.json"), "{text}");
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, r#"[{"name": "sealed", "policy": "OR('AcmeMSP.member')"}]"#).unwrap();
    assert_eq!(collections_of(&of_new_contract(file.path().to_str().unwrap()))[0].name, "sealed");
}

async fn join(directory: &Path, flags: &[&str]) -> Result<AnswerFile, CommandError> {
    let file = |name: &str| OsString::from(directory.join(name));
    let mut line: Vec<OsString> = vec!["weft".into(), "member".into(), "join".into(), file("mail")];
    line.extend(["--out".into(), file("network.yaml"), "--answer".into(), file("answer")]);
    line.extend(flags.iter().map(OsString::from));
    let Command::Member(command) = Cli::read(Name::Weft, line).unwrap().command else { panic!() };
    member(&Machine::new(&directory.join("net"))?, command, Output::Json).await?;
    Ok(AnswerFile::read(&fs::read_to_string(directory.join("answer"))?)?)
}

#[tokio::test]
async fn joining_again_gives_the_same_answer_and_keeps_what_a_person_wrote() {
    let founded = found();
    let temporary = tempfile::tempdir().unwrap();
    let directory = temporary.path();
    let mail = format!("\u{feff}Grüße!\r\n{}", founded.invitation.text);
    let utf16: Vec<u8> = mail.encode_utf16().flat_map(u16::to_le_bytes).collect();
    fs::write(directory.join("mail"), utf16).unwrap();
    let manifest = directory.join("network.yaml");
    fs::write(&manifest, "# mine").unwrap();
    let error = join(directory, &["--name", "acme"]).await.unwrap_err().to_string();
    assert!(error.contains("choose a name with --out"), "{error}");
    assert!(error.ends_with("network.yaml --out NEW`"), "{error}");
    assert!(!directory.join("net").exists());
    fs::remove_file(&manifest).unwrap();

    let first = join(directory, &["--name", "acme"]).await.unwrap();
    first.check(&founded.bundle, GENESIS, now()).unwrap();
    let layout = Layout::new(directory.join("net"));
    let mut record = Record::load(&layout).unwrap().unwrap();
    let network = read_manifest(std::slice::from_ref(&manifest)).unwrap().network;
    let nodes = weft_local::nodes::nodes(&network, &layout, &mut record).unwrap();
    assert_eq!(first.newcomer.ordering.as_ref().unwrap().endpoints, [nodes[0].endpoint()]);
    assert_eq!(first.newcomer.member.anchor_peers[0].address(), nodes[1].endpoint().to_string());

    let edited = fs::read_to_string(&manifest).unwrap() + "# a person's note\n";
    fs::write(&manifest, &edited).unwrap();
    for flags in [&["--name", "acme"][..], &["--answer-only"][..]] {
        assert_eq!(join(directory, flags).await.unwrap().fingerprint, first.fingerprint);
    }
    assert_eq!(fs::read_to_string(&manifest).unwrap(), edited);
}

#[test]
fn the_members_are_listed_and_a_company_leaves_with_its_member() {
    let founded = found();
    let founders = own_channel(network_of(&founder()).0);
    let error = leaver(&founded.bundle, &founders, None).unwrap_err().to_string();
    assert!(error.contains("has no other owner"), "{error}");

    let bundle = admit(&founded, &Org::new("AcmeMSP"), &Org::new("AcmeOrdererMSP"));
    let acme = own_channel(network_of(&composed(&founded, "", Some("acme")).unwrap().text).0);
    assert_eq!(leaver(&bundle, &acme, None).unwrap().as_str(), "AcmeMSP");
    let error = leaver(&bundle, &founders, None).unwrap_err().to_string();
    assert!(error.contains("Org1MSP, Org2MSP; name each"), "{error}");
    let error = leaver(&bundle, &acme, MspId::new("Org9MSP").ok()).unwrap_err().to_string();
    assert!(error.contains("has no Org9MSP; it has "), "{error}");

    let text = Listing::of(&bundle, &acme).text();
    let words = |start: &str| -> Vec<String> {
        let line = text.lines().find(|line| line.starts_with(start)).unwrap();
        line.split_whitespace().map(str::to_owned).collect()
    };
    assert_eq!(words("AcmeMSP (you)")[3], "acme.example:7051");
    assert_eq!(words("AcmeOrdererMSP (you)")[3..], ["AcmeMSP", "1", "-"]);
    assert_eq!(words("OrdererMSP ")[3..], ["1", "first.example:7050"]);
}

#[test]
fn an_admission_is_not_applied_if_another_company_got_its_msp_id() {
    let founded = found();
    let [proposed, rival] =
        [(); 2].map(|()| admit(&founded, &Org::new("AcmeMSP"), &Org::new("AcmeOrdererMSP")));
    let change = Change::to(&founded.bundle, proposed.config().clone()).unwrap();
    assert!(is_made(&change, proposed.config()));
    assert!(!is_made(&change, rival.config()));
}

#[test]
fn an_exported_update_comes_back_with_a_signature_and_only_while_it_fits() {
    let founded = found();
    let Founded { bundle, orgs: [first, second], .. } = &founded;
    let admitted = admit(&founded, &Org::new("AcmeMSP"), &Org::new("AcmeOrdererMSP"));
    let change = Change::to(bundle, admitted.config().clone()).unwrap();
    assert!(!is_made(&change, bundle.config()) && is_made(&change, admitted.config()));
    let unsigned = SignedUpdate { update: change.update().clone(), signatures: Vec::new() };
    let exported = to_file(bundle, unsigned, &first.admin, now()).unwrap();
    let envelope = Envelope::decode(exported.as_slice()).unwrap();
    let ConfigUpdateEnvelope { config_update, signatures } = update::update_of(&envelope).unwrap();
    let signed_by = |org: &Org| {
        let mut signed =
            SignedUpdate { update: config_update.clone(), signatures: signatures.clone() };
        signed.sign(&org.admin).unwrap();
        to_file(bundle, signed, &org.admin, now()).unwrap()
    };
    let (imported, signers) = from_file(bundle, &signed_by(second), now()).unwrap();
    assert_eq!(imported.id(), change.id());
    assert_eq!(signers, BTreeSet::from(["Org2MSP".to_owned()]));

    // A newcomer signs its own admission. Any other change needs a member's signature.
    let (imported, signers) = from_file(bundle, &signed_by(&Org::new("AcmeMSP")), now()).unwrap();
    assert!(imported.id() == change.id() && signers.is_empty(), "{signers:?}");
    let mut smaller = bundle.config().clone();
    edit::remove_application_org(&mut smaller, "Org2MSP").unwrap();
    let removal = Change::to(bundle, smaller).unwrap();
    let impostor = Org::new("Org2MSP");
    let mut foreign = SignedUpdate { update: removal.update().clone(), signatures: Vec::new() };
    foreign.sign(&impostor.admin).unwrap();
    let foreign = to_file(bundle, foreign, &impostor.admin, now()).unwrap();

    let other_channel = Bundle::new("audit".parse().unwrap(), bundle.config().clone()).unwrap();
    let later =
        bundle.preview(&ConfigUpdate::decode(config_update.clone()).unwrap()).unwrap().config;
    let later = Bundle::new(bundle.channel_id().clone(), later).unwrap();
    let cases = [
        (bundle, exported.clone(), "no config update with a signature"),
        (bundle, b"a letter".to_vec(), "no config update with a signature"),
        (bundle, foreign, "no administrator of a member has signed"),
        (&other_channel, signed_by(second), "it is for the channel \"supply\""),
        (&later, signed_by(second), "does not fit the channel's present config"),
    ];
    for (bundle, file, expected) in cases {
        let error = from_file(bundle, &file, now()).unwrap_err().to_string();
        assert!(error.contains(expected), "{expected}: {error}");
    }
}

#[test]
fn a_short_description_leaves_out_only_what_a_purpose_covers() {
    let words = ["remove member B", "remove member organization B"].map(str::to_owned);
    let purposes = weft_plan::changes::Purposes { lines: words[..1].to_vec(), cover_all: true };
    let details = count_details(&purposes, &words);
    let description = Description { changes: words.to_vec(), details, ..Description::default() };
    assert_eq!(description.brief("`show`"), "changes:\n  remove member B\n  1 detail: `show`\n");
    assert!(description.text().contains("organization B"));
    assert_eq!(
        count_details(&weft_plan::changes::Purposes { cover_all: false, ..purposes }, &words),
        0
    );

    let listed = |first: String| {
        let changes = vec![first, "a detail".to_owned()];
        summary(&ProposalStatus { changes, ..ProposalStatus::default() })
    };
    assert_eq!(listed("set the batch".to_owned()), "set the batch");
    let long = listed(format!("{} (and 1 more change)", "a".repeat(90)));
    assert_eq!(long, format!("{}… (and 1 more change)", "a".repeat(80)));
}

#[test]
fn a_decision_counts_as_done_only_once_the_board_shows_it() {
    let own = own_channel(network_of(&founder()).0);
    let theirs = ProposalStatus {
        proposers: vec!["AcmeMSP".to_owned()],
        signed: vec!["AcmeMSP".to_owned()],
        ..ProposalStatus::default()
    };
    let ours = vec!["Org1MSP".to_owned()];
    let signed = ProposalStatus { signed: ours.clone(), ..theirs.clone() };
    let rejected = ProposalStatus { rejected: ours.clone(), ..theirs.clone() };
    let proposed = ProposalStatus { proposers: ours.clone(), ..theirs.clone() };
    let carry = Intent::Carry(ours.into_iter().collect());
    let cases = [
        (Intent::Sign, None, None),
        (Intent::Sign, Some(&theirs), None),
        (Intent::Sign, Some(&signed), Some(State::Waiting)),
        (carry.clone(), Some(&theirs), None),
        (carry, Some(&signed), Some(State::Waiting)),
        (Intent::Reject, Some(&theirs), None),
        (Intent::Reject, Some(&rejected), Some(State::Rejected)),
        (Intent::Withdraw, Some(&proposed), None),
        (Intent::Withdraw, None, Some(State::Withdrawn)),
    ];
    for (intent, open, expected) in cases {
        assert_eq!(intent.state(open, &own), expected, "{intent:?} of {open:?}");
    }
}
