//! The successors of a state.

pub(crate) mod collapse;
mod events;
mod general;
mod gst;
pub(crate) mod offers;
mod plain;
mod record;
pub(crate) mod shortcuts;
pub(crate) mod spies;

use std::time::Instant;

use self::offers::Sink;
use self::shortcuts::Shortcuts;
use super::model::compound::Locals;
use super::model::print::Fingerprint;
use super::model::step::{Kind, Step};
use super::model::tables::Tables;
use super::model::taken::phase;
use super::model::transition::{Case, WEAK};
use super::question::cut_off::CutOff;
use super::question::scope::Scope;
use super::question::symmetry::Symmetry;
use super::state::orbits::Orbits;
use super::state::{Roll, Spent, State, Wires, members};
use crate::question::{Progress, Stop};

/// What else is known of a state once it was expanded.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Expanded {
    /// If nothing more must happen: the ledger, and the case for the judge.
    pub(crate) end: Option<(u32, Case)>,
    /// True if something more must happen, and a bound forbids it.
    pub(crate) cut_off: CutOff,
}

/// Makes successors.
pub(crate) struct Expander<'s> {
    pub(crate) tables: Tables<'s>,
    pub(crate) scope: &'s Scope,
    pub(crate) n: usize,
    pub(crate) base: Base,
    /// The shortcuts of a worker of a breadth-first search, if it can have any.
    pub(crate) shortcuts: Option<Box<Shortcuts>>,
    out: Vec<u32>,
    /// The messages that the step under way takes, by their places in order.
    pub(crate) gone: Vec<usize>,
    /// The steps before the last one.
    pub(crate) before: Vec<Step>,
    /// What processes can do with what is on its way to them.
    pub(crate) locals: Locals,
    /// Room for a key of these, and for the places of its messages.
    inbox: (Vec<u32>, Vec<usize>),
    /// True if chance is weighed: deliveries are put off only where that changes no probability.
    pub(crate) weighs: bool,
    /// What names may be exchanged, if any.
    pub(crate) orbits: Option<Orbits>,
    /// The bits of a print that are kept.
    pub(crate) mask: Fingerprint,
    /// True if messages that are past are dropped.
    pub(crate) drops: bool,
    /// Who says when to stop, also within a state, and at what time.
    pub(crate) watch: Option<(&'s Progress, Option<Instant>)>,
    /// The reason why it stopped within a state: then not all that this leads to was handed out.
    pub(crate) stopped: Option<Stop>,
    moves: u32,
}

/// Moves between two looks at whether to stop.
const MOVES: u32 = 1 << 12;

/// What all successors of a state have in common.
#[derive(Clone, Copy)]
pub(crate) struct Base {
    pub(crate) print: Fingerprint,
    pub(crate) roll: Roll,
    pub(crate) wires: Wires,
    pub(crate) spent: Spent,
    pub(crate) cut_off: CutOff,
    /// The rules that fired in steps that are put off.
    pub(crate) cited: u64,
    /// True if steps can be plain.
    pub(crate) plain: bool,
    /// True if a process may crash, and if it would be for good.
    pub(crate) crash: (bool, bool),
}

/// What is still owed in a state.
#[derive(Clone, Copy, Default)]
pub(crate) struct Owed {
    pub(crate) messages: bool,
    pub(crate) requests: bool,
    pub(crate) timers: bool,
}

impl<'s> Expander<'s> {
    pub(crate) fn new(tables: Tables<'s>, scope: &'s Scope, n: usize) -> Self {
        let base = Base {
            print: 0,
            roll: Roll::default(),
            wires: Wires::of(scope, false),
            spent: Spent::default(),
            cut_off: CutOff::default(),
            cited: 0,
            plain: false,
            crash: (false, false),
        };
        let drops = tables.source().drops();
        Self {
            tables,
            scope,
            n,
            base,
            shortcuts: None,
            out: Vec::new(),
            gone: Vec::new(),
            before: Vec::new(),
            locals: Locals::default(),
            inbox: Default::default(),
            weighs: false,
            orbits: None,
            mask: Fingerprint::MAX,
            drops,
            watch: None,
            stopped: None,
            moves: 0,
        }
    }

