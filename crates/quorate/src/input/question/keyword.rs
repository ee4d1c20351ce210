//! Parses and serialises the fault, timing and link models by name, in options and scenario files.

use clap::builder::TypedValueParser;
use quorate_cli::command_error::hint;
use quorate_kernel::{Faults, Links, Timing};
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::input::shell_completion::ShellCompletionParser;

/// An enum whose variants are written as keywords in options and files.
pub(crate) trait KeywordEnum: Copy + Send + Sync + 'static {
    /// The noun by which error messages refer to a keyword of this enum, such as `timing`.
    const NOUN: &str;
    const ALL: &[Self];
    const NAME: fn(Self) -> &'static str;

    /// Parses a keyword. The error lists all keywords and suggests the closest.
    fn read(given: &str) -> Result<Self, String> {
        Self::ALL.iter().copied().find(|one| Self::NAME(*one) == given).ok_or_else(|| {
            let known: Vec<&str> = Self::ALL.iter().copied().map(Self::NAME).collect();
            let near = hint(given, known.iter().copied());
            format!("there is no {} {given:?}; there are {}{near}", Self::NOUN, known.join(", "))
        })
    }
}

macro_rules! kinds {
    ($($kind:ty: $noun:literal),*) => {
        $(
            impl KeywordEnum for $kind {
                const NOUN: &str = $noun;
                const ALL: &[Self] = &<$kind>::ALL;
                const NAME: fn(Self) -> &'static str = <$kind>::name;
            }
        )*
    };
}

kinds!(Faults: "kind of fault", Timing: "timing", Links: "kind of links");

pub(super) fn parser<K: KeywordEnum>() -> impl TypedValueParser<Value = K> {
    ShellCompletionParser(|| K::ALL.iter().copied().map(K::NAME).collect())
        .try_map(|name| K::read(&name))
}

pub(super) fn serialize<K: KeywordEnum, S: Serializer>(
    kind: &Option<K>,
    to: S,
) -> Result<S::Ok, S::Error> {
    kind.map(K::NAME).serialize(to)
}

pub(super) fn deserialize<'d, K: KeywordEnum, D: Deserializer<'d>>(
    from: D,
) -> Result<Option<K>, D::Error> {
    K::read(&String::deserialize(from)?).map(Some).map_err(D::Error::custom)
}
