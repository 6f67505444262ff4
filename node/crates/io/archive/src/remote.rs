//! What all kinds of destinations share.

use std::pin::pin;

use bytes::Bytes;
use futures::{Stream, TryStreamExt};

/// A name with its password, or the id of an access key with its secret.
pub type Login = (String, String);

/// Bytes of the largest index that is read.
pub(crate) const LARGEST_INDEX: u64 = 64 << 20;

/// A failure of a destination.
pub(crate) type Failure = Box<dyn std::error::Error + Send + Sync>;

/// An answer, up to the first chunk that makes it longer than `most` bytes: a destination is not trusted with
/// the reader's memory. What was cut has the wrong digest.
pub(crate) async fn at_most<E>(
    chunks: impl Stream<Item = Result<Bytes, E>>,
    most: u64,
) -> Result<Bytes, E> {
    let (mut chunks, mut read) = (pin!(chunks), Vec::new());
    while read.len() as u64 <= most
        && let Some(chunk) = chunks.try_next().await?
    {
        read.extend_from_slice(&chunk);
    }
    Ok(read.into())
}
