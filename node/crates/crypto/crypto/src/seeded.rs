//! Keys, nonces and signatures of P-256 that follow from a seed, so that a simulation repeats exactly.
//! They are no secrets.
//!
//! All nodes and owners of a simulation share one thread, and read the same certificates and signatures.
//! So the thread keeps the results of those pure functions while it has its seed.

use std::cell::{Cell, RefCell};
use std::collections::HashMap;

use crate::digest::Digest;
use crate::hash::sha256;

/// A seed, and the successes of one function under it, by the hash of the arguments.
pub(crate) type Results<T> = RefCell<(u64, HashMap<Digest, T>)>;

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

/// The result of `compute`, which must depend on `arguments` alone. Under a seed, a success is computed once.
pub(crate) fn once<T: Clone, E>(
    results: &Results<T>,
    arguments: &[&[u8]],
    compute: impl FnOnce() -> Result<T, E>,
) -> Result<T, E> {
    let Some((seed, _)) = STATE.get() else { return compute() };
    let hashes = Vec::from_iter(arguments.iter().flat_map(|part| *sha256(part).as_bytes()));
    let key = sha256(&hashes);
    let (owner, known) = &mut *results.borrow_mut();
    if std::mem::replace(owner, seed) != seed {
        known.clear();
    }
    if let Some(result) = known.get(&key) {
        return Ok(result.clone());
    }
    compute().inspect(|result| _ = known.insert(key, result.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_success_is_kept_and_only_for_its_arguments_and_seed() {
        let numbers = Results::default();
        let call = |arguments: [&str; 2], result: Result<u8, ()>| {
            once(&numbers, &arguments.map(str::as_bytes), || result)
        };
        with_seed(1, || {
            assert_eq!(call(["a", "b"], Err(())), Err(()));
            assert_eq!(call(["a", "b"], Ok(1)), Ok(1));
            assert_eq!(call(["a", "b"], Ok(2)), Ok(1));
            assert_eq!(call(["ab", ""], Ok(3)), Ok(3));
        });
        assert_eq!(call(["a", "b"], Ok(4)), Ok(4));
        assert_eq!(with_seed(2, || call(["a", "b"], Ok(5))), Ok(5));
    }
}
