//! The proof for all sizes of a protocol with ballots, whose handlers are anonymous (decision
//! 0079).
//!
//! A *size* is a number n of processes with a number f of faults. Handlers are *anonymous* if they
//! see no name of a process, and neither n nor f. The prover reaches them through a *machine*. A
//! failed proof is no violation, so the smallest sizes without a proof are then checked one by one.
//! A size with neither a proof nor a counterexample is *open*.

use std::sync::Arc;
use std::time::Duration;

use quorate_all_sizes::marked::certificate::{Certificate, TERMINATION};
use quorate_all_sizes::marked::{self, Obstacle, Proof, Prover};
use quorate_all_sizes::{FaultKind, Lemma, Sizes, Theorem};
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{Faults, Group, Inputs, Links};
use quorate_simulator::catch_panics;
use quorate_threshold::voting::machine::Machine;
use serde::Deserialize;

use crate::all_sizes::question::{refuse_other_keys, sizes};
use crate::all_sizes::{CheckOneSize, OneSize};
use crate::ballot_file::CertificateFile;
use crate::error::{Result, refuse};
use crate::evidence::{Evidence, Explored, Finding, OpenReason, Stop};
use crate::experiment::{Experiment, Required};
use crate::note::Note;
use crate::question::{Max, Method, Question, Search};
use crate::statistics::{AllSizes, Statistics};

/// The prover's work for one command without `budget`: about a minute.
const WORK_MAX: u64 = 60_000_000;

/// The prover's work for one call of a handler in Rust.
const CALL_WORK: u64 = 5;

/// The largest n at which a counterexample is looked for.
const N_MAX: u16 = 200;

/// The largest group for which the proof for all ballots of one size is worth trying.
const SMALL_N_MAX: u16 = 3;

/// The largest group in which a run that violates termination is looked for.
const TURNS_N_MAX: u16 = 7;

/// Without `budget`, so many sizes with more than two processes are checked.
const CHECKS_MAX: usize = 2;

/// The random runs for a larger group, and the time that it gets after them if there is no budget.
const LARGE_RUNS: u64 = 2_000;
const LARGE_TIME: Duration = Duration::from_secs(10);

/// The time for the search of a long duel if there is no budget. For Paxos it needs a few seconds.
const DUEL_TIME: Duration = Duration::from_secs(60);

/// Returns the handlers of an experiment as a machine, or a clause that says why there is none.
fn machine(experiment: &Experiment) -> std::result::Result<Box<dyn Machine>, String> {
    if !experiment.descriptor.roles.is_empty() {
        return Err("it has roles; let each process be a proposer and an acceptor".into());
    }
    let code = experiment.code.anonymous.as_ref().ok_or("its handlers are not anonymous")?;
    (code.machine)(&experiment.setup(), experiment.mutation(), |work| catch_panics::contain(work))
}

/// Checks a certificate against the handlers of an experiment. Returns the number of its rules.
fn verify(
    experiment: &Experiment,
    certificate: &Certificate,
) -> std::result::Result<usize, String> {
    marked::verify(certificate, &mut *machine(experiment)?)
}

/// Checks the certificate of a file. Returns its theorem, and the number of its rules.
pub(crate) fn verify_with_ballots(
    experiment: &Experiment,
    certificate: &serde_json::Value,
) -> std::result::Result<(Theorem, usize), String> {
    let certificate = Certificate::deserialize(certificate).map_err(|error| error.to_string())?;
    let Theorem { requirements, faults, has_restarts, .. } = &certificate.theorem;
    if requirements.is_empty() {
        return Err("it claims no requirement".into());
    }

    // The question is shown beside the theorem, so it must not seem to claim more.
    let asked = Attempt::new(experiment).map_err(|error| error.to_string())?.theorem;
    if (asked.faults, asked.has_restarts) != (*faults, *has_restarts) {
        return Err("its theorem has other faults than its question".into());
    }

    if requirements.iter().any(|name| name == TERMINATION) && !have_all_inputs(experiment) {
        return Err("it claims termination, although a process may get no input".into());
    }

    let rules = verify(experiment, &certificate)?;
    Ok((certificate.theorem, rules))
}

