//! The register of Attiya, Bar-Noy and Dolev, for many writers, as a problem of one's own.

use quorate::kernel::Renamed;
use quorate::prelude::*;

#[derive(Clone, Copy, Data)]
pub(crate) enum Op {
    Write(Value),
    Read,
}
/// `TIMES`: the ledger orders operations by the time that it is handed; otherwise by its own count.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Register<const TIMES: bool>;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Call {
    op: Op,
    began: u64,
    ended: Option<(Value, u64)>,
    after: Vec<(Process, usize)>,
}
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct History(Vec<Vec<Call>>);
impl Renamed for History {}

impl<const TIMES: bool> Ledger<Register<TIMES>> for History {
    fn open(group: Group) -> Self {
        Self(vec![Vec::new(); group.size()])
    }
    fn observe(&mut self, who: Process, at: u64, seen: Seen<'_, Register<TIMES>>) {
        match seen {
            Seen::Input(_) => {}
            Seen::Output(Note::Began(op)) => {
                let done = |(p, calls): (usize, &Vec<Call>)| {
                    (Process(p as u16), calls.iter().filter(|c| c.ended.is_some()).count())
                };
                let after =
                    if TIMES { vec![] } else { self.0.iter().enumerate().map(done).collect() };
                self.0[who.index()].push(Call { op: *op, began: at, ended: None, after });
            }
            Seen::Output(Note::Ended(value)) => {
                if let Some(last) = self.0[who.index()].last_mut() {
                    last.ended = Some((*value, at));
                }
            }
        }
    }
    fn decision(&self, _: Process) -> Option<(Note, u64)> {
        None
    }
}

#[derive(Clone, Copy, Data)]
pub(crate) enum Note {
    Began(Op),
    Ended(Value),
}
fn linearizable<const TIMES: bool>(history: &History, _: &End) -> Result<(), Breach> {
    fn go(h: &[Vec<Call>], next: &mut Vec<usize>, now: Value, times: bool) -> bool {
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
                (Op::Write(value), _) => value,
                (Op::Read, Some((value, _))) if value == now => now,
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
        false => Err(Breach { witnesses: vec![], text: "no order explains the answers".into() }),
    }
}

impl<const TIMES: bool> Problem for Register<TIMES> {
    const NAME: &'static str = "register";
    type Input = Op;
    type Output = Note;
    type Ledger = History;
    fn requirements() -> &'static [Requirement<Self>] {
        const {
            &[Requirement {
                name: "atomic",
                aliases: &[],
                text: "the history is linearizable",
                source: "",
                class: Class::Safety,
                judge: Judge::Plain(linearizable::<TIMES>),
            }]
        }
    }
    fn show(output: &Note, _: &dyn Fn(Value) -> String) -> String {
        format!("{output:?}")
    }
}

rules! { ASK = "1": "ask a majority"; STORE = "2": "store at a majority"; }
mutants! {
    NO_WRITE_BACK = "no-write-back" breaks STORE: "a read answers at once", "";
    STALE = "stale-answers" breaks ASK: "answers to an earlier operation count", "";
    NO_TIE = "no-tie-break" breaks STORE: "tags lack the writer", "";
}

type Tagged = ((u16, Process), Value);
#[derive(Clone, Data)]
pub(crate) enum Word {
    Ask(u16),
    Tell(u16, Tagged),
    Put(u16, Tagged),
    Done(u16),
}
#[derive(Clone, Data)]
pub(crate) struct State {
    held: Tagged,
    queue: Vec<Op>,
    number: u16,
    best: Tagged,
    heard: ProcessSet,
    storing: bool,
}
const BLANK: Tagged = ((0, Process(0)), Value::BOTTOM);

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
                cx.output(Note::Began(*op));
                self.s.number += 1;
                cx.broadcast(Word::Ask(self.s.number));
            }
            fn end(&mut self, cx: &mut Context<'_, Self>) {
                cx.output(Note::Ended(self.s.best.1));
                self.s.queue.remove(0);
                (self.s.best, self.s.heard, self.s.storing) = (BLANK, ProcessSet::new(), false);
                self.begin(cx);
            }
        }
        impl Protocol for $name {
            type Problem = Register<$times>;
            type Config = Domain;
            type Message = Word;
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
            fn on_input(&mut self, op: Op, cx: &mut Context<'_, Self>) {
                self.s.queue.push(op);
                if self.s.queue.len() == 1 {
                    self.begin(cx);
                }
            }
            fn on_message(&mut self, from: Process, word: Word, cx: &mut Context<'_, Self>) {
                let (s, half) = (&mut self.s, cx.group.size() / 2);
                let busy = !s.queue.is_empty();
                match word {
                    Word::Ask(n) => cx.send(from, Word::Tell(n, s.held)),
                    Word::Put(n, new) => {
                        if new.0 > s.held.0 {
                            s.held = new;
                        }
                        cx.send(from, Word::Done(n));
                    }
                    Word::Tell(n, told)
                        if busy && !s.storing && (n == s.number || cx.is_flawed(STALE)) =>
                    {
                        if told.0 > s.best.0 {
                            s.best = told;
                        }
                        s.heard.insert(from);
                        if s.heard.len() <= half {
                            return;
                        }
                        match s.queue[0] {
                            Op::Write(value) => {
                                s.best = (
                                    (
                                        s.best.0.0 + 1,
                                        if cx.is_flawed(NO_TIE) { Process(0) } else { cx.me },
                                    ),
                                    value,
                                )
                            }
                            Op::Read if cx.is_flawed(NO_WRITE_BACK) => return self.end(cx),
                            Op::Read => {}
                        }
                        cx.cite(STORE);
                        (s.heard, s.storing) = (ProcessSet::new(), true);
                        cx.broadcast(Word::Put(s.number, s.best));
                    }
                    Word::Done(n) if s.storing && n == s.number => {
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
                setup.only_or(&[], &["work", "at"]).map(|()| setup.domain)
            }

            /// `--set work=w,r,r` says what each process does.
            /// `--set at=1` asks all one tick after the start.
            fn requests(setup: &Setup, _: &Domain, _: &[Option<Value>]) -> Vec<Request<Op>> {
                let mut all = Vec::new();
                for (p, work) in
                    setup.group.processes().zip(setup.text("work").unwrap_or("w,r,r").split(','))
                {
                    for letter in work.chars().filter(|c| *c != '-') {
                        let input =
                            if letter == 'w' { Op::Write(Value(p.0 % 2)) } else { Op::Read };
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
abd!(AbdTimes, "abd-times", true);
