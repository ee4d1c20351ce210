//! Aims faults at a node that holds a key, and follows the run until that hold is over.
//!
//! A holder is most dangerous when it knows least. So an *attack* takes one grant or renewal of a
//! calm run, and combines some of these:
//!
//! - The grant arrives at the last moment before a timeout of the holder. That is the longest delay
//!   which the holder accepts, and so the worst for a lease that it counts from the arrival.
//! - The holder is cut off, so that it never hears that its key has gone to another node.
//! - The nodes that have granted the key restart, and may have forgotten that. Some restart
//!   again while they are still recovering.
//! - The holder crashes, and may come back with what its disk says, or just in time for a late
//!   grant that was meant for its earlier life.
//! - A rival asks just before the hold ends.
//!
//! A *straggler* is an attack of its own: the holder calls just before its hold ends, and that
//! request arrives only when a rival has had its turn.
//!
//! Most attacks come early in a tenure. The others are on *old* tenures, since a library may treat
//! a holder differently after many renewals.

use quorate_adapter::Tenure;
use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Faults, Process, ProcessSet, Protocol as _, Timing};
use quorate_simulator::semantics::FaultEvent;
use quorate_simulator::{EnabledEvent, MessageOutcome, RunPlan};

use super::dice::Dice;
use super::disturbance::{add_call, calm_plan, explore};
use super::runs::{End, Message, Ran, Runs, WAIT_MAX, messages};

/// The number of attacks on one calm run.
const ATTACKS_PER_RUN: usize = 4;

/// An attack is mostly on one of so many first messages of a tenure, since a later one costs more.
/// An attack on an old tenure is on one of so many last messages.
const AIMED_MESSAGES: usize = 6;

/// The spans for which a tenure lasts before it is attacked as an old one. They take turns.
const OLD_AGES: [u64; 5] = [4, 8, 16, 32, 64];

/// The work on young tenures, divided by this, may go into old ones.
const OLD_WORK_DIVISOR: u64 = 3;

/// The bounds on delays within which a node has handled a message, also if that waits for a task.
const SETTLING_DELAYS: u64 = 5;

/// The work of a search, divided by this, may go into waits for holds that do not end.
const VAIN_WORK_DIVISOR: u64 = 4;

/// What the attacks of one search have learned.
#[derive(Default)]
pub(super) struct Attacker {
    /// For how long the last holder that was cut off has gone on holding, in ticks. For a hold that
    /// names no end, this is the only measure of its lease.
    lease: u64,
    /// Whether a long calm run has shown no hold, so that the library may have none.
    has_waited_in_vain: bool,
    /// The work of the waits beyond the patience that have shown nothing.
    vain_work: u64,
    /// The work of the attacks on young tenures, and on old ones.
    young_work: u64,
    old_work: u64,
    /// The number of calm runs so far that were made for an old tenure.
    old_targets: usize,
}

/// A calm run in which a node holds a key.
pub(super) struct Target {
    plan: RunPlan,
    tenure: Tenure,
    /// The messages that the holder has received, in the order of their arrival.
    received: Vec<(Message, u64)>,
    /// Whether the attacks are on the last of those messages, and not on the first.
    is_old: bool,
}

/// A run with the faults of one attack.
pub(super) struct Attack {
    pub(super) plan: RunPlan,
    pub(super) holder: Process,
    /// The time from which the run differs from the calm one.
    begins_at: u64,
    /// The time at which all its faults have happened.
    pub(super) ends_at: u64,
    /// Whether the holder stays cut off.
    is_cut_off: bool,
    /// Whether the holder has crashed.
    has_crashed: bool,
    /// The nodes that have granted the key and restarted.
    restarted: ProcessSet,
}

