//! Tests the models without faulty processes: two generals, asynchronous rounds and snapshots.

use quorate_prover::{
    Certificate, ExecutionsExamined, Question, RoundModel, SmallByteList, verify,
};

use crate::{chain_len, prove_exhaustively, prove_with, question};

/// Returns the two-generals question with a bit mask of loss patterns per round: 1 for no loss, 2
/// for p0's message, 4 for p1's, 8 for both.
pub(crate) fn with_loss_patterns(sets: &[u8], rounds: u16) -> Question {
    let losses = SmallByteList::try_from(sets.to_vec()).unwrap();
    Question { losses, ..question(RoundModel::Loss, 2, 0, rounds) }
}

#[test]
fn two_armies_that_both_send_have_chains_that_grow_by_one_a_round() {
    for rounds in 1..=6_u16 {
        let proof = prove_exhaustively(question(RoundModel::Loss, 2, 0, rounds));
        let power = 4_u64.pow(u32::from(rounds) + 1);
        assert_eq!(proof.counts.runs, power.into());
        assert_eq!(proof.counts.views, (2 * power + 4) / 3);
        assert_eq!(proof.counts.components, 1);
        assert_eq!(chain_len(&proof), Some(usize::from(rounds) + 3));
    }
}

#[test]
fn alternating_senders_have_chains_linear_in_the_messages() {
    for messages in 1..=10_u16 {
        let proof = prove_exhaustively(question(RoundModel::LossInTurn, 2, 0, messages));
        assert_eq!(proof.counts.runs, 4 << messages);
        assert_eq!(chain_len(&proof), Some(usize::from(messages).max(1) + 2));
    }
}

#[test]
fn rounds_of_asynchrony_and_snapshots_are_connected() {
    for (model, n, rounds, runs, views) in [
        (RoundModel::Late, 3, 1, 8 * 27, 48),
        (RoundModel::Late, 3, 2, 8 * 27_u128.pow(2), 1_056),
        (RoundModel::Late, 3, 3, 8 * 27_u128.pow(3), 28_272),
        (RoundModel::ImmediateSnapshot, 2, 1, 4 * 3, 4 * 3),
        (RoundModel::ImmediateSnapshot, 2, 5, 4 * 3_u128.pow(5), 4 * 3_u64.pow(5)),
        (RoundModel::ImmediateSnapshot, 3, 1, 8 * 13, 4 * 13 + 2),
        (RoundModel::ImmediateSnapshot, 3, 2, 8 * 13_u128.pow(2), 4 * 13_u64.pow(2) + 2),
        (RoundModel::ImmediateSnapshot, 4, 1, 16 * 75, 216),
    ] {
        let proof = prove_exhaustively(question(model, n, 1, rounds));
        assert_eq!((proof.counts.runs, proof.counts.views), (runs, views), "{model:?}, n = {n}");
        assert_eq!(proof.counts.components, 1, "{model:?}, n = {n}, {rounds} rounds");
        assert!(chain_len(&proof).is_some(), "{model:?}, n = {n}, {rounds} rounds");
    }
    let proof = prove_exhaustively(question(RoundModel::Snapshot, 3, 1, 1));
    assert_eq!(proof.counts.runs, 8 * 19);
    assert!(chain_len(&proof).is_some());
}

#[test]
fn loss_pattern_determines_two_generals_solvability() {
    for rounds in 1..=4 {
        // One lost message a round is as bad as two (Santoro and Widmayer 1989).
        let one = prove_exhaustively(with_loss_patterns(&[0b0111], rounds));
        assert_eq!(one.counts.runs, 4 * 3_u128.pow(u32::from(rounds)));
        assert!(chain_len(&one).is_some(), "{rounds} rounds");
        // If only one army's messages are lost, the other's input is known to both.
        assert_eq!(chain_len(&prove_exhaustively(with_loss_patterns(&[0b0011], rounds))), None);
        // With k losses in all, k + 1 rounds are enough, and no fewer.
        for few in 0..=3 {
            let proof = prove_exhaustively(question(RoundModel::LossFew, 2, few, rounds));
            assert_eq!(chain_len(&proof).is_none(), rounds > few, "{few} losses, {rounds} rounds");
        }
    }
}

