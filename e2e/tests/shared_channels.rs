//! Two companies, each with its own directory and supervisor.

use std::fs;
use std::io::Write as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use rustix::process::Signal;
use serde_json::{Value, json};
use weft_client::Call;
use weft_config::Bundle;
use weft_e2e::{LocalNetwork, in_suite, programs};
use weft_local::directory::layout::ORDERING;
use weft_model::channel_config::consenters;
use weft_model::manifest::Manifest;
use weft_model::pki::rollover::Phase;
use weft_types::MspId;

use crate::restore::copy_directory;
use crate::support::{PATIENCE, eventually};

const FOUNDER: &str = "
{apiVersion: weft.dev/v1alpha1, kind: LedgerNetwork, metadata: {name: net}, spec: {ordering: {replicas: 1}}}
---
{apiVersion: weft.dev/v1alpha1, kind: Organization, metadata: {name: org1}, spec: {networkRef: net, mspId: Org1MSP}}
---
{apiVersion: weft.dev/v1alpha1, kind: Channel, metadata: {name: supply}, spec: {networkRef: net, organizations: [org1], standingConsent: Consenters}}
---
{apiVersion: weft.dev/v1alpha1, kind: Chaincode, metadata: {name: asset}, spec: {channelRef: supply, version: '1', command: [asset-contract]}}
";

const NEWCOMER: &str = "
{apiVersion: weft.dev/v1alpha1, kind: Organization, metadata: {name: org2}, spec: {networkRef: net, mspId: Org2MSP, users: [{name: eve}]}}
---
{apiVersion: weft.dev/v1alpha1, kind: Chaincode, metadata: {name: asset}, spec: {channelRef: supply, version: '1', command: [asset-contract]}}
";

/// Its two orderers are a quorum without the newcomer's.
const SHARING_FOUNDER: &str = "
{apiVersion: weft.dev/v1alpha1, kind: LedgerNetwork, metadata: {name: net}, spec: {ordering: {consensus: Raft, replicas: 2, shared: true}}}
---
{apiVersion: weft.dev/v1alpha1, kind: Organization, metadata: {name: org1}, spec: {networkRef: net, mspId: Org1MSP, users: [{name: eve}]}}
---
{apiVersion: weft.dev/v1alpha1, kind: Channel, metadata: {name: supply}, spec: {networkRef: net, organizations: [org1], standingConsent: Consenters}}
";

struct Company(LocalNetwork);

impl Company {
    /// A file beside the network's directory.
    fn file(&self, name: &str) -> PathBuf {
        self.0.dir().with_file_name(name)
    }

    /// Runs a command that must succeed. Returns its standard output and error.
    fn run(&self, line: &str) -> (String, String) {
        let output = self.0.weft(&Vec::from_iter(line.split(' '))).unwrap();
        let notes = String::from_utf8(output.stderr).unwrap();
        assert!(output.status.success(), "{line}: {notes}");
        (String::from_utf8(output.stdout).unwrap(), notes)
    }

    /// Runs a command on a terminal, and types a line. Returns whether it succeeded, and the screen.
    fn run_on_terminal(&self, line: &str, typed: &str) -> (bool, String) {
        let mut script = Command::new("script");
        script.args([
            "--quiet",
            "--return",
            "--command",
            &format!("\"$PROGRAM\" {line}"),
            "/dev/null",
        ]);
        script.env("PROGRAM", programs().unwrap().join("weft")).env("WEFT_DIR", self.0.dir());
        let mut child = script.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let mut keyboard = child.stdin.take().unwrap();
        writeln!(keyboard, "{typed}").unwrap();
        let output = child.wait_with_output().unwrap();
        (output.status.success(), String::from_utf8(output.stdout).unwrap())
    }

    fn proposals(&self) -> Value {
        serde_json::from_str(&self.run("proposal list -o json").0).unwrap()
    }

    /// The channel's config at its peer.
    async fn config(&self) -> Bundle {
        let peer = self.0.peer(0, 0).unwrap();
        let block = peer.config_block(&self.0.channel().unwrap()).await.unwrap();
        weft_config::block::bundle_from_block(&block).unwrap()
    }

    fn up(&self) -> String {
        self.run(&format!("up --detach -q -f {}", self.file("network.yaml").display())).1
    }

    fn plan(&self) -> String {
        self.run(&format!("up --dry-run -f {}", self.file("network.yaml").display())).0
    }

    fn upgrade(&self) -> String {
        let file = self.file("network.yaml");
        let mut manifest = Manifest::parse(&fs::read_to_string(&file).unwrap()).unwrap();
        manifest.chaincodes[0].spec.version = "2".to_owned();
        fs::write(&file, manifest.to_yaml().unwrap()).unwrap();
        self.up()
    }

