//! The multi-writer register of Attiya, Bar-Noy and Dolev (ABD), with a user-defined problem.

use quorate::kernel::Renamed;
use quorate::prelude::*;

#[derive(Clone, Copy, Data)]
pub(crate) enum RegisterOperation {
    Write(Value),
    Read,
}
/// The atomic register problem. If `TIMES` is true, operations are ordered by their timestamps;
/// otherwise by counts of completed operations.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Register<const TIMES: bool>;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct RecordedRegisterCall {
    op: RegisterOperation,
    began: u64,
    ended: Option<(Value, u64)>,
    after: Vec<(Process, usize)>,
}
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct RegisterHistory(Vec<Vec<RecordedRegisterCall>>);
impl Renamed for RegisterHistory {}

impl<const TIMES: bool> Observations<Register<TIMES>> for RegisterHistory {
    fn open(group: Group) -> Self {
        Self(vec![Vec::new(); group.size()])
    }
    fn observe(&mut self, who: Process, at: u64, seen: Observation<'_, Register<TIMES>>) {
        match seen {
            Observation::Input(_) => {}
            Observation::Output(OperationEvent::Began(op)) => {
                let done = |(p, calls): (usize, &Vec<RecordedRegisterCall>)| {
                    (Process(p as u16), calls.iter().filter(|c| c.ended.is_some()).count())
                };
                let after =
                    if TIMES { vec![] } else { self.0.iter().enumerate().map(done).collect() };
                self.0[who.index()].push(RecordedRegisterCall {
                    op: *op,
                    began: at,
                    ended: None,
                    after,
                });
            }
            Observation::Output(OperationEvent::Ended(value)) => {
                if let Some(last) = self.0[who.index()].last_mut() {
                    last.ended = Some((*value, at));
                }
            }
        }
    }
    fn decision(&self, _: Process) -> Option<(OperationEvent, u64)> {
        None
    }
}

#[derive(Clone, Copy, Data)]
pub(crate) enum OperationEvent {
    Began(RegisterOperation),
    Ended(Value),
}
fn linearizable<const TIMES: bool>(history: &RegisterHistory, _: &RunEnd) -> Result<(), Violation> {
    fn go(h: &[Vec<RecordedRegisterCall>], next: &mut Vec<usize>, now: Value, times: bool) -> bool {
        if (0..h.len()).all(|p| h[p].get(next[p]).is_none_or(|c| c.ended.is_none())) {
            return true;
        }
        (0..h.len()).any(|p| {
            let Some(call) = h[p].get(next[p]) else { return false };
            let waits = match times {
                true => (0..h.len()).any(|q| {
                    h[q].get(next[q]).and_then(|c| c.ended).is_some_and(|(_, t)| t < call.began)
                }),
                false => call.after.iter().any(|(q, count)| next[q.index()] < *count),
            };
            let then = match (call.op, call.ended) {
                (RegisterOperation::Write(value), _) => value,
                (RegisterOperation::Read, Some((value, _))) if value == now => now,
                _ => return false,
            };
            if waits {
                return false;
            }
            next[p] += 1;
            let found = go(h, next, then, times);
            next[p] -= 1;
            found
        })
    }
    match go(&history.0, &mut vec![0; history.0.len()], Value::BOTTOM, TIMES) {
        true => Ok(()),
        false => Err(Violation { witnesses: vec![], text: "no order explains the answers".into() }),
    }
}

impl<const TIMES: bool> Problem for Register<TIMES> {
    const NAME: &'static str = "register";
    type Input = RegisterOperation;
    type Output = OperationEvent;
    type Observations = RegisterHistory;
    fn requirements() -> &'static [Requirement<Self>] {
        const {
            &[Requirement {
                name: "atomic",
                aliases: &[],
                text: "the history is linearizable",
                source: "",
                class: RequirementClass::Safety,
                monitor: Monitor::Plain(linearizable::<TIMES>),
            }]
        }
    }
    fn show(output: &OperationEvent, _: &dyn Fn(Value) -> String) -> String {
        format!("{output:?}")
    }
}

rules! { ASK = "1": "ask a majority"; STORE = "2": "store at a majority"; }
mutants! {
    NO_WRITE_BACK = "no-write-back" breaks STORE: "a read answers at once", "";
    STALE = "stale-answers" breaks ASK: "answers to an earlier operation count", "";
    NO_TIE = "no-tie-break" breaks STORE: "tags lack the writer", "";
}

type TimestampedValue = ((u16, Process), Value);
#[derive(Clone, Data)]
pub(crate) enum AbdMessage {
    Ask(u16),
    Tell(u16, TimestampedValue),
    Put(u16, TimestampedValue),
    Done(u16),
}
#[derive(Clone, Data)]
pub(crate) struct State {
    held: TimestampedValue,
    queue: Vec<RegisterOperation>,
    number: u16,
    best: TimestampedValue,
    heard: ProcessSet,
    storing: bool,
}
const BLANK: TimestampedValue = ((0, Process(0)), Value::BOTTOM);

