//! The ledgers of a search, and what judges say of them (docs/model.md, Judging).

use quorate_kernel::engine::Step;
use quorate_kernel::{Class, End, Ledger, LedgerOf, Process, ProcessSet, Protocol, Seen};

use super::{Body, Entry, Event, Interner, LocalState};
use crate::network::model::transition::{Case, Thing, Transition, Waiting};
use crate::network::question::run::STEP_TICKS;

/// A time far beyond that of any step. A ledger that is the same with it does not keep the time.
const MUCH_LATER: u64 = 1 << 40;

fn observe<P: Protocol>(ledger: &mut LedgerOf<P>, who: Process, at: u64, entry: &Entry<P>) {
    match entry {
        Entry::Input(input) => ledger.observe(who, at, Seen::Input(input)),
        Entry::Output(output) => ledger.observe(who, at, Seen::Output(output)),
        Entry::Crashed => ledger.crashed(who, at),
        Entry::Restarted => ledger.restarted(who, at),
        Entry::Step(step) => ledger.stepped(who, &**step),
    }
}

impl<P: Protocol> Interner<'_, P> {
    /// Adds to each transition what it changes, where properties of states are judged. `cause` is
    /// the local state before and the event; there is none for a first boot.
    pub(super) fn observed(
        &mut self,
        cause: Option<(&LocalState<P>, &Event<P>)>,
        mut all: Vec<Transition>,
    ) -> Vec<Transition> {
        for landing in all.iter_mut().filter(|_| P::is_observed(self.inquiry.config)) {
            let Some(step) = self.change(cause, landing) else { continue };
            let mut entries = self.entries_of(landing.entry).to_vec();
            entries.push(Entry::Step(Box::new(step)));
            (landing.entry, landing.silent) = (self.entry(entries), false);
        }
        all
    }

    /// What a transition changes of the global state; `None` if nothing.
    fn change(
        &self,
        cause: Option<(&LocalState<P>, &Event<P>)>,
        landing: &Transition,
    ) -> Option<Step<P>> {
        let (after, group) = (&self.seats[landing.seat as usize], self.inquiry.group);
        let traitors = &self.inquiry.beginnings[usize::from(after.beginning)].traitors;
        let is_honest = |who: Process| who.0 < group.n && !traitors.contains(who);
        let (state, kept) = match &after.body {
            Body::Up(up) if is_honest(after.process) => (Some(up.state.clone()), &up.kept),
            Body::Down(kept) => (None, kept),
            _ => return (cause.is_none() && after.process.0 < group.n).then(Step::hidden),
        };
        let event = cause.map(|(_, event)| match event {
            Event::Cut { event, .. } => &self.events[*event as usize],
            event => event,
        });
        let received = match event {
            Some(Event::Message { from, message, .. })
                if is_honest(*from) && !self.inquiry.scope.any_number =>
            {
                Some((*from, message.clone()))
            }
            _ => None,
        };
        let sent = landing.sends.iter().filter_map(|event| match &self.events[*event as usize] {
            Event::Message { to, message, .. } if to.0 < group.n => Some((*to, message.clone())),
            _ => None,
        });
        let step =
            Step { received, sent: sent.collect(), state, stable: Some(kept.stable.clone()) };
        let is_still = cause.is_some_and(|(before, _)| before == after);
        (!is_still || step.received.is_some() || !step.sent.is_empty()).then_some(step)
    }

    pub(crate) fn end(&self, case: Case) -> End {
        let set = |mask: u64| -> ProcessSet {
            self.inquiry.group.processes().filter(|p| mask >> p.0 & 1 == 1).collect()
        };
        End {
            group: self.inquiry.group,
            faulty: set(case.down | case.traitors),
            liars: set(case.traitors),
            settled: case.settled,
            deadline: u64::MAX,
            calm_from: 0,
            over_at: 0,
            lost: Some(case.lost > 0),
        }
    }

    /// True if all requirements are standard, so that none looks at times or at lost outputs.
    pub(crate) fn is_standard(&self) -> bool {
        self.inquiry.requirements.iter().all(|one| one.is_standard())
    }

    /// The logical time of the step after one of this time; 0 if no requirement looks at times.
    fn after(&self, clock: u64) -> u64 {
        if self.is_standard() { 0 } else { clock + STEP_TICKS }
    }

    /// The ledger after an entry of a process. The clock advances only if the ledger keeps the
    /// time, so that a ledger without times has no more states because of the clock.
    pub(crate) fn entered(&mut self, ledger: u32, process: u16, entry: u32) -> u32 {
        if entry == 0 {
            return ledger;
        }
        let (before, clock) = &self.ledgers[ledger as usize];
        let at = |time: u64| {
            let mut ledger = before.clone();
            for entry in &self.entries[entry as usize] {
                observe(&mut ledger, Process(process), time, entry);
            }
            ledger
        };
        let now = self.after(*clock);
        let after = at(now);
        let clock = if now > 0 && after != at(now + MUCH_LATER) { now } else { *clock };
        self.ledgers.insert_full((after, clock)).0 as u32
    }

    /// The ledger after the first boot of a process. All boot at time 0.
    pub(crate) fn entered_at_boot(&mut self, ledger: u32, who: Process, entry: u32) -> u32 {
        let mut after = self.ledgers[ledger as usize].0.clone();
        self.entries[entry as usize].iter().for_each(|entry| observe(&mut after, who, 0, entry));
        let after = self.ledgers.insert_full((after, 0)).0 as u32;
        if self.is_mirrored() {
            self.make_known(Thing::Ledger, after);
        }
        after
    }

    /// True if some ledger depends on the times of steps.
    pub(crate) fn keeps_times(&self) -> bool {
        self.ledgers.iter().any(|(_, clock)| *clock > 0)
    }

    /// The requirements that are broken: bit k stands for requirement k.
    pub(crate) fn judged(&mut self, ledger: u32, case: Case) -> u64 {
        let (ledger, clock) = &self.ledgers[ledger as usize];
        let broken = |settled: bool| {
            let end = End { over_at: *clock, ..self.end(Case { settled, ..case }) };
            let requirements = self.inquiry.requirements.iter().enumerate();
            let broken = requirements.filter(|(_, one)| one.judge(ledger, &end).is_err());
            broken.fold(0u64, |set, (at, _)| set | 1 << at)
        };
        let (now, in_the_end) = (broken(false), broken(true));
        self.owed |= now ^ in_the_end;
        if case.settled { in_the_end } else { now }
    }

    /// The requirements of some classes: bit k stands for requirement k.
    pub(crate) fn of_class(&self, is: fn(Class) -> bool) -> u64 {
        let requirements = self.inquiry.requirements.iter().enumerate();
        requirements.filter(|(_, one)| is(one.class)).fold(0, |set, (at, _)| set | 1 << at)
    }

    /// Who waits and who is served for one requirement, at the moments of a step with this entry.
    /// The moment before the step is among them.
    pub(crate) fn waiting_in(
        &self,
        requirement: usize,
        (ledger, case): (u32, Case),
        (process, entry): (u16, u32),
    ) -> Waiting {
        let (mut ledger, clock) = self.ledgers[ledger as usize].clone();
        let (who, now) = (Process(process), self.after(clock));
        let end = End { over_at: now, ..self.end(case) };
        let mut waiting = Waiting::default();
        let mut judge = |ledger: &LedgerOf<P>, has_changed: bool| {
            let Err(breach) = self.inquiry.requirements[requirement].judge(ledger, &end) else {
                return waiting.served = u64::MAX;
            };
            let witnesses = end.group.processes().filter(|p| breach.concerns(*p));
            waiting.witnesses |= witnesses.fold(0, |set, p| set | 1 << p.0);
            waiting.served |= u64::from(has_changed && !breach.concerns(who)) << process;
        };
        judge(&ledger, false);
        for entry in &self.entries[entry as usize] {
            let before = ledger.clone();
            observe(&mut ledger, who, now, entry);
            judge(&ledger, ledger != before);
        }
        waiting
    }
}