impl Attacker {
    /// Makes a calm run, and some attacks on it. A library without holds gets runs with random
    /// disturbances in their place, which are longer than the usual ones.
    pub(super) fn attack(&mut self, runs: &mut Runs<'_>, dice: &mut Dice<'_>) -> Result<(), End> {
        let calm = calm_plan(runs, dice);
        let work_before = runs.work();

        // A library with a fast ticker can afford only a few attacks, and young tenures come first.
        let is_old = self.old_work + runs.work_max / 100 < self.young_work / OLD_WORK_DIVISOR;
        let age = is_old.then(|| OLD_AGES[self.old_targets % OLD_AGES.len()]);
        self.old_targets += usize::from(is_old);
        let Some(target) = self.find_target(runs, calm, age, dice)? else {
            dice.stretch();
            return explore(runs, dice);
        };

        for _ in 0..ATTACKS_PER_RUN {
            dice.span = dice.span.max(self.lease);
            let mut attack = target.draw_attack(runs, dice);
            if !attack.restarted.is_empty() && dice.random.chance(6) {
                attack.restart_again(runs, dice);
            }
            self.follow(runs, attack, dice)?;
            if runs.is_spent() {
                break;
            }
        }

        if !is_old {
            target.straggle(runs, dice)?;
        }

        let work = if is_old { &mut self.old_work } else { &mut self.young_work };
        *work += runs.work() - work_before;
        Ok(())
    }

    /// Lets a calm run go on until a node holds a key, and then for about a span, in which the node
    /// may renew it. For an old tenure, `age` is the number of those spans.
    pub(super) fn find_target(
        &mut self,
        runs: &mut Runs<'_>,
        mut plan: RunPlan,
        age: Option<u64>,
        dice: &mut Dice<'_>,
    ) -> Result<Option<Target>, End> {
        let session = runs.session();
        if !session.reads_clock() || (self.has_waited_in_vain && !session.holds_keys()) {
            return Ok(None);
        }

        let Some(first) = first_tenure(runs, &mut plan, dice)? else {
            self.has_waited_in_vain = true;
            return Ok(None);
        };

        // The span was drawn before this hold was seen, perhaps the first of all.
        if let Some(expiry) = first.expiry.filter(|expiry| *expiry < WAIT_MAX) {
            dice.span = expiry - first.from;
        }
        let span = dice.span.max(self.lease);
        let length = match age {
            Some(spans) => (span * spans).min(WAIT_MAX),
            None => span * dice.random.pick(&[1, 1, 1, 4]) / 2,
        };
        let ran = runs.run_until(&mut plan, first.from + length)?;
        runs.count(&plan, &ran);
        // A run that is cut off may end before the hold.
        if ran.facts.tenures().is_empty() {
            return Ok(None);
        }
        let tenure = dice.random.pick(ran.facts.tenures());

        let mut received = Vec::new();
        for message in messages(&runs.events_of(&plan)) {
            if let Some(at) = message.received_at
                && message.id.to == tenure.holder
                && tenure.to.is_none_or(|to| at < to)
            {
                received.push((message, at));
            }
        }
        received.sort_by_key(|(_, at)| *at);
        Ok(Some(Target { plan, tenure, received, is_old: age.is_some() }))
    }

