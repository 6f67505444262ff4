//! Keys, nonces and signatures of P-256 that follow from a seed, so that a simulation repeats exactly.
//! They are no secrets.

use std::cell::Cell;

use crate::hash::sha256;

thread_local! {
    /// The seed, and the number of blocks that were drawn.
    static STATE: Cell<Option<(u64, u64)>> = const { Cell::new(None) };
}

/// Runs `work` with the randomness of this seed. Other threads are not affected.
pub fn with_seed<T>(seed: u64, work: impl FnOnce() -> T) -> T {
    struct Restore(Option<(u64, u64)>);
    impl Drop for Restore {
        fn drop(&mut self) {
            STATE.set(self.0);
        }
    }
    let _earlier = Restore(STATE.replace(Some((seed, 0))));
    work()
}

pub(crate) fn is_on() -> bool {
    STATE.get().is_some()
}

/// The next bytes; `None` on a thread without a seed.
pub(crate) fn bytes<const N: usize>() -> Option<[u8; N]> {
    let (seed, mut drawn) = STATE.get()?;
    let mut out = [0; N];
    for chunk in out.chunks_mut(32) {
        drawn += 1;
        let block = sha256(&[seed.to_be_bytes(), drawn.to_be_bytes()].concat());
        chunk.copy_from_slice(&block[..chunk.len()]);
    }
    STATE.set(Some((seed, drawn)));
    Some(out)
}
