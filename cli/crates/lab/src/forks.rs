//! A fork, played by the proof-of-work engine.
//!
//! Three miners of equal speed hash for real in the simulator. One of them is cut off, and each side
//! is handed a payment. The story is read from the blocks that the engines send, from their figures and
//! from their ledgers.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use serde::Serialize;
use weft_engine::{Engine, Entry, NodeId};
use weft_sim::{HASH_MS, Make, Sent, Violation, World, WorldOptions, read_kind};
use weft_work::hash::Hash;
use weft_work::{Options, WorkEngine, blocks_in};

use crate::story::{Moment, Story};

const MINERS: [NodeId; 3] = [1, 2, 3];
/// The miner that is cut off.
const LONE: NodeId = 3;
/// The blocks on top of a block with which it is written to the ledger.
const CONFIRMATIONS: u32 = 3;
/// In simulated milliseconds: the mean time of a block, of one look at the miners, and of any wait.
const INTERVAL_MS: u64 = 1_000;
const STEP_MS: u64 = 5;
const PATIENCE_MS: u64 = 300 * INTERVAL_MS;

/// The engine broke a rule, or did not get on.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("failed to simulate the miners")]
pub struct ForksError(#[from] Violation);

/// How long the miner is cut off. Either way the others have the longer chain by then.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Partition {
    /// Until it has found a block. With bad luck that is long, too.
    Short,
    /// Until it has written a block to its ledger.
    Long,
}

/// The miners in the end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Miners(pub Vec<Miner>);

/// One of them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Miner {
    /// Its number.
    pub id: NodeId,
    /// The payments in its ledger.
    pub ledger: Vec<String>,
    /// The error with which its engine stopped.
    pub stopped: Option<String>,
}

impl fmt::Display for Miners {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for Miner { id, ledger, .. } in &self.0 {
            writeln!(f, "Ledger of miner {id}: {}", ledger.join(", "))?;
        }
        match self.0.iter().find_map(|miner| Some((miner.id, miner.stopped.as_ref()?))) {
            Some((id, why)) => write!(f, "Miner {id} has stopped: {why}"),
            None => write!(f, "All miners go on."),
        }
    }
}

/// Cuts a miner off, restores its links, and runs until all is ordered or a miner has stopped. The seed
/// decides the blocks' content, and so who finds them when.
///
/// # Errors
/// [`ForksError`].
pub fn tell(partition: Partition, seed: u64) -> Result<Story<Miners>, ForksError> {
    let mut run = Run::new(seed)?;
    run.until(|world| {
        MINERS.iter().all(|id| world.status(*id).is_some_and(|it| it.accepts_proposals))
    })?;
    run.world.partition(&[LONE].into());
    run.say(format!("miner {LONE} is cut off"));
    run.pay(1)?;
    run.pay(LONE)?;
    run.until(|world| match partition {
        Partition::Short => tip(world, LONE) > 0,
        Partition::Long => world.height_of(LONE) > 1,
    })?;
    let others_lead = |world: &World| tip(world, 1) > tip(world, LONE);
    // Miners rest once all is confirmed. The others may need a second payment to get ahead.
    run.until(|world| others_lead(world) || world.height_of(1) > 1)?;
    if !others_lead(&run.world) {
        run.pay(1)?;
        run.until(others_lead)?;
    }
    run.world.heal();
    run.say(format!("miner {LONE} is connected again"));
    let payments = usize::from(run.payments);
    let has_all = |world: &World| MINERS.iter().all(|id| ledger(world, *id).len() == payments);
    let has_stopped = |world: &World| MINERS.iter().any(|id| world.halt_of(*id).is_some());
    let is_tie = |world: &World| {
        let (one, other) = (ledger(world, 1), ledger(world, LONE));
        tip(world, 1) == tip(world, LONE) && one.iter().zip(&other).any(|(a, b)| a != b)
    };
    run.until(|world| has_all(world) || has_stopped(world) || is_tie(world))?;
    if is_tie(&run.world) {
        run.say("the ledgers differ, but neither chain is heavier".to_owned());
        run.pay(1)?;
        run.until(has_stopped)?;
    }

    let miner = |id| Miner {
        id,
        ledger: ledger(&run.world, id),
        stopped: run.world.halt_of(id).map(str::to_owned),
    };
    let opening = format!(
        "3 miners of equal speed. A block goes to the ledger when {CONFIRMATIONS} more lie on top of it."
    );
    Ok(Story { opening, end: Miners(MINERS.map(miner).into()), events: run.events })
}

/// The height of a miner's heaviest chain.
fn tip(world: &World, id: NodeId) -> u64 {
    world.status(id).map_or(0, |status| status.last_index)
}

fn ledger(world: &World, id: NodeId) -> Vec<String> {
    world.entries_of(id).iter().flat_map(|entry| names(&entry.envelopes)).collect()
}

fn names(envelopes: &[impl AsRef<[u8]>]) -> Vec<String> {
    envelopes.iter().map(|name| String::from_utf8_lossy(name.as_ref()).into_owned()).collect()
}

/// The end of a hash; at this difficulty its beginning is mostly zeros.
fn short(hash: Hash) -> String {
    hex::encode([hash.0[1], hash.0[0]])
}

