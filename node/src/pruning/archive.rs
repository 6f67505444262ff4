//! The bucket or directory of `storage.archive`, for the ledger's blocking calls.

use std::path::Path;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use anyhow::Context as _;
use bytes::Bytes;
use tokio::runtime::{Builder, Handle};
use tokio::sync::Semaphore;
use weft_archive::{BlockArchive, Bucket, Credentials, Keys, Repository};
use weft_ledger::archive::{Archive, Failure, SegmentStore};

/// A read has one of the permits that all reads of stores share. An archive that hangs leaves the
/// other half to endorsements.
const MAX_READS: usize = weft_blocking::MAX_AT_ONCE / 2;

const READ_TIMEOUT: Duration = Duration::from_secs(30);
const WRITE_TIMEOUT: Duration = Duration::from_secs(120);

struct Destination {
    archive: Arc<BlockArchive>,
    /// Its own, so that a blocked caller never waits for a task of its own thread.
    runtime: Handle,
    reads: Semaphore,
}

/// No server is asked yet: a node starts and commits while its archive is down.
pub fn open(settings: &weft_settings::Archive) -> anyhow::Result<Arc<Archive>> {
    let keys = read(&settings.key_file)?.as_deref().map(Keys::parse).transpose()?;
    let archive = Arc::new(BlockArchive { repository: repository(settings)?, keys });
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let destination = Destination {
        archive,
        runtime: runtime.handle().clone(),
        reads: Semaphore::new(MAX_READS),
    };
    let thread = std::thread::Builder::new().name("archive".to_owned());
    thread.spawn(move || runtime.block_on(std::future::pending::<()>()))?;
    Ok(Archive::new(destination))
}

fn repository(settings: &weft_settings::Archive) -> anyhow::Result<Repository> {
    let weft_settings::Archive { directory, s3, .. } = settings;
    if s3.bucket.is_empty() {
        std::fs::create_dir_all(directory)
            .with_context(|| format!("failed to create {}", directory.display()))?;
        return Ok(Repository::folder(directory, "")?);
    }
    let login = read(&s3.access_key_id_file)?.zip(read(&s3.secret_access_key_file)?);
    let bucket = Bucket {
        name: &s3.bucket,
        prefix: unless_empty(&s3.prefix),
        endpoint: unless_empty(&s3.endpoint),
        region: unless_empty(&s3.region),
        virtual_hosted: s3.virtual_hosted,
        credentials: Credentials::Key {
            login: login.context("the bucket has no access key")?,
            session_token: None,
        },
    };
    Ok(Repository::s3(bucket, read(&s3.ca_file)?.as_deref())?)
}

fn unless_empty(text: &str) -> Option<&str> {
    Some(text).filter(|text| !text.is_empty())
}

/// The text of an optional file, without what editors put around it.
fn read(path: &Path) -> anyhow::Result<Option<String>> {
    if path.as_os_str().is_empty() {
        return Ok(None);
    }
    let text = std::fs::read_to_string(path)
        .with_context(|| format!("failed to read {}", path.display()))?;
    Ok(Some(text.trim_start_matches('\u{feff}').trim().to_owned()))
}

impl Destination {
    fn wait<T: Send + 'static>(
        &self,
        limit: Duration,
        call: impl Future<Output = Result<T, Failure>> + Send + 'static,
    ) -> Result<T, Failure> {
        let (sender, answer) = mpsc::channel();
        let task = self.runtime.spawn(async move { drop(sender.send(call.await)) });
        let answer = weft_blocking::wait(|| answer.recv_timeout(limit));
        task.abort();
        answer.map_err(|_| format!("there was no answer in {} s", limit.as_secs()))?
    }
}

impl SegmentStore for Destination {
    fn put(&self, name: &str, content: Bytes) -> Result<String, Failure> {
        let archive = Arc::clone(&self.archive);
        let name = name.to_owned();
        self.wait(WRITE_TIMEOUT, async move { archive.put(&name, &content).await })
    }

    fn get(&self, name: &str, bytes: u64) -> Result<Bytes, Failure> {
        let _permit = (self.reads.try_acquire())
            .map_err(|_| format!("the node reads {MAX_READS} other segments; try again"))?;
        let archive = Arc::clone(&self.archive);
        let name = name.to_owned();
        self.wait(READ_TIMEOUT, async move { archive.get(&name, bytes).await })
    }
}
