//! Records a message-passing run as trace events.

use crate::semantics::{
    Names, TEXT_BYTES_MAX, changed_field, drawing, fields_of, flip_events, intermediate_results,
    text_bytes,
};
use quorate_kernel::{
    Annotations, Fields, InputOf, Message, OutputOf, Problem, Process, ProcessSet, Protocol,
    Reflect, Rule, Stable, Term, Value, humanise,
};
use quorate_trace::drawing::{CODE, Figure};
use quorate_trace::{CrashPoint, Event, EventKind, LossCause, MessageFlip, UnsentCause};

use crate::byzantine_messages::LieTraceDetails;
use crate::plan::clock::Clock;
use crate::plan::{ByzantineTwin, RunPlan};

/// The maximum number of events in a recorded trace. A longer run is still simulated, but has no
/// trace.
const EVENTS_MAX: usize = 400_000;

/// Collects the trace events of a message-passing run.
#[derive(Debug)]
pub struct TraceRecorder {
    names: Names,
    rules: Vec<&'static str>,
    /// Whether outputs are recorded as decisions, of which each process makes one.
    decisions: bool,
    events: Vec<Event>,
    /// The sum of [`text_bytes`] over those events.
    text_bytes: usize,
    /// The bit set of the protocol's pseudocode rules that fired in the current step.
    cited: u64,
    /// The random choices and coin tosses of the current step, as trace events that are yet to be
    /// recorded.
    pub choices: Vec<EventKind>,
    /// The intermediate values that the handler noted for the trace in the current step, as (name,
    /// display text).
    computed: Vec<(String, String)>,
    /// The figures that the current step has drawn.
    figures: Vec<(String, Figure)>,
    /// The last recorded state of each process, so that only changes are recorded.
    last_state: Vec<Vec<(String, String)>>,
    /// For each twin (an extra copy of a Byzantine process), the id that it shares and its copy
    /// number.
    twins: Vec<(Process, u16)>,
    /// The clock of each process, if the model has clocks.
    clocks: Vec<Clock>,
}

impl TraceRecorder {
    /// Creates a trace recorder for a run of `n` processes. If `decisions` is true, their outputs
    /// are recorded as decisions.
    pub fn new(n: u16, names: Names, rules: &[Rule], decisions: bool) -> Self {
        let rules = rules.iter().map(|rule| rule.id).collect();
        let last_state = vec![Vec::new(); usize::from(n)];
        let (events, choices, computed, figures, twins) = Default::default();
        Self {
            names,
            rules,
            decisions,
            events,
            text_bytes: 0,
            cited: 0,
            choices,
            computed,
            figures,
            last_state,
            twins,
            clocks: Vec::new(),
        }
    }

    /// Returns the recorder that notes the clock of its process with each event.
    pub(crate) fn with_clocks(mut self, plan: &RunPlan) -> Self {
        let processes = (0..self.last_state.len() as u16).map(Process);
        self.clocks = processes.filter_map(|who| plan.clock_of(who)).collect();
        self
    }

    /// Extends the trace recorder to cover twins, the extra copies that model Byzantine processes.
    pub(crate) fn with_twins(mut self, twins: &[ByzantineTwin]) -> Self {
        for twin in twins {
            let copy = 1 + self.twins.iter().filter(|(of, _)| *of == twin.of).count() as u16;
            self.twins.push((twin.of, copy));
            self.last_state.push(Vec::new());
        }
        self
    }

    /// Returns the process id of the simulated node `who` and its copy number, which is 0 unless
    /// the node is an extra copy of a Byzantine process (a twin).
    fn identity(&self, who: Process) -> (Process, u16) {
        let first = self.last_state.len() - self.twins.len();
        let twin = who.index().checked_sub(first).and_then(|at| self.twins.get(at));
        twin.copied().unwrap_or((who, 0))
    }

    /// Returns the recorded trace events, or `None` if the run was too long to be recorded.
    pub fn into_events(self) -> Option<Vec<Event>> {
        (!self.is_full()).then_some(self.events)
    }

    pub(crate) fn is_full(&self) -> bool {
        self.events.len() > EVENTS_MAX || self.text_bytes > TEXT_BYTES_MAX
    }

    fn push(&mut self, at: u64, who: Process, kind: EventKind) -> u32 {
        let i = self.events.len() as u32;
        if self.is_full() {
            return i;
        }
        self.text_bytes += text_bytes(&kind);
        let rules = self.fired();
        let (Process(process), copy) = self.identity(who);
        self.events.push(Event {
            i,
            round: 0,
            at: Some(at),
            clock: self.clocks.get(who.index()).map(|clock| clock.reading(at)),
            process,
            copy,
            kind,
            rules,
            drawing: Default::default(),
        });
        i
    }

    /// Gives the last event the kind of its `data`, and its label from a text with marked values.
    fn set_label(&mut self, data: &dyn Reflect, marked: &str) {
        if let Some(event) = self.events.last_mut() {
            event.drawing.kind = Term::exact(data).kind();
            event.drawing.label = drawing::label(marked, &self.names);
        }
    }

