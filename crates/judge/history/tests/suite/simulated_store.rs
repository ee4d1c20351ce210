//! Generates histories whose verdict is known without a checker, in the formats of Jepsen's log and
//! of Porcupine's key-value tests.

use fastrand::Rng;

/// An operation of a client. Values are kept as they are printed.
#[derive(Clone, Default)]
struct Operation {
    process: usize,
    f: &'static str,
    key: usize,
    /// The value that a compare-and-set expects.
    expected: Option<String>,
    /// The value that an update writes or appends. A read has none.
    written: Option<String>,
    read: String,
    /// The `:type` of the completion, which is empty until the store has handled the operation.
    outcome: &'static str,
    invoked: usize,
    completed: usize,
}

/// The operations of a history, in the order of their invocations.
pub(crate) struct Operations(Vec<Operation>);

/// The one value of the register whose writes never time out, so that it can become stale.
const PROMPT_VALUE: &str = "4";

impl Operations {
    /// Lets five clients read, write and compare-and-set a register with five values. One operation
    /// in five times out, and half of those take effect.
    pub(crate) fn of_register(seed: u64) -> Self {
        Self::simulate(seed, (5, 90), "nil", |random, _| {
            let [old, new] = [(); 2].map(|()| Some(random.u8(..5).to_string()));
            let (f, expected, written) = match random.u8(..3) {
                0 => ("read", None, None),
                1 => ("write", None, new),
                _ => ("cas", old, new),
            };
            let times_out = written.as_deref() != Some(PROMPT_VALUE) && random.u8(..5) == 0;
            (Operation { f, expected, written, ..Operation::default() }, times_out)
        })
    }

    /// Lets clients get, put and append to ten keys. No two updates have the same value.
    pub(crate) fn of_key_value_store(seed: u64, clients: usize) -> Self {
        Self::simulate(seed, (clients, 400), "", |random, number| {
            let f = ["put", "append", "append", "append", "get", "get", "get"][random.usize(..7)];
            let written = (f != "get").then(|| format!("x {number} y"));
            (Operation { f, key: random.usize(..10), written, ..Operation::default() }, false)
        })
    }

    /// Runs a store that handles each operation at one instant between its invocation and its
    /// completion, so that the history is linearizable. `draw` returns the operation with a given
    /// number, and whether it times out.
    fn simulate(
        seed: u64,
        (clients, count): (usize, usize),
        initial: &str,
        draw: impl Fn(&mut Rng, usize) -> (Operation, bool),
    ) -> Self {
        let (mut random, mut held) = (Rng::with_seed(seed), vec![initial.to_owned(); 10]);
        let (mut processes, mut running) = (Vec::from_iter(0..clients), vec![None; clients]);
        let (mut all, mut now) = (Vec::<Operation>::new(), 0);
        while all.len() < count || running.iter().any(Option::is_some) {
            now += 1;
            let client = random.usize(..clients);
            let Some((number, times_out)) = running[client] else {
                if all.len() < count {
                    let (operation, times_out) = draw(&mut random, all.len());
                    running[client] = Some((all.len(), times_out));
                    all.push(Operation { process: processes[client], invoked: now, ..operation });
                }
                continue;
            };
            let operation = &mut all[number];
            if operation.outcome.is_empty() {
                let value = &mut held[operation.key];
                let fits = operation.expected.as_ref().is_none_or(|expected| expected == value);
                operation.read.clone_from(value);
                match operation.written.as_ref().filter(|_| fits && (!times_out || random.bool())) {
                    Some(more) if operation.f == "append" => value.push_str(more),
                    Some(new) => value.clone_from(new),
                    None => {}
                }
                operation.outcome = match (times_out, &operation.written) {
                    (true, Some(_)) => "info",
                    (false, _) if fits => "ok",
                    _ => "fail",
                };
            } else {
                (operation.completed, running[client]) = (now, None);
                // Jepsen replaces a process whose operation may still take effect.
                processes[client] += if operation.outcome == "info" { clients } else { 0 };
            }
        }
        Self(all)
    }

    /// Lets a read return what an earlier read returned, although an update came between them and
    /// nothing can have restored that value. Returns `None` if no read can be made stale so.
    pub(crate) fn with_stale_read(&self) -> Option<Self> {
        let done = |key: usize, is_update: bool| {
            let all = self.0.iter().rev().filter(move |one| one.outcome == "ok" && one.key == key);
            all.filter(move |one| one.written.is_some() == is_update)
        };
        let stale_value = |read: &Operation| {
            let update = done(read.key, true).find(|update| update.completed < read.invoked)?;
            let may_restore = |other: &Operation, value: &String| {
                other.written.as_ref() == Some(value)
                    && other.outcome != "fail"
                    && other.invoked < read.completed
                    && (other.outcome == "info" || other.completed > update.invoked)
            };
            done(read.key, false)
                .filter(|earlier| earlier.completed < update.invoked)
                .map(|earlier| earlier.read.clone())
                .find(|value| !self.0.iter().any(|other| may_restore(other, value)))
        };
        let reads = self.0.iter().enumerate().rev();
        let (number, value) = reads
            .filter(|(_, read)| read.written.is_none() && read.outcome == "ok")
            .find_map(|(number, read)| Some((number, stale_value(read)?)))?;
        let mut all = self.0.clone();
        all[number].read = value;
        Some(Self(all))
    }

    /// Returns the invocations and completions in the order of time, each with its `:type`.
    fn events(&self) -> impl Iterator<Item = (&Operation, &str)> {
        let mut events = Vec::new();
        for one in &self.0 {
            events.extend([(one.invoked, one, "invoke"), (one.completed, one, one.outcome)]);
        }
        events.sort_by_key(|(time, ..)| *time);
        events.into_iter().map(|(_, operation, kind)| (operation, kind))
    }

    /// Prints the log of an early Jepsen, in which `:timed-out` replaces an operation's value.
    pub(crate) fn jepsen_log(&self, gap: &str) -> String {
        let line = |(one, kind): (&Operation, &str)| {
            let value = match (kind, &one.expected, &one.written) {
                ("info", ..) | ("fail", _, None) => ":timed-out".into(),
                (_, Some(old), Some(new)) => format!("[{old} {new}]"),
                (_, None, Some(new)) => new.clone(),
                ("invoke", ..) => "nil".into(),
                _ => one.read.clone(),
            };
            format!("INFO  jepsen.util - {}{gap}:{kind}{gap}:{}{gap}{value}\n", one.process, one.f)
        };
        self.events().map(line).collect()
    }

    /// Prints one EDN map for each event, with the key in a field of its own.
    pub(crate) fn edn(&self) -> String {
        let line = |(one, kind): (&Operation, &str)| {
            let Operation { process, f, key, written, read, .. } = one;
            let value = written.as_ref().or((kind == "ok").then_some(read));
            let value = value.map_or("nil".into(), |value| format!("{value:?}"));
            format!(
                "{{:process {process}, :type :{kind}, :f :{f}, :key \"{key}\", :value {value}}}\n"
            )
        };
        self.events().map(line).collect()
    }
}