    /// Both companies have to endorse.
    async fn commits(&self) -> bool {
        self.0.gateway(0).unwrap().submit(Call::new("asset", "Put", ["key", "value"])).await.is_ok()
    }

    fn programs(&self) -> Vec<String> {
        self.0.processes(|name| name.starts_with("chaincode/")).unwrap()
    }

    fn package(&self) -> String {
        self.0.state().unwrap().packages.into_values().next().unwrap()
    }
}

impl Drop for Company {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", weft_local::process::logs::tail(&self.0.layout().supervisor_log(), 40));
        }
    }
}

/// A founder that runs, a newcomer that has answered its invitation, and the file of that answer.
fn invite(founders_manifest: &str, newcomers_objects: &str) -> (Company, Company, String) {
    let founder = Company(LocalNetwork::empty().unwrap());
    let newcomer = Company(LocalNetwork::empty().unwrap());
    fs::write(founder.file("network.yaml"), in_suite(founders_manifest).unwrap()).unwrap();
    fs::write(newcomer.file("own.yaml"), newcomers_objects).unwrap();
    let [invitation, answer, own, manifest] = ["invitation", "answer", "own.yaml", "network.yaml"]
        .map(|name| newcomer.file(name).display().to_string());
    founder.up();
    founder.run(&format!("member invite --out {invitation}"));
    newcomer.run(&format!("member join {invitation} -f {own} --out {manifest} --answer {answer}"));
    (founder, newcomer, answer)
}

fn without_contract(manifest: &str) -> &str {
    manifest.rsplit_once("---").unwrap().0
}

