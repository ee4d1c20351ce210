//! The proof for all sizes of a protocol with ballots, whose handlers are anonymous (decision
//! 0079).
//!
//! A *size* is a number n of processes with a number f of faults. Handlers are *anonymous* if they
//! only copy and compare names, and see neither n nor f. The prover reaches them through a
//! *machine*. A failed proof is no violation.

use std::time::Instant;

use quorate_all_sizes::marked::certificate::{Certificate, TERMINATION};
use quorate_all_sizes::marked::{self, Obstacle, Proof, Prover};
use quorate_all_sizes::{FaultKind, Lemma, Sizes, Theorem};
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{Group, Inputs, Links, Problem as _};
use quorate_problems::{Consensus, ReplicatedLog};
use quorate_simulator::catch_panics;
use quorate_threshold::voting::machine::Machine;
use serde::Deserialize;

use crate::all_sizes::effort::Effort;
use crate::all_sizes::reach;
use crate::ballot_file::CertificateFile;
use crate::error::{Result, refuse};
use crate::evidence::{Evidence, Explored, Finding, OpenReason, Stop, UnprovedSizes};
use crate::experiment::{Experiment, Required};
use crate::note::Note;
use crate::question::Question;
use crate::statistics::{AllSizes, Statistics};
use crate::work::Work;

/// The unit in which the prover counts its work.
const UNIT: Work = Work::seconds(1e-6);

/// The prover's units for one call of a handler in Rust.
const CALL_UNITS: u64 = 5;

/// The largest n at which a failed proof is examined.
const N_MAX: u16 = 200;

/// The most sizes without a proof that are listed. The search of each takes seconds.
const UNPROVED_SIZES_MAX: usize = 100;

const TOO_MANY_STATES: &str = "a process has too many states; drop what a finished phase no \
    longer needs, or give more time with --budget";

/// Returns the handlers of an experiment as a machine, or a clause that says why there is none.
fn machine(experiment: &Experiment) -> std::result::Result<Box<dyn Machine>, String> {
    let code = experiment.code.anonymous.as_ref().ok_or("its handlers are not anonymous")?;
    (code.machine)(&experiment.setup(), experiment.mutation(), |work| catch_panics::contain(work))
}

/// Checks a certificate against the handlers of an experiment. Returns the number of its rules, or
/// `None` if the time is up first.
fn verify_in_time(
    experiment: &Experiment,
    certificate: &Certificate,
) -> Option<std::result::Result<usize, String>> {
    let mut machine = match machine(experiment) {
        Ok(machine) => machine,
        Err(why) => return Some(Err(why)),
    };
    let end = experiment.overdue_at();
    let is_overdue = move || end.is_some_and(|end| Instant::now() >= end);
    marked::verify_until(certificate, &mut *machine, is_overdue)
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
    let Sizes { n, f, .. } = certificate.theorem.sizes;
    if [n, f].into_iter().flatten().any(|[least, most]| least > most) {
        return Err("its theorem is about no size".into());
    }

    // The question is shown beside the theorem, so it must not seem to claim more.
    let asked = Attempt::new(experiment, certificate.theorem.sizes, None);
    let asked = asked.map_err(|error| error.to_string())?.theorem;
    if (asked.faults, asked.has_restarts) != (*faults, *has_restarts) {
        return Err("its theorem has other faults than its question".into());
    }

    if requirements.iter().any(|name| name == TERMINATION) && !covers_termination(experiment) {
        return Err(
            "it claims termination, which needs consensus, an input at each process, and a \
            network that settles"
                .into(),
        );
    }

    // A name must mean to the protocol what it means to the verifier.
    let mut question = experiment.question.clone();
    question.subject.require.clone_from(requirements);
    let claimed = experiment.with(question).and_then(|claiming| claiming.requirements());
    let claimed = claimed.map_err(|error| error.to_string())?.required;
    for name in requirements.iter().filter(|name| !is_no_panic(name)) {
        if !claimed.iter().any(|known| known.name == name && is_covered(experiment, known)) {
            return Err(format!("it claims {name}, which this proof does not cover"));
        }
    }

    let rules = marked::verify(&certificate, &mut *machine(experiment)?)?;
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
    effort: Effort<'a>,
}

