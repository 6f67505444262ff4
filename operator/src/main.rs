//! The program `weft-operator`.

fn main() -> std::process::ExitCode {
    weft_operator::main()
}
