//! Which failures of a registry pass, and how long to wait for that.

use std::time::{Duration, SystemTime};

use backon::{ExponentialBuilder, Retryable};
use reqwest::header::RETRY_AFTER;
use reqwest::{Response, StatusCode};

use crate::remote::{Failure, at_most};

/// Pauses of 16 seconds in all, or up to twice that.
const BACKOFF: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_millis(250))
    .with_max_times(6)
    .with_jitter();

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
pub(crate) async fn retrying<T, F>(operation: impl FnMut() -> F) -> Result<T, Failure>
where
    F: Future<Output = Result<T, Failure>>,
{
    let pause = |failure: &Failure, planned: Option<Duration>| {
        let asked = failure.downcast_ref::<Refusal>().and_then(|refusal| refusal.retry_after);
        planned.map(|planned| asked.unwrap_or(planned))
    };
    operation.retry(BACKOFF).when(can_retry).adjust(pause).await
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
}
