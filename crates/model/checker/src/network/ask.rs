//! From a protocol that is set up for runs to the question about all of them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use quorate_kernel::any::{AnyDatum, AnyProtocol};
use quorate_kernel::{Faults, Group, Process, ProcessSet, Protocol, Timing, Value};
use quorate_semantics::Conditions;
use quorate_simulator::{AnyInstance, Bounds, Plan, Twin};

use super::cover::{Cover, Goal, TestStep, cover};
use super::explore::search_breadth_first;
use super::liveness::valence::{Undecided, keep_undecided};
use super::model::hosts::Hosts;
use super::probabilities::odds::{Odds, weigh};
use super::question::findings::Findings;
use super::question::scope::{Agenda, Beginning, Inquiry, PACED_MAX, Scope};
use super::search::checkpoint::{Keep, Saved};
use crate::question::{Budget, Progress, Stop};

/// How often timers of others go off in the calm while one runs, where nothing is said of it.
const PACE: u8 = 2;
/// How often timers go off, where nothing is said of it.
pub const TIMERS: u8 = 2;

/// What to search, without the protocol's type.
#[derive(Clone, Debug)]
pub struct Orders {
    /// What may happen.
    pub scope: Scope,
    /// The values that the processes are given: one list for each beginning.
    pub inputs: Vec<Vec<Option<Value>>>,
    /// The values that further copies of traitors are given, if [`Scope::copies`] asks for such:
    /// one beginning for each choice of them.
    pub values: Vec<Value>,
    /// The sets of traitors, each with a set of those who crash for good at some moment without a
    /// step of its own for it: one pair for each beginning.
    pub faulty: Vec<(ProcessSet, ProcessSet)>,
    /// The limits at which the search stops early.
    pub budget: Budget,
    /// True if prints have 128 bits.
    pub wide: bool,
    /// On how many threads.
    pub threads: usize,
    /// The file that keeps the search if it is stopped.
    pub keep: Option<Keep>,
    /// The hosts that search together.
    pub hosts: Option<Arc<Hosts>>,
}

/// The inputs of a part of a question, and the process whose multicasts traitors lie about in it.
type Part = (Vec<Option<Value>>, Option<Process>);

impl Orders {
    /// The bounds within which a run of the simulator is one of those that are searched.
    pub fn bounds(&self) -> Bounds {
        let scope = &self.scope;
        let doomed = self.faulty.iter().map(|(_, doomed)| doomed.len() as u32).max().unwrap_or(0);
        Bounds {
            timeouts: scope.timers.map(u32::from),
            crashes: doomed + u32::from(scope.crashes),
            restarts: scope.restarts.into(),
            faulty: scope.faulty_max.into(),
            lies: scope.lies.map(u32::from),
            round: scope.rounds,
            losses: scope.losses.map(u64::from),
            repeats: scope.any_number,
        }
    }

    /// The same orders with a step for each crash, if some process is doomed.
    ///
    /// A doomed process finishes each step that it takes. So no run has one whose messages left and
    /// whose outputs were lost. The catalogue's requirements cannot tell, but others can.
    fn with_crash_steps(&self) -> Option<Self> {
        let doomed = self.faulty.iter().map(|(_, doomed)| doomed.len() as u8).max();
        let crashes = self.scope.crashes + doomed.filter(|most| *most > 0)?;
        let faulty = vec![(ProcessSet::new(), ProcessSet::new())];
        Some(Self { scope: Scope { crashes, ..self.scope.clone() }, faulty, ..self.clone() })
    }

    /// True if the question is searched in parts, one sender at a time.
    pub fn is_split(&self) -> bool {
        let splits = |inputs: &Vec<Option<Value>>| {
            self.faulty.iter().any(|(traitors, _)| self.parts(inputs, traitors).len() > 1)
        };
        self.inputs.iter().any(splits)
    }

