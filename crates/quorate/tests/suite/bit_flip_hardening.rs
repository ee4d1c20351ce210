//! Tests `quorate harden`, which chooses a protection against bit flips.

use crate::program::{assert_rejected, quorate, run_printed};

#[test]
fn counterexample_to_the_cheaper_protection_is_reproducible() {
    for protocol in ["om -n 4", "om -n 3 -f 0", "phase-king"] {
        let result = quorate(&format!("harden {protocol} --upsets 1e-7/bit/day --for 10y"));
        assert_eq!(result.code, 0, "{}", result.out);
        let again = run_printed(result.line("reproduce:").expect("a command"));
        assert!(again.out.starts_with("violated"), "{}", again.out);
        assert_eq!(again.line("  shown:"), result.line("  shown:"));
    }
}

/// With thousands of bit flips per execution, the probability of each small number of flips
/// underflows to 0. `harden` must not take their sum as the probability of failure.
#[test]
fn more_radiation_never_makes_a_protection_enough() {
    for rate in ["1e4", "1e9", "1e12", "1e30"] {
        let result =
            quorate(&format!("harden om -n 3 -f 0 --upsets {rate}/bit/day --samples 20 -q"));
        assert!(matches!(result.code, 10 | 20), "{rate}: {}{}", result.out, result.err);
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
        let result =
            quorate(&format!("check om -n 4 -f 1 --max-flips {flips} --protect {code} -q"));
        assert!(result.out.starts_with(verdict), "{code}, {flips}: {}", result.out);
    }
}

#[test]
fn impossible_missions_are_refused() {
    assert_rejected(&quorate("harden raft"), 2, "a log");
    for options in ["--upsets 3", "--upsets nan/bit/day", "--for 0s", "--target 2", "--every 1ms"] {
        assert_rejected(&quorate(&format!("harden om {options}")), 2, options);
    }
}

/// With the inputs 0, 1, 0 the decided minimum survives any single bit flip, so if `harden` tried
/// only these inputs it would wrongly report that no protection is needed.
#[test]
fn each_protection_is_tried_with_its_worst_inputs() {
    let result = quorate("harden wait-for-all -n 3");
    assert!(
        result.out.starts_with("enough: tmr (wait-for-all, n = 3, f = 0, any inputs"),
        "{result:?}"
    );
    assert_eq!(result.out.matches("reproduce:").count(), 1);
    assert!(run_printed(result.line("reproduce:").expect("a command")).out.starts_with("violated"));
    let given = quorate("harden wait-for-all -n 3 --inputs 0,1,0 -q");
    assert!(given.out.starts_with("enough: none"), "{given:?}");
    assert_rejected(&quorate("harden om --budget 0s"), 20, "no time");
}

/// A Ben-Or process may send two messages in one step. The replay of a counterexample must flip a
/// bit of the same message as the search did.
#[test]
fn a_flip_can_hit_the_second_message_of_a_step() {
    let result = quorate("check ben-or --max-flips 1 --inputs 0,0,0 --require agreement -q");
    assert_eq!(result.code, 10, "{result:?}");
}
