//! The engine that proves theorems for all sizes: for every number n of processes and f of faults
//! (decision 0048).
//!
//! `question` reads a threshold automaton off the protocol's handlers, and `proof` tries to prove
//! the requirements of that automaton. A protocol with ballots has no automaton, and `ballots`
//! proves it in another way. `reach` says which runs either theorem covers. A proof can be saved as
//! a certificate, which [`verify`] checks without searching again.
//!
//! The provers are compiled only with the feature `all-sizes`. Without it, a check for all sizes
//! and its certificate are refused.

#[cfg(feature = "all-sizes")]
pub(crate) mod ballots;
#[cfg(feature = "all-sizes")]
mod certificate_file;
#[cfg(feature = "all-sizes")]
mod effort;
#[cfg(feature = "all-sizes")]
pub(crate) mod proof;
#[cfg(feature = "all-sizes")]
pub(crate) mod question;
#[cfg(feature = "all-sizes")]
mod reach;
#[cfg(feature = "all-sizes")]
mod thresholds;
#[cfg(not(feature = "all-sizes"))]
mod without_prover;
#[cfg(feature = "all-sizes")]
pub(crate) mod witness;

use std::path::Path;

use quorate_catalogue::Catalogue;
use quorate_threshold::theorem::Theorem;

#[cfg(feature = "all-sizes")]
pub(crate) use self::ballots::verify_with_ballots;
#[cfg(feature = "all-sizes")]
use self::certificate_file::verify_text;
#[cfg(feature = "all-sizes")]
pub(crate) use self::proof::prove;
#[cfg(not(feature = "all-sizes"))]
use self::without_prover::verify_text;
#[cfg(not(feature = "all-sizes"))]
pub(crate) use self::without_prover::{prove, verify_with_ballots};
use crate::error::{Error, Result};
use crate::question::Question;
pub use crate::statistics::{AllSizes, SizeStatus};
use crate::stored::{Format, Saved};

/// The name of the format of a certificate.
pub const SCHEMA: &str = "quorate/all-sizes-certificate";
const VERSION: u32 = 1;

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
