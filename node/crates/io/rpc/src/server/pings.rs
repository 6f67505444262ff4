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

#[cfg(test)]
mod tests {
    use tokio::io::duplex;
    use weft_base::shares::Shares;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_window_stays_counted_while_its_client_may_fill_it() {
        let (near, far) = duplex(1 << 16);
        let (client, server) =
            tokio::join!(h2::client::handshake(far), h2::server::handshake(near));
        let (_calls, client) = client.unwrap();
        let mut server = server.unwrap();
        let pings = server.ping_pong().unwrap();
        tokio::spawn(client);
        tokio::spawn(async move { server.accept().await.is_some() });
        let budget = Shares::new(64 << 20);
        let mut window = Window::new(&budget, 256 << 10);
        assert!(window.grow_to(&None, 8 << 20));
        let growth = window.growth();
        let keepalive =
            Keepalive { interval: Duration::from_secs(60), timeout: Duration::from_secs(20) };
        let intake = Arc::new(Intake::new());
        let next_measurement = Instant::now();
        let mut pinger = Pinger { pings, keepalive, intake, window, next_measurement };
        assert_eq!(pinger.next_growth().await, Some(growth));
        assert_eq!(budget.used(), growth as usize);
    }
}
