//! Orderers on real Kafka brokers, reached by SASL over TLS, under all that may happen to brokers and
//! to a topic. One network goes through it step by step, since brokers are slow to start.
//! `WEFT_CAMPAIGN=1` adds the steps that take long.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::support;

use std::sync::Arc;
use std::time::Duration;

use crate::support::brokers::Brokers;
use crate::support::faults::{ORDERERS, check, metric};
use crate::support::{authority, eventually, http, node_named, nonce, now, spawn, user, user_tls};
use bytes::Bytes;
use serde_json::{Value, json};
use weft_client::{Call, ClientError, Connection, ConnectionSpec, Orderer};
use weft_e2e::LocalNetwork;
use weft_e2e::load::{Load, Pace};
use weft_local::directory::layout::ORDERING;
use weft_model::pki::RootUse;
use weft_protos::common::{HeaderType, Status};
use weft_types::envelope::EnvelopeSpec;
use weft_types::seek::Position;

const EXAMPLE: &str = include_str!("../../examples/kafka.yaml");
const TOPIC: &str = "weft.supply";
const TOPICS: &str = "org.apache.kafka.tools.TopicCommand";
/// The channel's AbsoluteMaxBytes: ten times what brokers take by default.
const LARGEST: usize = 10 << 20;
/// Commits that prove that the network runs.
const SOME: usize = 20;
const AWAY: &str = "orderer2";
const FETCHES: &str = "catches up from other orderers' blocks";

#[tokio::test(flavor = "multi_thread")]
async fn orderers_keep_one_ledger_whatever_happens_to_kafka() {
    if !weft_skip::has_program("mvn") {
        return;
    }
    let brokers = Brokers::start();
    let campaign = std::env::var_os("WEFT_CAMPAIGN").is_some();
    let network = LocalNetwork::start(&manifest(&brokers)).await.unwrap();
    let site = Site { network, brokers };

    let gateways = [0, 1].map(|org| site.network.gateway(org).unwrap());
    let load =
        Load::start_at(gateways.into(), Pace { clients: 4, pause: Duration::from_millis(50) });
    load.progress(SOME).await.unwrap();
    for _ in 0..if campaign { 5 } else { 1 } {
        site.the_partitions_leader_is_killed(&load).await;
    }
    if campaign {
        site.all_brokers_are_killed(&load).await;
        site.consenters_and_limits_change(&load).await;
    }
    site.an_orderer_was_away(&load).await;
    site.records_are_deleted_under_an_orderer(&load).await;
    check(&site.network, &load.finish().await.unwrap()).await;

    site.the_largest_envelope_is_ordered().await;
    if campaign {
        site.the_brokers_compress().await;
        site.the_list_of_brokers_changes().await;
    }
    site.credentials_are_wrong().await;
    site.compaction_is_turned_on().await;
    site.the_topic_is_deleted().await;
    if campaign {
        site.the_topic_is_replaced_as_the_runbook_says().await;
        site.a_partition_is_added().await;
    }
}

fn manifest(brokers: &Brokers) -> String {
    let config = json!({
        "kafka.tls.enabled": "true",
        "kafka.tls.rootCertificates": brokers.file("ca.pem"),
        "kafka.sasl.mechanism": "SCRAM-SHA-512",
        "kafka.sasl.usernameFile": brokers.file("username"),
        "kafka.sasl.passwordFile": brokers.file("password"),
    });
    let plain = "127.0.0.1:19092, 127.0.0.1:19093, 127.0.0.1:19094";
    let batch = format!("  batch: {{absoluteMaxBytes: {LARGEST}}}\n");
    let storage = "{keep: {blocks: 2}, archive: {volume: {claimName: archive}}}";
    let ordering =
        format!("{batch}  ordering:\n    node: {{config: {config}, storage: {storage}}}\n");
    EXAMPLE.replacen(plain, &brokers.secure_addresses(), 1).replacen("  ordering:\n", &ordering, 1)
}

struct Site {
    network: LocalNetwork,
    brokers: Brokers,
}

/// The steps.
impl Site {
    async fn the_partitions_leader_is_killed(&self, load: &Load) {
        let began = std::time::Instant::now();
        let leader = loop {
            // A second loss is survived once the broker of the first has caught up.
            let described = self.topic("--describe");
            let field = |name| described.split(name).nth(1).unwrap().split_whitespace().next();
            if field("Isr: ").unwrap().split(',').count() == 3 {
                break field("Leader: ").unwrap().to_owned();
            }
            assert!(began.elapsed() < 2 * support::PATIENCE, "{described}");
        };
        self.brokers.kill(&leader);
        load.progress(SOME).await.unwrap();
        self.brokers.up();
    }

    async fn all_brokers_are_killed(&self, load: &Load) {
        ["1", "2", "3"].into_iter().for_each(|id| self.brokers.kill(id));
        self.refuse(&ORDERERS, "failed to reach the channel's partition").await;
        self.brokers.up();
        load.progress(SOME).await.unwrap();
    }

