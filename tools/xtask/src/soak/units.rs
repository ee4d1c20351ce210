//! Reads `.ci/soak.toml`, the list of units. The comment at the top of that file describes it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};
use regex_lite::Regex;
use serde::Deserialize;
use twox_hash::XxHash3_128;

/// The path of the list, relative to the project root.
pub(super) const PATH: &str = ".ci/soak.toml";

/// The content of the list, with one unit for each combination of a `matrix`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct UnitList {
    /// The wall-clock time in seconds after which a unit is ended, and has failed.
    pub(super) timeout_seconds: u64,
    /// Lists that several units share. `@name` stands for one in `guards` and in a `matrix`.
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
    /// The values that `{key}` takes in the name, the command and the guards.
    #[serde(default)]
    matrix: BTreeMap<String, Vec<String>>,
    /// A command for Bash.
    pub(super) run: Option<String>,
    /// In place of a command, a regular expression that selects tests of the workspace.
    pub(super) tests: Option<String>,
    /// The folders and files whose change makes the unit stale.
    guards: Vec<String>,
    /// The tools without which the unit is skipped, as `.ci/has` names them.
    #[serde(default)]
    pub(super) needs: Vec<String>,
    /// A key of [`UnitList::builds`].
    pub(super) build: Option<String>,
    /// A hash of the command and of the content of the guarded files.
    #[serde(skip)]
    pub(super) fingerprint: String,
}

impl UnitList {
    /// Reads the list, and computes the fingerprints from the files as they are now.
    pub(super) fn read() -> Result<Self> {
        let mut list: Self = toml::from_str(&fs::read_to_string(PATH)?)?;
        let (files, mut names) = (hash_files()?, BTreeSet::new());
        let expanded: Result<Vec<_>> = list.units.iter().map(|unit| list.expand(unit)).collect();
        let mut units = expanded?.concat();
        for unit in &mut units {
            ensure!(names.insert(unit.name.clone()), "two units are called {}", unit.name);
            let fingerprint = list.validate(unit).and_then(|()| list.fingerprint(unit, &files));
            unit.fingerprint = fingerprint.with_context(|| format!("the unit {}", unit.name))?;
        }
        list.units = units;
        Ok(list)
    }

    /// Returns true if the files that a unit guards are still those that were read.
    pub(super) fn is_unchanged(&self, unit: &Unit) -> Result<bool> {
        Ok(self.fingerprint(unit, &hash_files()?).is_ok_and(|now| now == unit.fingerprint))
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
        let is_plain = Regex::new(r"^\w[\w-]*(/\w[\w-]*)*$")?.is_match(&unit.name);
        ensure!(is_plain, "a name has only words of letters, digits, - and _, joined by /");
        ensure!(unit.run.as_deref() != Some(""), "its command is empty");
        ensure!(unit.run.is_some() != unit.tests.is_some(), "give either `run` or `tests`");
        ensure!(!self.resolve(&unit.guards)?.is_empty(), "name the folders that it guards");
        unit.pattern()?;
        match &unit.build {
            Some(build) if !self.builds.contains_key(build) => bail!("[builds] has no {build}"),
            _ => Ok(()),
        }
    }

    fn fingerprint(&self, unit: &Unit, files: &BTreeMap<String, u128>) -> Result<String> {
        let build = unit.build.as_ref().and_then(|name| self.builds.get(name));
        let mut text: String = unit.run.iter().chain(&unit.tests).chain(build).cloned().collect();
        for guard in self.resolve(&unit.guards)? {
            let is_inside =
                |(path, _): &(&String, _)| std::path::Path::new(path).starts_with(guard);
            let mut inside = files.iter().filter(is_inside).peekable();
            ensure!(inside.peek().is_some(), "it guards {guard}, and git has no file there");
            text.extend(inside.map(|(path, hash)| format!("\n{path} {hash}")));
        }
        Ok(short_hash(&text))
    }
}

impl Unit {
    /// Returns the unit with a value in place of `{key}`.
    fn with(&self, key: &str, value: &str) -> Self {
        let fill = |text: &String| text.replace(&format!("{{{key}}}"), value);
        let [run, tests] = [&self.run, &self.tests].map(|text| text.as_ref().map(fill));
        let guards = self.guards.iter().map(fill).collect();
        Self { name: fill(&self.name), run, tests, guards, ..self.clone() }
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

/// Returns 48 bits of a hash, as hexadecimal digits.
pub(super) fn short_hash(text: &str) -> String {
    format!("{:012x}", XxHash3_128::oneshot(text.as_bytes()) >> 80)
}

/// Returns a hash of the content of each file that git does not ignore, by its path.
fn hash_files() -> Result<BTreeMap<String, u128>> {
    let paths =
        super::output(Command::new("git").args(["ls-files", "-coz", "--exclude-standard"]))?;
    // A file that was deleted, or a link to a folder, has no content.
    let hash = |path: &str| Some((path.to_owned(), XxHash3_128::oneshot(&fs::read(path).ok()?)));
    Ok(paths.split('\0').filter_map(hash).collect())
}
