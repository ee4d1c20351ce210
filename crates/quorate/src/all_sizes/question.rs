//! Turns a question about all sizes into an automaton and a theorem about it.

use std::collections::BTreeMap;
use std::sync::Arc;

use quorate_all_sizes::{FaultKind, Resilience, Sizes, Theorem, is_covered};
use quorate_catalogue::capabilities::Origin;
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{Bound, Faults, Group, Links, RequirementClass};
use quorate_threshold::Extraction;
use quorate_threshold::automaton::{Automaton, Body};

use crate::catch_panics;
use crate::error::{Error, Result, refuse};
use crate::evidence::{Evidence, Explored, Finding, OpenReason};
use crate::experiment::{Experiment, Required};
use crate::question::Size;
use crate::statistics::{AllSizes, Statistics};
use crate::text::text;

/// The keys that a proof for all sizes honours.
const HONOURED: &[&str] = &[
    "n",
    "f",
    "values",
    "set",
    "mutant",
    "faults",
    "links",
    "require",
    "seed",
    "all-sizes",
    "weakest-bound",
];

/// The requirements on quorums, with their texts.
const QUORUM_REQUIREMENTS: [(&str, &str); 2] = [
    ("quorum-intersection", "any two quorums share a process that does not lie"),
    ("quorum-availability", "the correct processes are a quorum"),
];

/// A question about all sizes.
pub(super) struct AllSizesQuestion {
    pub(super) experiment: Experiment,
    pub(super) automaton: Automaton,
    /// The theorem to prove, which has only the requirements that the method covers.
    pub(super) theorem: Theorem,
    pub(super) required: Vec<Required>,
}

/// Reads the automaton of a protocol off its handlers.
pub(crate) fn extract(
    experiment: &Experiment,
    faults: FaultKind,
    has_restarts: bool,
) -> Result<Automaton> {
    let name = experiment.descriptor.name;
    let Some(code) = &experiment.code.symbolic else {
        let remedy = if experiment.capabilities.origin == Origin::Catalogue {
            text!("check one size with `n` and `f`")
        } else {
            text!(
                "write it with ThresholdRounds or ThresholdHandlers, and in Rust call \
                with_automaton on it (see docs/all-sizes.md)"
            )
        };
        refuse!(
            "{name} cannot be proved for all sizes: its handlers see the names of processes or \
             keep numbers in their state, and do not only count messages; {remedy:text}"
        );
    };
    let (setup, has_traitors) = (experiment.setup(), faults == FaultKind::Byzantine);
    let (mutation, values) = (experiment.mutation(), &experiment.names.values[..]);
    let read = || {
        (code.automaton)(&Extraction {
            setup: &setup,
            mutation,
            values,
            has_traitors,
            has_restarts,
        })
    };
    let automaton = catch_panics::contain(read).map_err(|panic| format!("on some path it {panic}"));
    automaton
        .and_then(|result| result)
        .map_err(|why| Error::question(format!("{name} cannot be proved for all sizes: {why}")))
}

impl AllSizesQuestion {
    pub(super) fn new(experiment: &Experiment) -> Result<Self> {
        if let Some(key) = experiment.question.key_other_than(HONOURED) {
            refuse!(key => "a proof for all sizes covers every input and every fault of the \
                protocol's model: leave out `{key}`");
        }
        let faults = match experiment.faults {
            Faults::None => FaultKind::None,
            Faults::Crash => FaultKind::Crash,
            Faults::Byzantine => FaultKind::Byzantine,
            _ => {
                refuse!("faults" => "a proof for all sizes knows crashes and traitors, and no \
                    omissions: check one size with `n` and `f`")
            }
        };
        if experiment.descriptor.in_rounds && experiment.given_links().is_some() {
            refuse!("links" => "a proof for all sizes knows synchronous rounds only without \
                losses: leave out `links`");
        }
        let has_restarts = experiment.model().is_some_and(|model| model.restarts);
        let has_losses = experiment.model().is_some_and(|model| model.links == Links::Lossy);
        let (mut plain, named) = (experiment.clone(), &experiment.question.subject.require);
        plain
            .question
            .subject
            .require
            .retain(|name| QUORUM_REQUIREMENTS.iter().all(|(known, _)| known != name));
        let is_only_quorums = plain.question.subject.require.is_empty() && !named.is_empty();
        let own = plain
            .requirements()?
            .required
            .into_iter()
            .filter(|required| !is_no_panic(required.name) && !is_only_quorums);
        let automaton = extract(experiment, faults, has_restarts)?;
        let is_asked = |name: &str| match named.is_empty() {
            true => matches!(automaton.body, Body::Quorums(_)),
            false => named.iter().any(|other| other == name),
        };
        let quorums = QUORUM_REQUIREMENTS.into_iter().filter(|(name, _)| is_asked(name));
        let class = RequirementClass::Safety;
        let quorums = quorums.map(|(name, text)| Required {
            name,
            text,
            class,
            promised: true,
            is_own: false,
            is_claimed: true,
            asks_if_reachable: false,
        });
        let required: Vec<Required> = quorums.chain(own).collect();
        let mut theorem = Theorem {
            requirements: Vec::new(),
            sizes: sizes(experiment)?,
            faults,
            has_restarts,
            has_losses,
        };
        let covered =
            required.iter().filter(|required| is_covered(&automaton, &theorem, required.name));
        theorem.requirements = covered.map(|required| required.name.into()).collect();
        Ok(Self { experiment: experiment.clone(), automaton, theorem, required })
    }

