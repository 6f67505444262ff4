//! An old copy is offered a block of the channel, by a peer that its config does not name.

use weft_ordering::chain::{Command, Doubt, Offered, Proof};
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
        let Offered::Proof(proof) = Offered::judge(&self.store, &bundle, block).unwrap() else {
            return false;
        };
        self.command(Command::Offer(proof));
        true
    }

    fn offer_of_next(&self) -> Command {
        let tip = self.store.tip();
        let header =
            BlockHeader { number: tip.height, previous_hash: tip.last_hash, ..Default::default() };
        Command::Offer(Proof { header, is_contradicted: false })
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
fn an_offer_stops_a_fork_after_a_restart_and_many_blocks() {
    let (channel, mut copy) = channel_and_copy();
    copy.order(&Vec::from_iter(10..40));
    copy.restart();
    copy.order(&[7]);
    assert!(copy.offer(channel.block(2)));
    assert_eq!(copy.doubt_and_offer(), (Some(Doubt::Suspended), Some(2)));
}

#[test]
fn an_offer_that_was_judged_before_the_loss_was_accepted_stops_nobody() {
    let (lost, mut copy) = channel_and_copy();
    copy.order(&[7]);
    copy.command(Command::Suspend);
    copy.command(Command::Resume(Resumption { is_loss_accepted: true, ..Resumption::default() }));
    let header = lost.block(2).header.unwrap();
    copy.command(Command::Offer(Proof { header, is_contradicted: true }));
    assert_eq!(copy.doubt_and_offer(), (None, None));
}

#[test]
fn a_follower_doubts_its_ledger_only_if_an_offered_block_does_not_come() {
    let mut single = Single::of(Kind::Raft, 3, 1);
    single.pass(1);
    single.give(Input::Probed { ahead: false }).unwrap();
    single.command(single.offer_of_next());
    assert_eq!(single.doubt_and_offer(), (None, Some(1)));
    single.pass(20_000);
    assert_eq!(single.doubt_and_offer(), (Some(Doubt::Outdated { block: 1 }), Some(1)));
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
    single.command(single.offer_of_next());
    assert!(!single.core.view().status.is_offer_overdue);
    single.pass(20_000);
    assert_eq!(single.doubt_and_offer(), (None, Some(1)));
    assert!(single.core.view().status.is_offer_overdue, "it does not look healthy either");
}
