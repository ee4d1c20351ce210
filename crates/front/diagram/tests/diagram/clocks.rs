//! Tests the diagrams of runs whose model has clocks.

use quorate_diagram::{
    TextOptions, code_listing, counterexample, listing, listing_svg, overview, svg, text,
};
use quorate_trace::{EventKind, Trace};

use crate::malformed_traces::{draw_quickly, places};
use crate::samples::saved;
use crate::{between, golden};

const BARE: TextOptions = TextOptions { width: 100, colour: false, unicode: true, framed: false };

fn abridged(trace: &Trace) -> String {
    counterexample(trace, &trace.footer.requirements[0].name, &BARE)
}

/// Returns the tooltips of the bars of a picture, each on one line.
fn bars(trace: &Trace) -> Vec<String> {
    let picture = svg(trace);
    let tooltips = between(&picture, "<title>", "</title>").into_iter();
    tooltips.filter(|it| it.contains("\nfrom ")).map(|it| it.replace('\n', " ")).collect()
}

#[test]
fn counterexamples_match_golden_files() {
    for name in [
        "lease-pause", // A pause within a step, and one that makes a timer late.
        "lease-drift", // One clock is fast, and two are slow.
        "commit-wait", // A design in Python, with a skew.
        "redlock",     // A design in Python, with six processes and six pauses.
    ] {
        let trace = saved(name);
        let drawn = abridged(&trace) + "\n" + &code_listing(&trace, None, BARE.width);
        golden(&format!("{name}.short.txt"), &drawn);
    }
}

#[test]
fn a_long_name_keeps_clear_of_the_titles_of_times() {
    let mut trace = saved("commit-wait");
    trace.header.names[0] = "lastWriterWins".into();

    let drawn = text(&trace, &BARE);
    let words = Vec::from_iter(drawn.split_whitespace().take(6));
    assert_eq!(words, ["true", "ms", "clock", "lastWriterWins", "shard0", "shard1"], "{drawn}");
}

#[test]
fn a_run_of_a_library_has_times_holds_and_pauses() {
    let trace = saved("library-lock");
    golden("library-lock.txt", &listing(&trace, 100, usize::MAX, true));
    golden("library-lock.svg", &listing_svg(&trace));
    assert_eq!(
        bars(&trace),
        [
            "p0: holds door = true from 50 ms to 150.5 ms",
            "p1: holds door = true from 110 ms to 155 ms"
        ]
    );
}

#[test]
fn a_deadline_ends_on_the_clock_of_its_process() {
    // The clock of p0 is 10.1% fast. Those of the clients are slow, and have not reached 90 ms.
    let bars = bars(&saved("lease-drift"));
    for bar in [
        "p0: until = @110.001ms from 0.001 ms to 99.911 ms",
        "p1: until = @90ms from 99.911 ms to the end of the run",
        "p1: holds = true from 99.911 ms to the end of the run",
        "p2: holds = true from 99.912 ms to the end of the run",
    ] {
        assert!(bars.iter().any(|drawn| drawn == bar), "{bar} is not among {bars:#?}");
    }
}

#[test]
fn a_deadline_that_has_passed_gets_no_bar() {
    assert!(bars(&saved("lease-pause")).iter().all(|bar| !bar.starts_with("p1: until")));
}

#[test]
fn a_crash_ends_the_bars_of_its_process() {
    let mut trace = saved("lease-drift");
    let mut crash = trace.events.last().expect("it has events").clone();
    crash.kind = EventKind::Crash { reached: Vec::new(), within: None, forgotten: 0 };
    (crash.i, crash.process) = (crash.i + 1, 1);
    trace.events.push(crash);

    let bars = bars(&trace);
    assert!(bars.contains(&"p1: holds = true from 99.911 ms to 99.912 ms".into()), "{bars:#?}");
}

#[test]
fn an_abridged_diagram_has_every_pause() {
    for name in ["lease-pause", "redlock"] {
        let trace = saved(name);
        let is_pause = |kind: &&EventKind| matches!(kind, EventKind::Pause { .. });
        let pauses = trace.events.iter().map(|event| &event.kind).filter(is_pause).count();

        for drawn in [abridged(&trace), overview(&trace, &BARE)] {
            assert_eq!(drawn.matches("pauses for").count(), pauses, "{drawn}");
        }
    }
}

#[test]
fn readings_may_be_missing_or_extreme() {
    for valid in ["lease-pause", "library-lock"].map(saved) {
        for at in places(&valid) {
            for clock in [None, Some(i64::MIN), Some(i64::MAX)] {
                let mut trace = valid.clone();
                trace.events[at].clock = clock;
                draw_quickly(&trace);
                text(&trace, &TextOptions { width: 40, ..BARE });
                code_listing(&trace, None, 40);
                listing(&trace, 40, usize::MAX, true);
                listing_svg(&trace);
            }
        }
    }
}
