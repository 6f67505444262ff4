//! `discovery.Discovery` (Fabric: discovery/service.go).

use std::sync::Arc;

use prost::Message as _;
use tonic::{Request, Response, Status};
use weft_base::report;
use weft_committer::{Channel, Channels};
use weft_endorsing::acl::{Acl, WRITERS};
use weft_endorsing::discovery::answers;
use weft_msp::policy::SignedData;
use weft_protos::discovery::discovery_server::Discovery as DiscoveryRpc;
use weft_protos::discovery::{self, Query, QueryResult, SignedRequest, query, query_result};
use weft_protos::ext::decode_bounded;
use weft_protos::peer::ChaincodeInterest;
use weft_rpc::budget::{self, Refusals, Slots};
use weft_rpc::clock;

use super::auth::AuthCache;
use super::endorsers::Endorsers;
use crate::caller;

/// Queries of one request at most.
const MAX_QUERIES: usize = 64;
/// Chaincode calls in all queries of one request at most: each costs a lookup and the analysis of its
/// policies.
const MAX_CALLS: usize = 256;
/// Collections in all queries of one request at most.
const MAX_COLLECTIONS: usize = 1024;
/// Key policies in all queries of one request at most. Clients choose them freely, and merging them is
/// the most expensive step.
const MAX_KEY_POLICIES: usize = 8;

/// Settings of discovery.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Options {
    /// Whether every member of the peer's organization may query the peer as a whole; else only its
    /// administrators.
    pub org_members_allowed: bool,
    /// Concurrent requests, shared by organizations.
    pub concurrency: usize,
    /// Largest answer, bytes.
    pub answer_bytes: usize,
}

/// The service. Clones share everything.
#[derive(Clone)]
pub struct Discovery {
    channels: Arc<Channels>,
    acl: Acl,
    endorsers: Endorsers,
    options: Options,
    authorized: Arc<AuthCache>,
    slots: Slots,
}

/// A query is refused. The text reaches the client.
struct Refusal(String);

/// The channel of an authorized query, or `None` for the peer.
type Admitted = Result<Option<Arc<Channel>>, Refusal>;

impl Discovery {
    /// The service for clients of these channels.
    #[must_use]
    pub fn new(channels: Arc<Channels>, acl: Acl, endorsers: Endorsers, options: Options) -> Self {
        let slots = Slots::new("discovery_requests", options.concurrency);
        Self { channels, acl, endorsers, options, authorized: Arc::default(), slots }
    }

    /// Counts requests that are refused.
    #[must_use]
    pub fn counted(self, refusals: &Refusals) -> Self {
        Self { slots: self.slots.counted(refusals), ..self }
    }

    /// Answers queries, within the limit for the whole answer.
    fn answers(&self, queries: Vec<(Query, Admitted)>) -> discovery::Response {
        let mut left = self.options.answer_bytes;
        let mut results = Vec::with_capacity(queries.len());
        for (query, admitted) in queries {
            let result = admitted.and_then(|channel| match channel {
                Some(channel) => self.channel_query(&channel, query, left),
                None => self.local_query(&query),
            });
            let result = result.and_then(|result| self.fits(result, &mut left));
            let result = result.unwrap_or_else(|Refusal(content)| {
                query_result::Result::Error(discovery::Error { content })
            });
            results.push(QueryResult { result: Some(result) });
        }
        discovery::Response { results }
    }

    fn fits(
        &self,
        result: query_result::Result,
        left: &mut usize,
    ) -> Result<query_result::Result, Refusal> {
        *left = left.checked_sub(result.encoded_len()).ok_or_else(|| self.too_large())?;
        Ok(result)
    }

    fn too_large(&self) -> Refusal {
        let limit = self.options.answer_bytes;
        Refusal(format!(
            "the answer would be larger than {limit} bytes; send fewer queries in a request"
        ))
    }

