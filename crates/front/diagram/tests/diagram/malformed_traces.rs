//! Tests the renderers on damaged, hostile and very large traces.

use quorate_diagram::{TextOptions, counterexample, html, itf, mermaid, shiviz, svg, table, text};
use quorate_seeds::size;
use quorate_trace::{
    DistinguishedProcess, EventKind, Fault, FaultyProcess, MessageFlip, Outcome, Trace,
};

use crate::samples::{self, flooding, saved};

/// Renders a trace in every format, at several widths, and concatenates the results.
pub(crate) fn draw(trace: &Trace) -> String {
    let mut all = String::new();
    for width in [0, 1, 40, 100] {
        for colour in [false, true] {
            let options = TextOptions { width, colour, unicode: colour, framed: true };
            all += &text(trace, &options);
            all += &table(trace, &options);
        }
    }
    all + &svg(trace) + &html(trace) + &converted(trace)
}

/// Exports a trace as ITF, ShiViz and Mermaid, and checks that each is well formed.
fn converted(trace: &Trace) -> String {
    let states = itf(trace);
    serde_json::from_str::<serde_json::Value>(&states).expect("it is JSON for any trace");
    let log = shiviz(trace);
    let events = log.strip_prefix("\n\n").expect("it has no patterns");
    for (at, line) in events.split_terminator('\n').enumerate() {
        let host = line.contains(" {\"p") || line.starts_with("links {");
        assert_eq!(at % 2 == 1, line.ends_with('}') && host, "{line}");
    }
    let diagram = mermaid(trace);
    let known = |line: &str| {
        let line = line.trim_start();
        ["sequenceDiagram", "title ", "participant ", "rect ", "end", "Note over ", "p", "network-"]
            .iter()
            .any(|start| line.starts_with(start))
    };
    assert!(diagram.lines().all(known), "{diagram}");
    states + &log + &diagram
}

/// Returns the indices of the events to damage: the first of each kind, or in a soak run all.
pub(crate) fn places(trace: &Trace) -> impl Iterator<Item = usize> {
    let mut kinds = std::collections::HashSet::new();
    let mut is_first =
        move |at: usize| kinds.insert(std::mem::discriminant(&trace.events[at].kind));
    (0..trace.events.len()).filter(move |at| size(is_first(*at), true))
}

#[test]
fn damaged_traces_are_drawn_without_panic() {
    for (_, valid) in samples::in_rounds().filter(|(_, run)| run.header.n <= 5) {
        for (at, far) in places(&valid).zip([u16::MAX, 9, 4].into_iter().cycle()) {
            let mut trace = valid.clone();
            trace.events[at].process = far;
            draw_quickly(&trace);
            let mut trace = valid.clone();
            trace.events[at].round = far;
            trace.events[at].i = u32::MAX;
            draw_quickly(&trace);
            let mut trace = valid.clone();
            trace.events.remove(at);
            draw_quickly(&trace);
        }
    }
}

pub(crate) fn draw_quickly(trace: &Trace) {
    let options = TextOptions::default();
    let violated = trace.footer.requirements.iter().find(|one| one.verdict == Outcome::Violated);
    let abridged = counterexample(trace, violated.map_or("", |one| &one.name), &options);
    let all = text(trace, &options)
        + &abridged
        + &table(trace, &options)
        + &svg(trace)
        + &converted(trace);
    assert!(!all.is_empty());
}

