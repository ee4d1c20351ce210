//! Tests the textbook detection and correction properties of each code.

use quorate_kernel::ecc::{CorruptionOutcome, DecodeOutcome, ErrorControlCode};
use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg64Mcg;

fn random_bits(random: &mut Pcg64Mcg, width: u32) -> Vec<bool> {
    (0..width).map(|_| random.next_u32() % 2 == 1).collect()
}

fn below(random: &mut Pcg64Mcg, bound: u32) -> u32 {
    ((u64::from(random.next_u32()) * u64::from(bound)) >> 32) as u32
}

/// Encodes random data, flips the given codeword bits, decodes, and classifies the result.
fn effect_on_random_data(
    code: ErrorControlCode,
    random: &mut Pcg64Mcg,
    width: u32,
    flipped: &[u32],
) -> CorruptionOutcome {
    let data = random_bits(random, width);
    let mut word = code.encode(&data);
    assert_eq!(word.len() as u32, code.length(width));
    for bit in flipped {
        word[*bit as usize] ^= true;
    }
    let Some(read) = code.decode(&word).data() else { return CorruptionOutcome::Detected };
    let wrong = (0..width).filter(|bit| read[*bit as usize] != data[*bit as usize]);
    let wrong: Vec<u32> = wrong.collect();
    if wrong.is_empty() { CorruptionOutcome::None } else { CorruptionOutcome::Unnoticed(wrong) }
}

/// Calls `each` with every single and double flip and its effect on random data.
fn singles_and_doubles(
    code: ErrorControlCode,
    width: u32,
    mut each: impl FnMut(&[u32], CorruptionOutcome),
) {
    let mut random = Pcg64Mcg::seed_from_u64(u64::from(width));
    for first in 0..code.length(width) {
        each(&[first], effect_on_random_data(code, &mut random, width, &[first]));
        for second in first + 1..code.length(width) {
            each(
                &[first, second],
                effect_on_random_data(code, &mut random, width, &[first, second]),
            );
        }
    }
}

const WIDTHS: [u32; 5] = [1, 7, 64, 65, 130];

#[test]
fn data_without_errors_are_read_as_they_were_written() {
    let mut random = Pcg64Mcg::seed_from_u64(1);
    for code in ErrorControlCode::ALL {
        for width in [0].into_iter().chain(WIDTHS) {
            let data = random_bits(&mut random, width);
            assert_eq!(
                code.decode(&code.encode(&data)),
                DecodeOutcome::Intact(data),
                "{code:?} {width}"
            );
        }
    }
}

#[test]
fn parity_detects_one_flipped_bit_of_a_word_and_misses_two() {
    for width in WIDTHS {
        singles_and_doubles(ErrorControlCode::Parity, width, |flipped, effect| match flipped {
            [_] => assert_eq!(effect, CorruptionOutcome::Detected),
            [first, second] if first / 65 != second / 65 => {
                assert_eq!(effect, CorruptionOutcome::Detected)
            }
            _ => {
                assert!(matches!(effect, CorruptionOutcome::Unnoticed(_)), "{flipped:?} of {width}")
            }
        });
    }
}

#[test]
fn crc_detects_one_and_two_flipped_bits() {
    for width in WIDTHS {
        singles_and_doubles(ErrorControlCode::Crc, width, |flipped, effect| {
            assert_eq!(effect, CorruptionOutcome::Detected, "{flipped:?} of {width}");
        });
    }
}

#[test]
fn secded_corrects_one_flipped_bit_of_a_word_and_detects_two() {
    for width in WIDTHS {
        singles_and_doubles(ErrorControlCode::Secded, width, |flipped, effect| match flipped {
            [first, second] if first / 72 == second / 72 => {
                assert_eq!(effect, CorruptionOutcome::Detected)
            }
            _ => assert_eq!(effect, CorruptionOutcome::None, "{flipped:?} of {width}"),
        });
    }
}

#[test]
fn three_copies_correct_all_but_two_flips_of_the_same_bit() {
    for width in WIDTHS {
        singles_and_doubles(ErrorControlCode::Tmr, width, |flipped, effect| match flipped {
            [first, second] if first % width == second % width => {
                assert_eq!(effect, CorruptionOutcome::Unnoticed(vec![first % width]));
            }
            _ => assert_eq!(effect, CorruptionOutcome::None, "{flipped:?} of {width}"),
        });
    }
}

/// Returns the effects of `count` random patterns of `flips` distinct bits.
fn random_pattern_effects(
    code: ErrorControlCode,
    width: u32,
    flips: usize,
    count: u32,
) -> Vec<CorruptionOutcome> {
    let mut random = Pcg64Mcg::seed_from_u64(u64::from(width));
    let mut pattern = || {
        let mut pattern: Vec<u32> = Vec::new();
        while pattern.len() < flips {
            let bit = below(&mut random, code.length(width));
            if !pattern.contains(&bit) {
                pattern.push(bit);
            }
        }
        let effect = effect_on_random_data(code, &mut random, width, &pattern);
        assert_eq!(effect, code.effect(width, &pattern), "the data make no difference");
        effect
    };
    (0..count).map(|_| pattern()).collect()
}

#[test]
fn the_effect_of_three_flips_depends_on_the_code() {
    for width in [1, 8, 64, 200] {
        // The Hamming distance of the CRC is 6 at these lengths.
        for flips in 3..=5 {
            assert!(
                random_pattern_effects(ErrorControlCode::Crc, width, flips, 500)
                    .iter()
                    .all(|e| *e == CorruptionOutcome::Detected)
            );
        }
        let secded = random_pattern_effects(ErrorControlCode::Secded, width, 3, 5_000);
        assert!(secded.iter().any(|e| matches!(e, CorruptionOutcome::Unnoticed(_))), "{width}");
        assert!(secded.contains(&CorruptionOutcome::Detected), "{width}");
        assert!(
            !random_pattern_effects(ErrorControlCode::Tmr, width, 3, 500)
                .contains(&CorruptionOutcome::Detected)
        );
    }
}

#[test]
fn effect_classes_cover_every_pattern() {
    for code in ErrorControlCode::ALL {
        let classes = code.effects(8, 3);
        let count = |flips| classes.iter().filter(|c| c.flips == flips).map(|c| c.patterns).sum();
        let length = u64::from(code.length(8));
        let sums: [u64; 3] = [count(1), count(2), count(3)];
        let pairs = length * (length - 1) / 2;
        assert_eq!(sums, [length, pairs, pairs * (length - 2) / 3], "{code:?}");
        let corrected =
            |flips| classes.iter().all(|c| c.flips > flips || c.effect == CorruptionOutcome::None);
        assert!(corrected(code.corrects()) && !corrected(code.corrects() + 1), "{code:?}");
        for class in &classes {
            assert_eq!(code.effect(8, &class.example), class.effect);
        }
    }
}

#[test]
fn an_error_that_yields_another_codeword_is_undetected() {
    for code in ErrorControlCode::ALL {
        for wrong in [vec![0], vec![3, 64], vec![1, 2, 69]] {
            assert_eq!(
                code.effect(70, &code.codeword_difference(70, &wrong)),
                CorruptionOutcome::Unnoticed(wrong)
            );
        }
    }
}

#[test]
fn a_burst_hits_one_copy_only() {
    assert_eq!(ErrorControlCode::Tmr.neighbours(8, 6, 4), 6..8);
    assert_eq!(ErrorControlCode::Secded.neighbours(8, 6, 4), 6..10);
    assert_eq!(ErrorControlCode::Crc.neighbours(8, 38, 4), 38..40);
}
