//! The last stage, which saves the certificate of the proof that the verdict rests on.

use quorate_kernel::any::is_no_panic;

use super::scheduler::Scheduler;
use crate::ballot_certificate;
use crate::engine::{Engine, TERMINATION};
use crate::error::{Error, Result};
use crate::evidence::Evidence;
use crate::experiment::Experiment;
use crate::judge::{judge, proofs};
use crate::note::Note;

/// Writes the certificate, if the question names a file. A proof that real runs have contradicted,
/// or shown to be vacuous, gets none.
pub(super) fn write(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let Some(path) = &asked.question.files.certificate else { return Ok(()) };
    let evidence = &scheduler.ledger.evidence;
    let verdict = judge(asked, evidence)?;

    // A search by ballots follows a theorem only to prove more requirements.
    let standing =
        if verdict.violation().is_none() { proofs(&verdict, evidence) } else { Vec::new() };
    let mut standing = standing.iter().filter(|proof| !is_no_panic(proof.required.name));
    let by_ballots =
        standing.clone().find_map(|proof| ballot_certificate::to_bytes(proof.evidence));
    let theorem = standing.find(|proof| proof.evidence.certificate.is_some());
    let bytes = match (by_ballots, theorem) {
        (Some(bytes), _) => Some(bytes),
        (None, Some(proof)) => of_theorem(scheduler, asked, &proof.evidence.clone())?,
        (None, None) => None,
    };

    let note = match bytes {
        Some(bytes) => {
            quorate_files::write(path, &bytes).map_err(Error::writing(path))?;
            Note::Wrote(path.clone())
        }
        None => Note::NoCertificate(path.clone()),
    };
    scheduler.accept(Evidence::of_note(asked, note));
    Ok(())
}

/// Returns the certificate of a theorem. If a run has stalled, the verdict no longer has the
/// theorem's termination, so the rest is proved anew without it.
fn of_theorem(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    theorem: &Evidence,
) -> Result<Option<Vec<u8>>> {
    let mut notes = scheduler.ledger.evidence.iter().flat_map(|evidence| &evidence.notes);
    let is_stall = |note: &Note| {
        matches!(note, Note::Stalls(_) | Note::NoProofOfRequirement { name: TERMINATION, .. })
    };
    if !notes.any(is_stall) {
        return Ok(theorem.certificate.as_deref().map(Vec::from));
    }

    let mut question = asked.question.clone();
    for (required, finding) in &theorem.findings {
        if finding.holds() {
            question.subject.require.push(required.name.into());
        }
    }
    let safety = scheduler.attempt("certificate", &asked.with(question)?, Engine::Theorem, None)?;
    Ok(safety.certificate.as_deref().map(Vec::from))
}
