//! A protocol instantiated for a group, ready to be simulated and checked against its requirements.

use std::collections::BTreeMap;
use std::time::Instant;

use quorate_kernel::any::{AnyConfig, AnyMessage, AnyProblem, AnyProtocol};
use quorate_kernel::{
    Group, InputOf, Mutation, Process, Protocol, Requirement, RunEnd, Value, Violation,
};

use crate::byzantine_messages::AvailableLies;
use crate::data_bit_sizes::{DataSizesInBits, data_sizes};
use crate::plan::link_model::{MessageOutcome, RandomLinkModel};
use crate::plan::swarm_fault_generator::FaultPlanGenerator;
use crate::plan::{ByzantineTwin, MessageId, RunPlan, ScheduledRequest};
use crate::run::{
    CheckedRun, SimulationRunner, available_lies, fingerprinted, message_outcomes, run, tested_in,
};
use crate::run_bounds::RunBounds;
use crate::run_outcome::SimulatedRun;
use crate::run_setup::RunSetup;
use crate::scheduled_events::{ScheduledEvent, pending_events};
use crate::simulation::EVENTS_MAX;
use crate::trace_recorder::TraceRecorder;

/// Generates the inputs of the processes and the client requests that result from them.
pub trait Workload<P: Protocol>: Sync {
    /// Returns the input of each process in the run with this seed.
    fn inputs(&self, seed: u64) -> Vec<Option<Value>>;

    /// Returns the requests, as (time, process, input), that result from the given inputs.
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

/// A protocol configured for a group, with the requirements, workload and fault generator that its
/// runs need.
pub struct ProtocolInstance<P: Protocol, D> {
    /// The number of processes and of tolerated faults.
    pub group: Group,
    /// The protocol's configuration.
    pub config: P::Config,
    /// The safety and liveness requirements to check on each run.
    pub requirements: Vec<Requirement<P::Problem>>,
    /// The maximum response time in ticks, if the protocol promises one.
    pub deadline_ticks: Option<u64>,
    /// The generator that derives a run's random faults and delays from its seed.
    pub plan_generator: FaultPlanGenerator,
    /// The generator of the processes' inputs and client requests.
    pub workload: D,
    /// The bug that is deliberately injected into the protocol for mutation testing, if any.
    pub mutation: Mutation,
    /// The wall-clock time at which a long run is truncated.
    pub until: Option<Instant>,
}

impl<P: Protocol, D: Workload<P>> ProtocolInstance<P, D> {
    /// Returns the description of a run with these inputs and no faults, in which every message
    /// takes half the delay bound.
    pub fn fault_free_plan(&self, inputs: &[Option<Value>]) -> RunPlan {
        let model = self.plan_generator.model.clone();
        let delay_ticks = model.delay_ticks;
        let mut plan = RunPlan::fault_free(1, model, self.plan_generator.recovery_ticks);
        plan.link_model = RandomLinkModel::constant(delay_ticks / 2);
        plan.inputs = inputs.to_vec();
        plan.requests = self.requests(inputs, &[]);
        plan.sort();
        plan
    }

    /// Returns the client requests, as (time, process, input), for the processes and their twins
    /// (extra copies that model Byzantine behaviour). A twin gets the requests that its process
    /// would get with the twin's input.
    pub fn request_inputs(
        &self,
        inputs: &[Option<Value>],
        twins: &[ByzantineTwin],
    ) -> Vec<(u64, Process, InputOf<P>)> {
        let mut all = self.workload.requests(&self.config, inputs);
        for (twin, number) in twins.iter().zip(self.group.n..) {
            let mut twin_inputs = inputs.to_vec();
            if let Some(own) = twin_inputs.get_mut(twin.of.index()) {
                *own = twin.input;
            }
            let made = self.workload.requests(&self.config, &twin_inputs).into_iter();
            let own = made.filter(|(_, who, _)| *who == twin.of);
            all.extend(own.map(|(at, _, input)| (at, Process(number), input)));
        }
        all
    }

    /// Returns the time and receiving process of each client request that results from the inputs,
    /// without its content.
    pub fn requests(
        &self,
        inputs: &[Option<Value>],
        twins: &[ByzantineTwin],
    ) -> Vec<ScheduledRequest> {
        let made = self.request_inputs(inputs, twins).into_iter().zip(0..);
        made.map(|((at, process, _), number)| ScheduledRequest { number, at, process }).collect()
    }