macro_rules! abd {
    ($name:ident, $word:literal, $times:literal) => {
        #[derive(Clone, Data)]
        pub(crate) struct $name {
            s: State,
        }
        impl $name {
            fn begin(&mut self, cx: &mut Context<'_, Self>) {
                let Some(op) = self.s.queue.first() else { return };
                cx.cite(ASK);
                cx.output(OperationEvent::Began(*op));
                self.s.number += 1;
                cx.broadcast(AbdMessage::Ask(self.s.number));
            }
            fn end(&mut self, cx: &mut Context<'_, Self>) {
                cx.output(OperationEvent::Ended(self.s.best.1));
                self.s.queue.remove(0);
                (self.s.best, self.s.heard, self.s.storing) = (BLANK, ProcessSet::new(), false);
                self.begin(cx);
            }
        }
        impl Protocol for $name {
            type Problem = Register<$times>;
            type Config = Domain;
            type Message = AbdMessage;
            type Timer = ();
            type Stable = ();

            fn start(_: &mut Context<'_, Self>) -> Self {
                Self {
                    s: State {
                        held: BLANK,
                        queue: vec![],
                        number: 0,
                        best: BLANK,
                        heard: ProcessSet::new(),
                        storing: false,
                    },
                }
            }
            fn on_input(&mut self, op: RegisterOperation, cx: &mut Context<'_, Self>) {
                self.s.queue.push(op);
                if self.s.queue.len() == 1 {
                    self.begin(cx);
                }
            }
            fn on_message(&mut self, from: Process, word: AbdMessage, cx: &mut Context<'_, Self>) {
                let (s, half) = (&mut self.s, cx.group.size() / 2);
                let busy = !s.queue.is_empty();
                match word {
                    AbdMessage::Ask(n) => cx.send(from, AbdMessage::Tell(n, s.held)),
                    AbdMessage::Put(n, new) => {
                        if new.0 > s.held.0 {
                            s.held = new;
                        }
                        cx.send(from, AbdMessage::Done(n));
                    }
                    AbdMessage::Tell(n, reported)
                        if busy && !s.storing && (n == s.number || cx.has_mutation(STALE)) =>
                    {
                        if reported.0 > s.best.0 {
                            s.best = reported;
                        }
                        s.heard.insert(from);
                        if s.heard.len() <= half {
                            return;
                        }
                        match s.queue[0] {
                            RegisterOperation::Write(value) => {
                                s.best = (
                                    (
                                        s.best.0.0 + 1,
                                        if cx.has_mutation(NO_TIE) { Process(0) } else { cx.me },
                                    ),
                                    value,
                                )
                            }
                            RegisterOperation::Read if cx.has_mutation(NO_WRITE_BACK) => {
                                return self.end(cx);
                            }
                            RegisterOperation::Read => {}
                        }
                        cx.cite(STORE);
                        (s.heard, s.storing) = (ProcessSet::new(), true);
                        cx.broadcast(AbdMessage::Put(s.number, s.best));
                    }
                    AbdMessage::Done(n) if s.storing && n == s.number => {
                        s.heard.insert(from);
                        if s.heard.len() > half {
                            self.end(cx);
                        }
                    }
                    _ => {}
                }
            }

            fn describe() -> Description {
                Description {
                    title: "an atomic register by majorities",
                    timing: Timing::Asynchronous,
                    bound: Bound::HALF,
                    promises: &["atomic"],
                    rules: RULES.to_vec(),
                    mutants: MUTANTS.to_vec(),
                    ..Description::new($word)
                }
            }

            fn configure(setup: &Setup) -> Result<Domain, String> {
                setup.check_known_with(&[], &["work", "at"]).map(|()| setup.domain)
            }

            /// `--set work=w,r,r` gives the operations of each process. `--set at=1` issues all
            /// requests one tick after the start.
            fn requests(
                setup: &Setup,
                _: &Domain,
                _: &[Option<Value>],
            ) -> Vec<Request<RegisterOperation>> {
                let mut all = Vec::new();
                for (p, work) in
                    setup.group.processes().zip(setup.text("work").unwrap_or("w,r,r").split(','))
                {
                    for letter in work.chars().filter(|c| *c != '-') {
                        let input = if letter == 'w' {
                            RegisterOperation::Write(Value(p.0 % 2))
                        } else {
                            RegisterOperation::Read
                        };
                        all.push(Request {
                            at_ticks: setup.number("at", 0, 0, 9).unwrap_or(0),
                            process: p,
                            input,
                        });
                    }
                }
                all
            }
        }
    };
}
abd!(Abd, "abd", false);
abd!(AbdWithTimedHistory, "abd-times", true);
