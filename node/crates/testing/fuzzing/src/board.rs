//! Statements of members, and requests to a node's board.

use std::sync::Arc;

use bytes::Bytes;
use prost::Message as _;
use tonic::Code;
use weft_board::{BoardParts, BoardService, Host, Suggestion};
use weft_config::Bundle;
use weft_config::statement::Statement;
use weft_msp::SigningIdentity;
use weft_plan::consortium::change::Change;
use weft_plan::consortium::docket::Docket;
use weft_plan::consortium::{consent, risks, words};
use weft_protos::board::{self, Answer, Request, SignedStatement};
use weft_protos::common::HeaderType;
use weft_protos::ext::decode_bounded;
use weft_rpc::budget::Refusals;
use weft_rpc::clock::now;
use weft_rpc::deliver::TlsBinding;
use weft_settings::Limits;
use weft_testkit::board::LIFETIME;
use weft_testkit::clock::NOW;
use weft_testkit::tx;
use weft_types::envelope::EnvelopeSpec;
use weft_types::{ChannelId, Signer as _};

use crate::grpc;
use crate::peer::{CHANNEL, PEER};

const PATH: &str = "/weft.board.Board/Exchange";

/// The first byte says who signs the rest; without a signer the rest is a signed statement.
pub(crate) fn statement(data: &[u8]) {
    let Some((first, rest)) = data.split_first() else { return };
    let org = PEER.network.org(1);
    let received = match first % 3 {
        0 => SignedStatement::decode(rest).unwrap_or_default(),
        1 => signed(&org.admin, rest),
        _ => signed(&org.client, rest),
    };
    let config = PEER.channel().bundle();
    let Ok(statement) = Statement::verify(received, &config, NOW) else { return };
    assert_eq!(first % 3, 1, "only an administrator's statement counts");
    assert_eq!(*statement.author(), org.msp_id);
    assert_eq!(statement.body().channel, CHANNEL);
    for vote in &statement.body().votes {
        let _ = Change::of_update(&config, &vote.update);
        for line in vote.definition.iter().flat_map(|found| words::of_definition(found, None)) {
            assert!(!line.contains(char::is_control), "{line:?}");
        }
    }
    for proposal in Docket::read(&config, [&statement], NOW).into_open() {
        let status = proposal.status(&config, NOW);
        assert!(status.signed.is_empty(), "a signature that no member has made");
        let warnings = risks::of_change(&config, proposal.change.after(), &[]);
        for line in status.changes.iter().chain(&warnings) {
            assert!(!line.contains(char::is_control), "{line:?}");
        }
        assert!(!consent::covers(&config, &proposal), "its author has no consenter");
    }
}

/// Any bytes under a signature, as `board.proto` describes it.
fn signed(signer: &SigningIdentity, statement: &[u8]) -> SignedStatement {
    let labelled = [b"weft board statement v1\0".as_slice(), statement].concat();
    SignedStatement {
        statement: Bytes::copy_from_slice(statement),
        creator: signer.serialized_identity(),
        signature: signer.sign(&labelled).expect("a key that signs"),
    }
}

/// A node that connects to nothing that an input names.
struct Unconnected;

impl Host for Unconnected {
    fn config(&self, channel: &str) -> Option<Arc<Bundle>> {
        (channel == CHANNEL).then(|| PEER.channel().bundle())
    }

    fn suggest(&self, channel: &ChannelId, suggestion: Suggestion) {
        assert_eq!(channel.as_str(), CHANNEL);
        assert!(suggestion.sequence > 0, "the node has the genesis block's config");
    }
}

/// The first byte says who sends the rest as a request; without a sender the rest is an envelope.
pub(crate) fn board(data: &[u8]) {
    let Some((first, rest)) = data.split_first() else { return };
    let own = PEER.network.org(1);
    let envelope = match first % 3 {
        0 => rest.to_vec(),
        1 => envelope_of(&own.admin, rest),
        _ => envelope_of(&PEER.network.org(2).admin, rest),
    };
    let parts = BoardParts {
        host: Arc::new(Unconnected),
        msp_id: own.msp_id.clone(),
        local_msp: PEER.acl.local().into(),
        binding: TlsBinding::None,
    };
    let service = BoardService::new(parts, &Limits::default(), &prometheus::Registry::new());
    let server = service.expect("an empty registry").into_server(&Refusals::default());
    let frames = futures::stream::iter([grpc::frame(&envelope)]);
    let called = PEER.run(grpc::call(server, PATH, frames, None));
    let answers: Vec<Answer> = called.decoded();
    assert_eq!(answers.len(), usize::from(called.code == Code::Ok));
    for answer in answers {
        assert_ne!(first % 3, 0, "an answer without a member's signature");
        assert!(first % 3 == 1 || answer == Answer::default(), "another member has posted");
        for kept in answer.statements {
            assert_eq!(kept.creator, PEER.network.org(2).admin.serialized_identity());
        }
    }
}

/// An envelope with a request, in which the other member signs each statement without a creator.
fn envelope_of(sender: &SigningIdentity, request: &[u8]) -> Vec<u8> {
    let data = match decode_bounded::<Request>("request", request.to_vec()) {
        Err(_) => request.to_vec(),
        Ok(mut request) => {
            let unsigned = request.post.iter_mut().filter(|posted| posted.creator.is_empty());
            // Each costs a signature.
            for posted in unsigned.take(24) {
                *posted = signed(&PEER.network.org(2).admin, &dated(&posted.statement));
            }
            request.encode_to_vec()
        }
    };
    let spec = EnvelopeSpec {
        header_type: HeaderType::Message,
        channel_id: Some(PEER.channel().id().clone()),
        data: data.into(),
        timestamp: now(),
        nonce: tx::nonce(),
        tls_cert_hash: Bytes::new(),
    };
    spec.sign(sender).expect("a key that signs").encode_to_vec()
}

/// A statement that expires soon, unless it names a time itself: the last value of a field counts.
fn dated(statement: &[u8]) -> Vec<u8> {
    let expires = now().saturating_add(LIFETIME).seconds();
    let mut encoded = board::Statement { expires, ..Default::default() }.encode_to_vec();
    encoded.extend_from_slice(statement);
    encoded
}
