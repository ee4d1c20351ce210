//! The kinds of faults, timing and links, as words in options and files.

use clap::builder::TypedValueParser;
use quorate_cli::failure::hint;
use quorate_kernel::{Faults, Links, Timing};
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::input::known::Known;

/// An enum whose variants have words.
pub(crate) trait Kind: Copy + Send + Sync + 'static {
    /// What a variant is, for an error.
    const NOUN: &str;
    const ALL: &[Self];
    const WORD: fn(Self) -> &'static str;

    /// The variant with this word. The error names all words, and the nearest.
    fn read(given: &str) -> Result<Self, String> {
        Self::ALL.iter().copied().find(|one| Self::WORD(*one) == given).ok_or_else(|| {
            let known: Vec<&str> = Self::ALL.iter().copied().map(Self::WORD).collect();
            let near = hint(given, known.iter().copied());
            format!("there is no {} {given:?}; there are {}{near}", Self::NOUN, known.join(", "))
        })
    }
}

macro_rules! kinds {
    ($($kind:ty: $noun:literal),*) => {
        $(
            impl Kind for $kind {
                const NOUN: &str = $noun;
                const ALL: &[Self] = &<$kind>::ALL;
                const WORD: fn(Self) -> &'static str = <$kind>::word;
            }
        )*
    };
}

kinds!(Faults: "kind of fault", Timing: "timing", Links: "kind of links");

pub(super) fn parser<K: Kind>() -> impl TypedValueParser<Value = K> {
    Known(|| K::ALL.iter().copied().map(K::WORD).collect()).try_map(|word| K::read(&word))
}

pub(super) fn serialize<K: Kind, S: Serializer>(
    kind: &Option<K>,
    to: S,
) -> Result<S::Ok, S::Error> {
    kind.map(K::WORD).serialize(to)
}

pub(super) fn deserialize<'d, K: Kind, D: Deserializer<'d>>(
    from: D,
) -> Result<Option<K>, D::Error> {
    K::read(&String::deserialize(from)?).map(Some).map_err(D::Error::custom)
}
