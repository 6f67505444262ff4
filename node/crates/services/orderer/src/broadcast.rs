//! `orderer.AtomicBroadcast`: accepting envelopes (Fabric: `orderer/common/broadcast`), and the
//! Deliver call of the same service.
//!
//! The task of a stream validates its envelopes in order, so streams are validated in parallel;
//! answers have the same order. SUCCESS means that the leader has the envelope in its queue. Any
//! other answer ends the stream, and the envelopes behind it are not processed.
//!
//! Envelopes that have arrived together are passed on together, and so are their answers: under load
//! they share a wake-up of the channel and a packet, and their signatures are verified in one batch.

use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::{FutureExt as _, Stream};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status as RpcStatus, Streaming};
use tracing::debug;
use weft_crypto::batch::MIN_BATCH;
use weft_msp::{SignedBy, remember_valid};
use weft_ordering::msgprocessor::{self, Rejection};
use weft_protos::cause::Cause;
use weft_protos::common::{Envelope, HeaderType, Status};
use weft_protos::orderer::atomic_broadcast_server::AtomicBroadcast;
use weft_protos::orderer::{BroadcastResponse, DeliverResponse};
use weft_rpc::budget::{Call, Holder, RequestStream, Slot, Slots};
use weft_rpc::deliver::{DeliverService, DeliverStream, OrdererReply};
use weft_types::{EnvelopeError, ParsedEnvelope};

use crate::answer::{Pending, in_order};
use crate::budgets::{Claim, Room};
use crate::chain::{Channel, Checked, NO_ROOM};
use crate::metrics::Metrics;
use crate::registrar::Registrar;

/// Envelopes of a stream that are passed on together at most, and their bytes.
const TOGETHER: usize = 64;
const TOGETHER_BYTES: usize = 1 << 20;

/// Serves `orderer.AtomicBroadcast`.
#[derive(Clone)]
pub struct BroadcastService {
    /// The channels.
    pub registrar: Arc<Registrar>,
    /// Answers Deliver calls.
    pub deliver: DeliverService<Registrar>,
    /// Ends Broadcast calls.
    pub shutdown: CancellationToken,
    /// Envelopes of one stream that are processed concurrently.
    pub in_flight: usize,
    /// Open Broadcast calls by organization.
    pub slots: Slots,
    /// The metrics.
    pub metrics: Arc<Metrics>,
}

#[tonic::async_trait]
impl AtomicBroadcast for BroadcastService {
    type BroadcastStream = Pin<Box<dyn Stream<Item = Result<BroadcastResponse, RpcStatus>> + Send>>;
    type DeliverStream = DeliverStream<DeliverResponse>;

    async fn broadcast(
        &self,
        request: Request<Streaming<Envelope>>,
    ) -> Result<Response<Self::BroadcastStream>, RpcStatus> {
        let call = Call::of(&request).cloned();
        let (sender, answers) = mpsc::channel(TOGETHER);
        let service = self.clone();
        let requests = RequestStream::new(request);
        tokio::spawn(async move {
            tokio::select! {
                () = service.read(requests, call, &sender) => {}
                () = service.shutdown.cancelled() => {
                    let stopping = RpcStatus::unavailable("the orderer is stopping");
                    let _ = sender.send(Err(stopping)).await;
                }
            }
        });
        let answers = in_order(answers, self.in_flight, refuses);
        Ok(Response::new(Box::pin(answers)))
    }

    async fn deliver(
        &self,
        request: Request<Streaming<Envelope>>,
    ) -> Result<Response<Self::DeliverStream>, RpcStatus> {
        self.deliver.handle(request, OrdererReply)
    }
}

/// An answer to the client. An error ends the stream, as a refusal does.
type Answer = Result<Pending<BroadcastResponse>, RpcStatus>;

/// Whether no answer follows this one, as far as is known yet.
fn is_last(answer: &Answer) -> bool {
    match answer {
        Ok(Pending::Ready(answer)) => refuses(answer),
        Ok(Pending::Later(_)) => false,
        Err(_) => true,
    }
}

fn refuses(answer: &BroadcastResponse) -> bool {
    answer.status != Status::Success as i32
}