    /// Records that a timer is set, with its number and the tick at which it is due, or cancelled.
    pub(crate) fn draw_timer(&mut self, timer: &dyn Reflect, set: Option<(u32, u64)>) {
        let figure = set.map_or(Figure::None, |(number, due)| Figure::Timer { number, due });
        self.figures.push((format!("timer {}", self.text(timer)), figure));
    }

    /// Returns the ids of the protocol's pseudocode rules that fired in the current step.
    fn fired(&self) -> Vec<String> {
        let fired = self.rules.iter().enumerate().filter(|(index, _)| self.cited >> index & 1 == 1);
        fired.map(|(_, id)| id.to_string()).collect()
    }

    /// Takes the events recorded since the last call.
    pub fn take_events(&mut self) -> Vec<Event> {
        std::mem::take(&mut self.events)
    }

    /// Adds a trace event that no handler caused, such as a delivery or a fault, and that therefore
    /// lists no protocol rules.
    pub fn note(&mut self, at: u64, who: Process, kind: EventKind) {
        self.cited = 0;
        self.push(at, who, kind);
    }

    /// Formats a record, timer or request for display.
    pub fn text(&self, item: &dyn Reflect) -> String {
        self.names.text(&humanise(item, &Value::marked))
    }

    /// Formats a message for display.
    pub fn label<M: Message>(&self, message: &M) -> String {
        self.names.text(&message.label(&Value::marked))
    }

    /// Records that `who` received a message, or a duplicate of one.
    pub fn received(&mut self, at: u64, who: Process, from: Process, sent: u32, duplicate: bool) {
        let from = self.identity(from).0.0;
        let kind = if duplicate {
            EventKind::Duplicate { from, sent }
        } else {
            EventKind::Receive { from, sent }
        };
        self.note(at, who, kind);
    }

    pub(crate) fn lost(
        &mut self,
        at: u64,
        who: Process,
        from: Process,
        sent: u32,
        cause: LossCause,
    ) {
        let from = self.identity(from).0.0;
        self.note(at, who, EventKind::Lost { from, sent, cause });
    }

    pub(crate) fn missed(&mut self, at: u64, who: Process, from: Process, sent: u32) {
        let from = self.identity(from).0.0;
        self.note(at, who, EventKind::Missed { from, sent });
    }

    /// Records that a timer fired.
    pub fn timer<T: Reflect>(&mut self, at: u64, who: Process, timer: &T) {
        self.draw_timer(timer, None);
        self.note(at, who, EventKind::Timer { timer: self.text(timer), spontaneous: false });
        self.set_label(timer, "");
    }

    /// Records that `who` took a spontaneous step.
    pub fn action<T: Reflect>(&mut self, at: u64, who: Process, action: &T) {
        self.draw_timer(action, None);
        self.note(at, who, EventKind::Timer { timer: self.text(action), spontaneous: true });
        self.set_label(action, "");
    }

    /// Records that `who` received a request.
    pub fn request<P: Protocol>(&mut self, at: u64, who: Process, number: u32, input: &InputOf<P>) {
        let request = self.text(input);
        self.note(at, who, EventKind::Request { request, number });
        self.set_label(input, &humanise(input, &Value::marked));
    }

    /// Begins recording a step in the trace, with the rules that fired, its random choices, and any
    /// violated assumptions or accusations that the handler reported.
    pub fn step(&mut self, at: u64, who: Process, cited: u64, annotations: &Annotations) {
        self.cited = cited;
        for kind in std::mem::take(&mut self.choices) {
            self.push(at, who, kind);
        }
        for assumption in annotations.take_broken_assumptions() {
            self.push(at, who, EventKind::Broken { assumption });
        }
        for note in annotations.take_accusations() {
            let evidence = self.names.text(&note.evidence);
            self.push(at, who, EventKind::Expose { liar: note.liar.0, evidence });
        }
        self.figures.extend(drawing::figures(annotations, &self.names));
        self.computed = intermediate_results(annotations, &self.names);
    }

    /// Records the records that the step wrote to stable storage.
    pub fn stored<R: Reflect>(&mut self, at: u64, who: Process, records: &[R]) {
        if !records.is_empty() {
            let records = records.iter().map(|record| self.text(record)).collect();
            self.push(at, who, EventKind::Store { records });
        }
    }

    /// Records an output of the step.
    pub fn output<P: Protocol>(&mut self, at: u64, who: Process, output: &OutputOf<P>) {
        let marked = P::Problem::show(output, &Value::marked);
        let value = self.names.text(&marked);
        let is_decision = self.decisions && !P::Problem::is_panic(output);
        let kind =
            if is_decision { EventKind::Decide { value } } else { EventKind::Output { value } };
        self.push(at, who, kind);
        self.set_label(output, &marked);
        if let Some(event) = self.events.last_mut() {
            event.drawing.output = Some(Term::exact(output));
        }
    }

