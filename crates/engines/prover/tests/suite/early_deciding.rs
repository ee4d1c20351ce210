//! Tests the bounds on early-deciding consensus.

use quorate_prover::{Answer, Certificate, Question, RoundModel, SmallByteList, verify};

use crate::certificates::LinearCongruentialRng;
use crate::{chain_len, prove_exhaustively, question};

pub(crate) fn with_deadlines(
    model: RoundModel,
    n: u16,
    deadlines: &[u8],
    uniform: bool,
) -> Question {
    let early = SmallByteList::try_from(deadlines.to_vec()).unwrap();
    let rounds = deadlines.last().copied().unwrap().into();
    Question { early, uniform, ..question(model, n, deadlines.len() as u16 - 1, rounds) }
}

fn is_possible(question: Question) -> bool {
    chain_len(&prove_exhaustively(question)).is_none()
}

#[test]
fn early_consensus_needs_one_round_more_than_actual_crashes() {
    for (n, deadlines, possible) in [
        (3, &[1, 2][..], true),
        (3, &[1, 1], false),
        (4, &[1, 2], true),
        (4, &[1, 2, 3], true),
        (4, &[1, 2, 2], false),
        (4, &[1, 1, 3], false),
        (4, &[1, 2, 3, 3], true),
        (4, &[1, 2, 2, 3], false),
        (5, &[1, 2, 3], true),
        (5, &[1, 1, 3], false),
    ] {
        let problem = with_deadlines(RoundModel::Crash, n, deadlines, false);
        assert_eq!(is_possible(problem), possible, "n = {n}, {deadlines:?}");
    }
}

#[test]
fn early_uniform_consensus_needs_an_extra_round_unless_crashes_are_near_f() {
    for (n, deadlines, possible) in [
        (3, &[1, 2][..], true),
        (3, &[1, 2, 2], false),
        (3, &[2, 2, 2], true),
        (4, &[1, 2], true),
        (4, &[1, 3, 3], false),
        (4, &[2, 2, 3], true),
        (4, &[2, 2, 2], false),
        (4, &[1, 3, 3, 3], false),
        (4, &[2, 2, 3, 3], false),
        (4, &[2, 3, 3, 3], true),
        (5, &[2, 2, 3], true),
        (5, &[1, 3, 3], false),
    ] {
        let problem = with_deadlines(RoundModel::Crash, n, deadlines, true);
        assert_eq!(is_possible(problem), possible, "n = {n}, {deadlines:?}");
    }
}

#[test]
fn uniform_decisions_are_later_with_send_omissions_than_with_crashes() {
    for (n, deadlines, uniform, possible) in [
        (3, &[1, 2][..], false, true),
        (3, &[1, 1], false, false),
        (3, &[1, 2], true, false),
        (3, &[2, 2], true, true),
        (4, &[1, 2], true, false),
        (4, &[2, 2], true, true),
    ] {
        let problem = with_deadlines(RoundModel::Omission, n, deadlines, uniform);
        assert_eq!(is_possible(problem), possible, "n = {n}, {deadlines:?}, uniform: {uniform}");
    }
}

#[test]
fn a_link_at_a_round_in_which_nobody_need_have_decided_is_refused() {
    let problem = with_deadlines(RoundModel::Crash, 4, &[1, 3, 3], true);
    let Answer::Impossible { chain } = prove_exhaustively(problem).answer else { panic!() };
    let early = |round: Option<u16>| round.is_some_and(|round| round < problem.rounds);
    assert!(chain.iter().any(|link| early(link.round)), "no decision comes early");
    let mut refused = 0;
    for at in 0..chain.len() - 1 {
        for round in [Some(1), Some(2), Some(4), None] {
            let mut bad = chain.clone();
            bad[at].round = round;
            if round != chain[at].round {
                let result = verify(&Certificate::new(problem, Answer::Impossible { chain: bad }));
                refused += usize::from(result.is_err());
            }
        }
    }
    assert!(refused >= 2 * (chain.len() - 1), "{refused} of {}", chain.len() - 1);
    // The same chain proves nothing about algorithms with later deadlines.
    let late = with_deadlines(RoundModel::Crash, 4, &[2, 3, 3], true);
    let result = verify(&Certificate::new(late, Answer::Impossible { chain }));
    assert!(result.unwrap_err().reason.contains("need not have decided"));
}

#[test]
fn table_with_a_late_or_wrong_early_decision_is_rejected() {
    let mut rng = LinearCongruentialRng(4);
    for (n, deadlines, uniform, times) in
        [(3, &[1, 2][..], false, 100), (4, &[1, 2, 3], false, 10), (4, &[2, 2, 3], true, 10)]
    {
        let problem = with_deadlines(RoundModel::Crash, n, deadlines, uniform);
        let Answer::Solvable { table } = prove_exhaustively(problem).answer else { panic!() };
        let places = table.earlier.iter().enumerate().flat_map(|(round, decided)| {
            let decided = decided.iter().enumerate().filter(|(_, value)| **value >= 0);
            decided.map(move |(view, _)| (round, view))
        });
        let places: Vec<(usize, usize)> = places.collect();
        let mut otherwise = 0;
        for _ in 0..times {
            let (round, view) = places[rng.below(places.len())];
            let mut late = table.clone();
            late.earlier[round][view] = -1;
            let why = verify(&Certificate::new(problem, Answer::Solvable { table: late }));
            let why = why.expect_err("it had to decide").reason;
            assert!(why.contains("has not decided") || why.contains("does not have it"), "{why}");
            let mut bad = table.clone();
            bad.earlier[round][view] ^= 1;
            let result = verify(&Certificate::new(problem, Answer::Solvable { table: bad }));
            otherwise += usize::from(result.is_err());
        }
        assert!(otherwise * 2 > times, "{otherwise} of {times}");
        // A table that meets the deadlines also meets later ones, but not earlier ones.
        let all = |round: u8| vec![round; deadlines.len() - 1];
        let slower = [all(problem.rounds as u8), vec![problem.rounds as u8]].concat();
        let slower = with_deadlines(RoundModel::Crash, n, &slower, uniform);
        verify(&Certificate::new(slower, Answer::Solvable { table: table.clone() })).unwrap();
        if n > 3 {
            let faster = with_deadlines(RoundModel::Crash, n, &[all(1), vec![3]].concat(), uniform);
            assert!(verify(&Certificate::new(faster, Answer::Solvable { table })).is_err());
        }
    }
}

#[test]
fn malformed_deadlines_are_rejected() {
    let problem = with_deadlines(RoundModel::Crash, 4, &[1, 2, 3], false);
    let answer = prove_exhaustively(problem).answer;
    for bad in [&[2, 1, 3][..], &[0, 2, 3], &[1, 2], &[1, 2, 4], &[1, 2, 3, 3]] {
        let early = SmallByteList::try_from(bad.to_vec()).unwrap();
        let certificate = Certificate::new(Question { early, ..problem }, answer.clone());
        assert!(verify(&certificate).unwrap_err().reason.contains("deadlines"), "{bad:?}");
    }
    assert!(SmallByteList::try_from(vec![1; 33]).is_err());
    let lies = Certificate::new(Question { model: RoundModel::Byzantine, ..problem }, answer);
    assert!(verify(&lies).is_err());
}
