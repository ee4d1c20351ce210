//! The parameters of a protocol: `--set KEY=VALUE`, and a table in a scenario file.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::list::Word;

type Settings = Vec<(String, String)>;

pub(crate) fn read_setting(text: &str) -> Result<(String, String), String> {
    let (key, value) =
        text.split_once('=').ok_or("it sets nothing: write it as --set KEY=VALUE")?;
    Ok((key.trim().into(), value.trim().into()))
}

/// Of two values for one key, the later counts.
pub(super) fn serialize<S: Serializer>(all: &Settings, to: S) -> Result<S::Ok, S::Error> {
    all.iter().cloned().collect::<BTreeMap<_, _>>().serialize(to)
}

pub(super) fn deserialize<'d, D: Deserializer<'d>>(from: D) -> Result<Settings, D::Error> {
    let all = BTreeMap::<String, Word>::deserialize(from)?;
    Ok(all.into_iter().map(|(key, word)| (key, word.text())).collect())
}
