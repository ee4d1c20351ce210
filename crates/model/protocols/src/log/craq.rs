//! Chain replication in which every process answers reads (CRAQ).
//!
//! Problem: a replicated log of writes to one object, and reads of it.
//! Source: Terrace, Freedman 2009, 2.3; repaired: Whittaker 2020.
//! Resilience: none here. A service that is not part of it mends the chain when a process crashes.
//!
//! Writes go down the chain from the head to the tail, and are committed there. So every process
//! has each version before it is committed, and a read needs only the number of the last committed
//! one: the process knows it if it has nothing newer, and asks the tail otherwise.
//!
//! What differs: a version may be dropped between the question to the tail and its answer. As
//! published, the process then has nothing to answer with; here it takes the oldest version that it
//! keeps, which is committed too.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::convert::Infallible;

use quorate_kernel::{
    Bound, Context, Data, Description, Domain, Faults, Group, Process, Protocol, Request, Search,
    Setup, Timing, Value, mutants, rules,
};
use quorate_problems::{Applied, Call, ReplicatedLog};

rules! {
    WRITE = "1": "the head gives a write the next number, and each process keeps it as a dirty \
        version and passes it on";
    COMMIT = "2a": "the tail commits the version, and acknowledges it up the chain";
    CLEAN = "2b": "an acknowledged version is clean: drop all older ones";
    READ = "3a": "read where the newest version is clean: answer with it";
    ASK = "3b": "read where it is not: ask the tail for the number of the last committed version";
    ANSWER = "3c": "the tail has named a version: answer with it, or with the oldest one kept if \
        it was dropped";
}

mutants! {
    EXACT = "named-version-only" breaks ANSWER: "answers with the version that the tail named, and \
        not at all if it was dropped", "Terrace, Freedman 2009; found by Whittaker 2020";
    DIRTY = "reads-dirty" breaks READ: "answers with the newest version, committed or not", "";
    OLD = "reads-last-clean" breaks ASK: "answers with its last clean version, and does not ask \
        the tail", "";
}

/// The configuration; it never changes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be written.
    pub domain: Domain,
}

/// A version of the object: whose write it is, which of its writes, and what was written.
#[derive(Clone, Data)]
pub struct Version {
    client: Process,
    number: u32,
    value: Value,
}

/// What is sent; versions are counted from 1.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// To the head: write this.
    Request(Version),
    /// Down the chain.
    Write(u64, Version),
    /// Up the chain: everything through this version is committed.
    Ack(u64),
    /// To the tail: which version was committed last? The number is that of the read.
    Ask(u32),
    /// This one.
    Committed(u32, u64),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Request(version) => format!("write {}", name(version.value)),
            Self::Write(slot, version) => format!("#{slot} = {}", name(version.value)),
            Self::Ack(slot) => format!("ack #{slot}"),
            Self::Ask(_) => "last?".into(),
            Self::Committed(_, slot) => format!("last is #{slot}"),
        }
    }
}

/// One process of the chain.
#[derive(Clone, Default, Data)]
pub struct Craq {
    /// The number of own writes, and of own reads.
    writes: u32,
    reads: u32,
    /// The last version that is known to be committed; 0 before the first.
    clean: u64,
    /// That version, and all newer ones that came.
    versions: BTreeMap<u64, Version>,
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

    /// Takes a version, and passes it on.
    fn write(&mut self, slot: u64, version: Version, cx: &mut Cx<'_>) {
        cx.cite(WRITE);
        self.versions.insert(slot, version.clone());
        if cx.me != tail(cx.group) {
            return cx.send(Process(cx.me.0 + 1), Message::Write(slot, version));
        }
        // Links may change the order in which writes come.
        let mut through = self.clean;
        while self.versions.contains_key(&(through + 1)) {
            through += 1;
        }
        if through > self.clean {
            cx.cite(COMMIT);
            self.commit(through, cx);
        }
    }

    /// Everything through a version is committed: takes it as written, and drops what is older.
    fn commit(&mut self, through: u64, cx: &mut Cx<'_>) {
        if through <= self.clean {
            return;
        }
        cx.cite(CLEAN);
        for (slot, version) in self.versions.range(self.clean + 1..=through) {
            let Version { client, number, value } = version.clone();
            cx.output(Applied::Command { slot: *slot, client, number, payload: value });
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
        if newest <= self.clean || cx.is_flawed(DIRTY) {
            cx.cite(READ);
            self.answer(self.reads, newest, cx);
        } else if cx.is_flawed(OLD) {
            self.answer(self.reads, self.clean, cx);
        } else {
            cx.cite(ASK);
            cx.send(tail(cx.group), Message::Ask(self.reads));
        }
    }

    fn answer(&self, number: u32, slot: u64, cx: &mut Cx<'_>) {
        let value = self.versions.get(&slot).map(|version| version.value);
        cx.output(Applied::Answer { number, slot, value });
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

    fn on_input(&mut self, call: Call, cx: &mut Cx<'_>) {
        match call {
            Call::Write(value) => {
                self.writes = self.writes.saturating_add(1);
                let version = Version { client: cx.me, number: self.writes, value };
                match cx.me == HEAD {
                    true => self.write(self.newest() + 1, version, cx),
                    false => cx.send(HEAD, Message::Request(version)),
                }
            }
            Call::Read => self.read(cx),
            Call::Lead | Call::Change(_) | Call::Vary => {}
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Request(version) => self.write(self.newest() + 1, version, cx),
            Message::Write(slot, version) => self.write(slot, version, cx),
            Message::Ack(slot) => self.commit(slot, cx),
            Message::Ask(read) => cx.send(from, Message::Committed(read, self.clean)),
            Message::Committed(read, slot) => {
                if slot < self.clean && cx.is_flawed(EXACT) {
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
            notes: "A process with an input writes it, and all others read once. The chain is as \
                long as the group, and stops if one crashes: who mends it has to agree on that, \
                which is another protocol.",
            timing: Timing::Asynchronous,
            faults: Faults::None,
            default_search: Some(Search { inputs: "-,1", ..Search::WHOLE }),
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
        setup.only(&[])?;
        Ok(Config { domain: setup.domain })
    }

    /// Reads come half a delay later, while writes are under way.
    fn requests(setup: &Setup, _: &Config, inputs: &[Option<Value>]) -> Vec<Request<Call>> {
        let calls = (0..).map(Process).zip(inputs).map(|(process, input)| match input {
            Some(value) => Request { at_ticks: 0, process, input: Call::Write(*value) },
            None => Request { at_ticks: 3 * setup.delay_ticks / 2, process, input: Call::Read },
        });
        let mut calls: Vec<Request<Call>> = calls.collect();
        calls.sort_by_key(|call| call.at_ticks);
        calls
    }

    fn calm_ticks(group: Group, _: &Config) -> u64 {
        Setup::DELAY_TICKS.saturating_mul(2 * u64::from(group.n) + 6)
    }
}
