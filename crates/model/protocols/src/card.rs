//! A description of a protocol, without its type.

use alloc::format;
use alloc::vec::Vec;

use quorate_kernel::{Faults, Links, Problem, Protocol, Rule, Timing, Value};

use crate::listing::{Bound, Catalogued, Claim, Example, Formed, Listed, Search};
use crate::pieces::{Piece, pieces};
use crate::setup::Parameter;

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

/// The description of a protocol in the catalogue, without its type.
#[derive(Clone, Debug)]
pub struct Card {
    /// See [`Listed::NAME`].
    pub name: &'static str,
    /// See [`Listed::ALIASES`].
    pub aliases: &'static [&'static str],
    /// See [`Listed::TITLE`].
    pub title: &'static str,
    /// See [`Listed::SOURCE`].
    pub source: &'static str,
    /// See [`Listed::NOTES`].
    pub notes: &'static str,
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
    /// See [`Listed::TIMING`].
    pub timing: Timing,
    /// See [`Listed::LINKS`].
    pub links: Links,
    /// See [`Listed::RESTARTS`].
    pub restarts: bool,
    /// See [`Listed::FAULTS`].
    pub faults: Faults,
    /// True if messages are signed.
    pub signed: bool,
    /// See [`Listed::BOUND`].
    pub bound: Bound,
    /// See [`Listed::ROUNDS`].
    pub rounds: &'static str,
    /// See [`Listed::MESSAGES`].
    pub messages: &'static str,
    /// See [`Listed::SPECIAL`].
    pub special: Option<&'static str>,
    /// See [`Listed::ONE_INPUT`].
    pub one_input: bool,
    /// See [`Listed::SEARCH`].
    pub search: Search,
    /// See [`Listed::HEAVY`].
    pub heavy: &'static [(u16, u16)],
    /// See [`Listed::PARAMETERS`].
    pub parameters: &'static [Parameter],
    /// See [`Listed::AT_STAKE`].
    pub at_stake: Option<Value>,
    /// See [`Listed::EXAMPLE`].
    pub example: Option<Example>,
    /// See [`Listed::FIELDS`].
    pub fields: &'static [&'static str],
    /// See [`Listed::rules`].
    pub rules: Vec<Rule>,
    /// See [`Listed::claims`].
    pub claims: Vec<Claim>,
    /// The mutants: its own, and one without each rule.
    pub pieces: Vec<Piece>,
}

impl Card {
    /// True if `check` without bounds searches every run of the protocol's own model.
    pub fn is_searched_whole(&self) -> bool {
        self.in_rounds || (self.search == Search::WHOLE && !self.restarts)
    }

    /// The card of a synchronous protocol.
    pub fn in_rounds<R: Catalogued>() -> Self {
        card::<R, R::Problem>(true, R::SIGNED)
    }

    /// The card of a protocol on a network.
    pub fn hosted<F: Formed>() -> Self {
        card::<F, <F::Protocol as Protocol>::Problem>(false, F::Protocol::SIGNED)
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

fn card<L: Listed, P: Problem>(in_rounds: bool, signed: bool) -> Card {
    let clauses = P::requirements().iter().map(|one| Clause {
        name: one.name,
        aliases: one.aliases,
        text: one.text,
        source: one.source,
    });
    let main_name = |claim: Claim| {
        let all = || P::requirements().iter();
        let exact = all().find(|one| one.name == claim.requirement);
        let meant = exact.or_else(|| all().find(|one| one.aliases.contains(&claim.requirement)));
        Claim { requirement: meant.map_or(claim.requirement, |one| one.name), ..claim }
    };
    Card {
        name: L::NAME,
        aliases: L::ALIASES,
        title: L::TITLE,
        source: L::SOURCE,
        notes: L::NOTES,
        idea: idea(core::any::type_name::<L>()),
        problem: P::NAME,
        requirements: clauses.collect(),
        counts_losses: P::COUNTS_LOSSES,
        watches_crashes: P::WATCHES_CRASHES,
        in_rounds,
        timing: L::TIMING,
        links: L::LINKS,
        restarts: L::RESTARTS,
        faults: L::FAULTS,
        signed,
        bound: L::BOUND,
        rounds: L::ROUNDS,
        messages: L::MESSAGES,
        special: L::SPECIAL,
        one_input: L::ONE_INPUT,
        search: L::SEARCH,
        heavy: L::HEAVY,
        parameters: L::PARAMETERS,
        at_stake: L::AT_STAKE,
        example: L::EXAMPLE,
        fields: L::FIELDS,
        rules: L::rules(),
        claims: L::claims().into_iter().map(main_name).collect(),
        pieces: pieces::<L>(),
    }
}
