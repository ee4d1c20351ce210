//! The file with the certificate of a proof for any number of ballots, and its verification.
//!
//! A *ballot* is a numbered attempt to decide, such as a ballot of Paxos or a term of Raft. The
//! file holds the question and what the search has found. It is not trusted: the verifier checks it
//! against the code of the protocol, and compares it with an exhaustive search with real ballots.
//!
//! The *method* is the proof for any number of ballots. An *obstacle* is a reason why it does not
//! apply to a protocol or a question. The *explicit* form of a question can be asked again: it has
//! no budget, files or labels.

use std::fmt::Display;
use std::path::{Path, PathBuf};

use quorate_catalogue::Catalogue;
pub use quorate_checker::network::RealBallotSearch;
use quorate_checker::network::{BallotCertificate, Rejection};
use quorate_kernel::Assumption;
use quorate_threshold::theorem::Sizes;
use serde::Deserialize;

use crate::ballot_file::VERSION;
pub use crate::ballot_file::{CertificateFile, SCHEMA};
use crate::engine::NetworkRunner;
use crate::error::{Error, Result};
use crate::evidence::{Evidence, Stop};
use crate::experiment::Experiment;
use crate::phrase::assumed;
use crate::question::{Method, Question};
use crate::scope::Limit;
use crate::stored::{Format, Saved};

/// A certificate that the verifier has accepted.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Verified {
    /// The question whose runs the certificate covers.
    pub question: Question,
    /// The names of the requirements that hold in those runs.
    pub requirements: Vec<String>,
    /// The protocol's word for its ballots, in the plural.
    pub ballots: &'static str,
    /// The bounds that have ended some run, such as `2 entries in a log`.
    pub bounds: Vec<String>,
    /// The rules of the model that the certificate needs, and that its question does not show.
    pub assumes: Vec<&'static str>,
    /// The sizes that are covered, unless that is only the one of the question.
    pub sizes: Option<Sizes>,
    /// The number of states within ballots that were checked, or of steps if there are `sizes`.
    pub states: u64,
    /// The exhaustive search with real ballots that the certificate was compared with.
    pub real: RealBallotSearch,
}

/// Returns the contents of the file for a search by ballots, if that has made a certificate.
pub(crate) fn to_bytes(proof: &Evidence) -> Option<Vec<u8>> {
    let certificate = proof.ballots()?.certificate.as_ref()?;

    // The file has the question of the job, which may differ from the one that was asked.
    let file = CertificateFile {
        path: PathBuf::new(),
        schema: SCHEMA.into(),
        version: VERSION,
        question: proof.experiment.explicit(),
        certificate: Some(BallotCertificate::clone(certificate)),
        all_sizes: None,
    };
    Some(file.to_bytes())
}

impl CertificateFile {
    /// Reads the text of the file at `path`.
    ///
    /// # Errors
    /// If it is no certificate for any number of ballots, or a damaged one.
    pub fn read(path: &Path, text: &str) -> Result<Saved<Self>> {
        /// What every version of the file has.
        #[derive(Deserialize)]
        struct Asked {
            question: Question,
            all_sizes: Option<serde::de::IgnoredAny>,
        }

        let format = Format::of(text).map_err(|error| refused(path, error))?;
        format.check(path, SCHEMA, VERSION)?;
        if format.version < VERSION {
            let Asked { question, all_sizes } =
                serde_json::from_str(text).map_err(|error| refused(path, error))?;

            // Version 2 differs only in the proof for all sizes, and in the states and messages of
            // these protocols, which a certificate lists.
            let changed = ["chandra-toueg", "multi-paxos", "raft-core", "zab"];
            let has_changed = changed.contains(&question.subject.protocol.as_deref().unwrap_or(""));
            if format.version < 2 || all_sizes.is_some() || has_changed {
                return Ok(Saved::Outdated(Box::new(question.bare().method(Method::Check))));
            }
        }

        let file: Self = serde_json::from_str(text).map_err(|error| refused(path, error))?;
        // Anybody may have written the file, so it must not choose other files or the budget.
        Ok(Saved::Current(Self { path: path.into(), question: file.question.bare(), ..file }))
    }