#[tokio::test(flavor = "multi_thread")]
async fn the_supervisors_finish_what_weft_up_leaves_to_the_other_company() {
    let (founder, newcomer, answer) = invite(FOUNDER, NEWCOMER);
    let notes = newcomer.up();
    assert!(notes.contains("not joined yet") && !notes.contains("ready in"), "{notes}");
    founder.run(&format!("member admit {answer}"));
    eventually("the newcomer joins and deploys", || newcomer.commits()).await;

    // The founder's file has neither the newcomer nor the decision.
    let notes = founder.upgrade();
    assert!(notes.contains("has to be approved by Org2MSP"), "{notes}");
    assert!(notes.contains("the manifest is behind"), "{notes}");
    assert_eq!(founder.programs().len(), 2);
    assert!(founder.package().starts_with("asset_1:"));
    eventually("the earlier version serves", || founder.commits()).await;
    let status: Value = serde_json::from_str(&founder.run("status -o json").0).unwrap();
    let channel = &status["sharedChannels"][0];
    assert_eq!(channel["members"], json!(["Org1MSP", "Org2MSP"]), "{channel}");
    assert_eq!(channel["proposals"][0]["awaited"], json!(["Org2MSP"]), "{channel}");
    assert_ne!(channel["behind"], json!([]));
    assert!(notes.contains("`weft member patch --channel supply`"), "{notes}");
    let patch = founder.run("member patch --channel supply").0;
    assert!(patch.ends_with("Channel supply: add org2 to spec.organizations\n"), "{patch}");

    newcomer.upgrade();
    eventually("the new version takes over", || async {
        let has_switched = |company: &Company| {
            company.programs().len() == 1 && company.package().starts_with("asset_2:")
        };
        has_switched(&founder) && has_switched(&newcomer) && founder.commits().await
    })
    .await;

    newcomer.run("identity revoke org2 eve");
    eventually("the founder has the revocation", || async {
        let bundle = founder.config().await;
        let member = bundle.application().unwrap().org_of(&MspId::new("Org2MSP").unwrap()).unwrap();
        !member.org.msp.revocation_list.is_empty()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_withdrawn_upgrade_stays_withdrawn_after_a_restore() {
    let (founder, partner, answer) = invite(FOUNDER, NEWCOMER);
    partner.up();
    founder.run(&format!("member admit {answer}"));
    eventually("the partner joins and deploys", || partner.commits()).await;
    let backup = partner.file("backup");
    partner.run("down");
    copy_directory(&partner.0.dir(), &backup);
    partner.up();

    partner.upgrade();
    let id = partner.proposals()["proposals"][0]["id"].take();
    partner.run(&format!("proposal withdraw {}", id.as_str().unwrap()));
    let notes = partner.up();
    assert!(notes.contains("the earlier program serves meanwhile"), "{notes}");
    assert!(!partner.plan().contains("stop it"), "{}", partner.plan());
    assert!(partner.run("status").0.contains("the manifest's program runs too"));
    eventually("the earlier version serves", || partner.commits()).await;

    // The copy has the earlier version in its record, and lacks the withdrawal.
    partner.run("down");
    copy_directory(&backup, &partner.0.dir());
    assert!(partner.plan().contains("as in a copy, proposes nothing"), "{}", partner.plan());
    let notes = partner.up();
    assert!(notes.contains("behind") && !notes.contains("has to be approved"), "{notes}");
    assert_eq!(partner.proposals()["proposals"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revoked_user_stays_revoked_after_a_restore() {
    let (founder, partner, answer) = invite(without_contract(FOUNDER), without_contract(NEWCOMER));
    founder.run(&format!("member admit {answer}"));
    partner.up();
    let backup = partner.file("backup");
    partner.run("down");
    copy_directory(&partner.0.dir(), &backup);
    let revokes =
        async || partner.0.weft(&["identity", "revoke", "org2", "eve"]).unwrap().status.success();
    eventually("the revocation is in force", revokes).await;

    partner.run("down");
    copy_directory(&backup, &partner.0.dir());
    assert!(partner.run("identity list org2").0.contains("eve"));
    eventually("the channel tells", async || partner.up().contains("user eve is revoked")).await;
    assert!(!partner.run("identity list org2").0.contains("eve"));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upgrade_that_too_few_run_is_foreseen_and_reported() {
    let (founder, partner, answer) = invite(FOUNDER, NEWCOMER);
    partner.up();
    founder.run(&format!("member admit {answer}"));
    eventually("the partner joins and deploys", || partner.commits()).await;
    founder.upgrade();
    let id = founder.proposals()["proposals"][0]["id"].take();
    let (_, notes) = partner.run(&format!("proposal approve {}", id.as_str().unwrap()));
    assert!(notes.contains("afterwards chaincode asset lacks endorsers"), "{notes}");
    eventually("the status shows the outage", || async {
        let status = founder.0.weft(&["status"]).unwrap();
        let text = String::from_utf8_lossy(&status.stdout);
        text.contains("calls of chaincode asset fail") && status.status.code() == Some(1)
    })
    .await;
    let notes = founder.up();
    assert!(notes.contains("waits for other members") && !notes.contains("ready in"), "{notes}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_missed_a_rollover_returns_with_the_new_roots_in_its_invitation() {
    let (founder, partner, answer) = invite(without_contract(FOUNDER), without_contract(NEWCOMER));
    founder.run(&format!("member admit {answer}"));
    partner.up();
    partner.run("down");
    founder.run("ca rollover ordering");
    eventually("the rollover ends", || async {
        let rollovers = founder.0.state().unwrap().rollovers;
        rollovers.values().all(|rollover| rollover.phase == Phase::Done)
    })
    .await;

    let file = partner.file("network.yaml");
    let mut manifest = Manifest::parse(&fs::read_to_string(&file).unwrap()).unwrap();
    let roots = fs::read_to_string(founder.0.layout().tls_roots(ORDERING)).unwrap();
    manifest.channels[0].spec.invitation.as_mut().unwrap().tls_roots = roots;
    fs::write(&file, manifest.to_yaml().unwrap()).unwrap();
    partner.up();
    eventually("the partner has the newest config", || async {
        partner.config().await.sequence() == founder.config().await.sequence()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revocation_needs_no_answer_of_a_partner() {
    let (founder, partner, answer) = invite(SHARING_FOUNDER, without_contract(NEWCOMER));
    partner.up();
    founder.run(&format!("member admit {answer}"));
    eventually("the partner has a consenter", || async {
        consenters(&founder.config().await).len() == 3
    })
    .await;
    for node in ["orderer0", "peer0.org2"] {
        partner.0.signal(node, Signal::STOP).unwrap();
    }

    founder.run("identity revoke org1 eve");
    eventually("the revocation", || async {
        let bundle = founder.config().await;
        let member = bundle.application().unwrap().org_of(&MspId::new("Org1MSP").unwrap()).unwrap();
        !member.org.msp.revocation_list.is_empty()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_list_of_proposals_says_whose_statements_it_lacks() {
    let (founder, partner, answer) = invite(without_contract(FOUNDER), without_contract(NEWCOMER));
    assert!(founder.run("proposal list").1.contains("has no open proposal"));
    founder.run(&format!("member admit {answer}"));
    let notes = founder.run("proposal list").1;
    assert!(notes.contains("Org2MSP may be missing") && !notes.contains("has no open"), "{notes}");
    assert!(founder.run("status").0.contains("Org2MSP may be missing"));
    partner.up();
    eventually("all are heard", || async { founder.proposals()["unheard"] == json!([]) }).await;

    // The peer restarts, and nobody takes a turn.
    founder.run("member remove Org2MSP");
    let state = founder.0.state().unwrap();
    state.running_supervisor().unwrap().process.stop("the supervisor", PATIENCE).await.unwrap();
    founder.0.kill("peer0.org1").await.unwrap();
    // `start_at` finds the nodes in the manifest of that name.
    fs::copy(founder.file("network.yaml"), founder.file("manifest.yaml")).unwrap();
    let port = state.ports["peer0.org1/grpc"];
    founder.0.start_at("peer0.org1", ([127, 0, 0, 1], port).into()).unwrap();
    eventually("the peer answers", || async { founder.proposals()["proposals"] == json!([]) })
        .await;
    assert_eq!(founder.proposals()["unheard"], json!(["OrdererMSP", "Org1MSP", "Org2MSP"]));

    founder.up();
    let listed = founder.proposals();
    assert_eq!(listed["proposals"][0]["awaited"], json!(["Org2MSP"]), "{listed}");
    assert_eq!(listed["warnings"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_admission_waits_for_a_manifest_that_keeps_the_ledger_from_a_fork() {
    let unshared = without_contract(FOUNDER).replace(", standingConsent: Consenters", "");
    let (founder, _newcomer, answer) = invite(&unshared, without_contract(NEWCOMER));
    let refusal = |args: &[&str]| {
        let output = founder.0.weft(args).unwrap();
        assert!(!output.status.success(), "{args:?}");
        String::from_utf8(output.stderr).unwrap()
    };
    let said = refusal(&["member", "admit", &answer]);
    assert!(said.contains("shared"), "{said}");

    let line = said.lines().find(|line| line.contains("genesisHash")).unwrap();
    let file = founder.file("network.yaml");
    let named = unshared.replace("[org1]", &format!("[org1], {line}"));
    fs::write(&file, in_suite(&named).unwrap()).unwrap();
    founder.up();
    founder.run(&format!("member admit {answer}"));

    founder.run("down");
    fs::remove_dir_all(founder.0.dir()).unwrap();
    let said = refusal(&["up", "--detach", "-f", &file.display().to_string()]);
    assert!(said.contains("restore a backup"), "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_admission_names_the_ledger_in_the_founders_file() {
    let (founder, _newcomer, answer) =
        invite(without_contract(FOUNDER), without_contract(NEWCOMER));
    founder.run(&format!("member admit {answer}"));
    founder.run("down");
    fs::remove_dir_all(founder.0.dir()).unwrap();
    let file = founder.file("network.yaml").display().to_string();
    let output = founder.0.weft(&["up", "--detach", "-f", &file]).unwrap();
    let said = String::from_utf8(output.stderr).unwrap();
    assert!(!output.status.success() && said.contains("restore a backup"), "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn on_a_terminal_a_change_of_members_is_shown_before_it_is_signed() {
    let (founder, _newcomer, answer) = invite(FOUNDER, NEWCOMER);
    let recorded = || fs::read_to_string(founder.0.layout().manifest()).unwrap();
    let admit = format!("member admit {answer}");
    let before = recorded();
    let (has_succeeded, screen) = founder.run_on_terminal(&admit, "");
    assert!(!has_succeeded && screen.contains("not signed"), "{screen}");
    let (shown, _) = screen.split_once("[y/N]").unwrap();
    assert!(shown.contains("fingerprint of the answer") && shown.contains("warning: "), "{screen}");
    assert!(shown.contains("take a new backup"), "{screen}");
    assert_eq!(recorded(), before);
    let (has_succeeded, screen) = founder.run_on_terminal(&admit, "y");
    assert!(has_succeeded && screen.contains("is applied"), "{screen}");

    let before = recorded();
    let (has_succeeded, screen) = founder.run_on_terminal("member remove Org2MSP", "n");
    assert!(!has_succeeded && screen.contains("not signed"), "{screen}");
    assert_eq!(recorded(), before);
    let (has_succeeded, screen) = founder.run_on_terminal("member remove Org2MSP --yes", "n");
    assert!(has_succeeded && screen.contains("waits for Org2MSP"), "{screen}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revocation_that_the_orderers_refuse_is_no_success() {
    let ruling =
        without_contract(FOUNDER).replace("[org1]", "[org1], policies: {admins: ANY Admins}");
    let (founder, partner, answer) = invite(&ruling, without_contract(NEWCOMER));
    founder.run(&format!("member admit {answer}"));
    partner.up();
    // Its peer never gets the block of the removal.
    partner.run("down");
    founder.run("member remove Org2MSP");

    let output = partner.0.weft(&["identity", "revoke", "org2", "eve"]).unwrap();
    let notes = String::from_utf8(output.stderr).unwrap();
    assert!(!output.status.success() && notes.contains("not in force yet"), "{notes}");
}
