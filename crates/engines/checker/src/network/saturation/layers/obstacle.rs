//! Describes an *obstacle*: a step that breaks a condition of the proof for all ballots, such as a
//! message of an old ballot that changes its receiver.
//!
//! An obstacle ends a search without a verdict, so nothing here decides whether a requirement
//! holds. A `local` is the id of a local state. The proof numbers ballots by their order, with
//! [`NOW`] for the current one. The texts number them 1, 2, ... instead. `explanation.rs` replaces
//! them by those of a real run, if it finds one.

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{
    Annotations, Field, Fields, Figure, Footprint, Message, Protocol, Value, marked_text,
};

use super::division::{FIELDS, names_of};
use super::numbering::{NOW, for_display, rank_of, union};
use super::parts::{Variables, each_variable};
use super::process::ballots_of;
use super::report::{Blocked, Result};
use super::system::{Datum, LocalId, RealStep, System};
use crate::network::model::step::{Step, StepKind};
use crate::network::protocol::run_reconstruction::plain_event;
use crate::network::protocol::{ProcessEvent, ProcessState};
use crate::network::question::ballots::{Obstacle, Reason, Use, UseKind};
use crate::network::saturation::items::{Item, ItemId};

/// The most lines of code that describe a step.
const CODE_LINES_MAX: usize = 2;

