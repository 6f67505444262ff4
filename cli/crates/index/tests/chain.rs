//! Verification, checkpoints and gaps.

use weft_index::read::{Gap, Paging};
use weft_index::{Batch, Chain, IndexError};
use weft_protos::common::Block;
use weft_testkit::draft::CHANNEL;
use weft_testkit::tx;
use weft_types::ValidationCode::Valid;

use crate::ledger::Ledger;

#[tokio::test]
async fn a_stored_chain_refuses_a_forged_or_foreign_block() {
    let mut ledger = Ledger::new().await;
    ledger.catch_up().await;
    ledger.append([(ledger.write("a", "1"), Valid)]);
    let [genesis, good] = &ledger.blocks[..] else { panic!() };
    let envelopes = [ledger.write("a", "2")];
    let orderer = &ledger.network.orderers[0].identity;
    let forged = tx::next_block(genesis, 0, &envelopes, &ledger.network.org(1).peer);
    let foreign = tx::next_block(&ledger.network.genesis("other"), 0, &envelopes, orderer);
    let altered = Block { data: forged.data.clone(), ..good.clone() };
    let mut chain = ledger.read(|reader| reader.chain()).await;
    for wrong in [&forged, &foreign, &altered, genesis] {
        chain.advance(wrong.clone()).unwrap_err();
    }
    chain.advance(good.clone()).unwrap();

    // Without a config, as after a gap, hashes and links still count.
    let mut blind = Chain { config: None, ..ledger.read(|reader| reader.chain()).await };
    for wrong in [&foreign, &altered, genesis] {
        blind.advance(wrong.clone()).unwrap_err();
    }
}

#[tokio::test]
async fn a_batch_that_does_not_continue_the_checkpoint_writes_nothing() {
    let mut ledger = Ledger::new().await;
    ledger.catch_up().await;
    ledger.append([(ledger.write("a", "1"), Valid)]);
    let refused = ledger.index.commit(ledger.batch(Chain::default())).await;
    assert!(matches!(refused, Err(IndexError::Overtaken { .. })), "{refused:?}");
    assert_eq!(ledger.read(|reader| reader.checkpoint()).await.transactions, 1);
    ledger.catch_up().await;
    assert_eq!(ledger.read(|reader| reader.checkpoint()).await.transactions, 2);
}

#[tokio::test]
async fn after_a_gap_signatures_are_verified_only_under_a_known_config() {
    for is_known in [true, false] {
        let mut ledger = Ledger::new().await;
        for value in ["1", "2"] {
            ledger.append([(ledger.write("a", value), Valid)]);
        }
        let config = is_known
            .then(|| (0, weft_config::block::bundle_from_block(&ledger.blocks[0]).unwrap()));
        ledger.index.commit(Batch::gap(CHANNEL, &Chain::default(), 2, config)).await.unwrap();
        ledger.catch_up().await;
        assert_eq!(
            ledger.read(|reader| reader.checkpoint()).await.gaps,
            [Gap { first_block: 0, last_block: 1 }]
        );
        let blocks = ledger.read(|reader| reader.blocks(&Paging::first(9))).await.items;
        let found: Vec<_> =
            blocks.iter().map(|block| (block.number, block.signatures_verified)).collect();
        assert_eq!(found, [(2, is_known)]);
    }
}

#[tokio::test]
async fn a_gap_does_not_concern_a_contract_that_was_first_defined_after_it() {
    let mut ledger = Ledger::new().await;
    ledger.append([(ledger.write("a", "1"), Valid)]);
    let mut draft = ledger.draft();
    draft.set.write("_lifecycle", "namespaces/metadata/later", "definition");
    draft.set.write("_lifecycle", "namespaces/fields/asset/Sequence", "2");
    ledger.append([(draft.envelope(), Valid)]);
    ledger.index.commit(Batch::gap(CHANNEL, &Chain::default(), 2, None)).await.unwrap();
    ledger.catch_up().await;
    assert!(ledger.read(|reader| reader.gaps_of("later")).await.is_empty());
    let of_earlier = ledger.read(|reader| reader.gaps_of("asset")).await;
    assert_eq!(of_earlier, [Gap { first_block: 0, last_block: 1 }]);
}