    /// Simulates at most `events_max` events of `plan`, stopping before the run exceeds the
    /// `bounds` on faults, timeouts and rounds.
    ///
    /// Returns the run and a copy of `plan` that ends there, or `None` if a bound is exceeded at
    /// time 0. A run that does not end by itself is only a prefix, and proves nothing about
    /// liveness.
    pub fn run_within(
        &self,
        mut plan: RunPlan,
        bounds: RunBounds,
        events_max: u64,
    ) -> Option<(RunPlan, SimulatedRun<P>)> {
        // End before liveness obligations are due, so that the run is never treated as complete.
        plan.end_time = plan
            .end_time
            .min(plan.liveness_due_at(self.plan_generator.recovery_ticks).saturating_sub(1));
        loop {
            let made = |setup: RunSetup<'_, P>| {
                run(RunSetup { events_max, bounds: Some(bounds), ..setup }, &plan, None)
            };
            let run_result = self.with_setup(&plan, made);
            if !run_result.outcome.exceeded && !run_result.outcome.truncated {
                return Some((plan, run_result));
            }
            plan.end_time = run_result.outcome.end.end_time.checked_sub(1)?;
        }
    }

    /// Checks all requirements on a finished run.
    pub fn check(&self, run_result: &SimulatedRun<P>) -> CheckedRun {
        let mut violations = self.violations(run_result, &run_result.outcome.end);
        for monitor in &run_result.monitors {
            let known = violations.iter().position(|(index, _)| *index == monitor.index);
            let at_end = known.map(|at| violations.remove(at).1);
            let violation = monitor.violation(
                self.requirements[monitor.index].class,
                at_end,
                run_result.suffix,
            );
            violations.extend(violation.map(|violation| (monitor.index, violation)));
            violations.sort_by_key(|(index, _)| *index);
        }
        let mut open = Vec::new();
        if !run_result.outcome.end.complete {
            open = self.violations(
                run_result,
                &RunEnd { complete: true, ..run_result.outcome.end.clone() },
            );
            open.retain(|(index, _)| violations.iter().all(|(broken, _)| broken != index));
        }
        CheckedRun { outcome: run_result.outcome.clone(), violations, undecided: open }
    }

    fn violations(&self, run_result: &SimulatedRun<P>, end: &RunEnd) -> Vec<(usize, Violation)> {
        let violation =
            |one: &Requirement<P::Problem>| one.check(&run_result.observations, end).err();
        let all = self.requirements.iter().map(violation).enumerate();
        all.filter_map(|(index, violation)| Some((index, violation?))).collect()
    }

    pub(crate) fn with_setup<T>(
        &self,
        plan: &RunPlan,
        run: impl FnOnce(RunSetup<'_, P>) -> T,
    ) -> T {
        let made = self.request_inputs(&plan.inputs, &plan.twins);
        let inputs: Vec<InputOf<P>> = made.into_iter().map(|(_, _, input)| input).collect();
        run(RunSetup {
            group: self.group,
            config: &self.config,
            inputs: &inputs,
            recovery_ticks: self.plan_generator.recovery_ticks,
            deadline_ticks: self.deadline_ticks,
            events_max: EVENTS_MAX,
            requirements: &self.requirements,
            until: self.until,
            bounds: None,
            mutation: self.mutation,
        })
    }
}

/// A type-erased protocol instance with a borrowed workload.
pub type TypeErasedInstance<'t> = ProtocolInstance<AnyProtocol, &'t dyn Workload<AnyProtocol>>;

impl<D: Workload<AnyProtocol>> ProtocolInstance<AnyProtocol, D> {
    /// Returns a copy of this instance that borrows its workload as a trait object.
    pub fn as_dyn(&self) -> TypeErasedInstance<'_> {
        ProtocolInstance {
            group: self.group,
            config: self.config.clone(),
            requirements: self.requirements.clone(),
            deadline_ticks: self.deadline_ticks,
            plan_generator: self.plan_generator.clone(),
            workload: &self.workload,
            mutation: self.mutation,
            until: self.until,
        }
    }
}

/// Adapts a type-erased workload to a concrete protocol type.
pub struct TypedWorkload<'t> {
    workload: &'t dyn Workload<AnyProtocol>,
    config: AnyConfig,
}

impl<P: Protocol> Workload<P> for TypedWorkload<'_> {
    fn inputs(&self, seed: u64) -> Vec<Option<Value>> {
        self.workload.inputs(seed)
    }

    fn requests(&self, _: &P::Config, inputs: &[Option<Value>]) -> Vec<(u64, Process, InputOf<P>)> {
        let all = self.workload.requests(&self.config, inputs).into_iter();
        all.map(|(at, who, input)| (at, who, input.get::<InputOf<P>>().clone())).collect()
    }
}

