//! The parameters of a protocol: `--set KEY=VALUE`, and a table in a scenario file.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::list_values::NumberOrText;

type ProtocolParameterPairs = Vec<(String, String)>;

pub(crate) fn read_setting(text: &str) -> Result<(String, String), String> {
    let (key, value) =
        text.split_once('=').ok_or("it sets nothing: write it as --set KEY=VALUE")?;
    Ok((key.trim().into(), value.trim().into()))
}

/// Serialises the protocol parameters of `--set` as a map. If a key is set twice, the later value
/// wins.
pub(super) fn serialize<S: Serializer>(
    all: &ProtocolParameterPairs,
    to: S,
) -> Result<S::Ok, S::Error> {
    all.iter().cloned().collect::<BTreeMap<_, _>>().serialize(to)
}

pub(super) fn deserialize<'d, D: Deserializer<'d>>(
    from: D,
) -> Result<ProtocolParameterPairs, D::Error> {
    let all = BTreeMap::<String, NumberOrText>::deserialize(from)?;
    Ok(all.into_iter().map(|(key, value)| (key, value.text())).collect())
}
