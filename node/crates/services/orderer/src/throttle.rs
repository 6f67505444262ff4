//! Limits the rate of clients' envelopes, in equal shares for the organizations that send, and within
//! each for its identities: an organization makes as many as it likes. It reads no clock.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use bytes::Bytes;
use parking_lot::Mutex;
use weft_rpc::budget::Holder;

/// A sender may use this much of its share at once.
const BURST: Duration = Duration::from_secs(1);
/// A sender keeps its share for this long after its last envelope.
const IDLE: Duration = Duration::from_secs(5);

/// The senders of one orderer.
#[derive(Debug)]
pub(crate) struct Throttle {
    /// Envelopes a second; 0 for no limit.
    rate: u32,
    senders: Mutex<Senders>,
}

#[derive(Debug, Default)]
struct Senders {
    /// The time up to which each has used its share.
    used_until: HashMap<Holder, HashMap<Bytes, Instant>>,
    swept: Option<Instant>,
}

impl Throttle {
    pub(crate) fn new(rate: u32) -> Self {
        Self { rate, senders: Mutex::default() }
    }

    /// Counts an envelope of a sender, and returns how long it has to wait.
    pub(crate) fn delay(&self, organization: &Holder, sender: &[u8], now: Instant) -> Duration {
        if self.rate == 0 {
            return Duration::ZERO;
        }
        let mut senders = self.senders.lock();
        if senders.swept.is_none_or(|swept| now >= swept + BURST) {
            senders.used_until.retain(|_, identities| {
                identities.retain(|_, until| *until + IDLE > now);
                !identities.is_empty()
            });
            senders.swept = Some(now);
        }
        let mut identities = senders.used_until.remove(organization).unwrap_or_default();
        let earlier = identities.remove_entry(sender);
        // A copy, because the sender's bytes would keep its whole envelope.
        let (sender, until) = earlier.unwrap_or_else(|| (Bytes::copy_from_slice(sender), now));
        let shares = (senders.used_until.len() as u64 + 1) * (identities.len() as u64 + 1);
        let until = until.max(now) + Duration::from_secs(shares) / self.rate;
        identities.insert(sender, until);
        senders.used_until.insert(organization.clone(), identities);
        until.saturating_duration_since(now + BURST)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn senders_share_the_rate_until_one_is_idle() {
        let throttle = Throttle::new(100);
        let start = Instant::now();
        let own = Holder::Signer("OwnMSP".into());
        let last_of = |count, sender: &[u8], now| {
            (0..count).map(|_| throttle.delay(&own, sender, now)).last()
        };
        assert_eq!(last_of(100, b"a", start), Some(Duration::ZERO));
        assert_eq!(last_of(100, b"a", start), Some(Duration::from_secs(1)));
        assert_eq!(last_of(50, b"b", start), Some(Duration::ZERO));
        assert_eq!(last_of(50, b"b", start), Some(Duration::from_secs(1)));
        assert_eq!(last_of(100, b"b", start + 2 * IDLE), Some(Duration::ZERO));
        assert_eq!(Throttle::new(0).delay(&own, b"a", start), Duration::ZERO);
    }

    #[test]
    fn many_identities_take_nothing_from_another_organization() {
        let throttle = Throttle::new(100);
        let now = Instant::now();
        let delay = |msp_id: &str, number: u32| {
            throttle.delay(&Holder::Signer(msp_id.into()), &number.to_be_bytes(), now)
        };
        assert!((0..1000).map(|number| delay("FloodMSP", number)).max() > Some(BURST));
        assert!((0..50).all(|_| delay("OtherMSP", 0).is_zero()));
    }
}
