//! Transactions out of events whose values are lists of steps: `[[:r 12 nil] [:append 4 2]]`.

use std::io::Read;

use rustc_hash::FxHashMap;

use super::{Builder, Outcome, Transactions};
use crate::event::{BadHistory, Event, Kind};
use crate::history::History;
use crate::object::Object;
use crate::read::{self, Format, Unstreamed};
use crate::value::Value;

impl Transactions {
    /// The transactions of a history. A step is a list of its kind (`r`, `w` or `append`), its key
    /// and its value.
    ///
    /// # Errors
    ///
    /// If an operation is no transaction, if an answer is not to what was asked, or if lists and
    /// registers are mixed.
    pub fn of(history: &History) -> Result<Self, BadHistory> {
        let mut builder = Builder::default();
        let failed = history.failed.iter().map(|one| (one, Outcome::Aborted));
        let others = history.operations.iter().map(|one| {
            (one, if one.returned.is_some() { Outcome::Committed } else { Outcome::Unknown })
        });
        for (one, outcome) in others.chain(failed) {
            let process = if one.has_process() { &one.process } else { &Value::Nil };
            builder.begin(process, outcome, (one.invoked, one.returned), one.line);
            add_steps(&mut builder, &one.call.input, one.call.output.as_ref())
                .map_err(|what| BadHistory { line: one.line, column: None, what })?;
        }
        builder.finish(history.object == Object::Lists)
    }

    /// Reads transactions as they come, and holds neither the text nor its events. Returns them
    /// with the notes on the text. `has_lists` is as for [`Transactions::new`].
    ///
    /// # Errors
    ///
    /// Unless the text has events in EDN or JSON, in the order in which they
    /// happened, with plain lists of steps. [`recording`](crate::recording) reads every history,
    /// and says what is wrong with one. Also if the transactions take more than `bytes_max`.
    pub fn stream(
        text: impl Read,
        format: Option<Format>,
        has_lists: bool,
        bytes_max: usize,
    ) -> Result<(Self, Vec<String>), Unstreamed> {
        let mut stream = Stream::default();
        let notes = read::stream(text, format, |event| {
            stream.add(event)?;
            if stream.builder.bytes() > bytes_max { Err(Unstreamed::TooLarge) } else { Ok(()) }
        })?;
        let mut open: Vec<(u32, Event)> = stream.open.drain().map(|(_, open)| open).collect();
        open.sort_unstable_by_key(|(invoked, _)| *invoked);
        open.into_iter().try_for_each(|open| stream.close(open, None))?;
        let all = stream.builder.finish(has_lists).map_err(Unstreamed::Bad)?;
        if all.accesses.is_empty() { Err(Unstreamed::Unfit) } else { Ok((all, notes)) }
    }
}

/// Pairs invocations with their answers.
#[derive(Default)]
struct Stream {
    builder: Builder,
    /// For each process, the invocation that has no answer yet, and its place among all events.
    open: FxHashMap<Value, (u32, Event)>,
    place: u32,
}

impl Stream {
    fn add(&mut self, event: Event) -> Result<(), Unstreamed> {
        let place = self.place;
        self.place += 1;
        if event.kind == Kind::Invoke {
            let is_step = |form: &Value| form.as_list().is_some();
            let is_plain = event.value.as_list().is_some_and(|all| all.iter().all(is_step));
            let is_new = self.open.insert(event.process.clone(), (place, event)).is_none();
            return if is_plain && is_new { Ok(()) } else { Err(Unstreamed::Unfit) };
        }
        match self.open.remove(&event.process) {
            Some(open) if event.name.is_none() || event.name == open.1.name => {
                self.close(open, Some((place, &event)))
            }
            None if event.kind == Kind::Info => Ok(()),
            _ => Err(Unstreamed::Unfit),
        }
    }

    fn close(
        &mut self,
        (invoked, asked): (u32, Event),
        answer: Option<(u32, &Event)>,
    ) -> Result<(), Unstreamed> {
        let outcome = match answer.map(|(_, answer)| answer.kind) {
            Some(Kind::Ok) => Outcome::Committed,
            Some(Kind::Fail) => Outcome::Aborted,
            _ => Outcome::Unknown,
        };
        let (returned, answer) = answer.filter(|_| outcome == Outcome::Committed).unzip();
        self.builder.begin(&asked.process, outcome, (invoked, returned), asked.line);
        add_steps(&mut self.builder, &asked.value, answer.map(|answer| &answer.value))
            .map_err(|what| Unstreamed::Bad(BadHistory { line: asked.line, column: None, what }))
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum StepKind {
    Read,
    Write,
    Append,
}

/// Adds the steps of a request, with what its answer says of them.
fn add_steps(builder: &mut Builder, asked: &Value, answer: Option<&Value>) -> Result<(), String> {
    let differs = || Err("the answer has other steps than the request".into());
    let asked = steps(asked)?;
    let answered = answer.filter(|answer| **answer != Value::Nil).map(steps).transpose()?;
    if answered.is_some_and(|answered| answered.len() != asked.len()) {
        return differs();
    }
    for (at, form) in asked.iter().enumerate() {
        let (kind, key, mut value) = step(form)?;
        // In a request, nil stands for the value that is not known yet.
        value = value.filter(|value| kind != StepKind::Read || **value != Value::Nil);
        if let Some(answered) = answered {
            let answer = step(&answered[at])?;
            if (answer.0, answer.1) != (kind, key) || value.is_some_and(|_| value != answer.2) {
                return differs();
            }
            value = answer.2;
        }
        match (kind, value) {
            (StepKind::Read, _) | (_, None) => builder.read(key, value),
            (_, Some(value)) => builder.write(key, value, kind == StepKind::Append),
        }
    }
    Ok(())
}

fn steps(value: &Value) -> Result<&[Value], String> {
    match value.as_list() {
        // One step alone may stand without a list around it.
        Some([first, ..]) if first.as_name().is_some() => Ok(std::slice::from_ref(value)),
        Some(steps) => Ok(steps),
        None => Err(format!("a transaction is a list of steps, as [[:r 1 nil]], not {value}")),
    }
}

fn step(form: &Value) -> Result<(StepKind, &Value, Option<&Value>), String> {
    if let Some([name, key, rest @ ..]) = form.as_list() {
        match (name.as_name(), rest) {
            (Some("r" | "read" | "get"), [] | [_]) => {
                return Ok((StepKind::Read, key, rest.first()));
            }
            (Some("w" | "write" | "put"), [value]) => {
                return Ok((StepKind::Write, key, Some(value)));
            }
            (Some("append" | "a"), [value]) => return Ok((StepKind::Append, key, Some(value))),
            _ => {}
        }
    }
    Err(format!("a step is [:r key nil], [:w key value] or [:append key value], not {form}"))
}
