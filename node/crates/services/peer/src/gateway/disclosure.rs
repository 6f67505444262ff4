//! `Endorse` prepares no transaction that would publish a private value. The rule is
//! [`weft_endorsing::disclosure`]; this module finds the values that a transaction has touched.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use bytes::Bytes;
use tokio::time::timeout;
use tonic::Status;
use weft_base::report;
use weft_blocking::blocking;
use weft_committer::Channel;
use weft_committer::private::transient::{self, TxCollection};
use weft_endorsing::disclosure::{Disclosure, Effects, Secret};
use weft_endorsing::request::Call;
use weft_endorsing::{interest, listed};
use weft_ledger::kv::KvError;
use weft_ledger::kv::column::{HashKey, STATE_HASHES};
use weft_ledger::private::current_value;
use weft_ledger::rwset::CollectionRwSet;
use weft_ledger::{Ledger, Version};
use weft_protos::cause::Cause;
use weft_protos::ext::decode;
use weft_protos::kvrwset::KvrwSet;
use weft_protos::peer::ProposalResponse;
use weft_types::BlockNumber;

/// Most bytes of private values that are held for one transaction. Of the others only hashes are.
const MAX_VALUE_BYTES: usize = 16 << 20;
/// How long the check waits for a block that the endorsers have read from, and this peer lacks.
const CATCH_UP: Duration = Duration::from_secs(3);

/// Why the values of a transaction are unknown.
#[derive(Debug, thiserror::Error)]
enum Unknown {
    #[error("failed to look up private values")]
    Store(#[from] KvError),
    #[error(
        "a private value has changed while the transaction was endorsed, so the gateway cannot tell \
         whether the result or the event has that value. Send the call again"
    )]
    Changed,
}

/// Refuses the endorsements of a call that would publish a private value, unless its function is one of
/// the `revealing` ones.
pub(super) async fn check(
    channel: &Channel,
    call: &Call,
    responses: &[ProposalResponse],
    revealing: &[String],
) -> Result<(), Status> {
    let read: BTreeSet<_> = responses.iter().flat_map(interest::private_reads).collect();
    let function = call.args.first().map_or(&[][..], |function| function);
    // Without private reads and transient data, a contract has only public inputs.
    let has_secrets = !read.is_empty() || call.has_transient;
    let Some(response) = responses.first().filter(|_| has_secrets) else { return Ok(()) };
    if listed::has_function(revealing, &call.channel, &call.chaincode, function) {
        return Ok(());
    }
    let effects = Effects::read(response.payload.clone())
        .map_err(|error| Status::aborted(error.to_string()))?;
    if let Some(disclosure) = effects.as_query(!read.is_empty()) {
        return Err(refusal(disclosure));
    }
    if !effects.has_output() {
        return Ok(());
    }
    let newest = newest_read(&effects, &read);
    let mut heights = channel.height_watch();
    let _ = timeout(CATCH_UP, heights.wait_for(|height| *height > newest)).await;
    let ledger = channel.ledger();
    let shown = blocking(|| {
        let secrets = secrets(ledger, &call.tx_id, &effects, &read)?;
        Ok(effects.showing(ledger.suite(), &call.args, &secrets))
    });
    let shown = shown.await.map_err(|error| match error {
        Unknown::Store(_) => Status::unavailable(report(&error)),
        Unknown::Changed => Status::aborted(error.to_string()),
    })?;
    shown.map_or(Ok(()), |disclosure| Err(refusal(disclosure)))
}

fn refusal(disclosure: Disclosure) -> Status {
    Cause::Disclosure.stated_in(Status::invalid_argument(format!(
        "the transaction would publish private data to the whole channel: {disclosure}. To read a \
         value, query (evaluate) the function. If it reveals values on purpose, name it in the \
         peer's setting gateway.revealingFunctions"
    )))
}

