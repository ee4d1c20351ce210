//! The problem that a library solves: its nodes agree on facts, their reads are fresh, and the
//! group recovers from faults.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use quorate_kernel::any::is_no_panic;
use quorate_kernel::{
    Data, Group, Observation, Observations, Problem, Process, Requirement, RequirementClass,
    RunEnd, Value, Violation,
};

use crate::text::Text;

/// The least id of a *probe*: a call that is made once all faults have ended.
pub(crate) const FIRST_PROBE: u32 = 10_001;

/// Which requirements are judged besides those of safety.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash, Debug)]
pub struct Judged {
    /// Whether a new command must be applied after the faults.
    pub progress: bool,
    /// Whether the facts that may change must come to agree after the faults.
    pub converges: bool,
    /// Whether a panic of the library is one of the handler. Otherwise it only stops its node.
    pub panics: bool,
}

impl Judged {
    /// Returns those that are among these requirements.
    pub fn among(names: impl IntoIterator<Item: AsRef<str>>) -> Self {
        let names = Vec::from_iter(names);
        let has = |is_one: fn(&str) -> bool| names.iter().any(|name| is_one(name.as_ref()));
        Self {
            progress: has(|name| name == Facts::PROGRESS),
            converges: has(|name| name == Facts::CONVERGES),
            panics: has(is_no_panic),
        }
    }

    /// Returns the requirements that are judged, except for the absence of panics.
    pub(crate) fn requirements(self) -> impl Iterator<Item = &'static Requirement<Facts>> {
        Facts::requirements().iter().filter(move |requirement| match requirement.name {
            Facts::PROGRESS => self.progress,
            Facts::CONVERGES => self.converges,
            _ => true,
        })
    }

    /// Returns true if some liveness is judged.
    pub fn has_liveness(self) -> bool {
        self.progress || self.converges
    }
}

/// A set of members: bit k stands for process k.
#[derive(Clone, Copy, Default, Data)]
pub struct Members(u16);

impl Members {
    pub(crate) fn contains(self, who: Process) -> bool {
        self.0 >> who.0 & 1 == 1
    }

    pub(crate) fn with(self, who: Process) -> Self {
        Self(self.0 | 1 << who.0)
    }

    fn iter(self) -> impl Iterator<Item = Process> {
        (0..u16::BITS as u16).map(Process).filter(move |who| self.contains(*who))
    }
}

impl fmt::Display for Members {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&Vec::from_iter(self.iter().map(|who| who.to_string())).join(" "))
    }
}

/// A client's request, with its id. The node draws which of its calls that is.
#[derive(Clone, Data)]
pub struct Call(pub(crate) u32);

/// What a node states. The facts of one step count in this order, which demands the least.
#[derive(Clone, Data)]
pub enum Fact {
    /// It boots with this one of so many disks that its crash may have left. The first has only
    /// what was synced.
    Boot(u32, u32),
    /// It gets the call with this name, member and id.
    Call(Text, Option<Process>, u32),
    /// The call with this id comes again after a crash, and is dropped.
    Retry(u32),
    /// The read with this id begins.
    Begin(u32),
    /// That read ends, and sees the log up to this index.
    End(u32, u64),
    /// It has applied the log up to this index.
    Reach(u64),
    /// The key has this value, for ever and at every node.
    Agree(Text, Text),
    /// It has applied the command of the call with this id.
    Done(u32),
    /// It needs a majority of each of these sets from now on.
    Members(Vec<Members>),
    /// The key has this value at this node, until it states another.
    Now(Text, Text),
    /// It stops, since the library has panicked.
    Panic,
    /// It stops, since it would go beyond the last round.
    Stop,
    /// The adapter has failed. That ends any engine as a violation does, and no verdict is made.
    Failure,
}

impl Fact {
    /// Orders facts as people would, with `log/9` before `log/10`.
    pub(crate) fn order(&self, other: &Self) -> Ordering {
        let by_key = match (self, other) {
            (Self::Agree(one, _), Self::Agree(other, _)) => {
                (one.text.len(), &one.text).cmp(&(other.text.len(), &other.text))
            }
            _ => Ordering::Equal,
        };
        by_key.then_with(|| self.cmp(other))
    }
}

