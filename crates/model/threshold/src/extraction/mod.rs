//! Reads an automaton off the handlers, by running them on symbols down every path.

pub(crate) mod events;
pub(crate) mod quorums;
mod rounds;

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cell::Cell;

use quorate_kernel::{Mutation, RuleId, Setup, Value};

use crate::automaton::{Automaton, Body, Linear, Tree, Unknown};
use crate::config::Config;
use crate::count::Oracle;
use crate::scope::{Host, Scope};

/// The largest number of states of an automaton.
const STATES_MAX: usize = 1_000;

/// The largest number of paths through all handlers of an automaton.
const PATHS_MAX: u32 = 200_000;

/// The largest number of messages of an automaton, or of one of its rounds.
const MESSAGES_MAX: usize = 32;

/// A protocol whose handlers can be run on symbols.
pub trait Extract {
    /// The names of the thresholds that `--set` can replace.
    const THRESHOLDS: &'static [&'static str];

    /// Returns the automaton that describes the protocol for every n and f.
    ///
    /// # Errors
    /// A sentence that says why the protocol has none, or which setting is invalid.
    ///
    /// # Panics
    /// If a handler panics on some path, even one that no run takes, or loops over a count.
    fn automaton(extraction: &Extraction<'_>) -> Result<Automaton, String>;
}

/// A function like [`Extract::automaton`].
type ExtractFn = dyn Fn(&Extraction<'_>) -> Result<Automaton, String> + Send + Sync;

/// A protocol's implementation of [`Extract`], as a value.
#[derive(Clone)]
pub struct SymbolicCode {
    /// See [`Extract::automaton`].
    pub automaton: Arc<ExtractFn>,
    /// See [`Extract::THRESHOLDS`].
    pub thresholds: &'static [&'static str],
}

impl SymbolicCode {
    /// Returns the code of the protocol `P`.
    pub fn of<P: Extract + 'static>() -> Self {
        Self { automaton: Arc::new(P::automaton), thresholds: P::THRESHOLDS }
    }
}

/// The variant of a protocol whose automaton is wanted.
#[derive(Clone, Copy, Debug)]
pub struct Extraction<'a> {
    /// The values and parameters. The group has no effect on the automaton.
    pub setup: &'a Setup,
    /// The deliberate bug, if any.
    pub mutation: Mutation,
    /// The names of the values.
    pub values: &'a [String],
    /// True if faulty processes may send any message.
    pub has_traitors: bool,
    /// True if processes may restart from stable storage.
    pub has_restarts: bool,
}

impl Extraction<'_> {
    fn name(&self, value: Value) -> String {
        self.values.get(usize::from(value.0)).cloned().unwrap_or_else(|| format!("{value}"))
    }
}

/// The engine of symbolic runs.
#[derive(Default)]
struct Extractor {
    oracle: Oracle,
    mutation: Mutation,
    /// True if the current run has cited the rule that the mutant omits, so that it has no effect.
    is_undone: Cell<bool>,
    paths: Cell<u32>,
}

impl Host for Extractor {
    fn cite(&self, rule: RuleId) {
        self.is_undone.set(self.is_undone.get() || self.mutation == Mutation::OmitRule(rule.0));
    }

    fn has_mutation(&self, mutation: Mutation) -> bool {
        self.mutation != Mutation::None && self.mutation == mutation
    }

    fn coin(&self, _: Option<u64>) -> bool {
        self.oracle.coin()
    }
}

impl Extractor {
    fn new(mutation: Mutation) -> Self {
        Self { mutation, ..Self::default() }
    }

    fn scope<'a>(&'a self, config: &'a Config) -> Scope<'a> {
        let (n, f) = (self.oracle.unknown(Unknown::N), self.oracle.unknown(Unknown::F));
        Scope { n, f, domain: config.domain, config, host: self, first_rule: 0 }
    }

    /// Runs a handler once for each sequence of answers to its questions.
    fn tree<L: PartialEq>(
        &self,
        mut handler: impl FnMut() -> Result<L, String>,
    ) -> Result<Tree<L>, String> {
        self.subtree(&mut Vec::new(), &mut Vec::new(), &mut handler)
    }

    fn subtree<L: PartialEq>(
        &self,
        answers: &mut Vec<bool>,
        questions: &mut Vec<Option<Linear>>,
        handler: &mut dyn FnMut() -> Result<L, String>,
    ) -> Result<Tree<L>, String> {
        self.paths.set(self.paths.get() + 1);
        if self.paths.get() > PATHS_MAX {
            return Err(format!("its handlers have over {PATHS_MAX} paths: take fewer values"));
        }
        self.is_undone.set(false);
        let (leaf, asked) = self.oracle.run(answers, &mut *handler);
        let Some(rest) = asked.strip_prefix(&questions[..]) else {
            return Err("a handler is not a function of its state and its arguments".into());
        };
        let Some(question) = rest.first() else { return leaf.map(Tree::Leaf) };
        questions.push(question.clone());
        let mut branch = |answer| {
            answers.push(answer);
            let tree = self.subtree(answers, questions, handler);
            answers.pop();
            tree
        };
        let [yes, no] = [branch(true)?, branch(false)?];
        Ok(match questions.pop().flatten() {
            _ if yes == no => yes,
            Some(test) => Tree::Test(test, [yes, no].into()),
            None => Tree::Coin([yes, no].into()),
        })
    }

    /// Runs the function `name`, whose result must not depend on a comparison of counts.
    fn constant<L: PartialEq>(
        &self,
        name: &str,
        function: impl FnMut() -> Result<L, String>,
    ) -> Result<L, String> {
        match self.tree(function)? {
            Tree::Leaf(result) => Ok(result),
            _ => Err(format!("the result of `{name}` depends on a comparison of counts")),
        }
    }

    fn finish(self, problem: &str, extraction: &Extraction<'_>, body: Body) -> Automaton {
        let values = extraction.setup.domain.values().map(|it| extraction.name(it)).collect();
        Automaton { problem: problem.into(), values, quotients: self.oracle.quotients(), body }
    }
}

/// The states of an automaton, numbered in the order of their discovery.
struct Interner<S> {
    all: Vec<S>,
    numbers: BTreeMap<S, usize>,
}

impl<S: Clone + Ord> Interner<S> {
    fn new() -> Self {
        Self { all: Vec::new(), numbers: BTreeMap::new() }
    }

    fn number(&mut self, state: S) -> Result<usize, String> {
        if self.all.len() > STATES_MAX {
            return Err(format!(
                "a process has over {STATES_MAX} states: take fewer values, and keep no counter \
                 in the state"
            ));
        }
        Ok(*self.numbers.entry(state).or_insert_with_key(|state| {
            self.all.push(state.clone());
            self.all.len() - 1
        }))
    }
}

/// Returns the distinct messages of a list.
fn distinct<M: Ord>(messages: impl Iterator<Item = M>) -> Result<Vec<M>, String> {
    let mut all: Vec<M> = messages.take(MESSAGES_MAX + 1).collect();
    if all.len() > MESSAGES_MAX {
        return Err(format!("it has over {MESSAGES_MAX} different messages: take fewer values"));
    }
    all.sort();
    all.dedup();
    Ok(all)
}

/// Returns the number of a message that a correct process sends.
fn number_of<M: Eq + core::fmt::Debug>(message: &M, messages: &[M]) -> Result<usize, String> {
    let number = messages.iter().position(|known| known == message);
    number.ok_or_else(|| format!("it can send {message:?}, which `messages` does not list"))
}
