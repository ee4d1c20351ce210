//! Counts the different values of each attribute, so that a search which is too large can say why.

use std::collections::BTreeMap;
use std::hash::BuildHasher;

use rustc_hash::{FxBuildHasher, FxHashSet};

use crate::tree::Tree;

/// The number of values of one source at which the counting stops.
const VALUES_MAX: usize = 100_000;

/// The attribute with the stack of each handler that waits, as in `_execution/compiled/tasks.py`.
const FRAMES: &str = "(frames)";

/// A part of a global state that can have many values.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    /// An attribute of the processes of a role, by the names of both.
    Attribute(Tree, Tree),
    /// The variables of a handler at one `await`: the name of its program, and its place in that.
    Wait(Tree, i64),
    Messages,
}

/// The counts as `_check/too_many_states.py` takes them: of attributes, of waits, and of messages.
pub(crate) type Counts = (Vec<(String, String, usize)>, Vec<(String, i64, usize)>, usize);

/// The hashes of the values that the steps of one group have produced.
#[derive(Default)]
pub(crate) struct Variety(BTreeMap<Source, FxHashSet<u64>>);

impl Variety {
    /// Records the attributes and the effects after a step of a process in this role.
    pub(crate) fn add(&mut self, role: &str, attributes: &Tree, effects: &Tree) {
        let role = Tree::Text(role.into());
        for [name, value] in attributes.entries() {
            if !name.is_reserved() {
                self.add_value(Source::Attribute(role.clone(), name.clone()), value);
            }
        }

        for [_, stack] in attributes.attribute(FRAMES).map_or(&[][..], Tree::entries) {
            let innermost = stack.children().last().map_or(&[][..], Tree::children);
            if let [program, Tree::Int(place), _] = innermost {
                self.add_value(Source::Wait(program.clone(), *place), stack);
            }
        }

        for effect in effects.children() {
            if let [kind, .., message] = effect.children()
                && matches!(kind.text(), "send" | "broadcast")
            {
                self.add_value(Source::Messages, message);
            }
        }
    }

    fn add_value(&mut self, source: Source, value: &Tree) {
        let hashes = self.0.entry(source).or_default();
        if hashes.len() < VALUES_MAX {
            hashes.insert(FxBuildHasher.hash_one(value));
        }
    }

    pub(crate) fn counts(&self) -> Counts {
        let (mut attributes, mut waits, mut messages) = Counts::default();
        for (source, hashes) in &self.0 {
            match source {
                Source::Attribute(role, name) => {
                    attributes.push((role.text().into(), name.text().into(), hashes.len()));
                }
                Source::Wait(program, place) => {
                    waits.push((program.text().into(), *place, hashes.len()));
                }
                Source::Messages => messages = hashes.len(),
            }
        }
        (attributes, waits, messages)
    }
}
