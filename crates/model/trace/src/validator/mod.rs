//! An independent check that a trace obeys its system model (docs/reference/fault-model.md).
//!
//! A counterexample is shown only if it passes [`validate`]. The validator reads only the trace and
//! shares no code with the engines that generate and minimise runs (McConnell et al. 2011,
//! certifying algorithms). It does not run handlers; the replay that produced the trace has done
//! that.

mod clocks;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

pub use self::clocks::ROUNDING_TICKS;
use crate::{
    Event, EventKind, Fault, FaultKinds, Faults, Links, LossCause, TimingAssumptions, Trace,
    UnsentCause,
};

/// Whether a counterexample is a finite prefix (for safety) or must be a fair run (for liveness).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CounterexampleKind {
    /// The counterexample is a finite prefix that violates safety, so messages may still be in
    /// flight.
    Prefix,
    /// The counterexample violates liveness, so it must be fair: every message that must be
    /// delivered has been, unless it was sent at or after this time in ticks. In a cycle it
    /// suffices that its link keeps delivering.
    Fair(u64),
}

/// Checks that a traced run obeys the link and fault assumptions in its header. Message delays are
/// not checked.
///
/// # Errors
/// The first rule of the model that the run breaks, as a sentence that names the event.
pub fn validate(trace: &Trace, kind: CounterexampleKind) -> Result<(), String> {
    let mut run = TraceModelValidator::new(trace);
    for event in &trace.events {
        run.event(event)
            .map_err(|why| format!("event {} at p{}: {why}", event.i, event.process))?;
    }
    run.faulty(kind)?;
    if let Some(TimingAssumptions { clocks: Some(model), delay_ticks, .. }) = trace.header.time {
        clocks::validate(trace, model, delay_ticks)?;
    }
    let kind = if trace.header.time.is_some() { kind } else { CounterexampleKind::Fair(u64::MAX) };
    trace.events.iter().try_for_each(|event| {
        run.check_delivery(event, kind)
            .map_err(|why| format!("the message of event {}: {why}", event.i))
    })
}

fn require(holds: bool, otherwise: &str) -> Result<(), String> {
    if holds { Ok(()) } else { Err(otherwise.into()) }
}

/// An interval during which a process was down.
struct ProcessOutage {
    process: u16,
    /// The index of the crash event. `restart` is that of the restart, or `u32::MAX` if there is
    /// none.
    crash: u32,
    restart: u32,
    /// The round of the crash, in a synchronous run.
    round: u16,
}

/// A directed link as (sender, receiver), each a process id with its copy number, which is 0 unless
/// a Byzantine process is modelled by several copies.
type DirectedLink = ((u16, u16), (u16, u16));

/// The crashes and deliveries seen so far while validating a trace.
struct TraceModelValidator<'t> {
    trace: &'t Trace,
    faults: FaultKinds,
    links: Links,
    is_fifo: bool,
    has_duplicates: bool,
    has_restarts: bool,
    has_lossy_disks: bool,
    outages: Vec<ProcessOutage>,
    /// The trace indices of the send events whose message has arrived, or was dropped by its
    /// receiver.
    arrived: BTreeSet<u32>,
    /// The trace indices of the send events whose message the network has lost.
    lost: BTreeSet<u32>,
    /// For each link, the index of the last delivered send and its delivery time in ticks.
    latest: BTreeMap<DirectedLink, (u32, u64)>,
}

impl<'t> TraceModelValidator<'t> {
    fn new(trace: &'t Trace) -> Self {
        let in_rounds = Self {
            trace,
            faults: trace.header.model.faults.unwrap_or(FaultKinds::NONE),
            links: Links::Strong,
            is_fifo: false,
            has_duplicates: false,
            has_restarts: false,
            has_lossy_disks: false,
            outages: Vec::new(),
            arrived: BTreeSet::new(),
            lost: BTreeSet::new(),
            latest: BTreeMap::new(),
        };
        let Some(time) = &trace.header.time else { return in_rounds };
        let TimingAssumptions {
            links,
            fifo,
            no_duplicates,
            restarts,
            lossy_disks,
            // The times of a run that an untimed search has found only give the order of its steps.
            ticks_per_ms: _,
            delay_ticks: _,
            gst: _,
            round_ticks: _,
            // A trace shows only those messages of a process to itself that travel like any other.
            queues_self_messages: _,
            // These describe the run, and assume nothing.
            end_time: _,
            complete: _,
            plan: _,
            // The module `clocks` checks these.
            clocks: _,
        } = time;
        Self {
            links: *links,
            is_fifo: *fifo,
            has_duplicates: *links == Links::Lossy && !no_duplicates,
            has_restarts: *restarts,
            has_lossy_disks: *lossy_disks,
            ..in_rounds
        }
    }

