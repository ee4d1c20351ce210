//! Generalises the liveness attack on Mostefaoui-Moumen-Raynal binary consensus in
//! `course/scenarios/mmr-unconfirmed.toml` to any sequence of coin values.
//!
//! At the start of a round, two processes have estimate b and p2 has the other value. The traitor
//! p3 makes the two accept both values, so they toss the common coin and adopt it. Only then does
//! p2 receive messages: first those for the value opposite to the coin, and the rest once it has
//! accepted only that value. The next round is therefore split in the same way. No message is lost.

use quorate::trace::EventKind;
use quorate_seeds::size;

/// Returns the number of rounds, of 30 ms each, in which the adversary prevents a decision.
fn rounds() -> usize {
    size(8, 24)
}

/// A scripted delay: the link, the index of the message within the round, and its delay in ms.
type ScriptedDelay = (&'static str, usize, u64);

/// The scripted message delays of the attack's first round, in which p2 gets its input later than
/// the others.
const FIRST_ROUND: &[ScriptedDelay] = &[
    ("p0>p1", 0, 28),
    ("p0>p2", 0, 65),
    ("p0>p2", 1, 60),
    ("p0>p2", 2, 15),
    ("p1>p2", 0, 65),
    ("p1>p2", 1, 20),
    ("p1>p2", 2, 25),
    ("p3>p2", 0, 45),
    ("p3>p2", 1, 43),
];
/// The scripted message delays of a round whose common coin equals the estimate of p0 and p1.
const COIN_MATCHES: &[ScriptedDelay] = &[
    ("p0>p1", 0, 28),
    ("p0>p2", 0, 65),
    ("p0>p2", 1, 55),
    ("p0>p2", 2, 15),
    ("p1>p2", 0, 60),
    ("p1>p2", 1, 20),
    ("p1>p2", 2, 25),
    ("p3>p2", 0, 45),
    ("p3>p2", 1, 38),
];
/// The scripted message delays of a round whose common coin differs from the estimate of p0 and p1.
const COIN_DIFFERS: &[ScriptedDelay] = &[
    ("p0>p1", 0, 28),
    ("p0>p2", 0, 45),
    ("p0>p2", 1, 40),
    ("p0>p2", 2, 35),
    ("p1>p2", 0, 40),
    ("p1>p2", 1, 40),
    ("p1>p2", 2, 40),
    ("p3>p2", 0, 45),
    ("p3>p2", 1, 38),
];

/// Returns a TOML scenario that prevents a decision for one round per known value of the common
/// coin. The first coin must be 1.
fn scenario(seed: u64, coins: &[u8]) -> String {
    let (mut messages, mut lies) = (Vec::new(), Vec::new());
    let mut estimate = 1;
    for (at, coin) in coins.iter().enumerate() {
        let (round, first, other) = (at + 1, 3 * at, 1 - estimate);
        let delays = match (at, *coin == estimate) {
            (0, _) => FIRST_ROUND,
            (_, true) => COIN_MATCHES,
            (_, false) => COIN_DIFFERS,
        };
        let delay_option =
            |(link, number, ms): &ScriptedDelay| format!("\"{link}#{}={ms}ms\"", first + number);
        messages.extend(delays.iter().map(delay_option));
        lies.push(format!("\"p3>p1#{first}=bval {round}: {other}\""));
        lies.push(format!("\"p3>p1#{}=bval {round}: {estimate}\"", first + 2));
        lies.push(format!("\"p3>p2#{}=\"", first + 2));
        if *coin == estimate {
            lies.push(format!("\"p3>p2#{first}=bval {round}: {other}\""));
            lies.push(format!("\"p3>p2#{}=aux {round}: {other}\"", first + 1));
        }
        estimate = *coin;
    }
    format!(
        "protocol = \"mmr\"\nn = 4\nf = 1\ninputs = [\"1\", \"1\", \"-\", \"1\"]\n\
         request = [\"p2@20ms=0\"]\nset = {{ conf = \"no\" }}\ntiming = \"asynchronous\"\n\
         delay = \"5ms\"\nslow = \"0\"\nuntil = \"{}ms\"\nrequire = [\"termination\"]\n\
         seed = {seed}\nmessage = [{}]\nlie = [{}]\n",
        30 * rounds(),
        messages.join(", "),
        lies.join(", ")
    )
}

/// Runs the liveness attack built for `coins`. Returns the values of the common coin that p0 sees
/// and the number of decisions.
fn observed_coins(seed: u64, coins: &[u8]) -> (Vec<u8>, usize) {
    let verdict = scenario(seed, coins)
        .parse()
        .and_then(|question| quorate::run(quorate_built_in::catalogue(), &question))
        .expect("it is valid");
    assert!(verdict.violated().is_empty(), "{verdict}");
    let events = &verdict.trace().expect("the run is recorded").events;
    let tosses = events.iter().filter_map(|event| match event.kind {
        EventKind::Toss { coin, .. } if event.process == 0 => Some(u8::from(coin)),
        _ => None,
    });
    (
        tosses.collect(),
        events.iter().filter(|it| matches!(it.kind, EventKind::Decide { .. })).count(),
    )
}

#[test]
fn adversary_that_learns_coins_early_prevents_termination() {
    let mut seeds = 0;
    for seed in 2..=size(2, 5) {
        let mut coins = vec![1];
        // The adversary needs each coin only after it is tossed, so learn them run by run.
        loop {
            let (tosses, decided) = observed_coins(seed, &coins);
            if tosses.first() != Some(&1) {
                break;
            }
            assert_eq!(
                tosses[..coins.len()],
                coins,
                "seed {seed}: the coins are those of the seed"
            );
            if coins.len() == rounds() {
                assert_eq!((tosses.len(), decided), (rounds(), 0), "seed {seed}");
                seeds += 1;
                break;
            }
            assert!(tosses.len() > coins.len(), "seed {seed}: round {}", coins.len());
            coins.extend(&tosses[coins.len()..]);
            coins.truncate(rounds());
        }
    }
    assert!(
        seeds >= size(1, 3),
        "only {seeds} seeds begin with the coin that the first round is for"
    );
}
