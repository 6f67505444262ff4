//! The read-write sets of calls, as Fabric's peers record them: endorsements of both kinds of peers are
//! for the same bytes. The expected sets follow from Fabric's code: core/chaincode (handler.go,
//! query_response_generator.go), core/ledger/kvledger/txmgmt (txmgr, rwsetutil) and
//! core/chaincode/lifecycle (endorsement_info.go, deployedcc_infoprovider.go).

use std::collections::BTreeMap;

use bytes::Bytes;
use weft_contract::{Context, ContractError, Functions, KeyPolicy, Role};
use weft_ledger::rwset::{NsRwSet, TxRwSet};
use weft_protos::kvrwset::RangeQueryInfo;
use weft_protos::kvrwset::range_query_info::ReadsInfo;
use weft_protos::peer::{CollectionConfig, CollectionConfigPackage, collection_config};
use weft_types::ValidationCode;

use crate::collections::of;
use crate::layout::rwset;
use crate::serving::start_with;
use crate::world::{Draft, World, propose};

type Outcome<T> = Result<T, ContractError>;

/// The keys that private calls use, whose hashes are on the ledger.
const PRIVATE: [&str; 2] = ["a", "never"];

fn contract() -> Functions {
    Functions::new()
        .on("Fill", fill)
        .on("Get", get)
        .on("Put", put)
        .on("Delete", delete)
        .on("Lock", lock)
        .on("Some", some)
        .on("Twice", twice)
        .on("Page", page)
        .on("History", history)
        .on("PutPrivate", put_private)
        .on("GetPrivate", get_private)
        .on("HashPrivate", hash_private)
        .on("LockPrivate", lock_private)
        .on("Call", call)
}

/// Keys `k000` to `k249`, and `long00` to `long59` with 40 KiB each.
async fn fill(ctx: Context) -> Outcome<()> {
    for n in 0..250 {
        ctx.put_state(&format!("k{n:03}"), "v").await?;
    }
    for n in 0..60 {
        ctx.put_state(&format!("long{n:02}"), vec![b'v'; 40 * 1024]).await?;
    }
    ctx.put_private("shared", "a", "1").await
}

async fn get(ctx: Context, key: String) -> Outcome<()> {
    ctx.get_state(&key).await.map(drop)
}

async fn put(ctx: Context, key: String, value: Bytes) -> Outcome<()> {
    ctx.put_state(&key, value).await
}

async fn delete(ctx: Context, key: String) -> Outcome<()> {
    ctx.delete_state(&key).await
}

async fn lock(ctx: Context, key: String) -> Outcome<()> {
    ctx.set_key_policy(&key, &KeyPolicy::all_of([("Org1MSP", Role::Peer)])).await
}

/// Reads at most `count` results of a range, and leaves the rest.
async fn some(ctx: Context, start: String, end: String, count: usize) -> Outcome<()> {
    let mut entries = ctx.range(&start, &end).await?;
    for _ in 0..count {
        if entries.next().await?.is_none() {
            break;
        }
    }
    Ok(())
}

async fn twice(ctx: Context) -> Outcome<()> {
    for end in ["k003", "k003", "k004"] {
        ctx.range("k001", end).await?.collect().await?;
    }
    Ok(())
}

async fn page(ctx: Context, end: String, size: u32, bookmark: String) -> Outcome<String> {
    Ok(ctx.range_page("k000", &end, size, &bookmark).await?.bookmark)
}

async fn history(ctx: Context, key: String) -> Outcome<()> {
    ctx.history(&key).await?.collect().await.map(drop)
}

async fn put_private(ctx: Context, collection: String, key: String) -> Outcome<()> {
    ctx.put_private(&collection, &key, "2").await
}

async fn get_private(ctx: Context, collection: String, key: String) -> Outcome<()> {
    ctx.get_private(&collection, &key).await.map(drop)
}

async fn hash_private(ctx: Context, collection: String, key: String) -> Outcome<()> {
    ctx.get_private_hash(&collection, &key).await.map(drop)
}