struct Run {
    world: World,
    events: Vec<Moment>,
    payments: u8,
    /// The height of each block that was told.
    heights: BTreeMap<Hash, u64>,
    /// What was told of each miner: its deepest reorganization, and the payments in its ledger.
    told: BTreeMap<NodeId, (u64, usize)>,
}

impl Run {
    fn new(seed: u64) -> Result<Self, Violation> {
        let options = Options {
            block_interval_ms: INTERVAL_MS,
            confirmations: CONFIRMATIONS,
            difficulty: MINERS.len() as u64 * INTERVAL_MS / HASH_MS,
            ..Options::default()
        };
        let make: Make =
            Arc::new(move |spec| match WorkEngine::restore(options, read_kind, spec) {
                Ok(engine) => Ok(Box::new(engine) as Box<dyn Engine>),
                Err(error) => Err(error.to_string()),
            });
        let options = WorldOptions { elected: false, ..WorldOptions::default() };
        let mut world = World::new(make, MINERS.len() as u64, seed, options)?;
        world.allow_forks();
        world.transcript = Some(Vec::new());
        Ok(Self {
            world,
            events: Vec::new(),
            payments: 0,
            heights: BTreeMap::new(),
            told: BTreeMap::new(),
        })
    }

    fn say(&mut self, text: String) {
        self.events.push(Moment { ms: self.world.now(), text });
    }

    fn pay(&mut self, id: NodeId) -> Result<(), Violation> {
        let name = format!("payment {}", char::from(b'A' + self.payments));
        self.payments += 1;
        self.until(|world| !world.syncing().contains(&id))?;
        let proposed = self.world.propose(id, Entry::normal(vec![name.clone().into()]));
        proposed.map_err(|_| Violation::Expected(format!("that miner {id} accepts {name}")))?;
        self.say(format!("miner {id} receives {name}"));
        Ok(())
    }

    fn until(&mut self, done: impl Fn(&World) -> bool) -> Result<(), Violation> {
        let end = self.world.now() + PATIENCE_MS;
        while !done(&self.world) {
            if self.world.now() >= end {
                return Err(Violation::Expected(format!("progress within {PATIENCE_MS} ms")));
            }
            self.world.run(STEP_MS)?;
            self.see_blocks();
            self.see_miners();
        }
        Ok(())
    }

    /// The first to send a block is its miner.
    fn see_blocks(&mut self) {
        for Sent { from, message, .. } in
            self.world.transcript.replace(Vec::new()).unwrap_or_default()
        {
            for (header, envelopes) in blocks_in(message) {
                let parent = self.heights.get(&header.previous);
                let on = parent.map_or("the start".to_owned(), |_| short(header.previous));
                let (hash, height) = (header.hash(), parent.map_or(1, |height| height + 1));
                if self.heights.insert(hash, height).is_none() {
                    let with = if envelopes.is_empty() { "" } else { ", with " };
                    let content = names(&envelopes).join(" and ");
                    self.say(format!(
                        "miner {from} finds block {height}: {} on {on}{with}{content}",
                        short(hash)
                    ));
                }
            }
        }
    }

    fn see_miners(&mut self) {
        for id in MINERS {
            let orphans = self.world.mining(id).map_or(0, |mining| mining.deepest_reorganization);
            let ledger = ledger(&self.world, id);
            let (known, written) =
                self.told.insert(id, (orphans, ledger.len())).unwrap_or_default();
            if orphans > known {
                self.say(format!(
                    "miner {id} changes to the heavier chain; orphaned blocks: {orphans}"
                ));
            }
            for name in ledger.iter().skip(written) {
                self.say(format!("miner {id} writes {name} to its ledger"));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_a_short_partition_the_orphaned_payment_is_mined_again() {
        let stories = Vec::from_iter((0..20).map(|seed| tell(Partition::Short, seed).unwrap()));
        let healed = Vec::from_iter(
            stories.iter().filter(|story| story.end.0.iter().all(|it| it.stopped.is_none())),
        );
        assert!(healed.len() >= 15, "{}", healed.len());
        // In the others it fetches a block that was confirmed meanwhile, and continues from there.
        let changed = |story: &&Story<Miners>| story.to_string().contains("miner 3 changes");
        assert!(stories.iter().filter(changed).count() >= 5);
        for story in healed {
            let (Miners(miners), text) = (&story.end, story.to_string());
            assert!(miners.iter().all(|miner| miner.ledger == miners[0].ledger), "{text}");
            let blocks =
                text.lines().filter(|line| line.contains("finds") && line.contains("payment B"));
            assert!(blocks.count() >= 2, "{text}");
        }
    }

    #[test]
    fn after_a_long_partition_the_lone_miner_stops_and_keeps_its_ledger() {
        for seed in 0..10 {
            let story = tell(Partition::Long, seed).unwrap();
            let [first, _, lone] = &story.end.0[..] else { panic!("{story}") };
            assert_eq!((&*first.ledger[0], &first.stopped), ("payment A", &None), "{story}");
            assert_eq!(lone.ledger, ["payment B"], "{story}");
            assert!(lone.stopped.as_ref().unwrap().contains("a heavier chain"), "{story}");
        }
        assert_eq!(tell(Partition::Long, 1), tell(Partition::Long, 1));
    }
}
