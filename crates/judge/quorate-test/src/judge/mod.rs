//! The command `quorate-test judge`: checks histories recorded from a real system.

pub(crate) mod args;
pub(crate) mod history_files;
mod json;
pub(crate) mod report;
mod verify;
mod witness_svg;

use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;

use quorate_history::{
    Certificate, HistoryFormat, InconclusiveReason, Limits, ObjectType, OperationCounts, Outcome,
    StopReason,
};
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::file_io::{check_output, write};
use quorate_terminal::output::{OutputFormat, colour, print};

use self::args::{JudgeArgs, JudgeOptions};
use self::history_files::{NotJudged, history_file, open, other_file, read};
use self::report::{CheckedHistory, HistoryReport};
use crate::budget::{guarded, not_written};

/// Runs `quorate-test judge` and returns the exit code.
pub(crate) fn command(args: &JudgeArgs) -> Result<u8, CommandError> {
    let mut limits = args.options.limits()?;
    args.options.query(limits)?;
    let paths = args.files.iter().map(|path| history_file(path)).collect::<Result<Vec<_>, _>>()?;
    if let Some(certificates) = &args.verify {
        return verify::verify(&args.options, limits, &paths, certificates);
    }

    let outputs =
        Vec::from_iter([&args.svg, &args.witness, &args.certificate].into_iter().flatten());
    check_outputs(&outputs, &paths)?;
    limits.shrinks = !args.quiet || args.format != OutputFormat::Text || !outputs.is_empty();

    let reproduce = Some(args.options.command(&args.files));
    let mut report = HistoryReport { reproduce, ..HistoryReport::default() };
    for (given, path) in args.files.iter().zip(paths) {
        limits = args.options.for_next_history(limits);
        let (options, is_folder, file) =
            (args.options.clone(), given.is_dir(), path.display().to_string());
        let checked = guarded(limits, move || check_file(&options, limits, &path, is_folder));
        report.add(&file, checked.unwrap_or_else(|why| Err(NotJudged::Unfinished(why))))?;
    }

    // The process ends now, and freeing a million operations one by one would only delay that.
    let report = Arc::new(report);
    std::mem::forget(Arc::clone(&report));
    match args.format {
        OutputFormat::Json => print(&format!("{}\n", report.json()))?,
        OutputFormat::Text if report.files.is_empty() => {
            return Err(CommandError {
                code: exit::INCONCLUSIVE,
                text: report.stopped_lines().join("\n"),
            });
        }
        OutputFormat::Text => print(&report.text(args.quiet, colour()))?,
    }
    save(args, limits, &report).map(|()| report.exit_code())
}

/// Checks that no output is a history, the other file of its run, or another output.
fn check_outputs(outputs: &[&PathBuf], histories: &[PathBuf]) -> Result<(), CommandError> {
    let others = histories.iter().filter_map(|path| other_file(&path.display().to_string()));
    let others: Vec<PathBuf> = others.map(PathBuf::from).collect();

    // The shell may have connected standard input to a file.
    let mut taken: Vec<&Path> = Vec::new();
    for input in histories.iter().chain(&others) {
        taken.push(if input.as_os_str() == "-" { Path::new("/dev/stdin") } else { input });
    }
    for output in outputs {
        check_output(output, &taken)?;
        taken.push(output);
    }
    Ok(())
}

