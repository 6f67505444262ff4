//! An old copy is offered a block of the channel, by a peer that its config does not name.

use weft_ordering::chain::{Command, Doubt};
use weft_ordering::store::Resumption;
use weft_protos::common::{Block, BlockHeader};

use super::*;

/// The only consenter of a channel with four blocks, and one that is restored from the first two.
fn channel_and_copy() -> (Single, Single) {
    let (mut channel, mut copy) = (Single::new(Kind::Raft, 1), Single::new(Kind::Raft, 1));
    channel.order(&[1, 2, 3]);
    copy.store = ChainStore::open(Arc::new(MemoryKv::new())).unwrap();
    for number in 0..2 {
        let block = channel.store.block(number).unwrap().unwrap();
        copy.store.append(block, Durability::Synced).unwrap();
    }
    copy.store.set_restored(Resumption::default()).unwrap();
    copy.restart();
    (channel, copy)
}

impl Single {
    /// Orders these transactions in a block each.
    fn order(&mut self, transactions: &[u64]) {
        let height = self.store.height();
        self.pass(1);
        self.pass(10_000);
        transactions.iter().for_each(|number| _ = self.transact(*number));
        assert_eq!(self.store.height(), height + transactions.len() as u64);
    }

    fn block(&self, number: u64) -> Block {
        Block { data: None, ..self.store.block(number).unwrap().unwrap() }
    }

    fn command(&mut self, command: Command) -> Option<Status> {
        answer(&self.give(Input::Command(1, command)).unwrap())
    }

    /// Whether the block was found to be proof.
    fn offer(&mut self, block: Block) -> bool {
        let bundle = fixture::bundle(&self.store.block(0).unwrap().unwrap());
        let header = self.core.view().status.outset.verify(&bundle, block);
        header.map(|header| self.command(Command::Offer(header))).is_some()
    }

    fn restart(&mut self) {
        let stored = Stored::read(&self.store).unwrap();
        let settings = fixture::settings(&fixture::network().orderers[0]);
        let core = Core::new(fixture::channel(), &settings, stored, &self.identity, self.now());
        self.core = core.unwrap();
        self.pass(0);
    }

    fn doubt_and_offer(&self) -> (Option<Doubt>, Option<u64>) {
        let status = self.core.view().status;
        (status.doubt, status.offered)
    }
}

#[test]
fn an_offer_of_the_next_block_stops_an_old_copy() {
    let (channel, mut copy) = channel_and_copy();
    copy.order(&[]);
    assert!(copy.core.takes_submits());
    assert!(copy.offer(channel.block(2)));
    assert!(!copy.core.takes_submits());
    copy.pass(20_000);
    assert_eq!(copy.doubt_and_offer(), (Some(Doubt::Outdated { block: 2 }), Some(2)));
}

#[test]
fn a_fork_that_has_begun_stays_stopped_until_a_person_accepts_the_loss() {
    let (channel, mut copy) = channel_and_copy();
    copy.order(&[7, 8]);
    assert!(copy.offer(channel.block(2)));
    copy.restart();
    assert_eq!(copy.doubt_and_offer(), (Some(Doubt::Suspended), Some(2)));
    assert_eq!(copy.command(Command::Resume(Resumption::default())), Some(Status::BadRequest));
    let accepted = Resumption { is_loss_accepted: true, ..Resumption::default() };
    assert_eq!(copy.command(Command::Resume(accepted)), Some(Status::Success));
    assert_eq!(copy.doubt_and_offer(), (None, None));
}

#[test]
fn a_suspended_copy_resumes_once_it_has_the_offered_block() {
    let (channel, mut copy) = channel_and_copy();
    copy.command(Command::Suspend);
    assert!(copy.offer(channel.block(2)));
    copy.command(Command::Append(channel.store.block(2).unwrap().unwrap()));
    assert_eq!(copy.doubt_and_offer(), (Some(Doubt::Suspended), None));
    copy.restart();
    assert_eq!(copy.command(Command::Resume(Resumption::default())), Some(Status::Success));
}

#[test]
fn a_block_that_was_given_up_or_proves_nothing_stops_nobody() {
    let (lost, mut copy) = channel_and_copy();
    assert!(!copy.offer(lost.block(1)), "it had that block at its start");
    assert!(!copy.offer(lost.block(3)), "it does not follow a block of the copy");
    let mut forged = lost.block(2);
    forged.header.as_mut().unwrap().data_hash = Bytes::from_static(&[7; 32]);
    assert!(!copy.offer(forged));
    assert!(copy.offer(lost.block(2)));

    copy.command(Command::Suspend);
    copy.command(Command::Resume(Resumption { is_loss_accepted: true, ..Resumption::default() }));
    assert!(!copy.offer(lost.block(2)));
    copy.restart();
    assert!(!copy.offer(lost.block(2)));
    assert_eq!(copy.doubt_and_offer(), (None, None));
}

#[test]
fn a_byzantine_leader_cannot_stop_the_others_with_a_block_that_it_withholds() {
    let mut single = Single::new(Kind::Bft, 4);
    single.pass(0);
    let previous_hash = single.core.view().status.outset.hashes()[0].clone();
    single.command(Command::Offer(BlockHeader { number: 1, previous_hash, ..Default::default() }));
    single.pass(20_000);
    assert_eq!(single.doubt_and_offer(), (None, Some(1)));
}