#[test]
fn out_of_range_numbers_are_tolerated() {
    for n in [0, 1, 2, 65535] {
        let mut trace = saved("omissions");
        trace.header.n = n;
        trace.header.special =
            Some(DistinguishedProcess { process: u16::MAX, part: "king".into() });
        trace.header.faulty.push(FaultyProcess { process: u16::MAX, kind: Fault::Traitor });
        for event in &mut trace.events {
            match &mut event.kind {
                EventKind::Receive { sent, .. } | EventKind::Missed { sent, .. } => {
                    *sent = u32::MAX
                }
                EventKind::Send { count, flipped, .. } => {
                    *count = u64::MAX;
                    *flipped = Some(MessageFlip {
                        bit: u32::MAX,
                        also: Vec::new(),
                        before: String::new(),
                    });
                }
                EventKind::Crash { reached, .. } => reached.push(u16::MAX),
                _ => {}
            }
        }
        trace.footer.requirements[0].verdict = Outcome::Violated;
        trace.footer.requirements[0].events = vec![0, u32::MAX];
        trace.footer.requirements[0].witnesses = vec![u16::MAX];
        let drawn = draw(&trace);
        assert!(drawn.contains("which is missing from the trace"));
    }
}

#[test]
fn a_trace_may_be_empty() {
    let mut trace = flooding(0, 0);
    (trace.header.protocol, trace.header.problem, trace.header.model.faults) = Default::default();
    draw(&trace);
    trace.header.n = 3;
    draw(&trace);
}

#[test]
fn unknown_processes_are_counted() {
    let mut trace = saved("three-generals");
    trace.events[1].process = 7;
    let note = "1 event is not drawn: it names a process that is not in the group.";
    assert!(text(&trace, &TextOptions::default()).contains(note));
    assert!(svg(&trace).contains(note));
}

const EVIL: &str =
    "</script><script>alert(1)</script><!-- \" onload='x' {{DATA}} \u{1b}[2J\u{202e}\n";

#[test]
fn hostile_text_is_escaped() {
    let mut trace = saved("bit-flip");
    trace.header.protocol = EVIL.into();
    trace.header.reproduce = EVIL.into();
    trace.footer.requirements[0].name = EVIL.into();
    trace.footer.requirements[1].because = EVIL.into();
    for event in &mut trace.events {
        event.rules = vec![EVIL.into()];
        match &mut event.kind {
            EventKind::Send { message, honest: should, .. } => {
                *message = EVIL.into();
                *should = Some(EVIL.into());
            }
            EventKind::Input { value } | EventKind::Decide { value } => *value = EVIL.into(),
            EventKind::State { fields, .. } => fields.push((EVIL.into(), EVIL.into())),
            _ => {}
        }
    }
    let (page, picture) = (html(&trace), svg(&trace));
    for drawn in [&page, &picture] {
        assert!(!drawn.contains("<script>alert") && !drawn.contains("<!--"));
        assert!(!drawn.contains('\u{1b}') && !drawn.contains('\u{202e}'));
    }
    assert_eq!(page.matches("</script>").count(), 2, "the page has its own two scripts");
    assert_eq!(page.matches("id=\"data\"").count(), 1, "nothing is filled in twice");
    let diagram = mermaid(&trace).replace("<br/>", "");
    assert!(!diagram.contains(['<', '>', '"', '%', '{', '\u{1b}', '\u{202e}']), "{diagram}");
    for before in diagram.split(';').rev().skip(1) {
        let number = before.trim_end_matches(|mark: char| mark.is_ascii_digit());
        assert!(number != before && number.ends_with('#'), "a semicolon ends a number: {before}");
    }
    converted(&trace);
    let options = TextOptions::default();
    let terminal = text(&trace, &options) + &table(&trace, &options);
    assert!(!terminal.contains('\u{1b}') && !terminal.contains('\u{202e}'));
}

#[test]
fn large_run_is_truncated_with_a_note() {
    let trace = flooding(6, 500);
    let drawn = text(&trace, &TextOptions::default());
    assert!(drawn.lines().count() < 400, "the text is cut");
    assert!(drawn.contains("Rounds 35 to 500 are left out: 13980 messages."));
    let picture = svg(&trace);
    assert!(picture.len() < 2_000_000, "the picture is cut: {}", picture.len());
    assert!(picture.contains("are left out: the picture would be too large."));
    let rounds = table(&trace, &TextOptions::default());
    assert!(rounds.contains("further rounds left out."));
}
