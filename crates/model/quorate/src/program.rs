//! The program: its commands, and the protocols that it knows.

use std::ffi::OsString;
use std::process::ExitCode;

use clap::FromArgMatches;
use clap::Parser;
use quorate_catalogue::{Catalogue, Entry};
use quorate_cli::failure::{Failure, exit};
use quorate_cli::output::{Format, print};
use quorate_cli::program::QUORATE;

use crate::command_line::{Cli, Command};
use crate::explain::{advise, catalog, museum};
use crate::input::built_in;
use crate::report::files;
use crate::report::terminal::present;
use crate::run::replay;
use crate::subject::{Subject, protocol, rounds};
use crate::verdict::Verdict;
use crate::{ask, errata, exercise, harden, help, judge, prove, siblings, sockets, tour};

/// True in the lab. Everybody who opens it loads the program, so what it never asks is left out.
const IN_BROWSER: bool = cfg!(target_family = "wasm");

/// The program `quorate`, with protocols of your own beside those of the catalogue.
#[derive(Clone, Debug)]
pub struct Program {
    /// The protocols that are added to those of the catalogue.
    added: Vec<Entry>,
}

impl Default for Program {
    fn default() -> Self {
        Self::new()
    }
}

impl Program {
    /// The program as it is.
    pub fn new() -> Self {
        Self { added: Vec::new() }
    }

    /// Adds a protocol, or what else is required of one; it takes the place of one with the same
    /// name.
    #[must_use]
    pub fn with<P, Q>(mut self, subject: Subject<P, Q>) -> Self {
        self.added.push(subject.entry);
        self
    }

    /// Adds a protocol on a network.
    #[must_use]
    pub fn protocol<P: quorate_kernel::Protocol>(self) -> Self {
        self.with(protocol::<P>())
    }

    /// Adds a synchronous protocol.
    #[must_use]
    pub fn rounds<R: quorate_protocols::Catalogued>(self) -> Self {
        self.with(rounds::<R>())
    }

    /// Runs the command line of this process, and returns its exit code.
    pub fn run(self) -> ExitCode {
        QUORATE.main(|| {
            let args: Vec<OsString> = std::env::args_os().skip(1).collect();
            if let Some(sibling) = siblings::responsible(&args, || self.catalogue()) {
                return sibling.pass_on();
            }
            let read = Cli::from_arg_matches(&help::command().get_matches());
            command(&self.catalogue(), read.unwrap_or_else(|error| error.exit()))
        })
    }

    /// Answers a command line of `check`, `run` or `sweep` without printing, as for a test of the
    /// line `reproduce:`. The line begins with the name of the program.
    ///
    /// # Errors
    /// If the line cannot be read, or its question cannot be asked.
    pub fn answer(&self, line: &str) -> crate::Result<Verdict> {
        let usage = |text: String| crate::Error::Question(text);
        let words = shlex::split(line).ok_or_else(|| usage("a quotation is not closed".into()))?;
        let cli = Cli::try_parse_from(words).map_err(|error| usage(error.to_string()))?;
        let asked = match cli.command {
            Some(Command::Run(args)) => ask::run(&self.catalogue(), &args),
            Some(Command::Check(args)) => ask::check(&self.catalogue(), &args),
            Some(Command::Sweep(args)) => ask::sweep(&self.catalogue(), &args),
            _ => return Err(usage("only check, run and sweep have a verdict".into())),
        };
        Ok(Verdict(asked?.report))
    }

    fn catalogue(&self) -> Catalogue {
        let mut catalogue = Catalogue::known().clone();
        self.added.iter().for_each(|entry| catalogue.add(entry.clone()));
        catalogue
    }
}

fn command(catalogue: &Catalogue, cli: Cli) -> Result<u8, Failure> {
    let text = match cli.command {
        None => return tour::tour(),
        Some(Command::Judge(_) | Command::Harden(_) | Command::Docs(_)) if IN_BROWSER => {
            return Err(Failure::usage("this command needs the installed program"));
        }
        Some(Command::Run(args)) => match &args.next {
            Some(at) => ask::next(catalogue, &args, at)?,
            None => return ask::run(catalogue, &args)?.finish(),
        },
        Some(Command::Exercise(args)) => return exercise::exercise(catalogue, &args),
        Some(Command::Check(args)) => return ask::check(catalogue, &args)?.finish(),
        Some(Command::Sweep(args)) => return ask::sweep(catalogue, &args)?.finish(),
        Some(Command::Harden(args)) => return harden::harden(catalogue, &args),
        Some(Command::Errata(args)) => return errata::command(catalogue, &args),
        Some(Command::Prove(args)) => return prove::prove(catalogue, &args),
        Some(Command::Judge(args)) => return judge::command(catalogue, &args),
        Some(Command::Up(args)) => return sockets::up(catalogue, &args),
        #[cfg(feature = "sockets")]
        Some(Command::Node { config }) => return sockets::node::serve(catalogue, &config),
        #[cfg(feature = "lab")]
        Some(Command::Lab(args)) => return crate::lab::lab(catalogue, &args),
        Some(Command::Docs(docs)) => return docs.run(help::command()),
        Some(Command::Replay(args)) => {
            files::check_outputs(&args.output, &[&args.file])?;
            let report = replay::replay(catalogue, &args)?;
            present(&report, &args.output)?;
            return Ok(exit::AS_EXPECTED);
        }
        Some(Command::List { museum, scenarios, format }) => match (format, museum, scenarios) {
            (Format::Text, true, _) => museum::list_text(catalogue),
            (Format::Text, _, true) => built_in::list_text(),
            (Format::Text, ..) => catalog::list_text(catalogue),
            (Format::Json, true, _) => format!("{:#}\n", museum::list_json(catalogue)),
            (Format::Json, _, true) => format!("{:#}\n", built_in::list_json()),
            (Format::Json, ..) => format!("{:#}\n", catalog::list_json(catalogue)),
        },
        Some(Command::Explain { word: None }) => catalog::topics(catalogue),
        Some(Command::Explain { word: Some(word) }) => catalog::explain(catalogue, &word)?,
        Some(Command::Advise(args)) => advise::advise(catalogue, &args)?,
    };
    print(&text)?;
    Ok(exit::AS_EXPECTED)
}
