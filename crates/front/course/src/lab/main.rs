//! The program in the lab's page. It answers the call on its standard input.

use std::io::{Write, read_to_string, stderr, stdin, stdout};
use std::ops::ControlFlow;

fn main() -> std::io::Result<()> {
    quorate::set_progress_handler(|progress| {
        let _ = stderr().write_all(format!("{progress}\r").as_bytes());
        ControlFlow::Continue(())
    });
    let answer =
        quorate_course::lab::call(quorate_built_in::catalogue(), &read_to_string(stdin())?);
    stdout().write_all(format!("{answer}\n").as_bytes())
}
