//! Memoises whether an execution decides correctly, for each pattern of radiation damage.

use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap};
use std::time::Instant;

use quorate_kernel::Process;
use quorate_simulator::semantics::{BitFlipProtection, CorruptionOutcome, ErrorControlCode};
use quorate_terminal::command_error::{CommandError, exit};

use super::radiation_exposure::{DecisionOutcome, Execution, Hit};
use crate::failure::Failure;

/// The effect of radiation on each affected target. Keys index the states, messages and records
/// first, and then each (process, moment) pair of a latch-up.
pub(crate) type Damage = BTreeMap<usize, CorruptionOutcome>;

/// A cache of whether an execution's decisions are correct, missing or wrong, keyed by the
/// radiation damage.
///
/// An outcome depends on the data that the protocol reads, not on the code that protects it. So
/// every run uses one code: an undetected change is injected as a change of the whole codeword, and
/// a detected error as one flipped bit.
pub(crate) struct OutcomeCache<'e> {
    pub(crate) execution: &'e dyn Execution,
    cache: RefCell<HashMap<Damage, DecisionOutcome>>,
    /// The wall-clock time after which lookups in the cache of execution outcomes fail as
    /// inconclusive.
    pub(crate) deadline: Option<Instant>,
}

/// The error-detecting code that protects the data in every run whose outcome is cached, whichever
/// code is being evaluated.
const CODE: ErrorControlCode = ErrorControlCode::Crc;

impl<'e> OutcomeCache<'e> {
    pub(crate) fn new(execution: &'e dyn Execution) -> Self {
        Self { execution, cache: RefCell::default(), deadline: None }
    }

    /// Returns the `Damage` key for a latch-up of `process` at `moment`.
    pub(crate) fn latch_up_index(&self, process: Process, moment: usize) -> usize {
        self.execution.data().len() + process.index() * self.execution.moments() + moment
    }

    /// Returns whether the decisions of an execution with this radiation damage are correct,
    /// missing or wrong, running it if it is not cached.
    ///
    /// # Errors
    /// If the deadline has passed, or the engine rejects the run.
    pub(crate) fn outcome(&self, mut damage: Damage) -> Result<DecisionOutcome, Failure> {
        if self.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            let text = "inconclusive: the time was up before all protections were compared: give \
                        more with --budget, or take fewer --samples";
            return Err(CommandError { code: exit::INCONCLUSIVE, text: text.into() }.into());
        }
        damage.retain(|_, effect| *effect != CorruptionOutcome::None);
        if let Some(outcome) = self.cache.borrow().get(&damage) {
            return Ok(*outcome);
        }
        let hits: Vec<Hit> =
            damage.iter().map(|(index, effect)| self.hit(*index, effect)).collect();
        let outcome =
            quorate::contain(|| self.execution.outcome(BitFlipProtection::all(CODE), &hits));
        // Corrupted data can make protocol code panic, which counts as a missing decision. The
        // caller rejects a protocol that fails without damage.
        let outcome = outcome.unwrap_or(Ok(DecisionOutcome::Missing))?;
        self.cache.borrow_mut().insert(damage, outcome);
        Ok(outcome)
    }

    fn hit(&self, index: usize, effect: &CorruptionOutcome) -> Hit {
        let data = self.execution.data();
        let Some(datum) = data.get(index) else {
            let (at, moments) = (index - data.len(), self.execution.moments());
            return Hit::LatchUp { process: Process((at / moments) as u16), moment: at % moments };
        };
        let bits = match effect {
            CorruptionOutcome::None => Vec::new(),
            CorruptionOutcome::Detected => vec![0],
            CorruptionOutcome::Unnoticed(wrong) => CODE.codeword_difference(datum.width, wrong),
        };
        Hit::Flips { datum: index, bits }
    }
}
