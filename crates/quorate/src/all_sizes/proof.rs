//! Tries the proof for every n and f of a protocol that only counts messages.
//!
//! A *size* is a number n of processes with a number f of faults, and a *bound* is a condition on
//! sizes, such as n > 3f. The prover works on an automaton that is read off the protocol's code. It
//! is incomplete, so a failed proof is not a violation: only a run of the real code is.
//!
//! Terms:
//! - The *theorem* says which requirements the automaton meets at which sizes. It has only those
//!   that the method can state, so it may have none. A *certificate* is its proof, which a separate
//!   verifier checks.
//! - A *threshold* is the number of messages that a process waits for. A question leaves one *open*
//!   by setting it to `?`, to ask which formulas for it are safe.
//! - The *weakest bound* is the one with the most sizes that can be proved.

use quorate_all_sizes::{Proof, Prover, Sizes, Stopped, Theorem};

use crate::all_sizes::effort::Effort;
use crate::all_sizes::question::AllSizesQuestion;
use crate::all_sizes::{ballots, certificate_file, thresholds};
use crate::error::{Error, Result, refuse};
use crate::evidence::{Evidence, Stop};
use crate::experiment::{Experiment, OPEN_THRESHOLD};
use crate::note::Note;
use crate::question::{Files, Question, Size};
use crate::work::Work;

/// The work of one step of the solver.
const STEP: Work = Work::seconds(10e-6);

/// Tries to prove the requirements of an experiment, with at most so much work for each attempt.
///
/// A question about one group gets the theorem for all sizes that the protocol claims, which costs
/// no more. Only if that fails, or leaves out the group, does it get one for the group alone.
///
/// # Errors
/// If no prover applies to the protocol or to the runs of the experiment.
pub(crate) fn prove(experiment: &Experiment, work: Option<Work>) -> Result<Evidence> {
    let group = Sizes::exactly(experiment.group.n, experiment.group.f);
    let claimed = || {
        let sizes = experiment.claimed_sizes();
        sizes.filter(|sizes| sizes.contains(experiment.group.n, experiment.group.f))
    };
    let sizes = experiment.sizes.or_else(claimed).unwrap_or(group);
    let fallback = (experiment.sizes.is_none() && sizes != group).then_some(group);

    // A protocol with ballots may have an automaton too, which knows only its quorums.
    let named = &experiment.question.subject.require;
    let is_on_quorums = named.iter().any(|name| experiment.is_on_quorums(name));
    if experiment.code.anonymous.is_some() && !is_on_quorums {
        return ballots::prove(experiment, sizes, fallback, work);
    }

    let effort = effort(experiment, work);
    let must_stop = &|steps| effort.must_stop(steps);
    let evidence = match experiment.open_threshold() {
        Some(key) => open_threshold(experiment, key, sizes, must_stop)?,
        None => {
            let question = &AllSizesQuestion::new(experiment, sizes)?;
            Attempt { question, must_stop }.evidence(fallback)?
        }
    };
    Ok(Evidence { work: effort.work(), ..evidence })
}

/// Returns the effort of provers that may each do so much work.
pub(crate) fn effort(experiment: &Experiment, work: Option<Work>) -> Effort<'_> {
    Effort::new(experiment, STEP, work)
}

/// Finds the formulas for the threshold `key` with which the protocol is proved.
fn open_threshold(
    experiment: &Experiment,
    key: &str,
    sizes: Sizes,
    must_stop: &dyn Fn(u64) -> bool,
) -> Result<Evidence> {
    let Question { subject, search, files, .. } = &experiment.question;
    let known = experiment.code.symbolic.as_ref().map_or(&[][..], |code| code.thresholds);
    let open = subject.set.values().filter(|value| *value == OPEN_THRESHOLD);
    if !known.contains(&key) || open.count() > 1 {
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
        let closed = experiment.with(experiment.question.clone().set(key, formula))?;
        AllSizesQuestion::new(&closed, sizes)
    };
    let candidates = thresholds::candidates();
    let mut proved = Vec::new();
    let mut stopped = None;
    for formula in &candidates {
        let AllSizesQuestion { automaton, theorem, .. } = with_formula(formula)?;
        let prover = Prover::new(&automaton, theorem.clone(), must_stop);
        let Some(is_proved) = within_budget(prover.proves(theorem.sizes))? else {
            stopped = Some(stop_of(experiment));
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

/// Returns why a prover has been told to stop.
pub(super) fn stop_of(experiment: &Experiment) -> Stop {
    if experiment.is_time_up() { Stop::TIME } else { Stop::States }
}

/// Returns the prover's result, or `None` if it has been told to stop.
pub(crate) fn within_budget<T>(result: Result<T, Stopped>) -> Result<Option<T>> {
    match result {
        Ok(result) => Ok(Some(result)),
        Err(Stopped::Budget) => Ok(None),
        Err(Stopped::Refused(why)) => {
            Err(Error::Defect(format!("the verifier refuses a proof: {why}")))
        }
    }
}

/// An attempt at a proof.
struct Attempt<'a> {
    question: &'a AllSizesQuestion,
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

    /// Tries the proof for the sizes of the question, and if that fails for the `fallback`.
    fn evidence(&self, fallback: Option<Sizes>) -> Result<Evidence> {
        let question = self.question;
        let experiment = &question.experiment;
        let Question { search, files, .. } = &experiment.question;
        let sizes =
            if search.weakest_bound { self.weakest_bound()? } else { question.theorem.sizes };

        let Some(proof) = within_budget(self.prover(sizes).prove(files.smtlib.is_some()))? else {
            let mut summary = question.summary(sizes);
            summary.is_refused = true;
            let stopped = Some(stop_of(experiment));
            return Ok(Evidence { stopped, ..question.evidence(&[], summary) });
        };

        let mut evidence = self.evidence_of(&proof);
        if let Some(group) = fallback.filter(|_| !proof.unproved.is_empty()) {
            if let Some(narrow) = within_budget(self.prover(group).prove(false))?
                && narrow.unproved.len() < proof.unproved.len()
            {
                evidence = self.evidence_of(&narrow);
            }
            evidence.notes.push(Note::other_size_may_break(experiment, sizes));
        }

        if let Some(path) = &files.smtlib {
            let queries = proof.smtlib.as_deref().unwrap_or_default();
            quorate_files::write(path, queries.as_bytes()).map_err(Error::writing(path))?;
            evidence.notes.push(Note::Wrote(path.clone()));
        }
        Ok(evidence)
    }

    fn evidence_of(&self, proof: &Proof) -> Evidence {
        let question = self.question;
        // The certificate's theorem has only the requirements that were proved.
        let Theorem { requirements: proved, sizes, .. } = &proof.certificate.theorem;
        let mut summary = question.summary(*sizes);

        // An empty theorem has nothing unproved, and is still no proof.
        if !proof.unproved.is_empty() || proved.is_empty() {
            return question.evidence(proved, summary);
        }

        summary.proved = Some(*sizes);
        summary.lemmas = proof.lemmas();
        summary.queries = proof.queries;
        let mut evidence = question.evidence(proved, summary);

        if question.is_of_quorums() {
            evidence.notes.push(Note::OnlyQuorums);
        }
        evidence.notes.push(Note::Verified(proof.certificate.refutations.len()));
        if question.experiment.question.files.certificate.is_some() {
            let bytes = certificate_file::to_bytes(&question.experiment, &proof.certificate);
            evidence.certificate = Some(bytes.into());
        }
        evidence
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
}
