//! Tests the round lower bound for synchronous consensus with crashes.

use quorate_prover::{ExecutionsExamined, RoundModel};
use quorate_seeds::size;

use crate::{chain_len, prove_exhaustively, prove_with, question};

#[test]
fn runs_views_and_components_are_those_of_an_independent_computation() {
    for (n, f, rounds, runs, views, components, joined) in [
        (2, 1, 1, 20, 12, 8, false),
        (3, 1, 1, 104, 48, 1, true),
        (3, 1, 2, 200, 192, 68, false),
        (3, 2, 2, 776, 246, 122, false),
        (4, 1, 1, 528, 160, 1, true),
        (4, 1, 2, 1_040, 1_504, 432, false),
        (4, 2, 1, 2_064, 208, 1, true),
        (4, 2, 2, 10_256, 3_856, 601, true),
        (4, 2, 3, 24_592, 15_568, 4_872, false),
        (4, 3, 3, 87_568, 19_640, 8_944, false),
        (5, 1, 1, 2_592, 480, 1, true),
        (5, 2, 2, 128_032, 64_080, 13_521, true),
        (5, 2, 3, 314_912, 329_040, 91_392, false),
    ] {
        if n > size(4, 5) && rounds > 1 {
            continue;
        }
        let proof = prove_exhaustively(question(RoundModel::Crash, n, f, rounds));
        let counts = proof.counts;
        let found = (counts.runs, counts.views, counts.components, chain_len(&proof).is_some());
        assert_eq!(found, (runs, views, components, joined), "n = {n}, f = {f}, {rounds} rounds");
    }
}

#[test]
fn shortest_chains_have_the_lengths_of_an_independent_computation() {
    for (n, f, rounds, links) in [
        (3, 1, 1, 6),
        (4, 1, 1, 7),
        (5, 1, 1, 9),
        (3, 2, 1, 6),
        (4, 2, 1, 4),
        (5, 2, 1, 5),
        (4, 3, 1, 4),
        (5, 3, 1, 4),
        (4, 2, 2, 31),
        (5, 2, 2, 49),
        (4, 3, 2, 31),
        (5, 3, 2, 18),
    ] {
        if n > size(4, 5) && rounds > 1 {
            continue;
        }
        let proof = prove_exhaustively(question(RoundModel::Crash, n, f, rounds));
        assert_eq!(chain_len(&proof), Some(links + 1), "n = {n}, f = {f}, {rounds} rounds");
    }
}

#[test]
fn consensus_needs_min_of_f_plus_1_and_n_minus_1_rounds() {
    for n in 2..=4 {
        for f in 1..n {
            let least = (1..).find(|rounds| {
                chain_len(&prove_exhaustively(question(RoundModel::Crash, n, f, *rounds))).is_none()
            });
            assert_eq!(least, Some((f + 1).min(n - 1)), "n = {n}, f = {f}");
        }
    }
}

#[test]
fn anonymous_views_prove_solvability_and_reduced_executions_impossibility() {
    let groups = [(3, 1), (4, 1), (4, 2), (5, 2), (5, 3), (6, 2)];
    for (n, f) in groups.into_iter().take(size(3, 6)) {
        for rounds in 1..=f + 1 {
            let problem = question(RoundModel::Crash, n, f, rounds);
            let (table, few) = (
                prove_with(ExecutionsExamined::WithoutNames, problem),
                prove_with(ExecutionsExamined::FewExecutions, problem),
            );
            assert_eq!(table.is_some(), rounds == f + 1, "n = {n}, f = {f}, {rounds} rounds");
            assert_eq!(few.is_some(), rounds <= f, "n = {n}, f = {f}, {rounds} rounds");
        }
    }
}
