//! The MSP definitions that were parsed last. An organization has the same one in most of its
//! channels and configs, and parsing it verifies signatures.

use std::num::NonZeroUsize;

use lru::LruCache;
use parking_lot::Mutex;
use prost::Message as _;
use weft_crypto::{Digest, sha256};
use weft_protos::msp::FabricMspConfig;

use crate::rules::Rules;

const CAPACITY: NonZeroUsize = NonZeroUsize::MIN.saturating_add(63);

/// Larger definitions are not kept, which bounds the memory that config updates can occupy here.
const MAX_DEFINITION_BYTES: usize = 32 * 1024;

pub(crate) struct Recent<T>(Mutex<LruCache<(Digest, Rules), T>>);

impl<T: Clone> Recent<T> {
    pub(crate) fn new() -> Self {
        Self(Mutex::new(LruCache::sparse(CAPACITY)))
    }

    /// The result of `parse` must depend on the definition and the rules alone.
    pub(crate) fn get_or_parse<E>(
        &self,
        definition: &FabricMspConfig,
        rules: Rules,
        parse: impl FnOnce() -> Result<T, E>,
    ) -> Result<T, E> {
        if definition.encoded_len() > MAX_DEFINITION_BYTES {
            return parse();
        }
        let key = (sha256(&definition.encode_to_vec()), rules);
        if let Some(parsed) = self.0.lock().get(&key) {
            return Ok(parsed.clone());
        }
        let parsed = parse()?;
        self.0.lock().put(key, parsed.clone());
        Ok(parsed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_same_small_definition_under_the_same_rules_is_shared() {
        let recent = Recent::new();
        for (list_bytes, rules, parsed, expected) in [
            (1, Rules::V0, Err(()), Err(())),
            (1, Rules::V0, Ok(1), Ok(1)),
            (1, Rules::V0, Ok(2), Ok(1)),
            (1, Rules::V1, Ok(3), Ok(3)),
            (2, Rules::V0, Ok(4), Ok(4)),
            (MAX_DEFINITION_BYTES, Rules::V0, Ok(5), Ok(5)),
            (MAX_DEFINITION_BYTES, Rules::V0, Ok(6), Ok(6)),
        ] {
            let revocation_list = vec![vec![0; list_bytes].into()];
            let definition = FabricMspConfig { revocation_list, ..Default::default() };
            assert_eq!(recent.get_or_parse(&definition, rules, || parsed), expected);
        }
    }
}
