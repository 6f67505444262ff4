//! `weft`: ledger networks on this machine. Commands on clusters go to `kubectl-weft`.

use std::path::Path;
use std::process::ExitCode;

use weft_cli::args::Name;

fn main() -> ExitCode {
    let called = std::env::args_os().next();
    let name = called.map_or(Name::Weft, |program| Name::of(Path::new(&program)));
    weft_cli::start(name, async |cli| weft_cli::run(cli, name).await)
}

#[cfg(test)]
mod surface;
