//! Miners that hash for real under virtual time.

use weft_engine::Puzzle;
use weft_sim::HASH_MS;

use super::{What, World};
use weft_ordering::chain::Input;

impl World {
    /// A channel has an entry as long as a hash of it is planned.
    pub(super) fn mine(&mut self, host: u64, puzzle: Option<Puzzle>) {
        let life = self.host(host).life;
        if self.puzzles.insert((host, life), puzzle).is_none() {
            self.calendar.after(HASH_MS, What::Hash { host, life });
        }
    }

    pub(super) fn hash(&mut self, host: u64, life: u64) {
        let puzzle = self.puzzles.remove(&(host, life)).flatten();
        let Some(mut puzzle) = puzzle.filter(|_| self.lives(host, life)) else { return };
        match self.host(host).awake().and_then(|_| puzzle.attempt(1)) {
            Some(nonce) => self.give(host, Input::Mined(puzzle.ticket, nonce)),
            None => self.mine(host, Some(puzzle)),
        }
    }
}
