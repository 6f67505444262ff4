//! Two companies, each with its own directory and supervisor.

use std::fs;
use std::path::PathBuf;

use serde_json::{Value, json};
use weft_client::Call;
use weft_e2e::{LocalNetwork, in_suite};
use weft_model::manifest::Manifest;
use weft_types::MspId;

use crate::support::eventually;

const FOUNDER: &str = "
{apiVersion: weft.dev/v1alpha1, kind: LedgerNetwork, metadata: {name: net}, spec: {ordering: {replicas: 1}}}
---
{apiVersion: weft.dev/v1alpha1, kind: Organization, metadata: {name: org1}, spec: {networkRef: net, mspId: Org1MSP}}
---
{apiVersion: weft.dev/v1alpha1, kind: Channel, metadata: {name: supply}, spec: {networkRef: net, organizations: [org1]}}
---
{apiVersion: weft.dev/v1alpha1, kind: Chaincode, metadata: {name: asset}, spec: {channelRef: supply, version: '1', command: [asset-contract]}}
";

const NEWCOMER: &str = "
{apiVersion: weft.dev/v1alpha1, kind: Organization, metadata: {name: org2}, spec: {networkRef: net, mspId: Org2MSP, users: [{name: eve}]}}
---
{apiVersion: weft.dev/v1alpha1, kind: Chaincode, metadata: {name: asset}, spec: {channelRef: supply, version: '1', command: [asset-contract]}}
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

    fn up(&self) -> String {
        self.run(&format!("up --detach -q -f {}", self.file("network.yaml").display())).1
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
            eprintln!("{}", weft_local::logs::tail(&self.0.layout().supervisor_log(), 40));
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_supervisors_finish_what_weft_up_leaves_to_the_other_company() {
    let founder = Company(LocalNetwork::empty().unwrap());
    let newcomer = Company(LocalNetwork::empty().unwrap());
    fs::write(founder.file("network.yaml"), in_suite(FOUNDER).unwrap()).unwrap();
    fs::write(newcomer.file("own.yaml"), NEWCOMER).unwrap();
    let [invitation, answer, own, manifest] = ["invitation", "answer", "own.yaml", "network.yaml"]
        .map(|name| newcomer.file(name).display().to_string());
    founder.up();
    founder.run(&format!("member invite --out {invitation}"));
    newcomer.run(&format!("member join {invitation} -f {own} --out {manifest} --answer {answer}"));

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

    newcomer.upgrade();
    eventually("the new version takes over", || async {
        let has_switched = |company: &Company| {
            company.programs().len() == 1 && company.package().starts_with("asset_2:")
        };
        has_switched(&founder) && has_switched(&newcomer) && founder.commits().await
    })
    .await;

    newcomer.run("identity revoke org2 eve");
    let peer = founder.0.peer(0, 0).unwrap();
    let id = founder.0.channel().unwrap();
    eventually("the founder has the revocation", || async {
        let block = peer.config_block(&id).await.unwrap();
        let bundle = weft_config::block::bundle_from_block(&block).unwrap();
        let member = bundle.application().unwrap().org_of(&MspId::new("Org2MSP").unwrap()).unwrap();
        !member.org.msp.revocation_list.is_empty()
    })
    .await;
}
