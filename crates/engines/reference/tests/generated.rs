//! Tests that the model checker and the simulator agree with the reference checker on 3,000 random
//! protocols.

use quorate_reference::differential::{ComparisonCounter, compare};

#[test]
fn the_engines_agree_with_the_reference() {
    let tally = compare(0..3_000, 2);
    let first = &tally.disagreements[..tally.disagreements.len().min(10)];
    assert!(first.is_empty(), "see `quorate-reference --show SEED` for {first:#?}");

    // Check that the generated cases remain varied enough to make the comparison meaningful.
    let share = |count| tally.percent(count, ComparisonCounter::Cases);
    assert!((40.0..60.0).contains(&share(ComparisonCounter::Violating)), "{tally}");
    assert!(
        tally.percent(ComparisonCounter::MissedByRandomRuns, ComparisonCounter::ViolatingOnNetwork)
            > 20.0,
        "{tally}"
    );
    assert!(
        share(ComparisonCounter::Livelocked) > 5.0 && share(ComparisonCounter::Symmetric) > 20.0,
        "{tally}"
    );
    assert!(
        share(ComparisonCounter::Skipped) < 1.0 && share(ComparisonCounter::Unbounded) < 10.0,
        "{tally}"
    );
}

#[test]
fn the_reference_and_the_generator_import_no_engine() {
    for folder in ["model", "generator"] {
        let folder = format!("{}/src/{folder}", env!("CARGO_MANIFEST_DIR"));
        for file in std::fs::read_dir(folder).expect("the folder exists") {
            let path = file.expect("it can be listed").path();
            let text = std::fs::read_to_string(&path).expect("it can be read");
            for engine in [
                "quorate_checker",
                "quorate_simulator",
                "quorate_simulator::semantics",
                "differential",
            ] {
                assert!(!text.contains(engine), "{} names {engine}", path.display());
            }
        }
    }
}
