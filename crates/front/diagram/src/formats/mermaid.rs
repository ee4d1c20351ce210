//! Exports a run as a Mermaid sequence diagram.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use quorate_trace::{Event, EventKind, Trace, UnsentCause};

use crate::describe;
use crate::text_fit;
use crate::trace_index::{DeliveryOutcome, TraceIndex, TracedMessage, is_violated};

mod timed;

/// The output length after which steps are omitted. Mermaid rejects more than 50 000 characters.
const LENGTH_MAX: usize = 40_000;
/// The size of the largest group that is drawn as a Mermaid diagram. A larger group gets no
/// lifelines at all.
const PROCESSES_MAX: u16 = 100;
/// The maximum lengths, in characters, of a role, an arrow label and a line of a note.
const ROLE_MAX: usize = 40;
const LABEL_MAX: usize = 120;
const NOTE_WIDTH: usize = 60;
/// The background colour of a round's box in the Mermaid diagram, visible on both light and dark
/// pages.
const ROUND_BACKGROUND: &str = "rgba(127, 127, 127, 0.12)";
/// The lifeline on which delayed messages wait.
const NETWORK: &str = "network";

/// Converts a run to a Mermaid sequence diagram: solid arrows for delivered messages, dashed arrows
/// with a cross for undelivered ones, a box per round, and the verdict in a final note. Local
/// states are not shown. A run too large for Mermaid is truncated, with a note.
///
/// Mermaid's arrows are horizontal. So if the sender of a message takes another step before that
/// message arrives, one arrow leads to a lifeline `network`, and a later one from there.
pub fn mermaid(trace: &Trace) -> String {
    let scene = TraceIndex::new(trace);
    let n = trace.header.n;
    let drawn = (1..=PROCESSES_MAX).contains(&n);
    let all_lifelines = match n {
        1 => "p0".to_string(),
        n if drawn => format!("p0,p{}", n - 1),
        _ => "run".to_string(),
    };
    let (out, delayed) = (String::new(), timed::delayed_messages(&scene));
    let mut diagram = MermaidWriter {
        scene: &scene,
        all_lifelines,
        delayed,
        has_network: false,
        out,
        omitted: 0,
    };
    diagram.line("sequenceDiagram");
    diagram.line(&format!("    title {}", escape(&describe::heading(&trace.header))));
    if drawn {
        diagram.participants();
        if scene.time.is_some() {
            diagram.network();
            diagram.timed();
        } else {
            [0].iter().chain(&scene.rounds).for_each(|&round| diagram.round(round));
        }
    } else {
        diagram.line("    participant run as the run");
        let what = format!("No lifelines are drawn for {n} processes.");
        diagram.note_across(&[what]);
    }
    diagram.verdict_note();
    diagram.out
}

/// A Mermaid sequence diagram under construction.
struct MermaidWriter<'a, 'b> {
    scene: &'b TraceIndex<'a>,
    /// The names of the first and the last lifeline, such as `p0,p3`, for a Mermaid note that spans
    /// all processes.
    all_lifelines: String,
    /// The positions of the messages that are drawn in two parts, by way of the network.
    delayed: BTreeSet<usize>,
    /// Whether the lifeline of the network is declared.
    has_network: bool,
    out: String,
    /// The number of steps left out of the diagram because of Mermaid's limit on the length of its
    /// source.
    omitted: usize,
}

