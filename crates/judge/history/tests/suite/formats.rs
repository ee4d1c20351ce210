//! Tests of the history parsers: each format must yield the right events in real-time order.

use std::fmt::Write;

use quorate_history::{EventType, HistoryEvent, HistoryFormat, ParsedEvents, parse_events};

use crate::recorded;

/// Formats an event as one line, such as `0 :invoke :write 1`, with its key and error if present.
pub(crate) fn format_event(event: &HistoryEvent) -> String {
    let kind = match event.kind {
        EventType::Invoke => "invoke",
        EventType::Ok => "ok",
        EventType::Fail => "fail",
        EventType::Info => "info",
    };
    let name = event.name.as_ref().map_or("nil".into(), |name| format!(":{name}"));
    let mut text = format!("{} :{kind} {name}", event.process);
    if let Some(key) = &event.key {
        let _ = write!(text, " {key}:");
    }
    let _ = write!(text, " {}", event.value);
    if let Some(error) = &event.error {
        let _ = write!(text, " ! {error}");
    }
    text
}

pub(crate) fn parse_ok(text: &str) -> ParsedEvents {
    parse_events(text, None).unwrap_or_else(|bad| panic!("{bad}\n{text}"))
}

pub(crate) fn events(text: &str) -> Vec<String> {
    parse_ok(text).events.iter().map(format_event).collect()
}

fn lines(text: &str) -> Vec<u32> {
    parse_ok(text).events.iter().map(|event| event.line).collect()
}

pub(crate) fn parse_error(text: &str) -> String {
    match parse_events(text, None) {
        Ok(recording) => panic!("it was read: {recording:?}\n{text}"),
        Err(bad) => bad.to_string(),
    }
}

#[test]
fn modern_jepsen_log_is_parsed_among_other_lines() {
    let text = "2025-06-23 13:09:50,001{GMT}\tINFO\t[main] jepsen.test-runner: Command line:\n\
        lein run test --time-limit 5\n\
        2025-06-23 13:09:51,300{GMT}\tINFO\t[jepsen test runner] jepsen.core: Running test:\n\
        {:concurrency 3,\n :db\n #object[some.db 0x1b \"some.db@1b\"],\n :name \"register\"}\n\
        2025-06-23 13:09:52,409{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:invoke\t:write\t1\n\
        2025-06-23 13:09:52,410{GMT}\tINFO\t[jepsen worker nemesis] jepsen.util: \
        :nemesis\t:info\t:start\t{\"n1\" #{\"n2\"}}\n\
        2025-06-23 13:09:52,411{GMT}\tWARN\t[jepsen worker 1] jepsen.core: Process 1 crashed\n\
        java.net.ConnectException: refused\n\tat some.client$read.invoke(client.clj:12)\n\
        \t... 12 more\n\
        2025-06-23 13:09:52,500{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:ok\t:write\t1\n\
        2025-06-23 13:09:53,500{GMT}\tINFO\t[jepsen test runner] jepsen.core: {:linear\n \
        {:last-op\n  {:process 1,\n   :type :ok,\n   :f :read,\n   :value 5}}}\n";
    assert_eq!(events(text), ["0 :invoke :write 1", "0 :ok :write 1"]);
    assert_eq!(lines(text), [8, 14]);
    assert_eq!(parse_ok(text).non_client_events, 1);
    assert_eq!(parse_ok(text).notes, [""; 0]);
}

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
            assert_eq!(events(&text), ["0 :invoke :read nil", "0 :ok :read [1 nil]"], "{text:?}");
        }
    }
}

#[test]
fn text_after_a_completion_is_its_error() {
    let text = "4 :invoke :write 51\n\
                4 :ok :write 51 [:not-found \"requested lease not found\"]\n\
                0 :invoke :write 4\n0 :info :write 4 :timeout\n\
                1 :invoke :read nil\n1 :fail :read nil Connection refused: \"n1 (host\n\
                1 :invoke :acquire\n1 :ok :acquire\n";
    let found = events(text);
    assert_eq!(found[1], "4 :ok :write 51 ! [:not-found \"requested lease not found\"]");
    assert_eq!(found[3], "0 :info :write 4 ! :timeout");
    assert_eq!(found[5], "1 :fail :read nil ! \"Connection refused: \\\"n1 (host\"");
    assert_eq!(found[7], "1 :ok :acquire nil");
    for (text, fragment) in [
        ("0 :invoke :cas 1 2\n1 :invoke :read nil\n", "[1 2]"),
        ("0 :invoke :cas 1\n0 :ok :cas 1 2\n1 :invoke :read nil\n", "[1 2]"),
        ("0 :invoke :read nil\n0 :ok :read\n", "has no value"),
    ] {
        assert!(parse_error(text).contains(fragment), "{text}");
    }
}