    fn is_faulty_as(&self, process: u16, kind: Fault) -> bool {
        self.trace.header.faulty.iter().any(|one| one.process == process && one.kind == kind)
    }

    /// Returns the ongoing outage of a process, if it is down.
    fn outage(&mut self, process: u16) -> Option<&mut ProcessOutage> {
        self.outages.iter_mut().find(|one| one.process == process && one.restart == u32::MAX)
    }

    fn event(&mut self, event: &Event) -> Result<(), String> {
        let me = event.process;
        let FaultKinds { process: faults, flips, losses, .. } = self.faults;
        let lies = faults == Faults::Byzantine && self.is_faulty_as(me, Fault::Traitor);
        let omits = matches!(faults, Faults::Omission | Faults::GeneralOmission)
            && self.is_faulty_as(me, Fault::Omission);
        let down = self.outage(me).map(|outage| outage.round);
        // In rounds a process still sends in the round of its crash.
        let is_crashing = event.round > 0 && down == Some(event.round);
        require(me < self.trace.header.n, "it is not in the group")?;
        require(event.round <= self.trace.header.rounds, "the last round is over")?;
        require(event.copy == 0 || lies, "only a traitor has twins")?;
        match &event.kind {
            EventKind::Send { honest, flipped, .. } => {
                require(down.is_none() || is_crashing, "it sends while it is down")?;
                require(honest.is_none() || lies, "it lies, and is no traitor")?;
                require(flipped.is_none() || flips, "a bit flips, and none may")
            }
            EventKind::Unsent { cause, .. } => {
                let may = if *cause == UnsentCause::Crash { is_crashing } else { lies || omits };
                require(may, "it leaves out a message without being faulty in that way")
            }
            EventKind::Receive { from, sent } | EventKind::Duplicate { from, sent } => {
                require(down.is_none(), "it receives while it is down")?;
                self.receive(event, *from, *sent)
            }
            EventKind::Missed { sent, .. } => {
                self.arrived.insert(*sent);
                let may = omits && faults == Faults::GeneralOmission || losses;
                require(may, "it may not omit to receive")
            }
            EventKind::Lost { sent, cause, .. } => {
                let is_damaged = *cause == LossCause::Damage;
                if is_damaged { &mut self.arrived } else { &mut self.lost }.insert(*sent);
                require(!is_damaged || flips, "a message is damaged, and no bit may flip")
            }
            EventKind::Crash { forgotten: lost_records, .. } => {
                require(*lost_records == 0 || self.has_lossy_disks, "its disk forgets")?;
                require(down.is_none(), "it crashes while it is down")?;
                let (crash, round) = (event.i, event.round);
                self.outages.push(ProcessOutage { process: me, crash, restart: u32::MAX, round });
                require(faults == Faults::Crash || self.has_restarts || flips || lies, "it crashes")
            }
            EventKind::Restart { .. } => {
                self.outage(me).ok_or("it restarts while it is up")?.restart = event.i;
                require(self.has_restarts, "it restarts, and crashes are for good")
            }
            EventKind::Flip { .. } | EventKind::FlipRecord { .. } => {
                require(flips, "no bit may flip")
            }
            EventKind::Timer { .. }
            | EventKind::Request { .. }
            | EventKind::Decide { .. }
            | EventKind::Output { .. } => {
                require(down.is_none(), "it takes a step while it is down")
            }
            _ => Ok(()),
        }
    }

