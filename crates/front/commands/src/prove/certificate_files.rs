//! Writes certificates of solvability or impossibility to files, and implements `prove verify`,
//! which checks them.

use std::path::Path;

use quorate::all_sizes::Verified;
use quorate::ballot_certificate::CertificateFile;
use quorate::internal::Format;
use quorate::question::Bytes;
use quorate::{Saved, all_sizes, ballot_certificate};
use quorate_files::{NewFile, read_text};
use quorate_prover::{Answer, Certificate, Question};
use quorate_terminal::command_error::exit;
use quorate_terminal::output::{OutputArgs, OutputFormat, print};
use quorate_terminal::text::plural;
use serde_json::{Value as Json, json};

use super::args::VerifyArgs;
use crate::commands::answer;
use crate::failure::Failure;
use crate::interpreter::Protocols;
use crate::limits;

/// The maximum size of a certificate, in bytes.
const BYTES_MAX: u64 = 4 << 30;

pub(super) fn write(path: &Path, certificate: &Certificate) -> Result<(), Failure> {
    let written = NewFile::create(path).and_then(|mut file| {
        match &certificate.answer {
            // Pretty-print impossibility certificates, which people also read.
            Answer::Impossible { .. } => serde_json::to_writer_pretty(&mut file, certificate)?,
            Answer::Solvable { .. } => serde_json::to_writer(&mut file, certificate)?,
        }
        file.commit()
    });
    Ok(written.map_err(quorate::Error::writing(path))?)
}

fn no_certificate(path: &Path, why: &serde_json::Error) -> Failure {
    Failure::file(format!("{}: this is not a certificate: {why}", path.display()))
}

/// Checks a certificate of any kind, and says what it shows, as text and as JSON.
fn check(protocols: &mut Protocols<'_>, path: &Path) -> Result<Saved<(String, Json)>, Failure> {
    let content = read_text(path, BYTES_MAX).map_err(quorate::Error::from)?;
    let format = Format::of(&content).map_err(|why| no_certificate(path, &why))?;

    Ok(Saved::Current(match &*format.schema {
        all_sizes::SCHEMA => match all_sizes::verify(&protocols.catalogue, path, &content)? {
            Saved::Current(verified) => of_all_sizes(verified),
            Saved::Outdated(question) => return Ok(Saved::Outdated(question)),
        },
        ballot_certificate::SCHEMA => match CertificateFile::read(path, &content)? {
            Saved::Current(file) => {
                let python = protocols.load(file.protocol(), file.protocol(), Some(path))?;
                of_all_ballots(&match python {
                    Some(python) => python.verify(&protocols.catalogue, &file)?,
                    None => file.verify(&protocols.catalogue)?,
                })
            }
            Saved::Outdated(question) => return Ok(Saved::Outdated(question)),
        },
        _ => {
            format.check(path, quorate_prover::SCHEMA, quorate_prover::VERSION)?;
            of_one_size(path, &content)?
        }
    }))
}

pub(super) fn verify(mut protocols: Protocols<'_>, args: &VerifyArgs) -> Result<u8, Failure> {
    // A large certificate may need any amount of memory, so there is no default.
    let resources = limits::start(args.budget, Some(args.memory.unwrap_or(u64::MAX)));
    let work = || check(&mut protocols, &args.file);
    let (text, mut json) = match limits::within(&resources, "the file was not verified", work)? {
        Saved::Current(claim) => claim,
        Saved::Outdated(mut question) => {
            question.started = Some(resources);
            return prove_anew(protocols, args, *question);
        }
    };

    json["schema"] = "quorate/verdict".into();
    json["version"] = 1.into();
    json["command"] = "prove verify".into();
    print(&match args.format {
        OutputFormat::Json => format!("{json}\n"),
        OutputFormat::Text => format!("verified: {text}\n"),
    })?;
    Ok(exit::AS_EXPECTED)
}

/// Answers the question of a certificate whose engine has changed. Nothing else of it is trusted.
fn prove_anew(
    mut protocols: Protocols<'_>,
    args: &VerifyArgs,
    mut question: quorate::Question,
) -> Result<u8, Failure> {
    let note = format!(
        "The prover has changed since {} was written, so its question was answered anew. For a new \
         certificate: {} --certificate FILE",
        args.file.display(),
        question.command()
    );
    question.budget.budget = args.budget;
    question.budget.memory = args.memory.map(Bytes);
    let output = OutputArgs { format: args.format, ..OutputArgs::default() };
    answer(question, &output, &[], |question| {
        let (verdict, mut notes) = protocols.ask_for(question, Some(&args.file))?;
        notes.push(note);
        Ok((verdict, notes))
    })
}

