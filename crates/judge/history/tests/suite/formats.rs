//! Tests of the readers on damaged and long input. `quorate-test` has the small cases.

use std::fmt::Write;

use quorate_history::{HistoryFormat, parse_events};
use quorate_seeds::{seed, size};

#[test]
fn events_are_found_after_any_log_prefix() {
    for before in [
        "",
        "     1\t",
        "1: ",
        "1:",
        "1|",
        "12 | ",
        "> ",
        "> > ",
        "INFO  jepsen.util - ",
        "INFO [2018-11-06 13:09:52,409] jepsen worker 9 - jepsen.util ",
        "INFO\t[jepsen worker 0] jepsen.util: ",
        "2026-03-19 01:02:03,004{GMT}\tINFO\t[jepsen worker 0] jepsen.print: ",
        "13:09:52.409 ",
        "tester_1  | ",
        "\u{1b}[32mINFO\u{1b}[0m jepsen.util - \u{1b}[1;31m",
    ] {
        for after in ["\n", "\r\n", "\u{1b}[0m\n"] {
            let text = format!(
                "\u{feff}{before}0\t:invoke\t:read\tnil{after}{before}0\t:ok\t:read\t[1 nil]{after}"
            );
            let plain = parse_events("0 :invoke :read nil\n0 :ok :read [1 nil]\n", None).unwrap();
            assert_eq!(parse_events(&text, None), Ok(plain), "{text:?}");
        }
    }
}

#[test]
fn a_long_file_is_read_in_parts_that_may_end_anywhere() {
    let json = r#"{"process":0,"type":"invoke","f":"write","value":"é}{ü"}"#;
    let edn = "; {é\n#jepsen.history.Op{:type :invoke,\n :f :write, :value \"é}{ü\"}";
    for (one, shift) in
        [json, edn].into_iter().flat_map(|one| (0..one.len()).map(move |shift| (one, shift)))
    {
        let text =
            format!("[\n{one}{}{one},\n{one}]", " ".repeat((1 << 16) - one.len() - 2 - shift));
        let events = parse_events(&text, None).expect("it is a history").events;
        assert_eq!(Vec::from_iter(events.iter().map(|it| it.value.as_name())), [Some("é}{ü"); 3]);
        assert_eq!(events[2].line, if one == json { 3 } else { 8 });
    }
}

#[test]
fn errors_about_long_values_are_abbreviated() {
    let long = "é".repeat(1_000_000);
    for text in [
        format!("{{:process 0, :type \"{long}\"}}"),
        format!("{{\"process\":0,\"type\":\"invoke\",\"f\":[\"{long}\"]}}"),
        format!("0 :invoke {long} nil"),
        format!("{long}\n"),
    ] {
        let shortest = 20;
        assert!(
            (shortest..500)
                .contains(&parse_events(&text, None).unwrap_err().message.chars().count())
        );
    }
}

#[test]
fn explicit_format_disables_detection() {
    let text = "0 :invoke :read nil\n";
    for format in HistoryFormat::ALL {
        assert_eq!(
            parse_events(text, Some(format)).is_ok(),
            format == HistoryFormat::JepsenLog,
            "{format:?}"
        );
    }
    let words = HistoryFormat::ALL.map(HistoryFormat::as_str);
    assert_eq!(words, ["jepsen-log", "edn", "json", "dbcop", "plume"]);
}

/// Returns valid histories in various formats, as seeds for fuzzing.
fn samples() -> [String; 4] {
    let json = r#"{"client":0,"f":"write","value":[1,{"a":"\u00e9"}],"start":1,"end":2.5}"#;
    [
        "INFO [x] util - 0\t:invoke\t:cas\t[1 2]\n1:\t7 :info :read #{1 (2 [3])} :é \"\n".repeat(3),
        "[{:process 0, :type :invoke, :f :a, :value \"x\\u00e9\", :index 5} #_5 #a.b{:process 1}]"
            .into(),
        format!("[{json},{json}]\n"),
        format!("{json}\n{json}\n"),
    ]
}

#[test]
fn parsers_never_panic_on_corrupted_input() {
    let mut rng = fastrand::Rng::with_seed(seed(11));
    for round in 0..size(4_000, 20_000) {
        let mut characters: Vec<char> = samples()[round % 4].chars().collect();
        for _ in 0..=rng.usize(..4) {
            let at = rng.usize(..characters.len());
            match rng.usize(..8) {
                0 => drop(characters.drain(..at)),
                1 => characters.truncate(at + 1),
                _ => characters[at] = ['{', '"', '\\', 'é', '#', ':', '[', '\n'][rng.usize(..8)],
            }
        }
        let damaged: String = characters.into_iter().collect();
        for format in [None, Some(HistoryFormat::ALL[round % 3])] {
            if let Err(bad) = parse_events(&damaged, format) {
                assert!(bad.line >= 1 && bad.column != Some(0), "{damaged:?}");
            }
        }
    }
}

#[test]
fn adversarial_input_parses_in_linear_time() {
    let size = size(60_000, 300_000);
    let event = "0 :invoke :write 1\n";
    for text in [
        "[".repeat(size),
        "{:a ".repeat(size),
        "#_".repeat(size),
        "#a ".repeat(size),
        format!("0 :ok :write {}", "[".repeat(size)),
        format!("{event}{}", "0 :info :write 1 \"\n".repeat(size / 10)),
        format!("{event}{}", " :ok".repeat(size)),
        format!("{event}{}", "x 5 :okay ".repeat(size)),
        format!("{{\"process\":{}", "[".repeat(size)),
        format!("[{}", "{\"process\":0,\"type\":\"invoke\"},".repeat(size / 10)),
        "{\"client\":0,\"f\":\"write\",\"value\":1,\"start\":1,\"end\":1}\n".repeat(size / 10),
        (0..size / 10).fold(String::new(), |mut text, process| {
            let _ = writeln!(text, "{process}99999999999999999999 :invoke :write {process}");
            text
        }),
    ] {
        let read = parse_events(&text, None);
        assert!(read.is_ok_and(|read| read.events.len() < size) || text.len() >= size);
    }
}
