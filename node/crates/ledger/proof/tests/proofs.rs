//! Proofs of real ledgers, and attacks on them.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::common::{Channel, Kind, updated};
use weft_base::report;
use weft_config::edit;
use weft_msp::NodeRole;
use weft_proof::file::{
    ConfigBlock, Hex, OrdererSignature, SignedHeader, Statement, Step, Transaction, Tree,
};
use weft_proof::{Demand, Proof, ProofError};
use weft_testkit::{Network, Org};
use weft_types::ValidationCode::{MvccReadConflict, Valid};

#[track_caller]
fn refused(channel: &Channel, proof: &Proof, demand: &Demand, reason: &str) {
    let error = report(&proof.verify(&channel.genesis, demand).unwrap_err());
    assert!(error.contains(reason), "{error}");
}

fn from(organizations: &[&str]) -> Demand {
    Demand { organizations: organizations.iter().map(|&id| id.into()).collect(), sequence: 0 }
}

#[test]
fn a_proof_has_the_code_and_no_more_signatures_than_a_quorum() {
    weft_testkit::rerun_on_gm();
    for (kind, quorum) in [(Kind::Raft, 1), (Kind::Bft, 3), (Kind::Stake, 3)] {
        let (channel, ids) = updated(kind);
        for (id, code) in [(&ids[0], Valid), (&ids[4], MvccReadConflict)] {
            let mut proof = channel.prove(id);
            let proved = proof.verify(&channel.genesis, &from(&[])).unwrap();
            assert_eq!((proved.code, proved.orderers.len(), proved.sequence), (code, quorum, 1));
            proof.block.signatures.pop();
            refused(&channel, &proof, &from(&[]), "failed to trust block 2");
        }
    }
}

#[test]
fn statements_must_satisfy_the_policy_or_the_demand() {
    let (channel, ids) = updated(Kind::Raft);
    let (one, two) = (channel.network.org(1), channel.network.org(2));
    let alone = channel.prove_by(&ids[0], &[&one.peer, &one.identity("second", NodeRole::Peer)]);
    refused(&channel, &alone, &from(&[]), "/Channel/Application/Endorsement");
    assert!(alone.verify(&channel.genesis, &from(&["Org1MSP"])).is_ok());
    refused(&channel, &channel.prove(&ids[0]), &from(&["Org1MSP", "Org3MSP"]), "Org3MSP");
    refused(&channel, &alone, &from(&["Org9MSP"]), "is no member");
    let client = channel.prove_by(&ids[0], &[&one.peer, &two.client]);
    refused(&channel, &client, &from(&[]), "/Channel/Application/Endorsement");
    let impostor = channel.prove_by(&ids[0], &[&one.peer, &two.peer, &Org::new("Org3MSP").peer]);
    refused(&channel, &impostor, &from(&[]), "that of \"Org3MSP\"");
}

#[test]
fn another_network_of_the_same_names_proves_nothing() {
    let ((channel, _), (other, ids)) = (updated(Kind::Raft), updated(Kind::Raft));
    refused(&channel, &other.prove(&ids[0]), &from(&[]), "signatures on block 1");
    let error = other.prove(&ids[0]).verify(&other.configs[0], &from(&[])).unwrap_err();
    assert!(report(&error).ends_with("it is block 1, not block 0"));
    let part =
        |channel: &Channel, id| Proof::issue(&channel.ledger, id, &channel.network.org(1).peer);
    assert!(part(&channel, &ids[0]).unwrap_err().to_string().contains("no such transaction ID"));
    let (mut one, mut forked) = (part(&other, &ids[0]).unwrap(), part(&other, &ids[0]).unwrap());
    forked.tree.chain = one.tree.root.clone();
    assert!(one.join(forked).unwrap_err().to_string().contains("disagree about the state"));
}

#[test]
fn no_config_can_be_skipped() {
    weft_testkit::rerun_on_gm();
    let mut channel = Channel::new(Kind::Raft);
    channel.set_timeout(3);
    channel.set_timeout(4);
    let id = channel.transact(&[Valid]).remove(0);
    let good = channel.prove(&id);
    for (kept, reason) in [
        (&[1][..], "sequence"),
        (&[0], "names config block 2, and the newest one up to it in the proof is 1"),
        (&[0, 1, 1], "block 2 is not a later config block"),
    ] {
        let configs = kept.iter().map(|&index| good.configs[index].clone()).collect();
        refused(&channel, &Proof { configs, ..good.clone() }, &from(&[]), reason);
    }
    // The same signed bytes, cut so that the metadata is empty and seems to name block 0.
    let mut cut = Proof { configs: Vec::new(), ..good };
    let (metadata, header) = (&mut cut.block.metadata.0, &mut cut.block.signatures[0].header.0);
    *header = [std::mem::take(metadata), header.clone()].concat().into();
    refused(&channel, &cut, &from(&[]), "not as orderers encode it");
}

#[test]
fn a_config_transaction_can_be_proved() {
    let (channel, _) = updated(Kind::Bft);
    let envelope = weft_types::block::transactions(&channel.configs[0])[0].clone();
    let header = weft_types::ParsedEnvelope::parse(envelope).unwrap().payload.header;
    let proof = channel.prove(&header.tx_id_text(channel.ledger.suite()));
    assert_eq!(proof.verify(&channel.genesis, &from(&[])).unwrap().code, Valid);
}

