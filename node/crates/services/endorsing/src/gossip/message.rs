//! Encoding and decoding of gossip messages: the signed ones, and the names of peers and channels in
//! them (Fabric: gossip/protoext, internal/peer/gossip/mcs.go).

use bytes::Bytes;
use prost::Message as _;
use weft_crypto::sha256_parts;
use weft_protos::ext::{DecodeError, decode, decode_bounded};
use weft_protos::gossip::gossip_message::{Content, Tag};
use weft_protos::gossip::{
    Acknowledgement, AliveMessage, Chaincode, ConnEstablish, DataMessage, Envelope, GossipMessage,
    LeadershipMessage, Member, MembershipRequest, MembershipResponse, Payload, PeerTime,
    PrivateDataMessage, PrivatePayload, Properties, PvtDataDigest, PvtDataElement,
    RemotePvtDataRequest, RemotePvtDataResponse, RemoteStateResponse, StateInfo,
    StateInfoPullRequest, StateInfoSnapshot,
};
use weft_protos::msp::SerializedIdentity;
use weft_types::{ChannelId, SignError, Signer};

/// The id of a peer: the hash of its MSP id and certificate.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PkiId(pub [u8; 32]);

impl PkiId {
    /// The id that belongs to an encoded `msp.SerializedIdentity`.
    ///
    /// # Errors
    /// Fails when the bytes are malformed.
    pub fn of(identity: &Bytes) -> Result<Self, DecodeError> {
        let identity: SerializedIdentity = decode("identity of a peer", identity.clone())?;
        Ok(Self(*sha256_parts([identity.mspid.as_bytes(), &identity.id_bytes[..]]).as_bytes()))
    }

    /// Reads the id in a message; `None` when its length is wrong.
    #[must_use]
    pub fn read(bytes: &[u8]) -> Option<Self> {
        bytes.try_into().ok().map(Self)
    }

    fn bytes(self) -> Bytes {
        Bytes::copy_from_slice(&self.0)
    }
}

impl std::fmt::Debug for PkiId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

/// Orders the messages of a peer: by its start, then by their number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Time {
    /// Nanoseconds since 1970 at which the peer started.
    pub started: u64,
    /// The number of the message.
    pub sequence: u64,
}

impl From<PeerTime> for Time {
    fn from(time: PeerTime) -> Self {
        Self { started: time.inc_num, sequence: time.seq_num }
    }
}

impl From<Time> for PeerTime {
    fn from(time: Time) -> Self {
        Self { inc_num: time.started, seq_num: time.sequence }
    }
}

/// The name of a channel in the messages of a peer, meaningful only to members of the channel.
#[must_use]
pub fn channel_mac(peer: PkiId, channel: &ChannelId) -> Bytes {
    sha256_parts([&peer.0[..], channel.as_str().as_bytes()]).to_vec().into()
}

/// Reads the message of an envelope.
///
/// # Errors
/// Fails when the payload is not a gossip message, or would take much more memory than its bytes: the
/// first one of a stream is read before the other side is authenticated.
pub fn open(envelope: &Envelope) -> Result<GossipMessage, DecodeError> {
    decode_bounded("gossip message", envelope.payload.clone())
}

/// A message without a signature, as its parts have their own or the stream is authenticated.
#[must_use]
pub fn unsigned(tag: Tag, content: Content) -> Envelope {
    Envelope { payload: encoded(tag, content), ..Envelope::default() }
}

fn encoded(tag: Tag, content: Content) -> Bytes {
    let message =
        GossipMessage { tag: tag.into(), content: Some(content), ..GossipMessage::default() };
    message.encode_to_vec().into()
}

fn signed(signer: &dyn Signer, tag: Tag, content: Content) -> Result<Envelope, SignError> {
    let payload = encoded(tag, content);
    let signature = signer.sign(&payload)?;
    Ok(Envelope { payload, signature, secret_envelope: None })
}

/// What a stream is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// Messages in both directions.
    Link,
    /// The first messages only, by which both sides learn who the other one is.
    Probe,
}

/// The first message of a stream: this peer's identity, and the hash of its TLS certificate (empty
/// without one).
///
/// # Errors
/// Fails when the signer does.
pub fn connect(
    signer: &dyn Signer,
    id: PkiId,
    tls_cert_hash: Bytes,
    purpose: Purpose,
) -> Result<Envelope, SignError> {
    let content = ConnEstablish {
        pki_id: id.bytes(),
        identity: signer.serialized_identity(),
        tls_cert_hash,
        probe: purpose == Purpose::Probe,
    };
    signed(signer, Tag::Empty, Content::Conn(content))
}

/// Announces a peer and its endpoint.
///
/// # Errors
/// Fails when the signer does.
pub fn alive(
    signer: &dyn Signer,
    id: PkiId,
    endpoint: &str,
    time: Time,
) -> Result<Envelope, SignError> {
    let member =
        Member { endpoint: endpoint.to_owned(), metadata: Bytes::new(), pki_id: id.bytes() };
    let content = AliveMessage {
        membership: Some(member),
        timestamp: Some(time.into()),
        identity: signer.serialized_identity(),
    };
    signed(signer, Tag::Empty, Content::AliveMsg(content))
}

