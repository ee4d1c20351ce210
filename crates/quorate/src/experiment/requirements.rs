//! Selects the requirements that are judged.
//!
//! A protocol's problem, such as consensus, has requirements, and the protocol may add invariants.
//! A *claim* of the protocol says that a requirement holds in a certain model. A requirement is
//! *claimed* if that is so for any model, and *promised* if it is so for the model of the question.
//! The engines judge a requirement by its *monitor*.
//!
//! If a question names requirements, those are judged. Otherwise the promised ones are, with those
//! that [`Unclaimed`] adds. A claimed requirement that is not judged is listed as left out.
//!
//! Terms:
//! - The *descriptor* is what a protocol declares about itself, such as the faults, timing and
//!   links that it is made for. Its *bound* says which groups it tolerates. A question is *outside
//!   the bound* if it has more faults, or worse ones.
//! - Faults, timings and links are ordered from the mildest to the worst, so `a > b` means that `a`
//!   is worse.
//! - A requirement is about *progress* if it is liveness or the absence of deadlock.
//! - An *auxiliary output* only tells the requirements of a step inside the protocol, such as a
//!   vote. A protocol makes it only if its setup asks for that.
//! - `no-panic` is the requirement that no handler panics. The built-in protocols do not have it.
//! - A *reachability* requirement negates something that the protocol says can happen.
//! - A protocol's declarations are *trusted* if conformance tests check them, as for the built-in
//!   ones.
//! - *GST* is the time from which a partially synchronous network is timely.

use quorate_catalogue::capabilities::OnPanic;
use quorate_kernel::any::{AnyProblem, Modality, is_no_panic};
use quorate_kernel::{
    Claim, Links, Requirement, RequirementClass, SystemAssumptions, Timing, is_promised, promised,
};
use quorate_simulator::semantics::SystemModel;
use quorate_trace::text::hint;

use crate::error::{Error, Result, refuse};
use crate::experiment::{Experiment, Network};
use crate::task::Task;
use crate::text::text;

/// The largest number of requirements besides `no-panic`. The engines keep sets of them in 64 bits.
const REQUIREMENTS_MAX: usize = 62;

/// Which requirements are judged besides those that the protocol claims in the model that is asked.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unclaimed {
    /// No other requirements are judged, since this is the model that the protocol is made for.
    Nothing,
    /// The safety that the protocol claims in other models is judged. Infinite runs would usually
    /// break its liveness.
    Safety,
    /// All that the protocol claims in other models is judged.
    Elsewhere,
    /// All requirements of the problem are judged, since there are more faults than the protocol
    /// tolerates.
    All,
}

/// A requirement that is judged.
#[derive(Clone, Copy, Debug)]
pub struct Required {
    /// The requirement's name, such as `agreement`.
    pub name: &'static str,
    /// The requirement's definition, in one sentence.
    pub text: &'static str,
    /// Whether the requirement is safety, validity or liveness.
    pub class: RequirementClass,
    /// Whether the protocol claims the requirement in this model.
    pub promised: bool,
    /// Whether the protocol claims the requirement in any model.
    pub(crate) is_claimed: bool,
    /// Whether the requirement was written for this protocol. If so, its coverage tells whether it
    /// was tested.
    pub(crate) is_own: bool,
    /// Whether the requirement asks if something can happen, so that a run that violates it is no
    /// error.
    pub asks_if_reachable: bool,
}

/// The requirements on the sizes of quorums. No run can violate one, so they have no monitors, and
/// only a question about all sizes may name them.
pub(crate) const QUORUM_REQUIREMENTS: [Required; 2] = [
    Required::on_quorums(
        "quorum-intersection",
        "any two quorums share a process that does not lie",
    ),
    Required::on_quorums("quorum-availability", "the correct processes are a quorum"),
];

impl Required {
    const fn on_quorums(name: &'static str, text: &'static str) -> Self {
        Self {
            name,
            text,
            class: RequirementClass::Safety,
            promised: true,
            is_own: false,
            is_claimed: true,
            asks_if_reachable: false,
        }
    }

    /// Returns true for one of the [`QUORUM_REQUIREMENTS`].
    pub(crate) fn is_on_quorums(name: &str) -> bool {
        QUORUM_REQUIREMENTS.iter().any(|required| required.name == name)
    }

    /// Orders requirements by how much their violation matters, with the worst first.
    pub(crate) fn rank(&self) -> (bool, bool) {
        (!self.promised, !self.promised && !self.is_claimed)
    }
}

