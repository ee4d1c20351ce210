//! The one run on a network that a script gives.
//!
//! A *script* is the list of events in a question, such as a crash or the delay of one message. It
//! is turned into a *plan* for the simulator, which draws all that is left open from the seed.
//!
//! A *lie* is a message that a traitor (a Byzantine process) sends in place of the honest one. A
//! script may name it by its *label*, the text with which a trace shows that message. *GST* is the
//! time from which the network is timely.
//!
//! Terms:
//!
//! - An *experiment* is a user's question, resolved for one protocol, group and model.
//! - A protocol is `in_rounds` if it is written as synchronous rounds. On a network, timers
//!   simulate those rounds. An experiment without a `network` runs in the rounds themselves.
//! - A *role* is a kind of process beside the n members of the group, with faults of its own.

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Bits as _, Faults, Message as _, Protocol as _, Timing};
use quorate_simulator::semantics::LieChoice;
use quorate_simulator::{
    AvailableLies, MessageId, MessageOutcome, Probability, RandomLinkModel, RunPlan,
    ScheduledRequest,
};

use crate::engine::scripted_adversary::{find_label, listed, with_flipped_bit};
use crate::engine::{NetworkRunner, RoundsRunner};
use crate::error::{Error, Result, TIME_IS_UP, refuse};
use crate::experiment::Experiment;
use crate::note::Note;
use crate::run::Run;
use crate::script::{Event, Lie, Message, NEVER, after_any_end};

/// Makes the one run that a question scripts.
pub(super) fn run_once(experiment: &Experiment) -> Result<Run> {
    if experiment.network.is_none() {
        return RoundsRunner::new(experiment)?.run();
    }

    let (experiment, late_note) =
        NetworkRunner::new(experiment)?.within_budget().with_late_request()?;
    let runner = NetworkRunner::new(&experiment)?;
    runner.check_no_rounds()?;
    let (mut plan, mut notes) = runner.plan_with_lies()?;
    let runner = runner.within_budget();

    // An event about a message that is never sent has no effect, which the user should learn.
    let scripted = &runner.network.scripted.message_outcomes;
    if !scripted.is_empty() {
        let sent = runner.simulator().message_outcomes(&plan);
        let unsent = scripted.keys().filter(|id| !sent.contains_key(id));
        notes.extend(unsent.map(|id| Note::NeverSent((*id).into())));
    }

    runner.end_when_done(&mut plan);
    let mut run = runner.record(&plan);
    if experiment.is_time_up() && run.is_truncated() {
        return Err(Error::Unfinished(format!("the run has not ended: {TIME_IS_UP}")));
    }
    run.notes.splice(..0, notes.into_iter().chain(late_note));
    Ok(run)
}

impl Experiment {
    /// Returns the labels of the first few lies that can replace a message of a single run.
    ///
    /// # Errors
    /// If its sender cannot be a traitor in this run.
    pub fn lies(&self, message: Message) -> Result<Vec<String>> {
        // No message has this label, so the search for it meets all others.
        const UNKNOWN: &str = "?";
        let with_lie = |content| {
            let mut question = self.question.clone();
            question.script.events.retain(|event| {
                !matches!(event, Event::Lie { .. }) || event.message() != Some(message)
            });
            question.script.push(Event::Lie { message, content });
            self.with(question)
        };
        let Some(id) = message.id() else {
            return RoundsRunner::new(&with_lie(Lie::Label(UNKNOWN.into()))?)?.offered_lies();
        };

        let silent = with_lie(Lie::Silence)?;
        let runner = NetworkRunner::new(&silent)?;
        let (plan, _) = runner.plan_with_lies()?;
        let mut labels = Vec::new();
        // The search is meant to fail, and then fills in the labels.
        let _ = runner.find_lie(&plan, id, UNKNOWN, &mut labels);
        Ok(labels)
    }
}