/// A question about all sizes and all ballots.
struct Attempt<'a> {
    experiment: &'a Experiment,
    required: Vec<Required>,
    /// Whether termination is tried although nobody requires it. It then counts only if it is
    /// proved.
    is_termination_optional: bool,
    /// The theorem to prove, which has only the requirements that the method covers.
    theorem: Theorem,
}

/// Returns the evidence of a proof of all that an experiment requires, if there is one.
pub(crate) fn whole_proof(experiment: &Experiment) -> Result<Option<Evidence>> {
    let evidence = Attempt::new(experiment)?.evidence(None)?;
    let summary = evidence.statistics.all_sizes.as_ref();
    let is_whole = summary.is_some_and(|it| it.proved.is_some() && it.uncovered.is_empty());
    Ok(is_whole.then_some(evidence))
}

/// Tries the proof. Where it fails, `check` looks for a counterexample at single sizes.
pub(super) fn prove(experiment: &Experiment, check: CheckOneSize) -> Result<Evidence> {
    Attempt::new(experiment)?.evidence(Some(check))
}

impl<'a> Attempt<'a> {
    /// States the theorem. An option that the proof would ignore is refused.
    fn new(experiment: &'a Experiment) -> Result<Self> {
        refuse_other_keys(experiment)?;
        let Question { search, files, .. } = &experiment.question;
        if search.weakest_bound || files.smtlib.is_some() || files.plot.is_some() {
            refuse!(
                "`weakest-bound`, `smtlib` and `plot` need a protocol without ballots: leave them \
                 out, and give `n` and `f` for a size beyond the protocol's bound"
            );
        }
        let faults = match experiment.faults {
            Faults::None => FaultKind::None,
            Faults::Crash => FaultKind::Crash,
            _ => refuse!("faults" => "a proof for all sizes and ballots supports only crashes: \
                check one size with `n` and `f`"),
        };

        // A class in Python promises only safety unless it says more, but its author wants to know.
        let mut required = experiment.requirements()?.required;
        let is_termination_optional = experiment.question.subject.require.is_empty()
            && have_all_inputs(experiment)
            && required.iter().all(|required| required.name != TERMINATION);
        if is_termination_optional {
            let named = experiment.with(experiment.question.clone().require(TERMINATION))?;
            let of_named = named.requirements()?.required.into_iter();
            required.extend(of_named.filter(|required| required.name == TERMINATION));
        }

        let covered = required.iter().filter(|required| is_covered(experiment, required));
        let theorem = Theorem {
            requirements: covered.map(|required| required.name.into()).collect(),
            sizes: sizes(experiment)?,
            faults,
            has_restarts: experiment.has_restarts(),
            has_losses: experiment.model().is_some_and(|model| model.links == Links::Lossy),
        };
        Ok(Self { experiment, required, is_termination_optional, theorem })
    }

    /// Returns false for a requirement without whose proof the question is answered all the same.
    fn is_needed(&self, name: &str) -> bool {
        name != TERMINATION || !self.is_termination_optional
    }

    /// Returns true if these are all the needed requirements that the method covers.
    fn are_all(&self, proved: &[String]) -> bool {
        let names = &self.theorem.requirements;
        names.iter().all(|name| proved.contains(name) || !self.is_needed(name))
    }

    /// Returns true if the prover must stop after so much work. A budget replaces the limit.
    fn must_stop(&self, work: u64) -> bool {
        let experiment = self.experiment;
        if experiment.deadline().is_some() { experiment.is_time_up() } else { work > WORK_MAX }
    }

    fn call_work(&self) -> u64 {
        CALL_WORK * self.experiment.capabilities.handler_cost
    }

