//! Generates the types against which the lab's modules are checked.

use quorate::question::{Arity, KEYS, Key, Section};
use quorate::script;
use quorate::verdict::Status;
use quorate_trace::drawing::{self, Label};
use serde::Serialize;
use ts_rs::{Config, TS};

use super::page;
use crate::{chapter, exercise, graph, scene, timeline};

/// What each call returns, unless it fails.
const REPLIES: &str = "type Replies = { ask: Answer, change: Run, offers: (Question | null)[], \
                       unscripted: Written, read: Written, lies: string[], pose: Posed, \
                       grade: Grade, solve: Solution };";

// The crate of traces has no standard library, and so cannot derive these. Serde checks that they
// have the variants and fields of the originals.
#[derive(Serialize, TS)]
#[serde(remote = "drawing::Span")]
#[ts(untagged)]
#[allow(dead_code)]
enum Span {
    Text(String),
    Value(u16),
}

#[derive(Serialize, TS)]
#[serde(remote = "drawing::Figure")]
#[ts(tag = "kind", rename_all = "kebab-case")]
#[allow(dead_code)]
enum Figure {
    None,
    Field {
        #[ts(as = "Vec<Span>")]
        label: Label,
    },
    Text {
        #[ts(as = "Vec<Span>")]
        label: Label,
    },
    Role {
        role: String,
        leads: bool,
    },
    Tally {
        #[ts(as = "Vec<Span>")]
        caption: Label,
        #[ts(as = "Vec<Vec<Span>>")]
        votes: Vec<Label>,
        needed: usize,
    },
    Log {
        #[ts(as = "Vec<Vec<Span>>")]
        entries: Vec<Label>,
        committed: usize,
    },
    Tree {
        #[ts(as = "Vec<Span>")]
        label: Label,
        #[ts(as = "Vec<Figure>")]
        children: Vec<drawing::Figure>,
    },
    Timer {
        number: u32,
        due: u64,
    },
}

/// A question is serialised by its keys.
fn question() -> String {
    let entry = |key: &Key| {
        let choices = Vec::from_iter((key.choices)().iter().map(|choice| format!("{choice:?}")));
        let kind = match (key.arity, key.name) {
            (_, "set") => "Record<string, string>",
            (_, "values") => "string[] | number",
            (Arity::Flag, _) => "boolean",
            (Arity::List | Arity::Many, _) => "string[]",
            _ if choices.is_empty() => "string | number",
            _ => &choices.join(" | "),
        };
        format!("  {:?}?: {kind},\n", key.name)
    };
    let keys = KEYS.iter().filter(|key| !matches!(key.section, Section::Script | Section::Files));
    let keys: String = keys.map(entry).collect();
    format!(
        "type Question = {{\n  method: \"run\" | \"sweep\" | \"check\",\n  script?: \
         Event[],\n{keys}}};"
    )
}

/// A status is serialised by its name.
fn status() -> String {
    use Status::{NotExercised, Open, OutsideAssumption, Proved, Tested, Violated};
    let all = [Violated, OutsideAssumption, Open, NotExercised, Tested, Proved];
    format!("type Status = {};", all.map(|status| format!("{:?}", status.name())).join(" | "))
}

#[test]
fn the_lab_has_the_types_of_the_program() {
    let config = Config::new().with_large_int("number");
    macro_rules! declare {
        ($($module:ident: $($name:ident)+,)+) => { [$($($module::$name::decl(&config),)+)+] };
    }
    let types = declare! {
        script: Event Moment Step Message Which Target Lie Strategy,
        self: Span Figure,
        timeline: Timeline Chosen Transfer Fate Change What Requirement,
        super: Call Assignment Answer Solution Run Written Algorithm Mutant,
        page: Start Card Content Example Audience,
        chapter: Chapter Proof Evidence,
        scene: Scene View Challenge Judged,
        graph: Graph Node Edge Region Tone,
        exercise: Posed PosedTask Grade,
    };
    let mut text =
        String::from("// Generated: UPDATE_GOLDEN=1 cargo test --workspace --lib the_lab\n");
    text += &format!("export as namespace Q;\nexport {}\nexport {REPLIES}\n", question());
    text += &format!("export {}\n", status());
    for declaration in types {
        // The comments are in the sources.
        let code = declaration.lines().filter(|line| !line.trim_start().starts_with(['/', '*']));
        text += &format!("export {}\n", String::from_iter(code));
    }
    let path = concat!(env!("LAB"), "/types.d.ts");
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(path, &text).expect(path);
    }
    assert!(std::fs::read_to_string(path).is_ok_and(|saved| saved == text), "set UPDATE_GOLDEN=1");
}