/// If at most one message is lost per round, r-round consensus is solvable exactly if some loss
/// scenario is excluded (Godard and Perdereau, "Back to the coordinated attack problem", 2020).
#[test]
fn loss_sets_are_decided_as_their_characterisation_says() {
    let three = || 1..=0b111_u8;
    let all = |sets: &[u8]| sets.iter().all(|set| *set == 0b111);
    for first in three() {
        assert_eq!(
            chain_len(&prove_exhaustively(with_loss_patterns(&[first], 1))).is_some(),
            all(&[first]),
            "{first:b}"
        );
        for second in three() {
            let sets = [first, second];
            assert_eq!(
                chain_len(&prove_exhaustively(with_loss_patterns(&sets, 2))).is_some(),
                all(&sets),
                "{sets:?}"
            );
            for third in three() {
                let sets = [first, second, third];
                assert_eq!(
                    chain_len(&prove_exhaustively(with_loss_patterns(&sets, 3))).is_some(),
                    all(&sets),
                    "{sets:?}"
                );
            }
        }
    }
    // The last set applies to all later rounds, so here losses cease after round 2.
    for rounds in 1..=4 {
        let ends = prove_exhaustively(with_loss_patterns(&[0b111, 0b111, 0b001], rounds));
        assert_eq!(chain_len(&ends).is_some(), rounds <= 2, "{rounds} rounds");
    }
}

#[test]
fn double_losses_are_solvable_if_detectable() {
    for (sets, impossible) in [
        // A general that receives nothing knows that the other received nothing either.
        (&[0b1001][..], false),
        (&[0b1011], true),
        (&[0b1101], true),
        (&[0b1111], true),
        // Every round loses a message, so validity never requires an attack.
        (&[0b1110], false),
        (&[0b1000], false),
    ] {
        for rounds in 1..=3 {
            let found = chain_len(&prove_exhaustively(with_loss_patterns(sets, rounds)));
            assert_eq!(found.is_some(), impossible, "{sets:?}, {rounds} rounds");
        }
    }
}

#[test]
fn asynchronous_consensus_needs_a_majority() {
    for (n, f) in [(2, 1), (3, 2), (4, 2), (4, 3), (5, 3), (12, 6)] {
        for rounds in [1, 2, 5] {
            let proof =
                prove_with(ExecutionsExamined::Covering, question(RoundModel::Late, n, f, rounds));
            assert_eq!(proof.as_ref().and_then(chain_len), Some(3), "n = {n}, f = {f}");
        }
    }
    assert_eq!(prove_with(ExecutionsExamined::Covering, question(RoundModel::Late, 3, 1, 1)), None);
    assert!(chain_len(&prove_exhaustively(question(RoundModel::Late, 4, 2, 1))).is_some());
}

#[test]
fn signatures_do_not_help_a_third_of_traitors_if_messages_may_be_late() {
    for (n, f) in [(2, 1), (3, 1), (4, 2), (5, 2), (6, 2), (7, 3)] {
        for rounds in [1, 2, 3] {
            let proof = prove_with(
                ExecutionsExamined::Covering,
                question(RoundModel::LateSigned, n, f, rounds),
            );
            assert_eq!(proof.as_ref().and_then(chain_len), Some(3), "n = {n}, f = {f}");
        }
    }
    assert_eq!(
        prove_with(ExecutionsExamined::Covering, question(RoundModel::LateSigned, 4, 1, 1)),
        None
    );
}

#[test]
fn asynchronous_broadcast_of_an_order_is_impossible() {
    for (n, f, rounds) in [(2, 1, 1), (2, 1, 3), (3, 1, 1), (3, 1, 2), (4, 2, 1), (5, 1, 1)] {
        let proof = prove_exhaustively(question(RoundModel::LateOrder, n, f, rounds));
        assert_eq!(chain_len(&proof), Some(2), "n = {n}, f = {f}, {rounds} rounds");
    }
}

#[test]
fn malformed_loss_patterns_are_rejected() {
    let answer = prove_exhaustively(with_loss_patterns(&[0b0011], 1)).answer;
    for sets in [&[0][..], &[0b0011, 0], &[16]] {
        let certificate = Certificate::new(with_loss_patterns(sets, 1), answer.clone());
        assert!(verify(&certificate).unwrap_err().reason.contains("a set for each round"));
    }
    let crash = Question { model: RoundModel::Crash, f: 1, ..with_loss_patterns(&[0b0011], 1) };
    assert!(verify(&Certificate::new(crash, answer)).is_err());
}