/// Announces a peer's height and chaincodes on a channel.
///
/// # Errors
/// Fails when the signer does.
pub fn state_info(
    signer: &dyn Signer,
    id: PkiId,
    channel: &ChannelId,
    time: Time,
    height: u64,
    chaincodes: Vec<Chaincode>,
) -> Result<Envelope, SignError> {
    let properties = Properties { ledger_height: height, left_channel: false, chaincodes };
    let content = StateInfo {
        timestamp: Some(time.into()),
        pki_id: id.bytes(),
        channel_mac: channel_mac(id, channel),
        properties: Some(properties),
    };
    signed(signer, Tag::ChanOrOrg, Content::StateInfo(content))
}

/// Requests the known peers, and announces this one.
#[must_use]
pub fn membership_request(own: Envelope) -> Envelope {
    let content = MembershipRequest { self_information: Some(own), known: Vec::new() };
    unsigned(Tag::Empty, Content::MemReq(content))
}

/// The known peers. Fabric's peers repeat a request until they get an answer with its nonce.
#[must_use]
pub fn membership_response(nonce: u64, alive: Vec<Envelope>) -> Envelope {
    let content = Content::MemRes(MembershipResponse { alive, dead: Vec::new() });
    let tag = Tag::Empty.into();
    let message = GossipMessage { nonce, tag, content: Some(content), ..GossipMessage::default() };
    Envelope { payload: message.encode_to_vec().into(), ..Envelope::default() }
}

/// Requests the states of a channel's peers.
#[must_use]
pub fn state_request(id: PkiId, channel: &ChannelId) -> Envelope {
    let content = StateInfoPullRequest { channel_mac: channel_mac(id, channel) };
    unsigned(Tag::ChanOrOrg, Content::StateInfoPullReq(content))
}

/// The states of a channel's peers.
#[must_use]
pub fn state_snapshot(elements: Vec<Envelope>) -> Envelope {
    unsigned(Tag::ChanOrOrg, Content::StateSnapshot(StateInfoSnapshot { elements }))
}

/// A message about a channel, or the answer to one, identified by its nonce. The stream authenticates
/// the sender.
fn in_channel(nonce: u64, channel: Bytes, content: Content) -> Envelope {
    tagged(Tag::ChanOnly, nonce, channel, content)
}

fn tagged(tag: Tag, nonce: u64, channel: Bytes, content: Content) -> Envelope {
    let message = GossipMessage { nonce, channel, tag: tag.into(), content: Some(content) };
    Envelope { payload: message.encode_to_vec().into(), ..Envelope::default() }
}

fn name_of(channel: &ChannelId) -> Bytes {
    Bytes::copy_from_slice(channel.as_str().as_bytes())
}

/// Private values of an endorsement; answered by an [`acknowledgement`].
#[must_use]
pub fn private_data(nonce: u64, channel: &ChannelId, payload: PrivatePayload) -> Envelope {
    let content = PrivateDataMessage { payload: Some(payload) };
    in_channel(nonce, name_of(channel), Content::PrivateData(content))
}

/// Accepts a message (`error` is empty), or says why it is refused.
#[must_use]
pub fn acknowledgement(nonce: u64, error: String) -> Envelope {
    let content = Content::Ack(Acknowledgement { error });
    let message = GossipMessage { nonce, content: Some(content), ..GossipMessage::default() };
    Envelope { payload: message.encode_to_vec().into(), ..Envelope::default() }
}

/// Requests missing private values.
#[must_use]
pub fn private_request(nonce: u64, channel: &ChannelId, digests: Vec<PvtDataDigest>) -> Envelope {
    let content = RemotePvtDataRequest { digests };
    in_channel(nonce, name_of(channel), Content::PrivateReq(content))
}

/// Private values that were requested.
#[must_use]
pub fn private_response(nonce: u64, channel: Bytes, elements: Vec<PvtDataElement>) -> Envelope {
    let content = RemotePvtDataResponse { elements };
    in_channel(nonce, channel, Content::PrivateRes(content))
}

/// Declares that a peer takes a channel's blocks from the orderers for its organization.
///
/// # Errors
/// Fails when the signer does.
pub fn declaration(
    signer: &dyn Signer,
    id: PkiId,
    channel: &ChannelId,
    time: Time,
) -> Result<Envelope, SignError> {
    let claim = LeadershipMessage {
        pki_id: id.bytes(),
        timestamp: Some(time.into()),
        is_declaration: true,
    };
    let unsigned = tagged(Tag::ChanAndOrg, 0, name_of(channel), Content::LeadershipMsg(claim));
    Ok(Envelope { signature: signer.sign(&unsigned.payload)?, ..unsigned })
}

/// A block that a leader passes on.
#[must_use]
pub fn block(channel: &ChannelId, block: Payload) -> Envelope {
    tagged(
        Tag::ChanAndOrg,
        0,
        name_of(channel),
        Content::DataMsg(DataMessage { payload: Some(block) }),
    )
}

/// Blocks that were requested.
#[must_use]
pub fn blocks_response(nonce: u64, channel: Bytes, payloads: Vec<Payload>) -> Envelope {
    tagged(Tag::ChanOrOrg, nonce, channel, Content::StateResponse(RemoteStateResponse { payloads }))
}