    /// The parts of a question: one for each sender if they are independent, or else the whole.
    ///
    /// Traitors also lie about a process without an input, so that it has a part too.
    fn parts(&self, inputs: &[Option<Value>], traitors: &ProcessSet) -> Vec<Part> {
        let lies = !traitors.is_empty() && self.scope.copies == 0;
        let has_part = |sender: &usize| lies || inputs[*sender].is_some();
        let senders: Vec<usize> = (0..inputs.len()).filter(has_part).collect();
        if !(self.scope.per_sender && self.scope.collapse) || senders.is_empty() {
            return vec![(inputs.to_vec(), None)];
        }
        let part = |sender: usize| {
            let mut own = vec![None; inputs.len()];
            own[sender] = inputs[sender];
            (own, lies.then_some(Process(sender as u16)))
        };
        senders.into_iter().map(part).collect()
    }
}

/// What came of a search, and the broken runs as plans.
#[derive(Clone, Debug)]
pub struct Told {
    /// What was searched and found.
    pub findings: Findings,
    /// By place in [`Findings::broken`], the plan of the run.
    pub plans: Vec<Plan>,
}

/// A run that was kept undecided, and its plan.
#[derive(Clone, Debug)]
pub struct Wavering {
    /// The run, and what could still come of it.
    pub undecided: Undecided,
    /// The plan of it.
    pub plan: Plan,
}

impl Scope {
    /// The bounds that conditions call for: as many crashes as may fail for good, and with
    /// restarts one crash and one restart more.
    ///
    /// `owed` says that something is asked for that must come in the end: with partial synchrony
    /// it is owed in the calm.
    pub fn under(conditions: &Conditions, owed: bool) -> Self {
        let crashes = match conditions.faults {
            Faults::None | Faults::Byzantine => 0,
            _ => conditions.faulty_max,
        };
        let restarts = u8::from(conditions.restarts);
        // Flips that are corrected need not be searched.
        let corrected = u32::from(conditions.flips_max) <= conditions.protection.corrects();
        let flips = if corrected { 0 } else { conditions.flips_max.min(200) as u8 };
        Self {
            fifo: conditions.fifo,
            calm: owed && conditions.timing != Timing::Asynchronous,
            timers: Some(TIMERS),
            pace: Some(PACE),
            crashes: (crashes.min(200) as u8) + restarts,
            faulty_max: conditions.faulty_max,
            restarts,
            forgetful: conditions.forgetful,
            flips,
            protection: conditions.protection,
            ..Self::of(conditions.links)
        }
    }

    /// Everybody who can fail, for [`Orders::faulty`]: sets of traitors, or of those who crash.
    ///
    /// Who crashes for good takes no more steps from some moment on. Where nobody could tell, and
    /// no requirement is `watching`, that needs no step: the crashes are taken out of the bounds.
    pub fn failing(
        &mut self,
        group: Group,
        conditions: &Conditions,
        watching: bool,
    ) -> Vec<(ProcessSet, ProcessSet)> {
        let none = ProcessSet::new;
        if conditions.faults == Faults::Byzantine {
            let sets = sets_up_to(group, conditions.faulty_max).into_iter();
            return sets.map(|set| (set, none())).collect();
        }
        if !self.crash_is_silence() || watching {
            return vec![(none(), none())];
        }
        let most = u16::from(std::mem::take(&mut self.crashes));
        sets_up_to(group, most).into_iter().map(|set| (none(), set)).collect()
    }
}

/// Every vector of inputs: each process that proposes is given each of the values.
pub fn all_inputs(
    group: Group,
    values: &[Value],
    proposes: &dyn Fn(Process) -> bool,
) -> Vec<Vec<Option<Value>>> {
    let mut all = vec![Vec::new()];
    for p in group.processes() {
        let options: Vec<Option<Value>> = match proposes(p) {
            true => values.iter().copied().map(Some).collect(),
            false => vec![None],
        };
        let longer = |inputs: Vec<Option<Value>>| {
            options
                .iter()
                .map(move |value| {
                    let mut inputs = inputs.clone();
                    inputs.push(*value);
                    inputs
                })
                .collect::<Vec<_>>()
        };
        all = all.into_iter().flat_map(longer).collect();
    }
    all
}

