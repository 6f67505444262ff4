//! Waits for the operator, and shows its progress.

use std::time::Duration;

use weft_api::Condition;
use weft_cli::CommandError;
use weft_objects::restore::Cause;

use super::error::ClusterError;

/// Prints what a condition says until it is true, or needs a person. The reasons `under_way` pass by
/// themselves.
pub(crate) async fn follow(
    what: &str,
    condition: &str,
    under_way: &[&str],
    read: impl AsyncFn() -> Result<Vec<Condition>, ClusterError>,
) -> Result<(), CommandError> {
    let mut said = "waits for the operator".to_owned();
    eprintln!("{what}: {said}");
    loop {
        if let Some(found) = read().await?.into_iter().find(|one| one.type_ == condition) {
            let is_done = found.status == "True";
            if !is_done && !under_way.contains(&found.reason.as_str()) {
                // A restore that would have done harm has to be asked for again.
                let is_refused = found.reason == Cause::Refused.reason();
                let then = match (is_refused, found.message.contains('\n')) {
                    (true, _) => "",
                    (false, false) => "; the operator tries again",
                    (false, true) => "\nthe operator tries again",
                };
                return Err(format!("{what}: {}{then}", found.message).into());
            }
            if found.message != said {
                said = found.message;
                eprintln!("{what}: {said}");
            }
            if is_done {
                return Ok(());
            }
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}
