//! The queues between the orderer and a channel's actor.

use bytes::Bytes;
use prost::Message as _;
use tokio::sync::{mpsc, oneshot};
use weft_base::shares::{FACTOR, Share, Shares};
use weft_engine::NodeId;
use weft_ordering::chain::Command;
use weft_ordering::outcome::Outcome;
use weft_protos::common::{Envelope, Status};
use weft_rpc::budget::{Holder, counted};
use weft_settings::OrdererLimits;
use weft_types::ChannelId;

use crate::answer::Pending;
use crate::budgets::{Room, Speaker};

/// Bytes of other consenters' messages that may wait for the actor; more are dropped, as by a network.
/// Each consenter has a fair share, so that none can silence the others.
const MESSAGE_BYTES: usize = 256 << 20;
/// A message counts at least and at most as many bytes: the first bounds their number, the second lets
/// every message pass an empty queue.
const MESSAGE_SIZE: (usize, usize) = (16 << 10, 32 << 20);
/// Config envelopes that may wait. They have places of their own, which no transactions fill.
const CONFIGS: usize = 256;
/// A config envelope that may overtake does so if more than this many envelopes wait.
const BACKLOG: usize = 64;
/// Other requests to the actor that may wait.
const CONTROLS: usize = 64;
/// The refusal of an envelope that finds no room.
pub const NO_ROOM: &str = "too many bytes wait to be ordered";

/// What an envelope is to the queue.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Transaction,
    Config,
    /// A config envelope for a leader that may lie. Its time counts only once the core has it, and that
    /// leader could fill the queue and work it off slowly. So it overtakes a backlog.
    UrgentConfig,
}

/// An envelope for the actor.
pub(super) struct Queued {
    /// The encoded envelope, which counts in the budgets for as long as it exists.
    pub envelope: Bytes,
    /// Whether it is a CONFIG envelope.
    pub config: bool,
    /// The sequence of the configuration that it was validated against.
    pub sequence: u64,
    /// The receiver of the outcome, for config envelopes.
    pub reply: Option<oneshot::Sender<Outcome>>,
    _place: Share<Holder>,
}

/// A large message's share of the budget of all channels.
type MessageRoom = Share<(ChannelId, Speaker)>;

/// A message of another consenter. It counts only while it waits: an engine may keep its bytes until the
/// next large message arrives, which would then find no room.
pub(super) struct Received {
    pub from: NodeId,
    pub message: Bytes,
    _share: Share<Speaker>,
    _room: Option<MessageRoom>,
}

/// The receiving ends of the queues.
pub(super) struct Inbox {
    pub submits: mpsc::Receiver<Queued>,
    /// Config envelopes that overtake.
    pub urgent: mpsc::Receiver<Queued>,
    pub messages: mpsc::Receiver<Received>,
    pub unreachable: mpsc::Receiver<NodeId>,
    /// The pauses between blocks that gateways wish for, milliseconds.
    pub reports: mpsc::Receiver<u64>,
    /// The administrator's commands, each with the receiver of its outcome.
    pub commands: mpsc::Receiver<(Command, oneshot::Sender<Outcome>)>,
    /// Requests to stop, each with the sender to notify.
    pub stops: mpsc::Receiver<oneshot::Sender<()>>,
}

/// The sending ends of the queues.
pub(super) struct Queue {
    submits: mpsc::Sender<Queued>,
    urgent: mpsc::Sender<Queued>,
    transactions: Lane,
    configs: Lane,
    messages: mpsc::Sender<Received>,
    message_shares: Shares<Speaker>,
    reports: mpsc::Sender<u64>,
    commands: mpsc::Sender<(Command, oneshot::Sender<Outcome>)>,
    stops: mpsc::Sender<oneshot::Sender<()>>,
}

/// The number and the bytes of one kind of envelopes, by organization.
struct Lane {
    places: Shares<Holder>,
    bytes: Shares<Holder>,
}

impl Lane {
    /// One organization alone gets the whole of each limit.
    fn new(places: usize, bytes: usize) -> Self {
        let pool = |limit: usize| {
            Shares::new(limit.saturating_add(limit.div_ceil(FACTOR))).grouped(Holder::group)
        };
        Self { places: pool(places), bytes: pool(bytes) }
    }
}

impl Queue {
    /// The queues of a channel, and the sender of nodes that the links cannot reach.
    pub fn new(limits: &OrdererLimits) -> (Self, Inbox, mpsc::Sender<NodeId>) {
        let transactions = Lane::new(limits.queue_length.max(1), limits.queue_bytes);
        let configs = Lane::new(CONFIGS, limits.queue_bytes);
        let places = transactions.places.total() + configs.places.total();
        let (submits, submits_out) = mpsc::channel(places);
        let (urgent, urgent_out) = mpsc::channel(configs.places.total());
        let (messages, messages_out) = mpsc::channel(MESSAGE_BYTES / MESSAGE_SIZE.0);
        let (stops, stops_out) = mpsc::channel(CONTROLS);
        let (commands, commands_out) = mpsc::channel(1);
        let (reports, reports_out) = mpsc::channel(CONTROLS);
        let (unreachable, unreachable_out) = mpsc::channel(CONTROLS);
        let inbox = Inbox {
            submits: submits_out,
            urgent: urgent_out,
            messages: messages_out,
            unreachable: unreachable_out,
            reports: reports_out,
            commands: commands_out,
            stops: stops_out,
        };
        let message_shares = Shares::new(MESSAGE_BYTES).grouped(Speaker::group);
        (
            Self {
                submits,
                urgent,
                transactions,
                configs,
                messages,
                message_shares,
                reports,
                commands,
                stops,
            },
            inbox,
            unreachable,
        )
    }

