//! Listening sockets, for nodes and for contracts.
//!
//! The host `0.0.0.0` means every address of the machine, of IPv4 and of IPv6, as it does in Go and
//! thus in Fabric. The same settings then serve in a cluster of either family.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use socket2::SockRef;
use tokio::net::{TcpListener, TcpSocket, TcpStream};

/// Connections that wait to be accepted. The kernel lowers it to `net.core.somaxconn`.
const BACKLOG: u32 = 1024;

/// Listens at `host:port`; port 0 picks a free one. Returns the listener and its address, whose host
/// stays `0.0.0.0` if that was asked for.
///
/// Such a listener may report an IPv4 client as `::ffff:a.b.c.d`: see [`canonical`].
///
/// # Errors
/// The system's.
pub async fn listen(address: &str) -> io::Result<(TcpListener, SocketAddr)> {
    // Where both families cannot be had, as in a kernel without IPv6, IPv4 alone is tried.
    if let Ok(SocketAddr::V4(asked)) = address.parse()
        && asked.ip().is_unspecified()
        && let Ok(listener) = listen_on_both(asked.port())
    {
        let port = listener.local_addr()?.port();
        return Ok((listener, (Ipv4Addr::UNSPECIFIED, port).into()));
    }
    let listener = TcpListener::bind(address).await?;
    let local = listener.local_addr()?;
    Ok((listener, local))
}

/// A client's address, that of an IPv4 client as IPv4.
#[must_use]
pub fn canonical(mut remote: SocketAddr) -> SocketAddr {
    remote.set_ip(remote.ip().to_canonical());
    remote
}

/// Keeps the kernel from queueing megabytes for a client that does not read; they would count
/// against the container's memory. Bytes that are on their way are not limited.
///
/// # Errors
/// The system's.
pub fn limit_unsent(connection: &TcpStream) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    SockRef::from(connection).set_tcp_notsent_lowat(64 * 1024)?;
    #[cfg(not(target_os = "linux"))]
    let _ = connection;
    Ok(())
}

fn listen_on_both(port: u16) -> io::Result<TcpListener> {
    let socket = TcpSocket::new_v6()?;
    // The default is the machine's `net.ipv6.bindv6only`.
    SockRef::from(&socket).set_only_v6(false)?;
    socket.set_reuseaddr(true)?;
    socket.bind((Ipv6Addr::UNSPECIFIED, port).into())?;
    socket.listen(BACKLOG)
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpStream;

    use super::*;

    fn has_ipv6() -> bool {
        let is_bound = std::net::TcpListener::bind("[::1]:0").is_ok();
        if !is_bound {
            weft_skip::unavailable("there is no IPv6: only IPv4 was tested");
        }
        is_bound
    }

    #[tokio::test]
    async fn the_wildcard_serves_both_families() {
        let (listener, local) = listen("0.0.0.0:0").await.unwrap();
        assert_eq!(local.ip(), Ipv4Addr::UNSPECIFIED);
        let hosts = if has_ipv6() { &["127.0.0.1", "::1"][..] } else { &["127.0.0.1"] };
        for host in hosts {
            let client = TcpStream::connect((*host, local.port())).await.unwrap();
            let (_, remote) = listener.accept().await.unwrap();
            assert_eq!(canonical(remote), client.local_addr().unwrap());
        }
    }

    #[tokio::test]
    async fn another_host_is_bound_as_it_is() {
        let (listener, local) = listen("127.0.0.1:0").await.unwrap();
        assert_eq!(local.ip(), Ipv4Addr::LOCALHOST);
        assert_eq!(listener.local_addr().unwrap(), local);
    }

    #[tokio::test]
    async fn a_port_that_is_taken_is_refused() {
        let (_first, local) = listen("127.0.0.1:0").await.unwrap();
        let error = listen(&format!("0.0.0.0:{}", local.port())).await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::AddrInUse);
    }
}
