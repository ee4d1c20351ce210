//! What was asked of a source, in order: asked the same again, it gives out the same numbers.
//!
//! Numbers are given out as things are met, so that a number means nothing without the questions
//! before it. A search that is to go on later keeps these, which is less than the things themselves
//! and needs no protocol to know how its states are written down. Several hosts answer all
//! questions of all of them in one order, and so give out the same numbers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use quorate_kernel::Protocol;
use rustc_hash::FxHashSet;

use super::{Body, Event, Interner};
use crate::network::model::calls::{Asked, Call};
use crate::network::model::compound::Local;
use crate::network::model::hosts::Hosts;
use crate::network::model::print::scramble;
use crate::network::model::seats::SeatInfo;
use crate::network::model::source::Model;
use crate::network::model::transition::{Case, EventInfo, Image, Root, Thing, Transition, Waiting};
use crate::network::question::symmetry::Symmetry;

/// The tables of one search, with what was asked of them.
pub(crate) struct Logged<'q, P: Protocol> {
    pub(crate) roles: Interner<'q, P>,
    /// The states that runs begin with.
    pub(crate) begun: Vec<Root>,
    log: Option<Vec<Asked>>,
    /// The seats from which words are asked next.
    from: Vec<u32>,
    /// The other hosts of the search, if there are any.
    pub(crate) hosts: Option<&'q Hosts>,
    /// The questions that were answered in the order of all hosts. Again, they number nothing.
    agreed: FxHashSet<Box<[Call]>>,
    /// Those that gave out no number here, and that the other hosts were not told yet.
    untold: Vec<Call>,
    /// The bytes that hosts have given to the next [`Model::gather`].
    gathered: BTreeMap<usize, Vec<u8>>,
    /// A digest of the sizes of the tables after the last one, which all hosts must share.
    sizes: u64,
}

/// The last byte of a broadcast: questions, or bytes that are gathered.
const CALLS: u8 = 0;
const GATHERED: u8 = 1;

impl<'q, P: Protocol> Logged<'q, P> {
    pub(crate) fn new(roles: Interner<'q, P>, keeps: bool) -> Self {
        Self {
            roles,
            begun: Vec::new(),
            log: keeps.then(Vec::new),
            from: Vec::new(),
            hosts: None,
            agreed: FxHashSet::default(),
            untold: Vec::new(),
            gathered: BTreeMap::new(),
            sizes: 0,
        }
    }

    /// Has all hosts answer a question at the same place in their order. If it gives out no
    /// number, the place does not matter: then this host does not wait, and tells the others later.
    fn agree(&mut self, calls: &[Call]) {
        let Some(hosts) = self.hosts.filter(|_| !self.agreed.contains(calls)) else { return };
        self.untold.extend(calls);
        if calls.iter().all(|call| self.numbers_nothing(*call)) {
            self.agreed.insert(calls.into());
            return;
        }
        self.tell(hosts);
        // All before the own broadcast is answered too: it may be what is asked next.
        loop {
            match self.follow(hosts) {
                None => return hosts.lose(),
                Some(from) if from == hosts.index => return,
                Some(_) => {}
            }
        }
    }

    /// Broadcasts the questions that the other hosts were not told yet.
    fn tell(&mut self, hosts: &Hosts) {
        let words = self.untold.drain(..).flat_map(Call::words);
        hosts.broadcast(words.flat_map(u64::to_le_bytes).chain([CALLS]).collect(), false);
    }

    /// True if the answer to a question names only what has a number already. This is tried out,
    /// and what it numbers is forgotten. The checks of symmetry and of past messages cannot forget.
    fn numbers_nothing(&mut self, call: Call) -> bool {
        let roles = &mut self.roles;
        if roles.is_mirrored() || roles.drops() {
            return false;
        }
        let before = roles.sizes();
        match call {
            Call::Land(seat, event) => drop(roles.landed(seat, event)),
            Call::Enter(ledger, process, entry) => _ = roles.entered(ledger, process, entry),
            Call::Judge(..) => {}
            _ => return false,
        }
        let is_same = roles.sizes() == before;
        roles.truncate(before);
        is_same
    }

