//! Tests that the model checker and the simulator agree with the reference checker on 3,000 random
//! protocols.

use quorate_reference::differential::{ComparisonCounter, compare};
use quorate_seeds::size;

pub(crate) fn assert_agreement(seeds: std::ops::Range<u64>) {
    let tally = compare(seeds, 1);
    let first = &tally.disagreements[..tally.disagreements.len().min(10)];
    assert!(first.is_empty(), "see `quorate-reference --show SEED` for {first:#?}");
}

/// The comparison means something only while the generated cases are varied.
pub(crate) fn the_cases_are_varied() {
    let tally = compare(0..size(150, 1_000), 1);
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

pub(crate) fn the_reference_and_the_generator_import_no_engine() {
    for folder in ["model", "generator"] {
        let folder = format!("{}/src/{folder}", env!("CARGO_MANIFEST_DIR"));
        for file in std::fs::read_dir(folder).expect("the folder exists") {
            let path = file.expect("it can be listed").path();
            let text = std::fs::read_to_string(&path).expect("it can be read");
            for engine in ["quorate_checker", "quorate_simulator", "differential"] {
                assert!(!text.contains(engine), "{} names {engine}", path.display());
            }
        }
    }
}