/// The requirements of an experiment.
#[derive(Clone)]
pub(crate) struct Selection {
    pub(crate) monitors: Vec<Requirement<AnyProblem>>,
    /// The requirements that `monitors` check, in the same order.
    pub(crate) required: Vec<Required>,
    /// The names of the requirements that are claimed only in other models, and are not judged.
    pub(crate) left_out: Vec<&'static str>,
}

impl Experiment {
    /// Decides what is judged besides the promises. If the question goes beyond the model that the
    /// protocol is made for, its author presumably wants to see what breaks there.
    pub(super) fn default_unclaimed(&self) -> Unclaimed {
        let descriptor = &self.descriptor;
        let settings = self.settings();
        let is_own_network = |model: &SystemModel| {
            model.timing <= descriptor.timing
                && model.links <= descriptor.links
                && !model.lossy_disks
        };
        let has_own_links_and_timing = match self.model() {
            Some(model) => is_own_network(model),
            None => !self.fault_model().is_lossy(),
        };
        // A setting that voids a claim also leaves the protocol's own model.
        let is_voided = |claim: &Claim| !claim.applies_with(&settings) && claim.applies_with(&[]);
        let is_own_model = has_own_links_and_timing
            && self.faults <= descriptor.faults
            && !descriptor.claims.iter().any(is_voided);

        let is_outside_bound = self.is_outside_bound();
        match self.task {
            // A single run is cheap to judge, and its verdict says which violations break no
            // promise.
            Task::Run => Unclaimed::Elsewhere,
            Task::Sweep if is_outside_bound => Unclaimed::All,
            Task::Sweep if is_own_model => Unclaimed::Nothing,
            Task::Sweep => Unclaimed::Elsewhere,
            // No prover covers all requirements of a problem.
            Task::AllSizes if is_outside_bound => Unclaimed::Elsewhere,
            // On a network, the rest of the problem gets jobs of its own.
            _ if is_outside_bound && self.network.is_some() => Unclaimed::Elsewhere,
            _ if is_outside_bound => Unclaimed::All,
            _ if is_own_model => Unclaimed::Nothing,
            _ => Unclaimed::Safety,
        }
    }

    /// Returns the model in the terms of a protocol's claims.
    pub(crate) fn assumptions(&self) -> SystemAssumptions {
        let Self { group, faults, .. } = *self;
        let Some(network @ Network { model, .. }) = &self.network else {
            let links = if self.fault_model().is_lossy() { Links::Lossy } else { Links::Strong };
            return SystemAssumptions { links, ..SystemAssumptions::synchronous(group, faults) };
        };

        // A script also times the actions. Only its run shows whether a timer misses its duration.
        let timing = if network.breaks_synchrony(!self.scope.has_exact_durations()) {
            Timing::Partial
        } else {
            model.timing
        };
        // Claims speak of the group, which does not restart if only a role is made to.
        let spares_group = self.descriptor.has_restarts() && !self.descriptor.restarts;
        let restarts = model.restarts && !spares_group;
        SystemAssumptions { group, faults, timing, links: model.links, restarts }
    }

    /// Refuses a selection of no requirement, or of too many. An empty selection is allowed for a
    /// single run, and if there is still something to check: a named or claimed `no-panic`, or a
    /// reachability requirement.
    fn check_count(&self, count: usize, left_out: &[&str]) -> Result<()> {
        let named = &self.question.subject.require;
        let claims = &self.descriptor.claims;
        let is_empty = count == 0
            && named.is_empty()
            && !claims.iter().any(|claim| is_no_panic(claim.requirement));
        if is_empty && self.task != Task::Run && self.reachability().count() == 0 {
            let name = self.descriptor.name;
            let failure = (self.code.no_panic)().name;
            let remedy = match left_out.first() {
                Some(first) => text!("add `require = {first}`"),
                None => text!("give it an invariant"),
            };
            refuse!(
                "nothing is required of {name} here: {remedy:text}, or ask for `require = {failure}`"
            );
        }
        if count > REQUIREMENTS_MAX {
            refuse!(
                "at most {REQUIREMENTS_MAX} requirements can be judged at once: name some with \
                    `require`"
            );
        }
        Ok(())
    }

