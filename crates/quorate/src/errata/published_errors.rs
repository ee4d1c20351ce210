//! The descriptions of errors in published protocols, loaded from `errata.toml`.

use std::sync::LazyLock;

use serde::Deserialize;

use crate::explain::museum::exhibits;
use crate::stored_command::StoredCheckCommand;

/// An error in a published protocol.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct PublishedProtocolError {
    /// The name that selects this published error in `quorate errata NAME`.
    pub(super) name: String,
    pub(super) title: String,
    /// The year in which the erroneous protocol was published.
    pub(super) year: u16,
    /// A description of the protocol rules that contain the error, as they were published.
    pub(super) published: String,
    /// The mistake in the published rules, and its consequence.
    pub(super) flaw: String,
    /// A description of the rule that corrects the error in the published protocol.
    pub(super) repair: String,
    /// Who found the error, when, and how.
    pub(super) found: String,
    /// Caveats on the published error, and how the run shown differs from the counterexample in the
    /// literature.
    #[serde(default)]
    pub(super) note: String,
    /// Citations of the publications that contain or report the error, with the section or the
    /// issue.
    pub(super) sources: Vec<String>,
    /// The incorrect rules of the published protocol, each with the check that exposes it. The
    /// first is shown by default.
    pub(super) cases: Vec<IncorrectPublishedRule>,
}

/// One incorrect rule of a published protocol, and the check that exposes it.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct IncorrectPublishedRule {
    /// The name that selects this incorrect rule in `quorate errata --mutant`.
    pub(super) name: String,
    /// The built-in protocol whose mutant (deliberately faulty variant) of this name is the
    /// published version, if any. The check then comes from `museum.toml`.
    mutant_of: Option<String>,
    /// The check of the protocol as published, if `mutant_of` is unset. It names the one violated
    /// requirement.
    published: Option<StoredCheckCommand>,
    /// The check of the repaired protocol against the same requirement, if `mutant_of` is unset.
    repaired: Option<StoredCheckCommand>,
    /// The length of the shortest known counterexample, in rounds or steps. For a liveness
    /// violation, steps are counted up to the last fault.
    pub(super) length: String,
    /// The length, with its unit, of the counterexample given in the publication that reported the
    /// error.
    #[serde(default)]
    pub(super) in_source: String,
}

impl IncorrectPublishedRule {
    /// Returns the model-checking or simulation jobs for the published and the repaired version of
    /// the protocol, in that order.
    pub(super) fn trials(&self) -> [StoredCheckCommand; 2] {
        let of_mutant = |protocol: &String| {
            let all = exhibits(protocol, &self.name);
            let published = all.iter().find(|exhibit| exhibit.violated().is_some())?.trial();
            let mut repaired = published.clone();
            repaired.question.mutant = None;
            Some([published, repaired])
        };
        let explicit = || Some([self.published.clone()?, self.repaired.clone()?]);
        self.mutant_of.as_ref().map_or_else(explicit, of_mutant).expect("the tests list every case")
    }

    /// Returns the name of the requirement that the protocol violates as published.
    pub(super) fn requirement(&self) -> String {
        self.trials()[0].question.required().concat()
    }
}

/// Returns all known errors in published protocols, grouped by protocol family.
pub(super) fn errata() -> impl Iterator<Item = &'static PublishedProtocolError> {
    #[derive(Deserialize)]
    struct ErrataTomlFile {
        errata: Vec<PublishedProtocolError>,
    }
    static FILE: LazyLock<ErrataTomlFile> =
        LazyLock::new(|| toml::from_str(include_str!("errata.toml")).expect("the tests read it"));
    FILE.errata.iter()
}