    /// Takes the next broadcast, and returns its sender; `None` if a host is lost, or its tables
    /// differ.
    fn follow(&mut self, hosts: &Hosts) -> Option<usize> {
        let (from, mut bytes) = hosts.take_broadcast()?;
        if bytes.pop()? == GATHERED {
            let sizes = bytes.split_off(bytes.len().checked_sub(8)?);
            self.gathered.insert(from, bytes);
            return (sizes == self.sizes.to_le_bytes()).then_some(from);
        }
        let words: Vec<u64> =
            bytes.as_chunks().0.iter().map(|word| u64::from_le_bytes(*word)).collect();
        let calls: Box<[Call]> =
            words.as_chunks().0.iter().map(|one| Call::of(*one)).collect::<Option<_>>()?;
        for question in calls.split_inclusive(|call| !matches!(call, Call::From(_))) {
            if self.agreed.insert(question.into()) {
                for call in question {
                    self.can_ask(*call).then(|| self.ask(*call))?;
                }
            }
        }
        Some(from)
    }

    /// Finds which names may be exchanged, and where runs begin; false if that has to be done
    /// again.
    pub(crate) fn begin(&mut self) -> bool {
        self.ask(Call::Begin);
        !self.roles.has_lapsed()
    }

    /// Asks everything again; false if an answer is another, or a question is about nothing that
    /// there is.
    pub(crate) fn replay(&mut self, log: &[Asked]) -> bool {
        log.iter().all(|(call, answer)| self.can_ask(*call) && self.ask(*call) == *answer)
    }

    /// True if all that a question names is there: what a search asks is, a file can hold anything.
    fn can_ask(&self, call: Call) -> bool {
        let Interner { seats, events, ledgers, entries, .. } = &self.roles;
        let is_in = |number: u32, count: usize| (number as usize) < count;
        match call {
            Call::Begin | Call::Words => true,
            Call::Land(seat, event) | Call::Past(seat, event) => self.can_land(seat, event),
            Call::Cut(event, _) | Call::Garbled(event) => is_in(event, events.len()),
            Call::Enter(ledger, process, entry) => {
                let process = usize::from(process) < self.roles.inquiry.seats();
                process && is_in(ledger, ledgers.len()) && is_in(entry, entries.len())
            }
            Call::Judge(ledger, _) => is_in(ledger, ledgers.len()),
            Call::From(seat) => is_in(seat, seats.len()),
        }
    }

    /// True if an event can happen to the process of a seat.
    fn can_land(&self, number: u32, event: u32) -> bool {
        let roles = &self.roles;
        let Some(seat) = roles.seats.get_index(number as usize) else { return false };
        let Some(happens) = roles.events.get_index(event as usize) else { return false };
        let within = match happens {
            Event::Cut { event, .. } => &roles.events[*event as usize],
            other => other,
        };
        let asks = matches!(within, Event::Request { .. }) && matches!(seat.body, Body::Up(_));
        let beginning = usize::from(seat.beginning);
        roles.receiver(event) == seat.process.0
            && !(asks && roles.next_request(number, beginning).is_none())
    }

    pub(crate) fn symmetry(&self) -> (Symmetry, Arc<AtomicBool>) {
        let mirrors = &self.roles.mirrors;
        (mirrors.symmetry.clone(), Arc::clone(&mirrors.lapsed))
    }

    fn ask(&mut self, call: Call) -> u64 {
        match call {
            Call::Begin => {
                self.agreed.clear();
                self.roles.find_symmetry();
                self.begun = self.roles.roots();
                let words = self.begun.iter().flat_map(|root| root.words.iter());
                let answer = digest(words.map(|word| u64::from(*word)));
                self.note(call, answer)
            }
            Call::Land(seat, event) => digest_of(&self.land(seat, event)),
            Call::Cut(event, for_good) => self.cut(event, for_good).into(),
            Call::Garbled(event) => self.garbled(event).into(),
            Call::Enter(ledger, process, entry) => self.enter(ledger, process, entry).into(),
            Call::Judge(ledger, case) => self.judge(ledger, case),
            Call::Past(seat, event) => self.is_past(seat, event).into(),
            Call::From(seat) => {
                self.from.push(seat);
                0
            }
            Call::Words => {
                let seats = std::mem::take(&mut self.from);
                digest(self.signed_words(&seats).iter().map(|word| u64::from(*word)))
            }
        }
    }

