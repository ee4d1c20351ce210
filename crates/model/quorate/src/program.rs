//! `Program`: the command-line entry point, which dispatches commands over the catalogue and any
//! added protocols.

use std::ffi::OsString;
use std::process::ExitCode;

use clap::FromArgMatches;
use clap::Parser;
use quorate_catalogue::{Catalogue, CatalogueEntry};
use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::executables::QUORATE;
use quorate_cli::output::{OutputFormat, print};

use crate::command_line::{Cli, Command};
use crate::explain::{advise, describe_catalogue, museum};
use crate::input::scenario_list;
use crate::report::terminal::present;
use crate::report::trace_files;
use crate::run::replay;
use crate::subject::{Subject, protocol, rounds};
use crate::verdict::Verdict;
use crate::{
    commands, errata, exercise, harden, help, introductory_tour, prove, sockets,
    subcommand_dispatch, trace_conformance,
};

/// True in the WebAssembly build that runs in the browser, which omits unused commands to keep the
/// download small.
const IN_BROWSER: bool = cfg!(target_family = "wasm");

/// The `quorate` command-line program, extensible with protocols of your own.
#[derive(Clone, Debug)]
pub struct Program {
    /// The user's protocols that the program offers in addition to the built-in ones.
    added: Vec<CatalogueEntry>,
}

impl Default for Program {
    fn default() -> Self {
        Self::new()
    }
}

impl Program {
    /// Creates the command-line program with only the built-in protocols.
    pub fn new() -> Self {
        Self { added: Vec::new() }
    }

    /// Adds a protocol with its invariants and properties, replacing any protocol of the same name.
    #[must_use]
    pub fn with<P, Q>(mut self, subject: Subject<P, Q>) -> Self {
        self.added.push(subject.entry);
        self
    }

    /// Adds the message-passing protocol `P` to those that the command-line program offers.
    #[must_use]
    pub fn protocol<P: quorate_kernel::Protocol>(self) -> Self {
        self.with(protocol::<P>())
    }

    /// Adds the protocol `R`, which runs in synchronous rounds, to those that the command-line
    /// program offers.
    #[must_use]
    pub fn rounds<R: quorate_protocols::CataloguedRoundProtocol>(self) -> Self {
        self.with(rounds::<R>())
    }

    /// Runs the command line of this process, and returns its exit code.
    pub fn run(self) -> ExitCode {
        QUORATE.main(|| {
            let args: Vec<OsString> = std::env::args_os().skip(1).collect();
            if let Some(sibling) = subcommand_dispatch::sibling_for(&args, || self.catalogue()) {
                return sibling.forward();
            }
            let read = Cli::from_arg_matches(&help::command().get_matches());
            dispatch(&self.catalogue(), read.unwrap_or_else(|error| error.exit()))
        })
    }

    /// Executes a `check`, `run` or `sweep` command line and returns its verdict without printing,
    /// for example to test a `reproduce:` line. `line` begins with the program's name.
    ///
    /// # Errors
    /// If the line cannot be parsed, or its question is invalid.
    pub fn answer(&self, line: &str) -> crate::Result<Verdict> {
        let usage = |text: String| crate::Error::Question(text);
        let arguments =
            shlex::split(line).ok_or_else(|| usage("a quotation is not closed".into()))?;
        let cli = Cli::try_parse_from(arguments).map_err(|error| usage(error.to_string()))?;
        let result = match cli.command {
            Some(Command::Run(args)) => commands::run(&self.catalogue(), &args),
            Some(Command::Check(args)) => commands::check(&self.catalogue(), &args),
            Some(Command::Sweep(args)) => commands::sweep(&self.catalogue(), &args),
            _ => return Err(usage("only check, run and sweep have a verdict".into())),
        };
        Ok(Verdict(result?.report))
    }

    fn catalogue(&self) -> Catalogue {
        let mut catalogue = Catalogue::known().clone();
        self.added.iter().for_each(|entry| catalogue.add(entry.clone()));
        catalogue
    }
}

fn dispatch(catalogue: &Catalogue, cli: Cli) -> Result<u8, CommandError> {
    let text = match cli.command {
        None => return introductory_tour::tour(),
        Some(Command::Judge(_) | Command::Harden(_) | Command::Docs(_)) if IN_BROWSER => {
            return Err(CommandError::usage("this command needs the installed program"));
        }
        Some(Command::Run(args)) => match &args.next {
            Some(at) => commands::next_events(catalogue, &args, at)?,
            None => return commands::run(catalogue, &args)?.finish(),
        },
        Some(Command::Exercise(args)) => return exercise::exercise(catalogue, &args),
        Some(Command::Check(args)) => return commands::check(catalogue, &args)?.finish(),
        Some(Command::Sweep(args)) => return commands::sweep(catalogue, &args)?.finish(),
        Some(Command::Harden(args)) => return harden::harden(catalogue, &args),
        Some(Command::Errata(args)) => return errata::command(catalogue, &args),
        Some(Command::Prove(args)) => return prove::prove(catalogue, &args),
        Some(Command::Judge(args)) => return trace_conformance::command(catalogue, &args),
        Some(Command::Up(args)) => return sockets::up(catalogue, &args),
        #[cfg(feature = "sockets")]
        Some(Command::Node { config }) => return sockets::node::serve(catalogue, &config),
        #[cfg(feature = "lab")]
        Some(Command::Lab(args)) => return crate::lab::lab(catalogue, &args),
        Some(Command::Docs(docs)) => return docs.run(help::command()),
        Some(Command::Replay(args)) => {
            trace_files::check_outputs(&args.output, &[&args.file])?;
            let report = replay::replay(catalogue, &args)?;
            present(&report, &args.output)?;
            return Ok(exit::AS_EXPECTED);
        }
        Some(Command::List { museum, scenarios, format }) => match (format, museum, scenarios) {
            (OutputFormat::Text, true, _) => museum::list_text(catalogue),
            (OutputFormat::Text, _, true) => scenario_list::list_text(),
            (OutputFormat::Text, ..) => describe_catalogue::list_text(catalogue),
            (OutputFormat::Json, true, _) => format!("{:#}\n", museum::list_json(catalogue)),
            (OutputFormat::Json, _, true) => format!("{:#}\n", scenario_list::list_json()),
            (OutputFormat::Json, ..) => format!("{:#}\n", describe_catalogue::list_json(catalogue)),
        },
        Some(Command::Explain { word: None }) => describe_catalogue::topics(catalogue),
        Some(Command::Explain { word: Some(topic) }) => {
            describe_catalogue::explain(catalogue, &topic)?
        }
        Some(Command::Advise(args)) => advise::advise(catalogue, &args)?,
    };
    print(&text)?;
    Ok(exit::AS_EXPECTED)
}