    /// Follows an attack until its hold is over, and lets rivals ask for the key meanwhile.
    fn follow(
        &mut self,
        runs: &mut Runs<'_>,
        mut attack: Attack,
        dice: &mut Dice<'_>,
    ) -> Result<(), End> {
        let mut ran = attack.outlast(runs, dice)?;
        if !attack.has_crashed && (attack.is_cut_off || !runs.may_cut()) {
            // A hold that has outlasted the patience may overlap with a rival's by now, and that
            // costs far less to see than its end.
            let is_held = attack.last_tenure(&ran).is_some_and(is_open);
            if is_held && attack.is_cut_off && runs.session().has_calls() && !ran.is_cut_off {
                let (without_rivals, end) = (attack.plan.clone(), attack.plan.end_time);
                for rival in runs.instance.group.others(attack.holder) {
                    add_call(runs, &mut attack.plan, rival, attack.ends_at.midpoint(end));
                }
                runs.run_until(&mut attack.plan, end)?;
                attack.plan = without_rivals;
            }
            ran = self.outlast_open_hold(runs, &mut attack, ran)?;
        }
        let released_at = attack.last_tenure(&ran).and_then(|tenure| tenure.to);
        if let Some(at) = released_at.filter(|at| attack.is_cut_off && *at > attack.ends_at) {
            self.lease = at - attack.ends_at;
        }

        // Only now is it known when the hold ends, and so when a rival has its best chance.
        if !attack.has_crashed && !ran.is_cut_off {
            let end = attack.plan.end_time;
            if runs.session().has_calls() {
                attack.add_rivals(runs, released_at.unwrap_or(end), dice);
                ran = runs.run_until(&mut attack.plan, end)?;
            } else if attack.is_cut_off && dice.random.chance(3) {
                let expiry = attack.last_tenure(&ran).and_then(|tenure| tenure.expiry);
                attack.shift_rival(runs, released_at.or(expiry).unwrap_or(end).min(end), dice);
                ran = runs.run_until(&mut attack.plan, end)?;
            }
        }

        // What the holder has sent meanwhile, or believes still, may harm its successor.
        if attack.is_cut_off && !ran.is_cut_off && dice.random.chance(2) {
            let now = attack.plan.end_time;
            heal(&mut attack.plan, now);
            if may_restart(runs, attack.holder) && dice.random.chance(4) {
                restart(&mut attack.plan, attack.holder, now, 1);
            }
            ran = runs.run_until(&mut attack.plan, now + dice.span / 2)?;
        }
        runs.count(&attack.plan, &ran);
        Ok(())
    }

    /// Goes on waiting beyond the patience while a hold lasts that names no end. Nothing bounds the
    /// lease behind such a hold, since the other nodes may only compare times and set no timer.
    ///
    /// If the work or the events run out first, [`Runs::count`] does not count the hold as tested.
    fn outlast_open_hold(
        &mut self,
        runs: &mut Runs<'_>,
        attack: &mut Attack,
        mut ran: Ran,
    ) -> Result<Ran, End> {
        let work_before = runs.work();

        while attack.last_tenure(&ran).is_some_and(is_open) {
            let wait = attack.plan.end_time.saturating_sub(attack.ends_at);
            if wait >= WAIT_MAX {
                break;
            }

            let vain_work = self.vain_work + runs.work() - work_before;
            if ran.is_cut_off || vain_work > runs.work_max / VAIN_WORK_DIVISOR {
                self.vain_work = vain_work;
                break;
            }
            let end = attack.ends_at + (2 * wait).clamp(1, WAIT_MAX);
            ran = runs.run_until(&mut attack.plan, end)?;
        }
        Ok(ran)
    }
}

