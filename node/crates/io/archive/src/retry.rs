//! Which failures of a registry pass, and how long to wait for that.

use std::time::{Duration, SystemTime};

use reqwest::header::RETRY_AFTER;
use reqwest::{Response, StatusCode};
use weft_base::Backoff;

use crate::remote::{Failure, at_most};

/// Pauses of 16 seconds in all, or up to twice that with jitter.
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(250), Duration::from_secs(8));
const RETRIES: u32 = 6;

/// The longest pause that a server can ask for.
const LONGEST_PAUSE: Duration = Duration::from_secs(120);

/// Characters of a server's answer that an error quotes.
const QUOTED: usize = 300;

/// An answer that is no success.
#[derive(Debug, thiserror::Error)]
#[error("{host} answers {status}: {text}")]
struct Refusal {
    host: String,
    status: StatusCode,
    text: String,
    retry_after: Option<Duration>,
}

/// Runs an operation, and again from its start after a failure that may pass.
pub(crate) async fn retrying<T, F>(mut operation: impl FnMut() -> F) -> Result<T, Failure>
where
    F: Future<Output = Result<T, Failure>>,
{
    for earlier_failures in 0..RETRIES {
        let asked = match operation().await {
            Err(failure) if can_retry(&failure) => {
                failure.downcast_ref::<Refusal>().and_then(|refusal| refusal.retry_after)
            }
            outcome => return outcome,
        };
        let pause = asked.unwrap_or_else(|| with_jitter(BACKOFF.delay(earlier_failures)));
        tokio::time::sleep(pause).await;
    }
    operation().await
}

/// Up to twice the pause, so that requests that failed together are not retried together.
fn with_jitter(pause: Duration) -> Duration {
    let [share] = weft_crypto::random_bytes().unwrap_or([0]);
    pause + pause * u32::from(share) / 256
}

fn can_retry(failure: &Failure) -> bool {
    match failure.downcast_ref::<Refusal>() {
        Some(refusal) => matches!(refusal.status.as_u16(), 408 | 429 | 500 | 502..=504),
        None => failure
            .downcast_ref::<reqwest::Error>()
            .is_some_and(|error| !error.is_builder() && !error.is_redirect()),
    }
}

/// The answer if it is a success. Otherwise an error that quotes it, but not its URL, which may be signed.
pub(crate) async fn success(answer: Response) -> Result<Response, Failure> {
    let status = answer.status();
    if status.is_success() {
        return Ok(answer);
    }
    let host = answer.url().host_str().unwrap_or_default().to_owned();
    let header = answer.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok());
    let retry_after = header.and_then(|value| pause_of(value, SystemTime::now()));
    let body = at_most(answer.bytes_stream(), QUOTED as u64).await.unwrap_or_default();
    let text = String::from_utf8_lossy(&body).replace(char::is_control, " ");
    let text = text.trim().chars().take(QUOTED).collect();
    Err(Refusal { host, status, text, retry_after }.into())
}

/// `Retry-After` has seconds or a date (RFC 9110, 10.2.3).
fn pause_of(header: &str, now: SystemTime) -> Option<Duration> {
    let pause = match header.parse() {
        Ok(seconds) => Duration::from_secs(seconds),
        Err(_) => httpdate::parse_http_date(header).ok()?.duration_since(now).ok()?,
    };
    Some(pause.min(LONGEST_PAUSE))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_asks_for_a_pause_in_seconds_or_by_a_date() {
        let now = SystemTime::UNIX_EPOCH + Duration::from_secs(10);
        for (header, seconds) in [
            ("7", Some(7)),
            ("86400", Some(120)),
            ("Thu, 01 Jan 1970 00:00:40 GMT", Some(30)),
            ("Thu, 01 Jan 1970 00:00:05 GMT", None),
            ("-1", None),
        ] {
            assert_eq!(pause_of(header, now), seconds.map(Duration::from_secs), "{header}");
        }
    }

    /// The attempts and the time until a server that always answers `status` is given up.
    async fn give_up(status: StatusCode, retry_after: Option<Duration>) -> (u32, Duration) {
        let started = tokio::time::Instant::now();
        let mut attempts = 0;
        let outcome = retrying(|| {
            attempts += 1;
            let refusal = Refusal { host: String::new(), status, text: String::new(), retry_after };
            std::future::ready(Err::<(), Failure>(refusal.into()))
        });
        assert!(outcome.await.is_err());
        (attempts, started.elapsed())
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_transient_failure_is_retried_and_only_six_times() {
        assert_eq!(give_up(StatusCode::FORBIDDEN, None).await, (1, Duration::ZERO));
        let (attempts, waited) = give_up(StatusCode::BAD_GATEWAY, None).await;
        assert_eq!(attempts, 7);
        assert!((15_750..=31_500).contains(&waited.as_millis()), "{waited:?}");
        let asked = Some(Duration::from_secs(10));
        let (attempts, waited) = give_up(StatusCode::TOO_MANY_REQUESTS, asked).await;
        assert_eq!((attempts, waited.as_secs()), (7, 60));
    }
}