    fn note(&mut self, call: Call, answer: u64) -> u64 {
        if let Some(log) = &mut self.log {
            log.push((call, answer));
        }
        answer
    }
}

fn digest(words: impl Iterator<Item = u64>) -> u64 {
    words.fold(0, |sum, word| scramble(sum ^ scramble(word.wrapping_add(1))))
}

fn digest_of(landings: &[Transition]) -> u64 {
    digest(landings.iter().flat_map(|landing| {
        let head = [landing.seat.into(), landing.entry.into(), landing.cited];
        head.into_iter().chain(landing.sends.iter().map(|event| u64::from(*event)))
    }))
}

impl<P: Protocol> Model for Logged<'_, P> {
    fn seats(&self, from: usize) -> &[Arc<SeatInfo>] {
        self.roles.seats(from)
    }

    fn events(&self, from: usize) -> &[EventInfo] {
        self.roles.events(from)
    }

    fn roots(&mut self) -> Vec<Root> {
        self.begun.clone()
    }

    fn land(&mut self, seat: u32, event: u32) -> Vec<Transition> {
        self.agree(&[Call::Land(seat, event)]);
        let landings = self.roles.land(seat, event);
        if self.log.is_some() {
            self.note(Call::Land(seat, event), digest_of(&landings));
        }
        landings
    }

    fn cut(&mut self, event: u32, for_good: bool) -> u32 {
        self.agree(&[Call::Cut(event, for_good)]);
        let cut = self.roles.cut(event, for_good);
        self.note(Call::Cut(event, for_good), cut.into());
        cut
    }

    fn garbled(&mut self, event: u32) -> u32 {
        self.agree(&[Call::Garbled(event)]);
        let garbled = self.roles.garbled(event);
        self.note(Call::Garbled(event), garbled.into());
        garbled
    }

    fn enter(&mut self, ledger: u32, process: u16, entry: u32) -> u32 {
        self.agree(&[Call::Enter(ledger, process, entry)]);
        let after = self.roles.enter(ledger, process, entry);
        self.note(Call::Enter(ledger, process, entry), after.into());
        after
    }

    fn judge(&mut self, ledger: u32, case: Case) -> u64 {
        self.agree(&[Call::Judge(ledger, case)]);
        let broken = self.roles.judge(ledger, case);
        self.note(Call::Judge(ledger, case), broken)
    }

    fn local(&self, key: &[u32]) -> Option<Arc<Local>> {
        self.roles.local(key)
    }

    fn keep_local(&mut self, key: &[u32], local: &Arc<Local>) {
        self.roles.keep_local(key, local);
    }

    fn drops(&self) -> bool {
        self.roles.drops()
    }

    fn is_past(&mut self, seat: u32, event: u32) -> bool {
        self.agree(&[Call::Past(seat, event)]);
        let past = self.roles.is_past(seat, event);
        self.note(Call::Past(seat, event), past.into());
        past
    }

    fn signed_words(&mut self, seats: &[u32]) -> Box<[u32]> {
        self.agree(&seats.iter().copied().map(Call::From).chain([Call::Words]).collect::<Vec<_>>());
        let words = self.roles.signed_words(seats);
        for seat in seats {
            self.note(Call::From(*seat), 0);
        }
        self.note(Call::Words, digest(words.iter().map(|word| u64::from(*word))));
        words
    }

    fn undecided(&self, ledger: u32) -> u64 {
        self.roles.undecided(ledger)
    }

    fn waiting(&self, requirement: usize, before: (u32, Case), entry: (u16, u32)) -> Waiting {
        self.roles.waiting(requirement, before, entry)
    }

    fn group_size(&self) -> usize {
        self.roles.group_size()
    }

    fn persistent(&self) -> u64 {
        self.roles.persistent()
    }

    fn is_round_invariant(&self) -> bool {
        self.roles.is_round_invariant()
    }

    fn images(&mut self, from: usize) -> Vec<Image> {
        self.roles.images(from)
    }

    fn lowest(&mut self, thing: Thing, number: u32) -> Option<u32> {
        self.roles.lowest(thing, number)
    }

    fn lowered(&mut self, thing: Thing, number: u32, by: i64) -> u32 {
        self.roles.lowered(thing, number, by)
    }

    fn gather(&mut self, mut bytes: Vec<u8>) -> Option<Vec<Vec<u8>>> {
        let Some(hosts) = self.hosts else { return Some(vec![bytes]) };
        self.tell(hosts);
        bytes.extend(self.sizes.to_le_bytes().into_iter().chain([GATHERED]));
        hosts.broadcast(bytes, true);
        while self.gathered.len() < hosts.count {
            if self.follow(hosts).is_none() {
                hosts.lose();
                return None;
            }
        }
        self.sizes = digest(self.roles.sizes().into_iter().map(|size| size as u64));
        Some(std::mem::take(&mut self.gathered).into_values().collect())
    }

    fn log(&self) -> &[Asked] {
        self.log.as_deref().unwrap_or_default()
    }

    fn bytes(&self) -> u64 {
        self.roles.bytes() + size_of_val(self.log()) as u64
    }
}

