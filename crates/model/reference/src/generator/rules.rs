//! Draws the rules of a protocol on a network: a motif from the textbooks, and random rules.
//!
//! The number of states stays finite. A rule that can fire again and again stores nothing, and
//! sends one message for the one that it consumes, unless a timer triggers it.

use quorate_kernel::{Group, Process, Value};

use super::random::Random;
use super::table::Action::{
    Adopt, Ask, CancelTimer, ChooseValue, Count, Enter, Hear, Ignore, Leave, Load, Mark, Say, Send,
    SetTimer, Stop, Store,
};
use super::table::Trigger::{Boot, Input, Message, Timer};
use super::table::{Action, Guard, Rule, Target, Trigger};

/// The kind of message that goes round for ever. Only motifs send it.
const TOKEN: u8 = 3;

/// The first process, which leads where one does.
const LEADER: Process = Process(0);

/// A protocol while it is drawn.
pub(super) struct Draft<'a> {
    pub(super) random: &'a mut Random,
    pub(super) group: Group,
    /// True if no rule may name a process.
    pub(super) anonymous: bool,
    /// True if no rule may name or order values.
    pub(super) neutral: bool,
    /// True if processes can restart, so that the disk matters.
    pub(super) durable: bool,
    /// True if the protocol may run for ever.
    pub(super) endless: bool,
    pub(super) rules: Vec<Rule>,
}