    /// Returns the name of the protocol that the certificate is about.
    pub fn protocol(&self) -> &str {
        self.question.subject.protocol.as_deref().unwrap_or_default()
    }

    /// Checks the certificate against the code of its protocol.
    ///
    /// # Errors
    /// If it does not prove what it claims.
    pub fn verify(&self, catalogue: &Catalogue) -> Result<Verified> {
        verify(catalogue, self).map_err(|why| refused(&self.path, why))
    }
}

fn refused(path: &Path, why: impl Display) -> Error {
    Error::File(format!("{}: refused: {why}", path.display()))
}

/// Returns what the file proves, or says why it is refused.
fn verify(catalogue: &Catalogue, file: &CertificateFile) -> Result<Verified, String> {
    let CertificateFile { question, certificate, .. } = file;
    let certificate = match (certificate, &file.all_sizes) {
        (Some(certificate), None) => certificate,
        (None, Some(certificate)) => return verify_all_sizes(catalogue, question, certificate),
        _ => return Err("it must have exactly one certificate".into()),
    };
    if !question.has_any_rounds() || question.method != Method::Check {
        return Err("its question is no check of any number of rounds".into());
    }
    if certificate.requirements.is_empty() {
        return Err("it claims no requirement".into());
    }

    // Anybody may have written the file, so the conditions of the method are checked again.
    let experiment = Experiment::new(catalogue, question).map_err(|error| error.to_string())?;
    let runner = NetworkRunner::new(&experiment).map_err(|error| error.to_string())?;
    if let Some(why) = runner.ballot_obstacle() {
        return Err(format!("the method does not apply to its question: {why}"));
    }
    let checked = match runner.verify_ballots(certificate).map_err(|error| error.to_string())? {
        Ok(checked) => checked,
        Err(Rejection::Invalid(why)) => return Err(why),
        Err(Rejection::Stopped(why)) => return Err(Stop::Engine(why).to_string()),
    };

    let mut bounds = Vec::new();
    if checked.limits_entries {
        bounds.push(Limit::Entries.phrase(certificate.entries));
    }
    if checked.limits_retries {
        bounds.push(Limit::Retries.phrase(0));
    }
    let mut assumes = Vec::new();
    if !certificate.queues_self_messages {
        assumes.push(assumed(Assumption::ImmediateSelfMessages));
    }

    // The question must not seem to claim more than the certificate has.
    let mut question = experiment.explicit();
    question.subject.require = Vec::new();
    question.bounds.max_entries = None;

    Ok(Verified {
        question,
        requirements: certificate.requirements.clone(),
        ballots: experiment.descriptor.ballots,
        bounds,
        assumes,
        sizes: None,
        states: checked.states,
        real: checked.real,
    })
}

/// Returns what the certificate of a proof for all sizes proves, or says why it is refused.
fn verify_all_sizes(
    catalogue: &Catalogue,
    question: &Question,
    certificate: &serde_json::Value,
) -> Result<Verified, String> {
    let experiment = Experiment::new(catalogue, question).map_err(|error| error.to_string())?;
    let (theorem, rules) = crate::all_sizes::verify_with_ballots(&experiment, certificate)?;

    // The theorem has the sizes and the requirements, so the question must not name others.
    let mut question = question.bare();
    question.group = Default::default();
    question.subject.require = Vec::new();

    let has_termination = theorem.requirements.iter().any(|name| name == "termination");
    Ok(Verified {
        question,
        requirements: theorem.requirements,
        ballots: experiment.descriptor.ballots,
        bounds: Vec::new(),
        assumes: Vec::from_iter(has_termination.then_some(
            "in the end one process with a request tries alone, and its timeouts outlast all \
             messages (for termination)",
        )),
        sizes: Some(theorem.sizes),
        states: rules as u64,
        real: RealBallotSearch::default(),
    })
}
