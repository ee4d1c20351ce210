//! Problem specifications: the types of inputs and outputs, and the requirements that a solution
//! must satisfy.

pub mod monotone;

use alloc::boxed::Box;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::any::Any;
use core::fmt::{self, Debug};

use self::monotone::{FactsOf, Monotone, Witnesses, each_output};
use crate::{Data, Group, Process, ProcessSet, Reflect, Renamed};

/// The specification of a distributed problem, such as consensus: its inputs, outputs and
/// requirements.
pub trait Problem: Data + Sized {
    /// The problem's name in the literature.
    const NAME: &'static str;
    /// An input to a process, such as a proposal.
    type Input: Data + Ord + Reflect + Renamed;
    /// An output of a process, such as a decision.
    type Output: Data + Ord + Reflect + Renamed;
    /// The summary of a run's inputs and outputs on which the requirements are checked.
    type Observations: Observations<Self>;

    /// Whether a requirement depends on message loss, in which case engines must track it.
    const COUNTS_LOSSES: bool = false;

    /// Whether the problem's requirements depend on recording crashes or restarts. If not, the
    /// model checker can abstract from the moment of a crash, which reduces the state space.
    const WATCHES_CRASHES: bool = true;

    /// Whether this is a catalogue problem, whose requirements obey three extra rules. A safety
    /// violation persists to the end of the run, so the simulator checks only there. Times are
    /// irrelevant in a search, which passes 0 for them. The observations accept any output, so the
    /// vacuity check can invent outputs. Leave it false for your own problem.
    const STANDARD: bool = false;

    /// Whether an output that comes before a message in its handler survives a crash together with
    /// that message. If not, a crash within a handler loses all its outputs.
    const ORDERS_OUTPUTS: bool = !Self::STANDARD;

    /// The names of the requirements that read [auxiliary](Self::is_auxiliary) outputs.
    const AUXILIARY_REQUIREMENTS: &'static [&'static str] = &[];

    /// Returns all known requirements of this problem, in reporting order.
    fn requirements() -> &'static [Requirement<Self>];

    /// Formats an output for display, using `name` to print values.
    fn show(output: &Self::Output, name: &dyn Fn(crate::Value) -> String) -> String {
        crate::humanise(output, name)
    }

    /// Returns true if the output comes before the messages of its step, as the invocation of an
    /// operation does. A crash within the step then keeps it once the records are stored.
    fn precedes_messages(output: &Self::Output) -> bool {
        let _ = output;
        false
    }

    /// Returns true if the requirements can tell a right output of this kind from a wrong one, as
    /// with the result of an operation. If no run has such an output, they are not tested.
    fn is_response(output: &Self::Output) -> bool {
        let _ = output;
        true
    }

    /// Returns true if the output only tells the monitors of a step inside the protocol, such as a
    /// vote (an auxiliary variable: Owicki, Gries 1976). No trace shows it, and no statistic counts
    /// it. A protocol makes it only if [`Setup::auxiliary_outputs`](crate::Setup) is true.
    fn is_auxiliary(output: &Self::Output) -> bool {
        let _ = output;
        false
    }

    /// Returns true if the output represents a panic in a handler. Only [`crate::any`] has such
    /// outputs.
    #[doc(hidden)]
    fn is_panic(output: &Self::Output) -> bool {
        let _ = output;
        false
    }
}

