//! Lists the mutants (deliberately faulty variants) of a protocol: the declared ones, and for tests
//! the generated ones.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec;
use alloc::vec::Vec;

use crate::mutation::{Mutant, Mutation};
use crate::protocol_description::Description;

/// The description of a mutant: a protocol with one deliberate error.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MutantInfo {
    /// The mutant's name on the command line.
    pub id: String,
    /// The ids of the protocol rules that the mutant (a deliberately faulty variant) breaks.
    pub breaks: Vec<&'static str>,
    /// A one-sentence description of the bug that the mutant injects into the protocol.
    pub text: String,
    /// The publication that contains or reports the mutant's bug; empty if there is none.
    pub source: &'static str,
    /// The switch that makes the simulator or model checker run the protocol with this mutant's
    /// injected bug.
    pub mutation: Mutation,
}

/// Returns the mutants that a protocol declares.
pub(crate) fn written_mutants(description: &Description) -> Vec<MutantInfo> {
    let mut all = Vec::new();
    for Mutant { id, breaks, text, source, mutation } in description.mutants.iter().copied() {
        let (id, breaks, text) = (id.to_string(), breaks.to_vec(), text.to_string());
        push_with_free_name(&mut all, MutantInfo { id, breaks, text, source, mutation });
    }
    all
}

/// Adds to `all` one mutant for each rule, which drops every step that cites the rule. A variant of
/// another protocol gets none, and neither does a rule whose written mutant has that name.
pub(crate) fn omissions(description: &Description, all: &mut Vec<MutantInfo>) {
    if description.variant_of.is_some() {
        return;
    }

    for (rule, index) in description.rules.iter().zip(0..=u8::MAX) {
        let id = format!("without-{}", slug(rule.id));
        if description.mutants.iter().any(|written| written.id == id && written.breaks == [rule.id])
        {
            continue;
        }
        let text = format!("drops every step that executes rule {}", rule.id);
        let (breaks, mutation) = (vec![rule.id], Mutation::OmitRule(index));
        push_with_free_name(all, MutantInfo { id, breaks, text, source: "", mutation });
    }
}

/// Subprotocols may use the same mutant names or rule ids, so a duplicate gets a numeric suffix.
fn push_with_free_name(all: &mut Vec<MutantInfo>, mutant: MutantInfo) {
    let numbered = (2..).map(|count| format!("{}-{count}", mutant.id));
    let mut names = core::iter::once(mutant.id.clone()).chain(numbered);
    let id = names.find(|name| all.iter().all(|other| other.id != *name)).unwrap_or_default();
    all.push(MutantInfo { id, ..mutant });
}

/// Converts a rule id to lower-case words joined by hyphens, for use on the command line.
fn slug(id: &str) -> String {
    let mut text_id = String::new();
    for c in id.chars() {
        if c.is_ascii_alphanumeric() {
            text_id.push(c.to_ascii_lowercase());
        } else if !text_id.is_empty() && !text_id.ends_with('-') {
            text_id.push('-');
        }
    }
    text_id.trim_end_matches('-').to_string()
}
