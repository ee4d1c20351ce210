//! Reads `.ci/soak.toml`, the list of units. The comment at the top of that file describes it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::ops::RangeInclusive;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use regex_lite::Regex;
use serde::Deserialize;

use super::shell::Limits;

/// The path of the list, relative to the project root.
pub(super) const PATH: &str = ".ci/soak.toml";

/// The weights that a unit may have. The lower bound ensures that a unit is soon drawn even if all
/// others are passed over.
const WEIGHTS: RangeInclusive<f64> = 0.01..=100.0;

/// The content of the list, with one unit for each combination of a `matrix`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct UnitList {
    /// The wall-clock time in seconds after which a unit is reported as slow.
    slow_seconds: u64,
    /// The wall-clock time in seconds after which a unit is killed, and has failed.
    timeout_seconds: u64,
    /// Lists that several units share. `@name` stands for such a list in a `matrix`.
    #[serde(default)]
    lists: BTreeMap<String, Vec<String>>,
    /// Commands that build or install what some units need beyond the workspace.
    #[serde(default)]
    pub(super) builds: BTreeMap<String, String>,
    #[serde(rename = "unit")]
    pub(super) units: Vec<Unit>,
}

/// A test that takes a seed, and ends within the timeout.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Unit {
    pub(super) name: String,
    /// The values that `{key}` takes in the name, the command and the tests.
    #[serde(default)]
    matrix: BTreeMap<String, Vec<String>>,
    /// A command for Bash.
    pub(super) run: Option<String>,
    /// In place of a command, a regular expression that selects tests of the workspace.
    pub(super) tests: Option<String>,
    /// How often the unit is drawn, relative to the others. The units of a matrix share it.
    #[serde(default = "default_weight")]
    pub(super) weight: f64,
    /// The tools without which the unit is skipped, as `.ci/has` names them.
    #[serde(default)]
    pub(super) needs: Vec<String>,
    /// A key of [`UnitList::builds`].
    pub(super) build: Option<String>,
    /// The index of the `[[unit]]` in the file, which all units of a matrix have in common.
    #[serde(skip)]
    pub(super) entry: usize,
}

fn default_weight() -> f64 {
    1.0
}

impl UnitList {
    /// Reads and validates the list.
    pub(super) fn read() -> Result<Self> {
        let mut list: Self = toml::from_str(&fs::read_to_string(PATH)?)?;

        let mut units = Vec::new();
        for (entry, unit) in list.units.iter().enumerate() {
            units.extend(list.expand(&Unit { entry, ..unit.clone() })?);
        }

        let plain_name = Regex::new(r"^\w[\w-]*(/\w[\w-]*)*$")?;
        let mut names = BTreeSet::new();
        for unit in &units {
            let name = &unit.name;
            ensure!(names.insert(name), "two units are called {name}");
            ensure!(
                plain_name.is_match(name),
                "the unit {name}: a name has only words of letters, digits, - and _, joined by /"
            );
            list.validate(unit).with_context(|| format!("the unit {name}"))?;
        }

        list.units = units;
        Ok(list)
    }

    pub(super) fn limits(&self) -> Limits {
        Limits {
            slow: Duration::from_secs(self.slow_seconds),
            timeout: Duration::from_secs(self.timeout_seconds),
        }
    }

    /// Returns the units that some name selects, or all units if there is no name.
    ///
    /// # Errors
    /// If a name selects no unit.
    pub(super) fn select(&self, names: &[String]) -> Result<Vec<&Unit>> {
        if names.is_empty() {
            return Ok(self.units.iter().collect());
        }

        let names: Vec<&str> = names.iter().map(|name| name.trim_end_matches('/')).collect();
        for name in &names {
            let mut known = self.units.iter().flat_map(Unit::prefixes);
            if !known.any(|prefix| prefix == *name) {
                let suggestion = match self.most_similar_name(name) {
                    Some(similar) => format!(" Did you mean `{similar}`?"),
                    None => String::new(),
                };
                bail!("there is no unit `{name}`.{suggestion} `cargo xtask soak --list` lists all");
            }
        }

        let is_named = |unit: &&Unit| unit.prefixes().any(|prefix| names.contains(&prefix));
        Ok(self.units.iter().filter(is_named).collect())
    }