/// The last block that has written a value which the transaction reads from the collections of `read`.
fn newest_read(effects: &Effects, read: &BTreeSet<(&str, &str)>) -> BlockNumber {
    let parts = effects.rwset.namespaces.iter().flat_map(|of| {
        of.collections.iter().filter(|part| read.contains(&(&of.namespace, &part.collection)))
    });
    let reads = parts.flat_map(|part| &part.hashed.hashed_reads);
    reads.filter_map(|read| Some(read.version.as_ref()?.block_num)).max().unwrap_or_default()
}

/// The values that a transaction writes, and those that it has read from the collections of `read`.
fn secrets(
    ledger: &Ledger,
    tx_id: &str,
    effects: &Effects,
    read: &BTreeSet<(&str, &str)>,
) -> Result<Vec<Secret>, Unknown> {
    let mut found = Found { ledger, secrets: Vec::new(), room: MAX_VALUE_BYTES };
    for namespace in &effects.rwset.namespaces {
        for part in &namespace.collections {
            let of = TxCollection {
                tx_id,
                namespace: &namespace.namespace,
                collection: &part.collection,
            };
            found.add_written(of, part)?;
            if read.contains(&(of.namespace, of.collection)) {
                found.add_read(of, part)?;
            }
        }
    }
    Ok(found.secrets)
}

struct Found<'a> {
    ledger: &'a Ledger,
    secrets: Vec<Secret>,
    /// Bytes of values that may still be added.
    room: usize,
}

impl Found<'_> {
    fn add_written(&mut self, of: TxCollection<'_>, part: &CollectionRwSet) -> Result<(), KvError> {
        let writes = part.hashed.hashed_writes.iter().filter(|write| !write.is_delete);
        self.secrets.extend(writes.map(|write| Secret::Hash(write.value_hash.clone())));
        if part.private_hash.is_empty() {
            return Ok(());
        }
        let suite = self.ledger.suite();
        let held = transient::held(self.ledger, of, self.room)?;
        let endorsed = held.into_iter().find(|writes| suite.hash(writes) == part.private_hash[..]);
        let set = endorsed.and_then(|writes| decode::<KvrwSet>("private writes", writes).ok());
        set.unwrap_or_default().writes.into_iter().for_each(|write| self.add_value(write.value));
        Ok(())
    }

    /// Each value as it was read: an invalid transaction is in its block too.
    fn add_read(&mut self, of: TxCollection<'_>, part: &CollectionRwSet) -> Result<(), Unknown> {
        let store = self.ledger.kv().snapshot();
        let mut changed: BTreeMap<Version, Vec<&Bytes>> = BTreeMap::new();
        for read in &part.hashed.hashed_reads {
            let Some(version) = read.version.as_ref().map(Version::from_proto) else { continue };
            let key_hash = &read.key_hash;
            let key = HashKey { namespace: of.namespace, collection: of.collection, key_hash };
            let present = STATE_HASHES.get(&*store, key)?.filter(|hash| hash.version == version);
            if let Some(hash) = present {
                self.secrets.push(Secret::Hash(hash.value));
                current_value(&*store, key)?
                    .into_iter()
                    .for_each(|held| self.add_value(held.value));
            } else {
                changed.entry(version).or_default().push(key_hash);
            }
        }
        for (version, key_hashes) in changed {
            let values = written(self.ledger, of, version)?;
            for key_hash in key_hashes {
                let value = values.get(key_hash).ok_or(Unknown::Changed)?.clone();
                self.secrets.push(Secret::Hash(self.ledger.suite().hash(&value).into()));
                self.add_value(value);
            }
        }
        Ok(())
    }

    fn add_value(&mut self, value: Bytes) {
        if let Some(room) = self.room.checked_sub(value.len()) {
            self.room = room;
            self.secrets.push(Secret::Value(value));
        }
    }
}

