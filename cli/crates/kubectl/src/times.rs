//! Times relative to now. Pure.

use k8s_openapi::jiff;
use weft_types::Timestamp;

/// Seconds since 1970 of a time in RFC 3339; `None` when it is none.
pub(super) fn parse(time: &str) -> Option<i64> {
    time.parse::<jiff::Timestamp>().ok().map(|time| time.as_second())
}

/// Seconds since 1970.
pub(super) fn seconds(time: Timestamp) -> i64 {
    i64::try_from(time.unix_nanos() / 1_000_000_000).unwrap_or(i64::MAX)
}

/// How long that is, in its largest sensible unit: `90 s`, `5 min`, `7 h`, `41 days`.
pub(super) fn span(seconds: i64) -> String {
    match seconds.max(0) {
        s @ 0..=119 => format!("{s} s"),
        s @ 120..=7_199 => format!("{} min", s / 60),
        s @ 7_200..=172_799 => format!("{} h", s / 3_600),
        s => format!("{} days", s / 86_400),
    }
}

/// When that is, seen from `now`: `in 41 days`, `5 min ago`.
pub(super) fn when(time: i64, now: i64) -> String {
    if time >= now {
        format!("in {}", span(time - now))
    } else {
        format!("{} ago", span(now - time))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_shown_in_words() {
        let now = parse("2025-11-21T12:00:00Z").unwrap();
        assert_eq!(when(parse("2026-01-01T00:00:00Z").unwrap(), now), "in 40 days");
        assert_eq!(when(now - 125, now), "2 min ago");
        assert_eq!(span(3 * 3_600), "3 h");
        assert_eq!(parse("tomorrow"), None);
    }
}