    async fn consenters_and_limits_change(&self, load: &Load) {
        let first = manifest(&self.brokers);
        let larger = first.replacen(&LARGEST.to_string(), &(2 * LARGEST).to_string(), 1);
        for manifest in [larger.replacen("replicas: 3", "replicas: 4", 1), first] {
            self.network.apply(&manifest).await.unwrap();
            load.progress(SOME).await.unwrap();
        }
    }

    async fn an_orderer_was_away(&self, load: &Load) {
        self.network.kill(AWAY).await.unwrap();
        load.progress(SOME).await.unwrap();
        self.comes_back().await;
        assert!(!self.log(AWAY).contains(FETCHES), "the partition has all that it missed");
    }

    async fn records_are_deleted_under_an_orderer(&self, load: &Load) {
        self.network.kill(AWAY).await.unwrap();
        load.progress(SOME).await.unwrap();
        let first_kept = || metric(&self.network, "orderer0", "ledger_first_kept_block{");
        let before = first_kept().await;
        eventually("pruning", || async { first_kept().await > before }).await;
        self.delete_records_below(self.index("orderer0").await);
        self.comes_back().await;
        assert!(self.log(AWAY).contains(FETCHES));
    }

    async fn the_largest_envelope_is_ordered(&self) {
        self.broadcast(AWAY, LARGEST - 4096).await.unwrap();
        let (orderer, channel) = (self.orderer("orderer0"), self.network.channel().unwrap());
        let mut blocks = orderer.blocks(&channel, Position::Newest).await.unwrap();
        let ordered = async {
            let size = |block| weft_types::block::transactions(&block)[0].len();
            while size(blocks.next().await.unwrap()) < LARGEST - 4096 {}
        };
        tokio::time::timeout(support::PATIENCE, ordered).await.unwrap();
        self.commits().await;
    }

    async fn the_brokers_compress(&self) {
        for codec in ["gzip", "zstd"] {
            let change = format!("--alter --topic {TOPIC} --add-config compression.type={codec}");
            self.brokers.tool(&format!("org.apache.kafka.tools.ConfigCommand {change}"), "");
            self.commits().await;
        }
    }

    async fn the_list_of_brokers_changes(&self) {
        let all = self.brokers.secure_addresses();
        let with = |brokers: &str| manifest(&self.brokers).replacen(&all, brokers, 1);
        let nobody = format!("127.0.0.1:{}", weft_testkit::free_port());
        let refused = format!("{:#}", self.network.apply(&with(&nobody)).await.unwrap_err());
        assert!(refused.contains("none of the new brokers answers"), "{refused}");
        self.commits().await;
        self.network.apply(&with(all.split(',').next().unwrap())).await.unwrap();
        self.commits().await;
    }

    /// The password's file is read again for each attempt.
    async fn credentials_are_wrong(&self) {
        let (node, file) = (node_named(&self.network, AWAY), self.brokers.file("other"));
        let (right, wrong) = (std::fs::read_to_string(self.brokers.file("password")), "mistaken");
        let (right, path) = (right.unwrap(), file.to_str().unwrap());
        std::fs::write(&file, wrong).unwrap();
        self.network.kill(AWAY).await.unwrap();
        let mut child = spawn(
            &node,
            &[
                ("WEFT_KAFKA_SASL_PASSWORD_FILE", path),
                ("WEFT_KAFKA_SASL_MECHANISM", "PLAIN"),
                ("WEFT_LOGGING_SPEC", "info,rdkafka=trace,librdkafka=trace,weft_brokers=trace"),
            ],
        );
        self.refuse(&[AWAY], "Invalid username or password").await;
        std::fs::write(&file, format!("{right}\n")).unwrap();
        eventually("access", async || self.broadcast(AWAY, 1).await.is_ok()).await;
        assert!(!node.log().contains(wrong) && !node.log().contains(&right));
        child.kill().await.unwrap();
        self.comes_back().await;
    }

    async fn compaction_is_turned_on(&self) {
        let set = |policy: &str| {
            let change = format!("--alter --topic {TOPIC} --add-config cleanup.policy={policy}");
            self.brokers.tool(&format!("org.apache.kafka.tools.ConfigCommand {change}"), "");
        };
        set("compact");
        self.refuse(&ORDERERS, "its cleanup.policy is compact; set it to delete").await;
        set("delete");
        self.commits().await;
    }

    async fn the_topic_is_deleted(&self) {
        self.topic("--delete");
        self.refuse(&ORDERERS, "it was deleted").await;
        self.network.kill(AWAY).await.unwrap();
        self.start(AWAY);
        self.refuse(&[AWAY], "it was deleted").await;
        assert_eq!(self.topic("--list").trim(), "");
        let settings = "--config min.insync.replicas=2 --config max.message.bytes=104857600";
        self.topic(&format!("--create --partitions 1 --replication-factor 3 {settings}"));
        self.refuse(&ORDERERS, "it has 0 records, but").await;
    }

