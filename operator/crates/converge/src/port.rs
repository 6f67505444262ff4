//! Reads a node's [report](weft_report) at its operations port. Nothing else does.

use weft_client::{ClientError, Operations};
use weft_plan::measured;
use weft_report::NodeReport;

/// The report; from the metrics of a node that serves none. With `is_live` the node first asks the
/// orderers again, which may take three seconds.
///
/// # Errors
/// [`ClientError`] when the node does not answer, or its answer cannot be read.
pub async fn report(port: &Operations, is_live: bool) -> Result<NodeReport, ClientError> {
    let Some(json) = port.report(is_live).await? else {
        return Ok(measured::report(&port.metrics().await?));
    };
    serde_json::from_str(&json).map_err(|error| ClientError::Answer {
        node: port.address().to_owned(),
        what: error.to_string(),
    })
}
