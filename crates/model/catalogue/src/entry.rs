//! The protocols that a program knows.

use std::sync::LazyLock;

use quorate_kernel::Requirement;
use quorate_kernel::any::AnyProblem;
use quorate_protocols::consensus::mmr::Mmr;
use quorate_protocols::consensus::paxos::Paxos;
use quorate_protocols::log::raft::{self, Raft};
use quorate_protocols::{
    Card, Catalogued, Claim, Formed, HostedVisitor, Listed, Setup, Visitor, cards, visit,
    visit_hosted,
};
use quorate_simulator::{AnyInstance, Runner};

use crate::configured::{self, Configured};
use crate::rounds::{self, ConfiguredRounds};
use crate::timed;

/// Configures a protocol for a setup.
///
/// # Errors
/// A sentence that says what does not fit and what would.
pub type Configure<C> = fn(&Setup<'_>) -> Result<Box<C>, String>;

/// The functions of a protocol that know its types.
#[derive(Clone, Copy, Debug)]
pub struct Code {
    /// Configures it.
    pub configure: Configure<dyn Configured>,
    /// The same for synchronous rounds, if it is one of these.
    pub in_rounds: Option<Configure<dyn ConfiguredRounds>>,
    /// Makes many runs: the same as without the types.
    pub runner: for<'t> fn(AnyInstance<'t>) -> Box<dyn Runner + 't>,
}

impl Code {
    /// The functions of a protocol on a network.
    pub const fn of<F: Formed>() -> Self {
        Self {
            configure: configured::configure::<F>,
            in_rounds: None,
            runner: |cast| cast.runner(),
        }
    }

    /// The functions of a protocol on a network of which millions of runs are made: what makes them
    /// is compiled for its types, and takes two thirds of the time.
    pub const fn swept<F: Formed>() -> Self {
        Self { runner: |cast| Box::new(cast.typed::<F::Protocol>()), ..Self::of::<F>() }
    }

    /// The functions of a synchronous protocol.
    pub const fn of_rounds<R: Catalogued>() -> Self {
        Self {
            configure: timed::configure::<R>,
            in_rounds: Some(rounds::configure::<R>),
            runner: |cast| cast.runner(),
        }
    }
}

struct Make;

impl HostedVisitor for Make {
    type Out = Code;

    fn visit<F: Formed>(self) -> Code {
        Code::of::<F>()
    }
}

impl Visitor for Make {
    type Out = Code;

    fn visit<R: Catalogued>(self) -> Code {
        Code::of_rounds::<R>()
    }
}

/// Those of which millions of runs are made.
const SWEPT: [(&str, Code); 6] = [
    (Paxos::NAME, Code::swept::<Paxos>()),
    (<Raft as Listed>::NAME, Code::swept::<Raft>()),
    (raft::Plain::NAME, Code::swept::<raft::Plain>()),
    (raft::NoPreVote::NAME, Code::swept::<raft::NoPreVote>()),
    (raft::SingleServer::NAME, Code::swept::<raft::SingleServer>()),
    (Mmr::NAME, Code::swept::<Mmr>()),
];

/// A protocol: what is said of it, and its code.
#[derive(Clone, Debug)]
pub struct Entry {
    /// Its description.
    pub card: Card,
    /// Its code.
    pub code: Code,
    /// Requirements of its own, besides those of its problem.
    pub invariants: Vec<Requirement<AnyProblem>>,
    /// True unless it is of the project's catalogue, whose tests check what it declares. A panic
    /// of its code is then a violation, and no defect of the program.
    pub is_own: bool,
}

impl Entry {
    /// A protocol on a network.
    pub fn of<F: Formed>() -> Self {
        Self {
            card: Card::hosted::<F>(),
            code: Code::of::<F>(),
            invariants: Vec::new(),
            is_own: true,
        }
    }

    /// A synchronous protocol.
    pub fn of_rounds<R: Catalogued>() -> Self {
        Self {
            card: Card::in_rounds::<R>(),
            code: Code::of_rounds::<R>(),
            invariants: Vec::new(),
            is_own: true,
        }
    }

    /// Requires something else of it: in the model that it is built for, whatever fails there.
    pub fn require(&mut self, invariant: Requirement<AnyProblem>) {
        let card = &mut self.card;
        let mut claim = Claim::new(invariant.name, card.faults, card.bound);
        (claim.timing, claim.links, claim.restarts) = (card.timing, card.links, card.restarts);
        card.claims.push(claim);
        self.invariants.push(invariant);
    }
}

/// Protocols by name.
#[derive(Clone, Debug)]
pub struct Catalogue {
    entries: Vec<Entry>,
}

/// The protocols of the project.
static KNOWN: LazyLock<Catalogue> = LazyLock::new(|| {
    let code = |name: &str| {
        let swept = SWEPT.iter().find(|(swept, _)| *swept == name).map(|(_, code)| *code);
        swept.or_else(|| visit(name, Make)).or_else(|| visit_hosted(name, Make))
    };
    let entry = |card: Card| {
        Some(Entry { code: code(card.name)?, card, invariants: Vec::new(), is_own: false })
    };
    Catalogue { entries: cards().into_iter().filter_map(entry).collect() }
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

    /// The protocol with this name or alias.
    pub fn find(&self, name: &str) -> Option<&Entry> {
        let is = |entry: &&Entry| entry.card.name == name || entry.card.aliases.contains(&name);
        self.entries.iter().find(is)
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