    fn evidence(&self, check: Option<CheckOneSize>) -> Result<Evidence> {
        let experiment = self.experiment;
        let must_stop = &|work| self.must_stop(work);
        let mut machine = machine(experiment);
        let call_work = self.call_work();
        let mut prover = None;
        let result = match &mut machine {
            Ok(machine) => prover
                .insert(Prover::new(&mut **machine, call_work, self.theorem.clone(), must_stop))
                .prove(&experiment.names.values),
            Err(why) => Err(Obstacle::Refused(why.clone())),
        };

        let mut evidence = match &result {
            Ok(proof) => self.evidence_of(proof)?,
            Err(Obstacle::Refused(why)) => self.without_proof(Some(why)),
            Err(Obstacle::Budget) if experiment.is_time_up() => self.without_proof(None),
            Err(Obstacle::Budget) => self.without_proof(Some(
                "a process has too many states; drop what a finished phase no longer needs, or \
                 give more time with --budget",
            )),
        };

        let is_proved =
            result.is_ok_and(|proof| self.are_all(&proof.certificate.theorem.requirements));
        if let Some(check) = check.filter(|_| !is_proved) {
            self.add_smallest_violation(&mut evidence, prover.as_mut(), check)?;
            evidence.stopped = experiment.is_time_up().then_some(Stop::TIME);
        }
        Ok(evidence)
    }

    /// Returns the evidence that the requirements in `proved` hold, and that the others are open.
    /// One that the method does not cover is left out unless it is named, and the summary lists it.
    fn findings(&self, proved: &[String], lemmas: Vec<Lemma>) -> Evidence {
        let experiment = self.experiment;
        let mut findings = Vec::new();
        let mut uncovered = Vec::new();
        for required in &self.required {
            if !is_covered(experiment, required) {
                uncovered.push(required.name);
                if !experiment.question.subject.require.is_empty() {
                    findings.push((*required, Finding::Open(OpenReason::BeyondMethod)));
                }
            } else if proved.iter().any(|name| name == required.name) {
                // `new` has refused each option that the proof would ignore.
                findings.push((*required, Finding::Holds(Arc::new(experiment.scope.clone()))));
            } else if self.is_needed(required.name) {
                findings.push((*required, Finding::Open(OpenReason::Unproved)));
            }
        }

        // That no handler fails is no theorem by itself.
        let sizes = self.theorem.sizes;
        let is_whole = self.are_all(proved) && proved.iter().any(|name| !is_no_panic(name));
        let summary = AllSizes {
            sizes,
            proved: is_whole.then_some(sizes),
            uncovered,
            is_of_quorums: false,
            is_of_ballots: true,
            threshold: None,
            lemmas,
            queries: 0,
            grid: Default::default(),
        };
        Evidence {
            explored: Explored::Sizes(sizes),
            findings,
            statistics: Statistics { all_sizes: Some(summary), ..Statistics::default() },
            ..Evidence::new(experiment)
        }
    }

    fn without_proof(&self, why: Option<&str>) -> Evidence {
        let mut evidence = self.findings(&[], Vec::new());
        let note = |why: &str| Note::NoProofOfSizes { names: Vec::new(), why: why.into() };
        evidence.notes.extend(why.map(note));
        evidence
            .notes
            .extend(self.experiment.question.files.certificate.clone().map(Note::NoCertificate));
        evidence
    }