/// Tries the proof for these `sizes`, and if that fails for the `fallback`, which is the group of
/// the experiment.
pub(super) fn prove(
    experiment: &Experiment,
    sizes: Sizes,
    fallback: Option<Sizes>,
    work: Option<Work>,
) -> Result<Evidence> {
    let attempt = Attempt::new(experiment, sizes, work)?;
    let evidence = attempt.evidence(fallback)?;
    Ok(Evidence { work: attempt.effort.work(), ..evidence })
}

impl<'a> Attempt<'a> {
    /// States the theorem, or refuses runs that it would not cover.
    fn new(experiment: &'a Experiment, sizes: Sizes, work: Option<Work>) -> Result<Self> {
        let Question { search, files, .. } = &experiment.question;
        if search.weakest_bound || files.smtlib.is_some() || files.plot.is_some() {
            refuse!(
                "`weakest-bound`, `smtlib` and `plot` need a protocol without ballots: leave them \
                 out, and give `n` and `f` for a size beyond the protocol's bound"
            );
        }
        let faults = reach::faults(experiment)?;
        if faults == FaultKind::Byzantine {
            refuse!("faults" => "a proof for all sizes and ballots supports only crashes: check \
                one size with `n` and `f`");
        }
        let descriptor = &experiment.descriptor;
        let is_known = descriptor.problem == Consensus::NAME || has_log(experiment);
        if !is_known && own_requirements(experiment).is_empty() {
            refuse!(
                "a proof for all sizes and ballots covers only consensus, replicated logs and one \
                 leader in a term, and {} solves another problem: give it one of the invariants in \
                 docs/reference/unbounded-proofs.md, as a class with roles needs, or for one size \
                 and all ballots take `rounds = any`",
                descriptor.name
            );
        }

        // A class in Python promises only safety unless it says more, but its author wants to know.
        let mut required = experiment.requirements()?.required;
        let is_termination_optional = experiment.question.subject.require.is_empty()
            && covers_termination(experiment)
            && descriptor.ballot_settings.is_empty()
            && required.iter().all(|required| required.name != TERMINATION);
        if is_termination_optional {
            let named = experiment.with(experiment.question.clone().require(TERMINATION))?;
            let of_named = named.requirements()?.required.into_iter();
            required.extend(of_named.filter(|required| required.name == TERMINATION));
        }

        let covered = required.iter().filter(|required| is_covered(experiment, required));
        let theorem = Theorem {
            requirements: covered.map(|required| required.name.into()).collect(),
            sizes,
            faults,
            has_restarts: reach::has_restarts(experiment),
            has_losses: experiment.model().is_some_and(|model| model.links == Links::Lossy),
        };
        let effort = Effort::new(experiment, UNIT, work);
        Ok(Self { experiment, required, is_termination_optional, theorem, effort })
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

    fn call_units(&self) -> u64 {
        CALL_UNITS * self.experiment.capabilities.handler_cost
    }

    /// Tries the proof. If it fails, the same rules show at which sizes it does, or give a proof
    /// for the `fallback`.
    fn evidence(&self, fallback: Option<Sizes>) -> Result<Evidence> {
        let experiment = self.experiment;
        let must_stop = &|units| self.effort.must_stop(units);
        let mut machine = match machine(experiment) {
            Ok(machine) => machine,
            Err(why) => return Ok(self.refusal(Some(&why))),
        };

        let values = &experiment.names.values;
        let mut prover =
            Prover::new(&mut *machine, self.call_units(), self.theorem.clone(), must_stop);
        let proof = match prover.prove(values) {
            Ok(proof) => proof,
            Err(obstacle) => return Ok(self.evidence_of_obstacle(obstacle)),
        };
        if self.are_all(&proof.certificate.theorem.requirements) {
            return Ok(self.evidence_of(&proof));
        }
        if experiment.sizes.is_some() {
            let unproved_sizes = self.unproved_sizes(&mut prover);
            return Ok(Evidence { unproved_sizes, ..self.evidence_of(&proof) });
        }

        let is_group_easier = |_: &Sizes| {
            prover.unproved_in(experiment.group).is_ok_and(|in_group| {
                let mut for_all = proof.unproved.iter().map(|(name, _)| name);
                for_all.any(|name| self.is_needed(name) && !in_group.contains(name))
            })
        };
        let Some(group) = fallback.filter(is_group_easier) else {
            return Ok(self.evidence_of(&proof));
        };

        let narrow = Attempt::new(experiment, group, None)?;
        let mut evidence = match prover.prove_within(group, values) {
            Ok(proof) => narrow.evidence_of(&proof),
            Err(obstacle) => narrow.evidence_of_obstacle(obstacle),
        };
        evidence.notes.push(Note::other_size_may_break(experiment, self.theorem.sizes));
        Ok(evidence)
    }

    fn evidence_of_obstacle(&self, obstacle: Obstacle) -> Evidence {
        match obstacle {
            Obstacle::Refused(why) => self.refusal(Some(&why)),
            Obstacle::Budget if self.experiment.is_time_up() => {
                Evidence { stopped: Some(Stop::TIME), ..self.refusal(None) }
            }
            Obstacle::Budget => self.refusal(Some(TOO_MANY_STATES)),
        }
    }

    /// Returns the evidence that the requirements in `proved` hold, and that the others are open.
    fn findings(&self, proved: &[String], lemmas: Vec<Lemma>) -> Evidence {
        let experiment = self.experiment;
        let sizes = self.theorem.sizes;
        let covered = reach::covered_scope(experiment, sizes);

        let mut findings = Vec::new();
        let mut uncovered = Vec::new();
        for required in &self.required {
            if !is_covered(experiment, required) {
                uncovered.push(required.name);
                findings.push((*required, Finding::Open(OpenReason::BeyondMethod)));
            } else if proved.iter().any(|name| name == required.name) {
                findings.push((*required, Finding::Holds(covered.clone())));
            } else if self.is_needed(required.name) {
                findings.push((*required, Finding::Open(OpenReason::Unproved)));
            }
        }

        // That no handler fails is no theorem by itself.
        let is_whole = self.are_all(proved) && proved.iter().any(|name| !is_no_panic(name));
        let summary = AllSizes {
            proved: is_whole.then_some(sizes),
            uncovered,
            is_of_ballots: true,
            lemmas,
            ..AllSizes::new(sizes)
        };
        Evidence {
            explored: Explored::Sizes(sizes),
            findings,
            statistics: Statistics { all_sizes: Some(summary), ..Statistics::default() },
            ..Evidence::new(experiment)
        }
    }

    /// Returns the evidence of an attempt that has not come to a result. `why` is a clause.
    fn refusal(&self, why: Option<&str>) -> Evidence {
        let mut evidence = self.findings(&[], Vec::new());
        if let Some(summary) = &mut evidence.statistics.all_sizes {
            summary.is_refused = true;
        }
        let note = |why: &str| Note::NoProofOfSizes { names: Vec::new(), why: why.into() };
        evidence.notes.extend(why.map(note));
        evidence
    }

    /// Lets the verifier check a proof, and keeps its certificate if the question names a file.
    fn evidence_of(&self, proof: &Proof) -> Evidence {
        let experiment = self.experiment;
        let proved = &proof.certificate.theorem.requirements;

        let mut notes = Vec::new();
        if !proved.is_empty() {
            match verify_in_time(experiment, &proof.certificate) {
                Some(Ok(rules)) => notes.push(Note::VerifiedRules { states: proof.states, rules }),
                None => return self.evidence_of_obstacle(Obstacle::Budget),
                // Handlers that do not repeat themselves have that effect, and so has a defect.
                Some(Err(why)) => {
                    let why = format!("the verifier refuses the proof that was found: {why}");
                    return self.refusal(Some(&why));
                }
            }
        }

        // A Raft in Rust may have settings for reads and for changes of the members.
        let is_of_rust = experiment.code.anonymous.as_ref().is_some_and(|code| code.are_standard);
        let is_of_raft = own_requirements(experiment).iter().any(|name| name == "log-matching");
        if is_of_rust && is_of_raft && proved.iter().any(|name| !is_no_panic(name)) {
            notes.push(Note::FixedMembers);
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

        let mut certificate = None;
        if experiment.question.files.certificate.is_some() && self.are_all(proved) {
            let json = serde_json::to_value(&proof.certificate);
            let json = json.expect("the keys of a certificate are strings");
            let file = CertificateFile::of_all_sizes(experiment.question.bare(), json);
            certificate = Some(file.to_bytes().into());
        }

        let lemmas = proof.sentences.iter().cloned().map(Lemma::plain).collect();
        Evidence { notes, certificate, ..self.findings(proved, lemmas) }
    }

    /// Returns the smallest sizes at which a proof fails.
    fn unproved_sizes(&self, prover: &mut Prover<'_>) -> UnprovedSizes {
        // More faults make a counterexample likelier, so for each n the largest f comes first.
        let sizes = self.theorem.sizes;
        let [least, most] = sizes.n.unwrap_or([1, N_MAX]);
        let groups = (least..=most).flat_map(|n| (0..n).rev().map(move |f| Group { n, f }));

        let mut smallest = Vec::new();
        for group in groups.filter(|group| sizes.contains(group.n, group.f)) {
            let unproved = prover.unproved_in(group);
            let mut unproved = unproved.unwrap_or_else(|_| self.theorem.requirements.clone());
            unproved.retain(|name| self.is_needed(name));
            if !unproved.is_empty() {
                smallest.push((group, unproved));
            }
            if smallest.len() == UNPROVED_SIZES_MAX {
                break;
            }
        }

        // If n is given, no smaller n was looked at.
        let last_n = smallest.first().map_or(most, |(group, _)| group.n - 1);
        let proved = if sizes.n.is_none() { self.proved_up_to(last_n, prover) } else { None };
        UnprovedSizes { smallest, proved }
    }

    /// Returns the sizes with at most so many processes, if the verifier accepts a proof for those.
    fn proved_up_to(&self, last_n: u16, prover: &mut Prover<'_>) -> Option<Sizes> {
        let sizes = Sizes { n: Some([1, last_n]), ..self.theorem.sizes };
        let fewest_faults = sizes.f.map_or(0, |[fewest, _]| fewest);
        if !(1..=last_n).any(|n| sizes.contains(n, fewest_faults)) {
            return None;
        }

        let mut certificate = prover.prove_within(sizes, &[]).ok()?.certificate;
        certificate.theorem.requirements.retain(|name| self.is_needed(name));
        let is_proved = self.are_all(&certificate.theorem.requirements)
            && matches!(verify_in_time(self.experiment, &certificate), Some(Ok(_)));
        is_proved.then_some(sizes)
    }
}

/// Returns true if every process gets an input. Termination is proved only for those that do.
pub(crate) fn have_all_inputs(experiment: &Experiment) -> bool {
    let descriptor = &experiment.descriptor;
    descriptor.inputs != Inputs::None && !descriptor.one_input && !descriptor.optional_requests
}

fn covers_termination(experiment: &Experiment) -> bool {
    experiment.descriptor.problem == Consensus::NAME
        && have_all_inputs(experiment)
        && !reach::may_lack_input(experiment)
        && reach::covers_liveness(experiment)
}

pub(crate) fn has_log(experiment: &Experiment) -> bool {
    experiment.descriptor.problem == <ReplicatedLog>::NAME
}

fn own_requirements(experiment: &Experiment) -> &[String] {
    experiment.code.anonymous.as_ref().map_or(&[], |code| &code.own_requirements)
}

/// Returns true if the method can prove a requirement. One of a user may have any name.
fn is_covered(experiment: &Experiment, required: &Required) -> bool {
    let are_standard = experiment.code.anonymous.as_ref().is_some_and(|code| code.are_standard);
    if own_requirements(experiment).iter().any(|name| name == required.name) {
        return required.is_own != are_standard;
    }
    if required.name == TERMINATION && !covers_termination(experiment) {
        return false;
    }
    marked::is_covered(required.name, has_log(experiment))
        && (!required.is_own || is_no_panic(required.name))
}
