//! Ends the faults of a run with clocks, and judges whether the library recovers in time.
//!
//! The steps are those of the fuzzer's recovery, which knows no clocks: messages become much faster
//! than timers, the group finishes its old work, and then clients make new calls. Each phase may
//! take the whole patience.
//!
//! A lock does not say which nodes it needs, and its only server may be the one that stays down. So
//! it counts as stuck only if a fresh group gets by without the same nodes. A node that could
//! restart is not among those: if it has stopped on purpose, it is restarted once more.

use std::collections::{BTreeMap, BTreeSet};

use quorate_adapter::Facts;
use quorate_fuzzer::{AFTER_FAULTS, DELAYS_PER_TIMER, Random};
use quorate_kernel::{Process, ProcessSet};
use quorate_simulator::semantics::FaultEvent;
use quorate_simulator::{MessageOutcome, RunPlan, ScheduledRequest};
use quorate_trace::EventKind;

use super::attack::{Attacker, crash, heal, may_restart, may_stay_down, restart};
use super::dice::{Dice, Scales};
use super::disturbance::{calm_plan, disturb, faulty_plan};
use super::runs::{End, Message, Ran, Runs, WAIT_MAX, messages};

/// The least bound on the delay of a message, in ticks. Delays must still differ enough to break a
/// tie between two nodes.
const DELAY_TICKS_MIN: u64 = 100;

/// The delays of a message within which a node that has given up may still release its key.
const FAREWELL_DELAYS: u64 = 5;

/// How a run ends after its faults.
enum Ending {
    Recovers,
    /// No liveness is due, as without a majority.
    Excused,
    /// Nobody takes a key again, but the nodes that are needed may have fallen silent on purpose.
    GivenUp,
    /// The liveness requirement with this index is not met within the patience.
    Stuck(usize),
    /// The run cannot last that long: it has too many events, or would take more than two days.
    CutOff {
        is_stuck: bool,
    },
}

/// Makes runs whose faults end, until the work is done.
pub(super) fn search(runs: &mut Runs<'_>, random: &mut Random) -> Result<(), End> {
    let (mut scales, mut attacker) = (Scales::default(), Attacker::default());
    debug_assert!(runs.config().judged.has_liveness(), "the plan has no such job otherwise");

    while !runs.is_spent() {
        let mut dice = scales.dice(runs, random);
        let faulty = draw_faults(runs, &mut attacker, &mut dice)?;
        let mut recovery = Recovery { runs, dice };
        let (ending, plan) = recovery.judge(&faulty)?;

        recovery.runs.statistics.runs += 1;
        let statistics = &mut recovery.runs.statistics;
        match ending {
            Ending::Recovers => statistics.recoveries[usize::from(!plan.failing().is_empty())] += 1,
            Ending::Excused => {}
            Ending::GivenUp => statistics.given_up_recoveries += 1,
            Ending::CutOff { is_stuck: true } => statistics.cut_off_recoveries += 1,
            Ending::CutOff { is_stuck: false } => statistics.unfinished_recoveries += 1,
            Ending::Stuck(index) => {
                let simplest = recovery.simplest(faulty, plan, index)?;
                return Err(End::Stuck(Box::new(simplest), index));
            }
        }
    }
    Ok(())
}

/// Draws a run up to the time at which its faults end, which is the plan's GST.
fn draw_faults(
    runs: &mut Runs<'_>,
    attacker: &mut Attacker,
    dice: &mut Dice<'_>,
) -> Result<RunPlan, End> {
    let is_aimed = runs.session().holds_keys() && dice.random.chance(6);
    let mut plan = if is_aimed { calm_plan(runs, dice) } else { faulty_plan(runs, dice) };
    if runs.instance.plan_generator.scripted.delay_ticks.is_none() {
        let shortest = dice.timers.first().map_or(u64::MAX, |timer| timer / DELAYS_PER_TIMER);
        let longest = shortest.max(DELAY_TICKS_MIN).min(plan.model.delay_ticks);
        plan.link_model.delay_ticks = (longest.div_ceil(10), longest);
    }

    let mut victim = dice.random.pick(&runs.nodes());
    let mut end = dice.below(plan.end_time);
    if is_aimed && let Some(target) = attacker.find_target(runs, plan.clone(), None, dice)? {
        let attack = target.draw_attack(runs, dice);
        let aftermath = if dice.random.chance(4) { 0 } else { dice.below(2 * dice.span) };
        (plan, end) = (attack.plan, attack.ends_at + aftermath);
        if dice.random.chance(6) {
            victim = attack.holder;
        }
    } else if dice.random.chance(4) {
        runs.run_until(&mut plan, end)?;
        disturb(runs, &mut plan, dice);
    }

    end_faults(runs, &mut plan, end, victim, dice)?;
    Ok(plan)
}

