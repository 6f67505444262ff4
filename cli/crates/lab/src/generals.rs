//! The Byzantine generals (Lamport, Shostak and Pease, 1982), played by the BFT engine.
//!
//! A general is a consenter in the simulator, the commander is the leader, and an order is a block.
//! Whoever commands is handed the order to attack. Traitors tell half of the loyal generals that it
//! is another one, here called "retreat" ([`Lie::TwoFaces`]). The story is read from the messages that
//! the engines send and the blocks that they deliver; repetitions and heartbeats are left out.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;
use weft_bft::testing::{Lie, Said, make, options, promises, said, with_liars};
use weft_engine::{Entry, NodeId};
use weft_sim::{Rng, Sent, Violation, World, WorldOptions};

use crate::story::{Moment, Story, list};

/// The most generals.
pub const MOST: u64 = 13;
/// How long the generals have, in simulated milliseconds: enough for several commanders.
const PATIENCE_MS: u64 = 10_000;
const ATTACK: &str = "attack";
const RETREAT: &str = "retreat";

/// A story that cannot be told.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GeneralsError {
    /// Too many generals, or too few loyal ones.
    #[error(
        "failed to raise {0} generals with {1} traitors: at most {MOST}, and at least 2 loyal ones"
    )]
    Army(u64, u64),
    /// The engine broke a rule other than agreement.
    #[error("failed to simulate the generals")]
    Simulation(#[source] Violation),
}

/// What the loyal generals did.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Decisions {
    /// Those that attack.
    pub attack: Vec<NodeId>,
    /// Those that retreat.
    pub retreat: Vec<NodeId>,
    /// Those that had not decided when the run ended.
    pub undecided: Vec<NodeId>,
}

impl fmt::Display for Decisions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [attack, retreat, undecided] =
            [&self.attack, &self.retreat, &self.undecided].map(|nodes| list(nodes));
        match (&*attack, &*retreat, &*undecided) {
            ("", "", _) => write!(f, "Nothing is decided within {PATIENCE_MS} ms."),
            (all, "", "") => write!(f, "The loyal generals agree: {all} attack."),
            ("", all, "") => write!(f, "The loyal generals agree: {all} retreat."),
            (_, "", _) | ("", _, _) => {
                write!(f, "No decision by {undecided} within {PATIENCE_MS} ms.")
            }
            _ => write!(f, "Agreement is lost: attack by {attack}, retreat by {retreat}."),
        }
    }
}

/// Runs so many generals until the loyal ones have decided, or two of them differ. The first ones are
/// the traitors. The seed decides who is lied to, and how long messages and disks take.
///
/// # Errors
/// [`GeneralsError`].
pub fn tell(generals: u64, traitors: u64, seed: u64) -> Result<Story<Decisions>, GeneralsError> {
    if generals > MOST || generals.saturating_sub(traitors) < 2 {
        return Err(GeneralsError::Army(generals, traitors));
    }
    let mut run = Run::new(generals, traitors, seed).map_err(GeneralsError::Simulation)?;
    let end = run.until_decided().map_err(GeneralsError::Simulation)?;
    let traitors = if traitors == 0 { "none".into() } else { list(&Vec::from_iter(1..=traitors)) };
    let opening = format!(
        "{generals} generals must agree on one order. General 1 commands. Traitors: {traitors}."
    );
    Ok(Story { opening, events: run.events, end })
}

struct Run {
    world: World,
    events: Vec<Moment>,
    /// The order in each proposed block, by digest.
    orders: BTreeMap<String, &'static str>,
    /// What was told: sender, receiver, and the message as it was read.
    told: Vec<(NodeId, NodeId, Said)>,
}

impl Run {
    fn new(generals: u64, traitors: u64, seed: u64) -> Result<Self, Violation> {
        let (mut rng, mut loyal) = (Rng::new(!seed), Vec::from_iter(traitors + 1..=generals));
        loyal.sort_by_cached_key(|_| rng.draw());
        let half = (loyal.len() + rng.range(0, 2) as usize) / 2;
        let lie = Lie::TwoFaces(loyal[..half].iter().map(|id| 1 << id).sum());
        let liars = (1..=traitors).map(|id| 1 << id).sum();
        let engines = with_liars(make(), options(), liars, vec![lie]);
        let options = WorldOptions { promises, liars, elected: false, ..WorldOptions::default() };
        let mut world = World::new(engines, generals, seed, options)?;
        world.transcript = Some(Vec::new());
        Ok(Self { world, events: Vec::new(), orders: BTreeMap::new(), told: Vec::new() })
    }

