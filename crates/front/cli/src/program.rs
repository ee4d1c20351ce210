//! `Program`: the command-line entry point, which dispatches commands over the catalogue and any
//! added protocols.

use std::ffi::OsString;
use std::io::Write as _;
use std::process::ExitCode;

use clap::FromArgMatches;
use quorate::{Method, Subject, protocol, rounds};
use quorate_catalogue::{Catalogue, CatalogueEntry};
use quorate_terminal::command_error::CommandError;
use quorate_terminal::executables::{QUORATE, STORE, arguments};

use crate::command_line::{Cli, Command};
use crate::course;
use crate::failure::Failure;
use crate::interpreter::{Interpreter, Protocols};
use crate::tour::tour;
use crate::{commands, harden, help, new, prove, siblings, synonyms};

/// The type of `quorate_store::run`, which runs a command of `quorate-store` over a catalogue.
pub type StoreCommands = fn(&dyn Fn() -> Catalogue) -> Result<u8, CommandError>;

/// The `quorate` command-line program, extensible with protocols of your own.
#[derive(Clone, Debug)]
pub struct Program {
    /// The user's protocols that the program offers in addition to the built-in ones.
    added: Vec<CatalogueEntry>,
    /// The commands of `quorate-store`, if they are linked into this program.
    store: Option<StoreCommands>,
}

impl Default for Program {
    fn default() -> Self {
        Self::new()
    }
}

impl Program {
    /// Creates the command-line program with only the built-in protocols.
    pub fn new() -> Self {
        Self { added: Vec::new(), store: None }
    }

    /// Adds a protocol with its invariants and properties, replacing any protocol of the same name.
    #[must_use]
    pub fn with<P, Q>(self, subject: Subject<P, Q>) -> Self {
        self.with_entry(subject.into())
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

    /// Links the commands of `quorate-store` into the program, so that `up` can run the added
    /// protocols as real processes. Pass `quorate_store::run`, which needs Unix and a C compiler.
    #[must_use]
    pub fn with_store(self, store: StoreCommands) -> Self {
        Self { store: Some(store), ..self }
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
            let protocols = Protocols { catalogue: self.catalogue(), python };
            let parsed = synonyms::parse(&mut help::command(), &protocols.catalogue, arguments());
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
        if args == ["serve"] {
            return Err(CommandError::usage(
                "`serve` runs one member of a store, and needs options: see `quorate serve -h`. \
                 Or try\n  quorate lab        the course in a browser\n  quorate up raft    a \
                 whole store on this machine",
            ));
        }
        if let Some(store) = self.store {
            return store(&|| self.catalogue());
        }
        let added = self.added.iter().map(|entry| &entry.descriptor);
        let mut names = added.flat_map(|protocol| protocol.aliases.iter().chain([&protocol.name]));
        match names.find(|name| args[0] == "up" && args[1..].iter().any(|arg| arg == **name)) {
            None => STORE.forward(),
            Some(name) => Err(CommandError::usage(format!(
                "`up {name}` needs the crate quorate-store in this program: add it to Cargo.toml, \
                 and call .with_store(quorate_store::run) before .run()"
            ))),
        }
    }

    fn catalogue(&self) -> Catalogue {
        let mut catalogue = Catalogue::known().clone();
        self.added.iter().for_each(|entry| catalogue.add(entry.clone()));
        catalogue
    }
}

fn dispatch(mut protocols: Protocols<'_>, cli: Cli) -> Result<u8, Failure> {
    let catalogue = &protocols.catalogue;
    match cli.command {
        None => tour(),
        Some(Command::Course(args)) => course::chapters::course(catalogue, &args),
        Some(Command::List(args)) => course::list(catalogue, &args),
        Some(Command::Advise(args)) => course::advise(catalogue, &args),
        Some(Command::Explain(args)) => {
            let name = args.word.join(" ");
            protocols.load(&name, &name)?;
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
        Some(Command::Replay(args)) => commands::replay(protocols, &args),
        Some(Command::Prove(args)) => prove::prove(protocols, &args),
        Some(Command::Harden(args)) => harden::harden(catalogue, &args),
        Some(Command::Docs(docs)) => Ok(docs.run(help::command())?),
    }
}