impl Target {
    /// Draws those faults of an attack that the model allows.
    pub(super) fn draw_attack(&self, runs: &Runs<'_>, dice: &mut Dice<'_>) -> Attack {
        let (model, holder) = (runs.model(), self.tenure.holder);
        let grants = self.draw_grants(model.delay_ticks, dice);
        let last_sent = grants.iter().map(|(message, _)| message.sent_at).max();
        let last_received = grants.iter().map(|(_, at)| *at).max();
        let granted_at = last_received.unwrap_or(0).max(self.tenure.from);

        // A later call might release the key.
        let mut plan = self.plan.clone();
        plan.requests.retain(|call| call.at <= granted_at);

        // While the grant is late, the holder must not ask again.
        let may_delay = model.timing != Timing::Synchronous;
        let (mut silent_from, mut deaf_from) = (granted_at + 1, granted_at + 1);
        let mut is_late = false;
        if let Some(last_sent) = last_sent
            && may_delay
            && dice.random.chance(5)
        {
            let arrival = self.last_moment(runs, (grants[0].1, granted_at), dice);
            for (message, _) in &grants {
                let outcome = MessageOutcome::Arrives(arrival - message.sent_at);
                plan.message_outcomes.entry(message.id).or_insert(outcome);
            }
            (silent_from, deaf_from, is_late) = (last_sent + 1, arrival + 1, true);
        }

        let is_cut_off = runs.may_cut() && dice.random.chance(if is_late { 7 } else { 5 });
        if is_cut_off {
            let alone = ProcessSet::from_iter([holder]);
            let others = ProcessSet::from_iter(runs.instance.group.others(holder));
            let outgoing = FaultEvent::Cut { from: alone.clone(), to: others.clone() };
            plan.fault_events.push((silent_from, outgoing));
            // A holder that still hears the others may take that for a sign that all is well.
            if dice.random.chance(7) {
                plan.fault_events.push((deaf_from, FaultEvent::Cut { from: others, to: alone }));
            }
        }

        let mut attack = Attack {
            plan,
            holder,
            begins_at: silent_from,
            ends_at: deaf_from,
            is_cut_off,
            has_crashed: false,
            restarted: ProcessSet::new(),
        };
        if is_late && may_restart(runs, holder) && dice.random.chance(1) {
            let lead = SETTLING_DELAYS * model.delay_ticks;
            restart(&mut attack.plan, holder, deaf_from.saturating_sub(lead).max(silent_from), 1);
            attack.ends_at += 1;
        }
        let is_harmless = !is_late && !is_cut_off;
        if dice.random.chance(if is_harmless { 6 } else { 2 }) {
            attack.restart_grantors(runs, self.grantors(granted_at), dice);
        }
        if attack.plan.fault_events == self.plan.fault_events || dice.random.chance(1) {
            attack.crash_holder(runs, dice);
        }
        attack.plan.sort();
        attack
    }

    /// Makes runs in which a last request of the holder straggles, if the library has calls.
    fn straggle(&self, runs: &mut Runs<'_>, dice: &mut Dice<'_>) -> Result<(), End> {
        let (holder, settling) = (self.tenure.holder, SETTLING_DELAYS * runs.model().delay_ticks);
        let may_delay = runs.model().timing != Timing::Synchronous;
        let Some(expiry) =
            self.tenure.expiry.filter(|expiry| (settling..WAIT_MAX).contains(expiry))
        else {
            return Ok(());
        };
        if !runs.session().has_calls() || !may_delay || self.tenure.to.is_some() {
            return Ok(());
        }

        // The lease of a server begins later than that of its client, and may have a margin.
        let lag = if dice.random.chance(6) { settling } else { dice.below(dice.span / 10) };
        let (called_at, rivals_at) = (expiry - dice.below(settling).max(1), expiry + lag);
        let mut plan = self.plan.clone();
        add_call(runs, &mut plan, holder, called_at);
        for rival in runs.instance.group.others(holder) {
            add_call(runs, &mut plan, rival, rivals_at);
        }
        runs.run_until(&mut plan, expiry)?;

        let arrival = rivals_at + settling;
        for message in messages(&runs.events_of(&plan)) {
            if message.id.from == holder && message.sent_at >= called_at {
                let outcome = MessageOutcome::Arrives(arrival - message.sent_at);
                plan.message_outcomes.entry(message.id).or_insert(outcome);
            }
        }
        let ran = runs.run_until(&mut plan, arrival + settling)?;
        runs.count(&plan, &ran);
        Ok(())
    }

    /// Draws a message that has given the key to the holder or may have renewed it. A quorum grants
    /// together, so the result mostly also has the message that each other node has sent at about
    /// the same time. It is sorted by arrival.
    fn draw_grants(&self, delay_ticks: u64, dice: &mut Dice<'_>) -> Vec<(Message, u64)> {
        let before = self.received.partition_point(|(_, at)| *at <= self.tenure.from);
        let mut candidates = &self.received[before.saturating_sub(1)..];
        if self.is_old {
            candidates = &candidates[candidates.len().saturating_sub(AIMED_MESSAGES)..];
        } else if dice.random.chance(7) {
            candidates = &candidates[..candidates.len().min(AIMED_MESSAGES)];
        }
        if candidates.is_empty() {
            return Vec::new();
        }

        let mut grants = vec![dice.random.pick(candidates)];
        if dice.random.chance(7) {
            let sent_at = grants[0].0.sent_at;
            let mut near = self.received.clone();
            near.retain(|(message, _)| message.sent_at.abs_diff(sent_at) <= delay_ticks);
            near.sort_by_key(|(message, _)| message.sent_at.abs_diff(sent_at));
            for (message, at) in near {
                if grants.iter().all(|(grant, _)| grant.id.from != message.id.from) {
                    grants.push((message, at));
                }
            }
        }
        grants.sort_by_key(|(_, at)| *at);
        grants
    }

