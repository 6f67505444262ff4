//! The program `weft-node`.

fn main() -> std::process::ExitCode {
    weft_node::main()
}
