//! How far a verdict goes: its bounds, its assumptions, and what its runs have not exercised.
//!
//! The bounds are not written down separately. They are the gaps that the scope of each proof
//! leaves among all runs of the protocol, so a proof cannot have a bound that the verdict omits.
//!
//! Terms:
//! - A *scope* is a set of runs: the group, the inputs, the model, and the *limits*, which say how
//!   often something such as a crash may happen. A *gap* is a respect in which one scope has fewer
//!   runs than another. The *unrestricted* scope has any inputs, any traitors, no script and no
//!   limits.
//! - The *plan* chooses the *jobs* for a question, each of which is one search or one batch of
//!   runs. The *judge* makes the verdict from their results. The result of a job is its *evidence*.
//! - The *coverage* is what the runs have exercised, such as rules, lines and timers.
//! - A *rule of the model* is something that the model takes for granted, such as that no message
//!   is duplicated. The protocol's own *rules* are the numbered steps of its description.
//! - The *saturated* search treats every message that was ever sent as deliverable for ever. It
//!   decides only *monotone* requirements, which stay violated once they are.
//! - A requirement is about *progress* if it is liveness or the absence of deadlock.
//! - A verdict is *clean* if its outcome is "proved", "no violation" or, for a single run, "holds".
//! - A *ballot* is a numbered attempt to decide, such as a term of Raft. A proof *for all ballots*
//!   covers any number of them.
//! - A *library* is third-party code behind an adapter. Its states are *opaque*: the engines know
//!   them only by name.
//! - The *group* is the n processes of which f may fail. A *role* is a further kind of process,
//!   such as a client, with a count and an f of its own.
//! - *GST* is the time from which a partially synchronous network is timely.

use std::fmt::{self, Display};

use quorate_catalogue::coverage::Covered;
use quorate_checker::network::Termination;
use quorate_kernel::any::{Modality, is_no_panic};
use quorate_kernel::{Assumption, ClockModel, Faults, Inputs, Links, Process, TimeBound, Timing};
use quorate_threshold::theorem::Sizes;
use quorate_trace::Outcome;

use crate::assumed::{Assumed, Unbounded};
use crate::evidence::{AssumptionTest, Condition, Evidence, Explored};
use crate::experiment::{Experiment, Required, TESTED_RESOLUTION_TICKS};
use crate::phrase::assumed;
use crate::question::{Adversary, Fairness, Max};
use crate::scope::{Dimension, Gap, Limit, Model, Scope};
use crate::task::Task;
use crate::verdict::Report;

/// The answers to the questions of a sceptical reader.
///
/// They are about the proofs. A verdict without a proof has the bounds of its last search.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Extent {
    /// The sizes that every proof covers, if all are theorems for several sizes.
    pub sizes: Option<Sizes>,
    /// What every proof covers without a bound, such as losses and restarts.
    pub unbounded: Vec<Unbounded>,
    /// The bounds that have ended some run, such as `1 timeout`.
    pub bounds: Vec<Bound>,
    /// The beginnings to which the runs are narrowed, such as `the inputs 0,1,-`.
    pub restrictions: Vec<Bound>,
    /// Whether Quorate has chosen some of those bounds or restrictions, and not the question.
    pub is_within_bounds: bool,
    /// Whether some liveness is proved only with probability 1.
    pub is_probabilistic: bool,
    /// The rules of the model without which a proved requirement is violated.
    pub only_if: Vec<Condition>,
    /// What the proofs assume besides the rules in `only_if`, and may or may not need.
    pub assumes: Vec<Assumed>,
    /// The lemmas of the protocol that hold in all states of a proof for any number of ballots.
    pub lemmas: Vec<&'static str>,
    /// The ids of the protocol's rules that no run has executed.
    pub idle_rules: Vec<&'static str>,
    /// The functions, lines, actions and timers that no run has exercised, each as a phrase.
    pub never_ran: Vec<String>,
    /// The invariants that hold and read only fields which no step changes, with those fields.
    pub unchanged: Vec<(&'static str, Vec<String>)>,
    /// The rules of the model that some proof may depend on.
    pub(crate) rules: Vec<Assumption>,
    /// Those of them that neither the protocol nor the question names.
    pub(crate) undeclared_rules: Vec<Assumption>,
}

