//! A server's pings. They show whether a silent client is alive, and how much a busy one sends in a
//! round trip.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use h2::{Ping, PingPong};
use tokio::time::{Instant, sleep, sleep_until};

use crate::budget::Intake;
use crate::window::Window;

/// The pause after a round trip in which the window was large enough.
const MEASURING_PAUSE: Duration = Duration::from_millis(250);
/// A connection that was not busy for this time leaves its window's growth to others.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// When a client counts as dead.
#[derive(Debug, Clone, Copy)]
pub(super) struct Keepalive {
    /// The silence after which it is pinged; zero never.
    pub interval: Duration,
    /// Its time to answer.
    pub timeout: Duration,
}

/// The pings of one connection.
pub(super) struct Pinger {
    pub pings: PingPong,
    pub keepalive: Keepalive,
    pub intake: Arc<Intake>,
    pub window: Window,
    /// The earliest time to measure again.
    pub next_measurement: Instant,
}

impl Pinger {
    /// The window's growth, each time that it may have changed; `None` if the client is dead.
    pub async fn next_growth(&mut self) -> Option<u32> {
        let busy = async {
            sleep_until(self.next_measurement).await;
            self.intake.busy().await;
        };
        tokio::select! {
            () = busy => self.measure().await?,
            () = sleep(IDLE_TIMEOUT), if self.window.growth() > 0 => self.window.reset(),
            () = self.keepalive.silence(&self.intake) => self.ping().await?,
        }
        Some(self.window.growth())
    }

    async fn measure(&mut self) -> Option<()> {
        let began = Instant::now();
        let before = self.intake.reading();
        self.ping().await?;
        let after = self.intake.reading();
        let bytes = usize::try_from(after.bytes - before.bytes).unwrap_or(usize::MAX);
        if !after.member.is_some_and(|member| self.window.follow(member, began.elapsed(), bytes)) {
            self.next_measurement = Instant::now() + MEASURING_PAUSE;
        }
        Some(())
    }

    async fn ping(&mut self) -> Option<()> {
        let overdue = async {
            self.keepalive.silence(&self.intake).await;
            sleep(self.keepalive.timeout).await;
        };
        tokio::select! {
            biased;
            pong = self.pings.ping(Ping::opaque()) => pong.ok().map(|_| self.intake.hear()),
            () = overdue => None,
        }
    }
}

impl Keepalive {
    /// Resolves when the client has been silent for the interval.
    async fn silence(self, intake: &Intake) {
        if self.interval.is_zero() {
            return pending().await;
        }
        loop {
            let rest = self.interval.saturating_sub(intake.reading().heard.elapsed());
            if rest.is_zero() {
                return;
            }
            sleep(rest).await;
        }
    }
}