impl NetworkRunner<'_> {
    /// Lets long runs end with the budget. A search for lies may have spent that, so they get
    /// half of the overtime.
    fn within_budget(mut self) -> Self {
        self.instance.until = self.experiment.resources.overtime(50);
        self
    }

    /// Refuses a number of rounds for a protocol whose runs end at a time.
    pub(super) fn check_no_rounds(&self) -> Result<()> {
        let descriptor = &self.experiment.descriptor;
        if self.experiment.question.subject.rounds.is_some() && !descriptor.in_rounds {
            refuse!("rounds" => "{} does not run for a number of rounds: leave out `rounds` \
                (`until` ends a run)", descriptor.name);
        }
        Ok(())
    }

    /// Returns the simulator's plan of the scripted run, without the lies that replace messages.
    ///
    /// # Errors
    /// If more processes fail than may, or a request does not exist.
    pub fn plan(&self) -> Result<RunPlan> {
        let experiment = self.experiment;
        let generator = &self.instance.plan_generator;
        let model = &generator.model;
        let scripted = generator.scripted.clone();

        // If the question asks for a network without synchrony, a fifth of the messages are slow.
        let is_slow =
            experiment.question.model.timing.is_some_and(|timing| timing != Timing::Synchronous);
        let longest = experiment.descriptor.delay_ticks;
        let link_model = RandomLinkModel {
            delay_ticks: scripted.delay_ticks.unwrap_or((longest.div_ceil(10), longest)),
            slow: scripted.slow.unwrap_or(Probability::permille(if is_slow { 200 } else { 0 })),
            slow_factor: 10,
            loss: scripted.loss.unwrap_or_default(),
            duplication: scripted.duplication.unwrap_or_default(),
            orphaned: Probability::NEVER,
        };
        let has_random_faults = link_model.loss.max(link_model.duplication) > Probability::NEVER;

        let mut plan = RunPlan {
            link_model,
            inputs: experiment.run_inputs(),
            traitors: generator.traitors.clone().unwrap_or_default(),
            twins: self.network.twins.clone(),
            fault_events: scripted.fault_events,
            faulty: scripted.faulty,
            message_outcomes: scripted.message_outcomes,
            choices: scripted.choices,
            default_choices: scripted.default_choices,
            timers: scripted.timers,
            events_min: scripted.events_min,
            ..RunPlan::fault_free(experiment.seed(), model.clone(), 0)
        };
        self.add_events_of_one_run(&mut plan)?;
        plan.sort();

        // Slow and lost messages need some time before GST in which they can occur.
        let unstable_ticks = 20 * model.delay_ticks;
        plan.gst = match scripted.gst {
            Some(gst) => gst,
            None if is_slow && model.timing == Timing::Partial => unstable_ticks,
            None if has_random_faults => plan.last_fault_end().max(unstable_ticks),
            None => plan.last_fault_end(),
        };
        plan.end_time = scripted.end_time.unwrap_or_else(|| self.liveness_due(&plan));

        self.check_failures(&plan)?;
        Ok(plan)
    }

    /// Refuses a plan in which more processes fail permanently than their role or the group
    /// tolerates. Such a run is outside the model, so a violation in it would prove nothing.
    fn check_failures(&self, plan: &RunPlan) -> Result<()> {
        let experiment = self.experiment;
        let model = &self.instance.plan_generator.model;
        let failing = plan.failing();
        for (role, faults) in experiment.descriptor.roles.iter().zip(model.roles.others()) {
            let failed = failing.iter().filter(|who| faults.processes.contains(&who.0)).count();
            if failed > faults.f.into() {
                refuse!("crash" => "{failed} of the role {} fail for good, but its f is {}: \
                    restart them, or raise its f", role.name, faults.f);
            }
        }

        let failed = failing.iter().filter(|who| who.0 < experiment.group.n).count();
        let f = model.faulty_members_max();
        if failed > 0 && model.faults == Faults::None {
            refuse!("faults" => "with `faults = none` no process fails for good, but one does in \
                this run: leave out `faults`");
        } else if failed > f.into() {
            refuse!("f" => "{failed} processes fail permanently, but f is {f}: take `f = \
                {failed}`");
        }
        Ok(())
    }

    /// Adds the requests, and the events that a sweep cannot give to each of its runs.
    fn add_events_of_one_run(&self, plan: &mut RunPlan) -> Result<()> {
        // The run has all requests of its inputs, unless the script lists the requests that occur.
        let usual = self.instance.requests(&plan.inputs, &plan.twins);
        let mut listed_requests: Option<Vec<ScheduledRequest>> = None;

        for event in self.experiment.question.script.iter() {
            match *event {
                // A request that is added to a saved run is made too.
                Event::Request { process, at, .. } => {
                    let added = usual
                        .iter()
                        .rfind(|request| request.process.0 == process && request.at == at);
                    if let Some(requests) = &mut listed_requests {
                        requests.extend(added);
                    }
                }
                Event::NoInput => {
                    listed_requests.get_or_insert_default();
                }
                Event::Input { process, at, number } => {
                    let Some(request) = usual
                        .iter()
                        .find(|request| request.number == number && request.process.0 == process)
                    else {
                        refuse!("request" =>
                            "the inputs give p{process} no request with the number {number}");
                    };
                    let retimed = ScheduledRequest { at: after_any_end(at), ..*request };
                    listed_requests.get_or_insert_default().push(retimed);
                }
                // The first two copies of a message are already in its outcome.
                Event::Deliver { message, ref delays } => {
                    if let Some(id) = message.id() {
                        plan.extra_duplicates
                            .extend(delays.iter().skip(2).map(|delay| (id, *delay)));
                    }
                }
                Event::Coin { toss, heads } => {
                    plan.coins.insert(toss, heads);
                }
                Event::Slow { factor, .. } => plan.link_model.slow_factor = factor,
                Event::CrashLoss(permille) => {
                    plan.link_model.orphaned = Probability::permille(permille)
                }
                Event::Cycle(at) => plan.cycle_start = Some(at),
                _ => {}
            }
        }

        // A process begins its rounds at once. Without its input it would run with the default
        // value, and the protocol would be blamed for a decision that nobody has proposed.
        let descriptor = &self.experiment.descriptor;
        if descriptor.in_rounds
            && self.experiment.timing() == Timing::Synchronous
            && let Some(listed) = &listed_requests
            && let Some(missing) = usual.iter().find(|request| !listed.contains(request))
        {
            refuse!("request" => "{} begins with all its inputs, but that of {} is late or \
                missing: give them only with `inputs`", descriptor.name, missing.process);
        }

        plan.requests = listed_requests.unwrap_or(usual);
        Ok(())
    }

    /// Returns the time by which liveness is due. Liveness is not due while a delayed message may
    /// be on its way. One such message may cause the next, so their delays add up.
    pub(super) fn liveness_due(&self, plan: &RunPlan) -> u64 {
        let stretch =
            if plan.model.timing == Timing::Asynchronous { plan.link_model.slow_factor } else { 1 };
        let recovery = self.instance.plan_generator.recovery_ticks.saturating_mul(stretch.into());

        let requests = plan.requests.iter().map(|request| request.at).filter(|at| *at < NEVER);
        let mut due = requests.fold(plan.gst.max(plan.last_fault_end()), u64::max);
        for outcome in plan.message_outcomes.values() {
            if let MessageOutcome::Arrives(delay @ ..NEVER)
            | MessageOutcome::Duplicated(delay @ ..NEVER, _) = *outcome
            {
                due = due.saturating_add(delay);
            }
        }
        due.saturating_add(recovery)
    }

    /// Adds the lies in their order, since each may change the messages that follow.
    fn plan_with_lies(&self) -> Result<(RunPlan, Vec<Note>)> {
        let (mut plan, notes) = self.with_worst_traitors(self.plan()?);
        for event in self.experiment.question.script.iter() {
            if let Event::Lie { message, content } = event
                && let Some(id) = message.id()
            {
                let lie = content
                    .choice()
                    .or_else(|label| self.find_lie(&plan, id, label, &mut Vec::new()))?;
                plan.lies.insert(id, lie);
            }
        }
        Ok((plan, notes))
    }

    /// Returns the lie with a label. If no lie has it, `labels` gets the labels that exist.
    fn find_lie(
        &self,
        plan: &RunPlan,
        id: MessageId,
        label: &str,
        labels: &mut Vec<String>,
    ) -> Result<LieChoice> {
        let offered = self.instance.as_dyn().available_lies(plan, id);
        let Some(AvailableLies { honest, lies }) = offered else {
            refuse!("lie" => "{}", Note::NeverSent(id.into()))
        };
        let domain = AnyProtocol::domain(&self.instance.config);
        let width = honest.bits(domain);
        let truth = honest.label(&|value| self.experiment.names.of(value));

        // A traitor can tell a lie of the protocol, or flip one bit of the honest message.
        let candidates = || {
            let declared =
                lies.iter().map(|(index, lie)| (LieChoice::Index(index.clone()), lie.clone()));
            let flipped = with_flipped_bit(&honest, domain)
                .map(|(bit, lie)| (LieChoice::bit_flip(bit, width), lie));
            declared.chain(flipped)
        };
        match find_label(self.experiment, label, candidates) {
            Ok((lie, _)) => return Ok(lie),
            Err(known) => *labels = known,
        }

        let possible = listed(labels);
        let MessageId { from, to, .. } = id;
        let message = Message::from(id);
        let text = format!(
            "{from} cannot say {label:?} to {to} in place of {message} ({truth:?}); it can say \
             {possible}"
        );
        Err(Error::key("lie", text))
    }
}
