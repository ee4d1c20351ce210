//! The descriptions of errors in published protocols, loaded from `errata.toml`.

mod comparison;

use std::collections::BTreeSet;
use std::sync::LazyLock;

use quorate::{Error, Question, Result};
use quorate_trace::text::hint;
use serde::Deserialize;
use serde_json::{Value as Json, json};

pub use self::comparison::Comparison;
use crate::explain::museum::exhibits;
use crate::input;

/// An error in a published protocol.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Erratum {
    /// The name that selects this published error in `quorate errata NAME`.
    pub name: String,
    /// The protocol and its error, in a few words.
    pub title: String,
    /// The year in which the erroneous protocol was published.
    pub year: u16,
    /// A description of the protocol rules that contain the error, as they were published.
    pub published: String,
    /// The mistake in the published rules, and its consequence.
    pub flaw: String,
    /// A description of the rule that corrects the error in the published protocol.
    pub repair: String,
    /// Who found the error, when, and how.
    pub found: String,
    /// Caveats on the published error, and how the run shown differs from the counterexample in the
    /// literature.
    #[serde(default)]
    pub note: String,
    /// Citations of the publications that contain or report the error, with the section or the
    /// issue.
    pub sources: Vec<String>,
    /// The incorrect rules of the published protocol, each with the check that exposes it. The
    /// first is shown by default.
    pub cases: Vec<Case>,
}

/// One incorrect rule of a published protocol, and the check that exposes it.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Case {
    /// The name that selects this incorrect rule in `quorate errata --mutant`.
    pub name: String,
    /// The built-in protocol whose mutant (deliberately faulty variant) of this name is the
    /// published version, if any. The check then comes from `museum.toml`.
    mutant_of: Option<String>,
    /// The check of the protocol as published, if `mutant_of` is unset. It names the one violated
    /// requirement.
    published: Option<Question>,
    /// The check of the repaired protocol against the same requirement, if `mutant_of` is unset.
    repaired: Option<Question>,
    /// The length of the shortest known counterexample, in rounds or steps. For a liveness
    /// violation, steps are counted up to the last fault.
    pub length: String,
    /// The length, with its unit, of the counterexample given in the publication that reported the
    /// error.
    #[serde(default)]
    pub in_source: String,
}

impl Erratum {
    /// Returns the error with this name.
    ///
    /// # Errors
    /// If there is none.
    pub fn find(name: &str) -> Result<&'static Self> {
        let wanted = name.trim().to_lowercase();
        errata().find(|one| one.name == wanted).ok_or_else(|| {
            let near = hint(&wanted, errata().map(|one| &*one.name));
            Error::question(format!("no bug is called {name}{near}; `quorate errata` lists them"))
        })
    }

    /// Returns the case with this name, or else the first.
    ///
    /// # Errors
    /// If there is none.
    pub fn case(&self, wanted: Option<&str>) -> Result<&Case> {
        let Some(wanted) = wanted else { return Ok(&self.cases[0]) };
        self.cases.iter().find(|case| case.name == wanted).ok_or_else(|| {
            let all: Vec<&str> = self.cases.iter().map(|case| &*case.name).collect();
            let (list, near) = (all.join(", "), hint(wanted, all));
            Error::question(format!("{} has no {wanted}{near}; it has {list}", self.name))
        })
    }

    /// Returns the names of the requirements that its cases violate.
    pub fn breaks(&self) -> Vec<String> {
        let mut seen = BTreeSet::new();
        self.cases.iter().map(Case::requirement).filter(|it| seen.insert(it.clone())).collect()
    }

    /// Returns its entry in `errata --format json`.
    pub fn json(&self) -> Json {
        let Self { name, title, year, published, flaw, repair, found, note, sources, cases } = self;
        let case = |case: &Case| {
            let [published, repaired] = case.commands();
            let questions = case.trials().map(|it| input::brief(&it));
            json!({
                "name": case.name, "published": published, "repaired": repaired,
                "questions": {"published": questions[0], "repaired": questions[1]},
            })
        };
        json!({
            "name": name, "title": title, "year": year, "breaks": self.breaks(), "found": found,
            "story": {"published": published, "flaw": flaw, "repair": repair, "note": note},
            "length": cases[0].length, "sources": sources,
            "cases": Json::from_iter(cases.iter().map(case)),
        })
    }
}

impl Case {
    /// Returns the commands that check the published and the repaired protocol.
    pub fn commands(&self) -> [String; 2] {
        self.trials().map(|it| input::brief(&it).command())
    }

    /// Returns the model-checking or simulation jobs for the published and the repaired version of
    /// the protocol, in that order.
    pub(crate) fn trials(&self) -> [Question; 2] {
        let of_mutant = |protocol: &String| {
            let all = exhibits(protocol, &self.name);
            let published = all.iter().find(|exhibit| exhibit.violated().is_some())?.trial();
            let mut repaired = published.clone();
            repaired.subject.mutant = None;
            Some([published, repaired])
        };
        let explicit = || Some([self.published.clone()?, self.repaired.clone()?]);
        self.mutant_of.as_ref().map_or_else(explicit, of_mutant).expect("the tests list every case")
    }

    /// Returns the name of the requirement that the protocol violates as published.
    pub fn requirement(&self) -> String {
        self.trials()[0].subject.require.concat()
    }
}

/// Returns all known errors in published protocols, grouped by protocol family.
pub fn errata() -> impl Iterator<Item = &'static Erratum> {
    #[derive(Deserialize)]
    struct File {
        errata: Vec<Erratum>,
    }
    static FILE: LazyLock<File> =
        LazyLock::new(|| toml::from_str(include_str!("errata.toml")).expect("the tests read it"));
    FILE.errata.iter()
}
