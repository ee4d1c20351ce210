//! A protocol set up for a group, as something that makes runs and is judged by requirements.

use std::collections::BTreeMap;
use std::time::Instant;

use quorate_kernel::any::{AnyConfig, AnyMessage, AnyProblem, AnyProtocol};
use quorate_kernel::{Breach, End, Flaw, Group, InputOf, Process, Protocol, Requirement, Value};

use crate::arena::Arena;
use crate::bounds::Bounds;
use crate::outcome::Ran;
use crate::pending::{Pending, pending};
use crate::plan::link_model::{Fate, LinkModel};
use crate::plan::swarm::Swarm;
use crate::plan::{Asked, Letter, Plan, Twin};
use crate::record::Recorder;
use crate::run::{Judged, Runner, fates, fingerprinted, offered, run, tested_in};
use crate::simulation::EVENTS_MAX;
use crate::sizes::{Sizes, sizes};
use crate::words::Offered;

/// Says what the processes are given, and what is asked of them because of it.
pub trait Workload<P: Protocol>: Sync {
    /// The values of a drawn run.
    fn inputs(&self, seed: u64) -> Vec<Option<Value>>;

    /// What is asked, when and of whom, if the processes are given these values.
    fn requests(
        &self,
        config: &P::Config,
        inputs: &[Option<Value>],
    ) -> Vec<(u64, Process, InputOf<P>)>;
}

impl<P: Protocol, D: Workload<P> + ?Sized> Workload<P> for &D {
    fn inputs(&self, seed: u64) -> Vec<Option<Value>> {
        (**self).inputs(seed)
    }

    fn requests(
        &self,
        config: &P::Config,
        inputs: &[Option<Value>],
    ) -> Vec<(u64, Process, InputOf<P>)> {
        (**self).requests(config, inputs)
    }
}

/// A protocol set up for a group, with everything that its runs need.
pub struct Instance<P: Protocol, D> {
    /// The group.
    pub group: Group,
    /// The configuration.
    pub config: P::Config,
    /// What must hold.
    pub requirements: Vec<Requirement<P::Problem>>,
    /// How long after whatever calls for it every answer comes, if the protocol says so.
    pub deadline_ticks: Option<u64>,
    /// What goes wrong in drawn runs.
    pub swarm: Swarm,
    /// What is asked of whom.
    pub workload: D,
    /// What is wrong with the protocol on purpose.
    pub flaw: Flaw,
}

impl<P: Protocol, D: Workload<P>> Instance<P, D> {
    /// A plan in which every message takes half the bound and nothing goes wrong.
    pub fn calm(&self, inputs: &[Option<Value>]) -> Plan {
        let conditions = self.swarm.conditions.clone();
        let delay_ticks = conditions.delay_ticks;
        let mut plan = Plan::calm(1, conditions, self.swarm.calm_ticks);
        plan.link_model = LinkModel::steady(delay_ticks / 2);
        plan.inputs = inputs.to_vec();
        plan.requests = self.requests(inputs, &[]);
        plan.sort();
        plan
    }

    /// What is asked, when and of whom, if the processes and further copies of some of them are
    /// given these values. A copy is asked what its process would be, were that value its own.
    pub fn asks(
        &self,
        inputs: &[Option<Value>],
        twins: &[Twin],
    ) -> Vec<(u64, Process, InputOf<P>)> {
        let mut all = self.workload.requests(&self.config, inputs);
        for (twin, number) in twins.iter().zip(self.group.n..) {
            let mut its = inputs.to_vec();
            if let Some(own) = its.get_mut(twin.of.index()) {
                *own = twin.input;
            }
            let made = self.workload.requests(&self.config, &its).into_iter();
            let own = made.filter(|(_, who, _)| *who == twin.of);
            all.extend(own.map(|(at, _, input)| (at, Process(number), input)));
        }
        all
    }

    /// The same, without what is asked.
    pub fn requests(&self, inputs: &[Option<Value>], twins: &[Twin]) -> Vec<Asked> {
        let made = self.asks(inputs, twins).into_iter().zip(0..);
        made.map(|((at, process, _), number)| Asked { number, at, process }).collect()
    }

    /// Makes a run of at most `events_max` events, as far as it keeps within `bounds`.
    ///
    /// Returns it with a plan that ends there, or `None` if it exceeds a bound at time 0. A run
    /// that does not end by itself is a prefix: being given up proves nothing of liveness.
    pub fn run_within(
        &self,
        mut plan: Plan,
        bounds: Bounds,
        events_max: u64,
    ) -> Option<(Plan, Ran<P>)> {
        // The run is never given up, since that happens only from `owed_by` on.
        plan.over_at = plan.over_at.min(plan.owed_by(self.swarm.calm_ticks).saturating_sub(1));
        loop {
            let made = |arena: Arena<'_, P>| {
                run(Arena { events_max, bounds: Some(bounds), ..arena }, &plan, None)
            };
            let ran = self.with_arena(&plan, made);
            if !ran.outcome.exceeded && !ran.outcome.cut {
                return Some((plan, ran));
            }
            plan.over_at = ran.outcome.end.over_at.checked_sub(1)?;
        }
    }

    /// A run with what it broke.
    pub fn judged(&self, ran: &Ran<P>) -> Judged {
        let mut breaches = self.breaches(ran, &ran.outcome.end);
        for monitor in &ran.monitors {
            let known = breaches.iter().position(|(place, _)| *place == monitor.place);
            let at_end = known.map(|at| breaches.remove(at).1);
            let breach = monitor.breach(self.requirements[monitor.place].class, at_end, ran.suffix);
            breaches.extend(breach.map(|breach| (monitor.place, breach)));
            breaches.sort_by_key(|(place, _)| *place);
        }
        let mut open = Vec::new();
        if !ran.outcome.end.settled {
            open = self.breaches(ran, &End { settled: true, ..ran.outcome.end.clone() });
            open.retain(|(place, _)| breaches.iter().all(|(broken, _)| broken != place));
        }
        Judged { outcome: ran.outcome.clone(), breaches, open }
    }

    fn breaches(&self, ran: &Ran<P>, end: &End) -> Vec<(usize, Breach)> {
        let breach = |one: &Requirement<P::Problem>| one.judge(&ran.ledger, end).err();
        let all = self.requirements.iter().map(breach).enumerate();
        all.filter_map(|(place, breach)| Some((place, breach?))).collect()
    }

    pub(crate) fn with_arena<T>(&self, plan: &Plan, run: impl FnOnce(Arena<'_, P>) -> T) -> T {
        let made = self.asks(&plan.inputs, &plan.twins);
        let inputs: Vec<InputOf<P>> = made.into_iter().map(|(_, _, input)| input).collect();
        run(Arena {
            group: self.group,
            config: &self.config,
            inputs: &inputs,
            calm_ticks: self.swarm.calm_ticks,
            deadline_ticks: self.deadline_ticks,
            events_max: EVENTS_MAX,
            requirements: &self.requirements,
            until: None,
            bounds: None,
            flaw: self.flaw,
        })
    }
}

