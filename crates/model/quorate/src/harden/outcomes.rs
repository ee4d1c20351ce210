//! The outcomes of an execution, by what happens to its data: each case is run once.

use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap};
use std::time::Instant;

use quorate_kernel::Process;
use quorate_semantics::{Code, Effect, Protection};

use super::execution::{Execution, Hit, Outcome};
use quorate_cli::failure::{Failure, exit};

/// Data and processes that are hit, by number, and what becomes of them: first the data, then each
/// process at each moment.
pub(crate) type Damage = BTreeMap<usize, Effect>;

/// The results of the runs that were made.
///
/// A result depends on what the protocol reads, and not on the code that protects it. So the
/// protocol runs with one code for all: a change of the data is then a change of the whole
/// codeword, and one flipped bit is a detected error.
pub(crate) struct Outcomes<'e> {
    pub(crate) execution: &'e dyn Execution,
    known: RefCell<HashMap<Damage, Outcome>>,
    /// The time after which nothing more is answered.
    pub(crate) deadline: Option<Instant>,
}

/// The code with which the protocol runs.
const CODE: Code = Code::Crc;

impl<'e> Outcomes<'e> {
    /// No run was made yet.
    pub(crate) fn new(execution: &'e dyn Execution) -> Self {
        Self { execution, known: RefCell::default(), deadline: None }
    }

    /// The number of a process that stops at a moment.
    pub(crate) fn number_of(&self, process: Process, moment: usize) -> usize {
        self.execution.data().len() + process.index() * self.execution.moments() + moment
    }

    /// The result of an execution with this damage.
    ///
    /// # Errors
    /// If the time is up, or the engine refuses the run.
    pub(crate) fn of(&self, mut damage: Damage) -> Result<Outcome, Failure> {
        if self.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            let text = "inconclusive: the time was up before all protections were compared: give \
                        more with --budget, or take fewer --samples";
            return Err(Failure { code: exit::INCONCLUSIVE, text: text.into() });
        }
        damage.retain(|_, effect| *effect != Effect::None);
        if let Some(outcome) = self.known.borrow().get(&damage) {
            return Ok(*outcome);
        }
        let hits: Vec<Hit> =
            damage.iter().map(|(number, effect)| self.hit(*number, effect)).collect();
        let outcome =
            crate::panics::contain(|| self.execution.outcome(Protection::all(CODE), &hits));
        // Damaged data can make code panic. Without damage, the caller refuses such a run.
        let outcome = outcome.unwrap_or(Ok(Outcome::Missing))?;
        self.known.borrow_mut().insert(damage, outcome);
        Ok(outcome)
    }

    fn hit(&self, number: usize, effect: &Effect) -> Hit {
        let data = self.execution.data();
        let Some(datum) = data.get(number) else {
            let (at, moments) = (number - data.len(), self.execution.moments());
            return Hit::LatchUp { process: Process((at / moments) as u16), moment: at % moments };
        };
        let bits = match effect {
            Effect::None => Vec::new(),
            Effect::Detected => vec![0],
            Effect::Unnoticed(wrong) => CODE.change(datum.width, wrong),
        };
        Hit::Flips { datum: number, bits }
    }
}