/// An externally visible event of one process: an input or an output.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Observation<'a, P: Problem> {
    /// The process received this input.
    Input(&'a P::Input),
    /// The process produced this output.
    Output(&'a P::Output),
}

/// A summary of the externally visible events of a run. It should keep only what the requirements
/// need.
pub trait Observations<P: Problem>: Data + Ord + Renamed {
    /// Returns the initial summary of inputs and outputs, for a run in which nothing has happened
    /// yet. A problem knows no roles, so `group` has every process that can make an output.
    fn open(group: Group) -> Self;

    /// Records an input or output of process `who` at time or round `at`.
    ///
    /// When a message-passing protocol is model-checked, `at` is a logical clock that only orders
    /// steps. Observations that store times enlarge the state space, and make it infinite if
    /// outputs never end.
    fn observe(&mut self, who: Process, at: u64, observation: Observation<'_, P>);

    /// Records that process `who` crashed.
    fn crashed(&mut self, who: Process, at: u64) {
        let _ = (who, at);
    }

    /// Records that process `who` restarted from stable storage.
    fn restarted(&mut self, who: Process, at: u64) {
        let _ = (who, at);
    }

    /// Records a [`Step`](crate::engine::Step) of a message-passing protocol, or the states after a
    /// round as a `Vec<Option<_>>`. Engines call it only when state properties are checked.
    #[doc(hidden)]
    fn stepped(&mut self, who: Process, step: &dyn Any) {
        let _ = (who, step);
    }

    /// Returns true if every process selected by `required` has met all its liveness obligations,
    /// present and future, so that the run may end. A problem without such a point returns false.
    fn complete(&self, required: &dyn Fn(Process) -> bool) -> bool {
        let _ = required;
        false
    }

    /// Returns the output of process `who` that the table in a report shows, and its time. For most
    /// problems it is the first output, but for some, such as leader election, it is the latest.
    fn decision(&self, who: Process) -> Option<(P::Output, u64)> {
        let _ = who;
        None
    }
}

/// The facts about a run that requirement checks need besides its inputs and outputs: faulty
/// processes, GST and end time.
#[derive(Clone, Debug)]
pub struct RunEnd {
    /// The number of all processes, with those in roles, and that of tolerated faults.
    pub group: Group,
    /// The processes that failed in any way. All others are correct.
    pub faulty: ProcessSet,
    /// The faulty processes that are Byzantine, and whose outputs are therefore unconstrained.
    pub byzantine: ProcessSet,
    /// Whether the run is complete, so that all liveness obligations are due.
    pub complete: bool,
    /// Whether no correct process can take any further step, not even an action that is not fair.
    pub terminal: bool,
    /// The round or time by which the protocol promises to terminate, given the actual number of
    /// failures; `u64::MAX` if it promises none.
    pub deadline: u64,
    /// The global stabilisation time, from which nothing failed and all timing bounds held: round
    /// 0, or a time in ticks.
    pub gst: u64,
    /// The end of the run: the last round, or a time in ticks.
    pub end_time: u64,
    /// Whether a message between two correct processes was lost. It is `None` unless the problem
    /// declares [`Problem::COUNTS_LOSSES`]. A search knows of a loss only once the run is complete.
    pub lost: Option<bool>,
}

impl RunEnd {
    /// True if a process was correct in the whole run.
    pub fn correct(&self, p: Process) -> bool {
        !self.faulty.contains(p)
    }
}

/// The class of a requirement: safety, validity, liveness or persistence. It determines the exit
/// code.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum RequirementClass {
    /// A safety property: nothing bad ever happens.
    Safety,
    /// A validity property: it relates the decisions to the proposals.
    Validity,
    /// A leads-to property, such as termination: every pending obligation is eventually met. The
    /// monitor reports a violation if an obligation is pending while [`RunEnd::complete`] is true,
    /// and names the waiting processes as witnesses. Other obligations may arise infinitely often.
    Liveness,
    /// A leads-to property whose monitor names every process that waits. Each other one is served.
    Response,
    /// Freedom from deadlock. The monitor reports a violation only if [`RunEnd::terminal`] is true.
    Deadlock,
    /// An "eventually always" property, such as a stable leader (Manna, Pnueli 1990): from some
    /// time on the monitor reports no violation. It may report one only if [`RunEnd::complete`] is
    /// true.
    Persistence,
}

impl RequirementClass {
    /// All classes of requirements.
    pub const ALL: [Self; 6] = [
        Self::Safety,
        Self::Validity,
        Self::Liveness,
        Self::Response,
        Self::Deadlock,
        Self::Persistence,
    ];

    /// Returns the name of the class in a trace.
    pub fn name(self) -> &'static str {
        match self {
            Self::Safety => "safety",
            Self::Validity => "validity",
            Self::Liveness => "liveness",
            Self::Response => "response",
            Self::Deadlock => "deadlock",
            Self::Persistence => "persistence",
        }
    }

    /// Returns true for the classes of requirement that only a complete or an infinite run can
    /// violate: liveness and persistence.
    pub fn is_liveness(self) -> bool {
        matches!(self, Self::Liveness | Self::Response | Self::Persistence)
    }

    /// Returns true for liveness and deadlock, which a run could violate by leaving out a request.
    pub fn is_progress(self) -> bool {
        self.is_liveness() || self == Self::Deadlock
    }
}

/// The function that decides whether a run violates a requirement.
#[derive(Clone)]
pub enum Monitor<P: Problem> {
    /// A requirement check given as a function pointer, which takes the run's recorded inputs and
    /// outputs and the facts at its end.
    Plain(fn(&P::Observations, &RunEnd) -> Result<(), Violation>),
    /// A requirement check given as a shared closure, which can capture parameters.
    Shared(Arc<MonitorFn<P>>),
    /// A requirement check, given as a closure, that obeys the rules of [`Problem::STANDARD`]: a
    /// safety violation persists, times do not matter in a search, and any output is accepted.
    #[doc(hidden)]
    Standard(Arc<MonitorFn<P>>),
    /// A function pointer for a [monotone](crate::monotone) requirement.
    Monotone(Witnesses, FactsOf<P>, fn(&P::Observations, &RunEnd) -> Result<(), Violation>),
    /// Any other monitor, with the same declaration.
    #[doc(hidden)]
    Declared(Monotone<P>, Box<Self>),
}