/// Writes the files that were asked for, or says why not.
fn save(args: &JudgeArgs, limits: Limits, report: &Arc<HistoryReport>) -> Result<(), CommandError> {
    let say = |line: String| if args.format == OutputFormat::Text { print(&line) } else { Ok(()) };
    let save = |path: &Path, text: Result<Option<&str>, StopReason>, lack: &str| match text {
        Ok(Some(text)) => write(path, text.as_bytes()),
        Ok(None) => say(format!("{lack}: {} was not written\n", path.display())),
        Err(why) => Err(not_written(path, why, report.exit_code())),
    };

    if let Some(path) = &args.svg {
        let report = Arc::clone(report);
        let svg = guarded(limits, move || report.svg());
        save(
            path,
            svg.as_ref().map(Option::as_deref).map_err(|why| *why),
            "there is no violation to draw",
        )?;
    }
    if let Some(path) = &args.certificate {
        let report = Arc::clone(report);
        let text = guarded(limits, move || certificates(&report));
        save(
            path,
            text.as_ref().map(Option::as_deref).map_err(|why| *why),
            "no verifier has confirmed this verdict",
        )?;
    }
    if let Some(path) = &args.witness {
        let (report, query) = (Arc::clone(report), args.options.query(limits)?);
        let found = guarded(limits, move || {
            report.files.iter().find_map(|checked| {
                Some((
                    query.witness(&checked.recording, &checked.answer)?,
                    checked.recording.object(),
                ))
            })
        });
        let text = match &found {
            Ok(Some((text, _))) => Ok(Some(text.as_str())),
            Ok(None) => limits.reached().map_or(Ok(None), Err),
            Err(why) => Err(*why),
        };
        save(path, text, "no small violated history was found")?;
        if let (Ok(Some((_, object))), false) = (found, args.quiet) {
            let options = args.options.for_witness(object);
            say(format!("the witness: {}\n", options.command(std::slice::from_ref(path))))?;
        }
    }
    Ok(())
}

/// Returns a line with the certificate of each history, if all have one.
fn certificates(report: &HistoryReport) -> Option<String> {
    let line = |checked: &CheckedHistory| {
        let certificate = Certificate::of(&checked.recording, &checked.answer)?;
        Some(serde_json::to_string(&certificate).ok()? + "\n")
    };
    report.stopped.is_empty().then(|| report.files.iter().map(line).collect())?
}

/// Reads and checks a file, which the user has named directly or by its folder.
fn check_file(
    options: &JudgeOptions,
    limits: Limits,
    path: &Path,
    is_folder: bool,
) -> Result<CheckedHistory, NotJudged> {
    let checked = check(options, limits, &path.display().to_string(), open(path)?)?;

    // The verdict on a folder must not ignore the messages that only its other file has.
    let is_partial = is_folder
        && checked.recording.lacks_polls()
        && !matches!(checked.answer.outcome, Outcome::Violated(_));
    match other_file(&checked.file).filter(|_| is_partial) {
        Some(other) => check(options, limits, &other, open(Path::new(&other))?),
        None => Ok(checked),
    }
}

/// Reads and checks one history.
pub(crate) fn check(
    options: &JudgeOptions,
    limits: Limits,
    file: &str,
    text: impl Read,
) -> Result<CheckedHistory, NotJudged> {
    let query = options.query(limits)?;
    let recording = read(&query, file, text)?;
    let started = Instant::now();
    let mut answer = query
        .check(&recording)
        .map_err(|error| CommandError::usage(format!("{file}: {}", error.message)))?;
    if let Outcome::Inconclusive(InconclusiveReason::Defect(why)) = &answer.outcome {
        return Err(CommandError::internal(format!(
            "an internal error prevents a verdict on {file}: {why}. Please report this with the \
                file and the command."
        ))
        .into());
    }
    if let Outcome::Inconclusive(InconclusiveReason::Contradictory(error)) = &answer.outcome {
        return Err(CommandError::file(format!("{file}:{error}")).into());
    }
    // The log lacks the mark of a final read, and history.edn can lack the messages of a poll.
    let may_differ = match (&answer.outcome, recording.object()) {
        (Outcome::Holds(_), _) => recording.lacks_polls(),
        (Outcome::Inconclusive(_), ObjectType::Kafka) => true,
        (_, object) => {
            recording.source.format == HistoryFormat::JepsenLog
                && matches!(object, ObjectType::Counter | ObjectType::Set | ObjectType::Broadcast)
        }
    };
    let other = other_file(file).filter(|_| may_differ);
    answer
        .notes
        .extend(other.map(|other| format!("{other} has the same run, and may tell more of it")));
    let (counts, seconds) =
        (OperationCounts::of(&recording.content), started.elapsed().as_secs_f64());
    Ok(CheckedHistory {
        file: file.into(),
        recording,
        counts,
        answer,
        show_order: options.explain,
        seconds,
        limits,
    })
}
