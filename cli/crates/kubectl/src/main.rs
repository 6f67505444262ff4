//! The program `kubectl-weft`.

fn main() -> std::process::ExitCode {
    weft_ops::version::set(weft_commit::version!(), weft_commit::commit!());
    weft_kubectl::main()
}
