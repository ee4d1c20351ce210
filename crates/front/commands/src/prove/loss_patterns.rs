//! Parses and formats the message-loss patterns of the two-armies (coordinated attack) problem.

use quorate_prover::{RoundModel, SmallByteList};

use crate::failure::Failure;

/// The patterns of message loss between the two armies in one round, as (keyword, bit in the mask
/// of allowed patterns, description).
const ROUND_LOSSES: [(&str, u8, &str); 4] = [
    ("none", 1, "nothing"),
    ("p0", 2, "the message of p0"),
    ("p1", 4, "that of p1"),
    ("both", 8, "both messages"),
];

const ANY_LOSS: u8 = 0b1111;
/// The bit mask of loss patterns that allows at most one of the two armies' messages to be lost per
/// round.
pub(super) const AT_MOST_ONE: u8 = 0b0111;
const ONLY_FROM_P0: u8 = 0b0011;

/// Parses `--loss` into the round model, the maximum total number of lost messages (0 unless the
/// model is `LossFew`), and the bit mask of allowed loss patterns for each round.
pub(super) fn read_loss(text: &str) -> Result<(RoundModel, u16, SmallByteList), Failure> {
    let sets = |all: Vec<u8>| SmallByteList::try_from(all).map_err(Failure::usage);
    let each = |set: u8| Ok((RoundModel::Loss, 0, sets(vec![set])?));
    match text {
        "any" => return Ok((RoundModel::Loss, 0, SmallByteList::default())),
        "one-a-round" => return each(AT_MOST_ONE),
        "of-p0" => return each(ONLY_FROM_P0),
        _ => {}
    }
    if let Ok(few) = text.parse() {
        return Ok((RoundModel::LossFew, few, SmallByteList::default()));
    }
    let bit = |keyword: &str| {
        ROUND_LOSSES.iter().find(|(name, ..)| *name == keyword).map(|(_, bit, _)| *bit)
    };
    let set = |round: &str| round.split(',').map(bit).try_fold(0, |all, bit| Some(all | bit?));
    let all: Option<Vec<u8>> = text.split('/').map(set).collect();
    let all = all.ok_or_else(|| {
        Failure::usage(format!(
            "{text:?} does not say what may be lost: any, one-a-round, of-p0, how many messages \
             in all, or for each round what it may lose of none, p0, p1 and both, as in \
             none,p0/none"
        ))
    })?;
    Ok((RoundModel::Loss, 0, sets(all)?))
}

/// Describes in English which of the two armies' messages may be lost in each round.
pub(super) fn losses_text(losses: &SmallByteList) -> String {
    let set = |set: &u8| match *set {
        ANY_LOSS => "any message".into(),
        AT_MOST_ONE => "one message a round".into(),
        0b0001 => "nothing".into(),
        ONLY_FROM_P0 => "messages of p0".into(),
        set => {
            let phrases = ROUND_LOSSES.iter().filter(|(_, bit, _)| set & bit != 0);
            let phrases: Vec<&str> = phrases.map(|(.., what)| *what).collect();
            phrases.join(" or ")
        }
    };
    let mut sets: Vec<String> = losses.all().iter().map(set).collect();
    match &mut sets[..] {
        [] => "any message".into(),
        [one] => std::mem::take(one),
        [before @ .., last] => format!("{}, from then on {last}", before.join(", then ")),
    }
}
