//! Turns a question about all sizes into an automaton and a theorem about it.
//!
//! A *size* is a number n of processes with a number f of faults. The *automaton* describes a
//! process that only counts messages, and is read off the protocol's handlers. For some protocols
//! it has only the sizes of their quorums. The *theorem* says which requirements the automaton
//! meets, at which sizes and with which faults. A requirement is *covered* if the method can state
//! it for this automaton, and only covered requirements are in the theorem.

use quorate_all_sizes::{FaultKind, Sizes, Theorem, is_covered};
use quorate_catalogue::capabilities::Origin;
use quorate_kernel::Links;
use quorate_kernel::any::is_no_panic;
use quorate_simulator::catch_panics;
use quorate_threshold::Extraction;
use quorate_threshold::automaton::{Automaton, Body};

use crate::all_sizes::reach;
use crate::error::{Error, Result, refuse};
use crate::evidence::{Evidence, Explored, Finding, OpenReason};
use crate::experiment::{Experiment, QUORUM_REQUIREMENTS, Required};
use crate::statistics::{AllSizes, Statistics};
use crate::text::text;

/// A question about all sizes.
pub(crate) struct AllSizesQuestion {
    pub(crate) experiment: Experiment,
    pub(crate) automaton: Automaton,
    /// The theorem to prove, which has only the requirements that the method covers.
    pub(crate) theorem: Theorem,
    pub(crate) required: Vec<Required>,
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
                "if it has ballots, terms or views, get each from ballot_above or epoch_above, and \
                in Rust use VotingHandlers and with_voters; otherwise write it with \
                ThresholdRounds or ThresholdHandlers, and in Rust call with_automaton on it \
                (see docs/how-to/unbounded-proofs.md)"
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
    /// Extracts the automaton, and states the theorem for these `sizes`.
    ///
    /// # Errors
    /// If the protocol has no automaton, or no theorem covers the runs of the experiment.
    pub(crate) fn new(experiment: &Experiment, sizes: Sizes) -> Result<Self> {
        let faults = reach::faults(experiment)?;
        if reach::may_lack_input(experiment) {
            refuse!("a proof for all sizes does not cover a missing input");
        }
        let has_restarts = reach::has_restarts(experiment);
        let has_losses = experiment.model().is_some_and(|model| model.links == Links::Lossy);

        let of_protocol = experiment.requirements()?.required;
        let automaton = extract(experiment, faults, has_restarts)?;
        let mut required = quorum_requirements(experiment, &automaton);
        required.extend(of_protocol);

        let mut theorem =
            Theorem { requirements: Vec::new(), sizes, faults, has_restarts, has_losses };
        for required in &required {
            let is_reached = !required.class.is_liveness() || reach::covers_liveness(experiment);
            if is_reached && is_covered(&automaton, &theorem, required.name) {
                theorem.requirements.push(required.name.into());
            }
        }
        Ok(Self { experiment: experiment.clone(), automaton, theorem, required })
    }

    /// Returns true if only the protocol's quorums are known, and not its steps.
    pub(crate) fn is_of_quorums(&self) -> bool {
        matches!(self.automaton.body, Body::Quorums(_))
    }

    /// Returns true if the method covers a requirement. A panic on any path fails the extraction of
    /// the steps, so an automaton that has them shows that no handler panics.
    fn covers(&self, name: &str) -> bool {
        is_no_panic(name) && !self.is_of_quorums()
            || self.theorem.requirements.iter().any(|covered| covered == name)
    }

    /// Returns the summary of an attempt at these sizes that has proved nothing.
    pub(super) fn summary(&self, sizes: Sizes) -> AllSizes {
        let names = self.required.iter().map(|required| required.name);
        AllSizes {
            uncovered: names.filter(|name| !self.covers(name) && !is_no_panic(name)).collect(),
            is_of_quorums: self.is_of_quorums(),
            ..AllSizes::new(sizes)
        }
    }

    /// Returns the evidence that the requirements in `proved` hold, and that the others are open.
    pub(super) fn evidence(&self, proved: &[String], summary: AllSizes) -> Evidence {
        let covered = reach::covered_scope(&self.experiment, summary.sizes);

        let mut findings = Vec::new();
        for required in &self.required {
            let is_proved = proved.iter().any(|name| name == required.name)
                || is_no_panic(required.name) && !proved.is_empty();
            let finding = if !self.covers(required.name) {
                Finding::Open(OpenReason::BeyondMethod)
            } else if is_proved {
                Finding::Holds(covered.clone())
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

/// Returns the requirements on quorums that the question names. If it names no requirement at all,
/// they apply to an automaton that has only quorums.
fn quorum_requirements(experiment: &Experiment, automaton: &Automaton) -> Vec<Required> {
    let named = &experiment.question.subject.require;
    let is_asked = |required: &Required| {
        if named.is_empty() {
            matches!(automaton.body, Body::Quorums(_))
        } else {
            named.iter().any(|given| given == required.name && experiment.is_on_quorums(given))
        }
    };
    QUORUM_REQUIREMENTS.into_iter().filter(is_asked).collect()
}
