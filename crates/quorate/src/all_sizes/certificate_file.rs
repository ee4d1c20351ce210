//! The file with the certificate of a proof for all sizes, and its verification.

use quorate_all_sizes::certificate::Certificate;
use quorate_catalogue::Catalogue;
use serde::{Deserialize, Serialize};

use crate::all_sizes::question::extract;
use crate::all_sizes::{SCHEMA, Verified};
use crate::experiment::Experiment;
use crate::question::Question;

const VERSION: u32 = 1;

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

pub(super) fn to_bytes(experiment: &Experiment, certificate: &Certificate) -> Vec<u8> {
    let crate::question::Subject { protocol, values, set, mutant, .. } =
        experiment.explicit().subject;
    let subject = crate::question::Subject { protocol, values, set, mutant, ..Default::default() };
    let code = Question { subject, ..Question::default() };
    let file = CertificateFile {
        schema: SCHEMA.into(),
        version: VERSION,
        code,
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

pub(super) fn verify_text(catalogue: &Catalogue, text: &str) -> Result<Verified, String> {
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
    let theorem = certificate.theorem.clone();
    let (Some(name), None) =
        (&code.subject.protocol, code.key_other_than(&["values", "set", "mutant"]))
    else {
        return Err("its code is a protocol with values, parameters and a mutant".into());
    };
    let is_compared = catalogue.find(name).is_some();
    if is_compared {
        let experiment = Experiment::new(catalogue, &code).map_err(|error| error.to_string())?;
        let automaton = extract(&experiment, theorem.faults, theorem.has_restarts)
            .map_err(|error| error.to_string())?;
        if automaton != certificate.automaton {
            return Err(format!("its automaton is not that of the code of {code}"));
        }
    }
    let refutations = quorate_all_sizes::verify(&certificate)?;
    Ok(Verified { theorem, code: is_compared.then_some(code), refutations })
}
