use std::sync::atomic::{AtomicUsize, Ordering};

use http_body_util::BodyExt as _;
use tonic::codec::{Codec as _, EncodeBody};
use weft_protos::codec::BoundedCodec;
use weft_protos::common::Envelope;
use weft_settings::Limits;

use super::*;
use crate::budget::body::HeldBody;
use crate::budget::{Budget, Holder, Refusals};

const MIB: usize = 1 << 20;
const SEND_BYTES: usize = 8 * MIB;

type Body = Pin<Box<dyn http_body::Body<Data = Bytes, Error = Status> + Send>>;

fn budget() -> Budget {
    let limits = Limits { send_bytes: SEND_BYTES, ..Limits::default() };
    Budget::new((&limits).into(), Refusals::default())
}

/// A message's bytes, which count in `alive` for as long as it exists.
struct Content(Vec<u8>, Arc<AtomicUsize>);

impl AsRef<[u8]> for Content {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl Drop for Content {
    fn drop(&mut self) {
        self.1.fetch_sub(self.0.len(), Ordering::SeqCst);
    }
}

fn message(fill: u8, alive: &Arc<AtomicUsize>) -> Envelope {
    alive.fetch_add(MIB, Ordering::SeqCst);
    let payload = Bytes::from_owner(Content(vec![fill; MIB], Arc::clone(alive)));
    Envelope { payload, ..Envelope::default() }
}

/// The body of a call that sends the messages 1, 2 and 3. Made again, a message has `change` added.
fn stream(budget: &Budget, alive: &Arc<AtomicUsize>, change: u8) -> Body {
    let call = budget.enter(Holder::Organization("Org1MSP".into())).unwrap();
    let (responder, responses) = Responder::new(Some(call.clone()), 8);
    let alive = Arc::clone(alive);
    tokio::spawn(async move {
        for fill in 1..=3 {
            responder.ready().await;
            let again = || async { Some(message(fill + change, &alive)) };
            responder.send(message(fill, &alive), again).await?;
        }
        Ok::<(), Gone>(())
    });
    let encoder = BoundedCodec::<Envelope, Envelope>::default().encoder();
    let body = EncodeBody::new_server(encoder, responses, None, Default::default(), None);
    Box::pin(HeldBody::new(body, call))
}

/// Takes the first bytes as a transport does, and keeps them as one does whose reader has paused.
async fn pause(body: &mut Body) -> Bytes {
    body.frame().await.unwrap().unwrap().into_data().unwrap()
}

/// The bytes of the whole call, and its gRPC status.
async fn resume(first: Bytes, mut body: Body) -> (Vec<u8>, String) {
    let mut all = first.to_vec();
    drop(first);
    loop {
        match body.frame().await.unwrap().unwrap().into_data() {
            Ok(data) => all.extend_from_slice(&data),
            Err(end) => {
                let status = end.trailers_ref().unwrap()["grpc-status"].to_str().unwrap();
                return (all, status.to_owned());
            }
        }
    }
}

fn expected() -> Vec<u8> {
    (1..=3).flat_map(|fill| framed(message(fill, &Arc::default()))).collect()
}

#[tokio::test(start_paused = true)]
async fn paused_readers_hold_little_delay_nobody_for_good_and_lose_nothing() {
    let budget = budget();
    let alive = Arc::default();
    let mut paused = Vec::new();
    for _ in 0..40 {
        let mut body = stream(&budget, &alive, 0);
        paused.push((pause(&mut body).await, body));
    }
    tokio::time::sleep(Duration::from_secs(10)).await;
    assert_eq!(alive.load(Ordering::SeqCst), 0, "no message waits outside the budget");
    let with_transports: usize = paused.iter().map(|(first, _)| first.len()).sum();
    assert!(with_transports < SEND_BYTES / 4, "{with_transports}");

    let mut eager = stream(&budget, &alive, 0);
    let first = pause(&mut eager).await;
    assert!(resume(first, eager).await == (expected(), "0".to_owned()));
    for (first, body) in paused {
        assert!(resume(first, body).await == (expected(), "0".to_owned()));
    }
    assert_eq!(budget.0.sent.organizations.free(), SEND_BYTES);
}

#[tokio::test(start_paused = true)]
async fn a_message_that_has_changed_is_not_continued() {
    let budget = budget();
    let alive = Arc::default();
    let mut changing = stream(&budget, &alive, 10);
    let first = pause(&mut changing).await;
    let mut others = Vec::new();
    for _ in 0..10 {
        let mut body = stream(&budget, &alive, 0);
        others.push((pause(&mut body).await, body));
    }
    let (received, status) = resume(first, changing).await;
    assert_eq!((received.len(), status.as_str()), (PIECE_BYTES, "14"));
}
