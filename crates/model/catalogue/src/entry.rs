//! The protocols that a program knows.

use std::fmt::{self, Debug};
use std::sync::{Arc, LazyLock};

use quorate_kernel::any::{AnyProblem, Property};
use quorate_kernel::{Description, Protocol, Requirement, Setup};
use quorate_protocols::consensus::mmr::Mmr;
use quorate_protocols::consensus::paxos::Paxos;
use quorate_protocols::log::raft::Raft;
use quorate_protocols::{Card, Catalogued, Each, each};
use quorate_simulator::{AnyInstance, Runner};

use crate::configured::{self, Configured};
use crate::rounds::{self, ConfiguredRounds};
use crate::timed;

/// Configures a protocol for a setup. The error says what does not fit and what would.
pub type Configure<C> = Arc<dyn Fn(&Setup) -> Result<Box<C>, String> + Send + Sync>;

/// Makes many runs of a protocol.
type MakeRunner = for<'t> fn(AnyInstance<'t>) -> Box<dyn Runner + 't>;

/// The functions of a protocol that know its types.
#[derive(Clone)]
pub struct Code {
    /// Configures it.
    pub configure: Configure<dyn Configured>,
    /// The same for synchronous rounds, if it is one of these.
    pub in_rounds: Option<Configure<dyn ConfiguredRounds>>,
    /// Makes many runs: the same as without the types.
    pub runner: MakeRunner,
}

impl Debug for Code {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Code").finish_non_exhaustive()
    }
}

/// A protocol: what is said of it, and its code.
#[derive(Clone, Debug)]
pub struct Entry {
    /// Its description.
    pub card: Card,
    /// Its code.
    pub code: Code,
    /// Requirements of its own, besides those of its problem.
    pub invariants: Vec<Requirement<AnyProblem>>,
    /// The properties of global states that some of these judge.
    pub properties: Vec<Property>,
    /// True unless it is of the project's catalogue, whose tests check what it declares. A panic
    /// of its code is then a violation, and no defect of the program.
    pub is_own: bool,
}

impl Entry {
    /// A protocol on a network, with a description and the function that configures it.
    pub fn of<P: Protocol>(
        description: Description,
        configure: impl Fn(&Setup) -> Result<P::Config, String> + Send + Sync + 'static,
    ) -> Self {
        let timing = description.timing;
        let configure = move |setup: &Setup| Ok(configured::with::<P>(configure(setup)?, timing));
        let code =
            Code { configure: Arc::new(configure), in_rounds: None, runner: |it| it.runner() };
        Self::new(Card::hosted::<P>(description), code)
    }

    /// A synchronous protocol with a description.
    pub fn of_rounds<R: Catalogued>(description: Description) -> Self {
        let code = Code {
            configure: Arc::new(timed::configure::<R>),
            in_rounds: Some(Arc::new(rounds::configure::<R>)),
            runner: |it| it.runner(),
        };
        Self::new(Card::in_rounds::<R>(description), code)
    }

    fn new(mut card: Card, code: Code) -> Self {
        // A protocol that promises nothing in particular is held to its whole problem.
        if card.claims.is_empty() {
            card.claims = card.requirements.iter().map(|one| card.claim(one.name)).collect();
        }
        Self { card, code, invariants: Vec::new(), properties: Vec::new(), is_own: true }
    }

    /// Requires something else of it: in the model that it is built for, whatever fails there.
    pub fn require(&mut self, invariant: Requirement<AnyProblem>) {
        let claim = self.card.claim(invariant.name);
        self.card.claims.push(claim);
        self.invariants.push(invariant);
    }

    /// Requires a property of its global states.
    pub fn require_property(&mut self, property: Property) {
        self.require(property.requirement());
        self.properties.push(property);
    }
}

impl Each for Entry {
    type Out = Self;

    fn in_rounds<R: Catalogued>() -> Self {
        Self::of_rounds::<R>(R::describe())
    }

    fn hosted<P: Protocol>(
        description: Description,
        configure: quorate_protocols::Configure<P>,
    ) -> Self {
        Self::of::<P>(description, configure)
    }
}

/// Protocols by name.
#[derive(Clone, Debug)]
pub struct Catalogue {
    entries: Vec<Entry>,
}

/// The protocols of which millions of runs are made. A simulator that is compiled for their types
/// takes two thirds of the time.
const SWEPT: [(&[&str], MakeRunner); 3] = [
    (&["paxos"], |it| Box::new(it.typed::<Paxos>())),
    (&["raft", "raft-plain", "raft-no-prevote", "raft-single-server"], |it| {
        Box::new(it.typed::<Raft>())
    }),
    (&["mmr"], |it| Box::new(it.typed::<Mmr>())),
];

/// The protocols of the project.
static KNOWN: LazyLock<Catalogue> = LazyLock::new(|| {
    let mut entries = each::<Entry>();
    for Entry { card, code, is_own, .. } in &mut entries {
        let swept = SWEPT.iter().find(|(names, _)| names.contains(&card.name));
        (code.runner, *is_own) = (swept.map_or(code.runner, |(_, runner)| *runner), false);
    }
    Catalogue { entries }
});

impl Catalogue {
    /// The protocols of the project.
    pub fn known() -> &'static Self {
        &KNOWN
    }

    /// Adds a protocol; it takes the place of one with the same name.
    pub fn add(&mut self, entry: Entry) {
        self.entries.retain(|known| known.card.name != entry.card.name);
        self.entries.push(entry);
    }

    /// The protocol with this name, or else the last one that was added with this alias.
    pub fn find(&self, name: &str) -> Option<&Entry> {
        let named = self.entries.iter().find(|entry| entry.card.name == name);
        named.or_else(|| self.entries.iter().rfind(|entry| entry.card.aliases.contains(&name)))
    }

    /// The protocols, in the order of the list.
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// The description of each protocol, in the order of the list.
    pub fn cards(&self) -> impl Iterator<Item = &Card> {
        self.entries.iter().map(|entry| &entry.card)
    }
}

/// The protocol of the project with this name.
pub fn entry(name: &str) -> Option<&'static Entry> {
    Catalogue::known().find(name)
}