/// Checks a certificate of `prove`, and says what it shows.
fn of_one_size(path: &Path, content: &str) -> Result<(String, Json), Failure> {
    let certificate: Certificate =
        serde_json::from_str(content).map_err(|why| no_certificate(path, &why))?;
    let refused = |why| Failure::file(format!("{}: refused: {why}", path.display()));
    let checked = quorate_prover::verify(&certificate).map_err(refused)?.checked;
    let (verdict, what) = match certificate.answer {
        Answer::Impossible { .. } => ("impossible", "execution"),
        Answer::Solvable { .. } => ("solvable", "state"),
    };
    let Question { n, f, rounds, .. } = certificate.question;
    let question = super::report::question_text(&certificate.question);
    Ok((
        format!("{verdict} ({question}); checked {}", plural(checked.into(), what)),
        json!({"verdict": verdict, "n": n, "f": f, "rounds": rounds, "work": {"states": checked}}),
    ))
}

/// Says what a certificate of `check --rounds any` shows.
fn of_all_ballots(verified: &ballot_certificate::Verified) -> (String, Json) {
    let ballot_certificate::Verified {
        question,
        requirements,
        ballots,
        bounds,
        assumes,
        sizes,
        states,
        real,
        ..
    } = verified;
    let json = json!({
        "verdict": "proved", "protocol": question.subject.protocol, "question": question,
        "requirements": requirements, "bounds": bounds, "assumes": assumes,
        "sizes": sizes.map(|sizes| sizes.to_string()),
        "work": {
            "states": states, "real_ballots": real.ballots, "real_states": real.states,
            "real_search_is_complete": real.is_complete,
        },
    });
    let (names, checked) = (requirements.join(", "), plural((*states).into(), "state"));
    let up_to =
        if bounds.is_empty() { String::new() } else { format!(", up to {}", bounds.join(", ")) };
    let given = String::from_iter(assumes.iter().map(|rule| format!(", if {rule}")));
    if let Some(sizes) = sizes {
        let checked = plural((*states).into(), "step");
        let claim = format!("{names} for {sizes} and all {ballots}{given} ({question})");
        return (format!("{claim}; checked {checked}"), json);
    }
    let claim = format!("{names} for all {ballots}{up_to}{given} ({question}); checked {checked}");

    let compared = match (real.states, real.ballots) {
        (0, _) => "The protocol is too large for a comparison with an exhaustive search.".into(),
        (_, count) => format!(
            "An exhaustive search with {} finds no state outside the certificate.",
            plural(count as u128, "real ballot")
        ),
    };
    (format!("{claim}\n{compared}"), json)
}

/// Says what a certificate of `check --all-sizes` shows.
fn of_all_sizes(Verified { theorem, code, refutations }: Verified) -> (String, Json) {
    let json = json!({
        "verdict": "proved", "protocol": code.as_ref().map(|code| &code.subject.protocol),
        "theorem": theorem, "compared_with_code": code.is_some(),
        "work": {"refutations": refutations},
    });
    let extras = [(theorem.has_restarts, ", restarts"), (theorem.has_losses, ", lossy links")];
    let extras: String = extras.into_iter().filter_map(|(has, text)| has.then_some(text)).collect();
    let faults = format!("{:?}", theorem.faults).to_lowercase().replace("none", "no");
    let (code, caveat) = match code {
        Some(code) => (code.to_string(), "The automaton is that of the code."),
        // Anybody can write any name into a certificate, so an unknown one is not repeated.
        None => (
            "an automaton of unknown origin".into(),
            "The protocol is not in this program's catalogue, so the automaton in the certificate \
             was not compared with any code.",
        ),
    };
    let claim = format!("{} for {}", theorem.requirements.join(", "), theorem.sizes);
    let checked = plural(refutations as u128, "refutation");
    (format!("{claim} ({code}; {faults} faults{extras}); checked {checked}\n{caveat}"), json)
}
