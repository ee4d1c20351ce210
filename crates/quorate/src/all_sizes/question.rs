//! Turns a question about all sizes into an automaton and a theorem about it.
//!
//! A *size* is a number n of processes with a number f of faults. The *automaton* describes a
//! process that only counts messages, and is read off the protocol's handlers. For some protocols
//! it has only the sizes of their quorums. The *theorem* says which requirements the automaton
//! meets, at which sizes and with which faults. A requirement is *covered* if the method can state
//! it for this automaton, and only covered requirements are in the theorem.
//!
//! The protocol's *bound* says which sizes it tolerates, such as n > 3f. *Evidence* is the result
//! from which the judge makes a verdict, and has a *finding* for each requirement.

use std::collections::BTreeMap;
use std::sync::Arc;

use quorate_all_sizes::{FaultKind, Resilience, Sizes, Theorem, is_covered};
use quorate_catalogue::capabilities::Origin;
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{Bound, Faults, Group, Links, RequirementClass};
use quorate_simulator::catch_panics;
use quorate_threshold::Extraction;
use quorate_threshold::automaton::{Automaton, Body};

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

/// Refuses an option that a proof for all sizes would ignore.
pub(super) fn refuse_other_keys(experiment: &Experiment) -> Result<()> {
    if let Some(key) = experiment.question.key_other_than(HONOURED) {
        refuse!(key => "a proof for all sizes covers every input and every fault of the \
            protocol's model: leave out `{key}`");
    }
    Ok(())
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
                with_automaton on it; for consensus with ballots, use ballot_above in Python, and \
                VotingHandlers and with_voters in Rust (see docs/how-to/unbounded-proofs.md)"
            )
        };
        refuse!(
            "{name} cannot be proved for all sizes: that needs handlers that only count \
             messages, but these may tell processes apart or store numbers; {remedy:text}"
        );
    };

    let setup = experiment.setup();
    let extraction = Extraction {
        setup: &setup,
        mutation: experiment.mutation(),
        values: &experiment.names.values[..],
        has_traitors: faults == FaultKind::Byzantine,
        has_restarts,
    };

    // The extraction calls the protocol's handlers, which may panic.
    let automaton = match catch_panics::contain(|| (code.automaton)(&extraction)) {
        Ok(automaton) => automaton,
        Err(panic) => Err(format!("on some path it {panic}")),
    };
    automaton
        .map_err(|why| Error::question(format!("{name} cannot be proved for all sizes: {why}")))
}

impl AllSizesQuestion {
    /// Extracts the automaton and states the theorem. An option that the proof would ignore is
    /// refused, so that the theorem answers the question that was asked.
    pub(super) fn new(experiment: &Experiment) -> Result<Self> {
        refuse_other_keys(experiment)?;
        let faults = match experiment.faults {
            Faults::None => FaultKind::None,
            Faults::Crash => FaultKind::Crash,
            Faults::Byzantine => FaultKind::Byzantine,
            _ => {
                refuse!("faults" => "a proof for all sizes supports crashes and Byzantine faults, \
                    but not omissions: check one size with `n` and `f`")
            }
        };
        if experiment.descriptor.in_rounds && experiment.given_links().is_some() {
            refuse!("links" => "a proof for all sizes knows synchronous rounds only without \
                losses: leave out `links`");
        }
        let has_restarts = experiment.model().is_some_and(|model| model.restarts);
        let has_losses = experiment.model().is_some_and(|model| model.links == Links::Lossy);

        let of_protocol = protocol_requirements(experiment)?;
        let automaton = extract(experiment, faults, has_restarts)?;
        let mut required = quorum_requirements(experiment, &automaton);
        required.extend(of_protocol);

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

    /// Returns true if only the protocol's quorums are known, and not its steps.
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
            is_of_ballots: false,
            threshold: None,
            lemmas: Vec::new(),
            queries: 0,
            grid: BTreeMap::new(),
        }
    }

    /// Returns the evidence that the requirements in `proved` hold, and that the others are open.
    /// An uncovered requirement is left out, unless it is named or only the quorums of the protocol
    /// are known. The summary lists it in any case.
    pub(super) fn evidence(&self, proved: &[String], summary: AllSizes) -> Evidence {
        let needs_all =
            !self.experiment.question.subject.require.is_empty() || self.is_of_quorums();

        let mut findings = Vec::new();
        for required in &self.required {
            let finding = if summary.uncovered.contains(&required.name) {
                if !needs_all {
                    continue;
                }
                Finding::Open(OpenReason::BeyondMethod)
            } else if proved.iter().any(|name| name == required.name) {
                // `new` has refused each option that the proof would ignore, so it covers the asked
                // runs.
                Finding::Holds(Arc::new(self.experiment.scope.clone()))
            } else {
                Finding::Open(OpenReason::Unproved)
            };
            findings.push((*required, finding));
        }

        Evidence {
            explored: Explored::Sizes(summary.sizes),
            findings,
            statistics: Statistics { all_sizes: Some(summary), ..Statistics::default() },
            ..Evidence::new(&self.experiment)
        }
    }
}

