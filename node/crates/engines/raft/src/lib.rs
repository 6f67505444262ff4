//! The crash-fault-tolerant engine: Raft, implemented by the `raft` crate (TiKV's port of the
//! library in Fabric's orderer), behind [`Engine`](weft_engine::Engine). Log and messages are those of
//! Fabric's `etcdraft`, so that orderers of both kinds are consenters of one channel.
//!
//! | Module | Owns |
//! | --- | --- |
//! | [`options`] | times and limits, validated once |
//! | [`log`] | the log in memory: the base, and the entries since |
//! | `voters` | changes of the voters as entries of the log |
//! | [`store`] | the persisted log: its format, and its validation |
//! | `format1` | the conversion of logs of format 1 |
//! | [`guard`] | validation of other nodes' messages before they reach the `raft` crate |
//! | `elections` | election timeouts, early campaigns, late leaders |
//! | `start` | an engine from the ledger's end and the persisted log |
//! | `engine` | events: what each does ([`RaftEngine`]) |
//! | `membership` | changes of the voters: when they are proposed, counted and obeyed |
//! | `clock` | time: ticks, and what is due without an event |
//! | `transit` | large entries that are sent and not acknowledged |
//! | `rest` | the heartbeats of a leader without work |
//! | `ready` | actions: what follows from decisions, in order |
//! | `trace` | the log lines of the `raft` crate |
//! | `testing` | Raft as a subject of the simulation (feature `sim`) |
//!
//! # Specification
//!
//! **Entries.** A proposal is one [`Entry`](weft_engine::Entry): a batch of envelopes. In the log it is a
//! whole block, as the leader proposed it ([`LoggedBlock`](weft_engine::LoggedBlock)). Once committed, it
//! is one [`Delivered`](weft_engine::Delivered). A new leader's first entry is empty and becomes no block.
//!
//! **Proposals.** Only a leader proposes, and only after it delivered everything from before its
//! term ([`Action::Leading`](weft_engine::Action::Leading)), while no config entry is in flight and fewer
//! proposals than allowed are. So a leader validates its proposals against the very config under
//! which they are delivered, and its blocks continue the chain.
//!
//! **Consenters.** The consenters after a config block differ from those before by one node at most.
//! Behind that block the leader proposes the matching change of the voters, as an entry of its own,
//! and nothing else until it is applied; a new leader finishes what the last one began. A node counts
//! the votes of the new consenters from that entry on. If it has no leader, or starts, it does so from
//! the config block on.
//!
//! Two nodes may so count the votes of different consenters, but never of sets that differ by more
//! than one node, so any two majorities share a node. For assume that a block of a later set C₂ is
//! committed while a node still counts the set C₀ before C₁. The change to C₁ was committed before
//! the config block of C₂ was proposed, and a message with that block says so. The majority of C₁
//! that holds the block shares a node with every majority of C₀. So the winner of an election has the
//! block, knows that the change to C₁ is committed, and has to apply it before it campaigns.
//!
//! A leader hands over instead of proposing its own removal. A removed node applies its removal, and
//! so stops voting, only after other nodes have learned and synced that the entry is committed. Nodes
//! that do not know it yet still need its vote; of two nodes, the remaining one could otherwise never
//! win an election again.
//!
//! **Persist, then send.** Votes, acknowledgements and all other promises are sent after the
//! `Persist` that they rely on. The one exception is Raft's own (Ongaro's dissertation, 10.2.1): a
//! leader sends new entries and heartbeats at once and syncs meanwhile; its own copy counts towards
//! the quorum only when it is synced. The commit index is written together with other data and
//! never alone: the blocks show it after a restart.
//!
//! **Time.** A tick of Fabric's `tick_interval` is divided by ten, so that the random part of the
//! election timeout, drawn from `[1, 1.5) × election_tick`, is fine enough that two nodes rarely
//! campaign at once. After a lost or split vote a node campaigns again after `[⅙, ⅖) ×
//! election_tick`. Pre-vote and check-quorum are always on: a leader that loses contact in either
//! direction is replaced. A leader whose messages arrive late but steadily is not, so it steps down
//! when an entry has not been committed for two election timeouts. With more data in flight than
//! one message holds, throughput is the limit, and another leader would have no more of it; then
//! the leader stays as long as anything is committed. The first consenter may campaign right after
//! its start ([`Options::early_campaign_ms`]).
//!
//! **Distance.** Entries and snapshots have one [lane](weft_engine::Lane), and all other messages
//! another. A heartbeat may overtake entries, as it commits only what its receiver has acknowledged.
//! A candidate adds the round trip of its pre-vote to its wait, and a leader adds the
//! [time of a slow link](weft_engine::transfer_ms) for its uncommitted entries, and for those that
//! travelled before them.
//!
//! **Compaction.** When the log in memory exceeds `snapshot_interval_size`, or the memory that the
//! orderer has for it, the older half of the applied entries is dropped. A node that needs dropped
//! entries gets a snapshot, which consists of index, term, consenter set and the newest block
//! there. The node adopts them as the new base of its log and requests the blocks
//! ([`Action::CatchUp`](weft_engine::Action::CatchUp)). It delivers nothing until it has them.
//!
//! **Starting.** The log of a new channel begins with one entry for each voter, in term 1, the same on
//! every node. An empty store means a new node only if the orderer says so
//! ([`Start`](weft_engine::Start)). A node that has lost its log while its old id is still in the
//! consenter set may have forgotten votes and acknowledgements, so it rejoins in quarantine:
//!
//! 1. It neither votes nor campaigns. On the first message from a leader, of term t, it advances to a
//!    random term between t + 2²⁰ and t + 2³¹ (the *barrier*), beyond any term in which it can have
//!    voted, and persists that. Its answers at that term make the leader step down, and the first one
//!    asks it to campaign at once (`MsgTimeoutNow`, with which a leader hands over).
//! 2. The others elect a leader beyond the barrier without its vote: as a rule the same one, after a
//!    round trip and not after an election timeout. Every entry committed earlier is on a node of
//!    that quorum, so the new leader has it, whatever this node has forgotten.
//! 3. It replicates from that leader as usual. Once an entry of a term beyond the barrier is
//!    committed in its own log, that log contains every entry that was ever committed, and the node
//!    is a full consenter again.
//!
//! The first message may be from an old leader that missed an earlier return of the same node. The
//! others are then far beyond the barrier: by 2²⁰ at least, as barriers are random. A leader from
//! there was not elected because of this barrier, so its term sets the next one.
//!
//! Staying in term t would not be safe, even if an entry were committed there after the node's
//! return. The node may have voted in a later term u, for a candidate that other votes have yet to
//! reach. An entry that it then acknowledges in term t may be committed by a majority which shares
//! only this node with the majority that elects the leader of term u, and be lost. Nor would a
//! leader replicate: it does not take back what a follower acknowledged in its term. The request to
//! campaign changes nothing about safety, because a node may campaign at any time. Fabric's orderers
//! obey it like ours; if it is lost, an election timeout does the same.
//!
//! **Logs of format 1.** They are converted entry by entry and stored in one write, before the node
//! sends anything. They differ from other logs in two ways:
//!
//! * A config block and its change of the voters are one entry, and take effect together.
//! * The log does not begin with one entry for each of the n first voters. A new node that read it
//!   from the start would not learn them, and a first voter that starts without a log takes those n
//!   entries as committed. So the log is cut as soon as index n + 1 is applied, and both get a
//!   snapshot. A leader pads a shorter log with changes that have no effect.
//!
//! # Deviations from Fabric's etcdraft
//!
//! They are the node's own affair: no other node depends on them.
//!
//! * Proposals reach the leader through the orderer (`Submit`), never as Raft messages.
//! * A leader whose entries are not committed for two election timeouts steps down; etcd's stays.
//! * The random part of the election timeout is half as wide, the tick ten times as fine, and a
//!   split vote is repeated sooner.
//! * A leader without work sends two heartbeats in an election timeout.
//! * Log and hard state are in the orderer's key-value store; there is no separate WAL and no
//!   snapshot file, and a missing log is an error.
//! * A node without a leader counts the votes of the consenters in its newest block. Fabric's keeps
//!   counting those of removed ones, and the last of two nodes can stay without a leader for ever.
//! * A node that applies its removal reports it ([`Action::Evicted`]). A node that was down
//!   meanwhile gets no message; the orderer notices a long
//!   [`Status::leaderless_since`](weft_engine::Status::leaderless_since) and checks other orderers'
//!   blocks.
//!
//! [`Action::Evicted`]: weft_engine::Action::Evicted

pub mod guard;
pub mod log;
pub mod options;
pub mod store;
#[cfg(feature = "sim")]
pub mod testing;

mod clock;
mod elections;
mod engine;
mod format1;
mod membership;
mod ready;
mod rest;
mod start;
mod trace;
mod transit;
mod voters;
mod wire;

pub use engine::RaftEngine;
pub use options::{Options, OptionsError};
pub use store::RestoreError;
