//! The environment of contracts' processes, and files of it for processes that the user starts.

use std::path::Path;

use weft_model::{Chaincode, Channel, Program};
use weft_plan::chaincode::{Meeting, Process, environment};

use super::service::Service;
use crate::error::LocalError;
use crate::files::{self, FileError};
use crate::network::LocalNetwork;
use crate::nodes::HOST;

/// Variables with their values.
pub(crate) type Variables = Vec<(String, String)>;

/// The environment of a contract that serves peers.
pub(crate) fn environment_of_service(
    local: &LocalNetwork,
    channel: &Channel,
    chaincode: &Chaincode,
    service: &Service,
) -> Variables {
    // Some libraries listen on one address of the name alone.
    let listens = service.address.replace(HOST, "127.0.0.1");
    let own = service.organization.as_ref().map(|one| &one.msp_id);
    let process = Process {
        package_id: &service.package.id,
        msp_id: own.or_else(|| local.network.only_member(channel)).map(|id| id.as_str()),
        meeting: Meeting::Serves(&listens),
    };
    with_users(chaincode, process)
}

/// Writes the environment for each process of a contract that the user starts, be it by a
/// debugger: `chaincodes/CHANNEL.NAME/env` for a service, `ORG/contracts/CHANNEL.NAME/PEER.env`
/// for a process that registers with that peer.
///
/// # Errors
/// [`LocalError`] names the file.
pub(crate) fn write_environments(
    local: &LocalNetwork,
    channel: &Channel,
    chaincode: &Chaincode,
    service: &Service,
) -> Result<(), LocalError> {
    match &chaincode.program {
        Program::Address(_) => {
            let path = local.layout.chaincode(&channel.id, &chaincode.name).join("env");
            let all = environment_of_service(local, channel, chaincode, service);
            keep(&path, &text(&all))?;
        }
        Program::Registers => {
            for peer in local.channel_peers(channel) {
                let folder =
                    local.layout.contract(&peer.organization, &channel.id, &chaincode.name);
                let path = |name: &str| folder.join(name).display().to_string();
                let process = Process {
                    package_id: &service.package.id,
                    msp_id: Some(peer.msp_id.as_str()),
                    meeting: Meeting::Registers {
                        peer: &peer.contracts(),
                        root: &path("ca.crt"),
                        certificate: &path("client.crt"),
                        key: &path("client.key"),
                    },
                };
                let all = text(&with_users(chaincode, process));
                keep(&folder.join(format!("{}.env", peer.name)), &all)?;
            }
        }
        Program::Command(_) | Program::Image(_) | Program::Source(_) | Program::Package(_) => {}
    }
    Ok(())
}

fn keep(path: &Path, text: &str) -> Result<(), FileError> {
    if files::read(path)?.as_deref() == Some(text.as_bytes()) {
        return Ok(());
    }
    files::write(path, text.as_bytes())
}

/// The user's variables come last, and win.
fn with_users(chaincode: &Chaincode, process: Process<'_>) -> Variables {
    let mut all = environment(process);
    all.retain(|(name, _)| chaincode.env.iter().all(|(users, _)| users != name));
    let ours = all.into_iter().map(|(name, value)| (name.to_owned(), value));
    ours.chain(chaincode.env.iter().cloned()).collect()
}

/// `NAME=value` a line, as shells, debuggers, `node --env-file` and `docker run --env-file` read it;
/// in quotes, which the last does not take, where a shell needs them.
#[must_use]
pub fn text(variables: &[(String, String)]) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "_-./:,@%+=".contains(c);
    let line = |(name, value): &(String, String)| match value.chars().all(plain) {
        true => format!("{name}={value}\n"),
        false => format!("{name}='{}'\n", value.replace('\'', r"'\''")),
    };
    variables.iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use weft_model::{DEFAULT_ENDORSEMENT, Endorsement};

    use super::*;

    fn chaincode(env: &[(&str, &str)]) -> Chaincode {
        Chaincode {
            name: "asset".to_owned(),
            version: "1.0".to_owned(),
            program: Program::Address("localhost:9999".to_owned()),
            link: weft_model::Link::Plain,
            shared: true,
            env: env.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect(),
            endorsement: Endorsement::ChannelPolicy(DEFAULT_ENDORSEMENT.to_owned()),
            init_required: false,
            startup_timeout: std::time::Duration::from_secs(60),
            package_suite: weft_crypto::Suite::P256Sha256,
            init: Vec::new(),
            working_dir: None,
            indexes: Vec::new(),
            drops_leftover_indexes: false,
            prebuilt: false,
            replicas: 1,
            collections: Vec::new(),
        }
    }

    #[test]
    fn the_users_variables_win() {
        let chaincode = chaincode(&[("CORE_CHAINCODE_LOGGING_LEVEL", "debug"), ("X", "1")]);
        let meeting = Meeting::Serves("127.0.0.1:9999");
        let all = with_users(&chaincode, Process { package_id: "asset:1", msp_id: None, meeting });
        let level: Vec<_> = all.iter().filter(|one| one.0.ends_with("LOGGING_LEVEL")).collect();
        assert_eq!(level, [&("CORE_CHAINCODE_LOGGING_LEVEL".to_owned(), "debug".to_owned())]);
        assert!(all.contains(&("CHAINCODE_ID".to_owned(), "asset:1".to_owned())));
        assert_eq!(all.last(), Some(&("X".to_owned(), "1".to_owned())));
    }

    #[test]
    fn a_shell_reads_back_what_was_written() {
        let values = ["asset_1.0:ab", "/a folder/x", "it's $HOME", "two\nlines", ""];
        let name = |index: usize| format!("V{index}");
        let all = values.iter().enumerate().map(|(i, value)| (name(i), (*value).to_owned()));
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("env");
        std::fs::write(&file, text(&all.collect::<Variables>())).unwrap();
        for (index, value) in values.iter().enumerate() {
            let script = format!(". \"$0\"; printf %s \"${}\"", name(index));
            let mut shell = std::process::Command::new("/bin/sh");
            let output = shell.args(["-c", &script]).arg(&file).output().unwrap();
            assert_eq!(String::from_utf8(output.stdout).unwrap(), *value);
        }
    }
}
