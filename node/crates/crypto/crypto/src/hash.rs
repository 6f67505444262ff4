//! Hash functions. The ledger's hashes are computed through a [`Suite`](crate::Suite).

use aws_lc_rs::digest;
use weft_gm::sm3::Sm3;
use weft_lanes::LANES;

use crate::Digest;

/// All lanes together take about the time of this many messages one after another.
const MIN_BUSY_LANES: usize = 3;

/// The hash that names a TLS certificate (DER) in channel headers and between peers. It is SHA-256
/// by protocol, whatever suite a channel has.
#[must_use]
pub fn tls_certificate_hash(der: &[u8]) -> Digest {
    sha256(der)
}

/// SHA-256 of `data`.
#[must_use]
pub fn sha256(data: &[u8]) -> Digest {
    sha256_parts([data])
}

/// SHA-256 of the concatenation of `parts`, without building it.
#[must_use]
pub fn sha256_parts<P: AsRef<[u8]>>(parts: impl IntoIterator<Item = P>) -> Digest {
    let mut hasher = Hasher::sha256();
    for part in parts {
        hasher.update(part.as_ref());
    }
    hasher.finish()
}

/// As [`sha256_parts`] for each message, on some processors in less time.
pub(crate) fn sha256_all<const PARTS: usize>(messages: &[[&[u8]; PARTS]]) -> Vec<Digest> {
    match messages.len() > MIN_BUSY_LANES && weft_lanes::are_faster() {
        true => sha256_in_lanes(messages),
        false => messages.iter().map(sha256_parts).collect(),
    }
}

fn sha256_in_lanes<const PARTS: usize>(messages: &[[&[u8]; PARTS]]) -> Vec<Digest> {
    let length = |index: &usize| messages[*index].iter().map(|part| part.len()).sum::<usize>();
    // A lane is idle after its message, so messages of a similar length go together.
    let mut indices = Vec::from_iter(0..messages.len());
    indices.sort_unstable_by_key(length);
    let mut digests = vec![Digest::from([0; Digest::LEN]); messages.len()];
    let mut pending = indices.as_slice();
    while let Some((longest, shorter)) = pending.split_last() {
        let (rest, group) = pending.split_at(pending.len().saturating_sub(LANES));
        if group.iter().map(length).sum::<usize>() / MIN_BUSY_LANES <= length(longest) {
            digests[*longest] = sha256_parts(messages[*longest]);
            pending = shorter;
            continue;
        }
        let lanes =
            std::array::from_fn(|lane| group.get(lane).map_or(&[][..], |index| &messages[*index]));
        for (index, digest) in group.iter().zip(weft_lanes::sha256(lanes)) {
            digests[*index] = digest.into();
        }
        pending = rest;
    }
    digests
}

/// A hash computation that takes its input piece by piece: [`Suite::hasher`](crate::Suite::hasher).
#[derive(Clone)]
pub struct Hasher(State);

#[derive(Clone)]
enum State {
    Sha256(digest::Context),
    Sm3(Sm3),
}

impl Hasher {
    pub(crate) fn sha256() -> Self {
        Self(State::Sha256(digest::Context::new(&digest::SHA256)))
    }

    pub(crate) fn sm3() -> Self {
        Self(State::Sm3(Sm3::new()))
    }

    /// Appends `data` to the hashed bytes.
    pub fn update(&mut self, data: &[u8]) {
        match &mut self.0 {
            State::Sha256(state) => state.update(data),
            State::Sm3(state) => state.update(data),
        }
    }

    /// Completes the computation.
    #[must_use]
    pub fn finish(self) -> Digest {
        match self.0 {
            State::Sha256(state) => {
                let mut out = [0; Digest::LEN];
                // The digest has exactly this length; zipping cannot cut it short and cannot panic.
                out.iter_mut().zip(state.finish().as_ref()).for_each(|(to, from)| *to = *from);
                out.into()
            }
            State::Sm3(state) => state.finish().into(),
        }
    }
}

impl std::fmt::Debug for Hasher {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self.0 {
            State::Sha256(_) => "Hasher(SHA256)",
            State::Sm3(_) => "Hasher(SM3)",
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn lanes_give_each_message_its_own_hash(
            lengths in vec(prop_oneof![1 => Just(0usize), 8 => 0..300usize, 1 => 0..9000usize], 0..40),
        ) {
            let bytes = Vec::from_iter((0..=250).cycle().take(9100));
            let messages = (lengths.iter().enumerate())
                .map(|(start, length)| [&bytes[..length % 3], &bytes[start..][..*length]]);
            let messages = Vec::from_iter(messages);
            let expected = Vec::from_iter(messages.iter().map(sha256_parts));
            prop_assert_eq!(sha256_in_lanes(&messages), expected);
        }
    }
}