    /// Lets the verifier check a proof, and writes its certificate if the question names a file.
    fn evidence_of(&self, proof: &Proof) -> Result<Evidence> {
        let experiment = self.experiment;
        let proved = &proof.certificate.theorem.requirements;

        let mut notes = Vec::new();
        if !proved.is_empty() {
            match verify(experiment, &proof.certificate) {
                Ok(rules) => notes.push(Note::VerifiedRules { states: proof.states, rules }),
                // Handlers that do not repeat themselves have that effect, and so has a defect.
                Err(why) => {
                    let why = format!("the verifier refuses the proof that was found: {why}");
                    return Ok(self.without_proof(Some(&why)));
                }
            }
        }
        if proved.iter().any(|name| name == TERMINATION) {
            notes.push(Note::TurnsOfAllSizes);
        }

        for (name, why) in proof.unproved.iter().filter(|(name, _)| !is_no_panic(name)) {
            match notes.last_mut() {
                Some(Note::NoProofOfSizes { names, why: same }) if same == why => {
                    names.push(name.clone());
                }
                _ => {
                    notes.push(Note::NoProofOfSizes { names: vec![name.clone()], why: why.clone() })
                }
            }
        }

        if let Some(path) = &experiment.question.files.certificate {
            notes.push(if self.are_all(proved) {
                let certificate = serde_json::to_value(&proof.certificate);
                let certificate = certificate.expect("the keys of a certificate are strings");
                let question = experiment.question.bare();
                CertificateFile::of_all_sizes(path.clone(), question, certificate).save()?
            } else {
                Note::NoCertificate(path.clone())
            });
        }

        let lemmas = proof.sentences.iter().cloned().map(Lemma::plain).collect();
        Ok(Evidence { notes, ..self.findings(proved, lemmas) })
    }

    /// Checks the sizes without a proof, from the smallest on, until one has a counterexample.
    fn add_smallest_violation(
        &self,
        evidence: &mut Evidence,
        mut prover: Option<&mut Prover<'_>>,
        check: CheckOneSize,
    ) -> Result<()> {
        let (experiment, sizes) = (self.experiment, self.theorem.sizes);
        let [least, most] = sizes.n.unwrap_or([1, N_MAX]);
        let mut first_unproved_n = None;
        let mut open = Vec::new();
        let mut checks = 0;
        let mut violations = Vec::new();

        // More faults make a counterexample likelier, so for each n the largest f comes first.
        let groups = (least..=most).flat_map(|n| (0..n).rev().map(move |f| Group { n, f }));
        for group in groups.filter(|group| sizes.contains(group.n, group.f)) {
            let unproved = prover.as_mut().and_then(|prover| prover.unproved_in(group).ok());
            let mut unproved = unproved.unwrap_or_else(|| self.theorem.requirements.clone());
            unproved.retain(|name| self.is_needed(name));
            if unproved.is_empty() {
                continue;
            }
            first_unproved_n.get_or_insert(group.n);

            let has_budget = experiment.deadline().is_some();
            if experiment.is_time_up() || (!has_budget && checks == CHECKS_MAX) {
                break;
            }
            checks += usize::from(group.n > 2);

            let found = self.check_group(group, &unproved, check)?;
            if !found.violations.is_empty() {
                violations = found.violations;
                break;
            }
            if !found.is_proved {
                open.push(group);
            }
        }

        let mut proved = None;
        if prover.is_some() && sizes.n.is_none() {
            proved = self.proved_up_to(first_unproved_n.unwrap_or(most + 1) - 1);
        }
        if let Some(summary) = &mut evidence.statistics.all_sizes {
            summary.proved = proved;
        }

        if !open.is_empty() {
            evidence.notes.push(Note::OpenSizes(open));
        } else if !violations.is_empty() && sizes.n.is_none() {
            evidence.notes.push(Note::SmallestSize(proved));
        }
        if violations.is_empty() {
            evidence.notes.push(Note::Incomplete);
        } else {
            // A counterexample says more than the proof's reasons.
            evidence.notes.retain(|note| {
                !matches!(
                    note,
                    Note::NoProofOfSizes { .. }
                        | Note::VerifiedRules { .. }
                        | Note::TurnsOfAllSizes
                )
            });
        }

        let violated =
            violations.into_iter().map(|(required, found)| (required, Finding::Violated(found)));
        evidence.findings.splice(..0, violated);
        Ok(())
    }

