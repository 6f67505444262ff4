//! `weft`: ledger networks on this machine. Commands on clusters go to `kubectl-weft`.

fn main() -> std::process::ExitCode {
    weft_ops::version::set(weft_commit::version!(), weft_commit::commit!());
    weft_cli::main()
}
