//! The catalogue: the protocols that a program knows, by name.

use std::fmt::{self, Debug};
use std::sync::Arc;

use quorate_kernel::any::{AnyProblem, Modality, StateProperty};
use quorate_kernel::{
    CataloguedRoundProtocol, Description, Protocol, ProtocolDescriptor, Requirement, Setup,
};
use quorate_simulator::{SimulationRunner, TypeErasedInstance};
use quorate_threshold::SymbolicCode;
use quorate_threshold::voting::AnonymousCode;

use crate::capabilities::{Capabilities, Origin};
use crate::configured_protocol::{self, ConfiguredProtocol};
use crate::rounds::{self, ConfiguredRounds};
use crate::timed_rounds;

/// A function that builds a configured protocol from a `Setup` (group size, value domain and
/// parameters). Its error says what is invalid and how to fix it.
pub type ConfigureFn<C> = Arc<dyn Fn(&Setup) -> Result<Box<C>, String> + Send + Sync>;

/// A function that builds the runner that simulates a protocol instance for many seeds.
pub type RunnerFactory = for<'t> fn(TypeErasedInstance<'t>) -> Box<dyn SimulationRunner + 't>;

/// The functions that configure a protocol and build its simulation runner, compiled for its
/// concrete types.
#[derive(Clone)]
pub struct ProtocolFactories {
    /// The function that configures the protocol to run over message passing.
    pub configure: ConfigureFn<dyn ConfiguredProtocol>,
    /// The function that configures the protocol to run in synchronous rounds, if it is
    /// round-based.
    pub in_rounds: Option<ConfigureFn<dyn ConfiguredRounds>>,
    /// The function that builds the protocol's simulation runner. A runner with concrete types
    /// gives the same runs as the type-erased one.
    pub runner: RunnerFactory,
    /// The function that returns the requirement that no handler fails, as the protocol's language
    /// names it.
    pub no_panic: fn() -> Requirement<AnyProblem>,
    /// The code that reads an automaton off the handlers, if they only count messages.
    pub symbolic: Option<SymbolicCode>,
    /// The handlers as a proof for all sizes and ballots runs them, if they may be anonymous.
    pub anonymous: Option<AnonymousCode>,
}

impl Debug for ProtocolFactories {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("ProtocolCode").finish_non_exhaustive()
    }
}

/// A protocol in the catalogue: its metadata, the functions that configure and simulate it, and any
/// additional requirements.
#[derive(Clone, Debug)]
pub struct CatalogueEntry {
    /// The protocol's metadata: its name, system model, rules, claimed requirements and mutants.
    pub descriptor: ProtocolDescriptor,
    /// The functions that configure and simulate the protocol.
    pub code: ProtocolFactories,
    /// Protocol-specific requirements, in addition to those of its problem.
    pub invariants: Vec<Requirement<AnyProblem>>,
    /// The predicates on global states that some of the protocol's additional requirements
    /// evaluate.
    pub properties: Vec<StateProperty>,
    /// The points of the protocol's code whose coverage an interpreter reports, by their numbers.
    pub code_points: Arc<[CodePoint]>,
    /// What the protocol relies on in the services that it calls, and in its interpreter. Each is a
    /// clause, which a clean verdict lists among its assumptions.
    pub guarantees: Arc<[String]>,
    /// The words that its code has, if its fields have no declared types. A condition that names
    /// another word is misspelt.
    pub words: Option<Arc<[String]>>,
    /// The words that its code can assign to a field, for each field that gets only constants.
    pub assigned_words: Arc<[(String, Vec<String>)]>,
    /// The hierarchy of its classes, if its language has inheritance.
    pub meanings: Option<WordLookup>,
    /// The SQL databases that its runs use, if they may use any.
    pub databases: Option<Databases>,
    /// For a protocol whose own code bounds its runs: which of those bounds the runs have met.
    pub own_bounds: Option<OwnBounds>,
    /// What the protocol's code can do, and how far it is trusted.
    pub capabilities: Capabilities,
}

/// A function that returns a phrase for each bound that a run has met so far, such as `3 iterations
/// of the loop at app.py:12`.
#[derive(Clone)]
pub struct OwnBounds(pub Arc<dyn Fn() -> Vec<String> + Send + Sync>);

