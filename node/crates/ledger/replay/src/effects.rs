//! What a call did, and the differences between two calls.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use weft_crypto::Suite;
use weft_ledger::rwset::{CollectionRwSet, NsRwSet, TxRwSet, is_delete, is_hash_delete};
use weft_protos::kvrwset::KvMetadataEntry;
use weft_protos::peer::{ChaincodeEvent, Response};
use weft_validation::lifecycle::{INITIALIZED, NAMESPACE};

use crate::difference::{Difference, Part, Place, Side, shortened};

/// What a call did.
#[derive(Clone, Debug, Default)]
pub struct Effects {
    /// Its response.
    pub response: Response,
    /// Its event; the default if it has none.
    pub event: ChaincodeEvent,
    /// Its reads and writes.
    pub rwset: TxRwSet,
}

/// What is left in a place.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Content {
    Deleted,
    Purged,
    Value(Bytes),
}

type Contents = BTreeMap<Place, Content>;

impl Effects {
    /// Where `replayed` differs from these effects.
    pub(crate) fn differences(&self, replayed: &Self, suite: Suite) -> Vec<Difference> {
        let recorded = self.contents(suite);
        let replayed = replayed.contents(suite);
        let places: BTreeSet<&Place> = recorded.keys().chain(replayed.keys()).collect();
        let difference = |place: &Place| {
            let before = recorded.get(place);
            let after = replayed.get(place);
            (before != after).then(|| Difference {
                place: Place { key: place.key.as_deref().map(shortened), ..place.clone() },
                recorded: side(before, after),
                replayed: side(after, before),
            })
        };
        places.into_iter().filter_map(difference).collect()
    }

    /// Whether it reads or writes a collection.
    pub(crate) fn uses_collections(&self) -> bool {
        self.own_parts().any(|part| !part.collections.is_empty())
    }

    /// Whether it writes a private value.
    pub(crate) fn writes_private_values(&self) -> bool {
        let collections = self.own_parts().flat_map(|part| &part.collections);
        collections.flat_map(|part| &part.hashed.hashed_writes).any(|write| !write.is_delete)
    }

    /// The public keys that it has read one by one, as the rows of a rich query are.
    pub(crate) fn keys_read(&self) -> BTreeSet<(&str, &str)> {
        let mut keys = BTreeSet::new();
        for part in self.own_parts() {
            let reads = part.public.reads.iter().filter(|read| read.key != INITIALIZED);
            keys.extend(reads.map(|read| (part.namespace.as_str(), read.key.as_str())));
        }
        keys
    }

    /// Whether its validity proves that nothing wrote a key between its endorsement and its commit. An
    /// absent key may have been written and deleted again.
    pub(crate) fn pins(&self, namespace: &str, key: &str) -> bool {
        let mut reads =
            self.rwset.namespace(namespace).into_iter().flat_map(|part| &part.public.reads);
        reads.any(|read| read.key == key && read.version.is_some())
    }

    /// The definition of a chaincode is read by the peer, not by the contract.
    fn own_parts(&self) -> impl Iterator<Item = &NsRwSet> {
        self.rwset.namespaces.iter().filter(|part| part.namespace != NAMESPACE)
    }

    fn contents(&self, suite: Suite) -> Contents {
        let Response { status, message, payload } = &self.response;
        let status = format!("{status} {message}").trim_end().to_owned();
        let mut contents = Contents::from([
            (Place::of(Part::Status), Content::Value(status.into())),
            (Place::of(Part::Result), Content::Value(payload.clone())),
        ]);
        let ChaincodeEvent { event_name, payload, .. } = &self.event;
        if !event_name.is_empty() {
            contents.insert(Place::of(Part::EventName), Content::Value(event_name.clone().into()));
        }
        if !payload.is_empty() {
            contents.insert(Place::of(Part::EventPayload), Content::Value(payload.clone()));
        }
        for part in self.own_parts() {
            add_public(&mut contents, part);
            for collection in &part.collections {
                add_private(&mut contents, &part.namespace, collection, suite);
            }
        }
        contents
    }
}

fn add_public(contents: &mut Contents, writes: &NsRwSet) {
    let place = |part: Part, key: &str| Place {
        chaincode: Some(writes.namespace.clone()),
        key: Some(key.to_owned()),
        ..Place::of(part)
    };
    // The peer writes the mark of an initialization, not the contract.
    for write in writes.public.writes.iter().filter(|write| write.key != INITIALIZED) {
        let content =
            if is_delete(write) { Content::Deleted } else { Content::Value(write.value.clone()) };
        contents.insert(place(Part::Write, &write.key), content);
    }
    for write in &writes.public.metadata_writes {
        contents.insert(place(Part::Metadata, &write.key), metadata(&write.entries));
    }
}

fn add_private(contents: &mut Contents, chaincode: &str, writes: &CollectionRwSet, suite: Suite) {
    let place = |part: Part, key_hash: &Bytes| Place {
        part,
        chaincode: Some(chaincode.to_owned()),
        collection: Some(writes.collection.clone()),
        key: Some(hex::encode(key_hash)),
    };
    for write in &writes.hashed.hashed_writes {
        let content = if write.is_purge {
            Content::Purged
        } else if is_hash_delete(suite, write) {
            Content::Deleted
        } else {
            Content::Value(write.value_hash.clone())
        };
        contents.insert(place(Part::Write, &write.key_hash), content);
    }
    for write in &writes.hashed.metadata_writes {
        contents.insert(place(Part::Metadata, &write.key_hash), metadata(&write.entries));
    }
}

/// `NAME=HEX` for each entry, in the order of the names.
fn metadata(entries: &[KvMetadataEntry]) -> Content {
    let shown = |entry: &KvMetadataEntry| format!("{}={}", entry.name, hex::encode(&entry.value));
    let sorted: BTreeSet<String> = entries.iter().map(shown).collect();
    if sorted.is_empty() {
        return Content::Deleted;
    }
    Content::Value(Vec::from_iter(sorted).join(" ").into())
}

fn side(own: Option<&Content>, other: Option<&Content>) -> Side {
    match (own, other) {
        (None, _) => Side::Nothing,
        (Some(Content::Deleted), _) => Side::Deleted,
        (Some(Content::Purged), _) => Side::Purged,
        (Some(Content::Value(own)), Some(Content::Value(other))) => Side::excerpt(own, other),
        (Some(Content::Value(own)), _) => Side::excerpt(own, &[]),
    }
}
