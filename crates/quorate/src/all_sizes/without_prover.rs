//! What a program answers if it was built without the feature `all-sizes`.

use quorate_catalogue::Catalogue;
use quorate_threshold::theorem::Theorem;

use crate::all_sizes::Verified;
use crate::error::{Result, refuse};
use crate::evidence::Evidence;
use crate::experiment::Experiment;
use crate::work::Work;

const ADVICE: &str = "this program was built without the prover for all sizes: add features = \
    [\"all-sizes\"] to the dependency quorate in its Cargo.toml";

pub(crate) fn prove(_: &Experiment, _: Option<Work>) -> Result<Evidence> {
    refuse!("{ADVICE}");
}

pub(super) fn verify_text(
    _: &Catalogue,
    _: &str,
) -> Result<crate::stored::Saved<Verified>, String> {
    Err(ADVICE.into())
}

pub(crate) fn verify_with_ballots(
    _: &Experiment,
    _: &serde_json::Value,
) -> Result<(Theorem, usize), String> {
    Err(ADVICE.into())
}
