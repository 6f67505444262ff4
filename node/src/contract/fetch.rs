//! Fetches a package from its peer, and checks it against its id.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, ensure};
use weft_crypto::Suite;
use weft_package::PackageId;

use super::peer::{Peer, PeerArgs};

/// A new pod's network policies may lag, and its peer may be restarting.
const ATTEMPTS: u32 = 30;
const PAUSE: Duration = Duration::from_secs(2);

/// Writes the package to `file`.
pub(super) async fn fetch(args: &PeerArgs, file: &Path) -> anyhow::Result<()> {
    let id = &args.package_id;
    let failed = || format!("failed to fetch {id} from {}", args.peer);
    let bytes = download(Peer::new(args)).await.with_context(failed)?;
    verify(id, &bytes).with_context(failed)?;
    std::fs::write(file, &bytes).with_context(|| format!("failed to write {}", file.display()))?;
    eprintln!("fetched {id} from {}: {} bytes", args.peer, bytes.len());
    Ok(())
}

async fn download(mut peer: Peer<'_>) -> anyhow::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let mut failures = 0;
    loop {
        match peer.read(bytes.len() as u64).await {
            Ok(part) if part.is_empty() => return Ok(bytes),
            Ok(part) => bytes.extend_from_slice(&part),
            Err(error) => {
                failures += 1;
                if failures == ATTEMPTS {
                    return Err(error);
                }
                eprintln!("waiting for the peer: {error:#}");
                tokio::time::sleep(PAUSE).await;
            }
        }
    }
}

/// The id's hash is by the suite of the peer's key, which the pod does not know.
fn verify(id: &PackageId, bytes: &[u8]) -> anyhow::Result<()> {
    let matches = Suite::ALL.iter().any(|suite| PackageId::of(*suite, id.label(), bytes) == *id);
    ensure!(matches, "its bytes do not have the hash in its id: the peer's file is damaged");
    Ok(())
}

#[cfg(test)]
mod tests {
    use weft_package::Label;

    use super::*;

    #[test]
    fn only_the_bytes_of_the_id_are_accepted() {
        for suite in Suite::ALL {
            let id = PackageId::of(*suite, &Label::new("asset_1").unwrap(), b"package");
            verify(&id, b"package").unwrap();
            assert!(verify(&id, b"packag").unwrap_err().to_string().contains("damaged"));
        }
    }
}