impl BroadcastService {
    async fn read(
        &self,
        mut requests: RequestStream<Envelope>,
        call: Option<Call>,
        answers: &mpsc::Sender<Answer>,
    ) {
        let mut slot = None;
        loop {
            let first = tokio::select! {
                request = requests.message() => request,
                () = answers.closed() => return,
            };
            let (envelopes, end) = arrived(first, &mut requests);
            let processed = self.process(envelopes, call.as_ref(), &mut slot).await;
            let refused = processed.last().is_some_and(is_last);
            for answer in processed {
                if answers.send(answer).await.is_err() {
                    return;
                }
            }
            if refused {
                return answers.closed().await;
            }
            match end {
                None => {}
                Some(Ok(())) => return,
                Some(Err(error)) => {
                    debug!(%error, "a Broadcast stream broke");
                    // The error reaches the client if only the envelope was unreadable.
                    let _ = answers.send(Err(error)).await;
                    return;
                }
            }
        }
    }

    /// Validates envelopes and then passes them on, up to the first that is refused.
    async fn process(
        &self,
        envelopes: Vec<Envelope>,
        call: Option<&Call>,
        slot: &mut Option<Slot>,
    ) -> Vec<Answer> {
        let started = Instant::now();
        let bytes = envelopes.iter().map(|envelope| envelope.payload.len()).sum();
        let parsed = Vec::from_iter(envelopes.into_iter().map(ParsedEnvelope::from_envelope));
        if parsed.len() >= MIN_BATCH {
            let signed = parsed.iter().map_while(|one| self.signed_by(one.as_ref().ok()?));
            remember_valid(&Vec::from_iter(signed));
        }
        let share = started.elapsed().div_f64(parsed.len().max(1) as f64);
        let caller = call.map(Call::holder);
        let mut validated = Vec::with_capacity(parsed.len());
        for envelope in parsed {
            let one = self.validate(envelope, caller.as_ref(), share).await;
            let refused = one.checked.is_err();
            validated.push(one);
            if refused {
                break;
            }
        }
        let mut answers = Vec::with_capacity(validated.len());
        for one in validated {
            let answer = self.pass_on(one, bytes, call, slot).await;
            let last = is_last(&answer);
            answers.push(answer);
            if last {
                break;
            }
        }
        answers
    }

    /// The signature of an envelope, if its channel knows its creator.
    fn signed_by(&self, envelope: &ParsedEnvelope) -> Option<SignedBy> {
        let header = envelope.header();
        let bundle = self.registrar.find(header.channel_id())?.bundle();
        Some(SignedBy {
            identity: bundle.msps().deserialize_identity(header.creator()).ok()?,
            message: envelope.payload_bytes.clone(),
            signature: envelope.signature.clone(),
        })
    }

    /// `spent` is the envelope's share of the time that the envelopes took together.
    async fn validate(
        &self,
        envelope: Result<ParsedEnvelope, EnvelopeError>,
        caller: Option<&Holder>,
        spent: Duration,
    ) -> Validated {
        let started = Instant::now();
        let mut record = Record::new(self.metrics.clone());
        let checked = self.check(envelope, caller, &mut record).await;
        record.validated = spent + started.elapsed();
        Validated { checked, record }
    }

    /// Passes a valid envelope on. The stream takes its slot with the first one: a slot of the
    /// connection's organization, or else of the signer's. `bytes` have arrived with the envelope.
    async fn pass_on(
        &self,
        one: Validated,
        bytes: usize,
        call: Option<&Call>,
        slot: &mut Option<Slot>,
    ) -> Answer {
        let Validated { checked, mut record } = one;
        record.submitted = Instant::now();
        let lacks_channel = matches!(checked, Err(Rejection::UnknownChannel { .. }));
        let outcome = match checked {
            Ok((channel, checked)) => {
                if slot.is_none() {
                    let sender = &checked.sender;
                    let holder = call.map_or(Ok(sender.clone()), |call| call.own(sender))?;
                    *slot = Some(self.slots.enter(&holder)?);
                }
                let throttle = &self.registrar.context().budgets.throttle;
                let delay = throttle.delay(&checked.sender, &checked.creator, record.submitted);
                if !delay.is_zero() {
                    tokio::time::sleep(delay).await;
                }
                let claim = channel.claim(&checked);
                match room_for(claim, bytes, call).await {
                    Some(room) => channel.submit(checked, room),
                    None => Pending::Ready((Status::ServiceUnavailable, NO_ROOM.to_owned())),
                }
            }
            Err(rejection) => {
                debug!(channel = record.channel, %rejection, "rejected an envelope");
                Pending::Ready((rejection.status(), rejection.to_string()))
            }
        };
        Ok(outcome.map(move |(status, info)| {
            record.finish(status);
            let cause = match status {
                _ if lacks_channel => Cause::UnknownChannel,
                Status::Success => Cause::Unstated,
                Status::Forbidden => Cause::Denied,
                Status::BadRequest | Status::RequestEntityTooLarge => Cause::Invalid,
                _ => Cause::Unavailable,
            };
            BroadcastResponse { status: status.into(), info, cause: cause.into() }
        }))
    }

