//! The types of a question's fields, and how each is read and written.
//!
//! A field is read from the text that a user has typed, and written as JSON. Reading what was
//! written gives the same value again, which is what makes a `reproduce:` line work.
//!
//! The *arity* of a field says how many values its key takes. A *sweep* is a batch of random runs.
//! A *guided* search steers random runs by coverage, and proves nothing.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use quorate_kernel::{Clocks, Faults, Links, Process, Timing};
use quorate_simulator::semantics::BitFlipProtection;
use quorate_trace::text::{read_bytes, read_time, split_outside};
use serde_json::{Value as Json, json};

use crate::keyword::{Keyword, read_number};
use crate::script::{Strategy, read_id};

/// How many values a key takes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Arity {
    /// The key is true or false.
    Flag,
    /// The key has one value.
    One,
    /// The key has one list, which an option writes with commas.
    List,
    /// The key can be given any number of times.
    Many,
}

/// A field of a question.
pub(super) trait Field {
    const ARITY: Arity = Arity::One;

    /// Reads one value, which replaces the old one unless the arity is `Many`.
    fn read(&mut self, text: &str) -> Result<(), String>;

    /// Returns the value, if one is set.
    fn write(&self) -> Option<Json>;

    /// Returns the words that the field takes, if it takes nothing else.
    fn choices() -> Vec<&'static str> {
        Vec::new()
    }
}

/// Implements `Field` for options of types, from a reader and a writer for each.
macro_rules! optional {
    ($($kind:ty: $read:expr, $write:expr;)*) => { $(
        impl Field for Option<$kind> {
            fn read(&mut self, text: &str) -> Result<(), String> {
                let read: fn(&str) -> Result<$kind, String> = $read;
                read(text).map(|value| *self = Some(value))
            }

            fn write(&self) -> Option<Json> {
                self.as_ref().map($write)
            }
        }
    )* };
}

optional! {
    u8: |text| read_number(text, u8::MAX), |number| json!(number);
    u16: |text| read_number(text, u16::MAX), |number| json!(number);
    // The numbers of TOML and JavaScript have fewer than 64 bits.
    u64: |text| read_number(text, u64::MAX),
        |number| if *number < 1 << 53 { json!(number) } else { json!(number.to_string()) };
    // The engines take the largest `u8` to mean "any", so it is no valid count.
    Max<u8>: |text| Max::read(text, u8::MAX - 1),
        |max| max.count().map_or(json!("any"), Json::from);
    Max<u16>: |text| Max::read(text, u16::MAX),
        |max| max.count().map_or(json!("any"), Json::from);
    String: |text| Ok(text.into()), |text| json!(text);
    PathBuf: |text| Ok(text.into()), |path| json!(path.to_string_lossy());
    Process: |text| read_id(text).map(Process), |process| json!(process.to_string());
    Duration: read_time, |time| json!(format!("{}s", time.as_secs_f64()));
    Bytes: |text| read_bytes(text).map(Bytes), |bytes| json!(bytes.0);
    Shard: str::parse, |shard| json!(format!("{}/{}", shard.number, shard.count));
    Clocks: str::parse, |clocks| json!(clocks.to_string());
    BitFlipProtection: str::parse, |protection| json!(protection.name());
}

/// Splits a text at the commas that are outside brackets.
fn read_list(text: &str) -> Vec<String> {
    split_outside(text, ",").into_iter().map(|item| item.trim().into()).collect()
}

impl Field for bool {
    const ARITY: Arity = Arity::Flag;

    fn read(&mut self, text: &str) -> Result<(), String> {
        *self = text.parse().map_err(|_| format!("{text:?} is neither true nor false"))?;
        Ok(())
    }

    fn write(&self) -> Option<Json> {
        self.then_some(Json::Bool(true))
    }
}

impl Field for Vec<String> {
    const ARITY: Arity = Arity::List;

    fn read(&mut self, text: &str) -> Result<(), String> {
        *self = read_list(text);
        Ok(())
    }

    fn write(&self) -> Option<Json> {
        (!self.is_empty()).then(|| json!(self))
    }
}

impl Field for Vec<PathBuf> {
    const ARITY: Arity = Arity::Many;

    fn read(&mut self, text: &str) -> Result<(), String> {
        self.push(text.into());
        Ok(())
    }

    fn write(&self) -> Option<Json> {
        (!self.is_empty()).then(|| self.iter().map(|path| path.to_string_lossy()).collect())
    }
}

impl Field for BTreeMap<String, String> {
    const ARITY: Arity = Arity::Many;

    fn read(&mut self, text: &str) -> Result<(), String> {
        let wrong = || format!("{text:?} sets nothing: write it as KEY=VALUE");
        let (key, value) = text.split_once('=').ok_or_else(wrong)?;
        self.insert(key.trim().into(), value.trim().into());
        Ok(())
    }

