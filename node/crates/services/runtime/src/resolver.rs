//! The addresses of a contract's service.

use std::io;
use std::net::SocketAddr;

use async_trait::async_trait;

/// Finds the addresses of services.
#[async_trait]
pub trait Resolver: Send + Sync {
    /// The addresses of `service`, a `host:port`, the preferred one first.
    ///
    /// # Errors
    /// Fails for an unknown name, and when the name service does not answer.
    async fn resolve(&self, service: &str) -> io::Result<Vec<SocketAddr>>;
}

/// The operating system's resolver.
pub(crate) struct SystemResolver;

#[async_trait]
impl Resolver for SystemResolver {
    async fn resolve(&self, service: &str) -> io::Result<Vec<SocketAddr>> {
        weft_rpc::connect::resolve(service).await
    }
}