/// A respect in which a verdict covers only some runs of the protocol. It displays as a phrase,
/// such as `2 timeouts (for agreement)`.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Bound {
    /// What is covered.
    pub gap: Gap,
    /// Whether Quorate has chosen the bound. If not, the question gives it.
    pub is_chosen: bool,
    /// Whether this is a bound on timeouts that counts only those before GST.
    pub is_before_gst: bool,
    /// The proved requirements that have this bound. It is empty if nothing is proved.
    pub requirements: Vec<&'static str>,
    /// The proved requirements that do not have it.
    pub exempt: Vec<&'static str>,
    /// The gap in words, with the names of values and processes.
    phrase: String,
}

/// A requirement that is proved, with the search that has proved it.
#[derive(Clone, Copy)]
pub(crate) struct Proof<'e> {
    pub(crate) required: Required,
    pub(crate) evidence: &'e Evidence,
    /// The scope in whose every run the requirement holds.
    pub(crate) covered: &'e Scope,
}

impl Proof<'_> {
    /// Returns true for a proof of termination for any number of ballots, which has a condition.
    pub(crate) fn is_conditional(&self) -> bool {
        self.required.class.is_liveness() && self.evidence.is_of_all_ballots()
    }
}

impl Bound {
    /// Returns true for a bound on how much happens in a run, and false for one on how it begins.
    fn is_on_events(&self) -> bool {
        matches!(self.gap, Gap::Limit(..) | Gap::Other(Dimension::Adversary))
    }

    fn is_same_as(&self, bound: &Self) -> bool {
        self.gap == bound.gap && self.is_before_gst == bound.is_before_gst
    }
}

impl Display for Bound {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.phrase)?;

        // The absence of panics is always judged, so naming it would only make the list longer.
        let without_panics = |names: &[&'static str]| {
            Vec::from_iter(names.iter().copied().filter(|name| !is_no_panic(name)))
        };
        let bounded = without_panics(&self.requirements);
        let exempt = without_panics(&self.exempt);
        if exempt.is_empty() {
            Ok(())
        } else if bounded.is_empty() {
            out.write_str(" (for failures of handlers)")
        } else if exempt.len() < bounded.len() {
            write!(out, " (except for {})", exempt.join(" and "))
        } else {
            write!(out, " (for {})", bounded.join(" and "))
        }
    }
}

/// Returns the bounds on events of a search that has proved nothing.
pub(crate) fn bounds_of_search(asked: &Experiment, search: &Evidence) -> Vec<Bound> {
    let mut bounds = bounds_of_unproved(asked, search);
    bounds.retain(Bound::is_on_events);
    bounds
}

fn bounds_of_unproved(asked: &Experiment, search: &Evidence) -> Vec<Bound> {
    match &search.explored {
        Explored::Network(network) => bounds_in(asked, &network.scope, network.has_gst),
        _ => bounds_in(asked, &search.experiment.scope, false),
    }
}

