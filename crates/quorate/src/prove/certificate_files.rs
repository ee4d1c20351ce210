//! Writes certificates of solvability or impossibility to files, and implements `prove verify`,
//! which checks them.

use std::io::{BufReader, BufWriter, Write};
use std::path::Path;

use quorate_catalogue::Catalogue;
use quorate_prover::{Answer, Certificate};
use serde_json::json;

use super::args::VerifyCertificateArgs;
use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::output::OutputFormat;
use quorate_cli::output::print;
use quorate_cli::text::plural;

/// The maximum size of a proof certificate file that is read, in bytes.
const BYTES_MAX: u64 = 4 << 30;

fn read(path: &Path) -> Result<Certificate, CommandError> {
    let name = path.display();
    let file = std::fs::File::open(path)
        .map_err(|error| CommandError::file(format!("{name} cannot be read: {error}")))?;
    if file.metadata().is_ok_and(|data| data.len() > BYTES_MAX) {
        return Err(CommandError::file(format!("{name} is too large to be a certificate")));
    }
    serde_json::from_reader(BufReader::new(file)).map_err(|error| {
        CommandError::file(format!(
            "{name}: this is not a certificate: {error}. If an older version wrote it, run \
             `quorate prove` with --certificate again"
        ))
    })
}

pub(super) fn write(path: &Path, certificate: &Certificate) -> Result<(), CommandError> {
    let failed = |error: &dyn std::fmt::Display| {
        CommandError::file(format!("{} cannot be written: {error}", path.display()))
    };
    let file = std::fs::File::create(path).map_err(|error| failed(&error))?;
    let mut file = BufWriter::new(file);
    match &certificate.answer {
        // Pretty-print impossibility certificates, which people also read.
        Answer::Impossible { .. } => serde_json::to_writer_pretty(&mut file, certificate),
        Answer::Solvable { .. } => serde_json::to_writer(&mut file, certificate),
    }
    .map_err(|error| failed(&error))?;
    file.flush().map_err(|error| failed(&error))
}

pub(super) fn verify(
    catalogue: &Catalogue,
    args: &VerifyCertificateArgs,
) -> Result<u8, CommandError> {
    if let Some(verdict) =
        crate::all_sizes::certificate_file::verify(catalogue, &args.file, args.format)
    {
        return print(&verdict?).map(|()| exit::AS_EXPECTED);
    }
    let path_text = args.file.display();
    let certificate = read(&args.file)?;
    let verified = quorate_prover::verify(&certificate);
    let verified =
        verified.map_err(|why| CommandError::file(format!("{path_text}: refused: {why}")))?;
    let (verdict, what) = match certificate.answer {
        Answer::Impossible { .. } => ("impossible", "execution"),
        Answer::Solvable { .. } => ("solvable", "state"),
    };
    let question = super::report::question_text(&certificate.question);
    print(&match args.format {
        OutputFormat::Json => {
            let verdict = json!({
                "schema": "quorate/verdict",
                "version": 1,
                "command": "prove verify",
                "verdict": verdict,
                "n": certificate.question.n,
                "f": certificate.question.f,
                "rounds": certificate.question.rounds,
                "work": {"states": verified.checked},
            });
            format!("{verdict}\n")
        }
        OutputFormat::Text => {
            let checked = plural(verified.checked.into(), what);
            format!("verified: {verdict} ({question}); checked {checked}\n")
        }
    })?;
    Ok(exit::AS_EXPECTED)
}