async fn lock_private(ctx: Context, collection: String, key: String) -> Outcome<()> {
    let policy = KeyPolicy::all_of([("Org1MSP", Role::Peer)]);
    ctx.set_private_key_policy(&collection, &key, &policy).await
}

async fn call(ctx: Context, chaincode: String) -> Outcome<()> {
    ctx.invoke_chaincode(&chaincode, "Get", &["k000"]).await.map(drop)
}

/// A range: its bounds, whether it was read to its end, and its results, or the hashes that stand
/// for them and their level.
fn range(info: &RangeQueryInfo) -> String {
    let reads = match &info.reads_info {
        None => "0".to_owned(),
        Some(ReadsInfo::RawReads(reads)) => reads.kv_reads.len().to_string(),
        Some(ReadsInfo::ReadsMerkleHashes(summary)) => {
            assert_eq!(summary.max_degree, 50);
            format!("{} hashes of level {}", summary.max_level_hashes.len(), summary.max_level)
        }
    };
    let end = if info.itr_exhausted { "to its end" } else { "in part" };
    format!("range {}..{} {end}: {reads}", info.start_key.escape_debug(), info.end_key)
}

fn namespace(part: &NsRwSet) -> Vec<String> {
    let names: BTreeMap<Bytes, &str> = PRIVATE
        .map(|key| (Bytes::copy_from_slice(&weft_testkit::suite().hash(key.as_bytes())), key))
        .into();
    let mut lines = Vec::new();
    for read in &part.public.reads {
        let missing = if read.version.is_none() { " (missing)" } else { "" };
        lines.push(format!("read {}{missing}", read.key));
    }
    lines.extend(part.public.range_queries_info.iter().map(range));
    for write in &part.public.writes {
        lines.push(format!("{} {}", if write.is_delete { "delete" } else { "write" }, write.key));
    }
    lines.extend(part.public.metadata_writes.iter().map(|write| format!("lock {}", write.key)));
    for of in &part.collections {
        let (name, hashed) = (&of.collection, &of.hashed);
        for read in &hashed.hashed_reads {
            let missing = if read.version.is_none() { " (missing)" } else { "" };
            lines.push(format!("{name}: read {}{missing}", names[&read.key_hash]));
        }
        let writes = hashed.hashed_writes.iter();
        lines.extend(writes.map(|write| format!("{name}: write {}", names[&write.key_hash])));
        let locks = hashed.metadata_writes.iter();
        lines.extend(locks.map(|write| format!("{name}: lock {}", names[&write.key_hash])));
    }
    lines
}

/// The set without what every call of `asset` reads: the sequence of its definition.
fn shown(set: &TxRwSet) -> Vec<String> {
    let mut lines = Vec::new();
    for part in &set.namespaces {
        let name = &part.namespace;
        let own = namespace(part).into_iter().filter(|line| match name.as_str() {
            "_lifecycle" => line != "read namespaces/fields/asset/Sequence",
            _ => true,
        });
        lines.extend(own.map(|line| match name.as_str() {
            "asset" => line,
            name => format!("{name} {line}"),
        }));
    }
    lines
}

/// What any use of private data reads besides: the whole definition of the chaincode.
const DEFINITION: [&str; 4] = [
    "_lifecycle read namespaces/fields/asset/Collections",
    "_lifecycle read namespaces/fields/asset/EndorsementInfo",
    "_lifecycle read namespaces/fields/asset/ValidationInfo",
    "_lifecycle read namespaces/metadata/asset",
];

