//! Whether a run is one that its fault model allows (docs/model.md).
//!
//! A counterexample is shown only if it passes. The validator reads the trace and nothing else, and
//! shares no code with the engines that make and minimise runs (McConnell et al. 2011, certifying
//! algorithms). It does not run handlers: the replay that made the trace has done that.
#![no_std]

extern crate alloc;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::{Event, Trace, What};

/// What a run is to show.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ending {
    /// A violation of safety: messages may still be in flight.
    Prefix,
    /// A violation of liveness: every message that must arrive has, unless it was sent from this
    /// time on, in ticks. In a loop it is enough that its link goes on delivering.
    Fair(u64),
}

/// Checks a run against the model in its header.
///
/// # Errors
/// The first rule of the model that the run breaks, as a sentence that names the event.
pub fn validate(trace: &Trace, ending: Ending) -> Result<(), String> {
    let mut run = Run::new(trace);
    for event in &trace.events {
        run.event(event)
            .map_err(|why| format!("event {} at p{}: {why}", event.i, event.process))?;
    }
    run.faulty(ending)?;
    let ending = if trace.header.time.is_some() { ending } else { Ending::Fair(u64::MAX) };
    trace.events.iter().try_for_each(|event| {
        run.arrival(event, ending).map_err(|why| format!("the message of event {}: {why}", event.i))
    })
}

fn require(holds: bool, otherwise: &str) -> Result<(), String> {
    if holds { Ok(()) } else { Err(otherwise.into()) }
}

/// The time in which a process was down.
struct Outage {
    process: u16,
    /// The indices of its crash and of its restart; `u32::MAX` if there is none.
    crash: u32,
    restart: u32,
    /// The round of the crash, in a run of rounds.
    round: u16,
}

/// A link: sender and receiver, each with the number of its copy.
type Link = ((u16, u16), (u16, u16));

/// What is known of a run from its events so far.
struct Run<'t> {
    trace: &'t Trace,
    faults: &'t str,
    /// `strong`, `reliable` or `lossy`.
    links: &'t str,
    is_fifo: bool,
    has_restarts: bool,
    outages: Vec<Outage>,
    /// The indices of the sends that have arrived, or that a receiver has dropped.
    arrived: BTreeSet<u32>,
    /// The indices of the sends that the network has lost.
    lost: BTreeSet<u32>,
    /// For each link, the send that arrived last, and the time of that in ticks.
    latest: BTreeMap<Link, (u32, u64)>,
}

impl<'t> Run<'t> {
    fn new(trace: &'t Trace) -> Self {
        let time = trace.header.time.as_ref();
        Self {
            trace,
            faults: &trace.header.model.faults,
            links: time.map_or("strong", |time| &time.links),
            is_fifo: time.is_some_and(|time| time.fifo),
            has_restarts: time.is_some_and(|time| time.restarts),
            outages: Vec::new(),
            arrived: BTreeSet::new(),
            lost: BTreeSet::new(),
            latest: BTreeMap::new(),
        }
    }

    fn is(&self, process: u16, kind: &str) -> bool {
        self.trace.header.faulty.iter().any(|one| one.process == process && one.kind == kind)
    }

    /// The outage of a process that has not ended.
    fn outage(&mut self, process: u16) -> Option<&mut Outage> {
        self.outages.iter_mut().find(|one| one.process == process && one.restart == u32::MAX)
    }