#[test]
fn peers_speak_of_old_blocks_under_the_newest_config() {
    let (mut channel, ids) = updated(Kind::Raft);
    let (before, new) = (channel.prove(&ids[0]), Org::new("Org4MSP"));
    channel.reconfigure(|config| {
        edit::remove_application_org(config, "Org2MSP").unwrap();
        edit::add_application_org(config, &Network::org_profile(&new)).unwrap();
    });
    let now = channel.prove_by(&ids[0], &[&channel.network.org(1).peer, &new.peer]);
    let knowing = Demand { sequence: 2, ..Demand::default() };
    assert!(now.verify(&channel.genesis, &knowing).is_ok());
    refused(&channel, &channel.prove(&ids[0]), &from(&[]), "that of \"Org2MSP\"");
    // Only a verifier that knows of the change can tell that a proof is from before it.
    assert!(before.verify(&channel.genesis, &from(&[])).is_ok());
    refused(&channel, &before, &knowing, "they end at sequence 1, before 2");
}

/// A field whose bytes can be changed one by one.
trait Field {
    fn size(&self) -> usize;
    /// Flips a bit of a byte; the second call undoes the first.
    fn flip(&mut self, at: usize);
}

macro_rules! field {
    ($type:ty, |$field:ident, $at:ident| $size:expr, $flipped:expr) => {
        impl Field for $type {
            fn size(&self) -> usize {
                let $field = self;
                $size
            }
            fn flip(&mut self, $at: usize) {
                let $field = &*self;
                *self = $flipped;
            }
        }
    };
}

/// Any bit but the highest, so that text stays text.
fn flipped(bytes: &[u8], at: usize) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    bytes[at] ^= 1 << (at % 7);
    bytes
}

field!(Hex, |one, at| one.0.len(), Hex(flipped(&one.0, at).into()));
field!(String, |one, at| one.len(), String::from_utf8(flipped(one.as_bytes(), at)).unwrap());
field!(u8, |one, at| size_of_val(one), one ^ (1 << at));
field!(u64, |one, at| size_of_val(one), one ^ (1 << (8 * at)));
field!(usize, |one, at| size_of_val(one), one ^ (1 << (8 * at)));
field!(bool, |one, _at| size_of_val(one), !one);

/// Every field, with the part of the reason for which a change of it is refused. The patterns have no
/// `..`, so that a new field cannot be forgotten. Sides are flipped in the vectors.
fn fields(proof: &mut Proof) -> Vec<(&'static str, &mut dyn Field)> {
    fn header(block: &mut SignedHeader) -> Vec<&mut dyn Field> {
        let SignedHeader { number, previous_hash, data_hash, metadata, signatures } = block;
        let mut all: Vec<&mut dyn Field> = vec![number, previous_hash, data_hash, metadata];
        for OrdererSignature { by_number, header, signature } in signatures {
            all.extend([by_number as &mut dyn Field, header, signature]);
        }
        all
    }
    let Proof { channel, transaction, path, tree, block, statements, configs } = proof;
    let (Transaction { id, index, code, envelope }, Tree { size, root, chain }) =
        (transaction, tree);
    let mut all: Vec<(&str, &mut dyn Field)> = vec![("channel", channel), ("'s id", id)];
    let mut add = |reason, fields: Vec<_>| all.extend(fields.into_iter().map(|one| (reason, one)));
    add("path", vec![index as &mut dyn Field, code, envelope]);
    add("path", path.iter_mut().map(|Step { side: _, hash }| hash as &mut dyn Field).collect());
    add("statements", vec![size, root, chain]);
    add("block", header(block));
    for Statement { msp_id, certificate, signature } in statements {
        add("statements", vec![msp_id, certificate, signature]);
    }
    for ConfigBlock { block, envelope } in configs {
        add("block", header(block));
        add("configs", vec![envelope]);
    }
    all
}

fn flip_every_byte(kind: Kind) {
    let (channel, ids) = updated(kind);
    // The third statement is more than the policy needs.
    let peers = Vec::from_iter(channel.network.orgs.iter().map(|org| &org.peer));
    let good = channel.prove_by(&ids[2], &peers);
    let first = weft_proof::History::new(&channel.genesis).unwrap();
    let history = good.history(&channel.genesis).unwrap();
    // The steps of `verify`, without following the same configs thousands of times.
    let verify = |proof: &Proof| -> Result<_, ProofError> {
        match proof.configs == good.configs {
            true => proof.verify_under(&history, &Demand::default()),
            false => proof.verify_under(&first.clone().follow(&proof.configs)?, &Demand::default()),
        }
    };
    let (mut proof, mut flips) = (good.clone(), 0);
    for field in 0..fields(&mut proof).len() {
        let (reason, size) =
            fields(&mut proof).get(field).map(|one| (one.0, one.1.size())).unwrap();
        for at in 0..size {
            fields(&mut proof)[field].1.flip(at);
            let Err(error) = verify(&proof) else { panic!("byte {at} of field {field} is free") };
            assert!(error.to_string().contains(reason), "field {field}: {}", report(&error));
            fields(&mut proof)[field].1.flip(at);
            flips += 1;
        }
    }
    assert!(verify(&proof).is_ok());
    println!("{kind:?}: {flips} bytes");
}

#[test]
fn every_byte_of_a_raft_proof_counts() {
    flip_every_byte(Kind::Raft);
}

#[test]
fn every_byte_of_a_bft_proof_counts() {
    flip_every_byte(Kind::Bft);
}