    /// Queues a message of another consenter; `false` if its share of the queue is used up.
    pub fn message(&self, from: &Speaker, message: Bytes, room: Option<MessageRoom>) -> bool {
        let (least, most) = MESSAGE_SIZE;
        let share = self.message_shares.try_take(from, message.len().clamp(least, most));
        share.is_ok_and(|share| {
            let received = Received { from: from.node, message, _share: share, _room: room };
            self.messages.try_send(received).is_ok()
        })
    }

    /// Queues a gateway's wish for the pause between blocks. Gateways repeat it, so it may be dropped.
    pub fn report(&self, pause_ms: u64) {
        let _ = self.reports.try_send(pause_ms);
    }

    /// Passes a command to the actor; ends when it is stored or refused.
    pub async fn command(&self, command: Command) -> Outcome {
        let (reply, outcome) = oneshot::channel();
        let _ = self.commands.send((command, reply)).await;
        outcome.await.unwrap_or_else(|_| unavailable("the channel has stopped"))
    }

    /// Asks the actor to stop; ends when it has stopped.
    pub async fn stop(&self) {
        let (done, stopped) = oneshot::channel();
        if self.stops.send(done).await.is_ok() {
            let _ = stopped.await;
        }
    }

    /// Queues a validated envelope for the leader's core. The outcome of a configuration is known
    /// later, if its sender `waits` for it. Otherwise it is accepted now, and goes to the next leader
    /// if this one cannot order it.
    pub fn submit(
        &self,
        envelope: &Envelope,
        room: Room,
        kind: Kind,
        sequence: u64,
        waits: bool,
    ) -> Pending<Outcome> {
        let config = kind != Kind::Transaction;
        let envelope: Bytes = envelope.encode_to_vec().into();
        let lane = if config { &self.configs } else { &self.transactions };
        let Ok(share) = lane.bytes.try_take(&room.sender, envelope.len()) else {
            return Pending::Ready(unavailable(NO_ROOM));
        };
        let is_full = || Pending::Ready(unavailable("too many envelopes wait to be ordered"));
        let Ok(place) = lane.places.try_take(&room.sender, 1) else { return is_full() };
        let (reply, replied) = match config && waits {
            true => Some(oneshot::channel()).unzip(),
            false => (None, None),
        };
        let envelope = counted(envelope, (share, room));
        let queued = Queued { envelope, config, sequence, reply, _place: place };
        let waiting = self.submits.max_capacity() - self.submits.capacity();
        let overtakes = kind == Kind::UrgentConfig && waiting > BACKLOG;
        let queue = if overtakes { &self.urgent } else { &self.submits };
        if queue.try_send(queued).is_err() {
            return is_full();
        }
        match replied {
            None => Pending::Ready((Status::Success, String::new())),
            Some(replied) => Pending::Later(Box::pin(async move {
                replied.await.unwrap_or_else(|_| unavailable("leadership was lost"))
            })),
        }
    }
}

