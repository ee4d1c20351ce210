//! Tests that a long counterexample is readable: it ends at the violation, summarises its causes,
//! and can be saved as an editable scenario.

use crate::program::{quorate, temp_folder};

/// The command line of a sweep (many random runs) of a Raft mutant that commits entries of earlier
/// terms by counting replicas (figure 8 of the Raft paper).
const FIGURE_8: &str = "sweep raft -n 3 -f 1 --set chunk=1 --faults none --inputs -,-,- --timing \
    synchronous --runs 500 --partition 'p0|p1@60ms..900ms' --partition 'p0|p2@60ms..262ms' \
    --partition 'p0|p2@283ms..341ms' --partition 'p0|p2@381ms..900ms' --partition \
    'p1|p2@211ms..381ms' --request p0@100ms=1 --request p1@150ms=0 --delay 5ms \
    --require log-agreement --mutant any-term";

#[test]
fn counterexample_ends_at_the_violation_with_a_causal_summary() {
    let result = quorate(FIGURE_8);
    assert_eq!(result.code, 10, "{result:#?}");
    assert!(result.out.lines().count() < 200, "{}", result.out);
    let summary: Vec<&str> =
        result.out.lines().skip_while(|line| !line.contains("simplest run")).skip(2).collect();
    let summary: Vec<&str> = summary.into_iter().take_while(|line| !line.is_empty()).collect();
    assert!((10..=20).contains(&summary.len()), "{}", summary.join("\n"));
    let shows = |line: &&&str| line.ends_with("violates log-agreement");
    let witnesses: Vec<&&str> = summary.iter().filter(shows).collect();
    let slots: Vec<bool> = witnesses.iter().map(|line| line.contains("slot 2")).collect();
    assert_eq!(slots, [true, true], "both witnesses are there: {}", summary.join("\n"));
    assert!(summary.iter().any(|line| line.contains("vote p")), "{}", summary.join("\n"));
    assert!(
        summary.last().is_some_and(|line| line.contains("log-agreement")),
        "the end is the cause"
    );
    assert_eq!(result.out.matches("log-agreement violated at p").count(), 2, "{}", result.out);
    assert!(!result.out.contains("{ "), "no structure of the program is printed: {}", result.out);
}

#[test]
fn counterexample_can_be_saved_and_rerun_as_a_scenario() {
    let at = temp_folder("readable");
    for (index, line) in [
        FIGURE_8,
        "check paxos --mutant ignores-report",
        "check bracha -n 3 -f 1",
        "check two-generals --links lossy",
    ]
    .iter()
    .enumerate()
    {
        let saved = at.join(format!("{index}.toml")).display().to_string();
        let result = quorate(&format!("{line} --trace {saved}"));
        assert!(result.out.contains("change it: add --trace run.toml"), "{line}: {}", result.out);
        let again = quorate(&format!("run {saved}"));
        assert_eq!(again.code, result.code, "{line}: {again:#?}");
    }
}