impl std::fmt::Debug for OwnBounds {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str("OwnBounds")
    }
}

/// What a word, or a path such as `Votes.Ok`, stands for in the code of a protocol without declared
/// types.
#[derive(Clone, Debug)]
pub struct WordMeaning {
    /// The names of the classes that it stands for, and of all classes derived from one.
    pub derived: Vec<String>,
    /// The names of classes whose objects may or may not be instances of such a class.
    pub doubtful: Vec<String>,
    /// The positional parameters of their constructor, if those are known.
    pub parameters: Option<Vec<String>>,
    /// Whether it names a constant or a member of an `Enum` that stands for a number or another
    /// text.
    pub is_constant: bool,
    /// The names that can follow it after a dot, if it stands for anything.
    pub members: Option<Vec<String>>,
    /// The names that the fields of its classes may have, if those are written in Python.
    pub fields: Option<Vec<String>>,
    /// The fewest arguments that can describe a whole object of one of its classes.
    pub arguments_min: usize,
    /// Whether it is an `Enum`, and another one has the same name and the same members.
    pub has_twin: bool,
}

/// A function that finds what a word stands for.
#[derive(Clone)]
pub struct WordLookup(pub Arc<dyn Fn(&str) -> WordMeaning + Send + Sync>);

impl std::fmt::Debug for WordLookup {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str("WordLookup")
    }
}

/// The roles that keep their data in SQLite. Each call of one is a serializable transaction, which
/// the database that it stands for may not give.
#[derive(Clone)]
pub struct Databases {
    /// A function that returns the names of the roles that have opened a database so far.
    pub roles: Arc<dyn Fn() -> Vec<String> + Send + Sync>,
    /// Whether the protocol declares that its real database is serializable too.
    pub are_declared_serializable: bool,
}

impl std::fmt::Debug for Databases {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str("Databases")
    }
}

/// A point in the code of an interpreted protocol that a run can cover.
#[derive(Clone, Debug)]
pub enum CodePoint {
    /// A function has run. The text says so if it has not, as in `the action enter (lock.py:9)`.
    Function(String),
    /// A statement has run.
    Statement {
        /// The number of the point of its function, unless that is a predicate.
        function: Option<usize>,
        /// The name of the statement's file.
        file: String,
        /// The first line of the statement, counted from 1.
        line: u32,
    },
    /// A step has changed the field with this name.
    Change(String),
    /// A step has run a handler that may set the field with this name, or `output`.
    Mention(String),
    /// The predicate with this name was true, and one change at one process would have made it
    /// false. That is so for an invariant which says that a flag for errors is never set.
    Sensitive(String),
    /// The premise of an implication in a predicate was true, so its conclusion was checked.
    Premise {
        /// The name of the predicate.
        property: String,
        /// What to say if no run covers this point, as in `self.acked is never true`.
        text: String,
    },
}

impl CatalogueEntry {
    /// Returns a phrase for each bound of the protocol's own code that a run has met so far.
    pub fn own_bounds_met(&self) -> Vec<String> {
        self.own_bounds.as_ref().map_or_else(Vec::new, |bounds| bounds.0())
    }

    /// Creates the catalogue entry of a message-passing protocol from its description and
    /// configuration function.
    pub fn of<P: Protocol>(
        description: Description,
        configure: impl Fn(&Setup) -> Result<P::Config, String> + Send + Sync + 'static,
    ) -> Self {
        let timing = description.timing;
        let configure =
            move |setup: &Setup| Ok(configured_protocol::erase::<P>(configure(setup)?, timing));
        let code = ProtocolFactories {
            configure: Arc::new(configure),
            in_rounds: None,
            runner: |instance| instance.runner(),
            no_panic: Requirement::no_panic,
            symbolic: None,
            anonymous: None,
        };
        Self::new(ProtocolDescriptor::hosted::<P>(description), code)
    }

