//! Tries the proof for every n and f, and looks for a run at the sizes where it fails.
//!
//! A *size* is a number n of processes with a number f of faults, and a *bound* is a condition on
//! sizes, such as n > 3f. The prover works on an automaton that is read off the protocol's code. It
//! is incomplete, so a failed proof is not a violation: only a run of the real code is. A size with
//! neither a proof nor such a run is *open*.
//!
//! Terms:
//! - The *theorem* says which requirements the automaton meets at which sizes. It has only those
//!   that the method can state, so it may have none. A *certificate* is its proof, which a separate
//!   verifier checks.
//! - An automaton is *of quorums* if it has only the sizes of the protocol's quorums, and not its
//!   steps.
//! - A *threshold* is the number of messages that a process waits for. A question leaves one *open*
//!   by setting it to `?`, to ask which formulas for it are safe.
//! - The *weakest bound* is the one with the most sizes that can be proved.
//! - *Evidence* is the result from which the judge makes a verdict.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;

use quorate_all_sizes::{Proof, Prover, Resilience, Sizes, Stopped, Theorem};
use quorate_kernel::Group;

use crate::all_sizes::counterexample::RunFinder;
use crate::all_sizes::question::AllSizesQuestion;
use crate::all_sizes::{CheckOneSize, Violations, ballots, certificate_file, thresholds, write};
use crate::error::{Error, Result, refuse};
use crate::evidence::{Evidence, Finding, Stop};
use crate::experiment::{Experiment, Required};
use crate::note::Note;
use crate::question::{Files, Question, Size};
use crate::run::Run;
use crate::statistics::{AllSizes, SizeStatus};

/// The solver's steps for one command without `budget`: about half a minute.
const STEPS_MAX: u64 = 3_000_000;

/// The solver's steps for the proof that a plain check adds: less than a second.
const REMARK_STEPS_MAX: u64 = 30_000;

/// The largest n at which a run is looked for.
const N_MAX: u16 = 1_000;

/// The number of sizes without a proof or a run after which the search ends, without `budget`.
const OPEN_SIZES_MAX: usize = 12;

/// The steps of the search for a run at each size of a plot.
const PLOT_STEPS: u64 = 2_000_000;

/// The value of a threshold that is left open.
const OPEN: &str = "?";

/// Says whether a check of one size is also proved for all, if that is quick to find out.
pub(crate) fn note(experiment: &Experiment) -> Option<Note> {
    // Only a protocol with symbolic code has an automaton.
    experiment.code.symbolic.as_ref()?;

    let mut unsized_question =
        Question { group: Size::default(), ..experiment.question.bare().all_sizes() };
    unsized_question.subject.seed = None;
    let mut unsized_experiment = experiment.clone();
    unsized_experiment.question = unsized_question.clone();
    let question = AllSizesQuestion::new(&unsized_experiment).ok()?;

    // The note would mislead if the theorem were not about the steps of the size that was checked.
    let AllSizesQuestion { automaton, theorem, .. } = &question;
    let Group { n, f } = experiment.group;
    if question.is_of_quorums() || theorem.requirements.is_empty() || !theorem.sizes.contains(n, f)
    {
        return None;
    }

    let prover = Prover::new(automaton, theorem.clone(), &|steps| steps > REMARK_STEPS_MAX);
    let is_proved = prover.proves(theorem.sizes).ok()?;
    if is_proved {
        Some(Note::AlsoProved {
            sizes: theorem.sizes,
            except: question.uncovered(),
            question: Box::new(unsized_question),
        })
    } else {
        Some(Note::OtherSizeMayBreak(theorem.sizes, Box::new(unsized_question)))
    }
}

/// Tries the proof for all sizes. Where it fails, `check` looks for a run at single sizes.
pub(crate) fn prove(experiment: &Experiment, check: CheckOneSize) -> Result<Evidence> {
    if experiment.resources.sharing.is_some() {
        refuse!(
            "a proof for all sizes has no checkpoints or hosts: leave out `checkpoint` and `hosts`"
        );
    }

    if experiment.code.anonymous.is_some() {
        return ballots::prove(experiment, check);
    }

    // A budget replaces the limit on the solver's steps.
    let must_stop = &|steps: u64| {
        if experiment.deadline().is_some() { experiment.is_time_up() } else { steps > STEPS_MAX }
    };

    let parameters = &experiment.question.subject.set;
    if let Some((key, _)) = parameters.iter().find(|(_, value)| *value == OPEN) {
        return open_threshold(experiment, key, must_stop);
    }

    let question = &AllSizesQuestion::new(experiment)?;
    let finder = RunFinder { question, check, checks: Cell::new(0) };
    Attempt { question, finder, must_stop }.evidence()
}

