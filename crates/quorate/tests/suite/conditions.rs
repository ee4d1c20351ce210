//! Conditions compare data by its type, and refuse an operand that does not fit it.

use std::collections::{BTreeMap, BTreeSet};

use quorate::prelude::*;
use quorate::question::Values;
use quorate_fuzzer::Random;

#[derive(Clone, Data)]
struct Slot(u64);

#[derive(Clone, Data)]
enum Sample {
    Empty,
    Text(String),
    Number(i64),
    Stamp(Slot),
    Flag(Option<Option<bool>>),
    Vote { voter: Process, value: Value },
    Pair(Box<(Sample, Sample)>),
    List(Vec<Sample>),
    Set(BTreeSet<Sample>),
    Map(BTreeMap<Sample, Sample>),
}

/// Texts that differ only in case, blanks or quotes, or that look like other data or like syntax.
const TEXTS: [&str; 12] =
    ["s", "S", "a b", "ab", "\"s\"", "'s'", "None", "p1", "1", "", "a and b", "x, (y then"];

/// Returns data, and how a user writes it. The two are made side by side, so that the test does not
/// depend on how Quorate writes data.
fn draw(random: &mut Random, depth: usize) -> (Sample, String) {
    let mut several =
        |count| -> (Vec<_>, Vec<_>) { (0..count).map(|_| draw(random, depth + 1)).unzip() };
    let (parts, texts) = several(if depth < 2 { 2 } else { 0 });
    let (count, bit) = (random.below(3), random.below(2));
    match random.below(if depth < 2 { 10 } else { 6 }) {
        0 => (Sample::Empty, "Empty".into()),
        1 => {
            let text = random.pick(&TEXTS);
            (Sample::Text(text.into()), format!("Text({text:?})"))
        }
        2 => {
            let number = random.pick(&[-1, 0, 1, 1 << 53, (1 << 53) + 1]);
            (Sample::Number(number), format!("Number({number})"))
        }
        3 => (
            Sample::Stamp(Slot(u64::MAX - bit as u64)),
            format!("Stamp({})", u64::MAX - bit as u64),
        ),
        4 => {
            let flag = random.pick(&[None, Some(None), Some(Some(false)), Some(Some(true))]);
            (Sample::Flag(flag), format!("Flag({flag:?})"))
        }
        5 => (
            Sample::Vote { voter: Process(count as u16), value: Value(bit as u16) },
            format!("Vote {{ value: {}, voter: p{count} }}", ["Yes", "yes"][bit]),
        ),
        6 => (
            Sample::Pair(Box::new((parts[0].clone(), parts[1].clone()))),
            format!("Pair(({}))", texts.join(", ")),
        ),
        7 => (Sample::List(parts[..count].into()), format!("List([{}])", texts[..count].join(","))),
        8 => (
            Sample::Set(parts[..count].iter().cloned().collect()),
            format!("Set({{{}}})", texts[..count].join(", ")),
        ),
        _ => (
            Sample::Map([(parts[0].clone(), parts[1].clone())].into()),
            format!("Map({{{}}})", texts.join(": ")),
        ),
    }
}

fn drawn(seed: u64) -> (Sample, String) {
    draw(&mut Random::new(seed), (seed % 3) as usize)
}

/// A process that holds the data of a seed for ever.
#[derive(Clone, Data)]
struct Holder {
    data: Sample,
    slot: Option<Slot>,
    vote: (Round, Process),
    mode: String,
}

impl Protocol for Holder {
    type Problem = Unspecified<Value, Value>;
    type Message = ();
    type Config = Setup;
    type Timer = ();
    type Stable = ();

