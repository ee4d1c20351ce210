//! The program `quorate-test`.

fn main() -> std::process::ExitCode {
    quorate_test::main()
}
