//! The files of the `scenarios` folder, embedded in the program at build time.

/// The built-in scenarios (saved sets of options that script a run), as (name, TOML text) pairs.
pub(crate) const ALL: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/scenarios.rs"));

/// Returns the TOML text of the built-in scenario `name`.
pub(crate) fn text(name: &str) -> Option<&'static str> {
    ALL.iter().find(|(known, _)| *known == name).map(|(_, text)| *text)
}

/// Returns the names of all built-in scenario files.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    ALL.iter().map(|(name, _)| *name)
}
