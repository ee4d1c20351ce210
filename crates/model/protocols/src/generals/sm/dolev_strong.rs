//! Dolev-Strong authenticated broadcast: signed messages, with at most two orders relayed.
//!
//! Problem: the Byzantine generals with any f < n traitors, synchronous, signatures.
//! Source: Dolev, Strong 1983.
//!
//! Two orders with the commander's signature prove that it is a traitor, and a third adds nothing.
//! So a lieutenant accepts and relays at most two, and the number of messages stays polynomial
//! however many orders the commander signs.
//!
//! What differs: nothing else; the state machine is that of sm.

use alloc::vec::Vec;

use quorate_kernel::{Bound, Description, Faults, Rule};

use super::{MUTANTS as SM_MUTANTS, RULES as SM_RULES, SignedGenerals, claims};

/// The variant of SM(m) that keeps and relays at most two orders.
pub type DolevStrong = SignedGenerals<true>;

pub(crate) fn describe() -> Description {
    Description {
        title: "signed messages, at most two orders passed on",
        source: "Dolev, Strong 1983",
        notes: "It takes the same rounds as sm and, without failures, sends the same messages. If \
            the commander is a traitor, loyal processes send at most (n-1) + 2(n-1)(n-2) messages. \
            For two values it is identical to sm. A decision depends only on whether the \
            lieutenant saw exactly one order, so dropping the third changes no decision.",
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
    let two = "If an order arrives in round k with k signatures, the commander's first, then \
        accept it, unless two orders are accepted already.";
    let text = |rule: &Rule| if rule.id == "2" { two } else { rule.text };
    SM_RULES.iter().map(|rule| Rule { id: rule.id, text: text(rule) }).collect()
}
