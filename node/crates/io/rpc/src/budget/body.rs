//! The bodies of a request, counted as its bytes arrive, and of its response, counted until its
//! bytes are sent.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use tokio::time::{Sleep, sleep};
use tonic::Status;
use weft_base::shares::Share;
use weft_protos::methods::Requests;

use super::framing::Framing;
use super::intake::Intake;
use super::method::Method;
use super::refusals::reason;
use super::{ALLOWANCE, Call, counted};
use crate::holder::Holder;

/// What a call waits for until its deadline.
enum Awaited {
    /// The beginning of the first message.
    FirstMessage,
    /// The same after the first deadline, with a share of the early streams.
    EarlyStream { _share: Share<Holder> },
    /// The end of a message, or of a call with a single message.
    End,
}

/// A request's body within the limits of its call.
pub(super) struct CountedBody {
    inner: tonic::body::Body,
    call: Call,
    method: Method,
    framing: Framing,
    /// Bytes that were passed on and may still be in memory.
    held: usize,
    /// The next deadline; `None` between the messages of a stream.
    timer: Option<(Pin<Box<Sleep>>, Awaited)>,
    failed: bool,
    intake: Option<Arc<Intake>>,
}

impl CountedBody {
    pub(super) fn new(inner: tonic::body::Body, call: Call, method: Method) -> Self {
        let first = call.budget().options.first_message;
        let timer = Some((Box::pin(sleep(first)), Awaited::FirstMessage));
        let framing = Framing::default();
        Self { inner, call, method, framing, held: 0, timer, failed: false, intake: None }
    }

    /// Counts its bytes for its connection too.
    pub(super) fn reporting_to(self, intake: Option<Arc<Intake>>) -> Self {
        Self { intake, ..self }
    }

    /// Whether all bytes so far belong to complete messages.
    pub(super) fn is_between_messages(&self) -> bool {
        self.framing.unfinished() == 0
    }

    fn limit(&self) -> usize {
        if self.call.holder().is_stranger() {
            self.method.stranger_limit
        } else {
            self.method.limit
        }
    }

    /// When a stream asks for more, its complete messages have been processed. A call with a single
    /// message is in process until its response ends.
    fn release(&mut self) -> Result<(), Status> {
        if self.method.requests == Requests::One {
            return Ok(());
        }
        self.held = self.framing.unfinished();
        self.call.receive(self.held)
    }

    fn take(&mut self, data: &Bytes) -> Result<(), Status> {
        let (begun, limit) = (self.framing.begun(), self.limit());
        self.framing.feed(data, limit).map_err(|long| {
            let length = long.length;
            self.call.budget().refusals.count(reason::MESSAGE_SIZE, &self.call.holder());
            Status::resource_exhausted(format!(
                "a message of {length} bytes is larger than this call takes ({limit} bytes)"
            ))
        })?;
        if self.method.requests == Requests::One && self.framing.begun() > 1 {
            return Err(Status::invalid_argument("the call takes one message"));
        }
        // A call with one message must end after it; a stream may pause between messages.
        let awaits_end = self.method.requests == Requests::One;
        if self.framing.begun() > begun && (awaits_end || self.framing.unfinished() > 0) {
            let limit = self.call.budget().options.message;
            self.timer = Some((Box::pin(sleep(limit)), Awaited::End));
        } else if self.framing.begun() > 0 && self.framing.unfinished() == 0 && !awaits_end {
            self.timer = None;
        }
        if let Some(intake) = &self.intake {
            intake.count(self.call.holder(), data.len());
        }
        self.held += data.len();
        self.call.receive(self.held)
    }

    /// The second deadline of an early stream, if its caller has a share left.
    fn extend(&self) -> Option<(Pin<Box<Sleep>>, Awaited)> {
        let budget = self.call.budget();
        let total = budget.options.early_stream.filter(|_| self.method.is_opened_early())?;
        let share = budget.early_streams.take(&self.call.holder(), 1).ok()?;
        let rest = total.saturating_sub(budget.options.first_message);
        Some((Box::pin(sleep(rest)), Awaited::EarlyStream { _share: share }))
    }

    /// Counts and logs the missed deadline. A client that sends on the closed stream sees only
    /// `EOF`, so the log must name the cause.
    fn late(&self, awaited: &Awaited) -> Status {
        let budget = self.call.budget();
        let caller = self.call.holder();
        let method = self.method.path;
        let limit = match awaited {
            Awaited::FirstMessage => budget.options.first_message,
            Awaited::EarlyStream { .. } => budget.options.early_stream.unwrap_or_default(),
            Awaited::End => budget.options.message,
        };
        let seconds = limit.as_secs_f64();
        if matches!(awaited, Awaited::End) {
            budget.refusals.count(reason::MESSAGE, &caller);
            crate::sampled!(
                warn,
                "message timeout",
                method,
                ?caller,
                seconds,
                "closed a call whose message did not end in time (limits.messageTimeout)"
            );
            return Status::deadline_exceeded(format!("a message did not end within {seconds} s"));
        }
        budget.refusals.count(reason::FIRST_MESSAGE, &caller);
        crate::sampled!(
            warn,
            "first message timeout",
            method,
            ?caller,
            seconds,
            "closed a call that sent no message in time (limits.firstMessageTimeout)"
        );
        Status::deadline_exceeded(format!("no message came within {seconds} s"))
    }