#[tokio::test(flavor = "multi_thread")]
async fn calls_are_recorded_as_fabrics_peers_record_them() {
    let world = World::new().await;
    let (one, two) = (world.peer(1).await, world.peer(2).await);
    let peers = [&one, &two];
    let shared = of("shared", "OR('Org1MSP.member', 'Org2MSP.member')");
    let payload = Some(collection_config::Payload::StaticCollectionConfig(shared));
    let collections = CollectionConfigPackage { config: vec![CollectionConfig { payload }] };
    let draft = Draft { collections: Some(collections), ..Draft::new("asset") };
    start_with(&world, &peers, draft, contract()).await;
    start_with(&world, &peers, Draft::new("other"), contract()).await;
    let client = world.client(1);
    let fill = propose(client, "asset", &[b"Fill"]);
    assert_eq!(world.transact(client, &fill, &peers, &peers).await, ValidationCode::Valid);

    // A hyphen stands for an empty argument.
    let record = async |call: &str| {
        let args: Vec<_> = call.split(' ').map(|arg| arg.trim_matches('-').as_bytes()).collect();
        let lines = shown(&rwset(one.send(&propose(client, "asset", &args)).await));
        format!("{call}\n  {}", lines.join("\n  "))
    };
    let (mut found, mut expected) = (Vec::new(), Vec::new());
    let public: [(&str, &[&str]); 22] = [
        ("Get k000", &["read k000"]),
        ("Get none", &["read none (missing)"]),
        ("Put k000 1", &["write k000"]),
        ("Delete k000", &["delete k000"]),
        ("Lock k000", &["lock k000"]),
        ("History k000", &[]),
        // The first portion has 100 results, and one more is read to know that there are more.
        ("Some - - 0", &["range \\u{1}..k100 in part: 2 hashes of level 1"]),
        ("Some - - 1", &["range \\u{1}..k100 in part: 2 hashes of level 1"]),
        ("Some - - 100", &["range \\u{1}..k100 in part: 2 hashes of level 1"]),
        ("Some - - 101", &["range \\u{1}..k200 in part: 4 hashes of level 1"]),
        ("Some k000 l 999", &["range k000..l to its end: 5 hashes of level 1"]),
        // A range that fits into a portion is read to its end at once.
        ("Some k000 k100 1", &["range k000..k100 to its end: 2 hashes of level 1"]),
        ("Some k000 k101 1", &["range k000..k100 in part: 2 hashes of level 1"]),
        ("Some k000 k051 1", &["range k000..k051 to its end: 1 hashes of level 1"]),
        ("Some k000 k050 1", &["range k000..k050 to its end: 50"]),
        ("Some x z 1", &["range x..z to its end: 0"]),
        // The size of the values does not matter: these have 2.4 MB.
        ("Some long long9 1", &["range long..long9 to its end: 2 hashes of level 1"]),
        ("Twice", &["range k001..k003 to its end: 2", "range k001..k004 to its end: 3"]),
        ("Page l 10 -", &["range k000..k009 in part: 10"]),
        ("Page l 10 k245", &["range k245..l to its end: 5"]),
        ("Page l 250 -", &["range k000..k249 in part: 5 hashes of level 1"]),
        (
            "Call other",
            &["_lifecycle read namespaces/fields/other/Sequence", "other read k000 (missing)"],
        ),
    ];
    for (call, lines) in public {
        found.push(record(call).await);
        expected.push(format!("{call}\n  {}", lines.join("\n  ")));
    }
    let private: [(&str, &[&str]); 6] = [
        ("GetPrivate shared a", &["shared: read a"]),
        ("GetPrivate shared never", &["shared: read never (missing)"]),
        ("HashPrivate shared a", &["shared: read a"]),
        ("PutPrivate shared a", &["shared: write a"]),
        ("LockPrivate shared a", &["shared: lock a"]),
        ("PutPrivate _implicit_org_Org1MSP a", &["_implicit_org_Org1MSP: write a"]),
    ];
    for (call, lines) in private {
        found.push(record(call).await);
        let lines: Vec<_> = DEFINITION.iter().chain(lines).copied().collect();
        expected.push(format!("{call}\n  {}", lines.join("\n  ")));
    }
    assert_eq!(found.join("\n"), expected.join("\n"), "\n{}", found.join("\n"));
}
