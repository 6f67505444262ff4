//! `weft dev profile`: the connection profile for a client outside the container.

use std::net::{IpAddr, SocketAddr};

use clap::Args;
use weft_base::address::{HostPort, join};
use weft_local::directory::layout::ORDERING;
use weft_local::network::connection::{ConnectionFile, UserEntry};
use weft_local::nodes::{self, HOST};
use weft_model::NodeKind;

use super::console::{first_organization, first_user};
use super::place::Place;
use crate::answer::{CommandError, Output};
use crate::local;
use crate::profile::{self, PeerSource, Profile};

/// Arguments of `weft dev profile`.
#[derive(Args, Debug)]
pub(super) struct ProfileArgs {
    /// The client's organization: its name or MSP id. When absent, the first with peers on a channel.
    #[arg(value_name = "ORG")]
    org: Option<String>,
    /// Where the client reaches the nodes' port, as `docker port` prints it. When absent, the same
    /// port at localhost.
    #[arg(long, value_name = "[HOST:]PORT", value_parser = parse_address)]
    address: Option<String>,
    /// The same for the port of the organization's CA server.
    #[arg(long, value_name = "[HOST:]PORT", value_parser = parse_address)]
    ca_address: Option<String>,
    /// The user whose certificate and key it has; the organization's first user when absent.
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// Name this channel only; the organization's channels when absent.
    #[arg(long, value_name = "ID")]
    channel: Option<String>,
}

/// Prints the organization's profile with all peers and orderers of its channels, so that a client
/// needs no discovery. They have one address, and their TLS names lead to them.
pub(super) fn print(place: &Place, args: &ProfileArgs, output: Output) -> Result<(), CommandError> {
    let dir = place.network.root();
    let (layout, mut state, network) = local::network(dir)?;
    let org = match &args.org {
        Some(named) => local::organization(&network, named)?,
        None => first_organization(&network).ok_or("the network has no peers")?,
    };
    let user = args.user.as_deref().unwrap_or(first_user(org));
    let wanted = profile::ProfileArgs {
        org: org.msp_id.to_string(),
        channel: args.channel.clone(),
        user: Some(user.to_owned()),
        ..Default::default()
    };
    let mut source = local::profile_source(dir, &wanted)?;
    let nodes = nodes::nodes(&network, &layout, &mut state)?;
    let members = source.channels.iter().flat_map(|channel| &channel.members);
    for member in members.filter_map(|name| network.organization(name)) {
        let runs_peers = member.external.is_none() && member.peers > 0;
        if runs_peers && source.hosts.iter().all(|host| host.name != member.name) {
            source.hosts.push(local::host_source(&layout, &nodes, member)?);
        }
    }

    let address = args.address.clone().unwrap_or_else(|| unmapped(place.nodes));
    let published = |name: &String| PeerSource {
        name: name.clone(),
        address: address.clone(),
        server_name: name.clone(),
    };
    for peer in source.hosts.iter_mut().flat_map(|host| &mut host.peers) {
        *peer = published(&peer.name);
    }
    if let Some(ca) = &mut source.ca {
        let mut servers = ConnectionFile::load(&layout)?.into_iter().flat_map(|file| file.cas);
        let position = servers.position(|server| server.url == ca.url);
        let own = position.and_then(|position| place.ca_server(position)).map(unmapped);
        let address = args.ca_address.clone().or(own).ok_or("the CA server has no port")?;
        ca.url = format!("https://{address}");
    }
    let orderers = nodes.iter().filter(|node| node.kind == NodeKind::Orderer);
    let orderers: Vec<PeerSource> = orderers.map(|node| published(&node.name)).collect();
    let keys = UserEntry::of(&layout.user(&org.name, user));
    let mut profile =
        Profile::new(source)?.with_orderers(&orderers, &local::text(&layout.tls_roots(ORDERING))?);
    if keys.tls_cert.is_file() {
        profile =
            profile.with_tls_identity(local::text(&keys.tls_cert)?, local::text(&keys.tls_key)?);
    }
    profile.write(&wanted, output)
}

fn unmapped(listener: SocketAddr) -> String {
    join(HOST, listener.port())
}

/// `docker port` prints a line for each address family, with the address that it listens at.
fn parse_address(text: &str) -> Result<String, &'static str> {
    let first = text.split_whitespace().next().unwrap_or_default();
    let port_alone = first.parse().ok().map(|port| HostPort { host: "", written_host: "", port });
    let address = port_alone
        .or(HostPort::parse(first))
        .filter(|address| address.port != 0 && !address.host.contains('/'));
    let HostPort { host, port, .. } =
        address.ok_or("expected a port or HOST:PORT; is the container's port published?")?;
    let is_any = host.is_empty() || host.parse().is_ok_and(|ip: IpAddr| ip.is_unspecified());
    Ok(join(if is_any { HOST } else { host }, port))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_read_as_engines_print_it() {
        for (text, expected) in [
            ("49153", "localhost:49153"),
            ("0.0.0.0:49153\r\n[::]:49154\r\n", "localhost:49153"),
            (":::49153", "localhost:49153"),
            ("127.0.0.1:49153\n", "127.0.0.1:49153"),
            ("[::1]:49153", "[::1]:49153"),
            ("weft:7070", "weft:7070"),
        ] {
            assert_eq!(parse_address(text).as_deref(), Ok(expected));
        }
        for text in ["", "localhost", ":0", "70000", "grpcs://localhost:7070"] {
            assert!(parse_address(text).is_err(), "{text}");
        }
    }
}