    /// Creates the catalogue entry of a round-based protocol from its description and configuration
    /// function.
    pub fn of_rounds<R: CataloguedRoundProtocol>(
        description: Description,
        configure: impl Fn(&Setup) -> Result<R::Config, String> + Send + Sync + 'static,
    ) -> Self {
        let in_rounds: ConfigureFn<dyn ConfiguredRounds> =
            Arc::new(move |setup| configure(setup).map(rounds::erase::<R>));
        let code = ProtocolFactories {
            configure: timer_driven(Arc::clone(&in_rounds)),
            in_rounds: Some(in_rounds),
            runner: |instance| instance.runner(),
            no_panic: Requirement::no_panic,
            symbolic: None,
            anonymous: None,
        };
        Self::new(ProtocolDescriptor::in_rounds::<R>(description), code)
    }

    fn new(mut descriptor: ProtocolDescriptor, code: ProtocolFactories) -> Self {
        // A protocol without explicit claims is taken to claim every requirement of its problem.
        if descriptor.claims.is_empty() {
            descriptor.claims =
                descriptor.requirements.iter().map(|one| descriptor.claim(one.name)).collect();
        }
        Self {
            descriptor,
            code,
            invariants: Vec::new(),
            properties: Vec::new(),
            code_points: Arc::default(),
            guarantees: Arc::default(),
            words: None,
            assigned_words: Arc::default(),
            meanings: None,
            databases: None,
            own_bounds: None,
            capabilities: Capabilities::USER,
        }
    }

    /// Adds a requirement to this catalogue entry, and claims that it holds under the protocol's
    /// own fault model.
    pub fn require(&mut self, invariant: Requirement<AnyProblem>) {
        let claim = self.descriptor.claim(invariant.name);
        self.descriptor.claims.push(claim);
        self.invariants.push(invariant);
    }

    /// Adds a property of global states. The protocol claims it, unless it asks what can happen.
    pub fn require_property(&mut self, property: StateProperty) {
        match property.modality {
            Modality::Never => self.invariants.push(property.requirement()),
            _ => self.require(property.requirement()),
        }
        self.properties.push(property);
    }
}

/// Returns the function that configures a round-based protocol to run over message passing.
fn timer_driven(
    in_rounds: ConfigureFn<dyn ConfiguredRounds>,
) -> ConfigureFn<dyn ConfiguredProtocol> {
    Arc::new(move |setup| Ok(timed_rounds::with_timers(setup, in_rounds(setup)?)))
}

/// A registry of protocols, looked up by name or alias. The default one is empty, and the crate
/// `quorate-built-in` has one with Quorate's own protocols.
#[derive(Clone, Debug, Default)]
pub struct Catalogue {
    entries: Vec<CatalogueEntry>,
}

impl Catalogue {
    /// Adds a protocol to the catalogue, replacing any with the same name.
    pub fn add(&mut self, entry: CatalogueEntry) {
        self.entries.retain(|known| known.descriptor.name != entry.descriptor.name);
        self.entries.push(entry);
    }

    /// Returns the protocol with this name, or else the last one added with this alias.
    pub fn find(&self, name: &str) -> Option<&CatalogueEntry> {
        let named = self.entries.iter().find(|entry| entry.descriptor.name == name);
        named
            .or_else(|| self.entries.iter().rfind(|entry| entry.descriptor.aliases.contains(&name)))
    }

    /// Returns true if Quorate's own protocols are among the entries. The course, the errata and
    /// the built-in scenarios refer to them by name.
    pub fn has_built_in(&self) -> bool {
        self.entries.iter().any(|entry| entry.capabilities.origin == Origin::Catalogue)
    }

    /// Returns all protocols, in listing order.
    pub fn entries(&self) -> &[CatalogueEntry] {
        &self.entries
    }

    /// Returns the metadata of each protocol in the catalogue, in listing order.
    pub fn descriptors(&self) -> impl Iterator<Item = &ProtocolDescriptor> {
        self.entries.iter().map(|entry| &entry.descriptor)
    }
}

/// Collects protocols as [`Catalogue::add`] does, so the last one of each name counts.
impl FromIterator<CatalogueEntry> for Catalogue {
    fn from_iter<I: IntoIterator<Item = CatalogueEntry>>(entries: I) -> Self {
        let mut catalogue = Self::default();
        for entry in entries {
            catalogue.add(entry);
        }
        catalogue
    }
}