/// Lets no fault begin after the time `end`, and sets GST to when all are over. The `victim` may
/// stay down.
fn end_faults(
    runs: &mut Runs<'_>,
    plan: &mut RunPlan,
    end: u64,
    victim: Process,
    dice: &mut Dice<'_>,
) -> Result<(), End> {
    let scripted = &runs.runner.instance.plan_generator.scripted.fault_events;
    let end = scripted.iter().map(|(at, _)| *at).fold(end, u64::max);
    plan.fault_events.retain(|(at, _)| *at <= end);
    plan.requests.retain(|call| call.at <= end);
    heal(plan, end);

    // Without `members` or holds, it may be unknown which nodes progress needs.
    let n = runs.instance.group.n;
    let knows_who_is_needed = runs.config().knows_majorities(n) || runs.session().holds_keys();
    let leaves_down = knows_who_is_needed && may_stay_down(runs) && dice.random.chance(4);
    if !knows_who_is_needed && !plan.model.restarts {
        plan.fault_events.retain(|fault| {
            scripted.contains(fault) || !matches!(fault.1, FaultEvent::Crash { .. })
        });
    }

    // A supervisor restarts a node that has stopped on purpose, like one that has crashed. A crash
    // within a step may still be waiting for that step, so it is repeated between two.
    let ran = runs.run_until(plan, end)?;
    let failing = plan.failing();
    for who in runs.nodes() {
        if may_restart(runs, who) && (failing.contains(who) || ran.facts.has_exited(who)) {
            restart(plan, who, end, 1);
        } else if failing.contains(who) {
            plan.fault_events.push((end, crash(who)));
        }
    }

    if leaves_down {
        let mut victims = runs.nodes();
        dice.random.shuffle(&mut victims);
        victims.sort_by_key(|who| *who != victim);
        let room = usize::from(plan.model.faulty_max).saturating_sub(plan.failing().len());
        for who in victims.into_iter().take(room.min(1 + dice.random.below(room))) {
            plan.fault_events.push((end + 2, crash(who)));
        }
    }
    plan.sort();

    // A message that is made late or lost must be sent before the end, and counts until it arrives.
    let mut gst = plan.last_fault_end().max(end + 1);
    let mut outcomes = BTreeMap::new();
    for message in messages(&runs.events_of(plan)) {
        if let Some(outcome) = plan.message_outcomes.get(&message.id) {
            outcomes.insert(message.id, *outcome);
            if let MessageOutcome::Arrives(delay) = outcome {
                gst = gst.max(message.sent_at + delay + 1);
            }
        }
    }
    (plan.message_outcomes, plan.gst) = (outcomes, gst);
    Ok(())
}

/// The part of some runs that follows their faults.
struct Recovery<'a, 'r, 'd> {
    runs: &'a mut Runs<'r>,
    dice: Dice<'d>,
}

