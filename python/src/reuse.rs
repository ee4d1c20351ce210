//! Lets one call of a handler serve all calls that agree with it in what it has read.
//!
//! An acceptor of Paxos that gets `prepare` reads only `promised` and `accepted`. Its step is the
//! same whatever its proposer has collected, and for the ballots 1 and 2 as for 3 and 7. So the
//! step is stored as a *template*: under the attributes that it has read, with each ballot replaced
//! by its rank, and with only the attributes that it has written.
//!
//! This is sound for two reasons:
//!
//! - A handler is deterministic. If it gets the same answer to each read, it takes the same path,
//!   and so it reads nothing else and writes the same.
//! - A handler can only copy and compare ballots (`_api/ballots.py`), so their order is all that it
//!   sees. A step that asks for a new ballot is stored under the exact ones.
//!
//! A *variable* is a bit of a footprint. Each attribute has its own, except that the last stands
//! for all attributes that the code does not name.

use quorate::kernel::{Footprint, Process, Renaming, engine};
use rustc_hash::FxHashMap;

use crate::call::{Call, Handler, Outcome, Reads, TableUse, is_new_ballot};
use crate::declaration::Declaration;
use crate::instants::Answer;
use crate::tree::Tree;

/// The size of all templates at which they are forgotten, in nodes of their trees.
const SIZE_MAX: u64 = 1_500_000;

/// What a template takes besides its trees, in the same unit.
const TEMPLATE_SIZE: u64 = 10;

/// The variable of all attributes that have none of their own.
const OTHER_VARIABLES: u64 = 1 << (Footprint::VARIABLES - 1);

/// What a step depends on besides its event.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Dependence {
    variables: u64,
    reads_me: bool,
    /// Whether it depends on the numbers of ballots, and not only on their order.
    has_exact_ballots: bool,
}

/// A call without all that a step does not depend on.
#[derive(PartialEq, Eq, Hash)]
struct Key {
    dependence: Dependence,
    handler: Handler,
    me: Option<Process>,
    choices: Vec<u64>,
    answers: Vec<Answer>,
    /// The arguments, followed by the name and the value of each attribute that was read.
    data: Vec<Tree>,
}

/// The outcome of a step, in which `attributes` has only those that are `written`.
struct Template {
    outcome: Outcome,
    written: u64,
}

/// The templates of one class in one group.
#[derive(Default)]
pub(crate) struct Templates {
    /// The dependences that have occurred for each kind of event.
    dependences: FxHashMap<(Handler, Tree), Vec<Dependence>>,
    by_key: FxHashMap<Key, Template>,
    /// The size of those templates, as `SIZE_MAX` counts it.
    size: u64,
}

/// The ballots of a call in increasing order, by their keys. It is empty if they stay exact.
struct Ballots(Vec<u64>);

impl Ballots {
    /// Returns the key of the ballot that stands for a rank. The key 0 is the least ballot, which a
    /// handler can tell from all others, so it has no rank.
    fn key_of_rank(rank: usize) -> u64 {
        (rank as u64 + 1) << 16
    }

    fn to_ranks(&self) -> Renaming {
        let pairs = self.0.iter().enumerate().map(|(rank, key)| (*key, Self::key_of_rank(rank)));
        engine::renumbering(pairs.collect())
    }

    fn to_keys(&self) -> Renaming {
        let pairs = self.0.iter().enumerate().map(|(rank, key)| (Self::key_of_rank(rank), *key));
        engine::renumbering(pairs.collect())
    }
}

fn ballots_in<'t>(trees: impl IntoIterator<Item = &'t Tree>) -> Vec<u64> {
    engine::ballots_in(|by| trees.into_iter().for_each(|tree| drop(tree.renamed(by))))
}

fn renamed_keys(tables: &TableUse, by: &Renaming) -> TableUse {
    TableUse { keys: tables.keys.renamed(by), ..*tables }
}

/// Returns the kind of a call's event, such as the word "prepare" or the class of its message. It
/// only narrows down which dependences are tried, so any function of the call would be sound.
fn kind_of_event(call: &Call) -> (Handler, Tree) {
    let event = call.arguments.last().unwrap_or(&Tree::None);
    let kind = match event.children().first().unwrap_or(event) {
        name @ (Tree::Text(_) | Tree::Class(_)) => name.clone(),
        _ => Tree::None,
    };
    (call.handler, kind)
}

/// Returns the key of a call for the steps with a `dependence`, and the ballots that it has ranked.
/// `before` has the attributes of the call, each with its variable.
fn key_of(call: &Call, before: &[(u64, &[Tree; 2])], dependence: Dependence) -> (Key, Ballots) {
    let mut data = call.arguments.clone();
    for (variable, entry) in before {
        if dependence.variables & variable != 0 {
            data.extend_from_slice(*entry);
        }
    }

    let mut ballots = Ballots(Vec::new());
    if !dependence.has_exact_ballots && data.iter().any(|tree| tree.summary().ballot != 0) {
        ballots = Ballots(ballots_in(&data));
        let to_ranks = ballots.to_ranks();
        data.iter_mut().for_each(|tree| *tree = tree.renamed(&to_ranks));
    }

    let me = dependence.reads_me.then_some(call.me);
    let (choices, answers) = (call.choices.clone(), call.answers.clone());
    (Key { dependence, handler: call.handler, me, choices, answers, data }, ballots)
}