/// Finds the formulas for the threshold `key` with which the protocol is proved.
fn open_threshold(
    experiment: &Experiment,
    key: &str,
    must_stop: &dyn Fn(u64) -> bool,
) -> Result<Evidence> {
    let Question { subject, search, files, .. } = &experiment.question;
    let known = experiment.code.symbolic.as_ref().map_or(&[][..], |code| code.thresholds);
    if !known.contains(&key) || subject.set.values().filter(|value| *value == OPEN).count() > 1 {
        let known = if known.is_empty() { "none".into() } else { known.join(", ") };
        refuse!("set" =>
            "Quorate can find the formula of one threshold at a time, and {} has {known}",
            experiment.descriptor.name);
    }
    if *files != Files::default() || search.weakest_bound {
        refuse!("set" =>
            "a proof can be saved, or its weakest bound on n be found, only if each threshold is \
            given, but {key} is left open: choose a formula for {key}");
    }

    let with_formula = |formula: &str| {
        AllSizesQuestion::new(&experiment.with(experiment.question.clone().set(key, formula))?)
    };
    let candidates = thresholds::candidates();
    let mut proved = Vec::new();
    let mut stopped = None;
    for formula in &candidates {
        let AllSizesQuestion { automaton, theorem, .. } = with_formula(formula)?;
        let prover = Prover::new(&automaton, theorem.clone(), must_stop);
        let Some(is_proved) = within_budget(prover.proves(theorem.sizes))? else {
            stopped = Some(Stop::TIME);
            continue;
        };
        // A theorem without requirements is true of any formula.
        if is_proved && !theorem.requirements.is_empty() {
            proved.push(formula.clone());
        }
    }

    // The evidence needs only the requirements and the sizes, so the formula n stands for any.
    let question = AllSizesQuestion { experiment: experiment.clone(), ..with_formula("n")? };
    let mut summary = question.summary(question.theorem.sizes);
    let mut proved_requirements: &[String] = &[];
    if !proved.is_empty() {
        proved_requirements = &question.theorem.requirements;
        summary.proved = Some(summary.sizes);
    }
    summary.threshold = Some((key.into(), proved));

    let mut notes = Vec::new();
    if stopped.is_none() {
        notes.push(Note::Formulas(candidates.len()));
    }
    Ok(Evidence { stopped, notes, ..question.evidence(proved_requirements, summary) })
}

/// Returns the prover's result, or `None` if the budget is spent.
fn within_budget<T>(result: Result<T, Stopped>) -> Result<Option<T>> {
    match result {
        Ok(result) => Ok(Some(result)),
        Err(Stopped::Budget) => Ok(None),
        Err(Stopped::Refused(why)) => {
            Err(Error::Defect(format!("the verifier refuses a proof: {why}")))
        }
    }
}

/// An attempt at a proof, and the search for a run where it fails.
struct Attempt<'a> {
    question: &'a AllSizesQuestion,
    finder: RunFinder<'a>,
    must_stop: &'a dyn Fn(u64) -> bool,
}