impl Recovery<'_, '_, '_> {
    /// Returns how a run ends whose faults are over at its GST, and its whole plan.
    fn judge(&mut self, faulty: &RunPlan) -> Result<(Ending, RunPlan), End> {
        let mut plan = faulty.clone();
        let (mut ending, mut facts) = self.recover(&mut plan)?;

        // A node may stop after GST because of an earlier fault, and its supervisor restarts it
        // then too. If it stops again, a whole patience after all faults, it is in a crash loop.
        let mut restarted = ProcessSet::new();
        while self.is_stuck_lock(&ending) {
            let mut exited = self.runs.nodes();
            exited.retain(|who| facts.has_exited(*who) && may_restart(self.runs, *who));
            exited.retain(|who| !plan.failing().contains(*who));
            if exited.iter().all(|who| restarted.contains(*who)) {
                ending = self.excuse(&plan, &facts)?.unwrap_or(ending);
                break;
            }

            // The calls after GST are made anew, so only the faults are kept.
            let mut at = plan.end_time;
            plan = RunPlan { fault_events: plan.fault_events, ..faulty.clone() };
            for who in exited {
                restart(&mut plan, who, at, 1);
                restarted.insert(who);
                at += 2;
            }
            plan.gst = at;
            (ending, facts) = self.recover(&mut plan)?;
        }
        Ok((ending, plan))
    }

    /// Returns true if nobody takes a key again, and the library does not say which nodes it needs.
    fn is_stuck_lock(&self, ending: &Ending) -> bool {
        let Ending::Stuck(index) = ending else { return false };
        self.runs.runner.required[*index].name == Facts::PROGRESS
            && self.runs.session().holds_keys()
            && !self.runs.config().names_members(self.runs.instance.group.n)
    }

    /// Lets the group finish its old work, and then gives it new calls.
    fn recover(&mut self, plan: &mut RunPlan) -> Result<(Ending, Facts), End> {
        plan.end_time = plan.gst;
        let (ending, facts) = self.wait(plan, None)?;
        let has_probes = self.runs.config().judged.progress && self.runs.session().has_calls();
        if !matches!(ending, Ending::Recovers) || !has_probes {
            return Ok((ending, facts));
        }

        // A plan numbers the choices of each node, and a call chooses its kind.
        let mut choices = BTreeMap::new();
        for event in self.runs.events_of(plan) {
            if matches!(event.kind, EventKind::Choose { .. }) {
                *choices.entry(Process(event.process)).or_default() += 1;
            }
        }
        self.wait(plan, Some(&mut choices))
    }

    /// Doubles the time after the plan's end until liveness is met, or until the patience is over.
    /// If the number of `choices` of each node so far is given, each period begins with calls.
    fn wait(
        &mut self,
        plan: &mut RunPlan,
        mut choices: Option<&mut BTreeMap<Process, u32>>,
    ) -> Result<(Ending, Facts), End> {
        let start = plan.end_time;
        let (span, patience) = (self.dice.span.min(self.dice.patience), self.dice.patience);
        let (mut waited, mut was_met) = (0, false);

        loop {
            // The last calls come when the patience is over, and get one more span.
            let is_last = waited >= patience;
            let period =
                if is_last { span } else { waited.max(span / 2).clamp(1, patience - waited) };
            if let Some(choices) = &mut choices {
                self.add_probes(plan, choices, start + waited, period);
            }
            waited += period;
            plan.end_time = start + waited;
            let Ran { facts, pending, can_progress, is_cut_off } = self.runs.run(plan)?;

            // An earlier fault may show late, so the group must be well twice in a row.
            let ending = match pending {
                _ if is_cut_off => Ending::CutOff { is_stuck: pending.is_some() },
                Some(_) if is_last && !was_met && patience >= WAIT_MAX => {
                    Ending::CutOff { is_stuck: true }
                }
                Some(index) if is_last && !was_met => Ending::Stuck(index),
                None if was_met || is_last => {
                    if can_progress {
                        Ending::Recovers
                    } else {
                        Ending::Excused
                    }
                }
                _ => {
                    was_met = pending.is_none();
                    continue;
                }
            };
            return Ok((ending, facts));
        }
    }

    /// Gives each node that is up its calls, one node after the other within the first half of a
    /// `period`. So the calls of two nodes seldom compete.
    fn add_probes(
        &mut self,
        plan: &mut RunPlan,
        choices: &mut BTreeMap<Process, u32>,
        from: u64,
        period: u64,
    ) {
        let (mut nodes, down) = (self.runs.nodes(), plan.failing());
        nodes.retain(|who| !down.contains(*who));
        self.dice.random.shuffle(&mut nodes);
        let kinds = self.runs.config().timed_probes();
        let gap = period / 2 / (nodes.len() * kinds.len()).max(1) as u64;

        let made = BTreeSet::from_iter(plan.requests.iter().map(|call| call.number));
        let mut unused = self.runs.instance.requests(&plan.inputs, &[]);
        unused.retain(|call| call.at >= AFTER_FAULTS && !made.contains(&call.number));

        let mut at = from + 1;
        for who in nodes {
            let calls = unused.iter().filter(|call| call.process == who);
            for (call, kind) in calls.zip(&kinds) {
                plan.requests.push(ScheduledRequest { at, ..*call });
                at += gap;
                let count = choices.entry(who).or_default();
                for choice in kind {
                    plan.choices.extend(choice.map(|result| ((who, *count), result)));
                    *count += 1;
                }
            }
        }
        plan.sort();
    }

    /// Returns how a run of a stuck lock ends if it lacks some node that even a fresh group needs.
    ///
    /// A node that can restart has no such excuse. If it stays up and silent, no supervisor helps.
    fn excuse(&mut self, plan: &RunPlan, facts: &Facts) -> Result<Option<Ending>, End> {
        let mut lasting = self.runs.nodes();
        lasting.retain(|who| !may_restart(self.runs, *who));

        let mut absent = plan.failing();
        for who in lasting.iter().filter(|who| facts.has_exited(**who)) {
            absent.insert(*who);
        }
        if !self.can_do_without(plan, &absent)? {
            return Ok(Some(Ending::Excused));
        }

        let messages = messages(&self.runs.events_of(plan));
        lasting.retain(|who| !absent.contains(*who) && has_given_up(*who, plan, facts, &messages));
        for who in &lasting {
            absent.insert(*who);
        }
        let is_excused = !lasting.is_empty() && !self.can_do_without(plan, &absent)?;
        Ok(is_excused.then_some(Ending::GivenUp))
    }

    /// Returns true if a node takes a key in a run without faults, in which the `absent` nodes have
    /// never been heard.
    fn can_do_without(&mut self, stuck: &RunPlan, absent: &ProcessSet) -> Result<bool, End> {
        let mut fresh = stuck.without_faults();
        fresh.requests.clear();
        fresh.link_model.clone_from(&stuck.link_model);
        fresh.clocks.clone_from(&stuck.clocks);

        // The cut takes what a node has sent in its boot.
        let everyone = ProcessSet::all(self.runs.instance.group);
        fresh.fault_events.push((0, FaultEvent::Cut { from: absent.clone(), to: everyone }));
        fresh.fault_events.extend(absent.iter().map(|who| (0, crash(who))));
        fresh.gst = 1;

        match self.recover(&mut fresh) {
            Ok((ending, facts)) => {
                Ok(matches!(ending, Ending::Recovers) && !facts.tenures().is_empty())
            }
            // More than f nodes may be absent, so this is no run of the model.
            Err(End::Unsafe(..)) => Ok(false),
            Err(end) => Err(end),
        }
    }

    /// Returns a simpler run that is stuck in the same way. `faulty` is the part of the `stuck` run
    /// up to GST.
    fn simplest(
        &mut self,
        mut faulty: RunPlan,
        mut stuck: RunPlan,
        index: usize,
    ) -> Result<RunPlan, End> {
        let scripted = &self.runs.runner.instance.plan_generator.scripted;
        for simplify in SIMPLIFICATIONS {
            let mut simpler = faulty.clone();
            simplify(&mut simpler);
            if simpler == faulty || !scripted.are_in(&simpler) {
                continue;
            }

            match self.judge(&simpler) {
                Ok((Ending::Stuck(same), plan)) if same == index => {
                    (faulty, stuck) = (simpler, plan)
                }
                Ok(_) => {}
                // The run that was found stands, even if the time is up.
                Err(End::Stopped) => break,
                Err(end) => return Err(end),
            }
        }
        Ok(stuck)
    }
}