    fn event(&mut self, event: &Event) -> Result<(), String> {
        let me = event.process;
        let lies = self.faults.starts_with("byzantine") && self.is(me, "traitor");
        let omits = self.faults.contains("omission") && self.is(me, "omission");
        let flips = self.faults.contains("flip");
        let down = self.outage(me).map(|outage| outage.round);
        // In rounds a process still sends in the round of its crash.
        let is_crashing = event.round > 0 && down == Some(event.round);
        require(event.copy == 0 || lies, "only a traitor has twins")?;
        match &event.what {
            What::Send { should, flipped, .. } => {
                require(down.is_none() || is_crashing, "it sends while it is down")?;
                require(should.is_none() || lies, "it lies, and is no traitor")?;
                require(flipped.is_none() || flips, "a bit flips, and none may")
            }
            What::Unsent { cause, .. } => {
                let may = if cause == "crash" { is_crashing } else { lies || omits };
                require(may, "it leaves out a message without being faulty in that way")
            }
            What::Receive { from, sent } | What::Again { from, sent } => {
                require(down.is_none(), "it receives while it is down")?;
                self.receive(event, *from, *sent)
            }
            What::Missed { sent, .. } => {
                self.arrived.insert(*sent);
                let may =
                    omits && self.faults.starts_with("general") || self.faults.ends_with("+loss");
                require(may, "it may not omit to receive")
            }
            What::Lost { sent, cause, .. } => {
                let is_damaged = cause == "damage";
                if is_damaged { &mut self.arrived } else { &mut self.lost }.insert(*sent);
                require(!is_damaged || flips, "a message is damaged, and no bit may flip")
            }
            What::Crash { forgotten, .. } => {
                let time = self.trace.header.time.as_ref();
                require(*forgotten == 0 || time.is_some_and(|t| t.forgetful), "its disk forgets")?;
                require(down.is_none(), "it crashes while it is down")?;
                let (crash, round) = (event.i, event.round);
                self.outages.push(Outage { process: me, crash, restart: u32::MAX, round });
                require(
                    self.faults.starts_with("crash") || self.has_restarts || flips,
                    "it crashes",
                )
            }
            What::Restart { .. } => {
                self.outage(me).ok_or("it restarts while it is up")?.restart = event.i;
                require(self.has_restarts, "it restarts, and crashes are for good")
            }
            What::Flip { .. } | What::FlipRecord { .. } => require(flips, "no bit may flip"),
            What::Timer { .. }
            | What::Request { .. }
            | What::Decide { .. }
            | What::Output { .. } => require(down.is_none(), "it takes a step while it is down"),
            _ => Ok(()),
        }
    }

    fn receive(&mut self, event: &Event, from: u16, sent: u32) -> Result<(), String> {
        let send = self.trace.events.get(sent as usize).filter(|send| {
            let is_to_me = matches!(send.what, What::Send { to, .. } if to == event.process);
            is_to_me && send.process == from && send.i < event.i && send.round == event.round
        });
        let send = send.ok_or("it receives what was not sent to it")?;
        let is_first = self.arrived.insert(sent);
        require(is_first || self.links == "lossy", "a link that is not lossy repeats a message")?;
        let link = ((from, send.copy), (event.process, event.copy));
        let before = self.latest.insert(link, (sent, event.at.unwrap_or(0)));
        let is_in_order = before.is_none_or(|(before, _)| before <= sent);
        require(is_in_order || !self.is_fifo, "a FIFO link reorders messages")
    }

    /// Checks that at most f processes are faulty.
    fn faulty(&self, ending: Ending) -> Result<(), String> {
        // A process that is down can still come back, or has stopped because of a flipped bit.
        let is_open = self.has_restarts && ending == Ending::Prefix || self.faults.contains("flip");
        let down = self.outages.iter().filter(|one| one.restart == u32::MAX).map(|one| one.process);
        let named = self.trace.header.faulty.iter().filter(|one| one.kind != "flip");
        let named = named.filter(|one| one.kind != "crash" || !is_open).map(|one| one.process);
        let faulty: BTreeSet<u16> = named.chain(down.filter(|_| !is_open)).collect();
        require(faulty.len() <= self.trace.header.f.into(), "more than f processes are faulty")
    }

    /// Checks that the message of an event has arrived, or need not have.
    fn arrival(&self, send: &Event, ending: Ending) -> Result<(), String> {
        let What::Send { to, .. } = send.what else { return Ok(()) };
        let from = send.process;
        let has_traitor = self.is(from, "traitor") || self.is(to, "traitor");
        if self.arrived.contains(&send.i) || self.links == "lossy" || has_traitor {
            return Ok(());
        }
        let latest = self.latest.get(&((from, 0), (to, 0)));
        let is_skipped = self.is_fifo && latest.is_some_and(|(later, _)| *later > send.i);
        require(!is_skipped || self.has_restarts, "a FIFO link skips it")?;
        // A process that is faulty in a loop crashes after any number of turns.
        let crashes = |who: u16, since: fn(&Outage) -> u32| {
            let hits = |one: &Outage| one.process == who && since(one) > send.i;
            self.is(who, "crash") || self.outages.iter().any(hits)
        };
        let sender_crashes = self.links != "strong" && crashes(from, |one| one.crash);
        if sender_crashes || crashes(to, |one| one.restart) {
            return Ok(());
        }
        let is_lost = is_skipped || self.lost.contains(&send.i);
        require(!is_lost, "it is lost on a reliable link, and neither end crashes")?;
        let Ending::Fair(since) = ending else { return Ok(()) };
        let is_loop =
            self.trace.header.time.as_ref().is_some_and(|time| time.plan.circle.is_some());
        let goes_on = is_loop && latest.is_some_and(|(_, at)| *at >= since);
        require(send.at.unwrap_or(0) >= since || goes_on, "it must arrive, and never does")
    }
}

#[cfg(test)]
mod tests;
