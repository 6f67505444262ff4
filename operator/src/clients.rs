//! The operator's clients of the API server.

use std::time::Duration;

use kube::client::ClientBuilder;
use kube::{Client, Config};
use tower::limit::RateLimitLayer;

/// How long a connection may be silent. The API server ends a watch after 290 seconds.
const SILENCE: Duration = Duration::from_secs(300);

/// A client for the controllers, and one for the Lease, which must not wait behind them. Both repeat a
/// request that the API server's priority and fairness turns away, after the pause that it names.
///
/// # Errors
/// When there is no configuration, or it cannot be used.
pub async fn connect(rate: u64) -> Result<(Client, Client), kube::Error> {
    let config = Config::infer().await.map_err(kube::Error::InferConfig)?;
    from_config(config, rate)
}

fn from_config(mut config: Config, rate: u64) -> Result<(Client, Client), kube::Error> {
    // An object is reconciled once at a time: a request without an end would be its last.
    config.read_timeout = Some(SILENCE);
    config.reset_reader_on_write = true;
    let limit = RateLimitLayer::new(rate, Duration::from_secs(1));
    let for_controllers = ClientBuilder::try_from(config.clone())?.with_layer(&limit).build();
    Ok((for_controllers, Client::try_from(config)?))
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncReadExt;
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn a_request_to_a_server_that_has_gone_silent_ends() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let (client, _) = from_config(Config::new(url.parse().unwrap()), 10).unwrap();
        let request = tokio::spawn(async move { client.apiserver_version().await });
        let (mut connection, _) = listener.accept().await.unwrap();
        connection.read_u8().await.unwrap();

        tokio::time::pause();
        let began = tokio::time::Instant::now();
        let answer = tokio::time::timeout(Duration::from_secs(3600), request).await;
        assert!(answer.expect("it still waits").unwrap().is_err());
        assert!(began.elapsed() > Duration::from_secs(290), "an idle watch would be cut");
    }
}