/// Returns true for a node that has sent nothing since its last tenure. A candidate of Kubernetes,
/// for example, returns to its caller once it has lost its lease. A node that has asked again and
/// is silent now has not given up, but waits.
fn has_given_up(who: Process, plan: &RunPlan, facts: &Facts, messages: &[Message]) -> bool {
    let last_tenure = facts.tenures().iter().rfind(|tenure| tenure.holder == who);
    let Some(mut ended_at) = last_tenure.and_then(|tenure| tenure.to) else { return false };

    // Its attempts to release the key may go on for as long as they time out.
    let is_crash = |fault: &FaultEvent| matches!(fault, FaultEvent::Crash { .. });
    let has_only_crashes = plan.fault_events.iter().all(|(_, fault)| is_crash(fault));
    if !has_only_crashes || !plan.message_outcomes.is_empty() {
        ended_at = ended_at.max(plan.gst);
    }
    let silent_from = ended_at + FAREWELL_DELAYS * plan.link_model.delay_ticks.1;
    messages.iter().all(|message| message.id.from != who || message.sent_at <= silent_from)
}

/// The ways to simplify the faults of a stuck run. Each attempt lasts the whole patience, so they
/// remove whole kinds of fault.
const SIMPLIFICATIONS: [fn(&mut RunPlan); 7] = [
    |plan| {
        drop_faults(plan, |fault| matches!(fault, FaultEvent::Cut { .. } | FaultEvent::Heal { .. }))
    },
    |plan| drop_faults(plan, |fault| matches!(fault, FaultEvent::Pause { .. })),
    |plan| plan.message_outcomes.clear(),
    |plan| drop_outages(plan, false),
    |plan| drop_outages(plan, true),
    |plan| hasten(plan, 300),
    |plan| hasten(plan, 10),
];

fn drop_faults(plan: &mut RunPlan, is_dropped: impl Fn(&FaultEvent) -> bool) {
    plan.fault_events.retain(|(_, fault)| !is_dropped(fault));
}

/// Drops the crashes and restarts of the nodes that stay down, or else those of the others.
fn drop_outages(plan: &mut RunPlan, stays_down: bool) {
    let down = plan.failing();
    drop_faults(plan, |fault| match fault {
        FaultEvent::Crash { process, .. } | FaultEvent::Restart { process } => {
            down.contains(*process) == stays_down
        }
        _ => false,
    });
}

/// Divides the times of all faults and calls, unless a pause or a late message would then outlast
/// the faults.
fn hasten(plan: &mut RunPlan, divisor: u64) {
    let has_pauses = plan.fault_events.iter().any(|(_, fault)| fault.duration_ticks() > 0);
    if has_pauses || !plan.message_outcomes.is_empty() {
        return;
    }

    for (at, _) in &mut plan.fault_events {
        *at /= divisor;
    }
    for call in &mut plan.requests {
        call.at /= divisor;
    }
    plan.gst = plan.gst / divisor + 1;
}