/// SERVICE_UNAVAILABLE with this reason.
pub(super) fn unavailable(reason: &str) -> Outcome {
    (Status::ServiceUnavailable, reason.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::budgets::Submitter;

    fn envelope(size: usize) -> Envelope {
        Envelope { payload: vec![1; size].into(), signature: Bytes::from_static(b"s") }
    }

    fn room() -> Room {
        room_of("Org1MSP")
    }

    fn room_of(msp_id: &str) -> Room {
        let sender = Holder::Organization(msp_id.into());
        let submitter = Submitter {
            channel: ChannelId::new("supply").unwrap(),
            sender: sender.clone(),
            is_forwarded: false,
            is_of_consortium: true,
        };
        Room { sender, _share: Shares::new(100).try_take(&submitter, 1).unwrap() }
    }

    fn speaker(node: NodeId) -> Speaker {
        Speaker { node, owner: None }
    }

    async fn status(outcome: Pending<Outcome>) -> Status {
        outcome.get().await.0
    }

    #[tokio::test]
    async fn the_queue_has_limits_for_envelopes_and_bytes() {
        let limits = OrdererLimits { queue_length: 2, queue_bytes: 4096, ..Default::default() };
        let (queue, mut inbox, _) = Queue::new(&limits);
        assert_eq!(
            status(queue.submit(&envelope(10_000), room(), Kind::Transaction, 1, true)).await,
            Status::ServiceUnavailable
        );
        for _ in 0..2 {
            assert_eq!(
                status(queue.submit(&envelope(10), room(), Kind::Transaction, 1, true)).await,
                Status::Success
            );
        }
        assert_eq!(
            status(queue.submit(&envelope(10), room(), Kind::Transaction, 1, true)).await,
            Status::ServiceUnavailable
        );
        // A processed envelope returns its share of both.
        drop(inbox.submits.recv().await);
        assert_eq!(
            status(queue.submit(&envelope(10), room(), Kind::Transaction, 1, true)).await,
            Status::Success
        );
    }

    #[tokio::test]
    async fn an_organization_that_floods_the_queue_shuts_out_no_other() {
        let limits = OrdererLimits { queue_length: 20, queue_bytes: 20_000, ..Default::default() };
        for size in [10, 2000] {
            let (queue, _inbox, _) = Queue::new(&limits);
            let send = |msp_id| {
                status(queue.submit(&envelope(size), room_of(msp_id), Kind::Transaction, 1, true))
            };
            while send("FloodMSP").await == Status::Success {}
            assert_eq!(send("OtherMSP").await, Status::Success, "{size} bytes");
            while send("OtherMSP").await == Status::Success {}
            let revocation =
                queue.submit(&envelope(size), room_of("OtherMSP"), Kind::Config, 1, false);
            assert_eq!(status(revocation).await, Status::Success, "{size} bytes");
        }
    }

    #[test]
    fn an_urgent_config_overtakes_only_a_backlog() {
        let (queue, inbox, _) = Queue::new(&OrdererLimits::default());
        let send = |kind| drop(queue.submit(&envelope(10), room(), kind, 1, false));
        send(Kind::Transaction);
        send(Kind::UrgentConfig);
        (0..BACKLOG).for_each(|_| send(Kind::Transaction));
        send(Kind::Config);
        assert!(inbox.urgent.is_empty());
        send(Kind::UrgentConfig);
        assert_eq!(inbox.urgent.len(), 1);
    }

    #[test]
    fn a_consenter_that_floods_the_queue_silences_no_other() {
        let (queue, mut inbox, _) = Queue::new(&OrdererLimits::default());
        let floods =
            |from| (0..).take_while(|_| queue.message(&speaker(from), Bytes::new(), None)).count();
        let most = MESSAGE_BYTES / MESSAGE_SIZE.0;
        assert_eq!(floods(1), most * 4 / 5);
        for other in 2..10 {
            assert!(queue.message(&speaker(other), vec![0; 100].into(), None), "consenter {other}");
        }
        while inbox.messages.try_recv().is_ok() {}
        assert_eq!(floods(3), most * 4 / 5);
    }

    #[test]
    fn a_company_with_many_consenters_silences_no_other() {
        let (queue, _inbox, _) = Queue::new(&OrdererLimits::default());
        let owner = Some(Holder::Organization("FloodMSP".into()));
        for node in 1..10 {
            while queue.message(&Speaker { node, owner: owner.clone() }, Bytes::new(), None) {}
        }
        assert!(queue.message(&speaker(10), vec![0; 1 << 20].into(), None));
    }

    #[test]
    fn a_message_that_an_engine_keeps_leaves_room_for_the_next() {
        let (queue, mut inbox, _) = Queue::new(&OrdererLimits::default());
        let budget = Shares::new(100);
        let sender = (ChannelId::new("supply").unwrap(), speaker(1));
        let room = budget.try_take(&sender, 50).unwrap();
        assert!(queue.message(&speaker(1), Bytes::from_static(b"proposal"), Some(room)));
        assert_eq!(budget.used(), 50);
        let kept = inbox.messages.try_recv().unwrap().message;
        assert_eq!((kept.len(), budget.used()), (8, 0));
    }

    #[tokio::test]
    async fn a_config_envelope_waits_for_its_outcome() {
        let (queue, mut inbox, _) = Queue::new(&OrdererLimits::default());
        let outcome = queue.submit(&envelope(10), room(), Kind::Config, 7, true);
        let queued = inbox.submits.recv().await.unwrap();
        assert_eq!((queued.config, queued.sequence), (true, 7));
        queued.reply.unwrap().send((Status::Forbidden, String::new())).unwrap();
        assert_eq!(status(outcome).await, Status::Forbidden);
        // Without an answer, leadership was lost.
        let outcome = queue.submit(&envelope(10), room(), Kind::Config, 7, true);
        drop(inbox.submits.recv().await);
        assert_eq!(status(outcome).await, Status::ServiceUnavailable);
    }

    #[tokio::test]
    async fn a_stop_waits_for_the_actor() {
        let (queue, mut inbox, _) = Queue::new(&OrdererLimits::default());
        let stopped = tokio::spawn(async move { queue.stop().await });
        let done = inbox.stops.recv().await.unwrap();
        assert!(!stopped.is_finished());
        done.send(()).unwrap();
        stopped.await.unwrap();
    }
}