    /// Returns the sizes with at most so many processes, if the verifier accepts a proof for those.
    fn proved_up_to(&self, last_n: u16) -> Option<Sizes> {
        let sizes = Sizes { n: Some([1, last_n]), ..self.theorem.sizes };
        let fewest_faults = sizes.f.map_or(0, |[fewest, _]| fewest);
        if !(1..=last_n).any(|n| sizes.contains(n, fewest_faults)) {
            return None;
        }

        let mut theorem = Theorem { sizes, ..self.theorem.clone() };
        theorem.requirements.retain(|name| self.is_needed(name));
        let must_stop = |work| self.must_stop(work);
        let mut machine = machine(self.experiment).ok()?;
        let proof =
            Prover::new(&mut *machine, self.call_work(), theorem, &must_stop).prove(&[]).ok()?;

        let is_proved =
            proof.unproved.is_empty() && verify(self.experiment, &proof.certificate).is_ok();
        is_proved.then_some(sizes)
    }

    /// Checks some requirements in one group.
    fn check_group(&self, group: Group, names: &[String], check: CheckOneSize) -> Result<OneSize> {
        let experiment = self.experiment;
        let given = &experiment.question;
        let mut question =
            Question { search: Search::default(), budget: given.budget.clone(), ..given.bare() }
                .group(group);
        question.subject.require =
            names.iter().filter(|name| !is_no_panic(name)).cloned().collect();

        if group.n <= SMALL_N_MAX {
            let found = check(&experiment.with(question.clone().rounds(Max::Any))?)?;
            if found.is_proved || !found.violations.is_empty() {
                return Ok(found);
            }
            return self.search_long_duel(group, question, check);
        }

        // A random run of a large group may be cut off before all have decided, and would then seem
        // to violate termination.
        question.subject.require.retain(|name| name != TERMINATION);
        if question.subject.require.is_empty() {
            if group.n > TURNS_N_MAX {
                return Ok(OneSize { violations: Vec::new(), is_proved: false });
            }
            return check(&experiment.with(question.require(TERMINATION).rounds(Max::Any))?);
        }

        // Only a check takes a limit on memory.
        let mut sweep = question.clone().method(Method::Sweep).runs(LARGE_RUNS);
        sweep.budget.memory = None;
        let swept = check(&experiment.with(sweep)?)?;
        if !swept.violations.is_empty() {
            return Ok(swept);
        }

        question.budget.budget.get_or_insert(experiment.resources.elapsed() + LARGE_TIME);
        question.search.guided = Some(100);
        check(&experiment.with(question)?)
    }

    /// Searches the runs in which two of three processes propose different values, and each tries
    /// twice. Some bugs need that many ballots, such as a count of votes that outlives its ballot.
    /// The usual search spends its work on crashes and on a third proposer before it gets there.
    fn search_long_duel(
        &self,
        group: Group,
        mut question: Question,
        check: CheckOneSize,
    ) -> Result<OneSize> {
        let experiment = self.experiment;
        let open = OneSize { violations: Vec::new(), is_proved: false };
        question.subject.require.retain(|name| name != TERMINATION);

        // An interpreter would not get far enough in the time that a user waits.
        let is_compiled = experiment.capabilities.handler_cost == 1;
        let has_duel = group == Group { n: 3, f: 1 } && have_all_inputs(experiment);
        if !is_compiled || !has_duel || question.subject.require.is_empty() {
            return Ok(open);
        }

        question.budget.budget.get_or_insert(experiment.resources.elapsed() + DUEL_TIME);
        let duel = question.inputs(["0", "1", "-"]).rounds(2).max_timeouts(3).max_crashes(0);
        // A protocol with only one value has no such inputs.
        let Ok(duel) = experiment.with(duel) else { return Ok(open) };

        // A search within these bounds proves nothing about the group.
        Ok(OneSize { is_proved: false, ..check(&duel)? })
    }
}

/// Returns true if every process gets an input. Termination is proved only for those that do.
fn have_all_inputs(experiment: &Experiment) -> bool {
    let descriptor = &experiment.descriptor;
    descriptor.inputs != Inputs::None && !descriptor.one_input && !descriptor.optional_requests
}

/// Returns true if the method can prove a requirement. One of a user may have any name.
fn is_covered(experiment: &Experiment, required: &Required) -> bool {
    if required.name == TERMINATION && !have_all_inputs(experiment) {
        return false;
    }
    marked::is_covered(required.name) && (!required.is_own || is_no_panic(required.name))
}
