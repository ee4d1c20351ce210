//! The enums of a trace, each of which a file has as one keyword.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::{self, Display};

use quorate_kernel::{Faults, Links, RequirementClass, Timing};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::Outcome;

/// What may fail in a run. It displays as in a trace, such as `crash-recovery+flip`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FaultKinds {
    /// How a faulty process behaves.
    pub process: Faults,
    /// Whether the model is crash-recovery. It is false unless `process` is [`Faults::Crash`].
    pub recovery: bool,
    /// Whether bits may flip.
    pub flips: bool,
    /// Whether the links of synchronous rounds may lose messages.
    pub losses: bool,
    /// Whether a disk may lose writes that it acknowledged.
    pub lossy_disks: bool,
}

impl FaultKinds {
    /// The model in which nothing fails.
    pub const NONE: Self = Self {
        process: Faults::None,
        recovery: false,
        flips: false,
        losses: false,
        lossy_disks: false,
    };

    /// Returns what follows the name of the process faults, such as `+flip+forgetful`.
    pub fn suffixes(self) -> String {
        let flips = self.flips && self.process != Faults::None;
        let all = [(flips, "+flip"), (self.losses, "+loss"), (self.lossy_disks, "+forgetful")];
        all.into_iter().filter_map(|(is_set, suffix)| is_set.then_some(suffix)).collect()
    }
}

impl Display for FaultKinds {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = match self.process {
            Faults::None if self.flips => "flip",
            Faults::Crash if self.recovery => "crash-recovery",
            process => process.name(),
        };
        write!(out, "{name}{}", self.suffixes())
    }
}

/// The way in which one process fails in a run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Fault {
    /// The process is down at the end of the run.
    Crash,
    /// The process omits messages.
    Omission,
    /// The process is Byzantine.
    Traitor,
    /// One of the process's bits has flipped. The process does not count as faulty.
    Flip,
}

impl Fault {
    /// Returns the keyword of this fault.
    pub fn name(self) -> &'static str {
        match self {
            Self::Crash => "crash",
            Self::Omission => "omission",
            Self::Traitor => "traitor",
            Self::Flip => "flip",
        }
    }
}

impl Display for Fault {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.name())
    }
}

/// The reason why a process does not send a message that its protocol prescribes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum UnsentCause {
    /// The process crashes first.
    Crash,
    /// The process has a send omission.
    Omission,
    /// The process is Byzantine, and stays silent.
    Silence,
}

/// The reason why a message that was sent does not arrive.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LossCause {
    /// The link drops the message.
    Link,
    /// A partition has cut the link.
    Cut,
    /// The receiver is down.
    Down,
    /// The receiver detects flipped bits, and drops the message.
    Damage,
}

/// A type with finitely many values, each of which has a keyword. A field of such a type has
/// `#[serde(with = "keywords")]`.
pub(crate) trait Keyword: Sized {
    fn all() -> Vec<Self>;
    fn keyword(&self) -> String;
}

pub(crate) fn serialize<K: Keyword, S: Serializer>(value: &K, to: S) -> Result<S::Ok, S::Error> {
    to.serialize_str(&value.keyword())
}

pub(crate) fn deserialize<'de, K: Keyword, D: Deserializer<'de>>(from: D) -> Result<K, D::Error> {
    let word = String::deserialize(from)?;
    let known = K::all().into_iter().find(|value| value.keyword() == word);
    known.ok_or_else(|| D::Error::custom(format!("unknown keyword {word:?}")))
}

macro_rules! keywords {
    ($($enumeration:ty: $name:ident),*) => {
        $(
            impl Keyword for $enumeration {
                fn all() -> Vec<Self> {
                    Self::ALL.into()
                }

                fn keyword(&self) -> String {
                    self.$name().into()
                }
            }
        )*
    };
}

keywords!(Timing: name, Links: name, RequirementClass: name, Outcome: word);

impl Keyword for FaultKinds {
    fn all() -> Vec<Self> {
        let with = |process, options: u8| Self {
            process,
            recovery: options & 1 != 0 && process == Faults::Crash,
            flips: options & 2 != 0,
            losses: options & 4 != 0,
            lossy_disks: options & 8 != 0,
        };
        let all = Faults::ALL.into_iter();
        all.flat_map(|process| (0..16).map(move |options| with(process, options))).collect()
    }

    fn keyword(&self) -> String {
        format!("{self}")
    }
}

/// The keyword of `None` is empty.
impl<K: Keyword> Keyword for Option<K> {
    fn all() -> Vec<Self> {
        K::all().into_iter().map(Some).chain([None]).collect()
    }

    fn keyword(&self) -> String {
        self.as_ref().map(K::keyword).unwrap_or_default()
    }
}
