//! Protection against flipped bits, as the program answers for it.

use crate::program::{pasted, quorate, refused};

#[test]
fn the_run_that_the_cheaper_protection_lets_through_can_be_pasted() {
    for protocol in ["om -n 4", "om -n 3 -f 0", "phase-king"] {
        let said = quorate(&format!("harden {protocol} --upsets 1e-7/bit/day --for 10y"));
        assert_eq!(said.code, 0, "{}", said.out);
        let again = pasted(said.line("reproduce:").expect("a command"));
        assert!(again.out.starts_with("violated"), "{}", again.out);
        assert_eq!(again.line("  shown:"), said.line("  shown:"));
    }
}

/// With thousands of upsets in one execution, the probability of each small number is 0. The sum
/// of these was once taken for that of a failure, so that no protection seemed to be needed.
#[test]
fn more_radiation_never_makes_a_protection_enough() {
    for rate in ["1e4", "1e9", "1e12", "1e30"] {
        let said = quorate(&format!("harden om -n 3 -f 0 --upsets {rate}/bit/day --samples 20 -q"));
        assert!(matches!(said.code, 10 | 20), "{rate}: {}{}", said.out, said.err);
    }
}

#[test]
fn each_code_stops_as_many_flips_as_the_textbook_says() {
    for (code, flips, verdict) in [
        ("none", 1, "violated"),
        ("parity", 1, "proved"),
        ("parity", 2, "violated"),
        ("secded", 2, "proved"),
        ("secded", 3, "violated"),
        ("tmr", 1, "proved"),
        ("tmr", 2, "violated"),
    ] {
        let said = quorate(&format!("check om -n 4 -f 1 --max-flips {flips} --protect {code} -q"));
        assert!(said.out.starts_with(verdict), "{code}, {flips}: {}", said.out);
    }
}

#[test]
fn impossible_missions_are_refused() {
    refused(&quorate("harden raft"), 2, "a log");
    for words in ["--upsets 3", "--upsets nan/bit/day", "--for 0s", "--target 2", "--every 1ms"] {
        refused(&quorate(&format!("harden om {words}")), 2, words);
    }
}

/// With the inputs 0, 1, 0 the smallest value survives any one flip. Only these were tried, and no
/// protection seemed to be needed.
#[test]
fn each_protection_is_tried_with_its_worst_inputs() {
    let said = quorate("harden wait-for-all -n 3");
    assert!(
        said.out.starts_with("enough: tmr (wait-for-all, n = 3, f = 0, any inputs"),
        "{said:?}"
    );
    assert_eq!(said.out.matches("reproduce:").count(), 1);
    assert!(pasted(said.line("reproduce:").expect("a command")).out.starts_with("violated"));
    let given = quorate("harden wait-for-all -n 3 --inputs 0,1,0 -q");
    assert!(given.out.starts_with("enough: none"), "{given:?}");
    refused(&quorate("harden om --budget 0s"), 20, "no time");
}

/// A process of Ben-Or may propose and decide in one step. The search flipped a bit of the second
/// message, and the run that was made again that of the first.
#[test]
fn a_flip_can_hit_the_second_message_of_a_step() {
    let said = quorate("check ben-or --max-flips 1 --inputs 0,0,0 --require agreement -q");
    assert_eq!(said.code, 10, "{said:?}");
}