    /// Returns a time just before a timeout of the holder. Its grants arrive from `first` to `last`
    /// in the calm run.
    fn last_moment(&self, runs: &Runs<'_>, (first, last): (u64, u64), dice: &mut Dice<'_>) -> u64 {
        let settling = SETTLING_DELAYS * runs.model().delay_ticks;
        let timers_at = |end_time: u64| {
            let mut timers = Vec::new();
            for pending in runs.instance.pending(&RunPlan { end_time, ..self.plan.clone() }) {
                if let EnabledEvent::Timer(who, setting, timer) = &pending.event
                    && *who == self.tenure.holder
                    && AnyProtocol::as_action(timer).is_none()
                    && (last + 1..last + WAIT_MAX).contains(&pending.due)
                {
                    timers.push((pending.due, *setting));
                }
            }
            timers
        };

        // A timer that the grant cancels is the timeout of its request, unlike that of a ticker.
        // A library may also leave its timeouts running, or only compare times.
        let running = timers_at(first.saturating_sub(1));
        let later = timers_at((last + settling).min(self.plan.end_time));
        let mut cancelled = running.clone();
        cancelled.retain(|timer| timer.0 > last + settling && !later.contains(timer));
        let due = match cancelled.first() {
            Some((earliest, _)) if dice.random.chance(5) => *earliest,
            _ if !running.is_empty() && dice.random.chance(4) => dice.random.pick(&running).0,
            _ => return last + 1 + dice.below(dice.span * 3 / 2),
        };

        // The longer lead is for a node that handles the message in a later task.
        let lead = dice.random.pick(&[1_000, settling]);
        due - lead.min((due - last).div_ceil(2))
    }

    /// Returns the nodes from which the holder has heard by some time.
    fn grantors(&self, until: u64) -> ProcessSet {
        let heard = self.received.iter().filter(|(_, at)| *at <= until);
        heard.map(|(message, _)| message.id.from).collect()
    }
}

impl Attack {
    /// Restarts some of the nodes, one after the other, so that only one is ever down.
    fn restart_grantors(&mut self, runs: &Runs<'_>, grantors: ProcessSet, dice: &mut Dice<'_>) {
        // An early restart leaves most of the lease, and a late one lets a stored lease grow old.
        let mut at =
            self.ends_at + if dice.random.chance(5) { 0 } else { dice.below(dice.span / 2) };
        let takes_all = dice.random.chance(5);
        let longest_outage = if dice.random.chance(6) { 1_000 } else { dice.span / 10 };

        for who in grantors.iter() {
            if may_restart(runs, who) && (takes_all || dice.random.chance(4)) {
                let outage = 1 + dice.below(longest_outage);
                restart(&mut self.plan, who, at, outage);
                at += outage + 1;
                self.ends_at = at;
                self.restarted.insert(who);
            }
        }
    }

    /// Restarts the same nodes once or twice more. What a node stores in its boot, such as a
    /// cleared mark of an old lease, matters only in the boot after that.
    fn restart_again(&mut self, runs: &Runs<'_>, dice: &mut Dice<'_>) {
        // The holder may be down by now, and only one node ever is.
        if self.has_crashed {
            return;
        }

        for _ in 0..dice.random.pick(&[1, 1, 2]) {
            self.restart_grantors(runs, self.restarted.clone(), dice);
        }
    }

