//! An orderer's keys after a leak.

use weft_model::NodeKind;
use weft_model::pki::node_leaves;
use weft_model::pki::rollover::{CaRef, Phase, Rollover};

use super::*;
use crate::identity::turn::Turn;
use crate::identity::{Hold, announced};

#[test]
fn an_orderer_keeps_its_keys_until_the_channels_pin_the_announced_ones() {
    let leaves = node_leaves("orderer0", NodeKind::Orderer, vec!["orderer0".to_owned()]);
    let old = cas();
    let leaked = old.ensure(&leaves, None, Hold::Nothing, NOW).unwrap().data.unwrap();
    let refs = || [(); 2].map(|()| CaRef { place: String::new(), fingerprint: String::new() });
    let begun = Rollover::begin(1, refs(), refs(), NOW);
    let record = Rollover { phase: Phase::Reissuing, new_keys_at: Some(1), ..begun };
    let cas =
        cas().beside([old.identity().clone(), old.tls().clone()]).unwrap().after(Some(record));
    let step = |data: &SecretData, is_free, is_pinned| {
        assert!(cas.awaits_new_keys(&leaves, data));
        let ensured = cas.ensure_in_turn(&leaves, data, Turn { is_free, is_pinned }, NOW).unwrap();
        ensured.data.unwrap_or_else(|| data.clone())
    };
    let keys = |data: &SecretData| [key::SIGN_KEY, key::TLS_KEY].map(|name| data[name].clone());
    let next = |data: &SecretData| leaves.each_ref().map(|leaf| announced(data, leaf.usage));

    let waiting = step(&leaked, false, true);
    assert_eq!((keys(&waiting), next(&waiting)), (keys(&leaked), [None, None]));
    let announcing = step(&waiting, true, true);
    assert_eq!(keys(&announcing), keys(&leaked));
    assert_eq!(step(&announcing, false, false), announcing);
    let switched = step(&announcing, true, true);
    let used = [key::SIGN_CERT, key::TLS_CERT].map(|name| Some(certificate(&switched, name)));
    assert_eq!(used, next(&announcing));
    assert!(keys(&switched).iter().all(|key| !keys(&leaked).contains(key)));
    assert!(!cas.awaits_new_keys(&leaves, &switched));
    assert!(cas.ensure(&leaves, Some(&switched), Hold::Nothing, NOW).unwrap().data.is_none());
}
