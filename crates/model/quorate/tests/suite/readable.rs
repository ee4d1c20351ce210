//! A long counterexample can be read: it ends at the violation, says what led there, and can be
//! changed.

use crate::program::{folder, quorate};

/// Raft commits entries of earlier terms by counting copies: figure 8 of its paper.
const FIGURE_8: &str = "sweep raft -n 3 -f 1 --set chunk=1 --faults none --inputs -,-,- --timing \
    synchronous --runs 500 --partition 'p0|p1@60ms..900ms' --partition 'p0|p2@60ms..262ms' \
    --partition 'p0|p2@283ms..341ms' --partition 'p0|p2@381ms..900ms' --partition \
    'p1|p2@211ms..381ms' --ask p0@100ms=1 --ask p1@150ms=0 --delay 5ms --require log-agreement \
    --mutant any-term";

#[test]
fn the_run_ends_at_the_violation_and_says_what_led_there() {
    let said = quorate(FIGURE_8);
    assert_eq!(said.code, 10, "{said:#?}");
    assert!(said.out.lines().count() < 200, "{}", said.out);
    let why: Vec<&str> =
        said.out.lines().skip_while(|line| !line.contains("simplest run")).skip(2).collect();
    let why: Vec<&str> = why.into_iter().take_while(|line| !line.is_empty()).collect();
    assert!((10..=20).contains(&why.len()), "{}", why.join("\n"));
    let shows = |line: &&&str| line.ends_with("violates log-agreement");
    let witnesses: Vec<&&str> = why.iter().filter(shows).collect();
    let slots: Vec<bool> = witnesses.iter().map(|line| line.contains("slot 2")).collect();
    assert_eq!(slots, [true, true], "both witnesses are there: {}", why.join("\n"));
    assert!(why.iter().any(|line| line.contains("vote p")), "{}", why.join("\n"));
    assert!(why.last().is_some_and(|line| line.contains("log-agreement")), "the end is the cause");
    assert_eq!(said.out.matches("log-agreement violated at p").count(), 2, "{}", said.out);
    assert!(!said.out.contains("{ "), "no structure of the program is printed: {}", said.out);
}

#[test]
fn the_run_can_be_written_changed_and_made_again() {
    let at = folder("readable");
    for (place, line) in [
        FIGURE_8,
        "check paxos --mutant ignores-report",
        "check bracha -n 3 -f 1",
        "check two-generals --links lossy",
    ]
    .iter()
    .enumerate()
    {
        let saved = at.join(format!("{place}.toml")).display().to_string();
        let said = quorate(&format!("{line} --trace {saved}"));
        assert!(said.out.contains("change it: add --trace run.toml"), "{line}: {}", said.out);
        let again = quorate(&format!("run {saved}"));
        assert_eq!(again.code, said.code, "{line}: {again:#?}");
    }
}
