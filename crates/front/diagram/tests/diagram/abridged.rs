//! Tests the diagrams that show only a part of a run.

use quorate_diagram::{TextOptions, counterexample, mermaid, overview, svg, text};

use crate::golden;
use crate::samples::{self, saved};

fn bare(width: usize) -> TextOptions {
    TextOptions { width, framed: false, ..TextOptions::default() }
}

#[test]
fn counterexamples_match_golden_files() {
    for (name, requirement) in [
        ("lying-king", "agreement"),
        ("ignores-report", "agreement"),
        ("no-majority", "termination"),
    ] {
        golden(
            &format!("{name}.short.txt"),
            &counterexample(&saved(name), requirement, &bare(100)),
        );
    }
}

#[test]
fn a_step_outside_the_causal_past_is_left_out() {
    // The last two steps lead only to the decision of p0.
    let mut trace = saved("ignores-report");
    assert!(counterexample(&trace, "agreement", &bare(100)).contains("accept 1.0"));
    let agreement = &mut trace.footer.requirements[0];
    agreement.witnesses.remove(0);
    trace.events.truncate(agreement.events.remove(0) as usize);
    let drawn = counterexample(&trace, "agreement", &bare(100));
    assert!(!drawn.contains("accept 1.0") && drawn.contains("Left out: 2 of 10 steps"), "{drawn}");
}

/// The call `swap` was once drawn where it arrives, and so seemed to be made after its own timeout.
#[test]
fn an_overtaken_call_is_drawn_from_where_it_is_made() {
    let trace = saved("late-commit");
    let drawn = counterexample(&trace, "readable", &bare(100));
    golden("late-commit.short.txt", &drawn);
    golden("late-commit.txt", &text(&trace, &TextOptions::default()));
    golden("late-commit.mmd", &mermaid(&trace));

    for (picture, [made, arrives]) in [
        (drawn, ["swap(v0, (writer0, 0)) leaves", "╰─┼─ swap"]),
        (mermaid(&trace), ["p0-)network: swap", "network-)p2: swap"]),
    ] {
        let place = |part: &str| picture.find(part).unwrap_or_else(|| panic!("{part}:\n{picture}"));
        assert!(place(made) < place("times out") && place("times out") < place(arrives));
    }
}

#[test]
fn a_title_has_the_names_and_sizes_of_the_roles() {
    let trace = saved("late-commit");
    for picture in [text(&trace, &TextOptions::default()), mermaid(&trace), svg(&trace)] {
        assert!(picture.contains("2 × writer, catalog, files, f = 1"), "{picture}");
        assert!(!picture.contains("n = 4") && !picture.contains(" bits"), "{picture}");
    }
}

#[test]
fn only_a_long_run_is_abridged_to_its_milestones() {
    let short = saved("flood-set");
    assert_eq!(overview(&short, &bare(100)), text(&short, &bare(100)));
    for name in ["no-majority", "phase-king-20"] {
        golden(&format!("{name}.overview.txt"), &overview(&saved(name), &bare(100)));
    }
}

#[test]
fn an_overview_fits_a_screen_of_any_width() {
    for (name, trace) in samples::all() {
        for width in [40, 80, 140] {
            let drawn = overview(&trace, &bare(width));
            assert!((2..=45).contains(&drawn.lines().count()), "{name} at {width}:\n{drawn}");
        }
    }
}
