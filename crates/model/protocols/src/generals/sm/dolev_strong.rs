//! Dolev-Strong: signed messages, with no more than two orders passed on.
//!
//! Problem: the Byzantine generals with any f < n traitors, synchronous, signatures.
//! Source: Dolev, Strong 1983.
//!
//! Two orders with the commander's signature prove it a traitor, and a third one proves no more.
//! So a lieutenant accepts and passes on two at most, and the number of messages stays
//! polynomial however many orders the commander signs.
//!
//! What differs: nothing else; the machine is that of sm.

use alloc::vec::Vec;

use quorate_kernel::{Bound, Description, Faults, Rule};

use super::{MUTANTS as SM_MUTANTS, RULES as SM_RULES, SignedGenerals, claims};

/// Keeps two orders at most.
pub type DolevStrong = SignedGenerals<true>;

pub(crate) fn describe() -> Description {
    Description {
        title: "signed messages, at most two orders passed on",
        source: "Dolev, Strong 1983",
        notes: "The same rounds and, without failures, the same messages as sm; with a traitor \
            as the commander at most (n-1) + 2(n-1)(n-2) by the loyal. For two values it is \
            sm. All that a lieutenant decides is whether it saw exactly one order, so \
            forgetting the third changes no decision.",
        faults: Faults::Byzantine,
        bound: Bound::ANY,
        rounds: "f+1",
        messages: "(n-1)^2 for f > 0",
        special: Some("commander"),
        one_input: true,
        mutants: SM_MUTANTS.to_vec(),
        rules: rules(),
        claims: claims(),
        ..Description::new("dolev-strong")
    }
}

fn rules() -> Vec<Rule> {
    let two = "in round k accept an order with k signatures, the commander's first; \
        V += order unless V has two";
    let text = |rule: &Rule| if rule.id == "2" { two } else { rule.text };
    SM_RULES.iter().map(|rule| Rule { id: rule.id, text: text(rule) }).collect()
}