/// Returns a bound for each gap that `covered` leaves among all runs of the asked protocol.
fn bounds_in(asked: &Experiment, covered: &Scope, has_gst: bool) -> Vec<Bound> {
    // A gap in the asked scope is one that the question does not have, so Quorate has chosen it.
    let chosen = Vec::from_iter(covered.gaps(&asked.scope).iter().map(Gap::dimension));

    let mut bounds = Vec::new();
    for gap in covered.gaps(&asked.scope.unrestricted()) {
        let is_before_gst = has_gst && matches!(gap, Gap::Limit(Limit::Timeouts, _));
        let phrase = match &gap {
            Gap::Limit(Limit::Code, _) => asked.own_bounds_met().join(", "),
            Gap::Limit(limit, most) if is_before_gst => limit.phrase(*most) + " before GST",
            Gap::Limit(limit, most) => limit.phrase(*most),
            Gap::Inputs(inputs) => format!("the inputs {}", asked.input_names(inputs).join(",")),
            Gap::Traitor(traitor) => format!("the traitor {}", asked.names.process(*traitor)),
            Gap::Setting(key, value) => format!("{key}={value}"),
            Gap::Other(Dimension::Adversary) => "the lies of twins".into(),
            Gap::Other(Dimension::Events) => "the events given".into(),
            Gap::Other(Dimension::Delays) => "the delays given".into(),
            Gap::Other(Dimension::Requests) => "the requests given".into(),
            Gap::Other(Dimension::RequestsFirst) => "requests that come first".into(),
            // The judge accepts no proof with any other gap, so this search claims nothing.
            Gap::Other(_) => continue,
        };
        bounds.push(Bound {
            is_chosen: chosen.contains(&gap.dimension()),
            gap,
            is_before_gst,
            requirements: Vec::new(),
            exempt: Vec::new(),
            phrase,
        });
    }
    bounds
}

