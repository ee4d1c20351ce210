//! What a verdict covers: its model, its bounds, its assumptions, and what never ran.

use quorate_kernel::any::{Modality, is_no_panic};
use quorate_kernel::{Assumption, Faults, Inputs, Links, Process, Timing};
use quorate_simulator::semantics::RoleFaults;
use quorate_trace::Outcome;

use crate::coverage::Covered;
use crate::evidence::{Condition, Doubt, Evidence, Finding, Limit};
use crate::experiment::{Experiment, Required};
use crate::phrase::{assumed, each};
use crate::question::{Fairness, Method};
use crate::statistics::Qualifier;
use crate::verdict::Report;

/// The answers to the questions of a sceptical reader. Each list has phrases for people.
///
/// They are about the proofs. A verdict without a proof has the bounds of its last search.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Extent {
    /// What every proof covers without a bound, such as `losses` and `restarts`.
    pub unbounded: Vec<&'static str>,
    /// The bounds that have ended some run, such as `1 timeout`.
    pub bounds: Vec<String>,
    /// The beginnings to which the runs are narrowed, such as `the inputs 0,1,-`.
    pub restrictions: Vec<String>,
    /// Whether Quorate has chosen some of those bounds or restrictions, and not the question.
    pub is_within_bounds: bool,
    /// Whether some liveness is proved only with probability 1.
    pub is_probabilistic: bool,
    /// The rules of the model without which a proved requirement is violated.
    pub only_if: Vec<Condition>,
    /// What the proofs assume besides the rules in `only_if`, and may or may not need.
    pub assumes: Vec<String>,
    /// The lemmas of the protocol that hold in all states of a proof for any number of ballots.
    pub lemmas: Vec<&'static str>,
    /// The ids of the protocol's rules that no run has executed.
    pub idle_rules: Vec<&'static str>,
    /// The functions, lines, actions and timers that no run has exercised.
    pub never_ran: Vec<String>,
    /// The invariants that hold and read only fields which no step changes, with those fields.
    pub unchanged: Vec<(&'static str, Vec<String>)>,
    /// The rules of the model that some proof may depend on.
    pub(crate) rules: Vec<Assumption>,
}

/// A requirement that is proved, with the evidence of its proof.
type Proof<'e> = (Required, &'e Evidence);

fn qualifiers(evidence: &Evidence) -> &[Qualifier] {
    evidence.statistics.search.as_ref().map_or(&[], |search| &search.qualifiers)
}

/// Returns true if a proof covers any number of timeouts, although its search has a bound on them.
/// The fair cycles are searched without that bound.
fn is_beyond_timeouts((required, evidence): &Proof<'_>) -> bool {
    let is_bounded = |one: &Qualifier| matches!(one, Qualifier::Bound("max-timeouts", _));
    qualifiers(evidence).iter().any(is_bounded)
        && match evidence.finding(required.name) {
            Some(Finding::CutOff(limits)) => !limits.contains(&Limit::Timeouts),
            finding => matches!(finding, Some(Finding::Exhausted)),
        }
}

fn push_new<T: PartialEq>(all: &mut Vec<T>, one: T) {
    all.extend((!all.contains(&one)).then_some(one));
}

