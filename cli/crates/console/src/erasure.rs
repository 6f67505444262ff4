//! Has the index erase purged values from its files.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use weft_base::report;
use weft_index::{Index, Location};

use crate::app::App;
use crate::channel::Channel;
use crate::error::ConsoleError;

/// The gauge of each channel: no file of the index has a value that an earlier block has purged.
pub const ERASED_METRIC: &str = "weft_console_erased_below";

const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The shortest pauses after a rewrite, and after a failed one.
const PAUSE: Duration = Duration::from_secs(600);
const RETRY_PAUSE: Duration = Duration::from_secs(30);
/// A rewrite holds up the index. The pause is also this many times as long, so that a member's purges
/// cannot keep a large index busy.
const PAUSE_PER_REWRITE: u32 = 20;

pub(crate) async fn run(app: Arc<App>, channel: Arc<Channel>) {
    loop {
        let began = Instant::now();
        let least = match app.index.erase_purged(channel.id.as_str()).await {
            Ok(false) if app.settings.collections.is_empty() => RETRY_PAUSE,
            Ok(false) => POLL_INTERVAL,
            Ok(true) => PAUSE,
            Err(error) => {
                tracing::warn!(channel = %channel.id, error = report(&error), "failed to erase purged values");
                RETRY_PAUSE
            }
        };
        tokio::time::sleep(least.max(began.elapsed() * PAUSE_PER_REWRITE)).await;
    }
}

/// [`ERASED_METRIC`] of the channels of which an SQLite file stores collections. A console may have
/// the file open.
///
/// # Errors
/// When the file cannot be opened as an index.
pub async fn erased_in_file(path: PathBuf) -> Result<BTreeMap<String, u64>, ConsoleError> {
    let read = async {
        let index = Index::open(Location::Sqlite(path)).await?;
        let mut heights = BTreeMap::new();
        for channel in index.channels().await? {
            let height = index.read(&channel, |reader| reader.erased_below()).await?;
            heights.extend(height.map(|height| (channel, height)));
        }
        index.close().await;
        Ok::<_, weft_index::IndexError>(heights)
    };
    read.await.map_err(ConsoleError::step("read the console's index"))
}