    fn write(&self) -> Option<Json> {
        (!self.is_empty()).then(|| json!(self))
    }
}

/// The values that processes can propose.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Values {
    /// There are this many values, from 2 to 1,000. They have the protocol's default names, usually
    /// 0, 1, ...
    Count(u64),
    /// The values have these names.
    Names(Vec<String>),
}

impl Field for Option<Values> {
    const ARITY: Arity = Arity::List;

    fn read(&mut self, text: &str) -> Result<(), String> {
        *self = Some(match text.trim().parse() {
            Ok(count) => Values::Count(count),
            Err(_) => Values::Names(read_list(text)),
        });
        Ok(())
    }

    fn write(&self) -> Option<Json> {
        self.as_ref().map(|values| match values {
            Values::Count(count) => json!(count),
            Values::Names(names) => json!(names),
        })
    }
}

/// How often something may happen in a run. A number converts into it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Max<T> {
    /// The event happens at most this many times.
    Count(T),
    /// The event happens any number of times, which is written `any`.
    Any,
}

impl<T> From<T> for Max<T> {
    fn from(count: T) -> Self {
        Self::Count(count)
    }
}

impl<T: FromStr + Display + Ord> Max<T> {
    /// Returns the limit, or `None` if there is none.
    pub fn count(self) -> Option<T> {
        if let Self::Count(count) = self { Some(count) } else { None }
    }

    fn read(text: &str, max: T) -> Result<Self, String> {
        match text.trim().parse() {
            Ok(count) if count <= max => Ok(Self::Count(count)),
            _ if text.trim() == "any" => Ok(Self::Any),
            _ => Err(format!("{text:?} is not a whole number from 0 to {max}, or any")),
        }
    }
}

/// An amount of memory.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Bytes(pub u64);

/// One of several equal parts of a sweep or of a guided search. It parses from `3/16`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Shard {
    pub(crate) number: u64,
    pub(crate) count: u64,
}

impl Shard {
    pub(crate) const WHOLE: Self = Self { number: 1, count: 1 };
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (number, count) = text.split_once('/').unwrap_or_default();
        match (number.trim().parse(), count.trim().parse()) {
            (Ok(number @ 1..), Ok(count @ ..=1_000_000)) if number <= count => {
                Ok(Self { number, count })
            }
            _ => Err(format!("{text:?} is not a shard: write 3/16 for the third of sixteen")),
        }
    }
}

impl<K: Keyword> Field for Option<K> {
    fn read(&mut self, text: &str) -> Result<(), String> {
        K::from_word(text).map(|value| *self = Some(value))
    }

    fn write(&self) -> Option<Json> {
        self.map(|value| value.word().into())
    }

    fn choices() -> Vec<&'static str> {
        K::WORDS.iter().map(|(_, word)| *word).collect()
    }
}

/// Implements [`Keyword`] for enums, from a noun and a word for each variant.
macro_rules! keywords {
    ($($kind:ty, $noun:literal: $($variant:ident $word:literal),+;)*) => { $(
        impl Keyword for $kind {
            const NOUN: &str = $noun;
            const WORDS: &[(Self, &str)] = &[$((Self::$variant, $word)),+];
        }
    )* };
}

keywords! {
    Faults, "kind of fault": None "none", Crash "crash", Omission "omission",
        GeneralOmission "general-omission", Byzantine "byzantine";
    Timing, "timing": Synchronous "synchronous", Partial "partial", Asynchronous "asynchronous";
    // The reader of a question adds what else "tcp" means.
    Links, "kind of links": Strong "strong", Reliable "reliable", Lossy "lossy", Lossy "tcp";
    Method, "method": Run "run", Sweep "sweep", Check "check";
    Expect, "expected verdict": Holds "holds", Violated "violated", Impossible "impossible";
    Adversary, "adversary": Messages "messages", Twins "twins";
    Fairness, "fairness": Weak "weak", Strong "strong";
    Strategy, "strategy": Worst "worst", Silent "silent", Random "random",
        Equivocate "equivocate", Flip "flip";
}

/// Which runs a question is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Method {
    /// The question is about the one run that its script and its seed give.
    Run,
    /// The question is about many random runs in virtual time.
    Sweep,
    /// The question is about every run within its bounds.
    #[default]
    Check,
}

/// The verdict that is expected.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Expect {
    /// No requirement is violated, and no proof needs a rule of the model that is not declared.
    Holds,
    /// A requirement is violated.
    Violated,
    /// An impossibility theorem applies.
    Impossible,
}

/// How a search models a Byzantine process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Adversary {
    /// A Byzantine process sends any message that the receiver can distinguish.
    Messages,
    /// A Byzantine process is two correct copies with one identity (Bano et al. 2021).
    Twins,
}

/// The fairness assumption for infinite runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fairness {
    /// A step that stays enabled is eventually taken.
    Weak,
    /// A step that is enabled infinitely often is eventually taken.
    Strong,
}
