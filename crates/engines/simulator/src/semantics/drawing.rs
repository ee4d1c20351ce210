//! Records the fields of a state, and what the handlers draw.

use quorate_kernel::{Annotations, Fields, Figure as Drawn, Style, Term, Value, split_values};
use quorate_trace::drawing::{Figure, Label, Span};

/// Converts a text with marked values.
pub(crate) fn label(marked: &str) -> Label {
    let spans = split_values(marked).flat_map(|(value, text)| {
        [value.map(|it| Span::Value(it.0)), (!text.is_empty()).then(|| Span::Text(text.into()))]
    });
    spans.flatten().collect()
}

/// Returns the fields of a process's state as (name, display text), in the order in which a state
/// table shows them.
pub fn fields_of<S: Fields>(state: &S, name: &dyn Fn(Value) -> String) -> Vec<(String, String)> {
    let mut fields = Vec::new();
    state.fields(&mut |field, content| {
        fields.push((field.to_string(), Term::shown(content).text(Style::Short, name)));
    });
    fields
}

/// Returns a figure for each field of a state.
pub(crate) fn fields(state: &impl Fields) -> Vec<(String, Figure)> {
    let all = fields_of(state, &Value::marked).into_iter();
    all.map(|(name, text)| (name, Figure::Field { label: label(&text) })).collect()
}

/// Takes the figures that a step has drawn.
pub(crate) fn figures(annotations: &Annotations) -> Vec<(String, Figure)> {
    annotations.take_figures().into_iter().map(|(name, it)| (name.into(), figure(it))).collect()
}

fn figure(drawn: Drawn) -> Figure {
    let labels = |all: Vec<String>| all.iter().map(|it| label(it)).collect();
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
            children: children.into_iter().map(figure).collect(),
        },
    }
}
