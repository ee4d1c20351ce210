//! Selects the requirements that are judged.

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

impl Required {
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
    pub(super) fn default_unclaimed(&self) -> Unclaimed {
        let (descriptor, settings) = (&self.descriptor, self.settings());
        let is_own_network = |model: &SystemModel| {
            model.timing <= descriptor.timing
                && model.links <= descriptor.links
                && !model.lossy_disks
        };
        let is_own_model = self.model().map_or(!self.fault_model().is_lossy(), is_own_network)
            && self.faults <= descriptor.faults
            && descriptor
                .claims
                .iter()
                .all(|claim| claim.applies_with(&settings) || !claim.applies_with(&[]));
        let is_outside_bound = self.is_outside_bound();
        match self.task {
            Task::Run => Unclaimed::Elsewhere,
            Task::Sweep if is_outside_bound => Unclaimed::All,
            Task::Sweep | Task::AllSizes if is_own_model => Unclaimed::Nothing,
            Task::Sweep | Task::AllSizes => Unclaimed::Elsewhere,
            // On a network, the rest of the problem gets jobs of its own.
            _ if is_outside_bound && self.network.is_some() => Unclaimed::Elsewhere,
            _ if is_outside_bound => Unclaimed::All,
            _ if is_own_model => Unclaimed::Nothing,
            _ => Unclaimed::Safety,
        }
    }

