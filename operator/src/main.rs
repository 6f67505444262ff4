//! The program `weft-operator`.

fn main() -> std::process::ExitCode {
    weft_ops::version::set(weft_commit::version!(), weft_commit::commit!());
    weft_operator::main()
}