/// Every set of at most so many processes.
fn sets_up_to(group: Group, most: u16) -> Vec<ProcessSet> {
    let mut all = vec![ProcessSet::new()];
    for p in group.processes() {
        let with = |set: &ProcessSet| {
            let mut set = set.clone();
            set.insert(p);
            set
        };
        let more: Vec<ProcessSet> =
            all.iter().filter(|set| set.len() < usize::from(most)).map(with).collect();
        all.extend(more);
    }
    all
}

/// Searches what can become of a troupe; breadth first, from where another search for the same was
/// stopped, if it was `saved`.
pub fn ask(
    instance: &AnyInstance<'_>,
    orders: &Orders,
    saved: Option<Saved>,
    progress: &Progress,
) -> Told {
    let is_standard = instance.requirements.iter().all(|one| one.is_standard());
    let exact = if is_standard { None } else { orders.with_crash_steps() };
    let orders = exact.as_ref().unwrap_or(orders);
    let openings = openings(instance.group, orders);
    if openings.len() > usize::from(u16::MAX) {
        let findings = Findings { stopped: Some(Stop::Beginnings), ..Findings::default() };
        return Told { findings, plans: Vec::new() };
    }
    let inquiry = inquiry(instance, orders, &openings);
    let (threads, keep) = (orders.threads, orders.keep.as_ref());
    let hosts = orders.hosts.as_deref();
    let findings = search_breadth_first(&inquiry, (hosts, threads), progress, keep, saved);
    let plan = |broken: &super::Broken| {
        let beginning = &inquiry.beginnings[broken.run.beginning];
        let opening = &openings[broken.run.beginning];
        let mut plan = instance.calm(&opening.inputs);
        let list = |set: &ProcessSet| set.iter().collect::<Vec<Process>>();
        let (traitors, doomed) = (list(&beginning.traitors), list(&beginning.doomed));
        let twins = (orders.scope.copies > 0).then_some(&opening.twins[..]);
        broken.run.schedule(
            (&traitors, twins, &doomed),
            (broken.over, AnyProtocol::is_signed(&instance.config)),
            &mut plan,
        );
        plan
    };
    let plans = findings.broken.iter().map(plan).collect();
    Told { findings, plans }
}

/// Hands runs to `take` that together reach a goal. `name` names values.
pub fn export(
    instance: &AnyInstance<'_>,
    (orders, goal): (&Orders, Goal),
    progress: &Progress,
    name: &dyn Fn(Value) -> String,
    take: &mut dyn FnMut(&[TestStep]),
) -> Cover {
    // An implementation may treat names differently, and must ignore old messages too.
    let scope = Scope { symmetry: false, collapse: false, ..orders.scope.clone() };
    let orders = Orders { scope, ..orders.clone() };
    let inquiry = inquiry(instance, &orders, &openings(instance.group, &orders));
    cover(&inquiry, goal, progress, name, take)
}

/// Keeps a run undecided for so many steps, if that can be done from a bivalent beginning.
pub fn waver(instance: &AnyInstance<'_>, orders: &Orders, steps: usize) -> Option<Wavering> {
    let openings = openings(instance.group, orders);
    let inquiry = inquiry(instance, orders, &openings);
    let undecided = keep_undecided(&inquiry, steps)?;
    let mut plan = instance.calm(&openings[undecided.run.beginning].inputs);
    undecided.run.schedule((&[], None, &[]), (false, false), &mut plan);
    Some(Wavering { undecided, plan })
}

/// What a run begins with, before the protocol is asked what that means.
struct Opening<'o> {
    inputs: Vec<Option<Value>>,
    faulty: &'o (ProcessSet, ProcessSet),
    /// See [`Beginning::origin`].
    origin: Option<Process>,
    /// Further copies of traitors, in the order of their seats.
    twins: Vec<Twin>,
}

