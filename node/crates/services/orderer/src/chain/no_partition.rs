//! Replaces `partition.rs` in a build without Kafka. Such an orderer refuses Kafka channels before it
//! starts an engine, so no request arrives here.

use std::sync::Arc;

use futures::future::BoxFuture;
use weft_config::Bundle;
use weft_engine::partition::Request;
use weft_ordering::chain::Input;

use super::published::Published;
use crate::context::Context;

/// A partition that never has a session.
pub(super) struct Partition;

impl Partition {
    pub fn new(_: Arc<Published>) -> Self {
        Self
    }

    pub fn execute(&mut self, _: Request) {}

    pub fn adopt(&mut self, _: &Bundle) -> Option<Input> {
        None
    }

    pub async fn next(&mut self) -> Input {
        std::future::pending().await
    }

    pub fn try_next(&mut self) -> Option<Input> {
        None
    }
}

pub(super) fn check_brokers(
    _: &Bundle,
    _: &Bundle,
    _: &Context,
) -> Option<BoxFuture<'static, Result<(), String>>> {
    None
}
