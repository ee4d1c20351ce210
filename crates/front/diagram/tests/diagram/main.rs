//! Compares rendered runs with golden files. `UPDATE_GOLDEN=1` regenerates them.

mod abridged;
mod clocks;
mod cycle;
mod exports;
mod intervals;
mod malformed_timed_traces;
mod malformed_traces;
mod plots;
mod samples;

use std::path::PathBuf;

use quorate_diagram::{TextOptions, html, svg, table, text};

use samples::saved;

fn golden(name: &str, actual: &str) {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/golden").join(name);
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(&path, actual).expect("the golden file can be written");
        return;
    }
    let expected = std::fs::read_to_string(&path).unwrap_or_default();
    assert!(expected == actual, "{name} differs; UPDATE_GOLDEN=1 accepts this:\n{actual}");
}

#[test]
fn diagrams_match_golden_files() {
    let options = TextOptions::default();
    for (name, trace) in samples::all() {
        golden(&format!("{name}.txt"), &text(&trace, &options));
        golden(&format!("{name}.table.txt"), &table(&trace, &options));
        if trace.header.n <= 5 {
            golden(&format!("{name}.svg"), &svg(&trace));
        }
    }
    let plain = TextOptions { unicode: false, ..options };
    golden("three-generals.ascii.txt", &text(&saved("three-generals"), &plain));
    let colour = TextOptions { colour: true, ..options };
    golden("three-generals.colour.txt", &text(&saved("three-generals"), &colour));
    golden("paxos-duel.colour.txt", &text(&saved("paxos-duel"), &colour));
    golden("upsets.ascii.txt", &text(&saved("upsets"), &plain));
}

#[test]
fn lines_fit_the_width() {
    for (name, trace) in samples::all() {
        for width in [40, 60, 80, 100, 140] {
            let options = TextOptions { width, ..TextOptions::default() };
            for line in text(&trace, &options).lines().chain(table(&trace, &options).lines()) {
                assert!(line.chars().count() <= width, "{name} at {width}: {line}");
            }
        }
    }
}

#[test]
fn eight_processes_have_lifelines_at_100_columns() {
    let drawn = text(&saved("phase-king-8"), &TextOptions::default());
    assert!(drawn.contains("►├"), "there are arrows:\n{drawn}");
    let listed = text(&saved("phase-king-20"), &TextOptions::default());
    assert!(listed.contains("table instead"), "there is the table:\n{listed}");
}

#[test]
fn ascii_mode_replaces_every_symbol() {
    let options = TextOptions { unicode: false, ..TextOptions::default() };
    for (name, trace) in samples::all() {
        let all = text(&trace, &options) + &table(&trace, &options);
        assert!(all.is_ascii(), "{name}");
        assert!(!all.contains('?'), "{name} loses no mark:\n{all}");
    }
}

/// Returns the parts of a text that stand between `start` and the next `end`.
fn between<'a>(text: &'a str, start: &str, end: &str) -> Vec<&'a str> {
    text.split(start).skip(1).map(|rest| rest.split_once(end).expect(end).0).collect()
}

#[test]
fn html_has_the_picture_the_trace_and_a_sentence_for_each_event() {
    for (name, trace) in samples::all() {
        let page = html(&trace);
        let data = between(&page, r#"<script type="application/json" id="data">"#, "</script>");
        let data: serde_json::Value = serde_json::from_str(data[0]).expect("the data is JSON");
        assert_eq!(data["trace"], serde_json::json!(trace), "{name}");
        let sentences = data["words"].as_array().expect("the sentences are a list");
        assert_eq!(sentences.len(), trace.events.len(), "{name}");
        assert!(sentences.iter().all(|sentence| sentence != ""), "{name}");
        assert!(between(&page, "<h1>", "</h1>")[0].contains(&trace.header.protocol), "{name}");
        assert!(between(&page, "<footer><code>", "</code>")[0].contains("quorate "), "{name}");
        assert!(between(&page, "<svg", "</svg>")[0].contains(">p0<"), "{name}");
        assert!(between(&page, "<script>", "</script>")[0].contains("keydown"), "{name}");
        let unit = if trace.header.time.is_some() { "moment" } else { "round" };
        assert!(page.contains(&format!("to the end of the {unit}<")), "{name}");
    }
}

#[test]
fn html_loads_no_external_resources() {
    for (name, trace) in samples::all() {
        let page = html(&trace);
        // The `http-equiv` tag of the content security policy is the only allowed "http".
        let rest = page.replacen("<meta http-equiv=", "", 1);
        assert!(!rest.contains("http"), "{name} loads nothing");
        assert!(!page.contains(" src=") && !page.contains("@import"), "{name} loads nothing");
        let css = page.replace("url(#", "");
        assert!(!css.contains("url("), "{name} loads nothing");
    }
}

/// Tests that no two labels overlap in the SVG diagram of any sample run with up to eight
/// processes.
#[test]
fn labels_do_not_cover_each_other() {
    for (name, trace) in samples::all() {
        if trace.header.n > 8 {
            continue;
        }
        let picture = svg(&trace);
        let boxes: Vec<[i32; 4]> = picture
            .lines()
            .filter(|line| {
                let kinds = [
                    "says", "told", "note", "odd", "given", "decision", "guilty", "output", "up",
                    "broken",
                ];
                kinds.iter().any(|kind| line.starts_with(&format!("<rect class=\"{kind}\"")))
            })
            .map(|line| ["x", "y", "width", "height"].map(|key| number(line, key)))
            .collect();
        for (at, [x, y, width, height]) in boxes.iter().enumerate() {
            for [left, top, across, down] in &boxes[..at] {
                let apart = left + across <= *x
                    || x + width <= *left
                    || top + down <= *y
                    || y + height <= *top;
                assert!(apart, "{name}: the labels at {x},{y} and {left},{top} overlap");
            }
        }
    }
}

fn number(line: &str, key: &str) -> i32 {
    let from = line.split_once(&format!(" {key}=\"")).expect("a box has this").1;
    from.split_once('"').expect("an attribute ends").0.parse().expect("a whole number")
}
