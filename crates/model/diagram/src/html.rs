//! One page that opens from disk and steps through a run.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::Trace;

use crate::pen::escape;
use crate::scene::Scene;
use crate::{fit, svg, words};

const PAGE: &str = include_str!("page/page.html");
/// The colours of a page, by name, light and dark: a style sheet.
pub const COLOURS: &str = include_str!("page/colours.css");
const STYLE: &str = include_str!("page/page.css");
const SCRIPT: &str = include_str!("page/page.js");
/// The function `causes` of JavaScript: what led to some events of a run. It needs nothing else.
pub const CAUSES: &str = include_str!("page/causes.js");
/// Functions of JavaScript for the marks of a picture: `marks`, `led` and `paintMarks`. They need
/// nothing else.
pub const MARKS: &str = include_str!("page/marks.js");
/// What a page for a run in time has beside these.
const TIMED_STYLE: &str = include_str!("page/timed-page.css");

/// Draw a run as one self-contained page: the picture, the state of every process at each step, the
/// verdict with its witnesses, and all events. The page loads nothing; the trace stands in it.
pub fn html(trace: &Trace) -> String {
    let scene = Scene::new(trace);
    let title = escape(&words::heading(&trace.header));
    let (timed_picture, timed_page, unit) = match scene.time {
        Some(_) => (svg::TIMED_STYLE, TIMED_STYLE, "moment"),
        None => ("", "", "round"),
    };
    let parts = [
        ("TITLE", title),
        ("STYLE", format!("{}{timed_picture}\n{COLOURS}{STYLE}{timed_page}", svg::STYLE)),
        ("COST", escape(&words::cost(trace))),
        ("REPRODUCE", escape(&trace.header.reproduce)),
        ("PICTURE", svg::inline(&scene)),
        ("DATA", data(&scene)),
        ("SCRIPT", format!("{CAUSES}\n{MARKS}\n{SCRIPT}")),
        ("UNIT", String::from(unit)),
    ];
    fill(PAGE, &parts)
}

/// The page with every part in its place: `{{NAME}}` stands for the part of that name. No part is
/// searched for places.
pub fn fill(page: &str, parts: &[(&str, String)]) -> String {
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

/// The trace and each of its events in words, as JSON that cannot end the script that holds it.
fn data(scene: &Scene<'_>) -> String {
    let events = scene.trace.events.iter().enumerate();
    let words: Vec<String> = events.map(|(at, event)| words::event(scene, at, event)).collect();
    let trace = serde_json::to_string(scene.trace).unwrap_or_else(|_| String::from("null"));
    let words = serde_json::to_string(&words).unwrap_or_else(|_| String::from("[]"));
    let json = format!("{{\"trace\":{trace},\"words\":{words}}}");
    let mut out = String::with_capacity(json.len());
    for mark in json.chars() {
        match mark {
            '<' | '>' | '&' | '\u{2028}' | '\u{2029}' => {
                out.push_str(&format!("\\u{:04x}", u32::from(mark)));
            }
            mark => out.push(fit::visible(mark)),
        }
    }
    out
}