    /// Validates an envelope for its channel.
    async fn check(
        &self,
        envelope: Result<ParsedEnvelope, EnvelopeError>,
        caller: Option<&Holder>,
        record: &mut Record,
    ) -> Result<(Arc<Channel>, Checked), Rejection> {
        let parsed = envelope.map_err(Rejection::Malformed)?;
        let header = parsed.header();
        let name = header.channel_id();
        let channel = self.registrar.find(name).ok_or_else(|| {
            let channel = name.chars().take(249).collect();
            match self.registrar.info(name) {
                Some(_) => Rejection::OutOfService { channel },
                None => Rejection::UnknownChannel { channel },
            }
        })?;
        record.channel = channel.id().as_str().to_owned();
        record.kind = header.header_type().map_or("UNKNOWN", |kind| HeaderType::as_str_name(&kind));
        let class = msgprocessor::classify(&parsed)?;
        match channel.check(parsed, class, caller).await {
            Ok(checked) => Ok((channel, checked)),
            // Gateways take a refusal as final, and a consenter may accept the envelope.
            Err(_) if channel.only_follows() => {
                Err(Rejection::OutOfService { channel: record.channel.clone() })
            }
            Err(rejection) => Err(rejection),
        }
    }
}

/// An envelope's share of the queues. A stream that waits for it is not read, which slows its client
/// down; a refusal would only make it send the same bytes again.
async fn room_for(claim: Claim, bytes: usize, call: Option<&Call>) -> Option<Room> {
    if let Some(room) = claim.now() {
        return Some(room);
    }
    // The call counts only the envelopes that it has read last.
    let _waiting = call.map(|call| call.reserve(bytes.min(TOGETHER_BYTES))).transpose().ok()?;
    claim.soon().await
}

/// The first envelope with those behind it that have arrived already; and how the stream ended, if it
/// did.
fn arrived(
    first: Result<Option<Envelope>, RpcStatus>,
    requests: &mut RequestStream<Envelope>,
) -> (Vec<Envelope>, Option<Result<(), RpcStatus>>) {
    let (mut envelopes, mut bytes) = (Vec::new(), 0);
    let mut next = Some(first);
    while let Some(request) = next {
        let envelope = match request {
            Ok(Some(envelope)) => envelope,
            Ok(None) => return (envelopes, Some(Ok(()))),
            Err(error) => return (envelopes, Some(Err(error))),
        };
        bytes += envelope.payload.len();
        envelopes.push(envelope);
        let more = envelopes.len() < TOGETHER && bytes < TOGETHER_BYTES;
        next = more.then(|| requests.message().now_or_never()).flatten();
    }
    (envelopes, None)
}

/// An envelope that was validated, or refused.
struct Validated {
    checked: Result<(Arc<Channel>, Checked), Rejection>,
    record: Record,
}

/// The measurements of an envelope.
struct Record {
    metrics: Arc<Metrics>,
    channel: String,
    kind: &'static str,
    validated: Duration,
    submitted: Instant,
}

impl Record {
    fn new(metrics: Arc<Metrics>) -> Self {
        let (channel, kind) = ("unknown".to_owned(), "unknown");
        let (validated, submitted) = (Duration::ZERO, Instant::now());
        Self { metrics, channel, kind, validated, submitted }
    }

    fn finish(&self, status: Status) {
        let labels = [self.channel.as_str(), self.kind, status.as_str_name()];
        self.metrics.broadcast.with_label_values(&labels).inc();
        let validate = self.metrics.validate.with_label_values(&labels);
        validate.observe(self.validated.as_secs_f64());
        if status == Status::Success {
            let enqueue = self.metrics.enqueue.with_label_values(&labels);
            enqueue.observe(self.submitted.elapsed().as_secs_f64());
        }
    }
}