impl System<'_> {
    /// Fails if a local state holds more than so many ballots. Such a process probably keeps every
    /// ballot that it meets, so the search would have no end.
    pub(super) fn check_ballot_count(&mut self, local: LocalId, most: usize) -> Result<()> {
        if self.local_ballots(local).len() <= most {
            return Ok(());
        }

        let process = self.local_state(local).process;
        let state = self.variables_of(self.local_state(local));
        let ballot_count =
            |variable: &Variables| ballots_of(&self.only(process, *variable, &state)).len();
        let variables = each_variable(FIELDS)
            .max_by_key(ballot_count)
            .filter(|fullest| ballot_count(fullest) > 0);

        let blocked = self.obstacle(Reason::KeepsManyBallots, local, None, None);
        Err(Blocked { variables: variables.unwrap_or(0), ..blocked }.into())
    }

    /// Returns the text of an item that is a message, with its sender.
    pub(super) fn message_text(&self, item: ItemId) -> Option<String> {
        let ProcessEvent::Message { from, message, .. } = self.message(item)? else { return None };
        Some(format!("{} from {from}", message.label(&Value::marked)))
    }

    /// Returns some variables of a local state as a list of `name: value`, those on disk first.
    pub(super) fn state_text(&self, local: LocalId, variables: Variables) -> String {
        let Some((volatile, stable)) = self.snapshot(local) else { return String::new() };
        let process = self.local_state(local).process;
        let hidden = names_of(self.blueprint.question, process, FIELDS & !variables);
        let shown = names_of(self.blueprint.question, process, variables);

        let mut texts = Vec::new();
        let mut add_field = |name: &str, field: &dyn Field| {
            let is_named = |names: &[String]| names.iter().any(|known| known == name);
            if is_named(&shown) || !is_named(&hidden) {
                texts.push(format!("{name}: {}", marked_text(field)));
            }
        };
        stable.fields(&mut add_field);
        volatile.fields(&mut add_field);
        texts.join(", ")
    }

    /// Describes the step of a local state, on a message or on none, that breaks a condition.
    /// `step` is `None` if the state itself is the obstacle, or if the step is a first boot.
    pub(super) fn obstacle(
        &mut self,
        reason: Reason,
        local: LocalId,
        mut message: Option<ItemId>,
        step: Option<Step>,
    ) -> Blocked {
        if let Some(&Item::Invented { pattern, .. }) = message.map(|item| self.item(item)) {
            message = Some(pattern);
        }

        // The state and the message are numbered together, so that their ballots can be compared.
        let received = self.ballots_of_message(message);
        let ballots = union([self.local_ballots(local), &received, &[NOW]]);
        let shown_local = self.renumber(Datum::Local(local), for_display(&ballots));
        let shown_message =
            message.map(|item| self.renumber(Datum::Item(item), for_display(&ballots)));
        let step_text = match shown_message.and_then(|item| self.message_text(item)) {
            Some(text) => format!("gets {text}"),
            None => self.internal_event_text(step, None),
        };

        let (footprint, figures) = match step {
            Some(step) => self.run_again(self.interned(local), step),
            None => Default::default(),
        };
        let mut code = texts_of(&figures, Figure::CODE);
        code.truncate(CODE_LINES_MAX);

        let agent = self.local(local).agent;
        let obstacle = Obstacle {
            reason,
            process: self.local_state(local).process,
            step: step_text,
            state: self.state_text(shown_local, self.owned_by(agent)),
            ballot: Some((rank_of(NOW, &ballots) + 1).to_string()),
            run: Vec::new(),
            variable: None,
            joins_parts: false,
            code,
        };
        Blocked { obstacle, agent, variables: 0, footprint, uses: uses_in(&figures) }
    }

    /// Returns a step of a real run as a sentence without its full stop.
    pub(super) fn step_text(&self, step: &RealStep) -> String {
        let process = self.local_state(step.from).process;
        let first = step.transition.first_step();
        let event = match step.message.and_then(|message| self.message_text(message)) {
            Some(text) => format!("gets {text}"),
            None => self.internal_event_text(first, Some(step.transition.state)),
        };

        let is_interrupted = step.transition.has_restart()
            && first.is_some_and(|first| first.kind != StepKind::Crash);
        let ending = if is_interrupted { ", crashes within that step, and restarts" } else { "" };
        format!("{process} {event}{ending}")
    }

    /// Returns what a process does in a step that gets no message, beginning with a verb. `state`
    /// is the state of the interner in which it is taken.
    fn internal_event_text(&self, step: Option<Step>, state: Option<u32>) -> String {
        let Some(step) = step else { return "boots".into() };
        let interner = &self.graph.interner;

        match &interner.events[plain_event(interner, &step) as usize] {
            // An action is stored as a timer, and taken as a request.
            ProcessEvent::Timer { timer, .. } => match AnyProtocol::as_action(timer) {
                Some(action) => format!("takes the action {}", marked_text(&action.id)),
                None => format!("gets the timeout {}", marked_text(timer)),
            },
            ProcessEvent::Request { .. } => {
                let local_state = state.map(|state| &interner.local_states[state as usize]);
                let input = local_state.and_then(|local_state| {
                    let (_, queue) = interner.requests(local_state);
                    queue.get(usize::from(local_state.state.durable()?.requests_done))
                });
                match input {
                    Some((_, input)) => format!("gets the input {}", marked_text(input)),
                    None => "gets an input".into(),
                }
            }
            _ => "crashes and restarts".into(),
        }
    }

    /// Returns the lines in which a step from a state of the interner uses its variables.
    pub(super) fn uses_of(&mut self, state: u32, step: Step) -> Vec<Use> {
        let (_, figures) = self.run_again(state, step);
        uses_in(&figures)
    }

    /// Runs the event of a step again in a state of the interner. Returns all that its outcomes
    /// touch, and the figures that the protocol reports for them.
    fn run_again(&mut self, mut state: u32, step: Step) -> (Footprint, Figures) {
        let interner = &mut self.graph.interner;
        let event = plain_event(interner, &step);

        // The queue of requests is chosen with the first of them, so `state` may have none.
        if matches!(interner.events[event as usize], ProcessEvent::Request { .. }) {
            let mut local_state = interner.local_states[state as usize].clone();
            for config in 0..interner.question.initial_configs.len() as u16 {
                if interner.infos[state as usize].request.is_none() {
                    local_state.initial_config = config;
                    state = interner.intern_state(local_state.clone());
                }
            }
            let is_up = matches!(local_state.state, ProcessState::Up(_));
            if !is_up || interner.infos[state as usize].request.is_none() {
                return Default::default();
            }
        }

        // A search records no figures, so this one step gets annotations that do.
        let mutation = interner.question.scope.mutation;
        let mut recording = Annotations::new(true).with_mutation(mutation).with_footprints();
        if !self.has_real_ballots {
            recording = recording.in_ballot(NOW);
        }
        recording.set_hypothetical(true);
        let usual = std::mem::replace(&mut interner.annotations, recording);
        let transitions = interner.distinct_transitions(state, event);
        let figures = std::mem::replace(&mut interner.annotations, usual).take_figures();

        let footprints = transitions.iter().map(|transition| transition.details.footprint);
        (footprints.fold(Footprint::default(), Footprint::union), figures)
    }
}

type Figures = Vec<(&'static str, Figure)>;

/// Returns the lines of the texts with this name. A handler has run once for each result of its
/// choices, so a line may have come several times.
fn texts_of(figures: &Figures, wanted: &str) -> Vec<String> {
    let mut lines = Vec::<String>::new();
    for (name, figure) in figures {
        let Figure::Text(text) = figure else { continue };
        for line in text.lines() {
            if *name == wanted && !lines.iter().any(|known| known == line) {
                lines.push(line.to_owned());
            }
        }
    }
    lines
}

/// Returns the uses of variables that a protocol has reported.
fn uses_in(figures: &Figures) -> Vec<Use> {
    let mut uses = Vec::new();
    for text in texts_of(figures, Figure::USES) {
        let [variable, kind, line] = Vec::from_iter(text.splitn(3, '\t'))[..] else { continue };
        let kind = match kind {
            "whole" => UseKind::WholeTable,
            "write" => UseKind::Write,
            _ => UseKind::Read,
        };
        uses.push(Use { variable: variable.into(), kind, line: line.into() });
    }
    uses
}
