//! The format of the file with a certificate about ballots, for one size or for all sizes.
//!
//! The provers write such a file, and `ballot_certificate` reads and verifies it.

use std::path::PathBuf;

use quorate_checker::network::BallotCertificate;
use serde::{Deserialize, Serialize};

use crate::question::Question;

/// The name of the format.
pub const SCHEMA: &str = "quorate/ballots-certificate";
pub(crate) const VERSION: u32 = 3;

/// A certificate, with the question that it answers.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CertificateFile {
    #[serde(skip)]
    pub(crate) path: PathBuf,
    pub(crate) schema: String,
    pub(crate) version: u32,
    /// The protocol, the group, the inputs and the model.
    pub(crate) question: Question,
    /// The certificate of a proof for one size.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) certificate: Option<BallotCertificate>,
    /// Or else that of a proof for all sizes. Only a program with that prover knows its type.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) all_sizes: Option<serde_json::Value>,
}

impl CertificateFile {
    /// Returns the file for a proof for all sizes.
    #[cfg(feature = "all-sizes")]
    pub(crate) fn of_all_sizes(question: Question, certificate: serde_json::Value) -> Self {
        Self {
            path: PathBuf::new(),
            schema: SCHEMA.into(),
            version: VERSION,
            question,
            certificate: None,
            all_sizes: Some(certificate),
        }
    }

    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("the keys of a certificate are strings")
    }
}
