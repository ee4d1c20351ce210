//! Divides the variables of a process into parts, and gives each message a home.
//!
//! At first each variable is a part. Parts are merged as steps turn out to change them together.
//! The proof is sound for every division in which a step changes only its home.

use quorate_threshold::voting::machine::{Pattern, Variable, VariableKind};
use rustc_hash::FxHashMap;

use super::rules::{MAIN, NOWHERE};

#[derive(Clone, Debug)]
pub(super) struct Division {
    pub(super) variables: Vec<Variable>,
    /// The part of each variable.
    part_of: Vec<usize>,
    /// The homes of the messages that have one.
    homes: FxHashMap<Pattern, usize>,
    /// Whether all variables and messages belong to the main part.
    is_whole: bool,
}

impl Division {
    pub(super) fn new(is_whole: bool) -> Self {
        Self { variables: Vec::new(), part_of: Vec::new(), homes: FxHashMap::default(), is_whole }
    }

    /// Takes over the variables that the machine knows by now. Returns true if some are new.
    pub(super) fn extend(&mut self, variables: Vec<Variable>) -> bool {
        let known = self.variables.len();
        for variable in variables.into_iter().skip(known) {
            let is_in_main =
                self.is_whole || matches!(variable.kind, VariableKind::Timer | VariableKind::Role);
            self.part_of.push(if is_in_main { MAIN } else { self.part_count() });
            self.variables.push(variable);
        }
        self.variables.len() > known
    }

    fn part_count(&self) -> usize {
        self.part_of.iter().copied().fold(NOWHERE, usize::max) + 1
    }

    /// Returns the variables of each part.
    pub(super) fn parts(&self) -> Vec<Vec<usize>> {
        let mut parts = vec![Vec::new(); self.part_count()];
        for (variable, part) in self.part_of.iter().enumerate() {
            parts[*part].push(variable);
        }
        parts
    }

    pub(super) fn part_of(&self, variable: usize) -> usize {
        self.part_of[variable]
    }

    pub(super) fn home(&self, message: Pattern) -> usize {
        let default = if self.is_whole { MAIN } else { NOWHERE };
        self.homes.get(&message).copied().unwrap_or(default)
    }

    /// Makes `wanted` the home of a message that has none, or else merges the two parts.
    pub(super) fn widen(&mut self, home: usize, message: Option<Pattern>, wanted: usize) {
        assert_ne!(home, wanted, "a change of the division makes progress");
        if home == NOWHERE {
            self.homes.insert(message.expect("only a message can lack a home"), wanted);
            return;
        }

        // The lower index stays, so the main part keeps its own.
        let (kept, dropped) = (home.min(wanted), home.max(wanted));
        for part in self.part_of.iter_mut().chain(self.homes.values_mut()) {
            if *part == dropped {
                *part = kept;
            } else if *part > dropped {
                *part -= 1;
            }
        }
    }
}