    /// Checks that the signer may query a channel, or the peer if `name` is empty.
    fn admit(&self, name: &str, signed: &SignedData) -> Admitted {
        let denied = |reason: String| {
            weft_rpc::sampled!(
                warn,
                "discovery",
                channel = name,
                reason,
                "refused a discovery query"
            );
            Refusal("access denied".to_owned())
        };
        let now = clock::now();
        if name.is_empty() {
            let checked = match self.options.org_members_allowed {
                true => self.acl.check_member(signed, now),
                false => self.acl.check_admin(signed, now),
            };
            return checked.map(|()| None).map_err(|error| denied(error.to_string()));
        }
        let channel = self.channels.get_str(name);
        let channel = channel.ok_or_else(|| denied("no such channel".to_owned()))?;
        let bundle = channel.bundle();
        if !self.authorized.contains(&bundle, signed) {
            let policy = bundle.policies().get(WRITERS);
            let policy = policy.map_err(|error| denied(report(&error)))?;
            policy
                .evaluate(std::slice::from_ref(signed), now)
                .map_err(|error| denied(report(&error)))?;
            self.authorized.add(&bundle, signed);
        }
        Ok(Some(channel))
    }

    fn local_query(&self, query: &Query) -> Result<query_result::Result, Refusal> {
        match query.query {
            Some(query::Query::LocalPeers(_)) => {
                let members = answers::local_peers(self.endorsers.gossip().peers());
                Ok(query_result::Result::Members(members))
            }
            _ => Err(unknown()),
        }
    }

    fn channel_query(
        &self,
        channel: &Channel,
        query: Query,
        room: usize,
    ) -> Result<query_result::Result, Refusal> {
        match query.query {
            Some(query::Query::ConfigQuery(_)) => {
                let config = answers::config(&channel.bundle());
                Ok(query_result::Result::ConfigResult(config))
            }
            Some(query::Query::PeerQuery(query)) => {
                let peers = self.endorsers.peers(channel, query.filter.as_ref());
                let peers = peers.map_err(|error| Refusal(error.to_string()))?;
                Ok(query_result::Result::Members(answers::channel_peers(peers)))
            }
            Some(query::Query::CcQuery(query)) => self.chaincodes(channel, &query.interests, room),
            _ => Err(unknown()),
        }
    }

    fn chaincodes(
        &self,
        channel: &Channel,
        interests: &[ChaincodeInterest],
        mut room: usize,
    ) -> Result<query_result::Result, Refusal> {
        check_interests(interests)?;
        let mut content = Vec::with_capacity(interests.len());
        for interest in interests {
            let descriptor = self.endorsers.describe(channel, interest).map_err(|error| {
                let call = text(interest);
                weft_rpc::sampled!(info, "endorsers", channel = %channel.id(), call, %error, "found no endorsers");
                Refusal(format!("failed constructing descriptor for {call}"))
            })?;
            let peers = self.endorsers.gossip().channel_peers(channel);
            let descriptor = answers::descriptor(&descriptor, &peers);
            room = room.checked_sub(descriptor.encoded_len()).ok_or_else(|| self.too_large())?;
            content.push(descriptor);
        }
        let result = discovery::ChaincodeQueryResult { content };
        Ok(query_result::Result::CcQueryRes(result))
    }
}

fn unknown() -> Refusal {
    Refusal("unknown or missing request type".to_owned())
}

fn check_interests(interests: &[ChaincodeInterest]) -> Result<(), Refusal> {
    let refuse = |text: &str| Err(Refusal(text.to_owned()));
    if interests.is_empty() {
        return refuse("chaincode query must have at least one chaincode interest");
    }
    if interests.iter().any(|interest| interest.chaincodes.is_empty()) {
        return refuse("chaincode interest must contain at least one chaincode");
    }
    let mut calls = interests.iter().flat_map(|interest| &interest.chaincodes);
    if calls.any(|call| call.name.is_empty()) {
        return refuse("chaincode name in interest cannot be empty");
    }
    Ok(())
}

