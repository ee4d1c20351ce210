//! Tries the proof for every n and f, and looks for a run at the sizes where it fails.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;

use quorate_all_sizes::{Proof, Prover, Resilience, Sizes, Stopped, Theorem};
use quorate_kernel::Group;

use crate::all_sizes::counterexample::RunFinder;
use crate::all_sizes::question::AllSizesQuestion;
use crate::all_sizes::{CheckOneSize, Violations, certificate_file, thresholds, write};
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
    experiment.code.symbolic.as_ref()?;
    let mut open = Question { group: Size::default(), ..experiment.question.bare().all_sizes() };
    open.subject.seed = None;
    let mut all = experiment.clone();
    all.question = open.clone();
    let question = AllSizesQuestion::new(&all).ok()?;
    let (AllSizesQuestion { automaton, theorem, .. }, Group { n, f }) =
        (&question, experiment.group);
    if question.is_of_quorums() || theorem.requirements.is_empty() || !theorem.sizes.contains(n, f)
    {
        return None;
    }
    let prover = Prover::new(automaton, theorem.clone(), &|steps| steps > REMARK_STEPS_MAX);
    Some(match prover.proves(theorem.sizes).ok()? {
        true => Note::AlsoProved {
            sizes: theorem.sizes,
            except: question.uncovered(),
            question: Box::new(open),
        },
        false => Note::OtherSizeMayBreak(theorem.sizes, Box::new(open)),
    })
}

