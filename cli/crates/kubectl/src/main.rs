//! The program `kubectl-weft`.

fn main() -> std::process::ExitCode {
    weft_kubectl::main()
}
