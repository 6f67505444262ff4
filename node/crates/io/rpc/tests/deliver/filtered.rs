//! The contents of a filtered block.

use bytes::Bytes;
use prost::Message;
use weft_crypto::Suite;
use weft_protos::common::HeaderType;
use weft_protos::peer::{
    ChaincodeAction, ChaincodeActionPayload, ChaincodeEndorsedAction, ChaincodeEvent,
    ProposalResponsePayload, Transaction, TransactionAction,
};
use weft_rpc::deliver::filtered_block;
use weft_types::envelope::EnvelopeSpec;
use weft_types::{Timestamp, TxFilter, ValidationCode, block};

use super::{NOW, config_content};

#[test]
fn filtered_blocks_hold_ids_codes_and_events() {
    let event = ChaincodeEvent {
        chaincode_id: "asset".to_owned(),
        tx_id: "id".to_owned(),
        event_name: "created".to_owned(),
        payload: Bytes::from_static(b"secret"),
    };
    let action = |events: Bytes| {
        let action = ChaincodeAction { events, ..ChaincodeAction::default() };
        let response = ProposalResponsePayload {
            extension: action.encode_to_vec().into(),
            ..ProposalResponsePayload::default()
        };
        let payload = ChaincodeActionPayload {
            action: Some(ChaincodeEndorsedAction {
                proposal_response_payload: response.encode_to_vec().into(),
                ..ChaincodeEndorsedAction::default()
            }),
            ..ChaincodeActionPayload::default()
        };
        TransactionAction { payload: payload.encode_to_vec().into(), ..Default::default() }
    };
    let transaction = |actions| {
        let spec = EnvelopeSpec {
            header_type: HeaderType::EndorserTransaction,
            channel_id: None,
            data: Transaction { actions }.encode_to_vec().into(),
            timestamp: Timestamp::from_seconds(NOW),
            nonce: [1; 24],
            tls_cert_hash: Bytes::new(),
        };
        Bytes::from(spec.unsigned().encode_to_vec())
    };
    let mut source = block::new(
        Suite::P256Sha256,
        3,
        Bytes::new(),
        vec![
            transaction(vec![action(event.encode_to_vec().into()), action(Bytes::new())]),
            Bytes::from_static(b"\xff"),
            config_content(),
        ],
    );
    let codes =
        [ValidationCode::MvccReadConflict, ValidationCode::BadPayload, ValidationCode::Valid];
    block::metadata::set_filter(&mut source, TxFilter::from_codes(&codes));
    let filtered = filtered_block("supply", &source);
    assert_eq!((filtered.channel_id.as_str(), filtered.number), ("supply", 3));
    let [first, second, third] = filtered.filtered_transactions.as_slice() else {
        panic!("{filtered:?}")
    };
    assert_eq!(first.tx_validation_code(), ValidationCode::MvccReadConflict);
    let Some(weft_protos::peer::filtered_transaction::Data::TransactionActions(actions)) =
        &first.data
    else {
        panic!("{first:?}")
    };
    let [action] = actions.chaincode_actions.as_slice() else { panic!("{actions:?}") };
    assert_eq!(action.chaincode_event, Some(ChaincodeEvent { payload: Bytes::new(), ..event }));
    assert_eq!(second.tx_validation_code(), ValidationCode::BadPayload);
    assert_eq!(second.txid, "");
    assert_eq!(third.r#type(), HeaderType::Config);
    assert_eq!(third.data, None);
    assert_eq!(third.tx_validation_code(), ValidationCode::Valid);
    // A filter of the wrong length makes no transaction valid.
    block::metadata::set_filter(&mut source, TxFilter::from_codes(&codes[2..]));
    let unfit = filtered_block("supply", &source).filtered_transactions;
    assert!(unfit.iter().all(|tx| tx.tx_validation_code() == ValidationCode::NotValidated));
}