/// Returns the bounds of all proofs, each with the requirements that it applies to.
fn bounds_of_proofs(asked: &Experiment, proofs: &[Proof<'_>]) -> Vec<Bound> {
    let mut bounds: Vec<Bound> = Vec::new();
    for proof in proofs {
        let has_gst = proof.evidence.network_search().is_some_and(|search| search.has_gst);
        for bound in bounds_in(asked, proof.covered, has_gst) {
            let known = bounds.iter().position(|known| known.is_same_as(&bound));
            let index = known.unwrap_or(bounds.len());
            if known.is_none() {
                bounds.push(bound);
            }
            bounds[index].requirements.push(proof.required.name);
        }
    }

    for bound in &mut bounds {
        let names = proofs.iter().map(|proof| proof.required.name);
        bound.exempt = names.filter(|name| !bound.requirements.contains(name)).collect();
    }
    bounds
}

impl Extent {
    /// Describes the `proofs` of a report about `subject`, or else its `search`. `evidence` is all
    /// that is known about that protocol and group.
    pub(crate) fn new(
        report: &Report,
        subject: &Experiment,
        proofs: &[Proof<'_>],
        search: Option<&Evidence>,
        evidence: &[&Evidence],
    ) -> Self {
        let mut extent = Self::default();
        let is_violated = report.violation().is_some();

        // That no handler fails is no reason to describe a search that says nothing else.
        let has_proof = report.outcome == Outcome::Proved
            || proofs.iter().any(|proof| !is_no_panic(proof.required.name));
        let proofs = if has_proof { proofs } else { &[] };

        // A single run and a counterexample speak for themselves, and so does a failed theorem.
        let has_failed_theorem =
            subject.task == Task::AllSizes && report.outcome == Outcome::Inconclusive;
        if subject.task == Task::Run || (is_violated || has_failed_theorem) && !has_proof {
            return extent;
        }

        let bounds = match search {
            _ if has_proof => bounds_of_proofs(subject, proofs),
            Some(search) => bounds_of_unproved(subject, search),
            None => bounds_in(subject, &subject.scope, false),
        };
        extent.is_within_bounds = bounds.iter().any(|bound| bound.is_chosen);
        (extent.bounds, extent.restrictions) = bounds.into_iter().partition(Bound::is_on_events);
        if !has_proof && search.is_none() {
            // Only a search keeps to bounds on events.
            extent.bounds.clear();
        }
        if is_violated {
            return extent;
        }

        // What only random runs have exercised is not covered by the proof that leads the verdict.
        let leads_with_proof = report.leading_outcome() == Outcome::Proved;
        let searches = Vec::from_iter(proofs.iter().map(|proof| proof.evidence));
        let runs = if leads_with_proof { &searches[..] } else { evidence };
        let coverage = Covered::from_iter(runs.iter().filter_map(|found| found.covered.as_ref()));
        // An inconclusive check may have stopped before it reached some code. The coverage of a
        // library comes from its adapter, as a note.
        if report.outcome != Outcome::Inconclusive && !subject.capabilities.has_opaque_states() {
            extent.add_coverage(report, runs, &coverage);
        }

        if leads_with_proof {
            extent.sizes = sizes_of_all(subject, proofs);
            extent.unbounded = unbounded_in_all(proofs);
            extent.add_rules(subject, proofs, &coverage, evidence);
            extent.add_other_assumptions(subject, proofs, &coverage);
            if let Some(ballots) = searches.iter().find_map(|search| search.ballots()) {
                let holding = ballots.lemmas.iter().filter(|(_, holds)| *holds);
                extent.lemmas = holding.map(|(lemma, _)| *lemma).collect();
            }
        }
        // A guarantee is what the protocol assumes of a service that it calls.
        if report.is_clean() {
            if let Some(databases) = &subject.databases {
                let is_declared = databases.are_declared_serializable;
                for role in (databases.roles)() {
                    extent.assumes.push(Assumed::Serializable { role, is_declared });
                }
            }
            extent.assumes.extend(subject.guarantees.iter().cloned().map(Assumed::Guarantee));
        }
        if leads_with_proof {
            extent.add_assumptions_of_settings(subject, evidence);
        }
        extent
    }

    /// Returns the assumptions without which a proved requirement is known to fail, as clauses.
    pub(crate) fn needed(&self) -> Vec<&'static str> {
        let mut needed =
            Vec::from_iter(self.only_if.iter().map(|condition| assumed(condition.assumption)));
        if self.assumes.iter().any(Assumed::is_usually_false) {
            needed.push("each call is one serializable transaction");
        }
        needed
    }

    /// Returns the condition under which termination is proved, if the proof has one. It is
    /// sufficient, and the protocol may well terminate without it.
    pub fn condition_of_termination(&self) -> Option<&Assumed> {
        self.assumes.iter().find(|assumed| assumed.is_condition_of_termination())
    }

    /// Returns true if the verdict needs an assumption that nobody has declared.
    pub fn is_conditional(&self) -> bool {
        !self.only_if.is_empty() || self.assumes.iter().any(Assumed::is_usually_false)
    }

    /// Returns true if an assumption can change the reader's decision, so that even the shortest
    /// verdict spells it out.
    pub fn always_shows(&self, assumed: &Assumed) -> bool {
        assumed.is_always_shown(&self.undeclared_rules)
    }

    /// Returns true if every proof covers any number of ballots, terms or rounds.
    pub fn covers_all_ballots(&self) -> bool {
        self.unbounded.iter().any(|unbounded| matches!(unbounded, Unbounded::Ballots(_)))
    }

    /// Records what the `runs` have not exercised, since a bug there would have gone unnoticed.
    fn add_coverage(&mut self, report: &Report, runs: &[&Evidence], coverage: &Covered) {
        let asked = &report.asked;

        let fired = runs.iter().fold(0, |rules, found| rules | found.statistics.fired_rules);
        for (rule, bit) in asked.descriptor.rules.iter().zip(0..u64::BITS) {
            if fired >> bit & 1 == 0 {
                self.idle_rules.push(rule.id);
            }
        }
        self.never_ran = coverage.never_ran(asked);

        // An invariant that is not tested says so itself.
        let untested = report.names(Outcome::NotTested);
        for property in asked.instrumentation().properties {
            let is_invariant =
                matches!(property.modality, Modality::Always | Modality::EventuallyAlways);
            let fields = coverage.unchanged(asked, &property).unwrap_or_default();
            if is_invariant && !fields.is_empty() && !untested.contains(&property.name) {
                let fields = fields.into_iter().map(String::from).collect();
                self.unchanged.push((property.name, fields));
            }
        }
    }

    /// Records the rules of the model that the proofs may depend on. The plan has tested some: a
    /// rule that proved needless is dropped, and one that proved needed becomes an "only if".
    fn add_rules(
        &mut self,
        asked: &Experiment,
        proofs: &[Proof<'_>],
        coverage: &Covered,
        evidence: &[&Evidence],
    ) {
        for rule in Assumption::ALL {
            if proofs.iter().any(|proof| relies_on(asked, proof, coverage, rule)) {
                self.rules.push(rule);
            }
        }

        for test in evidence.iter().filter_map(|found| found.assumption_test.as_ref()) {
            match test {
                AssumptionTest::Needless(needless) => {
                    self.rules.retain(|rule| !needless.contains(rule));
                    // The test says nothing of a coarser clock than the one that it has tried.
                    if needless.contains(&Assumption::DistinctReadings) {
                        self.assumes.push(Assumed::Resolution(TESTED_RESOLUTION_TICKS));
                    }
                }
                AssumptionTest::Needed(condition) => {
                    // Several settings may need the same rule.
                    if self.only_if.iter().all(|known| known.assumption != condition.assumption) {
                        self.only_if.push(Condition::clone(condition));
                    }
                }
            }
        }

        self.is_probabilistic = self.rules.contains(&Assumption::RandomChoices);
        for rule in &self.rules {
            if asked.is_undeclared(*rule) {
                self.undeclared_rules.push(*rule);
            }
            if self.only_if.iter().all(|condition| condition.assumption != *rule) {
                self.assumes.push(Assumed::Rule(*rule));
            }
        }
    }

    /// Records what only the proofs for other values of the parameters assume.
    fn add_assumptions_of_settings(&mut self, asked: &Experiment, evidence: &[&Evidence]) {
        for assumed in evidence.iter().flat_map(|found| &found.assumed_in_setting) {
            if self.assumes.contains(assumed) {
                continue;
            }
            if let Assumed::Rule(rule) = *assumed {
                if self.only_if.iter().any(|condition| condition.assumption == rule) {
                    continue;
                }
                self.is_probabilistic |= rule == Assumption::RandomChoices;
                self.undeclared_rules.extend(asked.is_undeclared(rule).then_some(rule));
            }
            self.assumes.push(assumed.clone());
        }
    }

    /// Records the assumptions that the plan does not test.
    fn add_other_assumptions(
        &mut self,
        asked: &Experiment,
        proofs: &[Proof<'_>],
        coverage: &Covered,
    ) {
        let mut assumptions = spared_roles(asked);
        for proof in proofs {
            if let Some(search) = &proof.evidence.statistics.search {
                assumptions.extend(search.assumptions.iter().cloned());
            }

            // Liveness on a network holds only in the fair runs.
            let Some(model) = asked.model() else { continue };
            if !proof.required.class.is_liveness() {
                continue;
            }
            if proof.is_conditional() {
                let termination =
                    proof.evidence.ballots().and_then(|found| found.termination.as_ref());
                let rotates = termination == Some(&Termination::ProvedByRotation);
                assumptions
                    .insert(0, if rotates { Assumed::StrongDetector } else { Assumed::Turns });
                continue;
            }
            assumptions.push(match proof.covered.infinite_runs.fairness {
                Fairness::Strong => Assumed::StrongFairness,
                Fairness::Weak if coverage.has_strongly_fair_action() => Assumed::DeclaredFairness,
                Fairness::Weak => Assumed::WeakFairness,
            });
            // Only the search for infinite runs assumes that lossy links are fair.
            let has_cycles =
                proof.evidence.search_findings().is_some_and(|found| found.liveness.is_some());
            if model.links == Links::Lossy && has_cycles {
                assumptions.push(Assumed::FairLoss);
            }
        }

        for assumption in assumptions {
            if !self.assumes.contains(&assumption) {
                self.assumes.push(assumption);
            }
        }
    }
}

/// Returns the sizes that all proofs cover, unless that is only the group of a plain check.
fn sizes_of_all(asked: &Experiment, proofs: &[Proof<'_>]) -> Option<Sizes> {
    let sizes = proofs.first()?.covered.start.sizes?;
    let is_one_size = sizes == Sizes::exactly(asked.group.n, asked.group.f);
    let are_same = proofs.iter().all(|proof| proof.covered.start.sizes == Some(sizes));
    (are_same && (!is_one_size || asked.task == Task::AllSizes)).then_some(sizes)
}

/// Returns what each of the proofs covers without a bound.
fn unbounded_in_all(proofs: &[Proof<'_>]) -> Vec<Unbounded> {
    let Some((first, others)) = proofs.split_first() else { return Vec::new() };
    let mut shared = unbounded_in(first);
    for proof in others {
        let unbounded = unbounded_in(proof);
        shared.retain(|noun| unbounded.contains(noun));
    }
    shared
}

/// Returns the things that happen in the runs of a proof, and of which it covers any number.
fn unbounded_in(proof: &Proof<'_>) -> Vec<Unbounded> {
    let Proof { evidence, covered, .. } = *proof;
    let experiment = &evidence.experiment;
    let is_free = |limit| covered.limit(limit) == Max::Any;
    let has_any_inputs = covered.start.inputs.is_none()
        && !experiment.has_requests()
        && experiment.input_kinds().contains(&Inputs::Values);

    let candidates = match &covered.model {
        Model::Rounds(model) => {
            let faults = if model.faulty_max == 0 { Faults::None } else { model.faults };
            vec![
                (Unbounded::Inputs, has_any_inputs),
                (Unbounded::Losses, model.is_lossy() && is_free(Limit::Losses)),
                (Unbounded::Crashes, faults == Faults::Crash),
                (
                    Unbounded::Omissions,
                    matches!(faults, Faults::Omission | Faults::GeneralOmission),
                ),
                (Unbounded::Lies, faults == Faults::Byzantine),
            ]
        }
        Model::Network { system, .. } => {
            let is_lossy = system.links == Links::Lossy;
            let has_liars = system.faults == Faults::Byzantine
                && system.faulty_max > 0
                && covered.adversary == Adversary::Messages;
            // Without restarts, "any crashes" are all that f allows.
            let has_all_lasting_crashes = covered.lasting_crashes() > 0
                && covered.limit(Limit::Restarts) == Max::Count(0)
                && covered.limit(Limit::Crashes) == Max::Count(covered.lasting_crashes());
            // The finite runs may have cut off timeouts that the search for fair cycles has had.
            let has_timeouts = evidence.covered.as_ref().is_some_and(Covered::has_timeout)
                || evidence.search_findings().is_some_and(|found| found.cut_off.timers);
            vec![
                (Unbounded::Inputs, has_any_inputs),
                (Unbounded::Delays, system.timing != Timing::Synchronous),
                (Unbounded::Losses, is_lossy && is_free(Limit::Losses)),
                (Unbounded::Duplicates, is_lossy && system.duplicates),
                (Unbounded::Lies, has_liars && is_free(Limit::Lies)),
                (Unbounded::Crashes, is_free(Limit::Crashes) || has_all_lasting_crashes),
                (Unbounded::Restarts, is_free(Limit::Crashes) && is_free(Limit::Restarts)),
                (Unbounded::Timeouts, has_timeouts && is_free(Limit::Timeouts)),
                (Unbounded::Ballots(experiment.descriptor.ballots), evidence.is_of_all_ballots()),
            ]
        }
    };
    candidates.into_iter().filter(|(_, is_unbounded)| *is_unbounded).map(|(noun, _)| noun).collect()
}

/// Returns the roles that never fail while others do, and those that never restart while others do.
fn spared_roles(asked: &Experiment) -> Vec<Assumed> {
    let mut spared = Vec::new();
    let Some(model) = asked.model() else { return spared };

    // `faulty_max` counts the failures of all roles. If nothing fails, then no role is spared.
    if model.faulty_max == 0 && !model.restarts {
        return spared;
    }

    for role in &model.roles.0 {
        let names = asked.names.list(role.processes.clone().map(Process));
        let is_single = role.processes.len() == 1;
        if !role.may_fail() {
            spared.push(Assumed::RoleNeverFails { names, is_single });
        } else if model.restarts && !role.restarts {
            spared.push(Assumed::RoleNeverRestarts { names, is_single });
        }
    }
    spared
}

/// Returns true if a rule of the model holds in the runs of a proof, and can matter to it. A rule
/// cannot matter if no run has the event that it is about, which `coverage` tells.
fn relies_on(asked: &Experiment, proof: &Proof<'_>, coverage: &Covered, rule: Assumption) -> bool {
    let Proof { required, evidence, covered } = *proof;
    // A protocol in rounds has these rules as a part of its problem.
    let Some(model) = covered.system() else { return false };
    if asked.descriptor.in_rounds {
        return false;
    }

    // The saturated search has the runs of the worst links, whichever are asked for. So has a
    // theorem for all sizes, except where it needs messages to arrive.
    let is_theorem = evidence.theorem().is_some();
    let has_worst_links = evidence.is_saturated()
        || is_theorem && (!required.class.is_liveness() || proof.is_conditional());
    let uses_links = coverage.has_message() && !has_worst_links;
    match rule {
        // The provers for all sizes let every message take any time.
        Assumption::ImmediateSelfMessages | Assumption::NoPauses if is_theorem => false,
        Assumption::ImmediateSelfMessages => {
            let is_queued = evidence.ballots().is_some_and(|found| found.queues_self_messages);
            !model.queues_self_messages && !is_queued && coverage.has_self_message()
        }
        // A missing request is a late one as far as safety can tell. A single requester must ask,
        // or nothing happens at all.
        Assumption::AllRequests => {
            let requesters = asked.input_kinds().into_iter().filter(|kind| *kind != Inputs::None);
            let must_all_ask =
                asked.inputs.is_none() && !asked.has_requests() && !asked.has_optional_requests();
            required.class.is_progress() && must_all_ask && requesters.count() > 1
        }
        // Safety is proved for every result of a coin.
        Assumption::RandomChoices => {
            let has_random_cycles = evidence
                .search_findings()
                .is_some_and(|found| found.is_randomised && found.liveness.is_some());
            required.class.is_liveness()
                && has_random_cycles
                && !covered.infinite_runs.has_adversarial_coins
        }
        Assumption::NoDuplicates => {
            uses_links && !(model.links == Links::Lossy && model.duplicates)
        }
        Assumption::Fifo => uses_links && model.fifo,
        Assumption::NoRestarts => {
            model.faults == Faults::Crash && model.faulty_max > 0 && !model.restarts
        }
        Assumption::NoPauses => match model.clocks {
            Some(clocks) => clocks.pause == TimeBound::ZERO,
            // With any other timing, a process may be arbitrarily slow already.
            None => model.timing == Timing::Synchronous,
        },
        Assumption::NoDrift => model.clocks.is_some_and(|clocks| clocks.drift_ppm == 0),
        Assumption::DistinctReadings => {
            evidence.clock_use.has_reading
                && model.clocks.is_some_and(|clocks| clocks.resolution_ticks == 0)
        }
        Assumption::NoClockJumps => {
            evidence.clock_use.has_reading_around_restart
                && model.clocks.is_some_and(|clocks| clocks.jump == TimeBound::ZERO)
        }
        // A pause of any length in the first boot is a late boot. And a single process is together
        // with itself.
        Assumption::BootTogether => {
            let are_on_time = |clocks: ClockModel| {
                clocks.boots == TimeBound::ZERO && clocks.pause != TimeBound::Any
            };
            evidence.clock_use.has_timed_boot
                && asked.input_kinds().len() > 1
                && model.clocks.is_some_and(are_on_time)
        }
        Assumption::NoFailedCalls => coverage.has_message() && asked.fails_calls() == Some(false),
        Assumption::NoRepeatedRequests => {
            let mut processes = (0..).map(Process).zip(asked.input_kinds());
            let may_lose_a_request = model.restarts
                && processes.any(|(process, kind)| {
                    kind != Inputs::None && model.roles.may_restart(process)
                });
            may_lose_a_request && asked.repeats_requests() == Some(false)
        }
    }
}
