//! How the processes are divided into *agents*, each of which is sorted by ballots on its own.
//!
//! An agent runs a copy of its process in which only the variables of one *part* are up to date,
//! and it gets only that part's events. There are two kinds of division (decision 0077):
//!
//! - In an *exact* one, no step touches the variables of two parts. A step of the copy is then the
//!   step of the whole process.
//! - In a *loose* one, a step may touch any variable. If it reads one that its part does not own,
//!   it gets every value that the variable is ever given. If it writes one of another part, that
//!   part may suffer the write at any time. Both only add runs, so *every* loose division is sound.
//!   The rules of this file merely choose one that is likely to give a proof.
//!
//! A loose division has these further terms:
//!
//! - A variable is *free* if steps write it, and no part owns it.
//! - A *latch* is a variable that is set once, as a flag `decided` is. It is kept free.
//! - A *hint* is a variable whose ballot only steers which ballot is drawn next. It is free unless
//!   the steps that draw also write it. Their part then keeps a lower bound of it.
//! - A *replayed* part is not sorted by ballots. Each layer runs it from its first boot
//!   (`replay.rs`).
//! - An *unordered* message takes no part into its ballot. If it touches the variables of one, that
//!   gets it at any time (`unsolicited.rs`). Otherwise it goes to a replayed agent without
//!   variables.

use quorate_kernel::any::{AnyMessage, AnyProtocol};
use quorate_kernel::{Footprint, Process, Protocol};

use super::assignments::Assignments;
use super::parts::{Access, Parts, Variables, each_variable, timer_variables};
use crate::network::protocol::timer_names::OTHER_TIMERS;
use crate::network::saturation::Question;

/// The variables of the protocol itself, without the timers, the inputs and the outputs.
pub(super) const FIELDS: Variables = (1 << Footprint::VARIABLES) - 1;
pub(super) const INPUTS: Variables = Footprint::INPUTS as Variables;
pub(super) const OUTPUTS: Variables = Footprint::OUTPUTS as Variables;

/// The most agents. The search keeps a set of agents in one word.
pub(super) const AGENTS_MAX: usize = 64;

/// What has caused a step.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cause {
    Boot,
    Input,
    /// The timer that is this variable.
    Timer(Variables),
    Message,
    UnorderedMessage,
}

/// One part of one process.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Agent {
    pub(super) process: Process,
    /// The index of its part, or `None` if it gets the unordered messages.
    pub(super) part: Option<usize>,
}

/// The division of one process.
#[derive(Clone, Default)]
pub(super) struct ProcessDivision {
    pub(super) parts: Parts,
    /// The variables that have a name. Any other bit stands for several, and is never shared.
    pub(super) named: Variables,
    pub(super) durable: Variables,
    /// The variables that a boot may read without reporting it.
    untraced: Variables,
    /// The durable or untraced variables that only boots have been seen to change.
    changed_by_boots: Variables,

    // The other fields are empty in an exact division.
    /// The tables from which the entries of other ballots are dropped.
    pub(super) tables: Variables,
    /// The variables that have been seen to hold a ballot.
    pub(super) with_ballots: Variables,
    pub(super) latches: Variables,
    pub(super) hints: Variables,
    /// The variables that some step other than a boot has written.
    pub(super) written: Variables,
    /// A part is replayed if it has one of these variables.
    pub(super) replayed: Variables,
    /// The unordered messages that the process has handled, each with all that those steps touch.
    pub(super) unsolicited: Vec<(AnyMessage, Variables)>,
    /// The values of the variables that are read without being known.
    pub(super) assignments: Assignments,
}

impl ProcessDivision {
    fn new(question: &Question<'_>, process: Process) -> Self {
        let mut division = Self::default();
        for (index, variable) in AnyProtocol::variables(question.config, process).iter().enumerate()
        {
            division.named |= 1 << index;
            if variable.is_durable {
                division.durable |= 1 << index;
            }
            if !variable.is_traced {
                division.untraced |= 1 << index;
            }
        }
        division
    }

    pub(super) fn free(&self) -> Variables {
        self.written & !self.parts.owned()
    }

    /// Notes that a step on an unordered message has touched these variables.
    pub(super) fn note_unsolicited(&mut self, message: AnyMessage, touched: Variables) {
        match self.unsolicited.iter_mut().find(|(known, _)| *known == message) {
            Some((_, known)) => *known |= touched,
            None => self.unsolicited.push((message, touched)),
        }
    }

    /// Returns the hints of which some part keeps a lower bound.
    pub(super) fn bounded_hints(&self) -> Variables {
        self.hints & self.parts.owned()
    }

    /// Returns the variables that no loose division can share, because their values cannot be
    /// listed or copied one by one.
    pub(super) fn unshareable(&self) -> Variables {
        (FIELDS & !self.named) | INPUTS | OUTPUTS | timer_variables(OTHER_TIMERS)
    }