    /// Crashes the holder, if the model allows that, for good or for about a lease.
    fn crash_holder(&mut self, runs: &Runs<'_>, dice: &mut Dice<'_>) {
        let at = self.ends_at + dice.below(dice.span / 2);
        if may_restart(runs, self.holder) && dice.random.chance(6) {
            let outage = 1 + dice.below(2 * dice.span);
            restart(&mut self.plan, self.holder, at, outage);
            (self.ends_at, self.has_crashed) = (at + outage + 1, true);
        } else if may_stay_down(runs) {
            self.plan.fault_events.push((at, crash(self.holder)));
            (self.ends_at, self.has_crashed) = (at + 1, true);
        }
    }

    /// Makes the run longer and longer until the hold is over, or until the patience is.
    fn outlast(&mut self, runs: &mut Runs<'_>, dice: &mut Dice<'_>) -> Result<Ran, End> {
        let settling = SETTLING_DELAYS * runs.model().delay_ticks;
        // A holder that is not cut off may rightly renew its key for ever.
        let is_endless = !self.is_cut_off && !self.has_crashed;
        let mut wait = if is_endless { dice.span } else { settling };

        loop {
            let now = self.ends_at + wait;
            let ran = runs.run_until(&mut self.plan, now)?;
            if ran.is_cut_off || is_endless {
                return Ok(ran);
            }

            let Some(tenure) = self.last_tenure(&ran) else { return Ok(ran) };
            let is_over = match tenure.to {
                None => false,
                // The other nodes may not know of the crash, and wait for the lease to end.
                Some(to) if tenure.has_crashed => {
                    ran.facts.tenures().iter().any(|next| next.from >= to)
                }
                Some(_) => true,
            };
            // The first holds are not yet among the durations from which the patience is made.
            let expiry = tenure.expiry.filter(|expiry| (now..now + WAIT_MAX).contains(expiry));
            let is_first_expiry = expiry.is_some() && wait == settling;
            if is_over || (wait >= dice.patience && !is_first_expiry) {
                return Ok(ran);
            }

            wait = match expiry {
                Some(expiry) => expiry - self.ends_at + settling,
                None => (wait + (wait / 2).max(dice.span / 4)).min(dice.patience),
            };
            if self.has_crashed {
                let asked_at = (self.ends_at + wait).saturating_sub(settling).max(now + 1);
                let rival = self.draw_rival(runs, dice);
                add_call(runs, &mut self.plan, rival, asked_at);
            }
        }
    }

    /// Returns the last tenure of the holder, unless that was over before the attack.
    fn last_tenure(&self, ran: &Ran) -> Option<Tenure> {
        let last = ran.facts.tenures().iter().rfind(|tenure| tenure.holder == self.holder)?;
        last.to.is_none_or(|to| to >= self.begins_at).then_some(*last)
    }

    /// Lets other nodes call after the faults, at some time of the hold, and just before its `end`.
    fn add_rivals(&mut self, runs: &Runs<'_>, end: u64, dice: &mut Dice<'_>) {
        let settling = SETTLING_DELAYS * runs.model().delay_ticks;
        let length = end.saturating_sub(self.ends_at);
        let mut times = vec![self.ends_at, self.ends_at + dice.below(length)];
        // Not each call asks for the key, and not each node is a client.
        for _ in 0..3 {
            let longest_lead = dice.random.pick(&[settling, length / 10]);
            times.push(end.saturating_sub(1 + dice.below(longest_lead)));
        }

        for at in times {
            // A rival that comes too early may get the key in an orderly way, or give up.
            if dice.random.chance(6) {
                let rival = self.draw_rival(runs, dice);
                add_call(runs, &mut self.plan, rival, at.max(self.begins_at));
            }
        }
    }