/// Checks the size of a request before any lookup.
fn check_extent(queries: &[Query]) -> Result<(), Status> {
    let within = |what: &str, count: usize, limit: usize| match count > limit {
        true => Err(invalid(format!("more than {limit} {what} in a request"))),
        false => Ok(()),
    };
    within("queries", queries.len(), MAX_QUERIES)?;
    let interests = queries.iter().flat_map(|query| match &query.query {
        Some(query::Query::CcQuery(query)) => &query.interests[..],
        Some(query::Query::PeerQuery(query)) => query.filter.as_slice(),
        _ => &[],
    });
    let (mut empty, mut calls, mut collections, mut policies) = (0, 0, 0, 0);
    for interest in interests {
        empty += usize::from(interest.chaincodes.is_empty());
        for call in &interest.chaincodes {
            calls += 1;
            collections += call.collection_names.len();
            policies += call.key_policies.len();
        }
    }
    within("chaincode calls", calls + empty, MAX_CALLS)?;
    within("collections", collections, MAX_COLLECTIONS)?;
    within("key policies", policies, MAX_KEY_POLICIES)
}

/// An interest in the text form of Fabric's peers.
fn text(interest: &ChaincodeInterest) -> String {
    let calls = interest.chaincodes.iter().map(|call| {
        let mut fields = vec![format!("name:{:?}", call.name)];
        fields.extend(call.collection_names.iter().map(|n| format!("collection_names:{n:?}")));
        if call.no_private_reads {
            fields.push("no_private_reads:true".to_owned());
        }
        if call.disregard_namespace_policy {
            fields.push("disregard_namespace_policy:true".to_owned());
        }
        format!("chaincodes:{{{}}}", fields.join(" "))
    });
    calls.collect::<Vec<_>>().join(" ")
}

/// A request that is refused as a whole. The texts and the code are Fabric's.
fn invalid(text: impl Into<String>) -> Status {
    Status::unknown(text)
}

/// Decodes a request.
///
/// Its TLS certificate hash is ignored. Fabric has code that compares it, but never runs it:
/// `NewService` does not store the config that turns it on. Clients rely on that. Explorer signs with
/// the hash of one certificate and connects with another, and `discover` hashes the PEM text.
fn open(signed: SignedRequest) -> Result<(SignedData, Vec<Query>), Status> {
    let request: discovery::Request = decode_bounded("request", signed.payload.clone())
        .map_err(|error| invalid(format!("failed parsing request: {}", error.source)))?;
    let Some(authentication) = request.authentication else {
        return Err(invalid("access denied, no authentication info in request"));
    };
    if authentication.client_identity.is_empty() {
        return Err(invalid("access denied, client identity wasn't supplied"));
    }
    check_extent(&request.queries)?;
    let signed = SignedData {
        data: signed.payload,
        identity: authentication.client_identity,
        signature: signed.signature,
    };
    Ok((signed, request.queries))
}

#[tonic::async_trait]
impl DiscoveryRpc for Discovery {
    async fn discover(
        &self,
        request: Request<SignedRequest>,
    ) -> Result<Response<discovery::Response>, Status> {
        let call = budget::Call::of(&request).cloned();
        let (signed, queries) = open(request.into_inner())?;
        let admit = |query: Query| {
            let admitted = self.admit(&query.channel, &signed);
            (query, admitted)
        };
        let queries: Vec<_> = queries.into_iter().map(admit).collect();
        // A client without access to any query counts as a stranger, as its identity is not verified.
        let known = queries.iter().any(|(_, admitted)| admitted.is_ok());
        let caller = caller::of(call.as_ref(), known.then_some(&signed.identity))?;
        let slot = self.slots.enter(&caller)?;
        let service = self.clone();
        let work = tokio::task::spawn_blocking(move || {
            let _slot = slot;
            service.answers(queries)
        });
        work.await.map(Response::new).map_err(|_| Status::internal("the query was not answered"))
    }
}