    async fn the_topic_is_replaced_as_the_runbook_says(&self) {
        let index = self.index("orderer0").await;
        for name in ORDERERS {
            self.network.kill(name).await.unwrap();
        }
        let producer = format!("org.apache.kafka.tools.ConsoleProducer --topic {TOPIC}");
        self.brokers.tool(&producer, &"y\n".repeat(index as usize));
        self.start(AWAY);
        self.refuse(&[AWAY], "is another one than before").await;
        self.network.kill(AWAY).await.unwrap();
        self.delete_records_below(index);
        self.network.up().await.unwrap();
        self.commits().await;
    }

    async fn a_partition_is_added(&self) {
        self.topic("--alter --partitions 2");
        self.refuse(&ORDERERS, "it has 2 partitions").await;
    }
}

/// Their means.
impl Site {
    fn topic(&self, arguments: &str) -> String {
        self.brokers.tool(&format!("{TOPICS} --topic {TOPIC} {arguments}"), "")
    }

    fn delete_records_below(&self, offset: u64) {
        let partitions = [json!({"topic": TOPIC, "partition": 0, "offset": offset})];
        let tool = "org.apache.kafka.tools.DeleteRecordsCommand --offset-json-file /dev/stdin";
        let said = self.brokers.tool(tool, &json!({"partitions": partitions}).to_string());
        assert!(said.contains(&format!("low_watermark: {offset}")), "{said}");
    }

    fn log(&self, name: &str) -> String {
        node_named(&self.network, name).log()
    }

    /// Starts an orderer without waiting for its channel.
    fn start(&self, name: &str) {
        let address = node_named(&self.network, name).grpc.parse().unwrap();
        self.network.start_at(name, address).unwrap();
    }

    /// The offset behind an orderer's last block.
    async fn index(&self, name: &str) -> u64 {
        metric(&self.network, name, "consensus_applied_index{").await.unwrap_or(0.0) as u64
    }

    /// Starts the orderer that is away, and waits until it has caught up and orders.
    async fn comes_back(&self) {
        let index = self.index("orderer0").await;
        self.network.up().await.unwrap();
        let orders = async || metric(&self.network, AWAY, "consensus_etcdraft_is_leader{").await;
        let is_back = async || self.index(AWAY).await >= index && orders().await == Some(1.0);
        eventually("the orderer's return", is_back).await;
    }

    fn orderer(&self, name: &str) -> Orderer {
        let roots = vec![authority(&self.network, ORDERING, RootUse::Tls).certificate().clone()];
        let address = node_named(&self.network, name).grpc;
        let spec = ConnectionSpec { address, server_name: None, roots, client: None };
        Orderer::new(
            Connection::new(&spec).unwrap(),
            Arc::new(user(&self.network, "org1", "user1")),
        )
    }

    async fn broadcast(&self, name: &str, size: usize) -> Result<(), ClientError> {
        let spec = EnvelopeSpec {
            header_type: HeaderType::EndorserTransaction,
            channel_id: Some(self.network.channel().unwrap()),
            data: vec![7; size].into(),
            timestamp: now(),
            nonce: nonce(),
            tls_cert_hash: Bytes::new(),
        };
        let envelope = spec.sign(&user(&self.network, "org1", "user1")).unwrap();
        self.orderer(name).broadcast(envelope).await
    }

    /// A transaction is committed, and all orderers end with the same block: its header covers those
    /// before it.
    async fn commits(&self) {
        let (gateway, channel) =
            (self.network.gateway(0).unwrap(), self.network.channel().unwrap());
        let put = async || gateway.submit(Call::new("asset", "Put", ["k", "v"])).await.is_ok();
        eventually("a commit", put).await;
        let orderers = ORDERERS.map(|name| self.orderer(name));
        eventually("the same blocks", async || {
            let newest = orderers.iter().map(|one| one.block(&channel, Position::Newest));
            let blocks = futures::future::try_join_all(newest).await;
            blocks.is_ok_and(|blocks| blocks.iter().all(|block| block.header == blocks[0].header))
        })
        .await;
    }

    /// Waits until these orderers give a reason to administrators, clients and their logs.
    async fn refuse(&self, names: &[&str], reason: &str) {
        for name in names {
            let node = node_named(&self.network, name);
            let url = format!("https://{}/participation/v1/channels/supply", node.extra);
            let admin = user_tls(&self.network, ORDERING, "admin");
            let client = http(&self.network, &node, Some(admin));
            eventually(reason, async || {
                let Ok(answer) = client.get(&url).await else { return false };
                let channel: Value = serde_json::from_str(&answer.text()).unwrap();
                channel["unavailable"].as_str().is_some_and(|why| why.contains(reason))
            })
            .await;
            let refused = self.broadcast(name, 1).await.unwrap_err();
            let ClientError::Broadcast { status, .. } = &refused else { panic!("{refused}") };
            assert_eq!(*status, Status::ServiceUnavailable);
            assert!(refused.to_string().contains(reason) && node.log().contains(reason));
            println!("{refused}");
        }
    }
}
