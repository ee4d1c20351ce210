//! What goes wrong at one process: crashes, in a step or between two, restarts, flipped bits.

use quorate_kernel::{Bits, Links, Process, Protocol, RecordOf, Stable};
use quorate_semantics::{Code, Occurrence};

use super::steps::{Trial, Turn};
use super::{Body, Entry, Event, Interner, Kept, LocalState, Up};
use crate::flips::{Hit, Read};
use crate::network::model::transition::{Cut, How, Transition};

impl<P: Protocol> Interner<'_, P> {
    /// Every way in which a crash can cut a step short.
    pub(crate) fn cuts(
        &mut self,
        seat: &LocalState<P>,
        up: &Up<P>,
        event: &Event<P>,
        trial: Trial<P>,
        how: How,
        for_good: bool,
    ) -> Vec<Transition> {
        let sender = (seat.process, seat.beginning);
        let mut all = Vec::new();
        let mut kept = up.kept.clone();
        let mut passed = 0;
        // A step that has stored nothing differs from a crash before it only for the ledger, or for
        // a property of states: its message is no longer in flight.
        let is_seen = P::is_observed(self.inquiry.config)
            || !self.is_standard()
                && matches!(event, Event::Request { .. } | Event::Restart { .. });
        for (at, turn) in trial.turns.iter().enumerate() {
            if turn.records.is_empty() && turn.sends.iter().all(|(to, _)| *to == seat.process) {
                continue;
            }
            for stored in 0..=turn.records.len() {
                let written = stored == turn.records.len();
                for reached in self.reaches(seat.process, turn, written) {
                    if at == 0 && stored == 0 && !written && !is_seen {
                        continue;
                    }
                    let cut = Cut { passed, stored: stored as u32, reached };
                    let sets = self.sets(seat.process, &trial.turns[..at]);
                    let lots = how.lots[..turn.lots].to_vec();
                    let how = How { cut: Some(cut), sets, lots, ..how.clone() };
                    let mut left = kept.clone();
                    self.write(&mut left, &turn.records[..stored]);
                    let mut sends = self.sends(sender, &trial.turns[..at]).into_vec();
                    sends.extend(
                        self.sends(sender, std::slice::from_ref(turn))
                            .iter()
                            .filter(|event| written && reached >> self.events_to(**event) & 1 == 1),
                    );
                    let entries = self.entries(seat, Some(event), &trial.turns[..at]);
                    all.extend(self.fallen(seat, left, for_good, entries, sends, (&trial, how)));
                }
            }
            passed += 1;
            self.write(&mut kept, &turn.records);
        }
        all
    }

    fn events_to(&self, event: u32) -> u16 {
        match &self.events[event as usize] {
            Event::Message { to, .. } => to.0,
            _ => 0,
        }
    }

    /// To whom the messages of a turn get that is cut short: to everybody, or over strong links,
    /// where what was sent arrives for sure, to any of them. A property of states can tell too.
    fn reaches(&self, me: Process, turn: &Turn<P>, written: bool) -> Vec<u64> {
        let all = turn.sends.iter().fold(0u64, |set, (to, _)| set | 1 << to.0) & !(1 << me.0);
        match self.inquiry.scope.links {
            _ if !written => vec![0],
            _ if P::is_observed(self.inquiry.config) => subsets(all),
            Links::Strong => subsets(all),
            Links::Reliable | Links::Lossy => vec![all],
        }
    }

    fn write(&self, kept: &mut Kept<P>, records: &[RecordOf<P>]) {
        for record in records {
            kept.stable.apply(record);
            if self.keeps {
                kept.disk.push(record.clone());
            }
        }
    }

    /// A process that goes down with this kept, in every way in which its disk can forget.
    fn fallen(
        &mut self,
        seat: &LocalState<P>,
        kept: Kept<P>,
        for_good: bool,
        mut entries: Vec<Entry<P>>,
        sends: Vec<u32>,
        (trial, how): (&Trial<P>, How),
    ) -> Vec<Transition> {
        entries.push(Entry::Crashed);
        let entry = self.entry(entries);
        let (tosses, cited) = (trial.tosses(), trial.cited);
        let bodies = self.left(kept, for_good);
        let landing = |(forgotten, body)| Transition {
            seat: self.seat(LocalState { body, ..seat.clone() }),
            sends: sends.clone().into(),
            entry,
            tosses: tosses.clone(),
            cited,
            crashed: true,
            silent: false,
            how: Box::new(How { forgotten, ..how.clone() }),
        };
        bodies.into_iter().map(landing).collect()
    }

    /// What is left of a process after a crash, and how many records its disk forgot.
    fn left(&self, kept: Kept<P>, for_good: bool) -> Vec<(u32, Body<P>)> {
        // A property of states may ask what a process has stored, even if it never comes back.
        if for_good && !P::is_observed(self.inquiry.config) {
            return vec![(0, Body::Gone)];
        }
        let most = if self.inquiry.scope.forgetful { kept.disk.len() } else { 0 };
        let forget = |forgotten: usize| {
            if forgotten == 0 {
                return (0, Body::Down(kept.clone()));
            }
            let disk = kept.disk[..kept.disk.len() - forgotten].to_vec();
            (
                forgotten as u32,
                Body::Down(Kept { stable: stored::<P>(self.inquiry.config, &disk), disk, ..kept }),
            )
        };
        (0..=most).map(forget).collect()
    }

    pub(crate) fn crashed(
        &mut self,
        seat: &LocalState<P>,
        up: &Up<P>,
        for_good: bool,
    ) -> Vec<Transition> {
        let entry = self.entry(vec![Entry::Crashed]);
        let bodies = self.left(up.kept.clone(), for_good);
        let landing = |(forgotten, body)| Transition {
            seat: self.seat(LocalState { body, ..seat.clone() }),
            entry,
            crashed: true,
            how: Box::new(How { forgotten, ..How::default() }),
            ..Transition::default()
        };
        bodies.into_iter().map(landing).collect()
    }

    pub(crate) fn restarted(
        &mut self,
        who: Process,
        seat: &LocalState<P>,
        kept: &Kept<P>,
    ) -> Vec<Transition> {
        self.again(who, seat, kept, vec![Entry::Restarted])
    }

    /// A process that boots again with what its disk gives back, if that can be read.
    fn again(
        &mut self,
        who: Process,
        seat: &LocalState<P>,
        kept: &Kept<P>,
        before: Vec<Entry<P>>,
    ) -> Vec<Transition> {
        if kept.damaged {
            return Vec::new();
        }
        let mut kept = kept.clone();
        if self.keeps {
            kept.stable = stored::<P>(self.inquiry.config, &kept.disk);
        }
        self.booted(who, seat.beginning, kept, before)
    }

    /// A process that boots. Nothing happened `before` if it is for the first time.
    pub(crate) fn booted(
        &mut self,
        who: Process,
        beginning: u16,
        kept: Kept<P>,
        before: Vec<Entry<P>>,
    ) -> Vec<Transition> {
        let (mut all, first) = (Vec::new(), before.is_empty());
        let name = self.inquiry.named(beginning, who).unwrap_or(who);
        let copy = self.inquiry.is_copy(beginning, who);
        for trial in self.trials(name, None, &kept, Occurrence::Boot) {
            let sends = self.sends((who, beginning), &trial.turns);
            let (how, tosses) = (trial.how(), trial.tosses());
            let outputs = trial.turns.iter().flat_map(|turn| turn.outputs.iter().cloned());
            let entries = before.iter().cloned().chain(outputs.map(Entry::Output));
            let entry = self.entry(entries.filter(|_| !copy).collect());
            let sets = self.sets(who, &trial.turns);
            let body = Body::Up(Up { fresh: first, ..trial.after });
            let seat = self.seat(LocalState { process: who, beginning, body });
            let (cited, how) = (trial.cited, Box::new(How { sets, ..how }));
            all.push(Transition {
                seat,
                sends,
                entry,
                tosses,
                cited,
                crashed: false,
                silent: false,
                how,
            });
        }
        all
    }

    /// A boot that a crash cuts short.
    pub(crate) fn boot_cut(
        &mut self,
        seat: &LocalState<P>,
        kept: &Kept<P>,
        event: u32,
        for_good: bool,
    ) -> Vec<Transition> {
        if !matches!(self.events[event as usize], Event::Restart { .. }) {
            return Vec::new();
        }
        let mut all = Vec::new();
        for trial in self.trials(seat.process, None, kept, Occurrence::Boot) {
            // Without records, a crash after the boot loses as much, unless links are strong.
            let is_exact = !self.is_standard() || self.inquiry.scope.links == Links::Strong;
            if !is_exact && trial.turns.iter().all(|turn| turn.records.is_empty()) {
                continue;
            }
            let how = trial.how();
            let up = Up { kept: kept.clone(), ..trial.after.clone() };
            let event = Event::Restart { who: seat.process };
            all.extend(self.cuts(seat, &up, &event, trial, how, for_good));
        }
        all
    }

    /// Flipped bits of the state, or of a stored record.
    pub(crate) fn flipped(&mut self, seat: &LocalState<P>, up: &Up<P>) -> Vec<Transition> {
        let protection = self.inquiry.scope.protection;
        let mut all = Vec::new();
        for (bits, read) in self.hits(&up.state, protection.states) {
            let how = How { bits: Some((None, bits)), ..How::default() };
            match read {
                Read::Data(state) => all.push(self.hit(seat, Up { state, ..up.clone() }, how)),
                Read::Error if up.kept.damaged => {
                    let body = Body::Down(up.kept.clone());
                    let seat = self.seat(LocalState { body, ..seat.clone() });
                    let entry = self.entry(vec![Entry::Crashed]);
                    let (crashed, how) = (true, Box::new(how));
                    all.push(Transition { seat, entry, crashed, how, ..Transition::default() });
                }
                Read::Error => {
                    let before = vec![Entry::Crashed, Entry::Restarted];
                    let booted = self.again(seat.process, seat, &up.kept, before);
                    let by = |one: Transition| {
                        let how = How { bits: how.bits.clone(), ..*one.how };
                        Transition { how: Box::new(how), ..one }
                    };
                    all.extend(booted.into_iter().map(by));
                }
            }
        }
        for (at, record) in up.kept.disk.iter().enumerate() {
            for (bits, read) in self.hits(record, protection.records) {
                let how = How { bits: Some((Some(at as u32), bits)), ..How::default() };
                let mut up = up.clone();
                match read {
                    Read::Data(record) => up.kept.disk[at] = record,
                    Read::Error => up.kept.damaged = true,
                }
                all.push(self.hit(seat, up, how));
            }
        }
        all
    }

    fn hit(&mut self, seat: &LocalState<P>, up: Up<P>, how: How) -> Transition {
        let number = self.seat(LocalState { body: Body::Up(up), ..seat.clone() });
        Transition { seat: number, how: Box::new(how), ..Transition::default() }
    }

    /// For every effect that flipped bits can have on a datum: the bits, and the data read then.
    /// Flips that change nothing are left out.
    ///
    /// Plain data are hit by one bit after another, which comes to the same. Only with a code it
    /// matters that several flip before the data are read.
    pub(crate) fn hits<T: Bits + Clone>(
        &mut self,
        datum: &T,
        code: Code,
    ) -> Vec<(Vec<u32>, Read<T>)> {
        let domain = P::domain(self.inquiry.config);
        let most = if code == Code::Plain { 1 } else { self.inquiry.scope.flips.into() };
        // Unchanged data have the number 1 here, and a detected error 0.
        let hits = self.flips.all((datum, 1), code, domain, most).into_iter();
        let read = |(hit, changed): (Hit, Option<T>)| match (hit.becomes, changed) {
            (_, Some(changed)) => Some((hit.bits, Read::Data(changed))),
            (0, None) => Some((hit.bits, Read::Error)),
            (_, None) => None,
        };
        hits.filter_map(read).collect()
    }
}

/// What a disk with these records gives back.
fn stored<P: Protocol>(config: &P::Config, disk: &[RecordOf<P>]) -> P::Stable {
    let mut stable = P::blank(config);
    for record in disk {
        stable.apply(record);
    }
    stable
}

/// Every subset of a set of processes.
fn subsets(all: u64) -> Vec<u64> {
    let mut subsets = vec![all];
    let mut now = all;
    while now > 0 {
        now = (now - 1) & all;
        subsets.push(now);
    }
    subsets
}

#[cfg(test)]
mod tests {
    use crate::network::protocol::falls::subsets;

    #[test]
    fn every_subset_comes_once() {
        let mut all = subsets(0b1011);
        all.sort_unstable();
        assert_eq!(all, [0, 1, 2, 3, 8, 9, 10, 11]);
    }
}
