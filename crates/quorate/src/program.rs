//! `Program`: the command-line entry point, which dispatches commands over the catalogue and any
//! added protocols.

use std::ffi::OsString;
use std::io::Write;
use std::process::ExitCode;

use clap::FromArgMatches;
use clap::Parser;
use quorate_catalogue::{Catalogue, CatalogueEntry};
use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::executables::{PYTHON, QUORATE, arguments};
use quorate_cli::output::{OutputFormat, print};

use crate::command_line::{Cli, Command};
use crate::commands::ReportWithOutputOptions;
use crate::explain::{advise, describe_catalogue, museum};
use crate::input::scenario_list;
use crate::report::trace_files;
use crate::subject::{Subject, protocol, rounds};
use crate::verdict::Verdict;
use crate::vocabulary::{Translation, translate};
use crate::{
    commands, course, errata, exercise, harden, help, introductory_tour, prove, sockets,
    subcommand_dispatch,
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
    pub fn with<P, Q>(self, subject: Subject<P, Q>) -> Self {
        self.with_entry(subject.entry)
    }

    /// Adds a protocol whose type is already erased, replacing any protocol of the same name.
    #[must_use]
    pub fn with_entry(mut self, entry: CatalogueEntry) -> Self {
        self.added.push(entry);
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
            let args = arguments().get(1..).unwrap_or_default();
            // A program that embeds an interpreter has added the protocol that the line names.
            let is_added = |arg: &OsString| self.added.iter().any(|it| arg == it.descriptor.name);
            let sibling =
                subcommand_dispatch::sibling_for(args, || self.catalogue(), exercise::is_exercise);
            if let Some(sibling) = sibling.filter(|it| **it != PYTHON || !args.iter().any(is_added))
            {
                return sibling.forward();
            }
            let catalogue = self.catalogue();
            let Translation { arguments: translated, note } = translate(&catalogue, args)?;
            if let Some(note) = note {
                let _ = writeln!(std::io::stderr(), "{note}");
            }
            let line = arguments().iter().take(1).chain(&translated);
            let read = Cli::from_arg_matches(&help::command().get_matches_from(line));
            dispatch(&catalogue, read.unwrap_or_else(|error| error.exit()))
        })
    }

    /// Executes a `check`, `run` or `sweep` command line and returns its verdict without printing,
    /// for example to test a `reproduce:` line. `line` begins with the program's name.
    ///
    /// # Errors
    /// If the line cannot be parsed, or its question is invalid.
    pub fn answer(&self, line: &str) -> crate::Result<Verdict> {
        let unclosed = || crate::Error::Question("a quotation is not closed".into());
        Ok(self.execute(&shlex::split(line).ok_or_else(unclosed)?)?.verdict())
    }

    /// Executes a `check`, `run`, `sweep` or `replay` command, but prints and writes nothing yet.
    /// `arguments` begins with the program's name.
    ///
    /// # Errors
    /// If the arguments cannot be parsed, or their question is invalid.
    pub fn execute(&self, arguments: &[String]) -> crate::Result<PendingOutput> {
        let usage = |text: String| crate::Error::Question(text);
        let given: Vec<OsString> = arguments.iter().map(OsString::from).collect();
        let translated = translate(&self.catalogue(), given.get(1..).unwrap_or_default())?;
        let line = given.iter().take(1).chain(&translated.arguments);
        let cli = Cli::try_parse_from(line).map_err(|error| usage(error.to_string()))?;
        let result = match cli.command {
            Some(Command::Run(args)) if args.next.is_some() => {
                return Err(usage("--next lists events, and has no verdict".into()));
            }
            Some(Command::Run(args)) => commands::run(&self.catalogue(), &args),
            Some(Command::Check(args)) => commands::check(&self.catalogue(), &args),
            Some(Command::Sweep(args)) => commands::sweep(&self.catalogue(), &args),
            Some(Command::Replay(args)) => commands::replay(&self.catalogue(), &args),
            _ => return Err(usage("only check, run, sweep and replay have a verdict".into())),
        };
        Ok(PendingOutput(result?))
    }

    fn catalogue(&self) -> Catalogue {
        let mut catalogue = Catalogue::known().clone();
        self.added.iter().for_each(|entry| catalogue.add(entry.clone()));
        catalogue
    }
}

/// The result of [`Program::execute`]: a verdict, with the output that its command asks for.
#[derive(Debug)]
pub struct PendingOutput(ReportWithOutputOptions);

impl PendingOutput {
    /// Returns the verdict of the command.
    pub fn verdict(&self) -> Verdict {
        Verdict(self.0.report.clone())
    }

    /// Adds a paragraph to the notes of the report.
    pub fn add_note(&mut self, note: String) {
        self.0.report.notes.push(note);
    }

    /// Writes the files that `--svg`, `--html` and `--trace` name.
    ///
    /// # Errors
    /// If one cannot be written.
    pub fn write_files(&self) -> crate::Result<()> {
        Ok(trace_files::write_outputs(&self.0.report, &self.0.output, &self.0.names).map(drop)?)
    }

    /// Writes those files, prints the report, and returns the command's exit code.
    ///
    /// # Errors
    /// If a file or standard output cannot be written.
    pub fn print(&self) -> crate::Result<u8> {
        Ok(self.0.finish()?)
    }
}

fn dispatch(catalogue: &Catalogue, cli: Cli) -> Result<u8, CommandError> {
    let text = match cli.command {
        None => return introductory_tour::tour(),
        Some(Command::Harden(_) | Command::Docs(_) | Command::Course(_) | Command::Grade(_))
            if IN_BROWSER =>
        {
            return Err(CommandError::usage("this command needs the installed program"));
        }
        Some(Command::Run(args)) => match &args.next {
            Some(at) => commands::next_events(catalogue, &args, at)?,
            None => return commands::run(catalogue, &args)?.finish(),
        },
        Some(Command::Course(args)) => return course::course(catalogue, &args),
        Some(Command::Grade(args)) => return exercise::grade(catalogue, &args),
        Some(Command::Exercise(args)) => return exercise::exercise(catalogue, &args),
        Some(Command::Check(args)) => return commands::check(catalogue, &args)?.finish(),
        Some(Command::Sweep(args)) => return commands::sweep(catalogue, &args)?.finish(),
        Some(Command::Harden(args)) => return harden::harden(catalogue, &args),
        Some(Command::Errata(args)) => return errata::command(catalogue, &args),
        Some(Command::Prove(args)) => return prove::prove(catalogue, &args),
        Some(Command::Up(args)) => return sockets::up(catalogue, &args),
        #[cfg(feature = "sockets")]
        Some(Command::Node { config }) => return sockets::node::serve(catalogue, &config),
        #[cfg(feature = "lab")]
        Some(Command::Lab(args)) => return crate::lab::lab(catalogue, &args),
        Some(Command::Docs(docs)) => return docs.run(help::command()),
        Some(Command::Replay(args)) => return commands::replay(catalogue, &args)?.finish(),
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
