//! Mutation testing for protocols: deliberate bugs that a checker must be able to detect.
//!
//! A protocol declares its mutants with [`mutants!`](crate::mutants), next to its rules, and calls
//! `has_mutation` on the line that a mutant changes. Nothing is compiled twice: the engine selects
//! the active mutation at run time through the [`Annotations`](crate::Annotations).

use crate::{Bits, Data, Domain, Renamed};

/// The deliberate bug that is active in a run, if any.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Mutation {
    /// No mutation: the correct protocol.
    #[default]
    None,
    /// Drops every step that cites the rule with this index. Only the tests of the engines use it,
    /// because it is not the protocol without that rule: a dropped refusal still refuses.
    ///
    /// Steps are atomic, so the whole step is undone, whichever other rules it fired: the state is
    /// unchanged, nothing is persisted, no effects are released and no rule is cited. A booting
    /// process has no earlier state to restore, so it only loses its effects. In synchronous
    /// rounds, a `start` that cites the rule is rerun without an input, and a `send` that cites it
    /// sends nothing in that round.
    #[doc(hidden)]
    OmitRule(u8),
    /// A protocol-specific mutation, identified by the key that [`mutants!`](crate::mutants)
    /// generated.
    Custom(&'static str),
}

/// A field of a process's state that only a mutant changes.
///
/// The correct protocol has no such field, so `#[derive(Data)]` does not show it, and it has no
/// bits that could flip.
#[derive(Clone, Default, Data)]
#[data(except(Bits, Message))]
pub struct MutantState<T>(pub T);

impl<T: Renamed> Bits for MutantState<T> {
    fn bits(&self, _: Domain) -> u32 {
        0
    }

    fn flip(&mut self, _: u32, _: Domain) {}
}

/// The description of a mutant: a variant of a protocol with a deliberate bug.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Mutant {
    /// The mutant's name on the command line, in lower case with hyphens.
    pub id: &'static str,
    /// The ids of the protocol rules that the mutant breaks.
    pub breaks: &'static [&'static str],
    /// What the mutant does instead of following the protocol rules that it breaks, in one
    /// sentence.
    pub text: &'static str,
    /// The publication that contains this bug, possibly as the protocol itself; empty if there is
    /// none.
    pub source: &'static str,
    /// The mutation that an engine activates to run this mutant.
    pub mutation: Mutation,
}

/// Declares the mutants of a protocol: one `Mutation` constant for each, and the list `MUTANTS`.
///
/// It must follow `rules!`, whose constants it refers to.
///
/// ```
/// quorate_kernel::rules! {
///     FLOOD = "1": "send every value that has not been sent yet to all";
///     DECIDE = "2": "after the last round, decide the smallest value seen";
/// }
/// quorate_kernel::mutants! {
///     LARGEST = "largest" breaks DECIDE: "decides the largest value in some processes", "";
/// }
/// assert_eq!(MUTANTS[0].breaks, ["2"]);
/// assert_eq!(MUTANTS[0].mutation, LARGEST);
/// # let _ = FLOOD;
/// ```
#[macro_export]
macro_rules! mutants {
    ($($name:ident = $id:literal breaks $($rule:ident),+ : $text:literal, $source:literal;)*) => {
        $(
            #[doc = $text]
            const $name: $crate::Mutation =
                $crate::Mutation::Custom(concat!(module_path!(), " ", $id));
        )*
        /// The mutants of this protocol: variants with a deliberate bug.
        pub const MUTANTS: &[$crate::Mutant] = &[$($crate::Mutant {
            id: $id,
            breaks: &[$(RULES[$rule.0 as usize].id),+],
            text: $text,
            source: $source,
            mutation: $name,
        }),*];
    };
}