    /// Selects the requirements that are named, or else those that are claimed. `known` are those
    /// of the problem, and `has_deadline` says whether its deadline applies.
    pub(crate) fn select(
        &self,
        known: Vec<Requirement<AnyProblem>>,
        has_deadline: bool,
    ) -> Result<Selection> {
        let known = self.with_invariants(known)?;
        let (mut monitors, left_out) = if self.question.subject.require.is_empty() {
            self.select_claimed(known, has_deadline)
        } else {
            (self.select_named(&known)?, Vec::new())
        };
        self.check_count(monitors.len(), &left_out)?;

        // The absence of panics comes last, which the engines rely on.
        if self.judges_panics() {
            monitors.push((self.code.no_panic)());
        }
        let required = monitors.iter().map(|monitor| self.required_by(monitor)).collect();
        Ok(Selection { monitors, required, left_out })
    }

    /// Returns true if a name stands for one of the [`QUORUM_REQUIREMENTS`] in this question. Only
    /// the proof with an automaton knows those, and an invariant of the user may have such a name.
    pub(crate) fn is_on_quorums(&self, name: &str) -> bool {
        self.task == Task::AllSizes
            && self.code.symbolic.is_some()
            && Required::is_on_quorums(name)
            && self.invariants.iter().all(|invariant| invariant.name != name)
            && self.descriptor.requirements.iter().all(|requirement| requirement.name != name)
    }

    /// Returns the requirements that the question names, each once.
    fn select_named(
        &self,
        known: &[Requirement<AnyProblem>],
    ) -> Result<Vec<Requirement<AnyProblem>>> {
        let mut monitors = Vec::<Requirement<AnyProblem>>::new();
        for name in &self.question.subject.require {
            // The absence of panics is no requirement of the problem. The caller adds it.
            if self.capabilities.contains_panics() && is_no_panic(name) {
                continue;
            }
            // The prover adds those about quorums, and its proof with ballots would ignore them.
            if self.is_on_quorums(name) {
                let named = &self.question.subject.require;
                let other = named.iter().find(|other| !self.is_on_quorums(other));
                if let Some(other) = other.filter(|_| self.code.anonymous.is_some()) {
                    refuse!("require" =>
                        "{name} and {other} have different proofs: ask for one at a time");
                }
                continue;
            }

            let requirement = self.find_requirement(known, name)?;
            if self.is_auxiliary(requirement.name) {
                // Auxiliary outputs are turned on by the names as given, so an alias would miss
                // them.
                assert!(self.judges_auxiliary_outputs(), "{} must have no alias", requirement.name);
                if matches!(self.task, Task::Bivalence(_)) {
                    refuse!("undecided" =>
                        "`undecided` only looks for a run in which nobody decides, so it does \
                        not judge {name}: leave out `undecided`, or do not require {name}");
                }
            }
            if monitors.iter().all(|monitor| monitor.name != requirement.name) {
                monitors.push(requirement.clone());
            }
        }
        Ok(monitors)
    }

    /// Returns the requirements that are judged if the question names none, and the names of the
    /// claimed ones that are left out.
    fn select_claimed(
        &self,
        mut known: Vec<Requirement<AnyProblem>>,
        has_deadline: bool,
    ) -> (Vec<Requirement<AnyProblem>>, Vec<&'static str>) {
        // The next three kinds are dropped without being listed as left out, because that list is
        // for what is claimed only in other models. Here the protocol has no deadline, or the
        // question has replaced its number of rounds.
        if !has_deadline {
            known.retain(|requirement| requirement.name != "deadline");
        }
        // The search for a run without a decision takes every output for a decision. So the
        // protocol makes no auxiliary outputs there, and these requirements would have nothing to
        // read.
        if !self.judges_auxiliary_outputs() {
            known.retain(|requirement| !self.is_auxiliary(requirement.name));
        }
        // The protocol says that these can happen, so their violation would be no error.
        known.retain(|requirement| self.reachability().all(|name| name != requirement.name));

        let settings = self.settings();
        let promises = promised(&self.descriptor.claims, self.assumptions(), &settings);
        let mut monitors = Vec::new();
        let mut left_out = Vec::new();
        let mut never_claimed = Vec::new();
        for requirement in known {
            let counts_without_promise = match self.unclaimed {
                Unclaimed::Nothing => false,
                Unclaimed::Safety => !requirement.class.is_progress(),
                Unclaimed::Elsewhere | Unclaimed::All => true,
            };
            if promises.contains(&requirement.name) {
                monitors.push(requirement);
            } else if !self.claims_in_any_model(requirement.name) {
                never_claimed.push(requirement);
            } else if counts_without_promise {
                monitors.push(requirement);
            } else {
                left_out.push(requirement.name);
            }
        }

        // What the protocol never claims is judged if all is asked for, or if nothing else would
        // be, as for a protocol without claims.
        if self.unclaimed == Unclaimed::All || monitors.is_empty() {
            monitors.extend(never_claimed);
        }
        (monitors, left_out)
    }

