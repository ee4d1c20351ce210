//! Renders a run as a self-contained HTML page that steps through its events.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::Trace;
use quorate_trace::drawing::{CODE, Figure, Span};

use crate::svg_writer::escape;
use crate::trace_index::TraceIndex;
use crate::{describe, svg};

/// The name of the [`Figure::Text`] that says where the handlers of a process wait after a step,
/// and which variables they keep. It lasts until the next such figure, or until a crash.
pub const WAITING: &str = "(waiting)";

const PAGE: &str = include_str!("page/page.html");
/// The style sheet that defines the named colours of the light and dark themes.
const COLOURS_CSS: &str = include_str!("page/colours.css");
const STYLE: &str = include_str!("page/page.css");
const SCRIPT: &str = include_str!("page/page.js");
/// JavaScript source of the function `causes`, which computes the causal past of a set of events.
/// It has no dependencies.
const CAUSES_JS: &str = include_str!("page/causes.js");
/// JavaScript source of `marks`, `led` and `paintMarks`, which highlight events in a diagram. It
/// has no dependencies.
const MARKS_JS: &str = include_str!("page/marks.js");
/// Additional CSS for the HTML page of a timed (not round-based) run.
const TIMED_STYLE: &str = include_str!("page/timed-page.css");
/// Additional CSS for the HTML page of a run with clocks.
const CLOCKS_STYLE: &str = include_str!("page/clocks-page.css");

/// Renders a run as a self-contained page with the diagram, the state of every process at each
/// step, the verdict with its witnesses, and all events. The trace is embedded, and the page loads
/// nothing.
pub fn html(trace: &Trace) -> String {
    let (scene, events) = (TraceIndex::new(trace), trace.events.iter().enumerate());
    let (timed_picture, timed_page) =
        if scene.time.is_some() { (svg::TIMED_STYLE, TIMED_STYLE) } else { ("", "") };
    let mut style = format!("{}{timed_picture}\n{COLOURS_CSS}{STYLE}{timed_page}", svg::STYLE);
    if scene.clocks().is_some() {
        style.extend([svg::CLOCKS_STYLE, CLOCKS_STYLE]);
    }
    let sentences = Vec::from_iter(events.map(|(at, event)| describe::event(&scene, at, event)));
    let title = escape(&describe::heading(&trace.header));
    let unit = if trace.header.time.is_some() { "moment" } else { "round" };
    let parts = [
        ("TITLE", title),
        ("STYLE", style),
        ("COST", escape(&describe::cost_and_clocks(&scene))),
        ("REPRODUCE", escape(&trace.header.reproduce)),
        ("PICTURE", svg::inline(&scene)),
        ("DATA", data(trace, &sentences)),
        ("SCRIPT", format!("{CAUSES_JS}\n{MARKS_JS}\n{SCRIPT}")),
        ("UNIT", String::from(unit)),
    ];
    fill_template(PAGE, &parts)
}

/// Replaces each `{{NAME}}` in `page` with the part of that name. Substituted text is not expanded
/// again.
pub fn fill_template(page: &str, parts: &[(&str, String)]) -> String {
    let mut out = String::new();
    let mut rest = page;
    while let Some((before, after)) = rest.split_once("{{") {
        out.push_str(before);
        let Some((name, after)) = after.split_once("}}") else {
            rest = after;
            break;
        };
        if let Some((_, part)) = parts.iter().find(|(known, _)| *known == name) {
            out.push_str(part);
        }
        rest = after;
    }
    out.push_str(rest);
    out
}

/// Returns the text of each figure with this name, by the position of its event. The text of a
/// figure that is removed is empty.
fn texts_of(trace: &Trace, name: &str) -> BTreeMap<usize, String> {
    let words = |span: &Span| match span {
        Span::Text(words) => words.clone(),
        Span::Value(value) => {
            trace.header.values.get(usize::from(*value)).cloned().unwrap_or_default()
        }
    };

    let mut texts = BTreeMap::new();
    for (at, event) in trace.events.iter().enumerate() {
        for (_, figure) in event.drawing.figures.iter().filter(|(own, _)| own == name) {
            let label = if let Figure::Text { label } = figure { &label[..] } else { &[] };
            texts.insert(at, label.iter().map(words).collect());
        }
    }
    texts
}

/// Returns the trace, the descriptions of its events and their lines of code as JSON, escaped for
/// embedding in a `script` element.
fn data(trace: &Trace, words: &[String]) -> String {
    let [code, waiting] = [CODE, WAITING].map(|name| serde_json::json!(texts_of(trace, name)));
    let trace = serde_json::to_string(trace).unwrap_or_else(|_| String::from("null"));
    let words = serde_json::to_string(&words).unwrap_or_else(|_| String::from("[]"));
    let json =
        format!("{{\"trace\":{trace},\"words\":{words},\"code\":{code},\"waiting\":{waiting}}}");
    let mut out = String::with_capacity(json.len());
    for mark in json.chars() {
        match mark {
            '<' | '>' | '&' | '\u{2028}' | '\u{2029}' => {
                out.push_str(&format!("\\u{:04x}", u32::from(mark)));
            }
            mark => out.push(quorate_trace::text::printable_mark(mark)),
        }
    }
    out
}
