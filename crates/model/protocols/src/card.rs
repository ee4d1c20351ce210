//! A protocol's description, with what follows from its types.

use alloc::format;
use alloc::vec::Vec;
use core::ops::{Deref, DerefMut};

use quorate_kernel::{Description, Problem, Protocol, Rounds, Search, Timing};

use crate::pieces::{Piece, pieces};

/// A requirement of a problem, for people.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Clause {
    /// See [`Requirement::name`](quorate_kernel::Requirement::name).
    pub name: &'static str,
    /// Other names for exactly the same.
    pub aliases: &'static [&'static str],
    /// One sentence.
    pub text: &'static str,
    /// The source of this sentence.
    pub source: &'static str,
}

/// A protocol's [`Description`], whose fields it has, with what follows from the protocol's types.
///
/// Its `claims` have the promises too, and call each requirement by its main name.
#[derive(Clone, Debug)]
pub struct Card {
    description: Description,
    /// The idea of its proof in a few sentences, from the top of the protocol's file; empty if
    /// there is none.
    pub idea: &'static str,
    /// The problem's name.
    pub problem: &'static str,
    /// The requirements of the problem.
    pub requirements: Vec<Clause>,
    /// See [`Problem::COUNTS_LOSSES`].
    pub counts_losses: bool,
    /// See [`Problem::WATCHES_CRASHES`].
    pub watches_crashes: bool,
    /// True if it is one of the synchronous model, written in rounds.
    pub in_rounds: bool,
    /// True if messages are signed.
    pub signed: bool,
    /// The bounds of `check` on a network where none are given.
    pub search: Search,
    /// The mutants: its own, and one without each rule.
    pub pieces: Vec<Piece>,
}

impl Deref for Card {
    type Target = Description;

    fn deref(&self) -> &Description {
        &self.description
    }
}

impl DerefMut for Card {
    fn deref_mut(&mut self) -> &mut Description {
        &mut self.description
    }
}

impl Card {
    /// True if `check` without bounds searches every run of the protocol's own model.
    pub fn is_searched_whole(&self) -> bool {
        self.in_rounds || (self.search == Search::WHOLE && !self.restarts)
    }

    /// The card of a synchronous protocol.
    pub fn in_rounds<R: Rounds>(description: Description) -> Self {
        let description = Description { timing: Timing::Synchronous, ..description };
        let card = card::<R::Problem>(description, core::any::type_name::<R>());
        Self { in_rounds: true, signed: R::SIGNED, ..card }
    }

    /// The card of a protocol on a network.
    pub fn hosted<P: Protocol>(description: Description) -> Self {
        Self { signed: P::SIGNED, ..card::<P::Problem>(description, core::any::type_name::<P>()) }
    }
}

/// The idea of each protocol, with the path of its module.
const IDEAS: &[(&str, &str)] = &include!(concat!(env!("OUT_DIR"), "/ideas.rs"));

/// The idea of the protocol with this type: that of the innermost module that has one.
fn idea(type_name: &str) -> &'static str {
    let path = type_name.split('<').next().unwrap_or_default();
    let within = IDEAS.iter().filter(|(module, _)| path.starts_with(&format!("{module}::")));
    within.max_by_key(|(module, _)| module.len()).map_or("", |(_, idea)| idea)
}

fn card<P: Problem>(mut description: Description, type_name: &str) -> Card {
    let clauses = P::requirements().iter().map(|one| Clause {
        name: one.name,
        aliases: one.aliases,
        text: one.text,
        source: one.source,
    });
    let promised: Vec<_> = description.promises.iter().map(|one| description.claim(one)).collect();
    description.claims.splice(..0, promised);
    for claim in &mut description.claims {
        let all = || P::requirements().iter();
        let exact = all().find(|one| one.name == claim.requirement);
        let meant = exact.or_else(|| all().find(|one| one.aliases.contains(&claim.requirement)));
        claim.requirement = meant.map_or(claim.requirement, |one| one.name);
    }
    let is_timed = description.timing == Timing::Synchronous;
    let search = if is_timed { Search::NONE } else { Search::WHOLE };
    Card {
        idea: idea(type_name),
        problem: P::NAME,
        requirements: clauses.collect(),
        counts_losses: P::COUNTS_LOSSES,
        watches_crashes: P::WATCHES_CRASHES,
        in_rounds: false,
        signed: false,
        search: description.default_search.unwrap_or(search),
        pieces: pieces(&description),
        description,
    }
}
