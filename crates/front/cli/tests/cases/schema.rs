//! The schema of the JSON verdict, on which scripts rely.

use serde_json::Value as Json;

fn keys(json: &Json) -> Vec<&str> {
    let mut keys: Vec<&str> =
        json.as_object().expect("this is an object").keys().map(String::as_str).collect();
    keys.sort_unstable();
    keys
}

/// Asserts that an object has all keys in `must` and no others except those in `may`.
fn assert_keys(json: &Json, must: &[&str], may: &[&str], what: &str) {
    let found = keys(json);
    for key in must {
        assert!(found.contains(key), "{what}: {key} is missing in {json:#}");
    }
    for key in found {
        assert!(must.contains(&key) || may.contains(&key), "{what}: {key} is new in {json:#}");
    }
}

const TOP_LEVEL_KEYS: &[&str] = &[
    "schema",
    "version",
    "command",
    "protocol",
    "n",
    "f",
    "model",
    "verdict",
    "requirements",
    "work",
    "cost",
    "processes",
    "seed",
    "reproduce",
    "premises",
    "sizes",
    "within_bounds",
    "probabilistic",
    "unbounded",
    "gaps",
    "assumes",
    "assumptions",
    "only_if",
    "sampled",
    "never_ran",
    "unchanged",
    "lemmas",
];

/// Asserts that the verdict on a protocol in rounds has the documented keys and types.
pub(crate) fn assert_verdict_shape(json: &Json, what: &str) {
    assert_keys(
        json,
        TOP_LEVEL_KEYS,
        &["rules", "notes", "bounds", "run", "slowest", "mutant", "cut_short", "all_sizes"],
        what,
    );
    assert_eq!(json["schema"], "quorate/verdict", "{what}");
    assert_eq!(json["version"], 1, "{what}");
    assert_keys(&json["model"], &["timing", "faults", "signed"], &[], what);
    assert!(json["model"]["timing"] == "synchronous" && json["model"]["signed"].is_boolean());
    assert_keys(&json["work"], &["runs", "states", "transitions", "depth", "seconds"], &[], what);
    for key in ["runs", "states", "transitions", "depth", "seconds"] {
        assert!(json["work"][key].is_number(), "{what}: {key}");
    }
    assert_keys(&json["cost"], &["rounds", "messages", "bits"], &["items"], what);
    for key in ["rounds", "messages", "bits"] {
        assert!(json["cost"][key].is_u64(), "{what}: {key}");
    }
    assert!(json["seed"].is_u64() && json["reproduce"].is_string(), "{what}");
    for requirement in json["requirements"].as_array().expect("requirements are a list") {
        assert_keys(requirement, &["name", "promised", "verdict", "status", "words", "sizes", "witness"], &[], what);
        assert!(requirement["promised"].is_boolean(), "{what}: {requirement}");
        let violated = requirement["verdict"] == "violated";
        assert_eq!(violated, !requirement["witness"].is_null(), "{what}: {requirement}");
    }
    let processes = json["processes"].as_array().expect("processes are a list");
    assert_eq!(Some(processes.len() as u64), json["n"].as_u64(), "{what}");
    for (at, process) in processes.iter().enumerate() {
        assert_keys(process, &["id", "faulty", "fault", "input", "output", "at"], &[], what);
        assert_eq!(process["id"], format!("p{at}"), "{what}");
        assert!(process["faulty"].is_boolean(), "{what}");
        assert_eq!(process["output"].is_null(), process["at"].is_null(), "{what}: {process}");
        assert!(process["at"].is_null() || process["at"]["round"].is_u64(), "{what}: {process}");
    }
}