/// A protocol set up for a group, without its type.
pub type AnyInstance<'t> = Instance<AnyProtocol, &'t dyn Workload<AnyProtocol>>;

impl<D: Workload<AnyProtocol>> Instance<AnyProtocol, D> {
    /// The same, whoever directs it.
    pub fn cast(&self) -> AnyInstance<'_> {
        Instance {
            group: self.group,
            config: self.config.clone(),
            requirements: self.requirements.clone(),
            deadline_ticks: self.deadline_ticks,
            swarm: self.swarm.clone(),
            workload: &self.workload,
            flaw: self.flaw,
        }
    }
}

/// Says of a protocol what another director says of it without its type.
pub struct Typed<'t> {
    workload: &'t dyn Workload<AnyProtocol>,
    config: AnyConfig,
}

impl<P: Protocol> Workload<P> for Typed<'_> {
    fn inputs(&self, seed: u64) -> Vec<Option<Value>> {
        self.workload.inputs(seed)
    }

    fn requests(&self, _: &P::Config, inputs: &[Option<Value>]) -> Vec<(u64, Process, InputOf<P>)> {
        let all = self.workload.requests(&self.config, inputs).into_iter();
        all.map(|(at, who, input)| (at, who, input.get::<InputOf<P>>().clone())).collect()
    }
}

impl<'t> AnyInstance<'t> {
    /// One run with its record.
    pub fn recorded(&self, plan: &Plan, recorder: Recorder) -> Ran<AnyProtocol> {
        self.with_arena(plan, |arena| run(arena, plan, Some(recorder)))
    }

    /// The events that can come next at the end of a plan, in the order in which it is due.
    pub fn pending(&self, plan: &Plan) -> Vec<Pending<AnyProtocol>> {
        self.with_arena(plan, |arena| pending(arena, plan))
    }

    /// The sizes of the data at the end of a plan.
    pub fn sizes(&self, plan: &Plan) -> Sizes {
        self.with_arena(plan, |arena| sizes(arena, plan))
    }

    /// What the sender of a message can say in its place; `None` if that message is never sent.
    pub fn offered(&self, plan: &Plan, letter: Letter) -> Option<Offered<AnyMessage>> {
        self.with_arena(plan, |arena| offered(arena, plan, letter))
    }

    /// Whatever makes many runs.
    pub fn runner(self) -> Box<dyn Runner + 't> {
        Box::new(self)
    }

    /// The same with the types of its protocol: it makes the same runs, several times as fast.
    ///
    /// # Panics
    /// If it is another protocol's.
    pub fn typed<P: Protocol>(self) -> Instance<P, Typed<'t>> {
        let config: P::Config = self.config.get::<P::Config>().clone();
        let known = P::requirements(&config);
        let same = |one: Requirement<AnyProblem>| {
            let same = known.iter().find(|other| other.name == one.name);
            same.cloned().unwrap_or_else(|| one.typed())
        };
        Instance {
            group: self.group,
            requirements: self.requirements.into_iter().map(same).collect(),
            config,
            deadline_ticks: self.deadline_ticks,
            swarm: self.swarm,
            workload: Typed { workload: self.workload, config: self.config },
            flaw: self.flaw,
        }
    }
}

impl<P: Protocol, D: Workload<P>> Runner for Instance<P, D> {
    fn plan(&self, seed: u64) -> Plan {
        let inputs = self.workload.inputs(seed);
        let mut plan = self.swarm.plan(seed, self.requests(&inputs, &[]));
        plan.inputs = inputs;
        plan
    }

    fn run(&self, plan: &Plan, events_max: u64) -> Judged {
        self.run_until(plan, events_max, None)
    }

    fn run_until(&self, plan: &Plan, events_max: u64, until: Option<Instant>) -> Judged {
        let made = |arena: Arena<'_, P>| run(Arena { events_max, until, ..arena }, plan, None);
        self.judged(&self.with_arena(plan, made))
    }

    fn fingerprinted(&self, plan: &Plan) -> Judged {
        self.judged(&self.with_arena(plan, |arena| fingerprinted(arena, plan)))
    }

    fn tested(&self, plan: &Plan, asked: u64) -> u64 {
        self.with_arena(plan, |arena| tested_in(arena, plan, &self.requirements, asked))
    }

    fn fates(&self, plan: &Plan) -> BTreeMap<Letter, Fate> {
        self.with_arena(plan, |arena| fates(arena, plan))
    }
}
