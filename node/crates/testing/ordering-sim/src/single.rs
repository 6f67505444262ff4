//! One core without a network: the effects of single inputs.

use std::sync::Arc;

use bytes::Bytes;
use weft_engine::{Entry, Hashes, Millis};
use weft_ledger::kv::Durability;
use weft_ledger::kv::memory::MemoryKv;
use weft_protos::common::{Envelope, HeaderType, Status};
use weft_sim::Rng;
use weft_testkit::Org;
use weft_testkit::clock::NOW;
use weft_types::envelope::EnvelopeSpec;
use weft_types::{ChannelId, Signer, block};

use super::fixture::{self, Kind};
use weft_ordering::assembler::{AssembledBlock, assemble};
use weft_ordering::chain::{ChainError, carry};
use weft_ordering::chain::{Core, Effect, Input, Now, Stored, Submit};
use weft_ordering::consenters;
use weft_ordering::msgprocessor::{Class, Processor, encode};
use weft_ordering::proposal;
use weft_ordering::protocol::NodeIdentity;
use weft_ordering::store::ChainStore;

mod offers;

/// One orderer of a channel, with its store.
struct Single {
    core: Core,
    store: ChainStore,
    identity: NodeIdentity,
    at: u64,
    rng: Rng,
}

impl Single {
    /// The first orderer.
    fn new(kind: Kind, consenters: usize) -> Self {
        Self::of(kind, consenters, 0)
    }

    fn of(kind: Kind, consenters: usize, host: usize) -> Self {
        let node = &fixture::network().orderers[host];
        let identity = NodeIdentity {
            tls_key: node.tls.certificate.public_key().spki_der().to_vec(),
            msp_identity: node.identity.serialized_identity(),
        };
        let store = ChainStore::open(Arc::new(MemoryKv::new())).unwrap();
        store.append(fixture::genesis_block(kind, consenters), Durability::Synced).unwrap();
        let now = Now { at: Millis(0), wall: fixture::wall(0) };
        let stored = Stored::read(&store).unwrap();
        let settings = fixture::settings(node);
        let core = Core::new(fixture::channel(), &settings, stored, &identity, now).unwrap();
        Self { core, store, identity, at: 0, rng: Rng::new(1) }
    }

    fn now(&self) -> Now {
        Now { at: Millis(self.at), wall: fixture::wall(self.at) }
    }

    /// Passes an input to the core, executes all effects on the store, and returns the others.
    fn give(&mut self, input: Input) -> Result<Vec<Effect>, ChainError> {
        let signer = &fixture::network().orderers[0].identity;
        self.core.take(self.now(), input)?;
        let mut others = Vec::new();
        loop {
            let effects = self.core.drain(self.now())?;
            if effects.is_empty() {
                return Ok(others);
            }
            for effect in effects {
                let nonce = fixture::nonce(&mut self.rng);
                match carry::out(effect, &self.store, signer, || Ok(nonce))? {
                    Some(Effect::Load) => {
                        let loaded = carry::load(&self.store, self.identity.clone(), 1)?;
                        self.core.take(self.now(), Input::Loaded(loaded))?;
                    }
                    Some(Effect::Hash { ticket, suite, envelopes }) => {
                        self.core.take(self.now(), carry::hash(ticket, suite, &envelopes))?;
                    }
                    other => others.extend(other),
                }
            }
        }
    }

    fn pass(&mut self, ms: u64) -> Vec<Effect> {
        self.at += ms;
        self.give(Input::Time).unwrap()
    }

    fn submit(&mut self, envelope: Bytes, reply: Option<u64>) -> Vec<Effect> {
        let config = reply.is_some();
        let submit = Submit { envelope, config, sequence: 0, reply };
        self.give(Input::Submit(submit)).unwrap()
    }

    /// The CONFIG envelope of a change that all administrators want.
    fn config(&mut self) -> Envelope {
        let bundle = fixture::bundle(&self.store.block(0).unwrap().unwrap());
        let update = fixture::update(&bundle, |config| {
            let size = weft_config::BatchSize { max_message_count: 9, ..Default::default() };
            weft_config::edit::set_batch_size(config, size).unwrap();
        });
        let parsed = weft_types::ParsedEnvelope::from_envelope(update).unwrap();
        assert_eq!(weft_ordering::msgprocessor::classify(&parsed).unwrap(), Class::ConfigUpdate);
        let signer = &fixture::network().orderers[0].identity;
        let processor = Processor::new(&bundle, fixture::wall(0));
        let nonce = fixture::nonce(&mut self.rng);
        processor.config_update(&parsed, signer, nonce).unwrap().envelope
    }

    fn transact(&mut self, number: u64) -> Bytes {
        let envelope = encode(&fixture::envelope(number, 10, &mut self.rng));
        self.submit(envelope.clone(), None);
        envelope
    }
}

fn answer(effects: &[Effect]) -> Option<Status> {
    effects.iter().find_map(|effect| match effect {
        Effect::Reply(_, (status, _)) => Some(*status),
        _ => None,
    })
}