/// The facts of a run so far, and the problem that they pose.
#[derive(Clone, Default, Data)]
pub struct Facts {
    /// The first value of each key, and who has stated it.
    values: BTreeMap<Text, (Text, Process)>,
    /// The highest index that is reached, and where.
    reached: (u64, Process),
    /// What that was when each read began.
    reads: BTreeMap<u32, (u64, Process)>,
    /// The reads that have ended. The guided searches take that for progress.
    ended: BTreeSet<u32>,
    /// The sets of members that each node has stated last, and all that any has stated.
    members: BTreeMap<Process, Vec<Members>>,
    all_members: BTreeSet<Members>,
    /// The present values of the facts that may change.
    now: BTreeMap<Text, BTreeMap<Process, Text>>,
    /// Whether a probe has been made, and whether the log has grown since.
    is_probed: bool,
    has_grown: bool,
    /// The nodes that have applied a probe.
    served: Members,
    /// The nodes that have stopped, and not restarted.
    stopped: BTreeSet<Process>,
    disagreement: Option<Witness>,
    stale_read: Option<Witness>,
}

#[derive(Clone, Default, Data)]
struct Witness {
    processes: Vec<Process>,
    text: String,
}

impl Facts {
    /// The name of the requirement on `agree`.
    pub const AGREEMENT: &str = "agreement";
    /// The name of the requirement on `reach`, `begin` and `end`.
    pub const FRESH_READS: &str = "fresh-reads";
    /// The name of the requirement on `done` and `members`.
    pub const PROGRESS: &str = "progress";
    /// The name of the requirement on `now`.
    pub const CONVERGES: &str = "converges";

    /// What progress presupposes. A run without it has tested no liveness.
    pub const PRECONDITION: Requirement<Self> = Requirement::new(
        "precondition",
        "no node has stopped, and a majority of every set of members is up",
        RequirementClass::Safety,
        |facts: &Self, end| match facts.can_progress(end) {
            true => Ok(()),
            false => Err(Violation { witnesses: Vec::new(), text: String::new() }),
        },
    );

    fn can_progress(&self, end: &RunEnd) -> bool {
        let up = |set: &Members| set.iter().filter(|who| end.correct(*who)).count();
        self.stopped.is_empty()
            && self.all_members.iter().all(|set| 2 * up(set) > set.iter().count())
    }

    /// An adapter that names no members is asked only for some new entry at some node.
    fn check_progress(&self, end: &RunEnd) -> Result<(), Violation> {
        let up = |set: Members| set.iter().filter(|who| end.correct(*who));
        if !(end.complete && self.is_probed && self.can_progress(end)) {
            return Ok(());
        }
        let waiting = |who: Process| {
            let members = self.members.get(&who).into_iter().flatten().flat_map(|set| up(*set));
            (who, BTreeSet::from_iter(members.filter(|other| !self.served.contains(*other))))
        };
        let (witnesses, text) = match up(self.served).map(waiting).min_by_key(|it| it.1.len()) {
            Some((_, waiting)) if waiting.is_empty() => return Ok(()),
            None if self.all_members.is_empty() && self.has_grown => return Ok(()),
            Some((who, waiting)) => {
                let names = Vec::from_iter(waiting.iter().map(Process::to_string)).join(" or ");
                (waiting, format!("new commands are applied at {who}, but never at {names}"))
            }
            None => (BTreeSet::new(), "no node applies a new command".into()),
        };
        Err(Violation { witnesses: witnesses.into_iter().collect(), text })
    }

    /// A node that has not joined, or that another takes for removed, need not agree.
    fn check_convergence(&self, end: &RunEnd) -> Result<(), Violation> {
        let views =
            self.members.iter().filter(|(who, sets)| end.correct(**who) && !sets.is_empty());
        let is_member =
            |who: Process| views.clone().all(|(_, sets)| sets.iter().any(|set| set.contains(who)));
        let mut up = end.group.processes().filter(|who| end.correct(*who) && is_member(*who));
        // A run in which the faults never end has no GST.
        let is_due = end.complete && end.gst > 0 && self.stopped.is_empty();
        let Some(first) = up.next().filter(|_| is_due) else { return Ok(()) };
        for (other, (key, values)) in up.flat_map(|who| self.now.iter().map(move |it| (who, it))) {
            let says = |who: Process| match values.get(&who) {
                Some(value) => format!("{who} says {key} = {value}"),
                None => format!("{who} says nothing of {key}"),
            };
            if values.get(&first) != values.get(&other) {
                let text = format!("{}, and {}", says(first), says(other));
                return Err(Violation { witnesses: Vec::new(), text });
            }
        }
        Ok(())
    }
}

fn verdict(witness: Option<&Witness>) -> Result<(), Violation> {
    let Some(Witness { mut processes, text }) = witness.cloned() else { return Ok(()) };
    processes.dedup();
    Err(Violation { witnesses: processes, text })
}

impl Problem for Facts {
    const NAME: &'static str = "facts";
    // An adapter lists the effects of a step in no particular order.
    const ORDERS_OUTPUTS: bool = false;
    const WATCHES_CRASHES: bool = false;
    type Input = Call;
    type Output = Fact;
    type Observations = Self;

