//! The miner of a channel: a thread that hashes at no more than `mining.hashRate`.

use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use weft_engine::Puzzle;
use weft_ordering::chain::{ChainError, Input};
use weft_types::ChannelId;

use crate::context::Context;

/// The most hashes between two looks for a newer puzzle.
const SLICE: u64 = 4096;
/// Slices a second, at rates that allow it.
const SLICES: u64 = 100;
/// The time over which the hash rate is measured.
const WINDOW: Duration = Duration::from_secs(1);

/// The channel's end of the thread, which ends with it. A puzzle has at most one solution, so
/// neither queue grows.
pub(super) struct Miner {
    puzzles: mpsc::Sender<Option<Puzzle>>,
    solutions: UnboundedReceiver<Input>,
}

impl Miner {
    pub fn start(context: &Arc<Context>, channel: &ChannelId) -> Result<Self, ChainError> {
        let show = context.metrics.mining.hashes_of(channel.as_str());
        Self::with(context.settings.mining.hash_rate, show)
    }

    /// `show` receives the number of hashes of each window, and their rate per second.
    fn with(rate: u64, show: impl Fn(u64, f64) + Send + 'static) -> Result<Self, ChainError> {
        let ((puzzles, inbox), (outbox, solutions)) = (mpsc::channel(), unbounded_channel());
        let thread = std::thread::Builder::new().name("miner".to_owned());
        thread
            .spawn(move || run(rate.max(1), &inbox, &outbox, show))
            .map_err(ChainError::Thread)?;
        Ok(Self { puzzles, solutions })
    }

    /// Replaces the puzzle.
    pub fn set(&self, puzzle: Option<Puzzle>) {
        let _ = self.puzzles.send(puzzle);
    }

    /// The next solution.
    pub async fn next(miner: &mut Option<Self>) -> Option<Input> {
        miner.as_mut()?.solutions.recv().await
    }
}

fn run(
    rate: u64,
    puzzles: &mpsc::Receiver<Option<Puzzle>>,
    solutions: &UnboundedSender<Input>,
    show: impl Fn(u64, f64),
) {
    let slice = (rate / SLICES).clamp(1, SLICE) as u32;
    let (mut puzzle, mut due) = (None::<Puzzle>, Instant::now());
    let (mut hashes, mut window) = (0, due);
    loop {
        let wait =
            puzzle.as_ref().map_or(WINDOW, |_| due.saturating_duration_since(Instant::now()));
        match (puzzles.recv_timeout(wait), &mut puzzle) {
            (Err(RecvTimeoutError::Disconnected), _) => return show(hashes, 0.0),
            (Ok(next), _) => puzzle = next,
            (Err(RecvTimeoutError::Timeout), None) => {}
            (Err(RecvTimeoutError::Timeout), Some(present)) => {
                let (begun, first) = (Instant::now(), present.nonce);
                let found = present.attempt(slice);
                let tried = present.nonce.wrapping_sub(first);
                // Time that was lost is not made up for, so the rate is never exceeded.
                due = begun + Duration::from_secs_f64(f64::from(tried) / rate as f64);
                hashes += u64::from(tried);
                if let Some(nonce) = found {
                    let _ = solutions.send(Input::Mined(present.ticket, nonce));
                    puzzle = None;
                }
            }
        }
        if window.elapsed() >= WINDOW {
            show(hashes, hashes as f64 / window.elapsed().as_secs_f64());
            (hashes, window) = (0, Instant::now());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Its solution is the length of its header.
    fn puzzle(ticket: u64, solution: usize) -> Puzzle {
        let search = |header: &[u8], mut nonces: std::ops::RangeInclusive<u32>| {
            nonces.find(|nonce| *nonce as usize == header.len())
        };
        Puzzle { ticket, header: vec![0; solution].into(), search, nonce: 0 }
    }

    #[tokio::test]
    async fn it_solves_the_latest_puzzle_and_never_faster_than_its_rate() {
        let (miner, begun) = (Miner::with(1_000, |_, _| {}).unwrap(), Instant::now());
        miner.set(Some(puzzle(1, 1_000_000)));
        miner.set(Some(puzzle(2, 200)));
        let solution = Miner::next(&mut Some(miner)).await;
        assert!(matches!(solution, Some(Input::Mined(2, 200))));
        assert!(begun.elapsed() >= Duration::from_millis(200));
    }
}
