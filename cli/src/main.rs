//! `weft`: ledger networks on this machine. Commands on clusters go to `kubectl-weft`.

fn main() -> std::process::ExitCode {
    weft_cli::main()
}
