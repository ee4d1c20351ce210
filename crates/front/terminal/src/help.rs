//! Help, completions and manual pages.

use std::path::PathBuf;

use clap::{Command, Subcommand};

use crate::command_error::{CommandError, exit};
use crate::executables::name;
use crate::output::print;

/// A command with at most this many options shows all of them under `-h`.
const SHORT_HELP_OPTIONS_MAX: usize = 16;
/// An option with at most this many possible values lists them under `-h`.
const SHORT_HELP_VALUES_MAX: usize = 12;

/// The help text on the exit codes that all commands share.
const EXIT_CODES_HELP: &str = "Exit codes:
   0  as expected
   2  the command line is wrong
   3  a file is unreadable, malformed or incompatible
  10  agreement or another safety requirement is violated
  11  validity is violated
  12  termination or another liveness requirement is violated
  20  no verdict: the time or the memory was used up
  70  a bug in quorate
With --expect: 0 if the verdict is as expected, else 1.";

/// A command's name and two examples, each a description and a command line. `$0` stands for the
/// program's name.
pub type CommandExamples = (&'static str, [(&'static str, &'static str); 2]);

const DOCS_EXAMPLES: &[CommandExamples] = &[
    (
        "completions",
        [
            ("For bash", "$0 completions bash >> ~/.bash_completion"),
            ("For fish", "$0 completions fish > ~/.config/fish/completions/$0.fish"),
        ],
    ),
    ("man", [("Write the pages", "$0 man pages"), ("Read the first", "man pages/$0.1")]),
];

/// The subcommands that generate shell completions and manual pages.
#[derive(Subcommand, Debug)]
pub enum DocsCommand {
    /// Print the completions for a shell
    Completions {
        /// The shell to generate completions for
        shell: clap_complete::Shell,
    },
    /// Write the manual pages
    Man {
        /// An existing folder for the pages
        folder: PathBuf,
    },
}

impl DocsCommand {
    /// Generates the completions or manual pages of `program`, and returns the exit code.
    ///
    /// # Errors
    /// If the result cannot be written.
    pub fn run(&self, mut program: Command) -> Result<u8, CommandError> {
        match self {
            Self::Completions { shell } => {
                let mut out = Vec::new();
                clap_complete::generate(*shell, &mut program, name(), &mut out);
                print(&String::from_utf8_lossy(&out))?;
            }
            Self::Man { folder } => clap_mangen::generate_to(program, folder).map_err(|error| {
                CommandError::file(format!("{} cannot be written: {error}", folder.display()))
            })?,
        }
        Ok(exit::AS_EXPECTED)
    }
}

/// Adds examples and exit codes to a program's help. For a command with many options, `-h` shows
/// only those for which `is_common(command name, option id)` is true.
pub fn with_examples(
    program: Command,
    examples: &[CommandExamples],
    is_common: fn(&str, &str) -> bool,
) -> Command {
    let mut program = program.bin_name(name()).after_long_help(EXIT_CODES_HELP);
    // An error repeats an argument, and without colours clap removes the escape codes of that too.
    let has_controls =
        |argument: &std::ffi::OsString| argument.to_string_lossy().contains(char::is_control);
    if crate::executables::arguments().iter().any(has_controls) {
        program = program.color(clap::ColorChoice::Never);
    }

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
    let long = format!("{examples}\n\n{EXIT_CODES_HELP}");
    let (many, own) =
        (command.get_arguments().count() > SHORT_HELP_OPTIONS_MAX, command.get_name().to_owned());
    let shown = command.mut_args(|arg| {
        let hidden = many && !is_common(&own, arg.get_id().as_str());
        shorten_possible_values(arg.hide_short_help(hidden))
    });
    shown.after_help(examples).after_long_help(long)
}

/// Hides a long list of possible values from `-h`. `--help` lists those that have a description.
fn shorten_possible_values(arg: clap::Arg) -> clap::Arg {
    // Some lists are parsed from a file, which must not happen at every start.
    if arg.is_hide_possible_values_set() {
        return arg;
    }
    let values = arg.get_possible_values();
    if values.len() <= SHORT_HELP_VALUES_MAX {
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
