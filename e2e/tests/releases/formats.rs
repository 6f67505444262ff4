//! Every version of every format in `docs/reference/formats.md` has a fixture.

use std::process::Command;

use super::{FIXTURES, succeed};

const PAGE: &str = include_str!("../../../docs/reference/formats.md");
const ORDERER_STORE: &str = "*/orderer0/data/channels/supply/CURRENT";
const PEER_STORE: &str = "*/peer0.org1/data/channels/supply/CURRENT";

/// A format, its version, an archive that has it, and the pattern of its file there.
const COVERED: &[(&str, u64, &str, &str)] = &[
    ("Store, with its end-of-log record", 1, "5e2aab0c/solo", "*/SYNCED"),
    ("Ledger", 1, "07050c4/solo", PEER_STORE),
    ("Ledger", 2, "d2ff55d7/pruned", "*/peer1.org3/data/channels/supply/CURRENT"),
    ("Ledger", 2, "d2ff55d7/pruned", "*/snapshots/completed/supply/*/txids.data"),
    ("Ledger", 2, "d2ff55d7/pruned", "*/archives/*.lz4"),
    ("Ledger", 2, "d2ff55d7/pruned", "*/archives/*.sealed"),
    ("Index of rich queries", 1, "d2ff55d7/pruned", PEER_STORE),
    ("Raft log", 1, "07050c4/raft", ORDERER_STORE),
    ("Raft log", 2, "5e2aab0c/raft", ORDERER_STORE),
    ("BFT log", 1, "5e2aab0c/bft", ORDERER_STORE),
    ("Paxos log", 1, "5e2aab0c/paxos", ORDERER_STORE),
    ("Proof-of-work store", 1, "5e2aab0c/work", ORDERER_STORE),
    ("Proof-of-work header", 1, "5e2aab0c/work", PEER_STORE),
    ("Kafka bookmark", 1, "5e2aab0c/kafka", ORDERER_STORE),
    ("Kafka record", 1, "5e2aab0c/kafka", "./brokers/*weft*/*.log"),
    ("Data key", 1, "5e2aab0c/encrypted", "*/DATA-KEY"),
    ("Data key", 2, "unreleased/encrypted", "*/DATA-KEY"),
    ("CA registry", 1, "5e2aab0c/applications", "*/cas/*/CURRENT"),
    ("Build of a package", 1, "d2ff55d7/applications", "*/build/build.json"),
    ("Network directory", 1, "07050c4/solo", "./net/state.json"),
    ("Network directory", 1, "623f8253/consortium", "*/supply.records/channel.json"),
    ("Checkpoint", 1, "623f8253/solo", "./net/.checkpoints/filled/checkpoint.json"),
    ("Connection file", 1, "07050c4/solo", "./net/connection.json"),
    ("Proof", 1, "5e2aab0c/applications", "./proof.json"),
    ("Trust file", 1, "d2ff55d7/applications", "./trust.json"),
    ("Offline transaction", 1, "5e2aab0c/applications", "./transaction.json"),
    ("Invitation", 1, "623f8253/consortium", "./shop/supply.invitation"),
    ("Answer", 1, "623f8253/consortium", "./shop/shop.answer"),
    ("Wallet", 1, "5e2aab0c/applications", "./wallet.json"),
    ("Prepared payment", 1, "5e2aab0c/applications", "./payment.json"),
    ("Backup", 1, "5e2aab0c/backup", "./backups/*/index"),
    ("Backup", 2, "d2ff55d7/backup", "./backups/*/index"),
    ("Increment of a backup", 1, "unreleased/increments", "*/later/0000000001"),
    ("Console index", 1, "d2ff55d7/applications", "./console.db"),
    ("Console index", 2, "623f8253/applications", "./console.db"),
    ("Console records", 1, "623f8253/applications", "./console-backups/*/index"),
    ("Rollover record", 1, "d2ff55d7/operator", "./objects.json"),
    ("Record of issued certificates", 1, "unreleased/solo", "./net/org1/issued.json"),
    ("Restore record", 1, "d2ff55d7/operator", "./objects.json"),
];

/// The formats of the page's table, each with all versions up to its newest.
fn documented(page: &str) -> Vec<(&str, u64)> {
    let table = page.lines().skip_while(|line| !line.starts_with("| Format | Where | Version |"));
    let mut formats = Vec::new();
    for row in table.skip(2).take_while(|line| line.starts_with('|')) {
        let cells: Vec<&str> = row.split('|').map(str::trim).collect();
        let numbers = cells[3].split([' ', ';', ',']).filter_map(|word| word.parse::<u64>().ok());
        let newest = numbers.max().unwrap_or_else(|| panic!("no version in {row}"));
        formats.extend((1..=newest).map(|version| (cells[1], version)));
    }
    formats
}

fn without_fixture(page: &str) -> Vec<(&str, u64)> {
    let mut formats = documented(page);
    formats.retain(|format| !COVERED.iter().any(|&(name, version, ..)| (name, version) == *format));
    formats
}

#[test]
fn every_format_has_a_fixture() {
    let missing = without_fixture(PAGE);
    assert!(missing.is_empty(), "no fixture has {missing:?}: see e2e/fixtures/README.md");
    let documented = documented(PAGE);
    for &(name, version, archive, file) in COVERED {
        assert!(documented.contains(&(name, version)), "the page lacks {name} {version}");
        let archive = format!("{FIXTURES}/{archive}.tar.xz");
        succeed(Command::new("tar").args(["-tJf", &archive, "--wildcards", file]));
    }
}

#[test]
fn a_new_format_and_a_new_version_are_noticed() {
    let wallets = COVERED.iter().filter(|(name, ..)| *name == "Wallet");
    let next = wallets.map(|(_, version, ..)| version + 1).max().unwrap();
    let page = format!(
        "| Format | Where | Version |\n| --- |\n| Note | | 1 |\n| Wallet | | 1; {next} if shared |"
    );
    assert_eq!(without_fixture(&page), [("Note", 1), ("Wallet", next)]);
}