#[cfg(test)]
mod tests {
    use quorate_kernel::{Domain, Group, Links, Process, ProcessSet, Value};
    use quorate_protocols::consensus::mmr::{Config, Mmr};

    use super::*;
    use crate::network::question::scope::{Beginning, Inquiry, Scope};

    /// With a process that is asked nothing, and one that is a traitor.
    fn inquiry(config: &Config) -> Inquiry<'_, Mmr> {
        Inquiry {
            group: Group { n: 3, f: 0 },
            config,
            scope: Scope { collapse: true, crashes: 1, ..Scope::of(Links::Reliable) },
            beginnings: vec![Beginning {
                traitors: [Process(2)].into_iter().collect(),
                doomed: ProcessSet::new(),
                origin: None,
                requests: vec![(1, vec![(0, Value(0))]), (0, Vec::new()), (0, Vec::new())],
            }],
            requirements: Vec::new(),
            budget: Default::default(),
            wide: false,
        }
    }

    /// A file can hold any question: whatever it is, it has an answer, or it is not asked.
    #[test]
    fn questions_about_nothing_that_there_is_are_not_asked() {
        let config = Config { domain: Domain::BINARY, confirm: true, delay_ticks: 10 };
        let inquiry = inquiry(&config);
        let mut known = Logged::new(Interner::new(&inquiry), true);
        assert!(known.begin());
        let (far, case) = (u32::MAX, Case { down: !0, traitors: !0, settled: true, lost: 9 });
        for call in [
            Call::Land(far, 0),
            Call::Land(0, far),
            Call::Cut(far, true),
            Call::Garbled(far),
            Call::Enter(far, 0, 0),
            Call::Enter(0, 3, 0),
            Call::Enter(0, 0, far),
            Call::Judge(far, case),
            Call::Past(far, 0),
            Call::Past(0, far),
            Call::From(far),
        ] {
            assert!(!known.replay(&[(call, 0)]), "{call:?}");
        }
        let (seats, events) =
            (known.roles.seats.len() as u32, known.roles.events.len().min(20) as u32);
        let mut asked = 0;
        for event in 0..events {
            for call in [Call::Cut(event, true), Call::Garbled(event)] {
                assert!(known.can_ask(call));
                known.ask(call);
            }
        }
        let each =
            (0..seats.min(8)).flat_map(|seat| (0..2 * events).map(move |event| (seat, event)));
        for (seat, event) in each {
            for call in [Call::Land(seat, event), Call::Past(seat, event), Call::From(seat)] {
                if known.can_ask(call) {
                    known.ask(call);
                    asked += 1;
                }
            }
        }
        assert!(asked > seats, "some of them can be asked");
        known.ask(Call::Words);
        known.ask(Call::Judge(0, case));
        let log = known.log().to_vec();
        let mut again = Logged::new(Interner::new(&inquiry), true);
        assert!(again.replay(&log), "what was asked can be asked again");
        let mut nothing = Logged::new(Interner::new(&inquiry), true);
        assert!(!nothing.replay(&log[1..]), "before it has begun there is nothing to ask about");
    }
}