    /// Records a sent message, which may be a lie or corrupted, and returns the index of the event.
    pub fn sent<P: Protocol>(
        &mut self,
        at: u64,
        from: Process,
        to: Process,
        message: &P::Message,
        flipped: Option<(Vec<u32>, P::Message)>,
        lie: Option<LieTraceDetails<P>>,
    ) -> u32 {
        let spontaneous = lie.as_ref().is_some_and(|lie| lie.honest.is_none());
        let honest_label = lie
            .as_ref()
            .map(|lie| lie.honest.as_ref().map(|honest| self.label(honest)).unwrap_or_default());
        let flipped = flipped.map(|(bits, before)| MessageFlip {
            bit: bits[0],
            also: bits[1..].to_vec(),
            before: self.label(&before),
        });
        let lie_index = lie.and_then(|lie| lie.index);
        let to = self.identity(to).0;
        let marked = message.label(&Value::marked);
        let kind = EventKind::Send {
            to: to.0,
            message: self.names.text(&marked),
            honest: honest_label,
            lie_index,
            flipped,
            count: message.messages(to),
            spontaneous,
        };
        let sent = self.push(at, from, kind);
        self.set_label(message, &marked);
        sent
    }

    /// Records that a message that the protocol prescribes was not sent.
    pub fn unsent<M: Message>(
        &mut self,
        at: u64,
        from: Process,
        to: Process,
        message: &M,
        cause: UnsentCause,
    ) {
        let marked = message.label(&Value::marked);
        let (text, to) = (self.names.text(&marked), self.identity(to).0.0);
        self.push(at, from, EventKind::Unsent { to, message: text, cause });
        self.set_label(message, &marked);
    }

    /// Records the state at the end of a step, if it changed.
    pub fn state<P: Protocol, S: Stable>(&mut self, at: u64, who: Process, state: &P, stable: &S) {
        if self.is_full() {
            return;
        }
        let names = &self.names;
        let mut fields = fields_of(stable, names);
        let volatile = fields_of(state, names);
        for (field, _) in &mut fields {
            // A field can have the same name in volatile and stable state, so prefix the stable
            // one.
            if volatile.iter().any(|(other, _)| other == field) {
                field.insert_str(0, "stored ");
            }
        }
        fields.extend(volatile);
        let (last_state, mut figures) = (&mut self.last_state[who.index()], Vec::new());
        if *last_state != fields {
            let all = fields.iter().zip(
                drawing::fields(stable, names).into_iter().chain(drawing::fields(state, names)),
            );
            let changed = all.filter(|(field, _)| !last_state.contains(field));
            figures.extend(changed.map(|((name, _), (_, figure))| (name.clone(), figure)));
            last_state.clone_from(&fields);
            let computed = std::mem::take(&mut self.computed);
            self.push(at, who, EventKind::State { fields, computed });
        }
        figures.append(&mut self.figures);
        let (Process(process), copy) = self.identity(who);
        let is_full = self.is_full();
        let mut own =
            self.events.iter_mut().rev().take_while(|event| !is_full && event.at == Some(at));
        if let Some(last) = own.find(|event| (event.process, event.copy) == (process, copy)) {
            last.drawing.figures.append(&mut figures);
        }
    }

    pub(crate) fn crashed(
        &mut self,
        at: u64,
        who: Process,
        lost_records: u32,
        within: Option<((u32, u32), u32, ProcessSet)>,
    ) {
        let reached = within.as_ref().map_or_else(Vec::new, |(_, _, reached)| {
            reached.iter().filter(|p| *p != who).map(|p| p.0).collect()
        });
        let within =
            within.map(|((records, messages), stored, _)| CrashPoint { records, stored, messages });
        self.last_state[who.index()].clear();
        self.note(at, who, EventKind::Crash { reached, within, forgotten: lost_records });
        // Of a step that is cut short only the code is drawn, since its timers are lost.
        let code = self.figures.drain(..).filter(|(name, _)| name == CODE);
        if let Some(crash) = self.events.last_mut() {
            crash.drawing.figures.extend(code);
        }
    }

    pub(crate) fn flipped<S: Fields>(
        &mut self,
        at: u64,
        who: Process,
        flipped: &[u32],
        before: &S,
        after: &S,
    ) {
        let changed = changed_field(before, after, &self.names);
        for kind in flip_events(flipped, changed) {
            self.note(at, who, kind);
        }
    }

    pub(crate) fn flipped_record<R: Reflect>(
        &mut self,
        at: u64,
        who: Process,
        (record, flipped): (u32, &[u32]),
        before: &R,
        after: &R,
    ) {
        let (last, before, after) = (flipped.len(), self.text(before), self.text(after));
        for (number, bit) in (1..).zip(flipped) {
            let after = if number == last { &after } else { &before };
            let (before, after) = (before.clone(), after.clone());
            self.note(at, who, EventKind::FlipRecord { record, bit: *bit, before, after });
        }
    }
}