impl<'a> MermaidWriter<'a, '_> {
    fn line(&mut self, line: &str) {
        self.out.push_str(line);
        self.out.push('\n');
    }

    /// Declares a Mermaid participant for each process, with its role and kind of fault.
    fn participants(&mut self) {
        for process in 0..self.scene.trace.header.n {
            let roles = [self.scene.role(process), self.scene.fault(process)];
            let roles: Vec<&str> = roles.into_iter().filter(|role| !role.is_empty()).collect();
            let name = match roles.is_empty() {
                true => self.scene.name(process),
                false => {
                    format!(
                        "{} ({})",
                        self.scene.name(process),
                        text_fit::truncate(&roles.join(", "), ROLE_MAX)
                    )
                }
            };
            // The network stands between the callers and the roles that they call.
            let roles = &self.scene.trace.header.roles;
            if roles.first().is_some_and(|callers| callers.count == process) {
                self.network();
            }
            self.line(&format!("    participant p{process} as {}", escape(&name)));
        }
    }

    /// Declares the lifeline of the network, if a message needs it and it is not declared yet.
    fn network(&mut self) {
        if !self.delayed.is_empty() && !core::mem::replace(&mut self.has_network, true) {
            self.line(&format!("    participant {NETWORK}"));
        }
    }

    fn round(&mut self, round: u16) {
        let events: Vec<(usize, &'a Event)> = self.scene.events(round).collect();
        let steps: Vec<String> =
            events.into_iter().filter_map(|(at, event)| self.step(at, event)).collect();
        if self.is_full() {
            self.omitted += steps.len();
            return;
        }
        // Events before round 1 get no background box.
        if round > 0 {
            self.line(&format!("    rect {ROUND_BACKGROUND}"));
            self.note_across(&[format!("round {round}")]);
        }
        for step in steps {
            match self.is_full() {
                true => self.omitted += 1,
                false => self.line(&step),
            }
        }
        if round > 0 {
            self.line("    end");
        }
    }

    fn is_full(&self) -> bool {
        self.out.len() > LENGTH_MAX
    }

    /// Renders an event as a Mermaid arrow or note. Returns `None` for receipts, receive omissions,
    /// states and messages to self.
    fn step(&self, at: usize, event: &'a Event) -> Option<String> {
        match &event.kind {
            EventKind::Send { .. } | EventKind::Unsent { .. } => {
                let message = self.scene.message(at, event)?;
                (message.from != message.to).then(|| self.arrow(&message))
            }
            EventKind::Receive { .. } | EventKind::Missed { .. } | EventKind::State { .. } => None,
            _ => Some(note_over(event.process, &describe::event(self.scene, at, event))),
        }
    }

    fn arrow(&self, message: &TracedMessage<'_>) -> String {
        let arrow = if let DeliveryOutcome::Received(_) = message.delivery { "-)" } else { "--x" };
        let label = escape(&text_fit::truncate(&self.label(message), LABEL_MAX));
        format!("    p{}{arrow}p{}: {label}", message.from, message.to)
    }

    /// Returns the content of a message, annotated with any lie, omission or bit flip.
    fn payload_label(&self, message: &TracedMessage<'_>) -> String {
        let payload = describe::payload(message.label);
        let mut label = match (message.honest_label, message.cause) {
            (Some(truth), _) => {
                format!("says {payload}, should say {}", describe::honest_payload(truth))
            }
            (None, Some(UnsentCause::Silence)) => format!("says nothing, should say {payload}"),
            (None, Some(_)) => describe::anomaly(message),
            (None, None) if message.unsolicited => format!("says {payload}, unsolicited"),
            (None, None) => payload.to_string(),
        };
        if message.cause.is_none() {
            describe::append_remark(&mut label, &describe::transit_remarks(message));
        }
        label
    }

    fn label(&self, message: &TracedMessage<'_>) -> String {
        let mut label = self.payload_label(message);
        describe::append_remark(&mut label, &describe::outcome(self.scene, message));
        if let DeliveryOutcome::Received(at) = message.delivery {
            let when = self.scene.trace.events.get(at).map_or(0, |event| event.round);
            if when != message.event.round {
                describe::append_remark(&mut label, &format!("received in round {when}"));
            }
        }
        label
    }

    fn note_across(&mut self, lines: &[String]) {
        let lines: Vec<String> = lines.iter().map(|line| note(line)).collect();
        self.line(&format!("    Note over {}: {}", self.all_lifelines, lines.join("<br/>")));
    }

    /// Appends the final notes: the number of omitted steps, the verdicts and the cost.
    fn verdict_note(&mut self) {
        if self.omitted > 0 {
            let steps = describe::counted(self.omitted as u64, "further step");
            self.note_across(&[format!("Omitted to fit Mermaid's size limit: {steps}.")]);
        }
        let closing = &self.scene.trace.footer;
        let mut lines = alloc::vec![format!("verdict: {}", closing.verdict)];
        for result in &closing.requirements {
            let because = match result.because.as_str() {
                because if is_violated(result) && !because.is_empty() => format!(": {because}"),
                _ => String::new(),
            };
            lines.push(format!("{} {}{because}", result.name, result.verdict));
        }
        lines.push(describe::cost(self.scene.trace));
        let strays = describe::damage_note(self.scene);
        if !strays.is_empty() {
            lines.push(strays);
        }
        self.note_across(&lines);
    }
}

fn note_over(process: u16, text: &str) -> String {
    format!("    Note over p{process}: {}", note(text))
}

/// Wraps and escapes the text of a note. Mermaid does not wrap notes itself.
fn note(text: &str) -> String {
    let lines = text_fit::wrap(text, NOTE_WIDTH);
    lines.iter().map(|line| escape(line)).collect::<Vec<String>>().join("<br/>")
}

/// Escapes every character that could be Mermaid or HTML syntax as a Mermaid entity code (`#35;`).
fn escape(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for mark in text_fit::one_line(text).chars() {
        match mark {
            ' ' | ',' | '.' | '(' | ')' | '=' | '-' | '_' | '/' | '→' | '–' | '…' | '×' => {
                out.push(mark)
            }
            mark if mark.is_alphanumeric() => out.push(mark),
            mark => out.push_str(&format!("#{};", u32::from(mark))),
        }
    }
    out
}
