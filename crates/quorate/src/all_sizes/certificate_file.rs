//! The file with the certificate of a proof for all sizes, and its verification.
//!
//! A certificate holds a threshold automaton, which describes a process that only counts messages,
//! a theorem about that automaton, and the refutations that prove the theorem. The file also names
//! the protocol, so that the automaton can be compared with the protocol's code.
//!
//! A *mutant* is a protocol with a deliberate bug. The *catalogue* holds the protocols that this
//! program knows.

use quorate_all_sizes::certificate::Certificate;
use quorate_catalogue::Catalogue;
use serde::{Deserialize, Serialize};

use crate::all_sizes::question::extract;
use crate::all_sizes::{SCHEMA, VERSION, Verified};
use crate::experiment::Experiment;
use crate::question::{Question, Subject};
use crate::stored::Saved;

/// The deepest nesting of a file that is read. Reading and checking it take that much stack.
const DEPTH_MAX: i32 = 600;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct CertificateFile {
    schema: String,
    version: u32,
    /// The options that select the code: protocol, values, parameters and mutant.
    code: Question,
    certificate: Certificate,
}

/// Returns the contents of the file, as JSON.
pub(super) fn to_bytes(experiment: &Experiment, certificate: &Certificate) -> Vec<u8> {
    // The theorem has the sizes, faults and requirements, so the question only selects the code.
    let Subject { protocol, values, set, mutant, .. } = experiment.explicit().subject;
    let subject = Subject { protocol, values, set, mutant, ..Subject::default() };
    let code = Question { subject, ..Question::default() };

    let file = CertificateFile {
        schema: SCHEMA.into(),
        version: VERSION,
        code,
        certificate: certificate.clone(),
    };
    serde_json::to_vec(&file).expect("the keys of a certificate are strings and numbers")
}

/// Returns the deepest nesting of arrays and objects in a JSON text, without parsing the text.
fn depth(text: &str) -> i32 {
    let mut depth = 0;
    let mut deepest = 0;
    let mut is_in_string = false;
    let mut is_escaped = false;

    for byte in text.bytes() {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' if is_in_string => is_escaped = true,
            b'"' => is_in_string = !is_in_string,
            b'[' | b'{' if !is_in_string => depth += 1,
            b']' | b'}' if !is_in_string => depth -= 1,
            _ => {}
        }
        deepest = deepest.max(depth);
    }
    deepest
}

/// Parses a file of the current version.
fn parse(text: &str) -> Result<CertificateFile, String> {
    // `DEPTH_MAX` replaces the parser's limit on nesting, which is too low for a certificate.
    if depth(text) > DEPTH_MAX {
        return Err(format!("it is nested more than {DEPTH_MAX} deep"));
    }
    let mut reader = serde_json::Deserializer::from_str(text);
    reader.disable_recursion_limit();

    let file = CertificateFile::deserialize(&mut reader).map_err(|error| error.to_string())?;
    reader.end().map_err(|error| error.to_string())?;
    Ok(file)
}

/// Verifies the text of a file, or says why it is refused.
///
/// The refutations prove a theorem only about the certificate's automaton. So if the catalogue has
/// the protocol, the automaton is read off its code again and must be the same. Otherwise the
/// result names no code.
pub(super) fn verify_text(catalogue: &Catalogue, text: &str) -> Result<Saved<Verified>, String> {
    let CertificateFile { code, certificate, .. } = parse(text)?;
    let theorem = certificate.theorem.clone();

    let foreign_key = code.key_other_than(&["values", "set", "mutant"]);
    let (Some(name), None) = (&code.subject.protocol, foreign_key) else {
        return Err("its code is a protocol with values, parameters and a mutant".into());
    };

    let has_code = catalogue.find(name).is_some();
    if has_code {
        let experiment = Experiment::new(catalogue, &code).map_err(|error| error.to_string())?;
        let automaton = match extract(&experiment, theorem.faults, theorem.has_restarts) {
            Ok(automaton) => automaton,
            // The protocol has no automaton any more, because the prover for ballots takes it.
            Err(_) if experiment.code.anonymous.is_some() => {
                return Ok(Saved::Outdated(Box::new(code.bare().all_sizes())));
            }
            Err(error) => return Err(error.to_string()),
        };
        if automaton != certificate.automaton {
            return Err(format!("its automaton is not that of the code of {code}"));
        }
    }

    let refutations = quorate_all_sizes::verify(&certificate)?;
    Ok(Saved::Current(Verified { theorem, code: has_code.then_some(code), refutations }))
}
