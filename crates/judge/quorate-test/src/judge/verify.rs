//! `judge --verify`: checks saved certificates against their histories.

use std::path::{Path, PathBuf};

use quorate_files::excerpt;
use quorate_history::{Certificate, CertificateHeader, HistoryQuery, Limits, Outcome, Recording};
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::file_io::read_text;
use quorate_terminal::output::print;
use serde_json::value::RawValue;

use super::args::JudgeOptions;
use super::history_files::{NotJudged, open, read};
use super::report::list;
use crate::budget::guarded;

/// Checks the certificates in `saved`, one for each history, and returns the exit code.
pub(super) fn verify(
    options: &JudgeOptions,
    limits: Limits,
    paths: &[PathBuf],
    saved: &Path,
) -> Result<u8, CommandError> {
    let stopped = |why: NotJudged, path: &Path| match why.sentence(&path.display().to_string()) {
        Ok(sentence) => {
            CommandError { code: exit::INCONCLUSIVE, text: format!("inconclusive: {sentence}") }
        }
        Err(refusal) => refusal,
    };

    let file = saved.to_path_buf();
    let certificates = guarded(limits, move || read_certificates(&file))
        .map_err(|why| stopped(NotJudged::Unread(why), saved))??;
    if certificates.len() != paths.len() {
        let count = certificates.len();
        return Err(refusal(saved, &format!("has {count} certificates: name as many histories")));
    }

    for (json, path) in certificates.into_iter().zip(paths) {
        let (options, history, saved) = (options.clone(), path.clone(), saved.to_path_buf());
        let text = guarded(limits, move || {
            verify_history(options, limits, &history, (json.get(), &saved))
        });
        let text = text.unwrap_or_else(|why| Err(NotJudged::Unfinished(why)));
        print(&text.map_err(|why| stopped(why, path))?)?;
    }
    Ok(exit::AS_EXPECTED)
}

fn refusal(saved: &Path, why: &str) -> CommandError {
    CommandError::file(format!("{} {why}", saved.display()))
}

fn damaged(saved: &Path, why: &serde_json::Error) -> CommandError {
    refusal(saved, &format!("is no certificate of a history: {}", excerpt(&why.to_string())))
}

/// Splits a file into its certificates. Their fields are not read before their versions are known.
fn read_certificates(saved: &Path) -> Result<Vec<Box<RawValue>>, CommandError> {
    let text = read_text(saved)?;
    let certificates: Result<_, _> =
        serde_json::Deserializer::from_str(&text).into_iter().collect();
    certificates.map_err(|why| damaged(saved, &why))
}

/// Checks one certificate, and returns the lines to print. The certificate gives the object and the
/// level, unless an option does.
fn verify_history(
    mut options: JudgeOptions,
    limits: Limits,
    path: &Path,
    (json, saved): (&str, &Path),
) -> Result<String, NotJudged> {
    let header = CertificateHeader::read(json).map_err(|why| refusal(saved, &why))?;
    let CertificateHeader { version, object, level, verdict } = &header;
    options.model.get_or_insert(object.clone());
    options.consistency.get_or_insert(level.clone());
    let (query, file) = (options.query(limits)?, path.display().to_string());
    let recording = read(&query, &file, open(path)?)?;

    let (checked, note) = if header.is_outdated(&recording) {
        let note = format!(
            "the check has changed since version {version} of the certificate, so the history was judged anew"
        );
        let checked =
            judge_anew(&header, &query, &recording).map_err(|why| format!("{note}: {why}"));
        (checked, format!("  note: {note}\n"))
    } else {
        let certificate: Certificate =
            serde_json::from_str(json).map_err(|why| damaged(saved, &why))?;
        (certificate.verify(&query, &recording), String::new())
    };
    if let Err(why) = checked {
        // After a limit, evidence that is right is not confirmed either.
        return Err(match limits.reached() {
            Some(limit) => NotJudged::Unfinished(limit),
            None => refusal(saved, &format!("does not fit {file}: {why}")).into(),
        });
    }

    let unread = list("; not read: ", &recording.source.unread);
    let order = if recording.has_other_orders() { ", in the order of the lines" } else { "" };
    let is = if verdict == "holds" { "" } else { "is " };
    Ok(format!("verified: {level} {is}{verdict} ({file}: {object}{order}{unread})\n{note}"))
}

/// Asks the question of a certificate again, and compares the answer with its claim.
fn judge_anew(
    header: &CertificateHeader,
    query: &HistoryQuery,
    recording: &Recording,
) -> Result<(), String> {
    let answer = query.check(recording).map_err(|error| error.message)?;
    if !header.is_about(recording, answer.consistency) {
        return Err(format!("it is about the model {} at {}", header.object, header.level));
    }
    match &answer.outcome {
        Outcome::Holds(_) | Outcome::Violated(_) if answer.outcome.word() == header.verdict => {
            Ok(())
        }
        Outcome::Holds(_) => Err("it holds".into()),
        outcome => Err(format!("it is {}: {outcome}", outcome.word())),
    }
}
