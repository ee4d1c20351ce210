//! Writes a generated history in each format, and damages one field of it.

use std::collections::BTreeMap;

use fastrand::Rng;
use quorate_history::{EventType, HistoryEvent, Value};

/// The name and the text of each field of a line.
pub(crate) type Line = Vec<(String, String)>;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Format {
    Edn,
    Json,
    Records,
    Porcupine,
    Log,
    Dbcop,
    Plume,
}

/// An invocation and its completion, each with its index.
type Pair<'e> = [(usize, &'e HistoryEvent); 2];

fn pairs(events: &[HistoryEvent]) -> Vec<Pair<'_>> {
    let invocations = events.iter().enumerate().filter(|(_, it)| it.kind == EventType::Invoke);
    invocations
        .map(|(at, one)| {
            let next =
                events.iter().enumerate().skip(at + 1).find(|(_, it)| it.process == one.process);
            [(at, one), next.expect("each operation has two events")]
        })
        .collect()
}

impl Format {
    fn line<const N: usize>(self, names: &str, values: [Option<Value>; N]) -> Line {
        let text = |it: Value| {
            if matches!(self, Self::Edn | Self::Log) { it.to_string() } else { it.to_json() }
        };
        names
            .split(' ')
            .zip(values)
            .filter_map(|(name, it)| Some((name.into(), text(it?))))
            .collect()
    }

    /// Returns the lines of a history. In dbcop's format, each is a step or the end of a
    /// transaction.
    pub(crate) fn lines(self, events: &[HistoryEvent], random: &mut Rng) -> Vec<Line> {
        let word = |word: &str| Some(Value::Keyword(word.to_owned().into()));
        let number = |at: usize| (self != Self::Log).then_some(Value::Int(at as i64));
        let names = match self {
            Self::Records => "client status op key value result start end",
            Self::Porcupine => {
                "ClientId Output.Err Input.Op Input.Key Input.Value Output.Value Call Return"
            }
            Self::Dbcop | Self::Plume => return self.steps(events),
            Self::Edn | Self::Json | Self::Log => {
                let line = |(at, HistoryEvent { process, kind, name, key, value, .. })| {
                    self.line(
                        "process type f key value time index",
                        [
                            Some(process),
                            word(kind.as_str()),
                            word(&name),
                            key,
                            Some(value),
                            number(at / 2),
                            number(at),
                        ],
                    )
                };
                return events.iter().cloned().enumerate().map(line).collect();
            }
        };
        let mut lines =
            Vec::from_iter(pairs(events).into_iter().map(|[(start, one), (end, last)]| {
                let HistoryEvent { process, name, key, value, .. } = one.clone();
                self.line(
                    names,
                    [
                        Some(process),
                        word(last.kind.as_str()),
                        word(&name),
                        key,
                        Some(value),
                        Some(last.value.clone()),
                        number(start),
                        number(end),
                    ],
                )
            }));
        random.shuffle(&mut lines);
        lines
    }

    fn steps(self, events: &[HistoryEvent]) -> Vec<Line> {
        let (mut lines, mut all) = (Vec::new(), pairs(events));
        all.sort_by_key(|[(_, one), _]| &one.process);
        for [(at, one), (_, last)] in all {
            let is_committed = last.kind == EventType::Ok;
            for step in if is_committed { last } else { one }.value.as_list().expect("steps") {
                let Some([kind, key, value]) = step.as_list() else { panic!("{step}") };
                let (number, kind) =
                    (Value::Int(if is_committed { at as i64 } else { -1 }), kind.clone());
                lines.push(match self {
                    Self::Plume => self.line(
                        "op key value session number",
                        [
                            kind,
                            key.clone(),
                            Value::Int(value.as_int().unwrap_or(0)),
                            one.process.clone(),
                            number,
                        ]
                        .map(Some),
                    ),
                    _ if kind.as_name() == Some("r") => self.line(
                        "Read.variable Read.version",
                        [key, value].map(|it| Some(it.clone())),
                    ),
                    _ => self.line(
                        "Write.variable Write.version",
                        [key, value].map(|it| Some(it.clone())),
                    ),
                });
            }
            if self == Self::Dbcop {
                let is_last =
                    events[at + 1..].iter().filter(|it| it.process == one.process).count() == 1;
                lines.push(vec![(
                    "committed".into(),
                    format!("{is_committed}}}{}", if is_last { "],[" } else { "," }),
                )]);
            }
        }
        lines
    }

    pub(crate) fn text(self, lines: &[Line]) -> String {
        let each = |line: &Line, between, text: fn(&str, &str) -> String| {
            Vec::from_iter(line.iter().map(|(name, it)| text(name, it))).join(between)
        };
        let text = String::from_iter(lines.iter().map(|line| match (self, &line[..]) {
            (Self::Edn, _) => {
                format!("{{{}}}\n", each(line, ", ", |name, it| format!(":{name} {it}")))
            }
            (Self::Log, _) => {
                format!("INFO  jepsen.util - {}\n", each(line, "\t", |_, it| it.into()))
            }
            (Self::Plume, _) => {
                each(line, ",", |_, it| it.replace('"', "")).replacen(',', "(", 1) + ")\n"
            }
            (Self::Dbcop, []) => "]},\n{\"events\":[".into(),
            (Self::Dbcop, [(name, end)]) if !name.contains('.') => {
                format!("],\"{name}\":{end}\n{{\"events\":[")
            }
            (Self::Dbcop, _) => object(line) + ",",
            _ => object(line) + "\n",
        }));
        match text.strip_suffix("\n{\"events\":[") {
            Some(sessions) => format!("[[{{\"events\":[{sessions}]]").replace(",]", "]"),
            None => text,
        }
    }
}

/// Writes a JSON object, in which `a.b` is a field of a field.
fn object(line: &Line) -> String {
    let (mut fields, mut nested) = (Vec::new(), BTreeMap::<_, Line>::new());
    for (name, text) in line {
        match name.split_once('.') {
            Some((outer, inner)) => {
                nested.entry(outer).or_default().push((inner.into(), text.clone()))
            }
            None => fields.push(format!("\"{name}\":{text}")),
        }
    }
    fields.extend(nested.iter().map(|(name, inner)| format!("\"{name}\":{}", object(inner))));
    format!("{{{}}}", fields.join(","))
}

/// Misspells a field in one line or in all, drops it, or gives it an unknown value.
pub(crate) fn damage(lines: &mut [Line], random: &mut Rng) {
    let line = &mut lines[random.usize(..lines.len())];
    let at = random.usize(..line.len());
    let (name, text) = line[at].clone();
    // Any word is a valid process, key or value, and makes another history.
    let is_data = ["process", "client", "key", "value", "result"]
        .iter()
        .any(|it| name.to_lowercase().contains(it));
    match random.u32(..if is_data { 3 } else { 4 }) {
        0 => line[at].0 += "s",
        1 => lines.iter_mut().flatten().filter(|it| it.0 == name).for_each(|it| it.0 += "s"),
        2 => _ = line.remove(at),
        _ if text.starts_with(':') => line[at].1 = ":aborted".into(),
        _ => line[at].1 = format!("\"aborted\"{}", text.find('}').map_or("", |end| &text[end..])),
    }
}
