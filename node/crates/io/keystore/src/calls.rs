//! Calls to the holder of a key. Signing is not async, so they run on a runtime of their own.

use std::sync::{LazyLock, mpsc};
use std::time::Duration;

use tokio::runtime::{Builder, Handle, Runtime, RuntimeFlavor};

static RUNTIME: LazyLock<std::io::Result<Runtime>> = LazyLock::new(|| {
    Builder::new_multi_thread().worker_threads(1).thread_name("signer").enable_all().build()
});

/// The runtime of the calls and their connections.
pub(crate) fn runtime() -> Result<&'static Runtime, String> {
    RUNTIME.as_ref().map_err(ToString::to_string)
}

/// Blocks until a call has ended. The other tasks of the caller's runtime go on meanwhile, if it has
/// several threads.
pub(crate) fn wait_for<T: Send + 'static>(
    timeout: Duration,
    call: impl Future<Output = Result<T, String>> + Send + 'static,
) -> Result<T, String> {
    let (sender, answer) = mpsc::channel();
    let task = runtime()?.spawn(async move { sender.send(call.await).ok() });
    let wait = || answer.recv_timeout(timeout);
    let answer = match Handle::try_current().map(|handle| handle.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(wait),
        _ => wait(),
    };
    task.abort();
    answer.unwrap_or_else(|_| Err(format!("no answer in {timeout:?}")))
}