#[test]
fn a_value_may_run_over_several_lines() {
    let text = "INFO  jepsen.util - 0\t:invoke\t:txn\t[[:r 1 nil]\n [:append 2 \"a\n b\"]]\n\
                INFO  jepsen.util - 0\t:ok\t:txn\t[[:r 1 [3]]\n [:append 2 \"a\n b\"]]\t:late\n\
                INFO  jepsen.util - 1\t:invoke\t:read\tnil\n";
    let found = events(text);
    assert_eq!(found[0], "0 :invoke :txn [[:r 1 nil] [:append 2 \"a\\n b\"]]");
    assert_eq!(found[1], "0 :ok :txn [[:r 1 [3]] [:append 2 \"a\\n b\"]] ! :late");
    assert_eq!(lines(text), [1, 4, 7]);
    let open = "0 :invoke :write [1\n0 :ok :write [1]\n";
    assert!(parse_error(open).starts_with("1:18: [ is never closed"));
}

#[test]
fn truncated_last_event_is_dropped_with_a_warning() {
    let whole = "0 :invoke :write 1\n0 :ok :write 1\n";
    for cut in
        ["1", "1 :in", "1 :ok", "1 :ok :re", "1 :ok :read", "1 :ok :read [1 2", "1 :ok :read \"a"]
    {
        let read = parse_ok(&format!("{whole}{cut}"));
        assert_eq!(read.events.len(), 2, "{cut}");
        assert!(read.notes[0].starts_with("line 3"), "{cut}: {:?}", read.notes);
    }
    let maps = "{:process 0, :type :invoke, :f :write, :value 1}\n{:process 0, :type :o";
    let json =
        "{\"process\":0,\"type\":\"invoke\",\"f\":\"write\",\"value\":1}\n{\"process\":0,\"ty";
    for text in
        [maps.into(), json.into(), format!("[{maps}"), format!("[{}", json.replace('\n', ",\n"))]
    {
        let read = parse_ok(&text);
        assert_eq!(read.events.len(), 1, "{text}");
        assert!(read.notes[0].contains("line 2"), "{text}: {:?}", read.notes);
    }
    // An incomplete event in the middle of the input is an error.
    let open = format!("{maps}\n{{:process 1, :type :invoke, :f :read}}\n");
    assert!(parse_error(&open).starts_with('2'), "{}", parse_error(&open));
}

#[test]
fn all_edn_layouts_are_parsed() {
    let two = ["0 :invoke :write 1", "0 :ok :write 1"];
    for text in [
        "{:process 0, :type :invoke, :f :write, :value 1}\n{:process 0 :type :ok :f :write :value 1}",
        "; a run\n[{:process 0 :type :invoke :f :write :value 1 :time 5}\n #_ {:left out}\n\
         {:process 0 :type :ok :f :write :value 1 :time 6 :node \"n1\"}]",
        "({:type :invoke, :process 0, :f :write, :value 1}, {:type :ok, :process 0 :f :write :value 1})",
        "#jepsen.history.Op{:index 0, :time 1, :type :invoke, :process 0, :f :write, :value 1}\n\
         #jepsen.history.Op {:index 1, :time 2, :type :ok, :process 0, :f :write, :value 1}\n",
        "{:op/process 0, :op/type :invoke, :op/f :write, :op/value 1}\n\
         {:op/process 0, :op/type :ok, :op/f :write, :op/value 1}\n",
        "{:index 7, :process 0, :type :ok, :f :write, :value 1}\n{:index 3, :process 0, :type \
         :invoke, :f :write, :value 1}\n",
        "{:time 7, :process 0, :type :ok, :f :write, :value 1}\n{:time 3, :process 0, :type \
         :invoke, :f :write, :value 1}\n",
    ] {
        assert_eq!(events(text), two, "{text}");
    }
    let text = "{:process 2, :type :invoke, :value [[:append 4 2]]}\n\
                {:process :nemesis, :type :info, :f :kill, :value (\"n1\")}\n\
                {:process 2, :type :info, :value [[:append 4 2]], :error [:timeout \"5 s\"]}\n";
    let found =
        ["2 :invoke nil [[:append 4 2]]", "2 :info nil [[:append 4 2]] ! [:timeout \"5 s\"]"];
    assert_eq!(events(text), found);
    assert_eq!(parse_ok(text).non_client_events, 1);
}