    /// Returns the name or prefix that the user most likely meant, unless none is close.
    fn most_similar_name(&self, typed: &str) -> Option<&str> {
        let mut best = None;
        // This is the threshold at which clap suggests an option.
        let mut best_similarity = 0.7;
        for prefix in self.units.iter().flat_map(Unit::prefixes) {
            // The last word is compared too, so that `kill-leader` leads to `faults/kill-leader`.
            // It counts a little less, so that a misspelt group leads to that group.
            let last_word = prefix.rsplit('/').next().unwrap_or(prefix);
            let similarity = strsim::jaro(typed, prefix).max(0.9 * strsim::jaro(typed, last_word));
            if similarity > best_similarity {
                best = Some(prefix);
                best_similarity = similarity;
            }
        }
        best
    }

    /// Replaces each `@name` among some items by the items of that list.
    fn resolve<'a>(&'a self, items: &'a [String]) -> Result<Vec<&'a String>> {
        let mut all = Vec::new();
        for item in items {
            match item.strip_prefix('@').map(|name| self.lists.get(name)) {
                Some(list) => all.extend(list.with_context(|| format!("[lists] has no {item}"))?),
                None => all.push(item),
            }
        }
        Ok(all)
    }

    /// Returns one unit for each combination of the values in the matrix of a unit.
    fn expand(&self, unit: &Unit) -> Result<Vec<Unit>> {
        let mut units = vec![unit.clone()];
        for (key, values) in &unit.matrix {
            let values = self.resolve(values)?;
            ensure!(!values.is_empty(), "the unit {} has no value for {key}", unit.name);
            let with_each = |unit: Unit| values.iter().map(move |value| unit.with(key, value));
            units = units.into_iter().flat_map(with_each).collect();
        }
        Ok(units)
    }

    fn validate(&self, unit: &Unit) -> Result<()> {
        ensure!(unit.run.as_deref() != Some(""), "its command is empty");
        ensure!(unit.run.is_some() != unit.tests.is_some(), "give either `run` or `tests`");
        ensure!(
            WEIGHTS.contains(&unit.weight),
            "give it a weight between {} and {}",
            WEIGHTS.start(),
            WEIGHTS.end()
        );
        unit.pattern()?;
        match &unit.build {
            Some(build) if !self.builds.contains_key(build) => bail!("[builds] has no {build}"),
            _ => Ok(()),
        }
    }
}

impl Unit {
    /// Returns the names that select this unit. For `a/b/c`, they are `a`, `a/b` and `a/b/c`.
    fn prefixes(&self) -> impl Iterator<Item = &str> {
        let groups = self.name.match_indices('/').map(|(end, _)| &self.name[..end]);
        groups.chain([self.name.as_str()])
    }

    /// Returns the unit with a value in place of `{key}`.
    fn with(&self, key: &str, value: &str) -> Self {
        let fill = |text: &String| text.replace(&format!("{{{key}}}"), value);
        let [run, tests] = [&self.run, &self.tests].map(|text| text.as_ref().map(fill));
        Self { name: fill(&self.name), run, tests, ..self.clone() }
    }

    /// Returns the expression that matches the start of the names of the unit's tests. A hyphen
    /// also matches an underscore, which stands for it in the names of Rust's functions.
    pub(super) fn pattern(&self) -> Result<Option<Regex>> {
        let pattern =
            self.tests.as_ref().map(|tests| format!("^(?:{})", tests.replace('-', "[-_]")));
        let pattern = pattern.as_deref().map(Regex::new).transpose();
        pattern.context("`tests` is no regular expression, or has a range such as [a-z]")
    }
}