    pub(super) fn is_of_quorums(&self) -> bool {
        matches!(self.automaton.body, Body::Quorums(_))
    }

    /// Returns the names of the requirements that the method does not cover.
    pub(super) fn uncovered(&self) -> Vec<&'static str> {
        let names = self.required.iter().map(|required| required.name);
        names
            .filter(|name| !self.theorem.requirements.iter().any(|covered| covered == name))
            .collect()
    }

    /// Returns the summary of an attempt at these sizes that has proved nothing.
    pub(super) fn summary(&self, sizes: Sizes) -> AllSizes {
        AllSizes {
            sizes,
            proved: None,
            uncovered: self.uncovered(),
            is_of_quorums: self.is_of_quorums(),
            threshold: None,
            lemmas: Vec::new(),
            queries: 0,
            grid: BTreeMap::new(),
        }
    }

    /// Returns the evidence that these requirements are `proved`. One that the method does not
    /// cover is left out, unless it is named, or only the quorums of the protocol are known.
    pub(super) fn evidence(&self, proved: &[String], summary: AllSizes) -> Evidence {
        let needs_all =
            !self.experiment.question.subject.require.is_empty() || self.is_of_quorums();
        let finding = |required: &Required| match summary.uncovered.contains(&required.name) {
            true => needs_all.then_some(Finding::Open(OpenReason::BeyondMethod)),
            false if proved.iter().any(|name| name == required.name) => {
                Some(Finding::Holds(Arc::new(self.experiment.scope.clone())))
            }
            false => Some(Finding::Open(OpenReason::Unproved)),
        };
        Evidence {
            explored: Explored::Sizes(summary.sizes),
            findings: self
                .required
                .iter()
                .filter_map(|required| Some((*required, finding(required)?)))
                .collect(),
            statistics: Statistics { all_sizes: Some(summary), ..Statistics::default() },
            ..Evidence::new(&self.experiment)
        }
    }
}

/// Returns the sizes within the protocol's bound, with n or f fixed if the question gives it.
fn sizes(experiment: &Experiment) -> Result<Sizes> {
    let (Size { n, f }, Group { n: given_n, f: given_f }) =
        (&experiment.question.group, experiment.group);
    if n.is_some() && f.is_some() {
        return Ok(Sizes::exactly(given_n, given_f));
    }
    let bound = experiment.descriptor.bound;
    let Some(mut sizes) = linear_sizes(bound) else {
        refuse!("the bound {bound:?} is not of the form an >= bf + c: give both `n` and `f`");
    };
    sizes.n = n.map(|_| [given_n; 2]);
    sizes.f = f.map(|_| [given_f; 2]).or(sizes.f);
    if sizes.n.is_some() && !sizes.contains(given_n, 0) {
        refuse!("no f fits n = {given_n} and {bound:?}: give `f` too");
    }
    Ok(sizes)
}

/// Finds the linear form of a bound, which is known only as a predicate.
fn linear_sizes(bound: Bound) -> Option<Sizes> {
    let groups = || (0..=24).flat_map(|f| (f + 1..=400).map(move |n| Group { n, f }));
    let fits = |sizes: &Sizes| {
        groups().all(|group| sizes.contains(group.n, group.f) == (bound.admits)(group))
    };
    let constants = || [1].into_iter().chain(-8..=16);
    let factors = (1..=4).flat_map(|per_n| (per_n..=12 * per_n).map(move |per_f| (per_n, per_f)));
    let bounds = factors.flat_map(|(per_n, per_f)| {
        constants().map(move |constant| Resilience { per_n, per_f, constant })
    });
    let without_faults = Sizes { f: Some([0, 0]), ..Sizes::within(Resilience::ANY) };
    [without_faults].into_iter().chain(bounds.map(Sizes::within)).find(fits)
}