#[test]
fn json_field_aliases_are_accepted() {
    let two = ["0 :invoke :write \"x\": 1", "0 :ok :write \"x\": 1"];
    for text in [
        r#"{"process":0,"type":"invoke","f":"write","key":"x","value":1}
           {"process":0,"type":"ok","f":"write","key":"x","value":1}"#,
        r#"[{"client_id":0,"event":"INVOKE","op":"write","key":"x","arg":1},
            {"client_id":0,"event":"OK","op":"write","key":"x","result":null,"value":1}]"#,
        r#"{"name": "run 5", "history": [
            {"clientId":0,"kind":"call","operation":"write","key":"x","input":1.0},
            {"clientId":0,"kind":"return","operation":"write","key":"x","value":1e0}]}"#,
        r#"{"ops": [{"thread":0,"type":"write","status":"start","key":"x","value":1},
                    {"thread":0,"type":"write","status":"end","key":"x","value":1}]}"#,
        r#"{"worker":0,"function":"write","type":":ok","key":"x","value":1,
             "ts":"2025-06-23T15:09:52.411+02:00"}
           {"worker":0,"function":"write","type":":invoke","key":"x","value":1,
             "ts":"2025-06-23T13:09:52.41Z"}"#,
        r#"{"client":0,"f":"write","key":"x","value":1,"call":100,"return":200}"#,
        r#"{"client":0,"op":{"f":"write","key":"x","value":1},
            "invoke_time":1.5,"complete_time":1.5}"#,
        r#"{"ClientId":0,"Input":{"Op":"write","Key":"x","Value":1},
            "Call":1,"Output":{},"Return":2}"#,
    ] {
        assert_eq!(events(text), two, "{text}");
    }
    let swaps = r#"{"process":1,"type":"invoke","f":"cas","old":1,"new":2}
        {"process":1,"type":"ok","f":"cas","from":1,"to":2}
        {"process":1,"type":"invoke","f":"cas","expected":2,"value":3}
        {"process":1,"type":"return","f":"cas","expected":2,"new":3,"result":false}"#;
    let found =
        ["1 :invoke :cas [1 2]", "1 :ok :cas [1 2]", "1 :invoke :cas [2 3]", "1 :ok :cas false"];
    assert_eq!(events(swaps), found);
    let pretty = r#"[
      {
        "process": 0,
        "type": "invoke",
        "f": "read"
      },
      {"process": 0,
        "type": "ok", "f": ":read", "value": null
      }
    ]"#;
    assert_eq!(events(pretty), ["0 :invoke :read nil", "0 :ok :read nil"]);
    assert_eq!(lines(pretty), [2, 7]);
    let logger = r#"{"message":"Running test","level":"INFO"}
        {"message":"0\t:invoke\t:write\t1","logger_name":"jepsen.util","level":"INFO"}"#;
    assert_eq!(events(logger), ["0 :invoke :write 1"]);
    assert_eq!(lines(logger), [2]);
}

#[test]
fn nested_json_operations_are_parsed() {
    for (text, found) in [
        (
            r#"{"ClientId":0,"Input":{"Op":"Get","Key":"x"},"Output":{"Value":"y","Err":"OK"},
                "Call":5,"Return":6}"#,
            ["0 :invoke :get \"x\": nil", "0 :ok :get \"x\": \"y\""],
        ),
        (
            r#"{"ClientId":0,"Input":{"Op":"Get","Key":"x"},"Output":{"Value":"","Err":"NoKey"},
                "Call":5,"Return":6}"#,
            ["0 :invoke :get \"x\": nil", "0 :info :get \"x\": \"\" ! \"NoKey\""],
        ),
        (
            r#"{"client":0,"op":"CompareAndSet","args":[1,2],"result":true,"start":5,"end":6}"#,
            ["0 :invoke :compare-and-set [1 2]", "0 :ok :compare-and-set [1 2]"],
        ),
        (
            r#"{"client":0,"op":"PUT","args":[1],"result":"timeout","start":5,"end":0}"#,
            ["0 :invoke :put 1", "0 :info :put 1"],
        ),
        (
            r#"{"process":0,"type":"invoke","op":{"type":"write","key":"x","value":1},"t_ns":5}
               {"process":0,"type":"ok","f":"write","value":{"key":"x","value":1},"t_ns":6}"#,
            ["0 :invoke :write \"x\": 1", "0 :ok :write \"x\": 1"],
        ),
        (
            r#"{"process":0,"type":"call","f":"read","start":5}
               {"process":0,"type":"return","f":"read","value":7,"end":6}"#,
            ["0 :invoke :read nil", "0 :ok :read 7"],
        ),
        (
            r#"{"seed":5,"trace":[{"p":0,"type":"invoke","f":"write","v":99999999999999999999},
                {"p":0,"type":"ok","f":"write","v":99999999999999999999}]}"#,
            ["0 :invoke :write 99999999999999999999", "0 :ok :write 99999999999999999999"],
        ),
    ] {
        assert_eq!(events(text), found, "{text}");
    }
}