    /// Returns the model in the terms of a protocol's claims.
    pub(crate) fn assumptions(&self) -> SystemAssumptions {
        let (group, faults) = (self.group, self.faults);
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

    /// Refuses a selection of no requirement, or of too many.
    fn check_count(&self, count: usize, left_out: &[&str]) -> Result<()> {
        let (named, claims) = (&self.question.subject.require, &self.descriptor.claims);
        let is_empty = count == 0
            && named.is_empty()
            && !claims.iter().any(|claim| is_no_panic(claim.requirement));
        if is_empty && self.task != Task::Run && self.reachability().count() == 0 {
            let (name, failure) = (self.descriptor.name, (self.code.no_panic)().name);
            let remedy = left_out
                .first()
                .map_or(text!("give it an invariant"), |first| text!("add `require = {first}`"));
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

    /// Selects the requirements that are named, or else those that are claimed. `known` are
    /// those of the problem.
    pub(crate) fn select(
        &self,
        known: Vec<Requirement<AnyProblem>>,
        has_deadline: bool,
    ) -> Result<Selection> {
        let mut known = self.with_invariants(known)?;
        let (settings, claims, terms) =
            (self.settings(), &self.descriptor.claims, self.assumptions());
        // A claim that needs a setting says nothing of the protocol without that setting.
        let is_made = |claim: &&Claim| claim.settings().is_empty() || claim.applies_with(&settings);
        let is_claimed = |name: &str| {
            claims
                .iter()
                .filter(is_made)
                .any(|claim| claim.requirement == name && claim.is_promise())
        };
        let (mut monitors, mut left_out) = (Vec::<Requirement<AnyProblem>>::new(), Vec::new());
        let named = &self.question.subject.require;
        let (capabilities, contains_panics) =
            (self.capabilities, self.capabilities.contains_panics());
        for name in named.iter().filter(|name| !contains_panics || !is_no_panic(name)) {
            let one = self.find_requirement(&known, name)?;
            if self.is_auxiliary(one.name) {
                assert!(self.judges_auxiliary_outputs(), "{} must have no alias", one.name);
                if matches!(self.task, Task::Bivalence(_)) {
                    refuse!("undecided" => "a search for a run without a decision does not judge \
                        {name}: leave out one of the two");
                }
            }
            monitors
                .extend(monitors.iter().all(|other| other.name != one.name).then(|| one.clone()));
        }
        if named.is_empty() {
            let here = promised(claims, terms, &settings);
            known.retain(|one| has_deadline || one.name != "deadline");
            known.retain(|required| {
                self.judges_auxiliary_outputs() || !self.is_auxiliary(required.name)
            });
            known.retain(|one| self.reachability().all(|name| name != one.name));
            let (claimed, others): (Vec<_>, Vec<_>) =
                known.into_iter().partition(|one| here.contains(&one.name) || is_claimed(one.name));
            for one in claimed {
                let counts = match self.unclaimed {
                    Unclaimed::Nothing => false,
                    Unclaimed::Safety => !one.class.is_progress(),
                    Unclaimed::Elsewhere | Unclaimed::All => true,
                };
                if counts || here.contains(&one.name) {
                    monitors.push(one)
                } else {
                    left_out.push(one.name)
                }
            }
            if self.unclaimed == Unclaimed::All || monitors.is_empty() {
                monitors.extend(others);
            }
        }
        self.check_count(monitors.len(), &left_out)?;
        monitors.extend(self.judges_panics().then(self.code.no_panic));
        let required =
            monitors.iter().map(|monitor @ &Requirement { name, text, class, .. }| {
                // A finite asynchronous run is also one before GST. Tested claims say so
                // themselves.
                let is_finite = !capabilities.trusts_declarations() && !class.is_progress();
                let timing =
                    if is_finite { terms.timing.min(Timing::Partial) } else { terms.timing };
                let terms = SystemAssumptions { timing, ..terms };
                let promised = is_no_panic(name) || is_promised(name, claims, terms, &settings);
                let (is_claimed, asks_if_reachable) =
                    (is_claimed(name), self.asks_if_reachable(name));
                let is_own = !monitor.is_standard() && !is_no_panic(name);
                Required { name, text, class, promised, is_claimed, is_own, asks_if_reachable }
            });
        Ok(Selection { required: required.collect(), monitors, left_out })
    }

    /// Returns true if the protocol promises a requirement even where timers miss their durations.
    pub(crate) fn promises_without_synchrony(&self, name: &str) -> bool {
        let terms = SystemAssumptions { timing: Timing::Partial, ..self.assumptions() };
        is_no_panic(name) || is_promised(name, &self.descriptor.claims, terms, &self.settings())
    }

    fn judges_panics(&self) -> bool {
        self.capabilities.on_panic == OnPanic::Violation
    }

    fn asks_if_reachable(&self, name: &str) -> bool {
        self.properties.iter().any(|own| own.name == name && own.modality == Modality::Never)
    }

    /// Adds the protocol's own requirements, and checks that it claims none that does not exist.
    fn with_invariants(
        &self,
        mut known: Vec<Requirement<AnyProblem>>,
    ) -> Result<Vec<Requirement<AnyProblem>>> {
        for own @ &Requirement { name, .. } in &self.invariants {
            if name.is_empty()
                || name.contains(',') && !self.conditions.iter().any(|known| known.name == name)
                || name.trim() != name
            {
                refuse!("`require` could not name {name:?}: take a name like one-leader");
            }
            if is_no_panic(name) || known.iter().any(|one| one.name == name) {
                refuse!("two requirements are called {name:?}: rename yours");
            }
            known.push(own.clone());
        }
        for claim in self.descriptor.claims.iter().filter(|claim| !is_no_panic(claim.requirement)) {
            if let Err(error) = self.find_requirement(&known, claim.requirement) {
                refuse!("{} promises {:?}, but {error}", self.descriptor.name, claim.requirement);
            }
        }
        Ok(known)
    }

    fn find_requirement<'k>(
        &self,
        known: &'k [Requirement<AnyProblem>],
        name: &str,
    ) -> Result<&'k Requirement<AnyProblem>> {
        let exact = known.iter().find(|one| one.name == name);
        exact.or_else(|| known.iter().find(|one| one.aliases.contains(&name))).ok_or_else(|| {
            let names: Vec<&str> = known.iter().map(|one| one.name).collect();
            let own = &self.descriptor;
            let (problem, all, near) = (
                if own.requirements.is_empty() { own.name } else { own.problem },
                if names.is_empty() { "none".into() } else { names.join(", ") },
                hint(name, names),
            );
            Error::key(
                "require",
                format!("{problem} has no requirement {name:?}; it has {all}{near}"),
            )
        })
    }
}
