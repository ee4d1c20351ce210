//! The entries of `errata.toml`.

use std::sync::LazyLock;

use serde::Deserialize;

use crate::explain::museum::exhibits;
use crate::trial::Trial;

/// An error in a published protocol.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Erratum {
    /// The word for the command line.
    pub(super) name: String,
    pub(super) title: String,
    /// The year of the publication.
    pub(super) year: u16,
    /// The rules as they were published: those that matter here.
    pub(super) published: String,
    /// The mistake in them, and what it leads to.
    pub(super) flaw: String,
    /// The rule that repairs it.
    pub(super) repair: String,
    /// Who found it, when, and how.
    pub(super) found: String,
    /// What is uncertain, and how the run differs from that of the source.
    #[serde(default)]
    pub(super) note: String,
    /// Publications, with the section or the issue.
    pub(super) sources: Vec<String>,
    /// The first one is shown if none is chosen.
    pub(super) cases: Vec<Case>,
}

/// One wrong rule, and the question that shows what it breaks.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Case {
    /// The word for `--mutant`.
    pub(super) name: String,
    /// The protocol, if the published form is its mutant of that name. The museum has the question.
    mutant_of: Option<String>,
    /// Otherwise the questions about both forms. Each requires the one thing that breaks.
    published: Option<Trial>,
    repaired: Option<Trial>,
    /// The length of the shortest run known, in rounds or steps. Where something never happens,
    /// these are the steps until the last fault.
    pub(super) length: String,
    /// The length of the run in the source, with its unit.
    #[serde(default)]
    pub(super) in_source: String,
}

impl Case {
    /// The questions about the published and the repaired form.
    pub(super) fn trials(&self) -> [Trial; 2] {
        let of_mutant = |protocol: &String| {
            let all = exhibits(protocol, &self.name);
            let published = all.iter().find(|exhibit| exhibit.violated().is_some())?.trial();
            let mut repaired = published.clone();
            repaired.question.mutant = None;
            Some([published, repaired])
        };
        let given = || Some([self.published.clone()?, self.repaired.clone()?]);
        self.mutant_of.as_ref().map_or_else(given, of_mutant).expect("the tests list every case")
    }

    /// The requirement that the published form violates.
    pub(super) fn requirement(&self) -> String {
        self.trials()[0].question.required().concat()
    }
}

/// All entries, by family of protocols.
pub(super) fn errata() -> impl Iterator<Item = &'static Erratum> {
    #[derive(Deserialize)]
    struct File {
        errata: Vec<Erratum>,
    }
    static FILE: LazyLock<File> =
        LazyLock::new(|| toml::from_str(include_str!("errata.toml")).expect("the tests read it"));
    FILE.errata.iter()
}