/// Returns the text of a bound. Unless it `limits` all proofs, it names the requirements of some.
fn attributed(text: &str, proofs: &[Proof<'_>], limits: impl Fn(&Proof<'_>) -> bool) -> String {
    let (bounded, others): (Vec<&Proof<'_>>, Vec<_>) = proofs
        .iter()
        .filter(|(required, _)| !is_no_panic(required.name))
        .partition(|proof| limits(proof));
    let names = |all: &[&Proof<'_>]| each(all, " and ", |proof| proof.0.name.into());
    match (bounded.is_empty(), others.is_empty()) {
        (_, true) => text.into(),
        (true, false) => format!("{text} (for failures of handlers)"),
        _ if others.len() < bounded.len() => format!("{text} (except for {})", names(&others)),
        _ => format!("{text} (for {})", names(&bounded)),
    }
}

impl Extent {
    /// Describes the `proofs` of a report, or else its `search`. `evidence` is all that is known
    /// about the protocol and the group of the question.
    pub(crate) fn new(
        report: &Report,
        proofs: &[Proof<'_>],
        search: Option<&Evidence>,
        evidence: &[&Evidence],
    ) -> Self {
        let (asked, mut new) = (report.subject(), Self::default());
        let is_violated = report.violation().is_some();
        // That no handler fails is no reason to describe a search that says nothing else.
        let has_proof = proofs.iter().any(|(required, _)| !is_no_panic(required.name))
            || report.outcome == Outcome::Proved;
        let proofs = if has_proof { proofs } else { &[] };
        if asked.question.method == Method::Run
            || report.statistics.all_sizes.is_some()
            || is_violated && !has_proof
        {
            return new;
        }
        let searches: Vec<&Evidence> = match proofs {
            [] => search.into_iter().collect(),
            proofs => proofs.iter().map(|(_, proof)| *proof).collect(),
        };
        new.restrictions = asked.restrictions();
        searches.iter().for_each(|search| new.add_bounds(&report.asked, search, proofs));
        if is_violated {
            return new;
        }
        let leads = report.leading_outcome() == Outcome::Proved;
        let runs = if leads { &searches[..] } else { evidence };
        let covered = Covered::from_iter(runs.iter().filter_map(|one| one.covered.as_ref()));
        if report.outcome != Outcome::Inconclusive && !asked.capabilities.has_opaque_states() {
            let rules = runs.iter().fold(0, |all, one| all | one.statistics.fired_rules);
            let all = asked.descriptor.rules.iter().zip(0..u64::BITS);
            new.idle_rules =
                all.filter(|(_, at)| rules >> at & 1 == 0).map(|(rule, _)| rule.id).collect();
            new.never_ran = covered.never_ran(asked);
            new.add_unchanged(report, &covered);
        }
        if leads {
            let is_shared = |noun: &&str| {
                let has = |one: &Qualifier| matches!(one, Qualifier::Unbounded(own) if own == noun);
                let is_free = |proof: &Proof<'_>| {
                    qualifiers(proof.1).iter().any(has)
                        || *noun == "timeouts" && is_beyond_timeouts(proof)
                };
                proofs.iter().all(is_free)
            };
            let nouns = searches.iter().flat_map(|search| qualifiers(search));
            let nouns = nouns.filter_map(|one| {
                if let Qualifier::Unbounded(noun) = one { Some(*noun) } else { None }
            });
            let timeouts = proofs.iter().any(is_beyond_timeouts).then_some("timeouts");
            nouns
                .chain(timeouts)
                .filter(is_shared)
                .for_each(|noun| push_new(&mut new.unbounded, noun));
            new.add_assumptions(asked, proofs, &covered, evidence);
            let lemmas = searches.iter().find_map(|one| one.ballots()).into_iter();
            let lemmas = lemmas.flat_map(|found| &found.lemmas);
            new.lemmas = lemmas.filter(|(_, holds)| *holds).map(|(text, _)| *text).collect();
        }
        if report.is_clean() {
            new.assumes.extend(asked.guarantees.iter().cloned());
        }
        new
    }

    /// Adds the bounds of one search. One that does not hold for all `proofs` names its own.
    fn add_bounds(&mut self, asked: &Experiment, search: &Evidence, proofs: &[Proof<'_>]) {
        let value = |experiment: &Experiment, key: &str| {
            experiment.question.entries().find(|(own, _)| own.name == key).map(|(_, value)| value)
        };
        for qualifier in qualifiers(search) {
            let Qualifier::Bound(key, text) = qualifier else { continue };
            let has = |one: &Qualifier| matches!(one, Qualifier::Bound(_, own) if own == text);
            let is_bounded = |proof: &Proof<'_>| {
                qualifiers(proof.1).iter().any(has)
                    && !(*key == "max-timeouts" && is_beyond_timeouts(proof))
            };
            if !proofs.is_empty() && !proofs.iter().any(is_bounded) {
                continue;
            }
            let given = value(asked, key);
            self.is_within_bounds |= given.is_none() || given != value(&search.experiment, key);
            push_new(&mut self.bounds, attributed(text, proofs, is_bounded));
        }
        let given = asked.restrictions();
        let is_chosen = |(key, _): &&(&str, &str)| !asked.question.subject.set.contains_key(*key);
        let restrictions = |search: &Evidence| {
            let settings =
                asked.descriptor.ballot_settings.iter().filter(|_| search.ballots().is_some());
            let settings = settings.filter(is_chosen).map(|(key, value)| format!("{key}={value}"));
            Vec::from_iter(search.experiment.restrictions().into_iter().chain(settings))
        };
        for text in restrictions(search).iter().filter(|text| !given.contains(text)) {
            self.is_within_bounds = true;
            let is_restricted = |proof: &Proof<'_>| restrictions(proof.1).contains(text);
            push_new(&mut self.restrictions, attributed(text, proofs, is_restricted));
        }
    }

    fn add_unchanged(&mut self, report: &Report, covered: &Covered) {
        let (asked, untested) = (&report.asked, report.names(Outcome::NotTested));
        for property in asked.instrumentation().properties {
            let is_invariant =
                matches!(property.modality, Modality::Always | Modality::EventuallyAlways);
            let fields = covered.unchanged(asked, &property).unwrap_or_default();
            if is_invariant && !fields.is_empty() && !untested.contains(&property.name) {
                self.unchanged
                    .push((property.name, fields.into_iter().map(String::from).collect()));
            }
        }
    }

    fn add_assumptions(
        &mut self,
        asked: &Experiment,
        proofs: &[Proof<'_>],
        covered: &Covered,
        evidence: &[&Evidence],
    ) {
        let relies_on =
            |rule: &Assumption| proofs.iter().any(|proof| relies_on(asked, proof, covered, *rule));
        self.rules = Assumption::ALL.into_iter().filter(relies_on).collect();
        for doubt in evidence.iter().filter_map(|one| one.doubt.as_ref()) {
            match doubt {
                Doubt::Needless(rule) => self.rules.retain(|other| other != rule),
                Doubt::Needed(condition) => self.only_if.push(Condition::clone(condition)),
            }
        }
        self.is_probabilistic = self.rules.contains(&Assumption::RandomChoices);
        let is_open = |rule: &&Assumption| self.only_if.iter().all(|one| one.assumption != **rule);
        self.assumes =
            self.rules.iter().filter(is_open).map(|rule| assumed(*rule).into()).collect();
        self.assumes.extend(spared_roles(asked));
        for (required, proof) in proofs {
            for qualifier in qualifiers(proof) {
                if let Qualifier::Assumed(text) = qualifier {
                    push_new(&mut self.assumes, text.clone());
                }
            }
            let Some(model) = asked.model().filter(|_| required.class.is_liveness()) else {
                continue;
            };
            let is_strong = asked.question.search.fairness == Some(Fairness::Strong);
            let fairness = match (is_strong, covered.has_strongly_fair_action()) {
                (true, _) => "strong fairness",
                (false, true) => "strong fairness where an action declares it, and else weak",
                (false, false) => "weak fairness",
            };
            push_new(&mut self.assumes, fairness.into());
            if model.links == Links::Lossy
                && proof.search_findings().is_some_and(|found| found.liveness.is_some())
            {
                push_new(
                    &mut self.assumes,
                    "a message that is sent again and again arrives".into(),
                );
            }
        }
    }
}

/// Names the roles that never fail while others do, and those that never restart while others do.
fn spared_roles(asked: &Experiment) -> Vec<String> {
    let Some(model) = asked.model().filter(|model| model.faulty_max > 0 || model.restarts) else {
        return Vec::new();
    };
    let phrase = |role: &RoleFaults| {
        let verb = match (role.may_fail(), role.restarts) {
            (false, _) => "fail",
            (true, false) if model.restarts => "restart",
            _ => return None,
        };
        let names = asked.names.list(role.processes.clone().map(Process));
        Some(format!("{names} never {verb}{}", if role.processes.len() == 1 { "s" } else { "" }))
    };
    model.roles.0.iter().filter_map(phrase).collect()
}

/// Returns true if a rule of the model holds in the runs of a proof, and can matter to it.
fn relies_on(
    asked: &Experiment,
    (required, proof): &Proof<'_>,
    covered: &Covered,
    rule: Assumption,
) -> bool {
    let Some(model) = proof.experiment.model().filter(|_| !asked.descriptor.in_rounds) else {
        return false;
    };
    let has_crashes = model.faults == Faults::Crash && model.faulty_max > 0;
    match rule {
        Assumption::ImmediateSelfMessages => {
            let is_queued = proof.ballots().is_some_and(|found| found.queues_self_messages);
            !model.queues_self_messages && !is_queued && covered.has_self_message()
        }
        Assumption::AllRequests => {
            let requesters =
                asked.input_kinds().iter().filter(|kind| **kind != Inputs::None).count();
            let is_open =
                asked.inputs.is_none() && !asked.has_requests() && !asked.has_optional_requests();
            required.class.is_progress() && is_open && requesters > 1
        }
        Assumption::RandomChoices => {
            let is_randomised = proof
                .search_findings()
                .is_some_and(|found| found.is_randomised && found.liveness.is_some());
            required.class.is_liveness()
                && is_randomised
                && !asked.question.search.adversarial_coins
        }
        // The saturated search has the runs of the worst links, whichever are asked for.
        Assumption::NoDuplicates => {
            !(model.links == Links::Lossy && model.duplicates)
                && covered.has_message()
                && !proof.is_saturated()
        }
        Assumption::Fifo => model.fifo && covered.has_message() && !proof.is_saturated(),
        Assumption::NoRestarts => has_crashes && !model.restarts,
        // With any other timing, a process may be arbitrarily slow already.
        Assumption::NoPauses => model.timing == Timing::Synchronous,
        Assumption::NoRepeatedRequests => {
            let mut requesters = (0..).map(Process).zip(asked.input_kinds());
            asked.repeats_requests() == Some(false)
                && model.restarts
                && requesters
                    .any(|(who, kind)| kind != Inputs::None && model.roles.may_restart(who))
        }
    }
}
