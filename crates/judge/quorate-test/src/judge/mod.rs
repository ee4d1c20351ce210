//! The command `quorate-test judge`: checks histories recorded from a real system.

pub(crate) mod args;
mod json;
pub(crate) mod report;
mod witness_svg;

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Instant;

use quorate_history::{
    Certificate, HistoryFormat, HistoryQuery, InconclusiveReason, ObjectType, OperationCounts,
    Outcome, ReadError, Recording,
};
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::file_io::{InputFileFormat, check_output, read_text, write};
use quorate_terminal::output::{OutputFormat, colour, print};

use self::args::{JudgeArgs, JudgeOptions};
use self::report::{CheckedHistory, HistoryReport};

/// Runs `quorate-test judge` and returns the exit code.
pub(crate) fn command(args: &JudgeArgs) -> Result<u8, CommandError> {
    let paths = args.files.iter().map(|path| history_file(path)).collect::<Result<Vec<_>, _>>()?;
    if let Some(certificates) = &args.verify {
        return verify(&args.options, &paths, certificates);
    }
    let mut named: Vec<&Path> = paths.iter().map(PathBuf::as_path).collect();
    for path in [&args.svg, &args.witness, &args.certificate].into_iter().flatten() {
        check_output(path, &named)?;
        named.push(path);
    }
    let shrinks = !args.quiet || args.format != OutputFormat::Text || named.len() > paths.len();
    let judge =
        |path: &Path| check(&args.options, &path.display().to_string(), open(path)?, shrinks);
    let files = args.files.iter().zip(&paths).map(|(given, path)| {
        let checked = judge(path)?;
        // The verdict on a folder must not ignore the messages that only its other file has.
        let is_partial = given.is_dir()
            && checked.recording.lacks_polls()
            && !matches!(checked.answer.outcome, Outcome::Violated(_));
        let other = other_file(&checked.file).filter(|_| is_partial);
        other.map_or(Ok(checked), |other| judge(Path::new(&other)))
    });
    let report = HistoryReport {
        files: files.collect::<Result<_, _>>()?,
        reproduce: Some(args.options.command(&args.files)),
    };
    print(&match args.format {
        OutputFormat::Json => format!("{}\n", report.json()),
        OutputFormat::Text => report.text(args.quiet, colour()),
    })?;
    save(args, &report).map(|()| report.exit_code())
}

/// Writes the files that were asked for, or says why not.
fn save(args: &JudgeArgs, report: &HistoryReport) -> Result<(), CommandError> {
    let say = |line: String| if args.format == OutputFormat::Text { print(&line) } else { Ok(()) };
    let save = |path: &Path, text: Option<&str>, lack: &str| match text {
        Some(text) => write(path, text.as_bytes()),
        None => say(format!("{lack}: {} was not written\n", path.display())),
    };
    if let Some(path) = &args.svg {
        save(path, report.svg().as_deref(), "there is no violation to draw")?;
    }
    if let Some(path) = &args.certificate {
        let line = |one: &CheckedHistory| {
            Some(serde_json::to_string(&Certificate::of(&one.recording, &one.answer)?).ok()? + "\n")
        };
        let text: Option<String> = report.files.iter().map(line).collect();
        save(path, text.as_deref(), "no verifier has confirmed this verdict")?;
    }
    if let Some(path) = &args.witness {
        let query = args.options.query()?;
        let found = report
            .files
            .iter()
            .find_map(|one| Some((query.witness(&one.recording, &one.answer)?, one)));
        save(path, found.as_ref().map(|it| &*it.0), "no small violated history was found")?;
        if let Some((_, one)) = found.filter(|_| !args.quiet) {
            let options = args.options.for_witness(one.recording.object());
            say(format!("the witness: {}\n", options.command(std::slice::from_ref(path))))?;
        }
    }
    Ok(())
}

/// Returns `path` if it is a file, or else the history that a test wrote into that folder.
fn history_file(path: &Path) -> Result<PathBuf, CommandError> {
    let refuse = |why: &str| CommandError::file(format!("{} {why}", path.display()));
    if path.is_dir() {
        let found = ["history.edn", "jepsen.log"]
            .map(|name| path.join(name))
            .into_iter()
            .find(|file| file.is_file());
        found.ok_or_else(|| {
            refuse("is a folder without a history: it has no history.edn and no jepsen.log")
        })
    } else if InputFileFormat::of(path) == InputFileFormat::Trace {
        Err(refuse("is the trace of a run, not a history of clients: use quorate replay"))
    } else {
        Ok(path.into())
    }
}

