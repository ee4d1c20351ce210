//! Which *agent* gets an event, and what an agent has of the state of its process.
//!
//! An agent is a whole process, or one *part* of a process that is [divided](super::division). It
//! runs a copy of the process. In that copy, each variable that it does not own has the value of
//! the *template*: the process after its first boot, without any ballot. Such a state is
//! *projected*.

use std::sync::Arc;

use quorate_kernel::any::{AnyMessage, AnyProtocol};
use quorate_kernel::engine::ballot_key;
use quorate_kernel::{Footprint, Process, Protocol};

use super::division::{Agent, Cause, Division, FIELDS, INPUTS};
use super::parts::{Access, Variables, each_variable, timer_variables};
use super::process::{ProcessSnapshot, set_variables};
use super::report::{Interruption, Result};
use super::system::{Local, LocalId, System};
use crate::network::protocol::{LocalState, ProcessEvent, ProcessState};
use crate::network::saturation::items::{Item, ItemId, NOTHING};
use crate::network::saturation::local_graph::Node;

impl System<'_> {
    pub(super) fn agent_count(&self) -> u16 {
        self.agents.len() as u16
    }

    pub(super) fn agent(&self, agent: u16) -> Agent {
        self.agents[usize::from(agent)]
    }

    /// Returns the agents of a process.
    pub(super) fn agents_of(&self, process: Process) -> Vec<u16> {
        (0..self.agent_count()).filter(|agent| self.agent(*agent).process == process).collect()
    }

    /// Returns the division, which must exist.
    pub(super) fn division(&self) -> &Division {
        self.blueprint.division.as_ref().expect("the processes are divided")
    }

    pub(super) fn division_mut(&mut self) -> &mut Division {
        self.blueprint.division.as_mut().expect("the processes are divided")
    }

    /// Returns the division with all that this system has learned, for the next one.
    pub(super) fn learned_division(&self) -> Option<Division> {
        let division = self.blueprint.division.clone()?;
        Some(Division { timers: self.timer_texts(), ..division })
    }

    /// Returns the texts of the timers, in the order of their bits.
    pub(super) fn timer_texts(&self) -> Vec<String> {
        self.graph.interner.timer_names.iter().flat_map(|names| names.borrow().texts()).collect()
    }

    pub(super) fn is_loose(&self) -> bool {
        self.blueprint.division.as_ref().is_some_and(|division| division.is_loose)
    }

    /// Returns the variables that an agent keeps up to date.
    pub(super) fn owned_by(&self, agent: u16) -> Variables {
        let division = self.blueprint.division.as_ref();
        division.map_or(Variables::MAX, |division| division.owned_by(self.agent(agent)))
    }

    /// Returns true if each layer runs an agent from its first boot (`replay.rs`).
    pub(super) fn is_replayed(&self, agent: u16) -> bool {
        self.is_loose() && self.division().is_replayed(self.agent(agent))
    }

    /// Returns true if an event that touches these variables may be one of this agent. Nobody knows
    /// yet whose it is if no part owns them.
    pub(super) fn may_own(&self, agent: u16, variables: Variables) -> bool {
        let Some(division) = &self.blueprint.division else { return true };
        let parts = &division.of(self.agent(agent).process).parts;
        variables & parts.owned() & !self.owned_by(agent) == 0
    }

    /// Returns true if a step with this footprint does in an agent's copy all that it does in the
    /// whole process, and nothing else.
    pub(super) fn is_exact(&self, agent: u16, footprint: Footprint) -> bool {
        if !self.is_loose() {
            return true;
        }

        let division = self.division();
        let of_process = division.of(self.agent(agent).process);
        let all = division.touched(footprint);
        let special = division.unknown_to(self.agent(agent)) | of_process.tables;

        all.touched() & special == 0
            && all.writes & of_process.assignments.listed() == 0
            && self.may_own(agent, all.touched())
    }

    /// Returns what causes the steps on an event of the interner, which may be interrupted.
    pub(super) fn cause_of(&self, agent: u16, event: u32) -> Cause {
        let interner = &self.graph.interner;
        match &interner.events[event as usize] {
            ProcessEvent::Interrupted { event, .. } => self.cause_of(agent, *event),
            ProcessEvent::Message { .. }
                if self.agent(agent).part.is_none() || self.unsolicited_events.contains(&event) =>
            {
                Cause::UnorderedMessage
            }
            ProcessEvent::Message { .. } => Cause::Message,
            ProcessEvent::Timer { timer, .. } => {
                Cause::Timer(timer_variables(interner.timer_bit(timer)))
            }
            ProcessEvent::Request { .. } => Cause::Input,
            // A crash runs no handler, and every agent has it, as every agent has the boot.
            _ => Cause::Boot,
        }
    }

    /// Takes note of a step that an agent has run. Fails if that changes the division, because the
    /// steps so far were then given to the wrong agents, and the search must begin again.
    pub(super) fn learn(&mut self, agent: u16, footprint: Footprint, cause: Cause) -> Result<()> {
        let Agent { process, part } = self.agent(agent);
        let Some(division) = &mut self.blueprint.division else { return Ok(()) };
        let mut is_unchanged = division.learn(process, footprint, cause);

        // The message belongs to another part, whose variables are out of date in this copy.
        // Pretending that the step has also read a variable of this part joins the two.
        if let (Cause::Message, Some(part)) = (cause, part) {
            let access = division.access(process, footprint, cause);
            let parts = &division.of(process).parts;
            if parts.part_with(access.touched()).is_some_and(|of_step| of_step != part) {
                let reads = access.reads | parts.variables_of(part);
                is_unchanged &= division.join(process, Access { reads, ..access });
            }
        }

        if is_unchanged { Ok(()) } else { Err(Interruption::NewParts) }
    }

    /// Returns the agent that handles an item, or `None` if the item is no message, or one that
    /// arrives [unsolicited](super::unsolicited).
    ///
    /// The part is found by delivering the message to a freshly booted process. If the message
    /// touches another part in some other state, [`System::learn`] joins the two parts.
    pub(super) fn receiver(&mut self, item: ItemId) -> Result<Option<u16>> {
        let (to, event) = match *self.item(item) {
            Item::Message { to, event, .. } => (to, event),
            Item::Invented { pattern, .. } => return self.receiver(pattern),
            _ => return Ok(None),
        };
        if self.blueprint.division.is_none() {
            return Ok(Some(to));
        }
        if let Some(known) = self.receivers.get(&item) {
            return Ok(Some(*known));
        }

        if self.unsolicited_receiver(item).is_some() {
            return Ok(None);
        }

        let process = Process(to);
        let content = self.content_of_pattern(item);
        let mut part = None;
        if !self.division().unordered.contains(&content) {
            part = self.part_for(process, event)?;
        }

        let agent = self.agents.iter().position(|known| *known == Agent { process, part });
        let agent = agent.expect("each part has an agent") as u16;
        self.receivers.insert(item, agent);
        Ok(Some(agent))
    }

    /// Returns a message without its sender and its receiver, and with the ballots of its pattern.
    pub(super) fn content_of_pattern(&mut self, message: ItemId) -> AnyMessage {
        let pattern = self.pattern(message);
        let Some(ProcessEvent::Message { message, .. }) = self.message(pattern) else {
            unreachable!("the item is a message")
        };
        message.clone()
    }

    /// Returns the part that gets a delivery, or `None` if it is to be unordered.
    fn part_for(&mut self, process: Process, event: u32) -> Result<Option<usize>> {
        let mut footprints = Vec::new();
        for booted in self.first_boots[process.index()].clone() {
            let range = self.graph.interner.transition_range(booted, event);
            let transitions = self.graph.interner.table.get(range).iter();
            footprints.extend(transitions.map(|transition| self.footprint_of(transition)));
        }

        let mut tied = 0;
        let mut all = Footprint::default();
        for footprint in footprints {
            if !self.division_mut().learn(process, footprint, Cause::Message) {
                return Err(Interruption::NewParts);
            }
            tied |= self.division().access(process, footprint, Cause::Message).touched();
            all = all.union(footprint);
        }

        let division = self.division().of(process);
        if let Some(part) = division.parts.part_with(tied) {
            return Ok(Some(part));
        }

        // A step that decides ties nothing, but only the part whose variables it reads knows them.
        if let Some(part) = division.parts.part_with(self.division().touched(all).touched()) {
            return Ok(Some(part));
        }

        // A message that only announces something needs no part. One that has had no effect because
        // of a free variable may have one later, and the first part is as good a guess as any.
        let waits = all.writes == 0 && Variables::from(all.reads) & division.free() != 0;
        Ok((waits || !self.division().has_unordered).then_some(0))
    }

    /// Returns the variables of a state of the interner. If its process is down, the volatile ones
    /// are those of the template.
    pub(super) fn variables_of(&self, local_state: &LocalState<AnyProtocol>) -> ProcessSnapshot {
        let (volatile, stable) = &self.templates[local_state.process.index()];
        match &local_state.state {
            ProcessState::Up(up) => (up.state.clone(), up.durable.stable.clone()),
            ProcessState::Down(durable) => (volatile.clone(), durable.stable.clone()),
            _ => (volatile.clone(), stable.clone()),
        }
    }

    /// Returns `target` with some variables of `source`.
    pub(super) fn with_variables(
        &self,
        mut target: ProcessSnapshot,
        variables: Variables,
        source: &ProcessSnapshot,
    ) -> ProcessSnapshot {
        if variables & FIELDS != 0 {
            let config = self.blueprint.question.config;
            AnyProtocol::copy_variables(config, (variables & FIELDS) as u64, source, &mut target);
        }
        target
    }

    /// Returns the template of a process with some variables of `source`. Two such results are
    /// equal exactly if those variables are.
    pub(super) fn only(
        &self,
        process: Process,
        variables: Variables,
        source: &ProcessSnapshot,
    ) -> ProcessSnapshot {
        self.with_variables(self.templates[process.index()].clone(), variables, source)
    }

    /// Returns those of some variables in which two states of a process differ.
    pub(super) fn differing(
        &self,
        process: Process,
        variables: Variables,
        states: [&ProcessSnapshot; 2],
    ) -> Variables {
        let differ = |variables: &Variables| {
            self.only(process, *variables, states[0]) != self.only(process, *variables, states[1])
        };
        if !differ(&variables) {
            return 0;
        }
        each_variable(variables & FIELDS).filter(differ).sum()
    }

    /// Drops the entries of tables whose ballots are not kept, if the division says so.
    pub(super) fn retain_entries(
        &self,
        process: Process,
        variables: &mut ProcessSnapshot,
        is_kept: impl Fn(u64) -> bool,
    ) {
        if self.division().of(process).tables != 0 {
            let config = self.blueprint.question.config;
            AnyProtocol::retain_entries(config, variables, &|ballot| is_kept(ballot_key(ballot)));
        }
    }

    /// Returns what an agent has of a local state of its process. Of the tables, it keeps only the
    /// entries whose ballots are kept.
    pub(super) fn projected(
        &self,
        agent: u16,
        whole: &LocalState<AnyProtocol>,
        is_kept: impl Fn(u64) -> bool,
    ) -> LocalState<AnyProtocol> {
        let mut projected = whole.clone();
        if self.blueprint.division.is_none() {
            return projected;
        }

        let mut variables =
            self.only(whole.process, self.owned_by(agent), &self.variables_of(whole));
        self.retain_entries(whole.process, &mut variables, is_kept);
        set_variables(&mut projected, variables);

        let has_inputs = self.owned_by(agent) & INPUTS != 0;
        if !has_inputs {
            projected.initial_config = 0;
        }
        match &mut projected.state {
            ProcessState::Up(up) => {
                let interner = &self.graph.interner;
                let is_foreign =
                    |timer: &_| !self.may_own(agent, timer_variables(interner.timer_bit(timer)));
                if up.timers.iter().any(is_foreign) {
                    Arc::make_mut(&mut up.timers).retain(|timer| !is_foreign(timer));
                }
                if !has_inputs {
                    up.durable.requests_done = 0;
                }
            }
            ProcessState::Down(durable) if !has_inputs => durable.requests_done = 0,
            _ => {}
        }
        projected
    }

    /// Fails if the state after a boot shows that a variable is no constant, although no step has
    /// written it. A boot may choose its value, or compute it from the stable storage.
    pub(super) fn learn_constants(&mut self, booted: u32) -> Result<()> {
        if self.blueprint.division.is_none() || !self.checked_boots.insert(booted) {
            return Ok(());
        }

        let local_state = &self.graph.interner.local_states[booted as usize];
        let process = local_state.process;
        let division = self.division().of(process);
        let constants = FIELDS & !division.parts.owned() & !division.written;
        let states = [&self.variables_of(local_state), &self.templates[process.index()]];

        let changed = self.differing(process, constants, states);
        if changed == 0 || self.division_mut().learn_boot(process, changed) {
            return Ok(());
        }
        Err(Interruption::NewParts)
    }

    /// Fails if this is the first summary that is not empty. Until then, no agent has needed one.
    pub(super) fn learn_summary(&mut self, summary: u32) -> Result<()> {
        let Some(division) = &mut self.blueprint.division else { return Ok(()) };
        if summary == 0 || division.has_summaries {
            return Ok(());
        }

        for process in self.blueprint.question.group.processes() {
            division.require_summaries(process);
        }
        Err(Interruption::NewParts)
    }

    /// Returns the state with which an agent begins the next ballot, if it has ended one in `id`.
    ///
    /// A replayed agent begins again. It only remembers its inputs, because a decision in a later
    /// ballot may be valid because of them. Any other agent drops the entries of its tables.
    pub(super) fn between_ballots(&mut self, id: LocalId) -> LocalId {
        let local = self.local(id);
        let process = self.agent(local.agent).process;
        let is_replayed = self.is_replayed(local.agent);
        if !is_replayed && (!self.is_loose() || self.division().of(process).tables == 0) {
            return id;
        }
        if let Some(known) = self.forgotten.get(&id) {
            return *known;
        }

        let local_state = if is_replayed {
            let start = self.start(local.agent);
            let initial_config = self.local_state(id).initial_config;
            LocalState { initial_config, ..self.local_state(start).clone() }
        } else {
            self.projected(local.agent, self.local_state(id), |_| false)
        };

        let state = self.graph.interner.intern_state(local_state);
        let node = self.graph.intern(Node { state, summary: self.summary(id) });
        let result = self.intern(Local { node, is_new: local.is_new || is_replayed, ..local });
        self.forgotten.insert(id, result);
        result
    }

    /// Returns what an agent has of a local state of the system `whole`, whose processes are not
    /// divided. Its ballots keep their numbers, and its tables the entries whose ballots are kept.
    pub(super) fn adopt_local(
        &mut self,
        agent: u16,
        (whole, id): (&Self, LocalId),
        is_kept: impl Fn(u64) -> bool,
    ) -> LocalId {
        let mut summary = 0;
        let division = self.blueprint.division.as_ref();
        if division.is_none_or(|division| division.has_summary(self.agent(agent))) {
            let histories = whole.graph.facts.summaries[whole.summary(id) as usize].clone();
            summary = self.graph.facts.summaries.insert_full(histories).0 as u32;
        }
        let projected = self.projected(agent, whole.local_state(id), is_kept);
        let state = self.graph.interner.intern_state(projected);
        let node = self.graph.intern(Node { state, summary });

        let mut inputs = NOTHING;
        if self.owned_by(agent) & INPUTS != 0 {
            let of_whole = whole.graph.items.of(whole.local(id).inputs).iter();
            let adopted = Vec::from_iter(of_whole.map(|input| self.adopt_item(whole, *input)));
            inputs = self.graph.items.intern_label(adopted);
        }
        self.intern(Local { agent, node, inputs, is_new: whole.local(id).is_new })
    }

    /// Returns a local state in which some variables have the values that they have in `source`.
    pub(super) fn local_with(
        &mut self,
        id: LocalId,
        variables: Variables,
        source: &ProcessSnapshot,
    ) -> LocalId {
        let mut local_state = self.local_state(id).clone();
        let changed = self.with_variables(self.variables_of(&local_state), variables, source);
        set_variables(&mut local_state, changed);

        let state = self.graph.interner.intern_state(local_state);
        let node = self.graph.intern(Node { state, summary: self.summary(id) });
        self.intern(Local { node, ..self.local(id) })
    }
}