/// A closure that checks one requirement on a run's recorded inputs and outputs and the facts at
/// its end.
type MonitorFn<P> =
    dyn Fn(&<P as Problem>::Observations, &RunEnd) -> Result<(), Violation> + Send + Sync + 'static;

impl<P: Problem> Monitor<P> {
    /// Creates a monitor, the function that checks a requirement on a run, from a closure.
    pub fn shared(
        check: impl Fn(&P::Observations, &RunEnd) -> Result<(), Violation> + Send + Sync + 'static,
    ) -> Self {
        Self::Shared(Arc::new(check))
    }

    /// Checks the requirement on a run.
    ///
    /// # Errors
    /// The violation, with its witnesses.
    #[inline]
    pub fn check(&self, observations: &P::Observations, end: &RunEnd) -> Result<(), Violation> {
        match self {
            Self::Plain(judge) | Self::Monotone(.., judge) => judge(observations, end),
            Self::Declared(_, inner) => inner.check(observations, end),
            Self::Shared(judge) | Self::Standard(judge) => judge(observations, end),
        }
    }

    fn is_standard(&self) -> bool {
        match self {
            Self::Plain(_) | Self::Monotone(..) => P::STANDARD,
            Self::Shared(_) => false,
            Self::Standard(_) => true,
            Self::Declared(_, inner) => inner.is_standard(),
        }
    }
}

/// A correctness requirement of a problem: its name, statement, source and monitor.
#[derive(Clone)]
pub struct Requirement<P: Problem> {
    /// The requirement's name in the literature, such as `agreement`.
    pub name: &'static str,
    /// Other names for the same requirement.
    pub aliases: &'static [&'static str],
    /// The statement of the requirement, in one sentence.
    pub text: &'static str,
    /// The publication that states the requirement in this form.
    pub source: &'static str,
    /// Whether the requirement is a safety, validity, liveness or persistence property.
    pub class: RequirementClass,
    /// The function that checks the requirement on a run.
    pub monitor: Monitor<P>,
}

impl<P: Problem> Debug for Requirement<P> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Requirement({})", self.name)
    }
}

impl<P: Problem> Requirement<P> {
    /// Creates a requirement from its name, its one-sentence statement, its class and its monitor
    /// function.
    pub const fn new(
        name: &'static str,
        text: &'static str,
        class: RequirementClass,
        monitor: fn(&P::Observations, &RunEnd) -> Result<(), Violation>,
    ) -> Self {
        Self { name, aliases: &[], text, source: "", class, monitor: Monitor::Plain(monitor) }
    }

    /// Checks this requirement on a run.
    ///
    /// # Errors
    /// The violation, with its witnesses.
    #[inline]
    pub fn check(&self, observations: &P::Observations, end: &RunEnd) -> Result<(), Violation> {
        self.monitor.check(observations, end)
    }

    /// Returns true if the requirement obeys the rules of [`Problem::STANDARD`]: a safety violation
    /// persists, times do not matter in a search, and any output is accepted.
    pub fn is_standard(&self) -> bool {
        self.monitor.is_standard()
    }

    /// Declares that the monitor depends only on the inputs, on who is faulty, and on the set of
    /// each process's outputs; and that no later output repairs a violation. Order, repeats, times
    /// and restarts must not matter. The saturated search can then prove the requirement, and its
    /// verdict says that this was assumed.
    #[must_use]
    pub fn monotone(self) -> Self {
        self.declared(Monotone {
            witnesses: Witnesses::AllWithInputs,
            facts_of: Arc::new(each_output),
        })
    }

    /// Declares that the requirement is a monotone function of other facts than single outputs.
    #[must_use]
    pub fn declared(self, declaration: Monotone<P>) -> Self {
        Self { monitor: Monitor::Declared(declaration, Box::new(self.monitor)), ..self }
    }

    /// Returns the declaration that the requirement is [monotone](crate::monotone), if it has one.
    /// That of a requirement about progress is void.
    pub fn declaration(&self) -> Option<Monotone<P>> {
        match &self.monitor {
            _ if self.class.is_progress() => None,
            &Monitor::Monotone(witnesses, facts_of, _) => {
                Some(Monotone { witnesses, facts_of: Arc::new(facts_of) })
            }
            Monitor::Declared(declaration, _) => Some(declaration.clone()),
            Monitor::Plain(_) | Monitor::Shared(_) | Monitor::Standard(_) => None,
        }
    }
}

/// A violation of a requirement: the processes that witness it, and an explanation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The processes that exhibit the violation, such as two that disagree.
    pub witnesses: Vec<Process>,
    /// A one-sentence explanation of the violation, with proposal values
    /// [marked](crate::marked_text) so that their names can be substituted.
    pub text: String,
}

impl Violation {
    /// Returns true if `who` is a witness. A violation without witnesses concerns every process.
    pub fn concerns(&self, who: Process) -> bool {
        self.witnesses.is_empty() || self.witnesses.contains(&who)
    }
}