    fn describe() -> Description {
        let parameters = &[Parameter { key: "data", values: &["0"], text: "the seed of the data" }];
        Description { parameters, inputs: Inputs::None, ..Description::new("holder") }
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let seed = cx.config.text("data").map_or(0, |seed| seed.parse().expect("it is a seed"));
        let (slot, vote) = (Some(Slot((1 << 53) + 1)), (Round(2), Process(1)));
        Self { data: drawn(seed).0, slot, vote, mode: "p1".into() }
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, _: Process, (): (), _: &mut Context<'_, Self>) {}
}

/// Returns whether `condition` is true of a process that holds the data of `seed`.
fn is_true(condition: &str, seed: u64) -> quorate::Result<bool> {
    let mut question = Question::new(3, 0).set("data", seed).require(&format!("never {condition}"));
    question.subject.values = Some(Values::Names(vec!["Yes".into(), "yes".into()]));
    let verdict = protocol::<Holder>().run(&question)?;
    assert!(matches!(verdict.outcome, Outcome::Holds | Outcome::Violated), "{verdict:?}");
    Ok(verdict.outcome == Outcome::Violated)
}

#[test]
fn equality_in_a_condition_is_equality_of_the_data() -> quorate::Result<()> {
    let mut equal_pairs = 0;
    for seed in quorate_seeds::seeds(150, 10_000) {
        let (held, own_text) = drawn(seed);
        assert!(is_true(&format!("data = {own_text}"), seed)?, "{own_text}");
        // Data of the same variant is the most likely to be confused with what is held.
        let is_similar = |(other, _): &(Sample, String)| {
            std::mem::discriminant(other) == std::mem::discriminant(&held)
        };
        let (other, text) = (seed + 1..).map(drawn).find(is_similar).expect("seeds do not end");
        assert_eq!(is_true(&format!("data = {text}"), seed)?, held == other, "{own_text}, {text}");
        assert_eq!(is_true(&format!("data != {text}"), seed)?, held != other, "{own_text}, {text}");
        equal_pairs += u32::from(held == other);
    }
    assert!(equal_pairs > 0);
    Ok(())
}

#[test]
fn numbers_parts_and_texts_are_read_as_their_type() -> quorate::Result<()> {
    for (condition, expected) in [
        ("slot > 9007199254740992", true),
        ("slot > 9007199254740993", false),
        ("slot = Slot(9007199254740993)", true),
        ("slot != None", true),
        ("vote = (2, p1)", true),
        ("vote.0 >= 2 and vote.1 = p1", true),
        ("vote.1 < p1", false),
        ("vote has p1", true),
        ("vote has p2", false),
        ("mode = p1", true),
        ("mode = P1", false),
        ("mode = 'p1' then mode != \"p 1\"", true),
    ] {
        assert_eq!(is_true(condition, 0)?, expected, "{condition}");
    }
    Ok(())
}

#[test]
fn an_operand_that_does_not_fit_its_field_is_refused() {
    let too_deep = format!("data = {}", "(".repeat(10_000));
    for (condition, reason) in [
        ("slot = p1", "p1 is not an integer"),
        ("slot > 1.5", "1.5 is not an integer"),
        ("slot has yes", "holds no values"),
        ("data = Emtpy", "did you mean Empty?"),
        ("data = Vote(p0)", "write all of Vote(voter: _, value: _)"),
        ("data = Vote(voter: p0, voter: p0)", "write all of Vote"),
        ("data = Vote(p3, yes)", "p3 is not a process (p0 to p2)"),
        ("data = Vote(p0, YES)", "YES is not a value (Yes, yes)"),
        ("data = Map({Empty: Empty, Empty: Number(1)})", "each key once"),
        ("data = List([Empty)", "cannot be read"),
        ("data > 1", "it is no number"),
        ("vote > 1", "one of its parts: .0, .1"),
        ("vote.2 = 1", "no part \"2\""),
        ("mode = 'p1", "no closing quote"),
        ("mdoe = p1", "did you mean mode?"),
        (&too_deep, "at most 64 levels"),
    ] {
        let refusal = is_true(condition, 0).expect_err(condition).to_string();
        assert!(refusal.contains(reason), "{refusal}");
    }
}
