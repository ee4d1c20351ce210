//! Generates the rules of a message-passing protocol: one textbook pattern plus random rules.
//!
//! The state space stays finite: a rule that can fire repeatedly stores nothing, and sends one
//! message per message consumed unless a timer triggers it.

use quorate_kernel::{Group, Process, Value};

use super::random::Random;
use super::rule_table::RuleAction::{
    Adopt, Announce, CancelTimer, ChooseValue, Count, Enter, Ignore, Leave, Load, Mark,
    RecordSender, RequestLock, Send, SetTimer, Stop, Store,
};
use super::rule_table::RuleTrigger::{Boot, Input, Message, Timer};
use super::rule_table::{GuardedCommand, RuleAction, RuleGuard, RuleTrigger, SendTarget};

/// The message kind of a token, which can circulate for ever in a generated protocol. Random rules
/// never send it.
const TOKEN: u8 = 3;

/// The process that acts as leader or initiator in generated protocols that have one.
const LEADER: Process = Process(0);

/// The constraints on a protocol being generated, and its rules so far.
pub(super) struct RuleGenerator<'a> {
    pub(super) random: &'a mut Random,
    pub(super) group: Group,
    /// True if no generated rule may name a specific process, so that the protocol is symmetric in
    /// its processes.
    pub(super) anonymous: bool,
    /// True if no generated rule may name a specific value or order values, so that the protocol is
    /// symmetric in its values.
    pub(super) value_symmetric: bool,
    /// True if processes can restart, so that the generated rules should use stable storage.
    pub(super) durable: bool,
    /// True if the generated protocol is allowed to run for ever.
    pub(super) may_not_terminate: bool,
    pub(super) rules: Vec<GuardedCommand>,
}

