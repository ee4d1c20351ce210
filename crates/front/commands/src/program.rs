//! `Program`: the command-line entry point, which dispatches commands over the catalogue and any
//! added protocols.

use std::ffi::OsString;
use std::io::Write as _;
use std::process::ExitCode;

use clap::FromArgMatches;
use quorate::{Method, Subject, protocol, rounds};
use quorate_catalogue::capabilities::Origin;
use quorate_catalogue::{Catalogue, CatalogueEntry};
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::executables::{QUORATE, STORE, arguments};
use quorate_terminal::output::print;

use crate::command_line::{Cli, Command};
use crate::course;
use crate::failure::Failure;
use crate::interpreter::{Interpreter, Protocols};
use crate::tour::tour;
use crate::{commands, completion, harden, help, new, prove, replay, siblings, synonyms};

/// The type of `quorate_cluster::run`, which runs the command `up` over a catalogue.
pub type ClusterCommands = fn(&Catalogue) -> Result<u8, CommandError>;

/// A program with the commands of `quorate`, for the protocols that are added to it.
#[derive(Clone, Debug, Default)]
pub struct Program {
    catalogue: Catalogue,
    /// The command `up`, if it is linked into this program.
    cluster: Option<ClusterCommands>,
}

impl Program {
    /// Creates a program without any protocol.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds all protocols of a catalogue, such as `quorate_built_in::catalogue()`, replacing any
    /// protocols of the same names.
    #[must_use]
    pub fn with_catalogue(mut self, catalogue: &Catalogue) -> Self {
        for entry in catalogue.entries() {
            self.catalogue.add(entry.clone());
        }
        self
    }

    /// Adds a protocol with its invariants and properties, replacing any protocol of the same name.
    #[must_use]
    pub fn with<P, Q>(self, subject: Subject<P, Q>) -> Self {
        self.with_entry(subject.into())
    }

    /// Adds a protocol whose type is already erased, replacing any protocol of the same name.
    #[must_use]
    pub fn with_entry(mut self, entry: CatalogueEntry) -> Self {
        self.catalogue.add(entry);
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
    pub fn rounds<R: quorate_kernel::CataloguedRoundProtocol>(self) -> Self {
        self.with(rounds::<R>())
    }

    /// Links the command `up` into the program, which runs the added protocols as real processes.
    /// Pass `quorate_cluster::run`, which needs Unix and a C compiler.
    #[must_use]
    pub fn with_cluster(self, cluster: ClusterCommands) -> Self {
        Self { cluster: Some(cluster), ..self }
    }

    /// Runs the command line of this process, and returns its exit code.
    pub fn run(self) -> ExitCode {
        self.run_with(None)
    }

    /// Runs the command line inside Python, if there is an interpreter.
    pub fn run_with(self, python: Option<&dyn Interpreter>) -> ExitCode {
        QUORATE.main(|| {
            let args = arguments().get(1..).unwrap_or_default();
            match siblings::sibling_for(args, quorate_course::exercise::is_exercise) {
                Some(sibling) if *sibling == STORE => return self.run_store(args),
                Some(sibling) => return sibling.forward(),
                None => {}
            }
            completion::offer(&self.catalogue);
            let protocols = Protocols { catalogue: self.catalogue, python };
            let parsed = synonyms::parse(
                &mut help::command(&protocols.catalogue),
                &protocols.catalogue,
                arguments(),
            );
            let (matches, replaced) = parsed.map_err(|failure| failure.0)?;
            // The Python package reads a command about a Python file again, and says this itself.
            if python.is_some()
                || !args.iter().any(|arg| siblings::is_python(&arg.to_string_lossy()))
            {
                let _ = std::io::stderr().write_all(replaced.as_bytes());
            }
            let read = Cli::from_arg_matches(&matches);
            dispatch(protocols, read.unwrap_or_else(|error| error.exit()))
                .map_err(|failure| failure.0)
        })
    }

    /// Runs a command of `quorate-store`. That program does not know the added protocols, and for
    /// one that replaces a built-in protocol it would judge the wrong code.
    fn run_store(&self, args: &[OsString]) -> Result<u8, CommandError> {
        if args == ["serve"] && self.catalogue.has_built_in() {
            return Err(CommandError::usage(
                "`serve` runs one member of a store, and needs options: see `quorate serve -h`. \
                 Or try\n  quorate lab        the course in a browser\n  quorate up raft    a \
                 whole store on this machine",
            ));
        }

        // If `up` is linked in, its help must come from here too, because it has fewer options.
        let asks_for_help = args == ["help", "up"] && self.cluster.is_some();
        let is_up = args[0] == "up" || asks_for_help;
        let named = args[1..].iter().filter_map(|arg| self.catalogue.find(arg.to_str()?));
        let (built_in, added): (Vec<_>, Vec<_>) =
            named.partition(|entry| entry.capabilities.origin == Origin::Catalogue);

        if let Some(cluster) = self.cluster {
            // `up` starts each of its processes with the hidden command `node` of this program. A
            // built-in protocol may run a store, which only `quorate-store` can do.
            let is_for_store = added.is_empty() && !built_in.is_empty();
            if args[0] == "node" || (is_up && !is_for_store) {
                return cluster(&self.catalogue);
            }
        }

        // Without the built-in protocols, any other word is probably a misspelt one of the user's.
        if is_up && (!added.is_empty() || !self.catalogue.has_built_in()) {
            let name = added.first().map(|entry| format!(" {}", entry.descriptor.name));
            return Err(CommandError::usage(format!(
                "`up{}` needs the crate quorate-cluster in this program: add it to Cargo.toml, \
                 and call .with_cluster(quorate_cluster::run) before .run()",
                name.unwrap_or_default()
            )));
        }
        STORE.forward()
    }
}

/// Returns the name of a command if it shows or compares Quorate's own protocols. Without them it
/// would fail halfway, or say that no protocol solves a problem.
fn needs_built_in(command: &Command) -> Option<&'static str> {
    match command {
        Command::Advise(_) => Some("advise"),
        Command::Course(_) => Some("course"),
        Command::Errata(_) => Some("errata"),
        Command::Exercise(_) => Some("exercise"),
        Command::Grade(_) => Some("grade"),
        #[cfg(feature = "lab")]
        Command::Lab(_) => Some("lab"),
        Command::List(args) if args.scenarios => Some("list --scenarios"),
        _ => None,
    }
}