impl Attempt<'_> {
    /// Returns a prover for the question's theorem at these sizes.
    fn prover(&self, sizes: Sizes) -> Prover<'_> {
        Prover::new(
            &self.question.automaton,
            Theorem { sizes, ..self.question.theorem.clone() },
            self.must_stop,
        )
    }

    /// Tries the proof, looks for a counterexample if it fails, and writes the files that the
    /// question names.
    fn evidence(&self) -> Result<Evidence> {
        let question = self.question;
        let Question { search, files, .. } = &question.experiment.question;
        let sizes =
            if search.weakest_bound { self.weakest_bound()? } else { question.theorem.sizes };

        let prover = self.prover(sizes);
        let mut summary = question.summary(sizes);
        let Some(proof) = within_budget(prover.prove(files.smtlib.is_some()))? else {
            return Ok(Evidence { stopped: Some(Stop::TIME), ..question.evidence(&[], summary) });
        };

        // The certificate's theorem has only the requirements that were proved.
        let proved = &proof.certificate.theorem.requirements;
        // An empty theorem has nothing unproved, and is still no proof.
        let is_proof = proof.unproved.is_empty() && !proved.is_empty();
        let mut notes = Vec::new();
        let mut violations = Vec::new();
        let mut example = None;
        if is_proof {
            summary.proved = Some(sizes);
            summary.lemmas = proof.lemmas();
            summary.queries = proof.queries;
            if summary.is_of_quorums {
                notes.push(Note::OnlyQuorums);
            }
            notes.push(Note::Verified(proof.certificate.refutations.len()));
            if search.weakest_bound {
                example = self.run_outside(sizes, &prover, &mut notes)?;
            }
        } else if !proof.unproved.is_empty() {
            if search.weakest_bound {
                notes.push(Note::NoWeakestBound);
            }
            violations = self.smallest_violation(&prover, &mut summary, &mut notes)?;
        }

        if files.plot.is_some() {
            let shown = violations.first().map(|(_, found)| &found.run).or(example.as_ref());
            summary.grid = self.grid(&proof, &prover, shown.map(|run| run.experiment.group))?;
        }
        if let Some(path) = &files.certificate {
            if is_proof {
                let bytes = certificate_file::to_bytes(&question.experiment, &proof.certificate);
                notes.push(write(path, &bytes)?);
            } else {
                notes.push(Note::NoCertificate(path.clone()));
            }
        }
        if let Some(path) = &files.smtlib {
            notes.push(write(path, proof.smtlib.as_deref().unwrap_or_default().as_bytes())?);
        }

        let stopped = (!is_proof && question.experiment.is_time_up()).then_some(Stop::TIME);
        let mut evidence =
            Evidence { stopped, example, notes, ..question.evidence(proved, summary) };

        // The violations come before the other findings, in their order.
        let violated =
            violations.into_iter().map(|(required, found)| (required, Finding::Violated(found)));
        evidence.findings.splice(..0, violated);
        Ok(evidence)
    }

    /// Returns the weakest bound for all n, or else for odd or for even n, or else the protocol's.
    fn weakest_bound(&self) -> Result<Sizes> {
        let AllSizesQuestion { experiment, theorem, .. } = self.question;
        if experiment.question.group != Size::default() {
            refuse!("weakest-bound" =>
                "a weakest bound, such as n > 3f, is about all n and f: leave out `n` and `f`");
        }
        if theorem.requirements.is_empty() {
            return Ok(theorem.sizes);
        }

        let prover = self.prover(theorem.sizes);
        for is_odd in [None, Some(true), Some(false)] {
            if let Some(sizes) = within_budget(prover.weakest_bound(is_odd))?.flatten() {
                return Ok(sizes);
            }
        }
        Ok(theorem.sizes)
    }

    /// Looks for runs that violate what is not proved for a group.
    fn violations(&self, prover: &Prover<'_>, group: Group) -> Result<Violations> {
        match within_budget(prover.unproved(Sizes::exactly(group.n, group.f)))? {
            Some(names) if !names.is_empty() => self.finder.find(group, &names),
            _ => Ok(Vec::new()),
        }
    }

    /// Finds a counterexample at a size that misses the weakest bound by one process. Such a run
    /// shows that the bound is tight, and does not just reflect a weakness of the prover.
    fn run_outside(
        &self,
        sizes: Sizes,
        prover: &Prover<'_>,
        notes: &mut Vec<Note>,
    ) -> Result<Option<Arc<Run>>> {
        if sizes.bound == Resilience::ANY && sizes.is_odd.is_none() {
            notes.push(Note::NoWeakerBound);
            return Ok(None);
        }

        let is_just_outside = |group: &Group| {
            group.f < group.n
                && !sizes.contains(group.n, group.f)
                && sizes.contains(group.n + 1, group.f)
        };
        let groups =
            (1..=48).flat_map(|n| (0..=4).map(move |f| Group { n, f })).filter(is_just_outside);

        for group in groups.take(OPEN_SIZES_MAX) {
            if self.finder.is_spent() {
                break;
            }
            let violations = self.violations(prover, group)?;
            if let Some((Required { name, .. }, found)) = violations.into_iter().next() {
                let because = found.run.witness(name).cloned().unwrap_or_default().because;
                notes.push(Note::Tight { group, name, because });
                return Ok(Some(found.run));
            }
        }

        notes.push(Note::NotShownTight);
        Ok(None)
    }

    /// Looks for a counterexample at each size without a proof, from the smallest on. Records in
    /// `summary` up to which n the proof holds, and in `notes` which sizes stay open.
    fn smallest_violation(
        &self,
        prover: &Prover<'_>,
        summary: &mut AllSizes,
        notes: &mut Vec<Note>,
    ) -> Result<Violations> {
        let sizes = summary.sizes;
        let has_budget = self.question.experiment.deadline().is_some();

        let mut unproved = Vec::new();
        let flow = prover.visit_unproved(N_MAX, &mut |n, f| {
            let group = Group { n, f };
            unproved.push(group);
            let found = self.violations(prover, group);

            let is_open = found.as_ref().is_ok_and(Vec::is_empty);
            let may_try_more = has_budget || unproved.len() < OPEN_SIZES_MAX;
            if is_open && may_try_more && !self.finder.is_spent() {
                ControlFlow::Continue(())
            } else {
                ControlFlow::Break(found)
            }
        });
        let (violations, has_visited_all) = match within_budget(flow)? {
            Some(ControlFlow::Break(found)) => (found?, false),
            Some(ControlFlow::Continue(())) => (Vec::new(), true),
            None => (Vec::new(), false),
        };

        // The sizes come in the order of n, so every n below the first unproved size is proved.
        let last_proved_n = match unproved.first() {
            Some(first) => Some(first.n - 1),
            None if has_visited_all => Some(N_MAX),
            None => None,
        };
        // If n is given, no smaller n was looked at. A range without any size is not reported.
        let fewest_faults = sizes.f.map_or(0, |[fewest, _]| fewest);
        summary.proved = None;
        if let Some(last) = last_proved_n
            && sizes.n.is_none()
            && (1..=last).any(|n| sizes.contains(n, fewest_faults))
        {
            summary.proved = Some(Sizes { n: Some([1, last]), ..sizes });
        }

        // A violation is at the last size that was visited. It is known to be the smallest only if
        // no size before it is open.
        let mut open = unproved;
        if !violations.is_empty() {
            open.pop();
        }
        if !open.is_empty() {
            notes.push(Note::OpenSizes(open));
        } else if !violations.is_empty() && (sizes.n.is_none() || sizes.f.is_none()) {
            notes.push(Note::SmallestSize(summary.proved));
        }
        if violations.is_empty() {
            notes.push(Note::Incomplete);
        }
        Ok(violations)
    }

    /// Returns the status of each small (n, f), for a plot. `shown` is the size of the
    /// counterexample that the verdict shows.
    fn grid(
        &self,
        proof: &Proof,
        prover: &Prover<'_>,
        shown: Option<Group>,
    ) -> Result<BTreeMap<(u16, u16), SizeStatus>> {
        let sizes = proof.certificate.theorem.sizes;
        let n_max = shown.map_or(0, |group| group.n.saturating_add(2)).clamp(16, 40);
        let f_max = (n_max / sizes.bound.per_f.max(2) + 1).min(10);

        let mut grid = BTreeMap::new();
        for n in 1..=n_max {
            for f in 0..n.min(f_max + 1) {
                let group = Group { n, f };
                let unproved = if proof.unproved.is_empty() && sizes.contains(n, f) {
                    Some(Vec::new())
                } else {
                    within_budget(prover.unproved(Sizes::exactly(n, f)))?
                };

                let status = if shown == Some(group) {
                    SizeStatus::Violated
                } else {
                    self.status(group, unproved)?
                };
                grid.insert((n, f), status);
            }
        }
        Ok(grid)
    }

    /// Returns the status of a size at which the requirements in `unproved` have no proof. They are
    /// `None` if the prover has run out of budget.
    fn status(&self, group: Group, unproved: Option<Vec<String>>) -> Result<SizeStatus> {
        let Some(unproved) = unproved else { return Ok(SizeStatus::Open) };

        // A theorem without requirements says nothing, although nothing in it is unproved.
        if self.question.theorem.requirements.is_empty() {
            return Ok(SizeStatus::Open);
        }
        if unproved.is_empty() {
            return Ok(SizeStatus::Proved);
        }

        let violations = self.finder.by_counting(group, &unproved, PLOT_STEPS)?;
        Ok(if violations.is_empty() { SizeStatus::Open } else { SizeStatus::Violated })
    }
}
