//! Chain replication with apportioned queries (CRAQ): every process in the chain serves reads.
//!
//! Problem: a replicated log of writes to one object, and reads of it.
//! Source: Terrace, Freedman 2009, 2.3; repaired: Whittaker 2020.
//! Resilience: none here. In CRAQ, an external service repairs the chain after a crash.
//!
//! Writes travel down the chain from the head and are committed at the tail. So every process has
//! each version before it is committed, and a read needs only the number of the last committed
//! version. A process knows that number if it has no newer version, and otherwise asks the tail.
//!
//! What differs: a version may be garbage-collected between the query to the tail and its reply. In
//! the paper, the process then cannot answer. Here it returns the oldest version that it still has,
//! which is also committed.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::convert::Infallible;

use quorate_kernel::{
    Bound, Context, Data, DefaultSearch, Description, Domain, Faults, Group, Process, Protocol,
    Request, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::{LogOutput, LogRequest, ReplicatedLog};

rules! {
    WRITE = "1": "The head gives each write the next number. Each process keeps the write as a \
        dirty version, and passes it on.";
    COMMIT = "2a": "If a version reaches the tail, then the tail commits it, and acknowledges it \
        up the chain.";
    CLEAN = "2b": "If a version is acknowledged, then it is clean, and all older versions are \
        dropped.";
    READ = "3a": "If a read finds that the newest version is clean, then answer with that version.";
    QUERY_TAIL = "3b": "If a read finds that the newest version is dirty, then ask the tail for \
        the number of the last committed version.";
    ANSWER = "3c": "If the tail names a version, then answer with it. If that version was dropped, \
        then answer with the oldest version that is kept.";
}

mutants! {
    NAMED_VERSION_ONLY = "named-version-only" breaks ANSWER: "answers with the version that the \
        tail named, and not at all if it was dropped",
        "Terrace, Freedman 2009; found by Whittaker 2020";
    READS_DIRTY = "reads-dirty" breaks READ: "answers with the newest version, committed or not",
        "";
    READS_LAST_CLEAN = "reads-last-clean" breaks QUERY_TAIL: "answers with its last clean version, \
        and does not ask the tail", "";
}

/// The immutable configuration of CRAQ (chain replication with apportioned queries).
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be written.
    pub domain: Domain,
}

/// A version of the object: the writing client, its sequence number for the write, and the value.
#[derive(Clone, Data)]
pub struct ObjectVersion {
    client: Process,
    number: u32,
    value: Value,
}

/// A CRAQ message. Versions are numbered from 1.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// A client's write request, sent to the head of the chain.
    Request(ObjectVersion),
    /// A write with its version number, propagated down the chain towards the tail.
    Write(u64, ObjectVersion),
    /// Acknowledges towards the head that all versions up to this one are committed.
    Ack(u64),
    /// Asks the tail for the last committed version. Carries the sequence number of the read.
    VersionQuery(u32),
    /// The tail's reply: the sequence number of the read, and the last committed version.
    Committed(u32, u64),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Request(version) => format!("write {}", name(version.value)),
            Self::Write(slot, version) => format!("#{slot} = {}", name(version.value)),
            Self::Ack(slot) => format!("ack #{slot}"),
            Self::VersionQuery(_) => "version query".into(),
            Self::Committed(_, slot) => format!("committed #{slot}"),
        }
    }
}

/// The state of one process of CRAQ (chain replication with apportioned queries).
#[derive(Clone, Default, Data)]
pub struct Craq {
    /// The number of writes that this process has issued. `reads` counts its reads.
    writes: u32,
    reads: u32,
    /// The last version that is known to be committed; 0 before the first.
    clean: u64,
    /// The clean version and all newer (dirty) versions received, by number.
    versions: BTreeMap<u64, ObjectVersion>,
}

type Cx<'a> = Context<'a, Craq>;

const HEAD: Process = Process(0);

fn tail(group: Group) -> Process {
    Process(group.n.saturating_sub(1))
}

impl Craq {
    fn newest(&self) -> u64 {
        self.versions.last_key_value().map_or(0, |(slot, _)| *slot)
    }

    /// Stores a dirty version and forwards it down the chain. The tail commits it instead.
    fn write(&mut self, slot: u64, version: ObjectVersion, cx: &mut Cx<'_>) {
        cx.cite(WRITE);
        self.versions.insert(slot, version.clone());
        if cx.me != tail(cx.group) {
            return cx.send(Process(cx.me.0 + 1), Message::Write(slot, version));
        }
        // Links may reorder writes, so commit only up to the first gap.
        let mut through = self.clean;
        while self.versions.contains_key(&(through + 1)) {
            through += 1;
        }
        if through > self.clean {
            cx.cite(COMMIT);
            self.commit(through, cx);
        }
    }