    /// The same for a search that keeps one print for all states that differ by an exchange of
    /// names: of it, the bits of `mask`.
    pub(crate) fn by_orbit(mut self, mask: Fingerprint, symmetry: &'s Symmetry) -> Self {
        self.mask = mask;
        self.orbits = (!symmetry.is_none()).then(|| Orbits::new(symmetry, self.n));
        self
    }

    /// Hands every successor of a state to `sink`.
    pub(crate) fn expand(
        &mut self,
        words: &[u32],
        print: Fingerprint,
        sink: &mut impl Sink,
    ) -> Expanded {
        let state = State { words, n: self.n };
        let spent = state.spent();
        let mut roll = Roll::of(state, &mut self.tables);
        if spent.calm {
            // Nothing fails any more: whoever was to stop has stopped.
            roll.up &= !roll.doomed | roll.traitors;
        }
        let wires = Wires::of(self.scope, spent.calm);
        let (cut_off, crash) = (CutOff::default(), (false, false));
        self.base = Base { print, roll, wires, spent, cut_off, cited: 0, plain: false, crash };
        self.base.plain = self.is_plain();
        self.base.crash = self.crashes();
        if roll.spies != 0 && self.overhear(state, sink) {
            return Expanded { end: None, cut_off: self.base.cut_off };
        }
        if let Some(at) = members(roll.up & roll.first).next() {
            self.requests(state, at, sink);
            self.mishaps(state, at, sink);
            return Expanded { end: None, cut_off: self.base.cut_off };
        }
        let collapse = self.scope.collapse && roll.spies == 0;
        let puts_off = collapse && !wires.fifo && !spent.calm;
        let owed = match puts_off {
            true => self.put_off(state, sink),
            false => self.one_by_one(state, sink),
        };
        if !spent.calm {
            for at in members(roll.down) {
                self.mishaps(state, at, sink);
            }
            self.losses(state, sink);
            self.calm(state, puts_off, sink);
        }
        let all_up = roll.down.count_ones() <= u32::from(self.scope.faulty_max);
        let done = !owed.messages && !owed.requests && !owed.timers;
        let over = done && all_up && (spent.calm || !self.scope.calm);
        let end = over.then(|| (state.ledger(), self.case(state, true)));
        Expanded { end, cut_off: self.base.cut_off }
    }

    /// True if the search must stop now.
    pub(crate) fn must_stop(&mut self) -> bool {
        let asked = || self.watch.and_then(|(progress, deadline)| progress.stop(deadline));
        self.stopped = self.stopped.or_else(asked);
        self.stopped.is_some()
    }

    /// True if the search must stop, as of the last look; looks now and then.
    #[inline]
    pub(crate) fn is_stopped(&mut self) -> bool {
        self.moves = self.moves.wrapping_add(1);
        if self.moves.is_multiple_of(MOVES) { self.must_stop() } else { self.stopped.is_some() }
    }

    /// About how many bytes the tables take, those of the other workers not counted.
    pub(crate) fn bytes(&self) -> u64 {
        let orbits = self.orbits.as_ref().map_or(0, Orbits::bytes);
        self.tables.bytes() + orbits
    }

    /// The case of a state that is not being expanded.
    pub(crate) fn case_of(&mut self, state: State<'_>, settled: bool) -> Case {
        self.base.roll = Roll::of(state, &mut self.tables);
        self.case(state, settled)
    }

    /// True if neither the sender of a message nor its receiver is faulty.
    fn is_between_correct(&mut self, message: u32) -> bool {
        let (roll, info) = (self.base.roll, self.tables.event(message & !WEAK));
        [info.from, info.to].into_iter().all(|who| roll.is_up(who) && roll.mark_of(who) == 0)
    }

    fn case(&mut self, state: State<'_>, settled: bool) -> Case {
        let Roll { down, traitors, doomed, .. } = self.base.roll;
        // A message in flight is not lost yet. It is once the run is complete without it.
        let is_lost = |event: &u32| event & WEAK != 0 && self.is_between_correct(*event);
        let lost = u32::from(state.spent().lost || settled && state.messages().iter().any(is_lost));
        Case { down: down | doomed, traitors, settled, lost }
    }

