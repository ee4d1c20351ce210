//! Lists the mutants (deliberately faulty variants) of a protocol: the declared ones, and for each
//! protocol rule one that omits it.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec;
use alloc::vec::Vec;

use quorate_kernel::{Description, Mutant, Mutation};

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

/// Returns a protocol's declared mutants, followed by one for each rule that omits it. A variant of
/// another protocol gets only its declared mutants.
///
/// A generated mutant undoes every step that executes its rule. Where such a step also does other
/// work, the protocol can declare a mutant of the same name that leaves out the rule alone.
pub(crate) fn all_mutants(description: &Description) -> Vec<MutantInfo> {
    let rules = if description.variant_of.is_some() { &[] } else { &description.rules[..] };
    let mut all: Vec<MutantInfo> = Vec::new();
    // Subprotocols may use the same mutant names or rule ids, so duplicates get a numeric suffix.
    let mut add = |id: String, mutant: MutantInfo| {
        let numbered = (2..).map(|count| format!("{id}-{count}"));
        let mut names = core::iter::once(id.clone()).chain(numbered);
        let free = names.find(|name| all.iter().all(|mutant| mutant.id != *name));
        all.push(MutantInfo { id: free.unwrap_or_default(), ..mutant });
    };
    for Mutant { id, breaks, text, source, mutation } in description.mutants.iter().copied() {
        let (breaks, text) = (breaks.to_vec(), text.to_string());
        add(id.to_string(), MutantInfo { id: String::new(), breaks, text, source, mutation });
    }
    for (rule, index) in rules.iter().zip(0..=u8::MAX) {
        let id = format!("without-{}", slug(rule.id));
        if description.mutants.iter().any(|own| own.id == id && own.breaks == [rule.id]) {
            continue;
        }
        let text = format!("leaves rule {} out: {}", rule.id, rule.text);
        let (breaks, mutation) = (vec![rule.id], Mutation::OmitRule(index));
        let mutant = MutantInfo { id: String::new(), breaks, text, source: "", mutation };
        add(id, mutant);
    }
    all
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