impl RuleGenerator<'_> {
    /// Generates all guarded commands of a random protocol: a textbook pattern or a chain of random
    /// rules, sometimes a recovery rule, and up to two more random rules.
    pub(super) fn generate(&mut self) {
        let pattern =
            if self.may_not_terminate { self.random.below(12) } else { self.random.below(5) };
        match pattern {
            0 => self.vote(),
            1 if !self.anonymous => self.coordinator(),
            2 => self.flag(),
            1..=4 => self.random_rules(),
            5 | 6 => self.token(),
            7 | 8 => self.heartbeat(),
            9 => self.counter(),
            10 => self.self_message_chain(),
            _ => self.lock_by_timer(),
        }
        if self.durable && self.random.percent(70) {
            let recovers = self.random.pick(&[&[Load, Announce][..], &[Load], &[Load, Mark]]);
            self.once(Boot, &[RuleGuard::Stored], recovers);
        }
        for _ in 0..self.random.pick(&[0, 1, 1, 2]) {
            self.random_rule();
        }
    }

    fn once(&mut self, trigger: RuleTrigger, guards: &[RuleGuard], actions: &[RuleAction]) {
        let mut actions = actions.to_vec();
        if self.durable && self.random.percent(40) {
            actions.extend(self.random.pick(&[&[Store][..], &[Store], &[Store, Mark], &[Mark]]));
        }
        self.rules.push(GuardedCommand { trigger, guards: guards.to_vec(), actions, once: true });
    }

    fn always(&mut self, trigger: RuleTrigger, guards: &[RuleGuard], actions: &[RuleAction]) {
        let (guards, actions) = (guards.to_vec(), actions.to_vec());
        self.rules.push(GuardedCommand { trigger, guards, actions, once: false });
    }

    /// Adds a voting pattern: each process broadcasts its input, and announces a value after
    /// hearing from a quorum.
    fn vote(&mut self) {
        let quorum = RuleGuard::Heard(1 + self.random.below(self.group.size()) as u8);
        let prefers = if self.value_symmetric { RuleGuard::NoValue } else { RuleGuard::Smaller };
        self.once(Input, &[], &[Adopt, Send(SendTarget::All, 0)]);
        self.always(Message(0), &[prefers], &[Adopt]);
        self.always(Message(0), &[], &[RecordSender]);
        self.once(Message(0), &[quorum], &[Announce, Ignore(0)]);
    }

    /// Adds a coordinator pattern: the leader broadcasts the first value that it receives, and the
    /// others adopt it or time out.
    fn coordinator(&mut self) {
        self.once(Input, &[RuleGuard::NoValue], &[Adopt, Send(SendTarget::Process(LEADER), 0)]);
        self.once(Message(0), &[], &[Adopt, Send(SendTarget::All, 1), Ignore(0)]);
        self.once(Message(1), &[], &[Adopt, Announce, CancelTimer(0)]);
        if self.random.percent(40) {
            self.once(Input, &[RuleGuard::NotMe(LEADER)], &[SetTimer(0)]);
            self.once(Timer(0), &[], &[Announce, Ignore(1)]);
        }
    }

    /// Adds rules in which a delivery only changes local state that a later event tests, to
    /// exercise the partial-order reduction.
    fn flag(&mut self) {
        let (target, later) =
            (self.target(), self.random.pick(&[Timer(0), Timer(0), Input, Message(1)]));
        let cause = if later == Message(1) { Send(self.target(), 1) } else { SetTimer(0) };
        let start = self.random.pick(&[Boot, Input, Input]);
        self.once(Input, &[], &[Adopt, Send(target, 0)]);
        self.once(start, &[], &[cause]);
        let notes = [
            (RuleAction::Phase(1), RuleGuard::Phase(1)),
            (RecordSender, RuleGuard::Heard(1)),
            (Adopt, RuleGuard::HasValue),
        ];
        let (note, guard) = self.random.pick(&notes);
        self.always(Message(0), &[], &[note]);
        self.once(later, &[guard], &[Announce]);
    }

    /// Fills the generated protocol with random rules, each triggered by the effects of earlier
    /// ones, instead of a textbook pattern.
    fn random_rules(&mut self) {
        let first = if self.random.percent(75) { Send(self.target(), 0) } else { SetTimer(0) };
        self.once(Input, &[], &[Adopt, first]);
        self.random_rule();
        self.random_rule();
        let trigger = self.trigger();
        let guards = self.guards(trigger);
        self.once(trigger, &guards, &[Announce]);
    }

    /// Adds rules for a token that circulates for ever. Its holder may take the lock, and its
    /// client then requests the lock again.
    fn token(&mut self) {
        let named = [SendTarget::Next, SendTarget::Next, SendTarget::Sender, SendTarget::Random];
        let pass = Send(self.random.pick(&named[if self.anonymous { 2 } else { 0 }..]), TOKEN);
        let first = Send(if self.anonymous { SendTarget::Random } else { SendTarget::Next }, TOKEN);
        let holder = if self.anonymous { vec![] } else { vec![RuleGuard::Me(LEADER)] };
        self.once(Boot, &[], &[RequestLock]);
        let start = self.random.pick(&[Boot, Input]);
        self.once(start, &holder, &[first]);
        let turn = self.turn();
        let guards = self.guards(Message(TOKEN));
        self.always(Message(TOKEN), &guards, &turn);
        if self.random.percent(30) {
            let guard = self.guard(Message(TOKEN));
            self.always(Message(TOKEN), &[guard], &[Stop]);
        }
        let again = self.random.pick(&[&[][..], &[RequestLock], &[Leave], &[SetTimer(0)]]);
        self.always(Message(TOKEN), &[RuleGuard::FromOther], &[again, &[pass]].concat());
    }

    /// Returns random actions, such as taking the lock or announcing a value, for a process that
    /// has the token or whose timer fired.
    fn turn(&mut self) -> Vec<RuleAction> {
        let turns = [
            &[Enter, Leave, RequestLock][..],
            &[Enter, Leave, RequestLock],
            &[Enter, Leave],
            &[Leave, RequestLock, Enter],
            &[Enter],
            &[Adopt, Announce],
            &[ChooseValue, Announce],
        ];
        self.random.pick(&turns).to_vec()
    }

    /// Adds rules for a heartbeat timer that periodically sends the process's value.
    fn heartbeat(&mut self) {
        let (target, guards) = (self.target(), self.guards(Timer(0)));
        self.once(Input, &[], &[Adopt, SetTimer(0)]);
        self.always(Timer(0), &guards, &[Send(target, 0), SetTimer(0)]);
        let guards = self.guards(Message(0));
        let heard = [
            &[Adopt, Announce][..],
            &[Announce],
            &[Adopt, Announce, SetTimer(0)],
            &[Announce, SetTimer(1)],
        ];
        let heard = self.random.pick(&heard);
        self.always(Message(0), &guards, heard);
    }

    /// Adds rules for clients that request the lock repeatedly, and for timers that decide who gets
    /// it.
    fn lock_by_timer(&mut self) {
        self.once(Boot, &[], &[RequestLock, SetTimer(0)]);
        let (guards, turn) = (self.guards(Timer(0)), self.turn());
        self.always(Timer(0), &guards, &turn);
        let next = self.random.pick(&[SetTimer(0), SetTimer(0), SetTimer(1)]);
        self.always(Timer(0), &[], &[next]);
        if next == SetTimer(1) {
            self.always(Timer(1), &[], &[Leave, RequestLock, SetTimer(0)]);
        }
    }

    /// Adds rules for a counter that runs up to a threshold. Below the threshold, the run looks
    /// like a cycle with rising round numbers, which a liveness check must not take for a livelock.
    fn counter(&mut self) {
        let limit = self.random.pick(&[3, 7, 20, 21]);
        let (trigger, again) = match self.random.percent(40) {
            true => (Timer(0), SetTimer(0)),
            false => (Message(TOKEN), Send(SendTarget::Next, TOKEN)),
        };
        self.once(Input, &[RuleGuard::Me(LEADER)], &[Adopt, again]);
        if (trigger, limit) == (Timer(0), 21) {
            // Exactly one counter value behaves differently, so sampling values does not detect it.
            self.always(trigger, &[], &[Count(u32::MAX)]);
            self.once(trigger, &[RuleGuard::CountIs(limit)], &[Send(SendTarget::All, 0), Stop]);
            self.always(trigger, &[], &[again]);
        } else {
            self.always(trigger, &[], &[Count(limit)]);
            self.always(trigger, &[RuleGuard::CountBelow(limit)], &[again]);
            self.once(trigger, &[RuleGuard::CountAtLeast(limit)], &[Send(SendTarget::All, 0)]);
        }
        self.once(Message(0), &[], &[Adopt, Announce]);
    }

    /// Adds rules that produce a long or infinite chain of messages from a process to itself.
    fn self_message_chain(&mut self) {
        let limit = self.random.pick(&[2, 32, 33, 34, 70]);
        let guards = if self.anonymous { vec![] } else { vec![RuleGuard::Me(LEADER)] };
        self.once(Input, &guards, &[Adopt, Send(SendTarget::Me, TOKEN)]);
        self.always(Message(TOKEN), &[], &[Count(limit)]);
        let target = self.target();
        self.once(Message(TOKEN), &[RuleGuard::CountAtLeast(limit)], &[Announce, Send(target, 0)]);
        let turn = self.random.pick(&[
            &[][..],
            &[],
            &[RequestLock, Enter, Leave],
            &[Enter, Leave, RequestLock],
        ]);
        let ends =
            if self.random.percent(60) { vec![RuleGuard::CountBelow(limit)] } else { vec![] };
        self.always(Message(TOKEN), &ends, &[turn, &[Send(SendTarget::Me, TOKEN)]].concat());
        self.once(Message(0), &[], &[Adopt, Announce]);
    }

    /// Adds a random guarded command that fires at most once, at a random position of the generated
    /// protocol.
    fn random_rule(&mut self) {
        let trigger = self.trigger();
        let mut guards = self.guards(trigger);
        if trigger == Message(TOKEN) {
            // A random choice at each link of a message chain would have too many outcomes.
            guards.retain(|guard| !matches!(guard, RuleGuard::Choice(_)));
        }
        let actions: Vec<RuleAction> = (0..=self.random.below(3)).map(|_| self.action()).collect();
        self.once(trigger, &guards, &actions);
        let (index, last) = (self.random.below(self.rules.len()), self.rules.len() - 1);
        self.rules[index..=last].rotate_right(1);
    }

    /// Returns a random triggering event for a new rule: a boot, an input, or a message or timeout
    /// that an existing rule causes.
    fn trigger(&mut self) -> RuleTrigger {
        let caused = |action: &RuleAction| match *action {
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

    fn guards(&mut self, trigger: RuleTrigger) -> Vec<RuleGuard> {
        (0..self.random.pick(&[0, 0, 1, 1, 2])).map(|_| self.guard(trigger)).collect()
    }

    fn guard(&mut self, trigger: RuleTrigger) -> RuleGuard {
        let phase = RuleGuard::Phase(self.random.below(2) as u8);
        let coin = RuleGuard::Coin(self.random.below(2) as u64);
        let mut all =
            vec![phase, RuleGuard::HasValue, RuleGuard::NoValue, RuleGuard::Choice(2), coin];
        if matches!(trigger, Message(_) | Input) {
            all.extend([RuleGuard::Same, RuleGuard::Differs, RuleGuard::Differs]);
            all.extend((!self.value_symmetric).then_some(RuleGuard::Smaller));
        }
        if matches!(trigger, Message(_)) {
            all.extend([RuleGuard::FromOther, RuleGuard::Heard(1), RuleGuard::CountAtLeast(2)]);
        }
        if !self.anonymous {
            all.extend([RuleGuard::Me(self.process()), RuleGuard::NotMe(self.process())]);
        }
        if !self.value_symmetric {
            all.push(RuleGuard::ValueIs(Value(self.random.below(2) as u16)));
        }
        if self.durable {
            all.extend([RuleGuard::Stored, RuleGuard::Marked]);
        }
        self.random.pick(&all)
    }

    fn action(&mut self) -> RuleAction {
        let (kind, timer) = (self.random.below(3) as u8, self.random.below(2) as u8);
        let send = Send(self.target(), kind);
        let mut all = vec![
            send,
            send,
            send,
            Adopt,
            Adopt,
            Announce,
            Announce,
            Announce,
            RecordSender,
            Count(3),
        ];
        all.extend([SetTimer(timer), CancelTimer(timer), RuleAction::Phase(1), ChooseValue]);
        all.extend([Ignore(kind), self.random.pick(&[RequestLock, Enter, Enter, Leave])]);
        all.extend(
            (!self.value_symmetric).then_some(RuleAction::Set(Value(self.random.below(2) as u16))),
        );
        self.random.pick(&all)
    }

    fn target(&mut self) -> SendTarget {
        let mut all =
            vec![SendTarget::All, SendTarget::Others, SendTarget::Others, SendTarget::Sender];
        all.extend([SendTarget::Me, SendTarget::Random]);
        if !self.anonymous {
            all.extend([SendTarget::Next, SendTarget::Next, SendTarget::Process(self.process())]);
        }
        self.random.pick(&all)
    }

    fn process(&mut self) -> Process {
        Process(self.random.below(self.group.size()) as u16)
    }
}