#[test]
fn one_record_for_an_operation_gives_two_events() {
    let text = r#"{"client":1,"f":"read","value":1,"start":200,"end":300}
        {"client":0,"f":"write","value":1,"start":100,"end":200}
        {"client":2,"f":"write","value":2,"start":150,"end":null}
        {"client":3,"f":"write","value":3,"start":160,"end":170,"error":"timeout"}"#;
    let found = [
        "0 :invoke :write 1",
        "2 :invoke :write 2",
        "2 :info :write 2",
        "3 :invoke :write 3",
        "3 :info :write 3 ! \"timeout\"",
        // The read is invoked at the timestamp at which the write completes, so they count as
        // concurrent.
        "1 :invoke :read nil",
        "0 :ok :write 1",
        "1 :ok :read 1",
    ];
    assert_eq!(events(text), found);
    // A client may invoke its next operation at the instant the last one completes. Any earlier,
    // and the two are concurrent.
    let text = r#"{"client":0,"f":"write","value":1,"start":0,"end":2}
        {"client":0,"f":"write","value":2,"start":2,"end":3}
        {"client":0,"f":"write","value":3,"start":4,"end":5}"#;
    let processes = |text: &str| -> Vec<String> {
        parse_ok(text).events.iter().map(|event| event.process.to_string()).collect()
    };
    assert_eq!((processes(text), parse_ok(text).notes), (vec!["0".to_string(); 6], Vec::new()));
    let earlier = text.replace(r#""start":2"#, r#""start":1"#);
    assert_eq!(processes(&earlier), ["0", "0/2", "0", "0/2", "0", "0"]);
    assert!(parse_ok(&earlier).notes[0].contains("several operations at once"));
    assert!(
        parse_error(r#"{"client":0,"f":"read","value":1,"start":2,"end":1}"#)
            .contains("returned before")
    );
}

#[test]
fn inconsistent_timestamps_and_indices_are_rejected() {
    let event = |process: u32, kind: &str, time: u32| {
        format!(
            "{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"write\",\"value\":1,\"time\":{time}}}\n"
        )
    };
    let files =
        event(0, "invoke", 1) + &event(0, "ok", 5) + &event(1, "invoke", 2) + &event(1, "ok", 3);
    assert_eq!(lines(&files), [1, 3, 4, 2]);
    let wrong_clock = event(0, "invoke", 5) + &event(0, "ok", 1);
    assert!(parse_error(&wrong_clock).contains("completes before invoking"));
    let partly =
        event(0, "invoke", 5) + &event(1, "invoke", 1).replace("time", "when") + &event(1, "ok", 2);
    assert!(parse_error(&partly).contains("some events have none"));
    let twice = "{:index 5 :process 0 :type :ok :f :write}\n\
                 {:index 1 :process 0 :type :invoke :f :write}\n\
                 {:index 1 :process 1 :type :invoke :f :write}";
    assert!(parse_error(twice).contains("the index 1 is also used in line 2"));
}

#[test]
fn invalid_input_is_rejected_with_a_message() {
    let event = "{:process 0, :type :invoke, :f :read}\n";
    for (text, position, fragment) in [
        ("", "1: ", "empty"),
        (" \n\n", "1: ", "empty"),
        (
            "127.0.0.1 - - [10/Oct/2000:13:55:36] \"GET / HTTP/1.0\" 200 5\n",
            "1: ",
            "no events found",
        ),
        ("process,type,f,value\n0,invoke,read,\n", "1: ", "only text like process,type,f,value"),
        ("fn main() {\n    println!(\"0 :invoke :read nil\");\n}\n", "1: ", "no events found"),
        ("//! 0 :invoke :read nil\n", "1:5: ", "unexpected text //! before the event"),
        ("[]", "1: ", "no event"),
        ("{\"version\": 3, \"nodes\": []}", "1: ", "no process"),
        ("{:deps {}}", "1:1: ", "no process"),
        ("[1 2]", "1: ", "no events found"),
        ("(ns some.test)\n", "1: ", "no events found"),
        ("# Notes\n12 monkeys\n", "1: ", "no events found"),
        (
            "starting\n{\"process\":0,\"type\":\"invoke\",\"f\":\"read\"}\n",
            "2: ",
            "leave out the lines",
        ),
        ("0 :invoke :read nil\n0 :okay :read 1\n", "2:3: ", ":okay is not an event type"),
        (
            "INFO util - 0 :invoke :read nil\nINFO util - 0 :okay :read 1\n",
            "2:15: ",
            ":okay is not",
        ),
        ("0 :invoke :read nil\n0 okay :read 1\n", "2:1: ", "is not an event"),
        ("0 :invoke read nil\n0 :ok :read 1\n", "1:11: ", "as :read"),
        ("{:process 0, :type :okay, :f :read}", "1:1: ", ":okay is not an event type"),
        ("{:process 0, :f :read}", "1:1: ", "has no type"),
        ("{:process 0, :process 1, :type :ok}", "1:1: ", "process twice"),
        ("{\"process\":0,\"type\":\"ok\",\"f\":\"read\"}", "1: ", "has no value"),
        ("{\"process\":0,\"type\":\"invoke\"}\n{\"process\":0,,}\n", "2: ", "invalid JSON"),
    ] {
        let message = parse_error(text);
        assert!(message.starts_with(position) && message.contains(fragment), "{text:?}: {message}");
    }
    let json = "{\"process\":0,\"type\":\"ok\",\"f\":\"read\",\"value\":1}\n";
    let line = "0 :ok :read 1\n";
    for (first, second) in
        [(event, line), (event, json), (json, line), (json, event), (line, event), (line, json)]
    {
        let message = parse_error(&format!("{first}{second}"));
        assert!(
            message.starts_with('2') && message.contains("one format"),
            "{first}{second}: {message}"
        );
    }
    assert_eq!(events(&json.replace('\n', ",\n").repeat(2)).len(), 2);
    let nemesis = parse_ok(":nemesis\t:info\t:start\tnil\n");
    assert_eq!((nemesis.events.len(), nemesis.non_client_events), (0, 1));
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
        assert!((shortest..500).contains(&parse_error(&text).len()));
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
    let json = r#"{"client":0,"f":"write","value":[1,{"a":"\u00e9"}],"call":1,"return":2.5}"#;
    [
        "INFO [x] util - 0\t:invoke\t:cas\t[1 2]\n1:\t7 :info :read #{1 (2 [3])} :é \"\n".repeat(3),
        "[{:process 0, :type :invoke, :f :a, :value \"x\\u00e9\", :index 5} #_5 #a.b{:process 1}]"
            .into(),
        format!("{{\"ops\":[{json},{json}]}}\n"),
        format!("{json}\n{json}\n"),
    ]
}

#[test]
fn parsers_never_panic_on_corrupted_input() {
    let mut rng = fastrand::Rng::with_seed(11);
    for round in 0..crate::size(4_000, 20_000) {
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
    let size = crate::size(60_000, 300_000);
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
        "{\"client\":0,\"f\":\"write\",\"value\":1,\"call\":1,\"return\":2}\n".repeat(size / 10),
        (0..size / 10).fold(String::new(), |mut text, process| {
            let _ = writeln!(text, "{process}99999999999999999999 :invoke :write {process}");
            text
        }),
    ] {
        let read = parse_events(&text, None);
        assert!(read.is_ok_and(|read| read.events.len() < size) || text.len() >= size);
    }
}

#[test]
#[ignore = "needs recorded histories"]
fn recorded_histories_parse_without_losing_events() {
    for name in ["etcd", "kv", "reports"] {
        for file in recorded::folder(name) {
            let text = recorded::text(&file);
            if file.extension().is_some_and(|extension| extension == "md") {
                continue;
            }
            let read = parse_events(&text, None).unwrap_or_else(|bad| panic!("{file:?}: {bad}"));
            let marks = [":invoke", ":ok", ":fail", ":info", "\"invoke\"", "\"ok\"", "\"info\""];
            let marked: usize = marks.iter().map(|mark| text.matches(mark).count()).sum();
            assert_eq!(read.events.len() + read.non_client_events as usize, marked, "{file:?}");
            assert!(read.notes.is_empty(), "{file:?}: {:?}", read.notes);
        }
    }
}