    fn requirements() -> &'static [Requirement<Self>] {
        const {
            &[
                Requirement::new(
                    Self::AGREEMENT,
                    "a key has one value, at all nodes and at all times",
                    RequirementClass::Safety,
                    |facts: &Self, _| verdict(facts.disagreement.as_ref()),
                ),
                Requirement::new(
                    Self::FRESH_READS,
                    "a read sees all that any node had reached before it began",
                    RequirementClass::Safety,
                    |facts: &Self, _| verdict(facts.stale_read.as_ref()),
                ),
                Requirement::new(
                    Self::PROGRESS,
                    "once faults end and a majority is up, a new command is applied",
                    RequirementClass::Liveness,
                    Self::check_progress,
                ),
                Requirement::new(
                    Self::CONVERGES,
                    "once faults end, the nodes that are up come to say the same with `now`",
                    RequirementClass::Persistence,
                    Self::check_convergence,
                ),
            ]
        }
    }

    fn show(fact: &Fact, _: &dyn Fn(Value) -> String) -> String {
        match fact {
            Fact::Boot(0, _) => "loses what it has not synced".into(),
            Fact::Boot(_, 2) => "keeps what it has not synced".into(),
            Fact::Boot(index, _) => format!("keeps line {index} of `unsynced`"),
            Fact::Call(name, None, id) => format!("{name} {id}"),
            Fact::Call(name, Some(member), id) => format!("{name}:{member} {id}"),
            Fact::Done(id) => format!("applied call {id}"),
            Fact::Members(sets) if sets.is_empty() => "knows no members".into(),
            Fact::Members(sets) => {
                format!(
                    "members {}",
                    Vec::from_iter(sets.iter().map(Members::to_string)).join(" and ")
                )
            }
            Fact::Retry(id) => format!("{id} again, which is dropped"),
            Fact::Begin(id) => format!("read {id} begins"),
            Fact::End(id, index) => format!("read {id} ends at {index}"),
            Fact::Reach(index) => format!("reached {index}"),
            Fact::Agree(key, value) | Fact::Now(key, value) => format!("{key} = {value}"),
            Fact::Panic => "panics, and stops".into(),
            Fact::Stop => "stops after the last round".into(),
            Fact::Failure => "the adapter fails".into(),
        }
    }

    fn precedes_messages(fact: &Fact) -> bool {
        matches!(fact, Fact::Call(..) | Fact::Begin(_))
    }
}

impl Observations<Self> for Facts {
    fn open(_: Group) -> Self {
        Self::default()
    }

    fn observe(&mut self, who: Process, _: u64, observation: Observation<'_, Self>) {
        let Observation::Output(fact) = observation else { return };
        match fact {
            Fact::Agree(key, value) => {
                self.has_grown |= self.is_probed
                    && key.text.starts_with("log/")
                    && !self.values.contains_key(key);
                let (first, by) = self.values.entry(key.clone()).or_insert((value.clone(), who));
                if first != value {
                    let text = format!("{by} says {key} = {first}, and {who} says {key} = {value}");
                    self.disagreement.get_or_insert(Witness { processes: vec![*by, who], text });
                }
            }
            Fact::Reach(index) if *index > self.reached.0 => {
                self.reached = (*index, who);
                self.has_grown |= self.is_probed;
            }
            Fact::Call(.., FIRST_PROBE..) => self.is_probed = true,
            Fact::Done(FIRST_PROBE..) => self.served = self.served.with(who),
            Fact::Members(sets) => {
                self.all_members.extend(sets);
                self.members.insert(who, sets.clone());
            }
            Fact::Now(key, value) => {
                self.now.entry(key.clone()).or_default().insert(who, value.clone());
            }
            Fact::Panic | Fact::Stop => _ = self.stopped.insert(who),
            Fact::Begin(id) => _ = self.reads.insert(*id, self.reached),
            Fact::End(id, index) => {
                self.ended.insert(*id);
                if let Some((due, by)) = self.reads.get(id).filter(|(due, _)| index < due) {
                    let text = format!(
                        "read {id} ends at {index} on {who}, but {by} had reached {due} before it \
                         began"
                    );
                    self.stale_read.get_or_insert(Witness { processes: vec![*by, who], text });
                }
            }
            Fact::Failure => {
                self.disagreement.get_or_insert_default();
                self.stale_read.get_or_insert_default();
            }
            Fact::Boot(..) | Fact::Call(..) | Fact::Done(_) | Fact::Reach(_) | Fact::Retry(_) => {}
        }
    }

    fn restarted(&mut self, who: Process, _: u64) {
        self.stopped.remove(&who);
        self.now.values_mut().for_each(|values| _ = values.remove(&who));
    }
}