    fn until_decided(&mut self) -> Result<Decisions, Violation> {
        let undecided =
            self.world.ids().into_iter().filter(|id| !self.world.is_liar(*id)).collect();
        let mut end = Decisions { undecided, ..Decisions::default() };
        while !end.undecided.is_empty() && self.world.now() < PATIENCE_MS {
            // Like an orderer, which hands a waiting envelope to each new leader. A busy one refuses.
            if let Some(leader) = self.world.leader().filter(|id| self.world.height_of(*id) == 1) {
                let _ = self.world.propose(leader, Entry::normal(vec![ATTACK.into()]));
            }
            let ran = self.world.run(1);
            self.hear();
            self.see_decisions(&mut end);
            match ran {
                Err(Violation::Fork { .. }) => break,
                other => other?,
            }
        }
        Ok(end)
    }

    /// Tells the new messages, those that say the same to several generals in one sentence.
    fn hear(&mut self) {
        let mut news: Vec<(u64, NodeId, Said, Vec<NodeId>)> = Vec::new();
        for Sent { at, from, to, message } in
            self.world.transcript.replace(Vec::new()).unwrap_or_default()
        {
            let Some(said) = said(from, &message) else { continue };
            if self.told.contains(&(from, to, said.clone())) {
                continue;
            }
            self.told.push((from, to, said.clone()));
            if let Said::Proposes(digest, envelopes) = &said {
                self.orders.insert(digest.clone(), order(envelopes));
            }
            match news.iter_mut().find(|(_, sender, known, _)| (*sender, known) == (from, &said)) {
                Some((.., receivers)) => receivers.push(to),
                None => news.push((at, from, said, vec![to])),
            }
        }
        for (ms, from, said, receivers) in news {
            let text = self.sentence(from, &said, &receivers);
            self.events.push(Moment { ms, text });
        }
    }

    fn sentence(&self, from: NodeId, said: &Said, receivers: &[NodeId]) -> String {
        let order = |digest| self.orders.get(digest).copied().unwrap_or(RETREAT);
        let words = match said {
            Said::Proposes(digest, _) => format!("I command: {}!", order(digest)),
            Said::Adopts(digest) => format!("I was told to {}.", order(digest)),
            Said::Signs(digest) => format!("A quorum was told to {}. I sign it.", order(digest)),
            Said::Complains(view) => format!("I want another commander (view {view})."),
            Said::Begins(view) => format!("A quorum wants me as commander (view {view})."),
            Said::Shows(digest) => {
                format!("Here is the order to {}, signed by a quorum.", order(digest))
            }
        };
        let is_to_all = receivers.len() + 1 == self.world.ids().len();
        let to = if is_to_all { "all".to_owned() } else { list(receivers) };
        let role = if self.world.is_liar(from) { "traitor" } else { "general" };
        format!("{role} {from} to {to}: \"{words}\"")
    }

    fn see_decisions(&mut self, end: &mut Decisions) {
        end.undecided.retain(|&id| {
            let Some(entry) = self.world.entries_of(id).into_iter().next() else { return true };
            let order = order(&entry.envelopes);
            let text =
                format!("general {id} has the signatures of a quorum, and decides to {order}.");
            self.events.push(Moment { ms: self.world.now(), text });
            let camp = if order == ATTACK { &mut end.attack } else { &mut end.retreat };
            camp.push(id);
            camp.sort_unstable();
            false
        });
    }
}

fn order(envelopes: &[impl AsRef<[u8]>]) -> &'static str {
    if envelopes.iter().any(|envelope| envelope.as_ref() == ATTACK.as_bytes()) {
        ATTACK
    } else {
        RETREAT
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn with_less_than_a_third_of_traitors_the_loyal_generals_agree() {
        for (generals, traitors) in [(4, 0), (4, 1), (7, 1), (7, 2), (10, 3)] {
            for seed in 0..10 {
                let story = tell(generals, traitors, seed).unwrap();
                let Decisions { attack, retreat, .. } = &story.end;
                assert_eq!(attack.len().max(retreat.len()) as u64, generals - traitors, "{story}");
                assert_eq!(story.to_string().contains("I command: retreat!"), traitors > 0);
            }
        }
    }

    #[test]
    fn one_traitor_too_many_divides_the_others() {
        for seed in 0..10 {
            for story in [tell(4, 2, seed).unwrap(), tell(7, 3, seed).unwrap()] {
                assert!(story.end.to_string().starts_with("Agreement is lost"), "{story}");
            }
        }
    }

    #[test]
    fn the_seed_repeats_the_story() {
        assert_eq!(tell(4, 1, 7), tell(4, 1, 7));
        assert_ne!(tell(4, 1, 7), tell(4, 1, 8));
        assert_eq!(tell(4, 3, 7), Err(GeneralsError::Army(4, 3)));
    }
}