/// Returns the other one of the two files in which Jepsen saves a history, if it is there.
fn other_file(file: &str) -> Option<String> {
    let other = Path::new(file).with_file_name(match Path::new(file).file_name()?.to_str()? {
        "history.edn" => "history.txt",
        "history.txt" | "jepsen.log" => "history.edn",
        _ => return None,
    });
    other.is_file().then(|| other.display().to_string())
}

fn open(path: &Path) -> Result<Box<dyn Read>, CommandError> {
    let failed = |error| CommandError::file(format!("{} cannot be read: {error}", path.display()));
    Ok(if path.as_os_str() == "-" {
        Box::new(std::io::stdin())
    } else {
        Box::new(File::open(path).map_err(failed)?)
    })
}

fn read(query: &HistoryQuery, file: &str, text: impl Read) -> Result<Recording, CommandError> {
    query.read(text).map_err(|error| match error {
        ReadError::Invalid(error) => {
            let other =
                other_file(file).map(|other| format!("; or judge {other}, which has the same run"));
            CommandError::file(format!("{file}:{error}{}", other.unwrap_or_default()))
        }
        ReadError::TooLarge => CommandError {
            code: exit::INCONCLUSIVE,
            text: format!("inconclusive: {file} is too large to be read: give more with --memory"),
        },
    })
}

/// Reads and checks one history. Unless it `shrinks`, a violation may lack its smallest set.
pub(crate) fn check(
    options: &JudgeOptions,
    file: &str,
    text: impl Read,
    shrinks: bool,
) -> Result<CheckedHistory, CommandError> {
    let recording = read(&options.query()?, file, text)?;
    let (mut query, started) = (options.query()?, Instant::now());
    query.limits.shrinks = shrinks;
    let mut answer = query
        .check(&recording)
        .map_err(|error| CommandError::usage(format!("{file}: {}", error.message)))?;
    if let Outcome::Inconclusive(InconclusiveReason::Defect(why)) = &answer.outcome {
        return Err(CommandError::internal(format!(
            "an internal error prevents a verdict on {file}: {why}. Please report this with the \
                file and the command."
        )));
    }
    if let Outcome::Inconclusive(InconclusiveReason::Contradictory(error)) = &answer.outcome {
        return Err(CommandError::file(format!("{file}:{error}")));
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
    answer.notes.extend(options.note());
    let (counts, seconds) =
        (OperationCounts::of(&recording.content), started.elapsed().as_secs_f64());
    Ok(CheckedHistory {
        file: file.into(),
        recording,
        counts,
        answer,
        show_order: options.explain,
        seconds,
    })
}

/// Checks saved certificates, one for each history. Each gives the object and the level, unless an
/// option does.
fn verify(options: &JudgeOptions, paths: &[PathBuf], saved: &Path) -> Result<u8, CommandError> {
    let (text, refuse) =
        (read_text(saved)?, |why| CommandError::file(format!("{} {why}", saved.display())));
    let all: Result<Vec<Certificate>, _> =
        serde_json::Deserializer::from_str(&text).into_iter().collect();
    let all = all.map_err(|why| refuse(format!("is no certificate of a history: {why}")))?;
    if all.len() != paths.len() {
        return Err(refuse(format!("has {} certificates: name as many histories", all.len())));
    }
    for (certificate @ Certificate { object, level, verdict, .. }, path) in all.iter().zip(paths) {
        let (mut options, file) = (options.clone(), path.display().to_string());
        options.model.get_or_insert(object.clone());
        options.consistency.get_or_insert(level.clone());
        let query = options.query()?;
        let recording = read(&query, &file, open(path)?)?;
        certificate
            .verify(&query, &recording)
            .map_err(|why| refuse(format!("does not fit {file}: {why}")))?;
        let unread = report::list("; not read: ", &recording.source.unread);
        let order = if recording.has_other_orders() { ", in the order of the lines" } else { "" };
        print(&format!(
            "verified: {level} {}{verdict} ({file}: {object}{order}{unread})\n",
            if verdict == "holds" { "" } else { "is " }
        ))?;
    }
    Ok(exit::AS_EXPECTED)
}