    /// Returns the variables of a step that are to be in one part of a loose division.
    fn loose_access(&self, all: Access, footprint: Footprint, cause: Cause) -> Access {
        // A table has lost entries, so no list of its values would be complete.
        let mut access = Access {
            reads: all.reads & self.unshareable(),
            writes: (all.writes & self.unshareable()) | (all.reads & self.tables),
            is_boot: false,
        };
        if let Cause::Timer(timer) = cause {
            access.writes |= timer;
        }

        // A boot may compute one such variable, or a timer, from the disk without saying so. Their
        // agent must therefore own that disk, as far as the disk is not guessed in every boot.
        access.reads |= all.reads & self.untraced & !self.latches & !self.hints;

        let reads = all.reads & !self.latches;
        let writes = all.writes & FIELDS & !self.latches;
        let is_deciding =
            footprint.writes & Footprint::OUTPUTS != 0 || all.writes & self.latches != 0;
        if footprint.new_ballots > 0 {
            // A ballot that a proposer only reads here is one that it wants to skip.
            access.reads |= reads & !self.with_ballots;
            access.writes |= writes;
        } else if is_deciding && cause == Cause::Message {
            // A decision stops other parts. That need not join them, unless it gives them a ballot.
            access.writes |= writes & self.with_ballots & !self.hints & !self.tables;
        } else {
            access.reads |= reads & !self.hints;
            access.writes |= writes & !self.hints;
        }
        access
    }

    /// Returns the same for a boot. An agent that owns a timer or the outputs would not know that
    /// it has to guess an untraced variable from which the boot decides about those.
    fn loose_access_of_boot(&self, all: Access) -> Access {
        let untraced = all.reads & self.untraced & !self.latches & !self.hints;
        let events = all.writes & !FIELDS;
        if untraced == 0 || events == 0 {
            return Access::default();
        }
        Access { reads: untraced, ..Access::writing(events) }
    }
}

/// The division of all processes.
#[derive(Clone)]
pub(super) struct Division {
    pub(super) processes: Vec<ProcessDivision>,
    /// The texts of the timers, in the order of their bits.
    pub(super) timers: Vec<String>,
    /// Whether a monitor remembers something of the earlier events of a process. If none does, the
    /// facts of an output depend on nothing else, so outputs tie no parts together.
    pub(super) has_summaries: bool,
    pub(super) is_loose: bool,
    /// Whether any message may be unordered.
    pub(super) has_unordered: bool,
    /// The messages that have been found to need that, each with the ballots of a pattern.
    pub(super) unordered: Vec<AnyMessage>,
}

impl Division {
    /// Returns the exact division that knows of no step yet.
    pub(super) fn new(question: &Question<'_>, timers: Vec<String>) -> Self {
        let processes = question.group.processes();
        Self {
            processes: processes.map(|process| ProcessDivision::new(question, process)).collect(),
            timers,
            has_summaries: false,
            is_loose: false,
            has_unordered: false,
            unordered: Vec::new(),
        }
    }

    pub(super) fn of(&self, process: Process) -> &ProcessDivision {
        &self.processes[process.index()]
    }

    pub(super) fn of_mut(&mut self, process: Process) -> &mut ProcessDivision {
        &mut self.processes[process.index()]
    }

    /// Returns the agents, process by process.
    pub(super) fn agents(&self) -> Vec<Agent> {
        let mut agents = Vec::new();
        for (process, division) in (0..).map(Process).zip(&self.processes) {
            for part in 0..division.parts.count() {
                agents.push(Agent { process, part: Some(part) });
            }
            if self.is_loose {
                agents.push(Agent { process, part: None });
            }
        }
        agents
    }

    /// Returns the variables that an agent keeps up to date.
    pub(super) fn owned_by(&self, agent: Agent) -> Variables {
        agent.part.map_or(0, |part| self.of(agent.process).parts.variables_of(part))
    }

    /// Returns the variables whose value an agent does not know, although they are no constants.
    pub(super) fn unknown_to(&self, agent: Agent) -> Variables {
        if !self.is_loose {
            return 0;
        }
        let division = self.of(agent.process);
        let changing = (division.parts.owned() | division.written) & FIELDS;
        (changing & !self.owned_by(agent)) | (changing & division.hints)
    }

    pub(super) fn is_replayed(&self, agent: Agent) -> bool {
        agent.part.is_none() || self.owned_by(agent) & self.of(agent.process).replayed != 0
    }

    /// Returns true if an agent keeps what the monitors remember of its process.
    pub(super) fn has_summary(&self, agent: Agent) -> bool {
        let owner = self.of(agent.process).parts.part_with(INPUTS | OUTPUTS).unwrap_or(0);
        self.has_summaries && agent.part == Some(owner)
    }