/// The values that the transaction of this version wrote, by their keys' hashes, if this peer has them.
fn written(
    ledger: &Ledger,
    of: TxCollection<'_>,
    version: Version,
) -> Result<HashMap<Bytes, Bytes>, KvError> {
    let Ok(place) = u32::try_from(version.tx) else { return Ok(HashMap::new()) };
    let writes = ledger.private_writes(of.namespace, of.collection, version.block, place)?;
    let set = writes.and_then(|writes| decode::<KvrwSet>("private writes", writes).ok());
    let writes = set.unwrap_or_default().writes.into_iter();
    Ok(writes
        .map(|write| (ledger.suite().hash(write.key.as_bytes()).into(), write.value))
        .collect())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use prost::Message as _;
    use weft_ledger::UpdateBatch;
    use weft_ledger::kv::column::PRIVATE_DATA;
    use weft_ledger::kv::memory::MemoryKv;
    use weft_ledger::kv::{Batch, Durability};
    use weft_ledger::private::WritesKey;
    use weft_ledger::updates::Update;
    use weft_protos::kvrwset::{HashedRwSet, KvReadHash, KvWrite};
    use weft_types::ChannelId;

    use super::*;

    const OF: TxCollection<'static> =
        TxCollection { tx_id: "tx", namespace: "cc", collection: "a" };

    fn hash(ledger: &Ledger, text: &str) -> Bytes {
        ledger.suite().hash(text.as_bytes()).into()
    }

    /// Commits a value of the key `k`, with its transaction's writes if the peer `has` them.
    fn commit(ledger: &Ledger, block: BlockNumber, value: &'static str, has: bool) {
        let mut batch = Batch::new();
        let mut updates = UpdateBatch::new();
        let version = Version::new(block, 0);
        let update = Update { value: Some(hash(ledger, value)), metadata: Bytes::new(), version };
        updates.put_hash("cc", "a", hash(ledger, "k"), update);
        updates.write_to(&mut batch);
        if has {
            let write = KvWrite { key: "k".to_owned(), value: value.into(), is_delete: false };
            let set = KvrwSet { writes: vec![write], ..KvrwSet::default() };
            let key = WritesKey { namespace: "cc", collection: "a", block, place: 0 };
            batch.put(PRIVATE_DATA, key, Bytes::from(set.encode_to_vec()));
        }
        ledger.kv().write(batch, Durability::Buffered).unwrap();
    }

    /// The hashes and values that are guarded for a transaction which has read `k` of this block.
    fn guarded(ledger: &Ledger, block: Option<BlockNumber>) -> Result<Vec<Bytes>, Unknown> {
        let version = block.map(|block| Version::new(block, 0).to_proto());
        let hashed_reads = vec![KvReadHash { key_hash: hash(ledger, "k"), version }];
        let hashed = HashedRwSet { hashed_reads, ..HashedRwSet::default() };
        let part =
            CollectionRwSet { collection: "a".to_owned(), hashed, private_hash: Bytes::new() };
        let mut found = Found { ledger, secrets: Vec::new(), room: MAX_VALUE_BYTES };
        found.add_read(OF, &part)?;
        let bytes = |(Secret::Hash(bytes) | Secret::Value(bytes))| bytes;
        Ok(found.secrets.into_iter().map(bytes).collect())
    }

    #[test]
    fn the_value_that_was_read_is_guarded_although_its_key_has_changed() {
        let ledger = Ledger::open(Arc::new(MemoryKv::new()), ChannelId::new("c").unwrap()).unwrap();
        commit(&ledger, 1, "first", true);
        commit(&ledger, 2, "second", false);
        commit(&ledger, 3, "third", false);
        assert_eq!(guarded(&ledger, Some(1)).unwrap(), [hash(&ledger, "first"), "first".into()]);
        assert_eq!(guarded(&ledger, Some(3)).unwrap(), [hash(&ledger, "third")]);
        assert!(guarded(&ledger, None).unwrap().is_empty());
        for block in [2, 4] {
            assert!(matches!(guarded(&ledger, Some(block)), Err(Unknown::Changed)), "{block}");
        }
    }
}