    /// Returns true if the protocol, with the settings of the question, claims a requirement.
    fn claims_in_any_model(&self, name: &str) -> bool {
        let settings = self.settings();
        self.descriptor.claims.iter().any(|claim| {
            // A claim that needs a setting says nothing of the protocol without that setting.
            let is_made = claim.settings().is_empty() || claim.applies_with(&settings);
            // A claim that is no promise only records where the requirement is violated.
            is_made && claim.requirement == name && claim.is_promise()
        })
    }

    /// Describes the requirement that a monitor judges, with what the protocol claims of it.
    fn required_by(&self, monitor: &Requirement<AnyProblem>) -> Required {
        let &Requirement { name, text, class, .. } = monitor;

        // Safety is violated by a finite run, and a finite asynchronous run is also a partially
        // synchronous one before GST. So a user's claim for partial synchrony covers it. Tested
        // claims say so themselves.
        let mut terms = self.assumptions();
        if !self.capabilities.trusts_declarations() && !class.is_progress() {
            terms.timing = terms.timing.min(Timing::Partial);
        }
        if !self.capabilities.declares_faults {
            terms.faults = terms.faults.min(self.descriptor.faults);
        }
        let promised = is_no_panic(name)
            || is_promised(name, &self.descriptor.claims, terms, &self.settings());

        Required {
            name,
            text,
            class,
            promised,
            is_claimed: self.claims_in_any_model(name),
            // A standard monitor is that of a built-in problem, such as consensus.
            is_own: !monitor.is_standard() && !is_no_panic(name),
            asks_if_reachable: self.asks_if_reachable(name),
        }
    }

    /// Returns true if the protocol promises a requirement even where timers miss their durations.
    pub(crate) fn promises_without_synchrony(&self, name: &str) -> bool {
        let terms = SystemAssumptions { timing: Timing::Partial, ..self.assumptions() };
        is_no_panic(name) || is_promised(name, &self.descriptor.claims, terms, &self.settings())
    }

    /// Returns true if a panic of the protocol's code counts as a violation.
    fn judges_panics(&self) -> bool {
        self.capabilities.on_panic == OnPanic::Violation
    }

    /// Returns true if a requirement only asks whether some state can be reached.
    fn asks_if_reachable(&self, name: &str) -> bool {
        self.properties
            .iter()
            .any(|property| property.name == name && property.modality == Modality::Never)
    }

    /// Adds the protocol's own requirements, and checks that it claims none that does not exist.
    fn with_invariants(
        &self,
        mut known: Vec<Requirement<AnyProblem>>,
    ) -> Result<Vec<Requirement<AnyProblem>>> {
        for invariant @ &Requirement { name, .. } in &self.invariants {
            // `require` separates names by commas, except within the brackets of a condition.
            let is_condition = self.conditions.iter().any(|condition| condition.name == name);
            if name.is_empty() || (name.contains(',') && !is_condition) || name.trim() != name {
                refuse!("`require` could not name {name:?}: take a name like one-leader");
            }
            if is_no_panic(name) || known.iter().any(|requirement| requirement.name == name) {
                refuse!("two requirements are called {name:?}: rename yours");
            }
            known.push(invariant.clone());
        }

        for claim in self.descriptor.claims.iter().filter(|claim| !is_no_panic(claim.requirement)) {
            if let Err(error) = self.find_requirement(&known, claim.requirement) {
                refuse!("{} promises {:?}, but {error}", self.descriptor.name, claim.requirement);
            }
        }
        Ok(known)
    }

    /// Finds a requirement by its name, or else by an alias. The error lists the names that exist.
    fn find_requirement<'k>(
        &self,
        known: &'k [Requirement<AnyProblem>],
        name: &str,
    ) -> Result<&'k Requirement<AnyProblem>> {
        let by_name = known.iter().find(|requirement| requirement.name == name);
        let by_alias = || known.iter().find(|requirement| requirement.aliases.contains(&name));
        if let Some(requirement) = by_name.or_else(by_alias) {
            return Ok(requirement);
        }

        let descriptor = &self.descriptor;
        let problem =
            if descriptor.requirements.is_empty() { descriptor.name } else { descriptor.problem };
        let names: Vec<&str> = known.iter().map(|requirement| requirement.name).collect();
        let listed = if names.is_empty() { "none".into() } else { names.join(", ") };
        let near = hint(name, names);
        let text = format!("{problem} has no requirement {name:?}; it has {listed}{near}");
        Err(Error::key("require", text))
    }
}
