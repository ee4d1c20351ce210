//! What all files in JSON have in common: a format with a version, which is read before the rest.

use std::path::Path;

use serde::Deserialize;

use crate::error::{Error, Result};
use crate::question::Question;

/// What a file with a result holds.
#[derive(Clone, Debug)]
pub enum Saved<T> {
    /// A result that today's engines can check.
    Current(T),
    /// A result of an engine that has changed since. Only its question is of use.
    Outdated(Box<Question>),
}

/// The name and the version of the format of a file.
#[derive(Clone, Debug, Deserialize)]
#[serde(expecting = "an object with a schema and a version")]
pub struct Format {
    /// The name, such as `quorate/trace`.
    pub schema: String,
    /// The version, from 1.
    pub version: u32,
}

impl Format {
    /// Reads the format of a JSON object, whatever else that has.
    ///
    /// # Errors
    /// If the text is no such object.
    pub fn of(text: &str) -> serde_json::Result<Self> {
        serde_json::from_str(text)
    }

    /// Checks that this is the format `schema`, in a version that this program knows.
    ///
    /// # Errors
    /// If it is another format, or a later version than `latest`.
    pub fn check(&self, path: &Path, schema: &str, latest: u32) -> Result<()> {
        let (name, Self { schema: found, version }) = (path.display(), self);
        if found != schema || *version == 0 {
            let found = quorate_files::excerpt(found);
            return Err(Error::File(format!(
                "{name} is {found} version {version}, and no {schema}"
            )));
        }
        if *version > latest {
            return Err(Error::File(format!(
                "{name} has version {version} of {schema}, and this program knows only up to \
                 version {latest}: take a later Quorate"
            )));
        }
        Ok(())
    }
}
