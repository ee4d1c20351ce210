//! Tests of the texts and the kinds that are made from terms, and of the times that are read.

use quorate_kernel::{
    Data, Process, Reflect, Style, Term, Value, humanise, marked_text, read_ticks, substitute_names,
};

#[derive(Clone, Data)]
enum Message {
    LookAgain,
    Accepted(u32, Option<Value>),
    Said(String),
    Vote { term: u32, is_early: bool, granted: bool, voters: Vec<Process> },
    Wrapped(Box<Message>, u8),
}

fn name(value: Value) -> String {
    format!("v{}", value.0)
}

#[test]
fn each_style_writes_the_same_term() {
    let vote = Message::Vote { term: 3, is_early: false, granted: true, voters: Vec::new() };
    let said = Message::Said("Some(None), B".into());
    for (message, texts) in [
        (Message::LookAgain, ["LookAgain", "LookAgain", "look again"]),
        (Message::Accepted(0, None), ["Accepted(0, None)", "Accepted(0, -)", "accepted 0: -"]),
        (
            Message::Accepted(1, Some(Value(0))),
            ["Accepted(1, v0)", "Accepted(1, v0)", "accepted 1: v0"],
        ),
        (said, [r#"Said("Some(None), B")"#, r#"Said("Some(None), B")"#, r#"said "Some(None), B""#]),
        (
            vote,
            [
                "Vote { term: 3, is_early: false, granted: true, voters: [] }",
                "Vote(term 3, granted)",
                "vote term 3: granted",
            ],
        ),
    ] {
        let text = |style| Term::shown(&message).text(style, &name);
        assert_eq!([Style::Full, Style::Short, Style::Prose].map(text), texts);
        assert_eq!(humanise(&message, &name), texts[2]);
    }
}

#[test]
fn names_are_substituted_for_values_only() {
    let data =
        (Process(1), 1_u16, vec![Some(Value(1)), None], Value::BOTTOM, String::from("\u{2}1\u{3}"));
    assert_eq!(
        substitute_names(&marked_text(&data), &name),
        r#"(p1, 1, [v1, None], ⊥, "\u{2}1\u{3}")"#
    );
}

#[test]
fn messages_of_one_variant_have_one_kind() {
    let kind = |message: &dyn Reflect| Term::shown(message).kind();
    let wrapped = |inner, number| Message::Wrapped(Box::new(inner), number);
    let accepted = |ballot| Message::Accepted(ballot, Some(Value(ballot as u16)));
    assert_eq!(kind(&wrapped(accepted(0), 1)), kind(&wrapped(accepted(1), 2)));
    assert_ne!(kind(&wrapped(accepted(0), 1)), kind(&wrapped(Message::LookAgain, 1)));
    let tagged = |tag: &str, ballot: u8| (String::from(tag), ballot);
    assert_eq!(kind(&tagged("phase1a", 7)), kind(&tagged("phase1a", 8)));
    assert_ne!(kind(&tagged("phase1a", 7)), kind(&tagged("phase2a", 7)));
}

#[test]
fn a_time_is_read_to_the_tick_or_refused() {
    for (text, ticks) in [
        ("0", 0),
        ("200us", 200),
        ("1.5s", 1_500_000),
        (" 0.0015 ms", 2),
        ("1m 30s", 90_000_000),
        ("24h", 86_400_000_000),
    ] {
        assert_eq!(read_ticks(text), Ok(ticks), "{text}");
    }
    let long_fraction = format!("0.{}1s", "0".repeat(50));
    for text in
        ["", "5", "s", "-1s", "+1s", "1.s", "1.2.3s", "1s 2", "2 weeks", "25h", &long_fraction]
    {
        assert!(read_ticks(text).is_err(), "{text}");
    }
    assert!(read_ticks("0.1us").is_err_and(|why| why.contains("too short")));
}