impl<'t> TypeErasedInstance<'t> {
    /// Simulates one run and records its trace.
    pub fn recorded(&self, plan: &RunPlan, recorder: TraceRecorder) -> SimulatedRun<AnyProtocol> {
        self.with_setup(plan, |setup| run(setup, plan, Some(recorder)))
    }

    /// Does what [`Self::run_within`] does, and checks the requirements on that run.
    ///
    /// This function is not generic, so it is compiled here, with the optimisation of this crate.
    #[inline(never)]
    pub fn check_within(
        &self,
        plan: RunPlan,
        bounds: RunBounds,
        events_max: u64,
    ) -> Option<(RunPlan, CheckedRun)> {
        let (plan, ran) = self.run_within(plan, bounds, events_max)?;
        Some((plan, self.check(&ran)))
    }

    /// Simulates the run that `plan` describes, and returns the deliveries and timeouts still
    /// pending at its end, in order of their due times.
    pub fn pending(&self, plan: &RunPlan) -> Vec<ScheduledEvent<AnyProtocol>> {
        self.with_setup(plan, |setup| pending_events(setup, plan))
    }

    /// Simulates the run that `plan` describes, and measures the size in bits of the protocol's
    /// data at its end.
    pub fn sizes(&self, plan: &RunPlan) -> DataSizesInBits {
        self.with_setup(plan, |setup| data_sizes(setup, plan))
    }

    /// Returns the lies that the sender could send instead of message `id`, or `None` if that
    /// message is never sent or its sender is not Byzantine.
    pub fn available_lies(
        &self,
        plan: &RunPlan,
        id: MessageId,
    ) -> Option<AvailableLies<AnyMessage>> {
        self.with_setup(plan, |setup| available_lies(setup, plan, id))
    }

    /// Boxes this protocol instance as a `SimulationRunner`, which simulates runs for seed sweeps
    /// and counterexample minimisation.
    // If this were inlined, its caller would compile the simulator again, perhaps unoptimised.
    #[inline(never)]
    pub fn runner(self) -> Box<dyn SimulationRunner + 't> {
        Box::new(self)
    }

    /// Converts to an instance of the concrete protocol `P`, which produces the same runs several
    /// times faster.
    ///
    /// # Panics
    /// If this instance belongs to another protocol.
    pub fn typed<P: Protocol>(self) -> ProtocolInstance<P, TypedWorkload<'t>> {
        let config: P::Config = self.config.get::<P::Config>().clone();
        let known = P::requirements(&config);
        let same = |one: Requirement<AnyProblem>| {
            let same = known.iter().find(|other| other.name == one.name);
            same.cloned().unwrap_or_else(|| one.typed())
        };
        ProtocolInstance {
            group: self.group,
            requirements: self.requirements.into_iter().map(same).collect(),
            config,
            deadline_ticks: self.deadline_ticks,
            plan_generator: self.plan_generator,
            workload: TypedWorkload { workload: self.workload, config: self.config },
            mutation: self.mutation,
            until: self.until,
        }
    }
}

impl<P: Protocol, D: Workload<P>> SimulationRunner for ProtocolInstance<P, D> {
    fn plan(&self, seed: u64) -> RunPlan {
        let inputs = self.workload.inputs(seed);
        let mut plan = self.plan_generator.plan(seed, self.requests(&inputs, &[]));
        plan.inputs = inputs;
        plan
    }

    fn run(&self, plan: &RunPlan, events_max: u64) -> CheckedRun {
        self.run_until(plan, events_max, self.until)
    }

    fn run_until(&self, plan: &RunPlan, events_max: u64, until: Option<Instant>) -> CheckedRun {
        let made =
            |setup: RunSetup<'_, P>| run(RunSetup { events_max, until, ..setup }, plan, None);
        self.check(&self.with_setup(plan, made))
    }

    fn fingerprinted(&self, plan: &RunPlan) -> CheckedRun {
        self.check(&self.with_setup(plan, |setup| fingerprinted(setup, plan)))
    }

    fn tested(&self, plan: &RunPlan, candidates: u64, until: Option<Instant>) -> u64 {
        self.with_setup(plan, |setup| {
            tested_in(RunSetup { until, ..setup }, plan, &self.requirements, candidates)
        })
    }

    fn message_outcomes(&self, plan: &RunPlan) -> BTreeMap<MessageId, MessageOutcome> {
        self.with_setup(plan, |setup| message_outcomes(setup, plan))
    }
}