    /// Lets a rival ask just before the hold's `end`, in a library without calls. All nodes have
    /// booted together, so its own polls may always miss that moment.
    fn shift_rival(&mut self, runs: &Runs<'_>, end: u64, dice: &mut Dice<'_>) {
        let settling = SETTLING_DELAYS * runs.model().delay_ticks;
        let longest_lead = dice.random.pick(&[settling, dice.span / 10]);
        let at = end.saturating_sub(settling + dice.below(longest_lead));
        let rival = self.draw_rival(runs, dice);
        if at <= self.ends_at {
            return;
        }

        // Most nodes ask as soon as they boot. Otherwise a slow link must shift its last request.
        if may_restart(runs, rival) && dice.random.chance(6) {
            restart(&mut self.plan, rival, at, 1);
        } else if runs.model().timing != Timing::Synchronous {
            let mut sent = messages(&runs.events_of(&self.plan));
            sent.retain(|message| message.id.from == rival && message.sent_at < at);
            let last_sent_at = sent.last().map(|message| message.sent_at);
            for message in sent.iter().filter(|message| Some(message.sent_at) == last_sent_at) {
                let outcome = MessageOutcome::Arrives(at - message.sent_at);
                self.plan.message_outcomes.entry(message.id).or_insert(outcome);
            }
        }
    }

    fn draw_rival(&self, runs: &Runs<'_>, dice: &mut Dice<'_>) -> Process {
        let others = Vec::from_iter(runs.instance.group.others(self.holder));
        if others.is_empty() { self.holder } else { dice.random.pick(&others) }
    }
}

/// Makes a calm run longer and longer, with further calls, until a node holds a key. A library may
/// wait out an old lease before it grants the first one.
pub(super) fn first_tenure(
    runs: &mut Runs<'_>,
    plan: &mut RunPlan,
    dice: &mut Dice<'_>,
) -> Result<Option<Tenure>, End> {
    let work_max = runs.work() + runs.work_max / 2;
    let mut end = SETTLING_DELAYS * runs.model().delay_ticks;

    loop {
        let ran = runs.run_until(plan, end)?;
        if let Some(tenure) = ran.facts.tenures().first() {
            return Ok(Some(*tenure));
        }
        if ran.is_cut_off || end >= dice.patience || runs.work() > work_max {
            runs.count(plan, &ran);
            return Ok(None);
        }
        add_call(runs, plan, dice.random.pick(&runs.nodes()), end + 1);
        end *= 2;
    }
}

/// Returns true for a hold that lasts, and names no end.
fn is_open(tenure: Tenure) -> bool {
    tenure.to.is_none() && tenure.expiry.is_none()
}

fn is_crash(fault: &FaultEvent) -> bool {
    matches!(fault, FaultEvent::Crash { .. })
}

/// Returns true if a search may let this node crash and restart.
pub(super) fn may_restart(runs: &Runs<'_>, who: Process) -> bool {
    let model = runs.model();
    model.restarts && model.roles.may_restart(who) && !runs.scripts(is_crash)
}

/// Returns true if a search may let a node crash for good.
pub(super) fn may_stay_down(runs: &Runs<'_>) -> bool {
    let model = runs.model();
    model.faults == Faults::Crash && model.faulty_max > 0 && !runs.scripts(is_crash)
}

/// Returns a crash between two steps.
pub(super) fn crash(process: Process) -> FaultEvent {
    FaultEvent::Crash { process, within: None, lost_records: 0 }
}

/// Lets a node crash at some time, and restart after an `outage`.
pub(super) fn restart(plan: &mut RunPlan, process: Process, at: u64, outage: u64) {
    plan.fault_events
        .extend([(at, crash(process)), (at + outage, FaultEvent::Restart { process })]);
    plan.sort();
}

/// Heals all links that would stay cut.
pub(super) fn heal(plan: &mut RunPlan, at: u64) {
    let cuts = plan.lasting_cuts().map(|(from, to)| (from.clone(), to.clone()));
    for (from, to) in Vec::from_iter(cuts) {
        plan.fault_events.push((at, FaultEvent::Heal { from, to }));
    }
    plan.sort();
}