    /// Marks all versions up to `through` as committed, outputs them, drops older versions, and
    /// acknowledges up the chain.
    fn commit(&mut self, through: u64, cx: &mut Cx<'_>) {
        if through <= self.clean {
            return;
        }
        cx.cite(CLEAN);
        for (slot, version) in self.versions.range(self.clean + 1..=through) {
            let ObjectVersion { client, number, value } = version.clone();
            cx.output(LogOutput::Command {
                slot: *slot,
                client,
                number: number.into(),
                payload: value,
            });
        }
        self.clean = through;
        self.versions = self.versions.split_off(&through);
        if cx.me != HEAD {
            cx.send(Process(cx.me.0 - 1), Message::Ack(through));
        }
    }

    fn read(&mut self, cx: &mut Cx<'_>) {
        self.reads = self.reads.saturating_add(1);
        let newest = self.newest();
        if newest <= self.clean || cx.has_mutation(READS_DIRTY) {
            cx.cite(READ);
            self.answer(self.reads, newest, cx);
        } else if cx.has_mutation(READS_LAST_CLEAN) {
            self.answer(self.reads, self.clean, cx);
        } else {
            cx.cite(QUERY_TAIL);
            cx.send(tail(cx.group), Message::VersionQuery(self.reads));
        }
    }

    fn answer(&self, number: u32, slot: u64, cx: &mut Cx<'_>) {
        let value = self.versions.get(&slot).map(|version| version.value);
        cx.output(LogOutput::Answer { number: number.into(), slot, value });
    }
}

impl Protocol for Craq {
    type Problem = ReplicatedLog;
    type Config = Config;
    type Message = Message;
    type Timer = Infallible;
    type Stable = ();

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(_: &mut Cx<'_>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, call: LogRequest, cx: &mut Cx<'_>) {
        match call {
            LogRequest::Write(value) => {
                self.writes = self.writes.saturating_add(1);
                let version = ObjectVersion { client: cx.me, number: self.writes, value };
                match cx.me == HEAD {
                    true => self.write(self.newest() + 1, version, cx),
                    false => cx.send(HEAD, Message::Request(version)),
                }
            }
            LogRequest::Read => self.read(cx),
            _ => {}
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Request(version) => self.write(self.newest() + 1, version, cx),
            Message::Write(slot, version) => self.write(slot, version, cx),
            Message::Ack(slot) => self.commit(slot, cx),
            Message::VersionQuery(read) => cx.send(from, Message::Committed(read, self.clean)),
            Message::Committed(read, slot) => {
                if slot < self.clean && cx.has_mutation(NAMED_VERSION_ONLY) {
                    return;
                }
                cx.cite(ANSWER);
                self.commit(slot, cx);
                self.answer(read, self.clean, cx);
            }
        }
    }

    fn on_timer(&mut self, never: Infallible, _: &mut Cx<'_>) {
        match never {}
    }

    fn describe() -> Description {
        Description {
            aliases: &["chain-replication"],
            title: "writes go down a chain, and every process answers reads",
            source: "Terrace, Freedman 2009; repaired: Whittaker 2020",
            notes: "A process with an input writes it, and every other process reads once. The \
                chain consists of all processes, and stops if one crashes. Repairing it needs \
                agreement on the new chain, which is the task of another protocol.",
            timing: Timing::Asynchronous,
            faults: Faults::None,
            default_search: Some(DefaultSearch { inputs: "-,1", ..DefaultSearch::WHOLE }),
            bound: Bound::NO_FAULT,
            rounds: "a read 0 or 2 delays, a write 2(n-1) and 1 to the head",
            messages: "2(n-1) a write, 2 a read at most",
            promises: &[
                "log-agreement",
                "exactly-once",
                "in-order",
                "durability",
                "linearizability",
                "integrity",
                "termination",
                "answers",
            ],
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            ..Description::new("craq")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known(&[])?;
        Ok(Config { domain: setup.domain })
    }

    /// Schedules the writes at time 0 and the reads one and a half delays later, while the writes
    /// are in progress.
    fn requests(setup: &Setup, _: &Config, inputs: &[Option<Value>]) -> Vec<Request<LogRequest>> {
        let calls = (0..).map(Process).zip(inputs).map(|(process, input)| match input {
            Some(value) => Request { at_ticks: 0, process, input: LogRequest::Write(*value) },
            None => {
                Request { at_ticks: 3 * setup.delay_ticks / 2, process, input: LogRequest::Read }
            }
        });
        let mut calls: Vec<Request<LogRequest>> = calls.collect();
        calls.sort_by_key(|call| call.at_ticks);
        calls
    }

    fn recovery_ticks(group: Group, _: &Config) -> u64 {
        Setup::DELAY_TICKS.saturating_mul(2 * u64::from(group.n) + 6)
    }
}