    fn receive(&mut self, event: &Event, from: u16, sent: u32) -> Result<(), String> {
        let send = self.trace.events.get(sent as usize).filter(|send| {
            let is_to_me = matches!(send.kind, EventKind::Send { to, .. } if to == event.process);
            is_to_me && send.process == from && send.i < event.i && send.round == event.round
        });
        let send = send.ok_or("it receives what was not sent to it")?;
        let is_first = self.arrived.insert(sent) && matches!(event.kind, EventKind::Receive { .. });
        require(is_first || self.has_duplicates, "a link without duplicates repeats a message")?;
        let link = ((from, send.copy), (event.process, event.copy));
        let before = self.latest.insert(link, (sent, event.at.unwrap_or(0)));
        let is_in_order = before.is_none_or(|(before, _)| before <= sent);
        require(is_in_order || !self.is_fifo, "a FIFO link reorders messages")
    }

    /// Checks that at most f processes are faulty, and in a way that the model has.
    fn faulty(&self, kind: CounterexampleKind) -> Result<(), String> {
        let has_traitor = self.trace.header.faulty.iter().any(|one| one.kind == Fault::Traitor);
        require(
            !has_traitor || self.faults.process == Faults::Byzantine,
            "the model has no traitors",
        )?;
        // A process that is down may not be faulty: it can still restart, or it stopped on a
        // detected bit flip.
        let is_open = self.has_restarts && kind == CounterexampleKind::Prefix || self.faults.flips;
        let down = self.outages.iter().filter(|one| one.restart == u32::MAX).map(|one| one.process);
        let named = self.trace.header.faulty.iter().filter(|one| one.kind != Fault::Flip);
        let named = named.filter(|one| one.kind != Fault::Crash || !is_open).map(|one| one.process);
        let faulty: BTreeSet<u16> = named.chain(down.filter(|_| !is_open)).collect();
        if self.trace.header.roles.is_empty() {
            let is_tolerated = faulty.len() <= self.trace.header.f.into();
            return require(is_tolerated, "more than f processes are faulty");
        }
        let mut first = 0u16;
        for role in &self.trace.header.roles {
            let own = first..first.saturating_add(role.count);
            let outages = || self.outages.iter().filter(|one| own.contains(&one.process));
            let mut failed = faulty.range(own.clone()).count();
            if !role.restarts {
                let stays_down = outages().all(|one| one.restart == u32::MAX);
                require(stays_down, "a process restarts, and those of its role do not")?;
                failed = failed.max(outages().count());
            }
            require(failed <= role.f.into(), "more than f processes of a role are faulty")?;
            first = own.end;
        }
        Ok(())
    }

    /// Checks that the message of a send event was delivered, or that the model allows it not to
    /// be.
    fn check_delivery(&self, send: &Event, kind: CounterexampleKind) -> Result<(), String> {
        let EventKind::Send { to, .. } = send.kind else { return Ok(()) };
        let from = send.process;
        let has_traitor =
            self.is_faulty_as(from, Fault::Traitor) || self.is_faulty_as(to, Fault::Traitor);
        if self.arrived.contains(&send.i) || self.links == Links::Lossy || has_traitor {
            return Ok(());
        }
        let latest = self.latest.get(&((from, 0), (to, 0)));
        let is_skipped = self.is_fifo && latest.is_some_and(|(later, _)| *later > send.i);
        require(!is_skipped || self.has_restarts, "a FIFO link skips it")?;
        // In a lasso, a process declared as crashing may crash after any number of iterations of
        // the cycle.
        let crashes = |who: u16, since: fn(&ProcessOutage) -> u32| {
            let hits = |one: &ProcessOutage| one.process == who && since(one) > send.i;
            self.is_faulty_as(who, Fault::Crash) || self.outages.iter().any(hits)
        };
        let sender_crashes = self.links != Links::Strong && crashes(from, |one| one.crash);
        if sender_crashes || crashes(to, |one| one.restart) {
            return Ok(());
        }
        let is_lost = is_skipped || self.lost.contains(&send.i);
        require(!is_lost, "it is lost on a reliable link, and neither end crashes")?;
        let CounterexampleKind::Fair(since) = kind else { return Ok(()) };
        let is_loop =
            self.trace.header.time.as_ref().is_some_and(|time| time.plan.cycle_start.is_some());
        let goes_on = is_loop && latest.is_some_and(|(_, at)| *at >= since);
        require(send.at.unwrap_or(0) >= since || goes_on, "it must arrive, and never does")
    }
}

#[cfg(test)]
mod tests;