/// Every beginning.
fn openings(group: Group, orders: &Orders) -> Vec<Opening<'_>> {
    let further = usize::from(orders.scope.copies.saturating_sub(1));
    let mut all = Vec::new();
    let mut known = BTreeSet::new();
    let pairs = orders
        .inputs
        .iter()
        .flat_map(|inputs| (0..orders.faulty.len()).map(move |at| (inputs, at)));
    for (inputs, at) in pairs {
        let faulty = &orders.faulty[at];
        for (inputs, origin) in orders.parts(inputs, &faulty.0) {
            if !known.insert((inputs.clone(), origin, at)) {
                continue;
            }
            let copies = faulty.0.iter().filter(|who| who.index() < group.size());
            let names: Vec<Process> =
                copies.flat_map(|who| std::iter::repeat_n(who, further)).collect();
            let choices = names.iter().fold(vec![Vec::new()], |choices: Vec<Vec<Twin>>, who| {
                let given = inputs.get(who.index()).copied().flatten();
                let options: Vec<Option<Value>> = match given {
                    Some(_) => orders.values.iter().copied().map(Some).collect(),
                    None => vec![None],
                };
                let with = |twins: Vec<Twin>| {
                    let twin = |input: &Option<Value>| Twin { of: *who, input: *input };
                    let longer = |one| twins.iter().copied().chain([one]).collect::<Vec<Twin>>();
                    options.iter().map(twin).map(longer).collect::<Vec<_>>()
                };
                choices.into_iter().flat_map(with).collect()
            });
            let opening = |twins| Opening { inputs: inputs.clone(), faulty, origin, twins };
            all.extend(choices.into_iter().map(opening));
        }
    }
    all
}

/// The least and the greatest probability that all correct processes have decided by each round up
/// to `last`; an objection if that cannot be computed.
pub fn odds(
    instance: &AnyInstance<'_>,
    orders: &Orders,
    last: u32,
    progress: &Progress,
) -> Result<Odds, &'static str> {
    // Whoever has not decided is not followed beyond the last round.
    let scope = Scope { rounds: Some(last + 1), ..orders.scope.clone() };
    let orders = Orders { scope, ..orders.clone() };
    let openings = openings(instance.group, &orders);
    let inquiry = inquiry(instance, &orders, &openings);
    weigh(&inquiry, last, progress)
}

fn inquiry<'t>(
    instance: &'t AnyInstance<'_>,
    orders: &Orders,
    openings: &[Opening<'_>],
) -> Inquiry<'t, AnyProtocol> {
    let begin = |opening: &Opening<'_>| Beginning {
        traitors: opening.faulty.0.clone(),
        doomed: opening.faulty.1.clone(),
        origin: opening.origin,
        requests: requests(instance, opening),
    };
    let beginnings = openings.iter().map(begin).collect();
    let seats =
        instance.group.size() + openings.iter().map(|one| one.twins.len()).max().unwrap_or(0);
    Inquiry {
        group: instance.group,
        config: &instance.config,
        scope: Scope {
            flaw: instance.flaw,
            pace: orders.scope.pace.filter(|_| seats <= usize::from(PACED_MAX)),
            ..orders.scope.clone()
        },
        beginnings,
        requirements: instance.requirements.clone(),
        budget: orders.budget,
        wide: orders.wide,
    }
}

/// What each process is asked in a beginning, and then each further copy of a traitor.
fn requests(instance: &AnyInstance<'_>, opening: &Opening<'_>) -> Vec<Agenda<AnyDatum>> {
    let made = instance.asks(&opening.inputs, &opening.twins);
    let mut by_process: BTreeMap<Process, Vec<(u64, u32, AnyDatum)>> = BTreeMap::new();
    for ((at, process, input), number) in made.into_iter().zip(0..) {
        by_process.entry(process).or_default().push((at, number, input));
    }
    let of = |p: Process| {
        let mut asked = by_process.get(&p).cloned().unwrap_or_default();
        asked.sort_by_key(|(at, number, _)| (*at, *number));
        let is_first = |at: u64| at == 0 && !instance.swarm.late_requests;
        let first = asked.iter().filter(|(at, ..)| is_first(*at)).count() as u16;
        (first, asked.into_iter().map(|(_, number, input)| (number, input)).collect())
    };
    let seats = instance.group.size() + opening.twins.len();
    (0..seats as u16).map(Process).map(of).collect()
}