    /// Returns all that a step has touched, as variables.
    pub(super) fn touched(&self, footprint: Footprint) -> Access {
        let mut writes = Variables::from(footprint.writes) | timer_variables(footprint.timers);
        if !self.has_summaries {
            writes &= !OUTPUTS;
        } else if writes & (INPUTS | OUTPUTS) != 0 {
            writes |= INPUTS | OUTPUTS;
        }
        Access { reads: footprint.reads.into(), writes, is_boot: false }
    }

    /// Returns the variables of a step that are to be in one part.
    pub(super) fn access(&self, process: Process, footprint: Footprint, cause: Cause) -> Access {
        let all = self.touched(footprint);
        match cause {
            Cause::UnorderedMessage if self.is_loose => Access::default(),
            Cause::Boot if self.is_loose => self.of(process).loose_access_of_boot(all),
            _ if self.is_loose => self.of(process).loose_access(all, footprint, cause),
            _ => Access { is_boot: cause == Cause::Boot, ..all },
        }
    }

    /// Takes note of a step. Returns false if a search with the division so far is invalid.
    pub(super) fn learn(&mut self, process: Process, footprint: Footprint, cause: Cause) -> bool {
        let mut is_unchanged = self.join(process, self.access(process, footprint, cause));

        // Those who have read such a variable so far have taken it for a constant.
        let newly_written = Variables::from(footprint.writes) & FIELDS & !self.of(process).written;
        if self.is_loose && cause != Cause::Boot && newly_written != 0 {
            self.of_mut(process).written |= newly_written;
            is_unchanged = false;
        }
        is_unchanged
    }

    /// Puts the variables of an access into one part. Returns false as [`Division::learn`] does.
    pub(super) fn join(&mut self, process: Process, access: Access) -> bool {
        let is_loose = self.is_loose;
        let parts = &mut self.of_mut(process).parts;
        let owned_before = parts.owned();
        let has_same_layout = parts.learn(access);

        // In an exact division, whoever has read a variable that now changes is in its part.
        has_same_layout && (!is_loose || parts.owned() == owned_before)
    }

    /// Puts the inputs and the outputs of a process into one part, which keeps its summary.
    pub(super) fn require_summaries(&mut self, process: Process) {
        self.has_summaries = true;
        self.join(process, Access::writing(INPUTS | OUTPUTS));
    }

    /// Takes note of variables that no step writes, but that do not have the same value after every
    /// boot. Returns false as [`Division::learn`] does.
    ///
    /// The durable and the untraced ones all get into one part, because a boot in Rust does not
    /// report which of them it reads. Nor can a step have told, unless it has touched them.
    pub(super) fn learn_boot(&mut self, process: Process, changed: Variables) -> bool {
        let division = self.of_mut(process);
        division.changed_by_boots |= changed & (division.durable | division.untraced);
        let together = division.changed_by_boots;

        let mut is_unchanged = self.join(process, Access::writing(together));
        for volatile in each_variable(changed & !together) {
            is_unchanged &= self.join(process, Access::writing(volatile));
        }
        is_unchanged
    }

    /// Returns the names of some variables and timers of a process, as far as they have one.
    pub(super) fn names(
        &self,
        question: &Question<'_>,
        process: Process,
        variables: Variables,
    ) -> Vec<String> {
        let mut names = names_of(question, process, variables);
        for (index, timer) in self.timers.iter().enumerate() {
            if variables & timer_variables(1 << index) != 0 {
                names.push(format!("the timer {timer}"));
            }
        }
        names
    }

    /// Describes a loose division for the reader of a certificate, with a line for each claim.
    pub(super) fn description(&self, question: &Question<'_>) -> Vec<String> {
        let mut lines = Vec::new();
        for (process, division) in question.group.processes().zip(&self.processes) {
            let mut add_line = |what: &str, variables: Variables| {
                if variables != 0 {
                    let names = self.names(question, process, variables).join(", ");
                    lines.push(format!("{process} {what}: {names}"));
                }
            };
            for &part in division.parts.variables() {
                let is_replayed = part & division.replayed != 0;
                add_line(if is_replayed { "replays a part with" } else { "has a part with" }, part);
            }
            add_line("has the free variables", division.free());
            add_line("keeps a lower bound of", division.bounded_hints());
            add_line("drops the entries of other ballots from", division.tables);
            lines.push(format!("{process} has {} assignments", division.assignments.count()));
        }
        lines.push(format!("{} kinds of message are unordered", self.unordered.len()));
        lines
    }
}

/// Returns the names of some variables of a process, without the timers and those that have none.
pub(super) fn names_of(
    question: &Question<'_>,
    process: Process,
    variables: Variables,
) -> Vec<String> {
    let mut names = Vec::new();
    let all = AnyProtocol::variables(question.config, process);
    for (index, variable) in all.iter().enumerate().take(Footprint::VARIABLES as usize) {
        if variables >> index & 1 == 1 {
            names.push(variable.name.to_owned());
        }
    }
    names
}
