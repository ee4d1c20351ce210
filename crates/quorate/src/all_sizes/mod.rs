//! Proofs for all sizes: for every number n of processes and f of faults (decision 0048).
//!
//! `question` reads a threshold automaton off the protocol's handlers, and `proof` tries to prove
//! the requirements of that automaton. Where it fails, `counterexample` looks for a run of the real
//! code. A proof can be saved as a certificate, which [`verify`] checks without searching again.
//!
//! A protocol with ballots has no automaton, and `ballots` proves it in another way.
//!
//! The prover is compiled only with the feature `all-sizes`. Without it, a check for all sizes and
//! its certificate are refused.

#[cfg(feature = "all-sizes")]
mod ballots;
#[cfg(feature = "all-sizes")]
mod certificate_file;
#[cfg(feature = "all-sizes")]
mod counterexample;
#[cfg(feature = "all-sizes")]
mod proof;
#[cfg(feature = "all-sizes")]
mod question;
#[cfg(feature = "all-sizes")]
mod thresholds;
#[cfg(not(feature = "all-sizes"))]
mod without_prover;

use std::path::Path;

use quorate_catalogue::Catalogue;
use quorate_threshold::theorem::Theorem;

#[cfg(feature = "all-sizes")]
pub(crate) use self::ballots::{verify_with_ballots, whole_proof};
#[cfg(feature = "all-sizes")]
use self::certificate_file::verify_text;
#[cfg(feature = "all-sizes")]
pub(crate) use self::proof::{note, prove};
#[cfg(not(feature = "all-sizes"))]
use self::without_prover::verify_text;
#[cfg(not(feature = "all-sizes"))]
pub(crate) use self::without_prover::{note, prove, verify_with_ballots, whole_proof};
use crate::error::{Error, Result};
use crate::evidence::Counterexample;
use crate::experiment::{Experiment, Required};
#[cfg(feature = "all-sizes")]
use crate::note::Note;
use crate::question::Question;
pub use crate::statistics::{AllSizes, SizeStatus};
use crate::stored::{Format, Saved};

/// The name of the format of a certificate.
pub const SCHEMA: &str = "quorate/all-sizes-certificate";
const VERSION: u32 = 1;

/// The violations at one size. The one that is to be shown comes first.
pub(crate) type Violations = Vec<(Required, Counterexample)>;

/// What the judge says of a question about one size.
#[cfg_attr(not(feature = "all-sizes"), expect(dead_code, reason = "only the prover reads it"))]
pub(crate) struct OneSize {
    pub(crate) violations: Violations,
    /// Whether all requirements are proved, within no bounds of the plan's choice.
    pub(crate) is_proved: bool,
}

/// A function that answers a question about one size.
pub(crate) type CheckOneSize = fn(&Experiment) -> Result<OneSize>;

/// A certificate that the verifier has accepted.
#[derive(Clone, Debug)]
pub struct Verified {
    /// The theorem that the certificate proves.
    pub theorem: Theorem,
    /// The protocol whose code has the certificate's automaton, or `None` if the catalogue has no
    /// protocol of that name.
    pub code: Option<Question>,
    /// The number of refutations that were checked.
    pub refutations: usize,
}

/// Checks the text of the file at `path`.
///
/// # Errors
/// If it is no certificate for all sizes, or does not prove what it claims.
pub fn verify(catalogue: &Catalogue, path: &Path, text: &str) -> Result<Saved<Verified>> {
    let refused = |why: String| Error::File(format!("{}: refused: {why}", path.display()));
    Format::of(text).map_err(|error| refused(error.to_string()))?.check(path, SCHEMA, VERSION)?;
    verify_text(catalogue, text).map_err(refused)
}

/// Writes a file, and returns the note that says so.
#[cfg(feature = "all-sizes")]
fn write(path: &Path, bytes: &[u8]) -> Result<Note> {
    quorate_files::write(path, bytes).map_err(Error::writing(path))?;
    Ok(Note::Wrote(path.into()))
}
