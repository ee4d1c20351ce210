//! The file that `check --all-sizes --certificate` writes, and `prove verify` checks.

use std::path::Path;

use quorate_all_sizes::certificate::Certificate;
use quorate_catalogue::Catalogue;
use quorate_cli::command_error::CommandError;
use quorate_cli::output::OutputFormat;
use quorate_cli::text::plural;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::question::extract;
use crate::input::experiment::ExperimentConfig;
use crate::input::question::Question;

const SCHEMA: &str = "quorate/all-sizes-certificate";
const VERSION: u32 = 1;

/// The largest size of a file that is read, in bytes.
const BYTES_MAX: u64 = 256 << 20;

/// The deepest nesting of a file that is read. Reading and checking it take that much stack.
const DEPTH_MAX: i32 = 600;

const UNCOMPARED: &str = "The protocol is not in this program's catalogue, so the automaton in \
    the certificate was not compared with any code.";

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct CertificateFile {
    schema: String,
    version: u32,
    /// The options that select the code: protocol, values, parameters and mutant.
    code: toml::Table,
    certificate: Certificate,
}

pub(super) fn to_bytes(experiment: &ExperimentConfig, certificate: &Certificate) -> Vec<u8> {
    let Question { values, set, mutant, .. } = experiment.question.clone();
    let code = Question {
        values,
        set,
        mutant,
        ..Question::default().protocol(experiment.descriptor.name)
    };
    let file = CertificateFile {
        schema: SCHEMA.into(),
        version: VERSION,
        code: code.table(),
        certificate: certificate.clone(),
    };
    serde_json::to_vec(&file).expect("the keys of a certificate are strings and numbers")
}

fn depth(text: &str) -> i32 {
    let (mut depth, mut deepest, mut is_quoted, mut is_escaped) = (0, 0, false, false);
    for byte in text.bytes() {
        depth += i32::from(!is_quoted)
            * (i32::from(b"[{".contains(&byte)) - i32::from(b"]}".contains(&byte)));
        deepest = deepest.max(depth);
        is_quoted ^= byte == b'"' && !is_escaped;
        is_escaped = is_quoted && byte == b'\\' && !is_escaped;
    }
    deepest
}

/// Checks the file if it is such a certificate, and returns the verdict to print.
pub(crate) fn verify(
    catalogue: &Catalogue,
    path: &Path,
    format: OutputFormat,
) -> Option<Result<String, CommandError>> {
    let is_small =
        std::fs::metadata(path).is_ok_and(|data| data.len() <= BYTES_MAX && data.is_file());
    let text =
        is_small.then(|| std::fs::read_to_string(path).ok())?.filter(|it| it.contains(SCHEMA))?;
    let refused = |why| CommandError::file(format!("{}: refused: {why}", path.display()));
    Some(verify_text(catalogue, &text, format).map_err(refused))
}

fn verify_text(catalogue: &Catalogue, text: &str, format: OutputFormat) -> Result<String, String> {
    if depth(text) > DEPTH_MAX {
        return Err(format!("it is nested more than {DEPTH_MAX} deep"));
    }
    let mut reader = serde_json::Deserializer::from_str(text);
    reader.disable_recursion_limit();
    let file =
        CertificateFile::deserialize(&mut reader).and_then(|file| reader.end().map(|()| file));
    let CertificateFile { schema, version, code, certificate } =
        file.map_err(|error| error.to_string())?;
    if (schema.as_str(), version) != (SCHEMA, VERSION) {
        return Err(format!("{SCHEMA} version {VERSION} is what can be read"));
    }
    let (code, theorem): (Question, _) =
        (code.try_into().map_err(|error| format!("{error}"))?, &certificate.theorem);
    if code.protocol.is_none() || !code.sets_only(&["values", "set", "mutant"]) {
        return Err("its code is a protocol with values, parameters and a mutant".into());
    }
    let is_compared = catalogue.find(code.subject()).is_some();
    if is_compared {
        let experiment =
            ExperimentConfig::read(catalogue, code.clone()).map_err(|error| error.text)?;
        let automaton = extract(&experiment, theorem.faults, theorem.has_restarts)
            .map_err(|error| error.text)?;
        if automaton != certificate.automaton {
            return Err(format!("its automaton is not that of the code of {code}"));
        }
    }
    let refutations = quorate_all_sizes::verify(&certificate)?;
    if format == OutputFormat::Json {
        let verdict = json!({
            "schema": "quorate/verdict", "version": 1, "command": "prove verify",
            "verdict": "proved",
            "protocol": code.protocol, "theorem": theorem,
            "compared_with_code": is_compared,
            "work": {"refutations": refutations},
        });
        return Ok(format!("{verdict}\n"));
    }
    let extras = [(theorem.has_restarts, ", restarts"), (theorem.has_losses, ", lossy links")];
    let extras: String = extras.into_iter().filter_map(|(has, text)| has.then_some(text)).collect();
    let faults = format!("{:?}", theorem.faults).to_lowercase().replace("none", "no");
    let (names, checked) =
        (theorem.requirements.join(", "), plural(refutations as u128, "refutation"));
    let caveat = if is_compared { "The automaton is that of the code." } else { UNCOMPARED };
    // Anybody can write any name into a certificate, so an unknown one is not repeated.
    let code = if is_compared { code.to_string() } else { "an automaton of unknown origin".into() };
    Ok(format!(
        "verified: {names} for {} ({code}; {faults} faults{extras}); checked {checked}\n{caveat}\n",
        theorem.sizes
    ))
}