impl Draft<'_> {
    /// Draws all rules.
    pub(super) fn fill(&mut self) {
        let motif = if self.endless { self.random.below(12) } else { self.random.below(5) };
        match motif {
            0 => self.vote(),
            1 if !self.anonymous => self.coordinator(),
            2 => self.flag(),
            1..=4 => self.free(),
            5 | 6 => self.token(),
            7 | 8 => self.heartbeat(),
            9 => self.counter(),
            10 => self.own_chain(),
            _ => self.lock_by_timer(),
        }
        if self.durable && self.random.percent(70) {
            let recovers = self.random.pick(&[&[Load, Say][..], &[Load], &[Load, Mark]]);
            self.once(Boot, &[Guard::Stored], recovers);
        }
        for _ in 0..self.random.pick(&[0, 1, 1, 2]) {
            self.random_rule();
        }
    }

    fn once(&mut self, trigger: Trigger, guards: &[Guard], actions: &[Action]) {
        let mut actions = actions.to_vec();
        if self.durable && self.random.percent(40) {
            actions.extend(self.random.pick(&[&[Store][..], &[Store], &[Store, Mark], &[Mark]]));
        }
        self.rules.push(Rule { trigger, guards: guards.to_vec(), actions, once: true });
    }

    fn always(&mut self, trigger: Trigger, guards: &[Guard], actions: &[Action]) {
        let (guards, actions) = (guards.to_vec(), actions.to_vec());
        self.rules.push(Rule { trigger, guards, actions, once: false });
    }

    /// Everybody sends its input to all, and announces a value once it has heard enough.
    fn vote(&mut self) {
        let quorum = Guard::Heard(1 + self.random.below(self.group.size()) as u8);
        let prefers = if self.neutral { Guard::NoValue } else { Guard::Smaller };
        self.once(Input, &[], &[Adopt, Send(Target::All, 0)]);
        self.always(Message(0), &[prefers], &[Adopt]);
        self.always(Message(0), &[], &[Hear]);
        self.once(Message(0), &[quorum], &[Say, Ignore(0)]);
    }

    /// The leader announces the first value that it gets, and the others follow it or time out.
    fn coordinator(&mut self) {
        self.once(Input, &[Guard::NoValue], &[Adopt, Send(Target::Process(LEADER), 0)]);
        self.once(Message(0), &[], &[Adopt, Send(Target::All, 1), Ignore(0)]);
        self.once(Message(1), &[], &[Adopt, Say, CancelTimer(0)]);
        if self.random.percent(40) {
            self.once(Input, &[Guard::NotMe(LEADER)], &[SetTimer(0)]);
            self.once(Timer(0), &[], &[Say, Ignore(1)]);
        }
    }

    /// A message only changes what its receiver remembers, and a later event depends on that. A
    /// search puts such deliveries off.
    fn flag(&mut self) {
        let (target, later) =
            (self.target(), self.random.pick(&[Timer(0), Timer(0), Input, Message(1)]));
        let cause = if later == Message(1) { Send(self.target(), 1) } else { SetTimer(0) };
        let start = self.random.pick(&[Boot, Input, Input]);
        self.once(Input, &[], &[Adopt, Send(target, 0)]);
        self.once(start, &[], &[cause]);
        let notes = [
            (Action::Phase(1), Guard::Phase(1)),
            (Hear, Guard::Heard(1)),
            (Adopt, Guard::HasValue),
        ];
        let (note, guard) = self.random.pick(&notes);
        self.always(Message(0), &[], &[note]);
        self.once(later, &[guard], &[Say]);
    }

    /// Random rules only, of which each reacts to what earlier ones do.
    fn free(&mut self) {
        let first = if self.random.percent(75) { Send(self.target(), 0) } else { SetTimer(0) };
        self.once(Input, &[], &[Adopt, first]);
        self.random_rule();
        self.random_rule();
        let trigger = self.trigger();
        let guards = self.guards(trigger);
        self.once(trigger, &guards, &[Say]);
    }

    /// A token goes round for ever. Whoever has it may enter, and its client asks again.
    fn token(&mut self) {
        let named = [Target::Next, Target::Next, Target::Sender, Target::Random];
        let pass = Send(self.random.pick(&named[if self.anonymous { 2 } else { 0 }..]), TOKEN);
        let first = Send(if self.anonymous { Target::Random } else { Target::Next }, TOKEN);
        let holder = if self.anonymous { vec![] } else { vec![Guard::Me(LEADER)] };
        self.once(Boot, &[], &[Ask]);
        let start = self.random.pick(&[Boot, Input]);
        self.once(start, &holder, &[first]);
        let turn = self.turn();
        let guards = self.guards(Message(TOKEN));
        self.always(Message(TOKEN), &guards, &turn);
        if self.random.percent(30) {
            let guard = self.guard(Message(TOKEN));
            self.always(Message(TOKEN), &[guard], &[Stop]);
        }
        let again = self.random.pick(&[&[][..], &[Ask], &[Leave], &[SetTimer(0)]]);
        self.always(Message(TOKEN), &[Guard::FromOther], &[again, &[pass]].concat());
    }

    /// What a process does when it is its turn.
    fn turn(&mut self) -> Vec<Action> {
        let turns = [
            &[Enter, Leave, Ask][..],
            &[Enter, Leave, Ask],
            &[Enter, Leave],
            &[Leave, Ask, Enter],
            &[Enter],
            &[Adopt, Say],
            &[ChooseValue, Say],
        ];
        self.random.pick(&turns).to_vec()
    }

    /// A timer sends the own value again and again.
    fn heartbeat(&mut self) {
        let (target, guards) = (self.target(), self.guards(Timer(0)));
        self.once(Input, &[], &[Adopt, SetTimer(0)]);
        self.always(Timer(0), &guards, &[Send(target, 0), SetTimer(0)]);
        let guards = self.guards(Message(0));
        let heard = [&[Adopt, Say][..], &[Say], &[Adopt, Say, SetTimer(0)], &[Say, SetTimer(1)]];
        let heard = self.random.pick(&heard);
        self.always(Message(0), &guards, heard);
    }

    /// Clients ask again and again, and timers decide who enters.
    fn lock_by_timer(&mut self) {
        self.once(Boot, &[], &[Ask, SetTimer(0)]);
        let (guards, turn) = (self.guards(Timer(0)), self.turn());
        self.always(Timer(0), &guards, &turn);
        let next = self.random.pick(&[SetTimer(0), SetTimer(0), SetTimer(1)]);
        self.always(Timer(0), &[], &[next]);
        if next == SetTimer(1) {
            self.always(Timer(1), &[], &[Leave, Ask, SetTimer(0)]);
        }
    }

    /// A counter runs up to a threshold. A run that is cut earlier looks like a loop of rounds.
    fn counter(&mut self) {
        let limit = self.random.pick(&[3, 7, 20, 21]);
        let (trigger, again) = match self.random.percent(40) {
            true => (Timer(0), SetTimer(0)),
            false => (Message(TOKEN), Send(Target::Next, TOKEN)),
        };
        self.once(Input, &[Guard::Me(LEADER)], &[Adopt, again]);
        if (trigger, limit) == (Timer(0), 21) {
            // One count alone differs from all others, so that no sample of counts shows it.
            self.always(trigger, &[], &[Count(u32::MAX)]);
            self.once(trigger, &[Guard::CountIs(limit)], &[Send(Target::All, 0), Stop]);
            self.always(trigger, &[], &[again]);
        } else {
            self.always(trigger, &[], &[Count(limit)]);
            self.always(trigger, &[Guard::CountBelow(limit)], &[again]);
            self.once(trigger, &[Guard::CountAtLeast(limit)], &[Send(Target::All, 0)]);
        }
        self.once(Message(0), &[], &[Adopt, Say]);
    }

    /// A process sends itself a long or endless chain of messages.
    fn own_chain(&mut self) {
        let limit = self.random.pick(&[2, 32, 33, 34, 70]);
        let guards = if self.anonymous { vec![] } else { vec![Guard::Me(LEADER)] };
        self.once(Input, &guards, &[Adopt, Send(Target::Me, TOKEN)]);
        self.always(Message(TOKEN), &[], &[Count(limit)]);
        let target = self.target();
        self.once(Message(TOKEN), &[Guard::CountAtLeast(limit)], &[Say, Send(target, 0)]);
        let turn = self.random.pick(&[&[][..], &[], &[Ask, Enter, Leave], &[Enter, Leave, Ask]]);
        let ends = if self.random.percent(60) { vec![Guard::CountBelow(limit)] } else { vec![] };
        self.always(Message(TOKEN), &ends, &[turn, &[Send(Target::Me, TOKEN)]].concat());
        self.once(Message(0), &[], &[Adopt, Say]);
    }

    /// Adds a rule that fires once, at a random place.
    fn random_rule(&mut self) {
        let trigger = self.trigger();
        let mut guards = self.guards(trigger);
        if trigger == Message(TOKEN) {
            // A choice that can fail at each link of a chain has too many outcomes.
            guards.retain(|guard| !matches!(guard, Guard::Choice(_)));
        }
        let actions: Vec<Action> = (0..=self.random.below(3)).map(|_| self.action()).collect();
        self.once(trigger, &guards, &actions);
        let (place, last) = (self.random.below(self.rules.len()), self.rules.len() - 1);
        self.rules[place..=last].rotate_right(1);
    }

    /// An event that can happen, by the rules so far.
    fn trigger(&mut self) -> Trigger {
        let caused = |action: &Action| match *action {
            Send(_, kind) => Some(Message(kind)),
            SetTimer(timer) => Some(Timer(timer)),
            _ => None,
        };
        let caused: Vec<_> =
            self.rules.iter().flat_map(|r| &r.actions).filter_map(caused).collect();
        match caused.is_empty() || self.random.percent(20) {
            true => self.random.pick(&[Boot, Input, Input]),
            false => self.random.pick(&caused),
        }
    }

    fn guards(&mut self, trigger: Trigger) -> Vec<Guard> {
        (0..self.random.pick(&[0, 0, 1, 1, 2])).map(|_| self.guard(trigger)).collect()
    }

    fn guard(&mut self, trigger: Trigger) -> Guard {
        let phase = Guard::Phase(self.random.below(2) as u8);
        let coin = Guard::Coin(self.random.below(2) as u64);
        let mut all = vec![phase, Guard::HasValue, Guard::NoValue, Guard::Choice(2), coin];
        if matches!(trigger, Message(_) | Input) {
            all.extend([Guard::Same, Guard::Differs, Guard::Differs]);
            all.extend((!self.neutral).then_some(Guard::Smaller));
        }
        if matches!(trigger, Message(_)) {
            all.extend([Guard::FromOther, Guard::Heard(1), Guard::CountAtLeast(2)]);
        }
        if !self.anonymous {
            all.extend([Guard::Me(self.process()), Guard::NotMe(self.process())]);
        }
        if !self.neutral {
            all.push(Guard::ValueIs(Value(self.random.below(2) as u16)));
        }
        if self.durable {
            all.extend([Guard::Stored, Guard::Marked]);
        }
        self.random.pick(&all)
    }

    fn action(&mut self) -> Action {
        let (kind, timer) = (self.random.below(3) as u8, self.random.below(2) as u8);
        let send = Send(self.target(), kind);
        let mut all = vec![send, send, send, Adopt, Adopt, Say, Say, Say, Hear, Count(3)];
        all.extend([SetTimer(timer), CancelTimer(timer), Action::Phase(1), ChooseValue]);
        all.extend([Ignore(kind), self.random.pick(&[Ask, Enter, Enter, Leave])]);
        all.extend((!self.neutral).then_some(Action::Set(Value(self.random.below(2) as u16))));
        self.random.pick(&all)
    }

    fn target(&mut self) -> Target {
        let mut all = vec![Target::All, Target::Others, Target::Others, Target::Sender];
        all.extend([Target::Me, Target::Random]);
        if !self.anonymous {
            all.extend([Target::Next, Target::Next, Target::Process(self.process())]);
        }
        self.random.pick(&all)
    }

    fn process(&mut self) -> Process {
        Process(self.random.below(self.group.size()) as u16)
    }
}