/// Tries the proof for all sizes. Where it fails, `check` looks for a run at single sizes.
pub(crate) fn prove(experiment: &Experiment, check: CheckOneSize) -> Result<Evidence> {
    let must_stop =
        &|steps| experiment.deadline().map_or(steps > STEPS_MAX, |_| experiment.is_time_up());
    if experiment.resources.sharing.is_some() {
        refuse!("a proof for all sizes has no checkpoints or hosts");
    }
    if let Some((key, _)) = experiment.question.subject.set.iter().find(|(_, value)| *value == OPEN)
    {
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
        refuse!("set" => "one threshold at a time can be left open, and {} has {known}",
            experiment.descriptor.name);
    }
    if *files != Files::default() || search.weakest_bound {
        refuse!("set" => "choose a formula for {key} to get a file or a weakest bound");
    }
    let with = |formula: &str| {
        AllSizesQuestion::new(&experiment.with(experiment.question.clone().set(key, formula))?)
    };
    let (candidates, mut proved, mut stopped) = (thresholds::candidates(), Vec::new(), None);
    for formula in &candidates {
        let AllSizesQuestion { automaton, theorem, .. } = with(formula)?;
        match within_budget(
            Prover::new(&automaton, theorem.clone(), must_stop).proves(theorem.sizes),
        )? {
            Some(is_proved) => proved
                .extend((is_proved && !theorem.requirements.is_empty()).then(|| formula.clone())),
            None => stopped = Some(Stop::TIME),
        }
    }
    let question = AllSizesQuestion { experiment: experiment.clone(), ..with("n")? };
    let names = if proved.is_empty() { &[][..] } else { &question.theorem.requirements };
    let mut summary = question.summary(question.theorem.sizes);
    summary.proved = proved.first().map(|_| summary.sizes);
    summary.threshold = Some((key.into(), proved));
    Ok(Evidence {
        stopped,
        notes: Vec::from_iter(stopped.is_none().then_some(Note::Formulas(candidates.len()))),
        ..question.evidence(names, summary)
    })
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
    fn prover(&self, sizes: Sizes) -> Prover<'_> {
        Prover::new(
            &self.question.automaton,
            Theorem { sizes, ..self.question.theorem.clone() },
            self.must_stop,
        )
    }

    fn evidence(&self) -> Result<Evidence> {
        let (question, Question { search, files, .. }) =
            (self.question, &self.question.experiment.question);
        let sizes =
            if search.weakest_bound { self.weakest_bound()? } else { question.theorem.sizes };
        let (prover, mut summary, mut notes) =
            (self.prover(sizes), question.summary(sizes), Vec::new());
        let Some(proof) = within_budget(prover.prove(files.smtlib.is_some()))? else {
            return Ok(Evidence { stopped: Some(Stop::TIME), ..question.evidence(&[], summary) });
        };
        let (names, mut violations, mut example) =
            (&proof.certificate.theorem.requirements, Vec::new(), None);
        let is_proof = proof.unproved.is_empty() && !names.is_empty();
        if is_proof {
            summary = AllSizes {
                proved: Some(sizes),
                lemmas: proof.lemmas(),
                queries: proof.queries,
                ..summary
            };
            notes.extend(summary.is_of_quorums.then_some(Note::OnlyQuorums));
            notes.push(Note::Verified(proof.certificate.refutations.len()));
            if search.weakest_bound {
                example = self.run_outside(sizes, &prover, &mut notes)?;
            }
        } else if !proof.unproved.is_empty() {
            notes.extend(search.weakest_bound.then_some(Note::NoWeakestBound));
            violations = self.smallest_violation(&prover, &mut summary, &mut notes)?;
        }
        if files.plot.is_some() {
            let shown = violations.first().map(|(_, found)| &found.run).or(example.as_ref());
            summary.grid = self.grid(&proof, &prover, shown.map(|run| run.experiment.group))?;
        }
        if let Some(path) = &files.certificate {
            let bytes = || certificate_file::to_bytes(&question.experiment, &proof.certificate);
            notes.push(if is_proof {
                write(path, &bytes())?
            } else {
                Note::NoCertificate(path.clone())
            });
        }
        if let Some(path) = &files.smtlib {
            notes.push(write(path, proof.smtlib.as_deref().unwrap_or_default().as_bytes())?);
        }
        let stopped = (!is_proof && question.experiment.is_time_up()).then_some(Stop::TIME);
        let mut evidence =
            Evidence { stopped, example, notes, ..question.evidence(names, summary) };
        evidence.findings.splice(
            ..0,
            violations.into_iter().map(|(required, found)| (required, Finding::Violated(found))),
        );
        Ok(evidence)
    }

    /// Returns the weakest bound for all n, or else for odd or for even n, or else the protocol's.
    fn weakest_bound(&self) -> Result<Sizes> {
        let AllSizesQuestion { experiment, theorem, .. } = self.question;
        if experiment.question.group != Size::default() {
            refuse!("weakest-bound" => "a weakest bound is about all n and f: leave out `n` and \
                `f`");
        }
        let prover = self.prover(theorem.sizes);
        for is_odd in
            [None, Some(true), Some(false)].into_iter().filter(|_| !theorem.requirements.is_empty())
        {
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

    /// Finds a run at a size that misses the weakest bound by one process.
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
        for group in groups.take(OPEN_SIZES_MAX).take_while(|_| !self.finder.is_spent()) {
            if let Some((Required { name, .. }, found)) =
                self.violations(prover, group)?.into_iter().next()
            {
                let because = found.run.witness(name).cloned().unwrap_or_default().because;
                notes.push(Note::Tight { group, name, because });
                return Ok(Some(found.run));
            }
        }
        notes.push(Note::NotShownTight);
        Ok(None)
    }

    /// Looks for a run at each size without a proof, from the smallest on.
    fn smallest_violation(
        &self,
        prover: &Prover<'_>,
        summary: &mut AllSizes,
        notes: &mut Vec<Note>,
    ) -> Result<Violations> {
        let (sizes, mut open, has_budget) =
            (summary.sizes, Vec::new(), self.question.experiment.deadline().is_some());
        let flow = prover.visit_unproved(N_MAX, &mut |n, f| {
            open.push(Group { n, f });
            match self.violations(prover, Group { n, f }) {
                Ok(none)
                    if none.is_empty()
                        && !self.finder.is_spent()
                        && (open.len() < OPEN_SIZES_MAX || has_budget) =>
                {
                    ControlFlow::Continue(())
                }
                found => ControlFlow::Break(found),
            }
        });
        let (found, is_finished) = match within_budget(flow)? {
            Some(ControlFlow::Break(found)) => (found?, false),
            finished => (Vec::new(), finished.is_some()),
        };
        let n_proved = open.first().map(|first| first.n - 1).or(is_finished.then_some(N_MAX));
        // If n is given, no smaller one was looked at.
        let has_sizes = |most: &u16| {
            sizes.n.is_none() && (1..=*most).any(|n| sizes.contains(n, sizes.f.map_or(0, |f| f[0])))
        };
        summary.proved =
            n_proved.filter(has_sizes).map(|most| Sizes { n: Some([1, most]), ..sizes });
        open.truncate(open.len() - usize::from(!found.is_empty()));
        if !open.is_empty() {
            notes.push(Note::OpenSizes(open));
        } else if !found.is_empty() && (sizes.n.is_none() || sizes.f.is_none()) {
            notes.push(Note::SmallestSize(summary.proved));
        }
        notes.extend(found.is_empty().then_some(Note::Incomplete));
        Ok(found)
    }

    fn grid(
        &self,
        proof: &Proof,
        prover: &Prover<'_>,
        shown: Option<Group>,
    ) -> Result<BTreeMap<(u16, u16), SizeStatus>> {
        let sizes = proof.certificate.theorem.sizes;
        let n_max = shown.map_or(0, |group| group.n.saturating_add(2)).clamp(16, 40);
        let f_max = (n_max / sizes.bound.per_f.max(2) + 1).min(10);
        let status = |group @ Group { n, f }| {
            let unproved = match proof.unproved.is_empty() && sizes.contains(n, f) {
                true => Some(Vec::new()),
                false => within_budget(prover.unproved(Sizes::exactly(n, f)))?,
            };
            Ok((
                (n, f),
                match unproved.filter(|_| !self.question.theorem.requirements.is_empty()) {
                    _ if shown == Some(group) => SizeStatus::Violated,
                    Some(names) if names.is_empty() => SizeStatus::Proved,
                    Some(names)
                        if !self.finder.by_counting(group, &names, PLOT_STEPS)?.is_empty() =>
                    {
                        SizeStatus::Violated
                    }
                    _ => SizeStatus::Open,
                },
            ))
        };
        (1..=n_max)
            .flat_map(|n| (0..n.min(f_max + 1)).map(move |f| Group { n, f }))
            .map(status)
            .collect()
    }
}
