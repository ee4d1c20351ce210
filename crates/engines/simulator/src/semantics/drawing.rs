//! Records the fields of a state, and what the handlers draw.

use quorate_kernel::{Annotations, Fields, Figure as Drawn, Style, Term, Value, split_values};
use quorate_trace::drawing::{Figure, Label, Span};

use crate::semantics::names::Names;

/// Converts a text with marked values.
pub(crate) fn label(marked: &str, names: &Names) -> Label {
    let marked = names.with_processes(marked);
    let spans = split_values(&marked).flat_map(|(value, text)| {
        [
            value.map(|value| Span::Value(value.0)),
            (!text.is_empty()).then(|| Span::Text(text.into())),
        ]
    });
    spans.flatten().collect()
}

/// Returns the fields of a process's state as (name, display text), in the order in which a state
/// table shows them.
pub fn fields_of<S: Fields>(state: &S, names: &Names) -> Vec<(String, String)> {
    marked_fields(state).map(|(field, text)| (field, names.text(&text))).collect()
}

fn marked_fields(state: &impl Fields) -> impl Iterator<Item = (String, String)> {
    let mut fields = Vec::new();
    state.fields(&mut |field, content| {
        fields.push((field.to_string(), Term::shown(content).text(Style::Short, &Value::marked)));
    });
    fields.into_iter()
}

/// Returns a figure for each field of a state.
pub(crate) fn fields(state: &impl Fields, names: &Names) -> Vec<(String, Figure)> {
    let figure = |text: &str| Figure::Field { label: label(text, names) };
    marked_fields(state).map(|(field, text)| (field, figure(&text))).collect()
}

/// Takes the figures that a step has drawn.
pub(crate) fn figures(annotations: &Annotations, names: &Names) -> Vec<(String, Figure)> {
    let drawn = annotations.take_figures().into_iter();
    drawn.map(|(name, drawn)| (name.into(), figure(drawn, names))).collect()
}

fn figure(drawn: Drawn, names: &Names) -> Figure {
    let label = |marked: &String| label(marked, names);
    let labels = |all: Vec<String>| all.iter().map(label).collect();
    match drawn {
        Drawn::None => Figure::None,
        Drawn::Text(text) => Figure::Text { label: label(&text) },
        Drawn::Leader(role) => Figure::Role { role: role.into(), leads: true },
        Drawn::Role(role) => Figure::Role { role: role.into(), leads: false },
        Drawn::Tally { caption, votes, needed } => {
            Figure::Tally { caption: label(&caption), votes: labels(votes), needed }
        }
        Drawn::Log { entries, committed } => Figure::Log { entries: labels(entries), committed },
        Drawn::Tree(text, children) => Figure::Tree {
            label: label(&text),
            children: children.into_iter().map(|child| figure(child, names)).collect(),
        },
    }
}