/// Returns the attributes before a call, each with its variable.
fn variables_of<'c>(declaration: &Declaration, call: &'c Call) -> Vec<(u64, &'c [Tree; 2])> {
    let entries = call.state.iter().flat_map(Tree::entries);
    entries.map(|entry| (declaration.variable(&entry[0]), entry)).collect()
}

impl Templates {
    /// Returns the outcome of a call, if an earlier step has read nothing in which it differs.
    pub(crate) fn find(&self, declaration: &Declaration, call: &Call) -> Option<Outcome> {
        let dependences = self.dependences.get(&kind_of_event(call))?;
        let before = variables_of(declaration, call);

        for dependence in dependences {
            let (key, ballots) = key_of(call, &before, *dependence);
            let Some(template) = self.by_key.get(&key) else { continue };

            let to_keys = ballots.to_keys();
            let written = template.outcome.attributes.renamed(&to_keys);
            let kept = before.iter().filter(|(variable, _)| template.written & variable == 0);
            let entries = kept.map(|(_, entry)| *entry).chain(written.entries());
            return Some(Outcome {
                attributes: Tree::dict(entries.cloned()),
                effects: template.outcome.effects.renamed(&to_keys),
                tables: renamed_keys(&template.outcome.tables, &to_keys),
                ..template.outcome.clone()
            });
        }
        None
    }

    /// Stores the outcome that Python has given for a call.
    pub(crate) fn insert(&mut self, declaration: &Declaration, call: &Call, outcome: &Outcome) {
        // The text of an exception may show anything, even the number of a ballot. A handler that
        // is suspended has not reported what it has read.
        if outcome.exception.is_some() || outcome.is_suspended(call) {
            return;
        }
        if self.size >= SIZE_MAX {
            *self = Self::default();
        }

        let before = variables_of(declaration, call);
        let (variables, written) = read_and_written(declaration, call, &before, outcome);
        let entries = outcome.attributes.entries().iter();
        let entries = entries.filter(|[name, _]| declaration.variable(name) & written != 0);
        let attributes = Tree::dict(entries.cloned());

        let has_exact_ballots = outcome.draws.iter().any(is_new_ballot);
        let reads_me = outcome.reads.has(Reads::ME);
        let dependence = Dependence { variables, reads_me, has_exact_ballots };
        let (key, ballots) = key_of(call, &before, dependence);

        // A ballot that the step has neither read nor drawn has no rank. It comes from outside the
        // state, so this step serves no other call.
        let is_ranked = |key: &u64| ballots.0.contains(key);
        let results = [&attributes, &outcome.effects, &outcome.tables.keys];
        if !has_exact_ballots && !ballots_in(results).iter().all(is_ranked) {
            return;
        }

        let to_ranks = ballots.to_ranks();
        let outcome = Outcome {
            attributes: attributes.renamed(&to_ranks),
            effects: outcome.effects.renamed(&to_ranks),
            tables: renamed_keys(&outcome.tables, &to_ranks),
            ..outcome.clone()
        };
        let dependences = self.dependences.entry(kind_of_event(call)).or_default();
        if !dependences.contains(&dependence) {
            dependences.push(dependence);
        }
        let trees = key.data.iter().chain([&outcome.attributes, &outcome.effects]);
        self.size += TEMPLATE_SIZE + trees.map(|tree| tree.summary().size).sum::<u64>();
        self.by_key.insert(key, Template { outcome, written });
    }
}

/// Returns the variables on which a step depends, and those that it has written.
fn read_and_written(
    declaration: &Declaration,
    call: &Call,
    before: &[(u64, &[Tree; 2])],
    outcome: &Outcome,
) -> (u64, u64) {
    let (mut read, assigned) = outcome.footprint;

    // A container can change without an assignment. The new one then depends on the old one.
    let mut changed = 0;
    for (variable, [name, value]) in before {
        if outcome.attributes.attribute(name.text()) != Some(value) {
            changed |= variable;
        }
    }
    for [name, _] in outcome.attributes.entries() {
        if !before.iter().any(|(_, [known, _])| known == name) {
            changed |= declaration.variable(name);
        }
    }
    read |= changed & !assigned;
    let written = assigned | changed;

    // The template replaces all attributes of this variable, also those that the step has kept.
    read |= written & OTHER_VARIABLES;
    // An action that changes nothing covers no code, so its points depend on the old values.
    if call.handler == Handler::Action {
        read |= written;
    }
    (read, written)
}
