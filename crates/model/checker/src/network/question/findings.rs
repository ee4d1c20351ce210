//! What comes of a search.

use std::collections::BTreeMap;
use std::io::ErrorKind;

use super::cut_off::CutOff;
use super::run::Shown;
use super::symmetry::Symmetry;
use crate::question::Stop;

/// How much was searched.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Explored {
    /// Distinct states; of those that are the same but for names, where there are such, one.
    pub states: u64,
    /// Steps from one state to another or to itself, and the beginnings.
    pub transitions: u64,
    /// States in which nothing more must happen.
    pub ends: u64,
    /// The most steps from a beginning to a state by a shortest way, the beginning counted.
    pub depth: u32,
    /// The most states that waited at a time.
    pub frontier_max: u64,
    /// Bytes that the visited states took, with the way back to each.
    pub bytes: u64,
    /// Bytes of states that waited on disk, since memory was short.
    pub spilled: u64,
}

/// A requirement that some run breaks, and a shortest such run.
#[derive(Clone, Debug)]
pub struct Broken {
    /// Its place in the question's `requirements`.
    pub requirement: usize,
    /// True if it shows once nothing more must happen.
    pub over: bool,
    /// The run.
    pub run: Shown,
}

/// What came of a search.
#[derive(Clone, Debug, Default)]
pub struct Findings {
    /// The reason why it stopped early; `None` if every state within the bounds was visited.
    pub stopped: Option<Stop>,
    /// How much was searched.
    pub explored: Explored,
    /// The bounds that cut runs off.
    pub cut_off: CutOff,
    /// What is broken, in the order of the requirements.
    pub broken: Vec<Broken>,
    /// The rules that fired in some run: bit k stands for rule k.
    pub cited: u64,
    /// The faults that met a process, with the rule that had fired before.
    pub met: Met,
    /// The requirements that some run tested: bit k for the k-th. The others hold only because no
    /// run contained anything that they apply to.
    pub tested: u64,
    /// What became of it, if it was stopped and to be kept.
    pub kept: Option<Kept>,
    /// True if what was kept does not fit this program, so that nothing was searched.
    pub refused: bool,
    /// True if there may be runs without end that were not looked at: then what is owed may never
    /// come although every run that ends has it.
    pub endless: bool,
    /// True if lots or coins decide where steps lead.
    pub lots: bool,
    /// What was searched for runs without end, if anything was.
    pub forever: Option<Forever>,
    /// The requirements that ask for something that must come in the end: bit k for the k-th.
    pub owed: u64,
    /// Those of them of which an infinite run leaves open if a process is served: bit k for the
    /// k-th. The judge objects for ever, and names other processes only.
    pub unclear: u64,
    /// True if messages can be exchanged for ever after GST while a timer runs. The search fires no
    /// timer then, so it has not seen how such runs go on, and proves nothing.
    pub blocks_timers: bool,
    /// True if the ledger keeps times, of which a search knows the order only.
    pub keeps_times: bool,
    /// True if some traitor had something to say.
    pub has_lies: bool,
    /// Which names could be exchanged, so that of states that are the same but for these one was
    /// searched.
    pub symmetry: Symmetry,
    /// The probability that a state was left out, since another has the same print.
    pub omission: f64,
}

/// The size of the search for infinite runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Forever {
    /// The reason for an early stop; `None` if every fair circle was looked at.
    pub stopped: Option<Stop>,
    /// The bounds that cut runs off.
    pub cut_off: CutOff,
    /// True if all that is allowed was: otherwise nothing failed, and no message was lost.
    pub whole: bool,
    /// Distinct states, with every delivery a step of its own, and rounds counted from the lowest.
    pub states: u64,
    /// Steps between them.
    pub transitions: u64,
}

impl Forever {
    /// True if every fair run without end has been seen to.
    pub fn is_complete(&self) -> bool {
        self.stopped.is_none() && !self.cut_off.any() && self.whole
    }
}

impl Findings {
    /// The requirements that are not broken yet, as bits.
    pub(crate) fn wanted(&self) -> u64 {
        let broken = self.broken.iter().fold(0u64, |set, one| set | 1 << one.requirement);
        self.owed & !broken
    }
}

/// By fault, how many local states it met, by the rule that fired last on a way there; `u8::MAX`
/// where none had.
pub type Met = BTreeMap<String, BTreeMap<u8, u64>>;

/// The result of saving a search.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kept {
    /// It is in the file.
    Written,
    /// It could not be written.
    Failed(ErrorKind),
}
