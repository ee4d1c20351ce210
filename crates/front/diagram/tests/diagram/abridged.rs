//! Tests the diagrams that show only a part of a run.

use quorate_diagram::{TextOptions, counterexample, overview, text};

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
