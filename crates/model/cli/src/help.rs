//! Help, completions and manual pages.

use std::path::PathBuf;

use clap::{Command, Subcommand};

use crate::failure::{Failure, exit};
use crate::output::print;
use crate::program::name;

/// The number of options up to which `-h` shows all.
const FEW: usize = 16;
/// The number of possible values up to which `-h` lists them.
const FEW_VALUES: usize = 12;

/// The codes with which all commands exit.
const CODES: &str = "Exit codes:
   0  as expected
   2  the command line is wrong
   3  a file is bad or does not fit
  10  agreement or another safety requirement is violated
  11  validity is violated
  12  termination is violated
  20  no verdict: the time or the memory was used up
  70  an error in quorate
With --expect: 0 if the verdict is as expected, else 1.";

/// The name of a command and two examples: what each shows, and the line to type. `$0` stands for
/// the name of the program.
pub type Examples = (&'static str, [(&'static str, &'static str); 2]);

const DOCS_EXAMPLES: &[Examples] = &[
    (
        "completions",
        [
            ("For bash", "$0 completions bash >> ~/.bash_completion"),
            ("For fish", "$0 completions fish > ~/.config/fish/completions/$0.fish"),
        ],
    ),
    ("man", [("Write the pages", "$0 man pages"), ("Read the first", "man pages/$0.1")]),
];

/// The commands with which each program describes itself.
#[derive(Subcommand, Debug)]
pub enum Docs {
    /// Print the completions for a shell
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
    /// Write the manual pages
    Man {
        /// An existing folder for the pages
        folder: PathBuf,
    },
}

impl Docs {
    /// Describes `program`, and returns the exit code.
    ///
    /// # Errors
    /// If the result cannot be written.
    pub fn run(&self, mut program: Command) -> Result<u8, Failure> {
        match self {
            Self::Completions { shell } => {
                let mut out = Vec::new();
                clap_complete::generate(*shell, &mut program, name(), &mut out);
                print(&String::from_utf8_lossy(&out))?;
            }
            Self::Man { folder } => clap_mangen::generate_to(program, folder).map_err(|error| {
                Failure::file(format!("{} cannot be written: {error}", folder.display()))
            })?,
        }
        Ok(exit::AS_EXPECTED)
    }
}

/// Adds examples and exit codes to the help of a program. Of a command with many options, `-h`
/// shows those for which `is_common` holds, given the command's name and the option's id.
pub fn complete(
    program: Command,
    examples: &[Examples],
    is_common: fn(&str, &str) -> bool,
) -> Command {
    let mut program = program.bin_name(name()).after_long_help(CODES);
    for (command, examples) in examples.iter().chain(DOCS_EXAMPLES) {
        // A program may lack a command, with a feature or on a system.
        if program.find_subcommand(command).is_some() {
            program = program.mut_subcommand(command, |it| with_help(it, examples, is_common));
        }
    }
    program
}

fn with_help(
    command: Command,
    examples: &[(&str, &str)],
    is_common: fn(&str, &str) -> bool,
) -> Command {
    let lines: Vec<String> =
        examples.iter().map(|(what, line)| format!("  # {what}\n  {line}")).collect();
    let examples = format!("Examples:\n{}", lines.join("\n").replace("$0", name()));
    let long = format!("{examples}\n\n{CODES}");
    let (many, own) = (command.get_arguments().count() > FEW, command.get_name().to_owned());
    let shown = command.mut_args(|arg| {
        let hidden = many && !is_common(&own, arg.get_id().as_str());
        with_values(arg.hide_short_help(hidden))
    });
    shown.after_help(examples).after_long_help(long)
}

/// Leaves a long list of possible values to `--help`, which lists those that have a description.
fn with_values(arg: clap::Arg) -> clap::Arg {
    let values = arg.get_possible_values();
    if values.len() <= FEW_VALUES {
        return arg;
    }
    let lines: String = values
        .iter()
        .filter_map(|value| Some(format!("\n- {}: {}", value.get_name(), value.get_help()?)))
        .collect();
    let help = arg.get_long_help().or(arg.get_help()).filter(|_| !lines.is_empty());
    match help.map(|help| format!("{help}\n\nPossible values:{lines}")) {
        Some(long) => arg.hide_possible_values(true).long_help(long),
        None => arg.hide_possible_values(true),
    }
}