    /// Ready with the error that ends the call, once its last deadline has passed.
    fn poll_deadline(&mut self, cx: &mut Context<'_>) -> Poll<Status> {
        loop {
            let Some((timer, _)) = &mut self.timer else { return Poll::Pending };
            ready!(timer.as_mut().poll(cx));
            let Some((_, awaited)) = self.timer.take() else { return Poll::Pending };
            if matches!(awaited, Awaited::FirstMessage) {
                self.timer = self.extend();
            }
            if self.timer.is_none() {
                return Poll::Ready(self.late(&awaited));
            }
        }
    }

    fn poll_data(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        self.release()?;
        match Pin::new(&mut self.inner).poll_frame(cx) {
            Poll::Ready(Some(Ok(frame))) => {
                if let Some(data) = frame.data_ref() {
                    self.take(data)?;
                }
                Poll::Ready(Some(Ok(frame)))
            }
            Poll::Ready(ended) => Poll::Ready(ended),
            Poll::Pending => self.poll_deadline(cx).map(|status| Some(Err(status))),
        }
    }
}

impl Body for CountedBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if self.failed {
            return Poll::Ready(None);
        }
        let polled = self.poll_data(cx);
        self.failed = matches!(polled, Poll::Ready(Some(Err(_))));
        polled
    }

    /// Never before the body was polled, as a call without a body has no message either.
    fn is_end_stream(&self) -> bool {
        self.failed || self.inner.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.inner.size_hint()
    }
}

/// Bytes of a response that wait for a share of the sent bytes.
#[derive(Debug)]
struct Waiting {
    data: Bytes,
    /// Meanwhile they count as bytes in processing.
    share: Option<Share<Holder>>,
}

pin_project_lite::pin_project! {
    /// A response's body, which keeps the call open until it ends.
    #[derive(Debug, Default)]
    pub struct HeldBody<B> {
        #[pin]
        inner: B,
        call: Option<Call>,
        waiting: Option<Waiting>,
        // A link is never refused: its one frame waits without a share.
        is_link: bool,
    }
}

impl<B> HeldBody<B> {
    pub(super) fn new(inner: B, call: Call) -> Self {
        Self { inner, call: Some(call), waiting: None, is_link: false }
    }

    pub(super) fn of_link(inner: B, call: Call) -> Self {
        Self { inner, call: Some(call), waiting: None, is_link: true }
    }
}

impl<B: Body<Data = Bytes>> Body for HeldBody<B> {
    type Data = Bytes;
    type Error = B::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, B::Error>>> {
        let mut this = self.project();
        let Some(call) = this.call else { return this.inner.poll_frame(cx) };
        let mut waiting = match this.waiting.take() {
            Some(waiting) => waiting,
            None => match this.inner.as_mut().poll_frame(cx) {
                Poll::Ready(Some(Ok(frame))) => match frame.into_data() {
                    Ok(data) => Waiting { data, share: None },
                    Err(trailers) => return Poll::Ready(Some(Ok(trailers))),
                },
                Poll::Ready(ended) => return Poll::Ready(ended),
                Poll::Pending => {
                    let Some(encoded) = call.0.encoded.lock().take() else { return Poll::Pending };
                    return Poll::Ready(Some(Ok(Frame::data(encoded))));
                }
            },
        };
        let holder = call.holder();
        let bytes = waiting.data.len();
        if let Poll::Ready(share) = call.budget().sent.of(&holder).poll_take(&holder, bytes, cx) {
            return Poll::Ready(Some(Ok(Frame::data(counted(waiting.data, share)))));
        }
        if waiting.share.is_none() && bytes > ALLOWANCE && !*this.is_link {
            match call.reserve(call.budget().received_units(&holder, bytes)) {
                Ok(share) => waiting.share = Some(share),
                Err(exhausted) => {
                    let refusal = call.0.budget.refuse(reason::SENT, &holder, exhausted);
                    let mut trailers = http::HeaderMap::new();
                    // Its text is plain, and so a valid header.
                    let _ = refusal.add_header(&mut trailers);
                    return Poll::Ready(Some(Ok(Frame::trailers(trailers))));
                }
            }
        }
        *this.waiting = Some(waiting);
        Poll::Pending
    }

    fn is_end_stream(&self) -> bool {
        self.waiting.is_none() && self.inner.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::default()
    }
}