#[test]
fn a_sole_consenter_leads_and_orders_at_once() {
    let mut single = Single::new(Kind::Raft, 1);
    single.pass(1);
    single.pass(1);
    assert!(single.core.view().status.leading, "no wait for an election timeout");
    assert_eq!(single.store.log_owner().unwrap().unwrap().node, 1);
    let envelope = single.transact(1);
    assert_eq!(single.store.height(), 2);
    let newest = single.store.newest().unwrap().unwrap();
    assert_eq!(block::transactions(&newest), [envelope]);
}

#[test]
fn a_follower_writes_a_block_only_if_it_has_the_hash_that_its_leader_names() {
    let height_after = |is_honest: bool| {
        let mut single = Single::of(Kind::Raft, 3, 1);
        single.pass(1);
        single.give(Input::Probed { ahead: false }).unwrap();
        let bundle = fixture::bundle(&single.store.block(0).unwrap().unwrap());
        let envelope = encode(&fixture::envelope(1, 10, &mut single.rng));
        let data = bundle.suite().hash(if is_honest { &envelope } else { b"another" }).into();
        let hashes = Hashes { previous: single.store.tip().last_hash, data };
        let entry = Entry { hashes, ..Entry::normal(vec![envelope]) };
        let applied = consenters::applied(&bundle, &Bytes::new(), 1).unwrap();
        single.core.deliver(applied.next_block(applied.index + 1, entry)).unwrap();
        assert_eq!(single.give(Input::Time).is_ok(), is_honest);
        single.store.height()
    };
    assert_eq!([true, false].map(height_after), [2, 1]);
}

#[test]
fn a_new_channel_asks_the_other_consenters_for_their_height() {
    let mut single = Single::new(Kind::Raft, 3);
    let effects = single.pass(1);
    let asks = |effect: &Effect| matches!(effect, Effect::Probe { from, .. } if from.height == 1);
    assert!(effects.iter().any(asks));
    assert!(single.core.view().engine.is_none());
    // If one of them is ahead, this node has lost its disk.
    single.give(Input::Probed { ahead: true }).unwrap();
    let role = single.core.view().engine.map(|engine| engine.role);
    assert_eq!(role, Some(weft_engine::Role::Quarantined));
}

#[test]
fn a_config_update_is_answered_when_it_is_proposed() {
    let mut single = Single::new(Kind::Raft, 1);
    single.pass(1);
    single.pass(1);
    let config = encode(&single.config());
    let effects = single.submit(config.clone(), Some(5));
    assert_eq!(answer(&effects), Some(Status::Success));
    let adopted = effects.iter().any(|effect| matches!(effect, Effect::Adopt(_)));
    assert!(adopted && single.store.tip().last_config == 1);

    // The same update again follows an older configuration.
    let effects = single.submit(config, Some(6));
    assert!(effects.iter().any(|effect| matches!(effect, Effect::Reprocess(_))));
}

/// The copy's signature does not hold, and nobody verifies it.
#[test]
fn a_copy_of_a_held_configuration_costs_no_check() {
    let mut single = Single::of(Kind::Bft, 4, 1);
    single.pass(1);
    single.give(Input::Probed { ahead: false }).unwrap();
    let config = single.config();
    let copy = encode(&Envelope { signature: "copy".into(), ..config.clone() });
    assert_ne!(answer(&single.submit(copy.clone(), Some(5))), Some(Status::Success));
    assert_eq!(answer(&single.submit(encode(&config), Some(6))), Some(Status::Success));
    assert_eq!(answer(&single.submit(copy, Some(7))), Some(Status::Success));
}

#[test]
fn an_engine_that_signs_gets_its_signature_before_the_block_is_final() {
    let mut single = Single::new(Kind::Bft, 1);
    single.pass(1);
    let envelope = encode(&fixture::envelope(1, 10, &mut single.rng));
    let effects = single.submit(envelope.clone(), None);
    assert!(!envelope.is_unique(), "it counts in the queue until a block has it");
    assert_eq!(single.store.height(), 1, "not final without a signature");
    let Some(Effect::Sign { ticket, node, statement }) =
        effects.into_iter().find(|effect| matches!(effect, Effect::Sign { .. }))
    else {
        panic!("a request for a signature");
    };
    let (signer, nonce) = (&fixture::network().orderers[0].identity, [1; 24]);
    let signature = carry::sign(&statement, node, signer, Ok(nonce)).unwrap();
    single.give(Input::Signed(ticket, signature)).unwrap();
    assert_eq!(single.store.height(), 2);
    assert!(envelope.is_unique(), "the newest block keeps no bytes of the queue");
    let bundle = fixture::bundle(&single.store.block(0).unwrap().unwrap());
    let newest = single.store.newest().unwrap().unwrap();
    weft_config::block::verify(&bundle, &newest, weft_msp::ValidAt::Issuance).unwrap();
}

