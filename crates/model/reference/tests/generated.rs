//! The engines agree with the reference checker on generated protocols.

use quorate_reference::differential::{Count, compare};

#[test]
fn the_engines_agree_with_the_reference() {
    let tally = compare(0..3_000, 2);
    let first = &tally.disagreements[..tally.disagreements.len().min(10)];
    assert!(first.is_empty(), "see `quorate-reference --show SEED` for {first:#?}");

    // The cases must stay worth comparing.
    let share = |count| tally.percent(count, Count::Cases);
    assert!((40.0..60.0).contains(&share(Count::Broken)), "{tally}");
    assert!(tally.percent(Count::BrokenRarely, Count::BrokenOnNetwork) > 20.0, "{tally}");
    assert!(share(Count::Livelocked) > 5.0 && share(Count::Symmetric) > 20.0, "{tally}");
    assert!(share(Count::Skipped) < 1.0 && share(Count::Unbounded) < 10.0, "{tally}");
}

#[test]
fn the_reference_and_the_generator_import_no_engine() {
    for folder in ["model", "generator"] {
        let folder = format!("{}/src/{folder}", env!("CARGO_MANIFEST_DIR"));
        for file in std::fs::read_dir(folder).expect("the folder exists") {
            let path = file.expect("it can be listed").path();
            let text = std::fs::read_to_string(&path).expect("it can be read");
            for engine in
                ["quorate_checker", "quorate_simulator", "quorate_semantics", "differential"]
            {
                assert!(!text.contains(engine), "{} names {engine}", path.display());
            }
        }
    }
}