/// Returns the protocol's requirements that the question asks for. `no-panic` is not among them,
/// because a panic on any path already fails the extraction.
fn protocol_requirements(experiment: &Experiment) -> Result<Vec<Required>> {
    // The protocol does not know the requirements on quorums, and would refuse their names.
    let mut without_quorums = experiment.clone();
    let named = &mut without_quorums.question.subject.require;
    named.retain(|name| QUORUM_REQUIREMENTS.iter().all(|(known, _)| known != name));
    let names_only_quorums = named.is_empty() && !experiment.question.subject.require.is_empty();

    let selection = without_quorums.requirements()?;
    if names_only_quorums {
        return Ok(Vec::new());
    }
    Ok(selection.required.into_iter().filter(|required| !is_no_panic(required.name)).collect())
}

/// Returns the requirements on quorums that the question names. If it names no requirement at all,
/// they apply to an automaton that has only quorums.
fn quorum_requirements(experiment: &Experiment, automaton: &Automaton) -> Vec<Required> {
    let named = &experiment.question.subject.require;

    let mut required = Vec::new();
    for (name, text) in QUORUM_REQUIREMENTS {
        let is_asked = if named.is_empty() {
            matches!(automaton.body, Body::Quorums(_))
        } else {
            named.iter().any(|given| given == name)
        };
        if is_asked {
            required.push(Required {
                name,
                text,
                class: RequirementClass::Safety,
                promised: true,
                is_own: false,
                is_claimed: true,
                asks_if_reachable: false,
            });
        }
    }
    required
}

/// Returns the sizes within the protocol's bound, with n or f fixed if the question gives it. If it
/// gives both, that one size is meant, even outside the bound.
pub(super) fn sizes(experiment: &Experiment) -> Result<Sizes> {
    let Size { n, f } = &experiment.question.group;
    let Group { n: given_n, f: given_f } = experiment.group;
    if n.is_some() && f.is_some() {
        return Ok(Sizes::exactly(given_n, given_f));
    }

    let bound = experiment.descriptor.bound;
    let Some(mut sizes) = linear_sizes(bound) else {
        refuse!("the bound {bound:?} is not of the form an >= bf + c: give both `n` and `f`");
    };

    if f.is_some() {
        sizes.f = Some([given_f, given_f]);
    }
    if n.is_some() {
        sizes.n = Some([given_n, given_n]);
        if !sizes.contains(given_n, 0) {
            refuse!("no f fits n = {given_n} and {bound:?}: give `f` too");
        }
    }
    Ok(sizes)
}

/// Finds the linear form an >= bf + c of a bound, which is known only as a predicate.
///
/// The result is the first form that agrees with the predicate for all f <= 24 and n <= 400. If the
/// two differed beyond that, the verdict would still be true, because it names the form.
fn linear_sizes(bound: Bound) -> Option<Sizes> {
    let groups = || (0..=24).flat_map(|f| (f + 1..=400).map(move |n| Group { n, f }));
    let fits = |sizes: Sizes| {
        groups().all(|group| sizes.contains(group.n, group.f) == (bound.admits)(group))
    };

    let without_faults = Sizes { f: Some([0, 0]), ..Sizes::within(Resilience::ANY) };
    if fits(without_faults) {
        return Some(without_faults);
    }

    for per_n in 1..=4 {
        for per_f in per_n..=12 * per_n {
            // Several constants may fit, and 1 gives the usual form, as in n > 3f.
            for constant in [1].into_iter().chain(-8..=16) {
                let sizes = Sizes::within(Resilience { per_n, per_f, constant });
                if fits(sizes) {
                    return Some(sizes);
                }
            }
        }
    }
    None
}