#[test]
fn a_follower_watches_the_leader_while_other_inputs_never_end() {
    let mut single = Single::of(Kind::Bft, 4, 1);
    single.pass(1);
    single.give(Input::Probed { ahead: false }).unwrap();
    assert_eq!(single.core.view().status.leader, Some(1));
    let held = single.transact(1);
    single.at += fixture::ELECTION_MS;
    let next = encode(&fixture::envelope(2, 10, &mut single.rng));
    let forwarded = single.submit(next, None).into_iter().find_map(|effect| match effect {
        Effect::Forward { to, envelope, .. } => Some((to, envelope)),
        _ => None,
    });
    assert_eq!(forwarded, Some((1, held)));
}

#[test]
fn a_leader_gains_no_time_by_ordering_a_config_update() {
    let mut single = Single::of(Kind::Bft, 4, 1);
    single.pass(1);
    single.give(Input::Probed { ahead: false }).unwrap();
    let held = single.transact(1);
    single.at += fixture::ELECTION_MS;
    // The core learns the time, and acts on it only after the config block.
    single.core.take(single.now(), Input::Report { pause_ms: 0 }).unwrap();
    let bundle = fixture::bundle(&single.store.block(0).unwrap().unwrap());
    let applied = consenters::applied(&bundle, &Bytes::new(), 1).unwrap();
    let entry = Entry::config(encode(&single.config()), weft_engine::Change::None);
    single.core.deliver(applied.next_block(applied.index + 1, entry)).unwrap();
    let effects = single.pass(0);
    assert!(effects.iter().any(|effect| matches!(effect, Effect::Adopt(_))));
    let reminds =
        |effect: &Effect| matches!(effect, Effect::Forward { envelope, .. } if *envelope == held);
    assert!(effects.iter().any(reminds));
}

/// A transaction of this type for this channel.
fn transaction(kind: HeaderType, channel: &str, signer: &dyn Signer) -> Bytes {
    let spec = EnvelopeSpec {
        header_type: kind,
        channel_id: Some(ChannelId::new(channel).unwrap()),
        data: "content".into(),
        timestamp: NOW,
        nonce: [1; 24],
        tls_cert_hash: Bytes::new(),
    };
    encode(&spec.sign(signer).unwrap())
}

#[test]
fn a_consenter_refuses_a_block_that_it_would_not_propose() {
    let mut single = Single::of(Kind::Bft, 4, 1);
    single.pass(1);
    single.give(Input::Probed { ahead: false }).unwrap();
    let config = encode(&single.config());
    single.submit(config.clone(), Some(1));
    let bundle = fixture::bundle(&single.store.block(0).unwrap().unwrap());
    let tip = single.store.tip();
    // `ViewMetadata` of the first block in view 0.
    let metadata = Bytes::from_static(b"\x10\x01");
    let block = |envelopes: Vec<Bytes>| {
        let applied = consenters::applied(&bundle, &Bytes::new(), 1).unwrap();
        let next = applied.next_block(1, Entry::normal(envelopes));
        assemble(bundle.suite(), &tip, &next, metadata.clone())
    };
    let client = &fixture::network().org(1).client;
    let good = transaction(HeaderType::EndorserTransaction, "supply", client);
    let refusal = |block: &AssembledBlock, sequence: u64| {
        single
            .core
            .refusal(&proposal::write(weft_testkit::suite(), block, sequence))
            .unwrap_or_default()
    };
    let sequence = bundle.sequence();
    let fine = block(vec![good.clone()]);
    assert_eq!(refusal(&fine, sequence), "");
    assert!(refusal(&fine, sequence + 1).contains("configuration"));

    let mut unlinked = fine.clone();
    unlinked.block.header.as_mut().unwrap().previous_hash = Bytes::from_static(&[1; 32]);
    assert_eq!(refusal(&unlinked, sequence), "it does not continue the chain");
    let mut misled = fine.clone();
    misled.metadata.last_config = 1;
    assert_eq!(refusal(&misled, sequence), "it does not continue the chain");
    let mut other_data = fine;
    other_data.block.data.as_mut().unwrap().data.push(good.clone());
    assert!(refusal(&other_data, sequence).contains("hash"));

    let stranger = Org::new("StrangerMSP").client;
    let endorser = HeaderType::EndorserTransaction;
    for (bad, reason) in [
        (vec![transaction(endorser, "supply", &stranger)], "permission denied"),
        (vec![transaction(endorser, "other", client)], "for channel"),
        (vec![transaction(HeaderType::Message, "supply", client)], "not allowed"),
        (vec![transaction(HeaderType::Config, "supply", client)], "configuration"),
        (vec![good.clone(), config.clone()], "not allowed"),
        (vec![[good.clone(), config].concat().into()], "encodes to"),
        (vec![good; 6], "batch size"),
    ] {
        let refused = refusal(&block(bad), sequence);
        assert!(refused.contains(reason), "{refused}");
    }
}
