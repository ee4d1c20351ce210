//! What happens when a message, a timer or a request is due, and what holds it back.

use quorate_kernel::{Effects, Ledger, Links, Process, Protocol, Seen};
use quorate_semantics::Occurrence;

use crate::plan::Letter;
use crate::plan::link_model::{Fate, Purpose, draw};
use crate::simulation::{Due, Simulation};

impl<P: Protocol> Simulation<'_, P> {
    #[inline(always)]
    pub(super) fn happen(&mut self, due: Due<P>, effects: &mut Effects<P>) {
        match due {
            Due::Message { letter, sent_at, life, event, again, message } => {
                if self.is_held_back(letter) {
                    let due = Due::Message { letter, sent_at, life, event, again, message };
                    return self.held.push(due);
                }
                self.arrive((letter, sent_at, life), (event, again), message, effects);
            }
            Due::Resume => self.resume(effects),
            Due::Timer { who, timer, setting } => self.timer(setting, who, timer, effects),
            Due::Request(number) => {
                let who = self.plan.requests[number as usize].process;
                self.nodes[who.index()].waiting.push_back(number);
                self.requests(who, effects);
            }
            Due::FaultEvent(number) => self.fault_event(number, effects),
            Due::Circle => self.image = Some(self.image_now()),
        }
    }

    /// True if a message has to wait: for a pause or a cut to end, or behind one that waits.
    #[inline(always)]
    fn is_held_back(&self, Letter { from, to, .. }: Letter) -> bool {
        let is_ahead = |due: &Due<P>| match due {
            Due::Message { letter, .. } => (letter.from, letter.to) == (from, to),
            _ => false,
        };
        self.waits(to)
            || self.network.is_cut(from, to) && self.holds()
            || self.plan.conditions.fifo && self.held.iter().any(is_ahead)
    }

    /// Lets what was held back go on, in the order in which it came.
    #[cold]
    fn resume(&mut self, effects: &mut Effects<P>) {
        for who in 0..self.nodes.len() {
            self.requests(Process(who as u16), effects);
        }
        for due in std::mem::take(&mut self.held) {
            self.happen(due, effects);
        }
    }

    /// Resumes after the other faults of this instant, if anything waits.
    pub(crate) fn resume_soon(&mut self) {
        if !self.held.is_empty() || self.nodes.iter().any(|node| !node.waiting.is_empty()) {
            self.queue.push(self.now, Due::Resume);
        }
    }

    fn arrive(
        &mut self,
        (letter, sent_at, life): (Letter, u64, u32),
        (event, again): (u32, bool),
        message: P::Message,
        effects: &mut Effects<P>,
    ) {
        let (from, to) = (letter.from, letter.to);
        if let Some(cause) = self.lost_on_the_way(letter, sent_at, life) {
            if let Some(fates) = self.fates.as_mut().filter(|_| cause == "link") {
                fates.insert(letter, Fate::Lost);
            }
            if cause == "link" {
                self.network.break_off(from, to);
            }
            return self.lose(letter, event, cause);
        }
        if self.arena.bounds.is_some() {
            self.used.repeats |= again;
            self.used.lies +=
                u32::from(self.traitors.contains(from) && !self.traitors.contains(to));
        }
        if let Some(recorder) = &mut self.recorder {
            recorder.received(self.now, to, from, event, again);
        }
        if P::is_signed(self.arena.config) && self.traitors.contains(to) {
            self.seen.push(message.clone());
        }
        self.step(to, Occurrence::Message(self.named(from), message), effects);
    }

    #[inline]
    fn lost_on_the_way(&self, letter: Letter, sent_at: u64, life: u32) -> Option<&'static str> {
        let plan = self.plan;
        if !self.nodes[letter.to.index()].host.is_up() {
            return Some("down");
        }
        let cut = self.network.any_cut() && !self.holds();
        if cut && self.network.cut_since(letter.from, letter.to, sent_at) {
            return Some("cut");
        }
        let gone = self.nodes[letter.from.index()].life != life;
        if gone && plan.conditions.links != Links::Strong && !plan.fates.contains_key(&letter) {
            let drawn = draw(plan.seed, Purpose::Orphan, letter.occasion());
            // A FIFO link loses a suffix. With restarts a crash can lose any of its messages.
            let follows = !plan.conditions.restarts && self.network.is_broken_off(letter);
            return (follows || plan.link_model.orphaned(drawn)).then_some("link");
        }
        None
    }

    fn timer(&mut self, setting: u64, who: Process, timer: P::Timer, effects: &mut Effects<P>) {
        let node = &mut self.nodes[who.index()];
        let Some(place) = node.timers.iter().position(|(_, _, set)| *set == setting) else {
            return;
        };
        if node.paused_until > self.now {
            return self.held.push(Due::Timer { who, timer, setting });
        }
        node.timers.swap_remove(place);
        self.used.timeouts += u32::from(!self.traitors.contains(who));
        if let Some(recorder) = &mut self.recorder {
            recorder.timer(self.now, who, &timer);
        }
        self.step(who, Occurrence::Timer(timer), effects);
    }

    /// Makes the requests that are due at a process, in order, as long as it can take them.
    fn requests(&mut self, who: Process, effects: &mut Effects<P>) {
        while self.nodes[who.index()].host.is_up()
            && !self.waits(who)
            && let Some(&place) = self.nodes[who.index()].waiting.front()
        {
            let number = self.plan.requests[place as usize].number;
            if let Some(input) = self.arena.inputs.get(number as usize) {
                if self.shows_inputs(who) {
                    self.observe(who, |ledger, now| ledger.observe(who, now, Seen::Input(input)));
                }
                if let Some(recorder) = &mut self.recorder {
                    recorder.request::<P>(self.now, who, number, input);
                }
                self.step(who, Occurrence::Input(input.clone()), effects);
            }
            // After a crash within the step, the client has no answer and asks again: at the
            // restart, unless the plan says when.
            let (node, later) =
                (&mut self.nodes[who.index()], &self.plan.requests[place as usize + 1..]);
            if node.host.is_up() || later.iter().any(|asked| asked.number == number) {
                node.waiting.pop_front();
            }
        }
    }
}