    /// Every event that changes more than what a process remembers, after the deliveries that
    /// matter to it.
    fn put_off(&mut self, state: State<'_>, sink: &mut impl Sink) -> Owed {
        let roll = self.base.roll;
        let mut owed = Owed::default();
        for at in members(roll.up) {
            let correct = roll.mark_of(at as u16) == 0;
            owed.messages |= self.compounds(state, at, sink) && correct;
            let info = self.tables.seat(state.seats()[at]);
            owed.requests |= info.request.is_some() && correct;
            let running = !info.timers.is_empty();
            owed.timers |= running && correct;
            // Where a calm follows, every run goes on in it.
            self.base.cut_off.timers |= running && !self.timers_left() && !self.scope.calm;
        }
        owed
    }

    /// Lets an event happen to a process, in full and cut short by a crash.
    #[inline(always)]
    pub(crate) fn happens(
        &mut self,
        state: State<'_>,
        process: u16,
        kind: Kind,
        event: u32,
        sink: &mut impl Sink,
    ) {
        self.lands(state, process, kind, event, sink);
        let (crash, for_good) = self.base.crash;
        if crash && !matches!(kind, Kind::Crash | Kind::Flip) {
            let cut = self.tables.cut(event, for_good);
            self.cut_short(state, (process, kind, cut), sink);
        }
    }

    /// A function of its own, so that the loops over events stay short.
    #[inline(never)]
    fn cut_short(
        &mut self,
        state: State<'_>,
        (process, kind, cut): (u16, Kind, u32),
        sink: &mut impl Sink,
    ) {
        self.lands(state, process, kind, cut, sink);
    }

    #[inline(always)]
    fn lands(
        &mut self,
        state: State<'_>,
        process: u16,
        kind: Kind,
        event: u32,
        sink: &mut impl Sink,
    ) {
        let seat = state.seats()[usize::from(process)];
        let (from, to) = self.tables.land(seat, event);
        for at in from..to {
            let step = Step { kind, process, event, landing: at - from };
            self.land(state, seat, step, at as usize, sink);
        }
    }

    /// Hands out where the last step of a move lands, if it may be taken and changes anything.
    #[inline(always)]
    pub(crate) fn land(
        &mut self,
        state: State<'_>,
        seat: u32,
        step: Step,
        at: usize,
        sink: &mut impl Sink,
    ) {
        let known = &self.tables.known[at];
        // In the calm it is counted how often a timer goes off, even one that changes nothing.
        let is_paced = self.base.spent.calm && self.scope.pace.is_some();
        let counted = is_paced && (step.kind == Kind::Timer || !known.landing.how.sets.is_empty());
        // A toss changes the state, since the coin then stays as it fell.
        if known.still && !counted && self.gone.is_empty() && known.landing.tosses.is_empty() {
            let cited = known.landing.cited;
            // A lie cannot be repeated for ever if their number is bounded.
            if step.kind == Kind::Word && self.scope.lies.is_some() {
                return;
            }
            if cited == 0 || step.kind != Kind::Deliver {
                return sink.still(step);
            }
            if self.before.is_empty() {
                self.tables.known[at].taken |= self.when();
                return sink.stay(step, cited);
            }
        }
        if !(self.base.plain && self.land_plainly(state, (seat, step), at, sink)) {
            self.land_anyhow(state, seat, step, at, sink);
        }
    }

    /// The mark of a local step that is taken now.
    fn when(&self) -> u8 {
        if self.base.spent.calm { phase::IN_CALM } else { phase::BEFORE_CALM }
    }

    /// The print of the orbit of the state that was put into words last.
    fn orbit_of_out(&mut self, print: Fingerprint) -> Fingerprint {
        let words = std::mem::take(&mut self.out);
        let orbit = self.orbit(State { words: &words, n: self.n }, print);
        self.out = words;
        orbit
    }

    /// The print under which a state is remembered.
    ///
    /// Requests that begin together come in the order of processes. No names can be exchanged until
    /// all have come.
    pub(crate) fn orbit(&mut self, state: State<'_>, print: Fingerprint) -> Fingerprint {
        match &mut self.orbits {
            None => print,
            Some(_) if Roll::of(state, &mut self.tables).first != 0 => print,
            Some(orbits) => orbits.print(state, print, self.scope.fifo, &mut self.tables),
        }
    }
}