fn dispatch(mut protocols: Protocols<'_>, cli: Cli) -> Result<u8, Failure> {
    let catalogue = &protocols.catalogue;
    if !catalogue.has_built_in() {
        let Some(command) = &cli.command else {
            print(&help::command(catalogue).render_help().to_string())?;
            return Ok(exit::AS_EXPECTED);
        };
        if let Some(name) = needs_built_in(command) {
            return Err(Failure::usage(format!(
                "`{name}` needs Quorate's own protocols, which this program lacks. Run it with the \
                 program `quorate`, or depend on the crate quorate-cli and begin with \
                 quorate_cli::program() in place of Program::new()"
            )));
        }
    }

    match cli.command {
        None => tour(catalogue),
        Some(Command::Course(args)) => course::chapters::course(catalogue, &args),
        Some(Command::List(args)) => course::list(catalogue, &args),
        Some(Command::Advise(args)) => course::advise(catalogue, &args),
        Some(Command::Explain(args)) => {
            let name = args.word.join(" ");
            protocols.load(&name, &name, None)?;
            course::explain(&protocols.catalogue, &args)
        }
        Some(Command::Errata(args)) => course::errata::command(catalogue, &args),
        Some(Command::Exercise(args)) => course::exercises::exercise(catalogue, &args),
        Some(Command::Grade(args)) => course::exercises::grade(catalogue, &args),
        #[cfg(feature = "lab")]
        Some(Command::Lab(args)) => course::lab::lab(&protocols, &args),
        Some(Command::New(args)) => new::new(&args),
        Some(Command::Run(args)) => commands::ask(protocols, Method::Run, &args),
        Some(Command::Check(args)) => commands::ask(protocols, Method::Check, &args),
        Some(Command::Sweep(args)) => commands::ask(protocols, Method::Sweep, &args),
        Some(Command::Replay(args)) => replay::replay(protocols, &args),
        Some(Command::Prove(args)) => prove::prove(protocols, &args),
        Some(Command::Harden(args)) => harden::harden(catalogue, &args),
        Some(Command::Docs(docs)) => Ok(docs.run(help::command(catalogue))?),
    }
}
