//! The problem that a library solves: its nodes agree on facts, their reads are fresh, no two
//! hold one key, and the group recovers from faults.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use quorate_fuzzer::STEP_TICKS;
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{
    Data, Group, Observation, Observations, Problem, Process, Requirement, RequirementClass,
    RunEnd, Value, Violation,
};

use crate::holds::{Holds, Overlap, Tenure};
use crate::members::Members;
use crate::text::Text;
use crate::time::Time;
use crate::view::View;

/// The least id of a *probe*: a call that is made once all faults have ended.
pub(crate) const FIRST_PROBE: u32 = 10_001;

/// Which requirements are judged besides those of safety.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash, Debug)]
pub struct Judged {
    /// Whether commands must be applied, other calls must succeed, and a lock must be taken again
    /// after the faults.
    pub progress: bool,
    /// Whether the facts that may change must come to be equal and true after the faults.
    pub converges: bool,
    /// Whether a panic of the library violates `no-panic`, which ends the run. Otherwise it only
    /// stops its node.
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
    pub(crate) fn requirements(
        self,
        reads_clock: bool,
    ) -> impl Iterator<Item = &'static Requirement<Facts>> {
        Facts::requirements().iter().filter(move |requirement| match requirement.name {
            Facts::PROGRESS => self.progress,
            Facts::CONVERGES => self.converges,
            Facts::MUTUAL_EXCLUSION => reads_clock,
            _ => true,
        })
    }

    /// Returns true if some liveness is judged.
    pub fn has_liveness(self) -> bool {
        self.progress || self.converges
    }
}

/// A client's request, with its id. The node draws which of its calls that is.
#[derive(Clone, Data)]
pub struct Call(pub(crate) u32);

/// A kind of call, with the circumstances that may decide whether it can succeed.
#[derive(Clone, Data)]
pub(crate) struct Occasion {
    pub(crate) kind: Text,
    /// For a call about a member, the members that its node knows. `None` stands for any.
    pub(crate) members: Option<Vec<Members>>,
}

/// What a node states. The facts of one step count in this order, which demands the least.
#[derive(Clone, Data)]
pub enum Fact {
    /// It boots with this one of so many disks that its crash may have left. The first has only
    /// what was synced.
    Boot(u32, u32),
    /// It gets a *command*, which is the first kind of call, with this name, member and id.
    Command(Text, Option<Process>, u32),
    /// It gets a call of another kind.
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
    /// Its clock shows this time. Only a node that holds a key says so, and no trace shows it.
    Clock(Time),
    /// It holds this key until it releases it, or until its clock shows this time.
    Holds(Text, Option<Time>),
    /// It no longer holds this key.
    Releases(Text),
    /// It stops on purpose, and counts as down until it restarts.
    Exit,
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
    /// The nodes that a call has named, or that have got a call which is no command and names none.
    may_have_left: Members,
    /// The present values of the facts that may change.
    now: BTreeMap<Text, BTreeMap<Process, Text>>,
    /// The commands from before the end of the faults, by id.
    commands: BTreeMap<u32, Command>,
    /// The highest index that each node has reached since the first of those commands.
    reached_by: BTreeMap<Process, u64>,
    /// Whether a probe has been made, and whether the log has grown or any members have changed
    /// since.
    is_probed: bool,
    has_grown: bool,
    have_members_changed: bool,
    /// The nodes that have applied a command that is a probe.
    served: Members,
    /// The probes that are no commands, by id.
    other_probes: BTreeMap<u32, OtherProbe>,
    /// The nodes that have panicked or gone beyond the last round, and not restarted.
    stopped: BTreeSet<Process>,
    /// The nodes that have stopped on purpose, and not restarted.
    exited: Members,
    /// Whether the library has no calls, so that its nodes must take their keys by themselves.
    lacks_calls: bool,
    holds: Holds,
    disagreement: Option<Witness>,
    stale_read: Option<Witness>,
}

/// How far a command from before the end of the faults has spread.
#[derive(Clone, Default, Data)]
struct Command {
    /// The nodes that have said `done`.
    done: Members,
    /// Those of them that have not restarted since. A restart may lose a command for good.
    holders: Members,
    /// What the first of them had reached by then, so the command is in the log up to this index.
    index: Option<u64>,
}

/// A probe that is no command. The clients make one only if its kind has succeeded before.
#[derive(Clone, Data)]
struct OtherProbe {
    kind: Text,
    names_member: bool,
    has_succeeded: bool,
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
    /// The name of the requirement on `done`, `end`, `members` and `holds`.
    pub const PROGRESS: &str = "progress";
    /// The name of the requirement on `now`.
    pub const CONVERGES: &str = "converges";
    /// The name of the requirement on `holds`.
    pub const MUTUAL_EXCLUSION: &str = "mutual-exclusion";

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

    /// Creates the facts of a run in which nothing has happened yet.
    pub(crate) fn new(has_calls: bool) -> Self {
        Self { lacks_calls: !has_calls, ..Self::default() }
    }

    /// Returns who has held a key in this run, and when.
    pub fn tenures(&self) -> &[Tenure] {
        &self.holds.tenures
    }

    /// Returns true if a node has stopped on purpose, and has not restarted.
    pub fn has_exited(&self, who: Process) -> bool {
        self.exited.contains(who)
    }

    /// Returns true if progress means that a node takes a key, and not that it applies commands.
    fn is_lock(&self) -> bool {
        self.lacks_calls || (self.all_members.is_empty() && !self.holds.tenures.is_empty())
    }

    /// Returns the end of a run in which the nodes that have stopped on purpose count as crashed.
    fn with_exits(&self, end: &RunEnd) -> RunEnd {
        RunEnd { faulty: end.faulty.iter().chain(self.exited.iter()).collect(), ..end.clone() }
    }

    /// Returns true if the run meets the [`PRECONDITION`](Self::PRECONDITION).
    pub fn can_progress(&self, end: &RunEnd) -> bool {
        let is_up = |who: &Process| end.correct(*who) && !self.has_exited(*who);
        let up = |set: &Members| set.iter().filter(is_up).count();
        self.stopped.is_empty()
            && self.all_members.iter().all(|set| 2 * up(set) > set.iter().count())
    }

    fn observe_reach(&mut self, who: Process, index: u64) {
        if index > self.reached.0 {
            self.reached = (index, who);
            self.has_grown |= self.is_probed;
        }

        // A search for safety observes no commands, so that this gives it no further states.
        if !self.commands.is_empty() {
            let reached = self.reached_by.entry(who).or_default();
            *reached = index.max(*reached);
        }
    }

    fn observe_done(&mut self, who: Process, id: u32) {
        if let Some(probe) = self.other_probes.get_mut(&id) {
            probe.has_succeeded = true;
        } else if id >= FIRST_PROBE {
            self.served = self.served.with(who);
        } else if let Some(command) = self.commands.get_mut(&id) {
            command.done = command.done.with(who);
            command.holders = command.holders.with(who);
            command
                .index
                .get_or_insert(self.reached_by.get(&who).map_or(1, |index| *index.max(&1)));
        }
    }

    fn check_exclusion(&self, _: &RunEnd) -> Result<(), Violation> {
        let Some(Overlap { key, holder, until, rival, at }) = &self.holds.overlap else {
            return Ok(());
        };
        let end = until.map(|until| format!(" until its clock shows {until} ms"));
        let text = format!(
            "{rival} takes {key} at {} ms, while {holder} still holds it{}",
            Time(*at),
            end.unwrap_or_default()
        );
        Err(Violation { witnesses: vec![*holder, *rival], text })
    }

    fn check_progress(&self, end: &RunEnd) -> Result<(), Violation> {
        if !(have_faults_ended(end) && self.can_progress(end)) {
            return Ok(());
        }
        if self.is_lock() {
            return self.check_new_holder(end);
        }

        let end = &self.with_exits(end);
        self.check_old_commands(end)?;

        // The clients wait for the old commands, because a new one could carry them along.
        if !self.is_probed {
            return Ok(());
        }
        self.check_new_commands(end)?;
        self.check_other_probes()
    }

    /// Checks that some node holds some key after the faults. No more is demanded, because a key
    /// may be meant for one use, such as `leader/3`.
    fn check_new_holder(&self, end: &RunEnd) -> Result<(), Violation> {
        let is_wanted = self.lacks_calls || self.is_probed;
        if !is_wanted || self.holds.is_in_use_since(end.gst) {
            return Ok(());
        }

        let text = match &self.holds.last_taken {
            Some((key, _)) => format!("no node ever takes {key} again"),
            None => "no node ever takes a key".into(),
        };
        Err(Violation { witnesses: Vec::new(), text })
    }

    /// Checks that what one node has applied is applied by all members. A command that no node has
    /// applied need not ever be, because its message may be lost and no client repeats it.
    fn check_old_commands(&self, end: &RunEnd) -> Result<(), Violation> {
        // A node may get a command within a snapshot, and then says only `reach`.
        let has_applied = |command: &Command, who: Process| {
            let reached = self.reached_by.get(&who).copied();
            command.done.contains(who) || command.index.is_some() && reached >= command.index
        };

        // An adapter may say `done` only where the client waits. Then it never shows a command
        // at two nodes, and the silence of the others means nothing.
        let is_shared = |command: &Command| {
            end.group.processes().filter(|who| has_applied(command, *who)).count() > 1
        };
        if !self.commands.values().any(is_shared) || self.may_skip_commands(end) {
            return Ok(());
        }

        for (id, command) in &self.commands {
            if !command.holders.iter().any(|who| end.correct(who)) {
                continue;
            }
            let (who, lagging) = self
                .lagging_members(end, |who| has_applied(command, who))
                .expect("a holder is up, and has applied the command");
            if !lagging.is_empty() {
                let text = format!(
                    "call {id} is applied at {who}, but never at {} (after a snapshot, an adapter \
                    must say `reach`)",
                    or(&lagging)
                );
                return Err(Violation { witnesses: lagging, text });
            }
        }
        Ok(())
    }

    /// Returns true if a node may get the effect of a command and state nothing of it. Without
    /// `reach`, that is so of a log that sends snapshots. It is also so of a CRDT, whose commands
    /// overwrite each other, and there `converges` tells whether one is missing.
    fn may_skip_commands(&self, end: &RunEnd) -> bool {
        if self.reached.0 > 0 {
            return false;
        }

        let has_log = self.values.keys().any(|key| key.text.starts_with("log/"));
        let is_data = |(key, values): (&Text, &BTreeMap<Process, Text>)| {
            values.values().all(|value| View::read(&key.text, &value.text, end.group.n).is_none())
        };
        has_log || self.now.iter().any(is_data)
    }

    /// An adapter that names no members is asked only for some new entry at some node.
    fn check_new_commands(&self, end: &RunEnd) -> Result<(), Violation> {
        let (witnesses, text) = match self.lagging_members(end, |who| self.served.contains(who)) {
            Some((_, lagging)) if lagging.is_empty() => return Ok(()),
            None if self.all_members.is_empty() && self.has_grown => return Ok(()),
            Some((who, lagging)) => {
                let names = or(&lagging);
                (lagging, format!("new commands are applied at {who}, but never at {names}"))
            }
            // A run in which no key was ever taken does not show whether the library is a lock.
            None if self.all_members.is_empty() && self.holds.has_clocks() => {
                (Vec::new(), "no node takes a key or applies a new command".into())
            }
            None => (Vec::new(), "no node applies a new command".into()),
        };
        Err(Violation { witnesses, text })
    }

    /// Returns a node that is up and has applied something, with those of its members that are up
    /// and have not. A node may not know that the members have changed, so the one with the fewest
    /// is taken.
    fn lagging_members(
        &self,
        end: &RunEnd,
        has_applied: impl Fn(Process) -> bool,
    ) -> Option<(Process, Vec<Process>)> {
        let up = || end.group.processes().filter(|who| end.correct(*who));
        let lagging_for = |who: Process| {
            let sets = self.members.get(&who).map_or(&[][..], Vec::as_slice);
            let members = up().filter(|other| sets.iter().any(|set| set.contains(*other)));
            (who, Vec::from_iter(members.filter(|other| !has_applied(*other))))
        };
        up().filter(|who| has_applied(*who)).map(lagging_for).min_by_key(|(_, all)| all.len())
    }

    /// Checks that some probe of each kind has succeeded, at any node.
    fn check_other_probes(&self) -> Result<(), Violation> {
        // A call about a member is made because it has succeeded among the members that its node
        // knows. Among others it may make no sense, as the removal of the last one does not.
        let views = BTreeSet::from_iter(self.members.values().filter(|sets| !sets.is_empty()));
        let are_members_fixed = views.len() == 1 && !self.have_members_changed;

        let (mut due, mut succeeded) = (BTreeSet::new(), BTreeSet::new());
        for probe in self.other_probes.values() {
            if probe.has_succeeded {
                succeeded.insert(&probe.kind);
            } else if are_members_fixed || !probe.names_member {
                due.insert(&probe.kind);
            }
        }
        let Some(kind) = due.difference(&succeeded).next() else { return Ok(()) };
        Err(Violation { witnesses: Vec::new(), text: format!("no call {kind} succeeds any more") })
    }

    fn check_convergence(&self, end: &RunEnd) -> Result<(), Violation> {
        if !(have_faults_ended(end) && self.stopped.is_empty()) {
            return Ok(());
        }
        let end = &self.with_exits(end);

        // A node that has not joined need not agree, nor one that another takes for removed. But if
        // nobody has asked for its removal, and it takes itself for a member, the group has split.
        let views =
            self.members.iter().filter(|(who, sets)| end.correct(**who) && !sets.is_empty());
        let lists = |sets: &Vec<Members>, who: Process| sets.iter().any(|set| set.contains(who));
        let is_member = |who: Process| {
            let stays = self.members.get(&who).is_some_and(|sets| lists(sets, who))
                && !self.may_have_left.contains(who);
            stays || views.clone().all(|(_, sets)| lists(sets, who))
        };
        let up = end.group.processes().filter(|who| end.correct(*who) && is_member(*who));
        let up = Vec::from_iter(up);
        let Some(&first) = up.first() else { return Ok(()) };

        for (key, values) in &self.now {
            let says = |who: Process| match values.get(&who) {
                Some(value) => format!("{who} says {key} = {value}"),
                None => format!("{who} says nothing of {key}"),
            };
            let violation = |text| Err(Violation { witnesses: Vec::new(), text });
            if let Some(other) = up.iter().find(|who| values.get(who) != values.get(&first)) {
                return violation(format!("{}, and {}", says(first), says(*other)));
            }

            // All say the same, which may still be false.
            let view = values
                .get(&first)
                .and_then(|value| View::read(&key.text, &value.text, end.group.n));
            if let Some(truth) = view.and_then(|view| self.refutation(view, &up, end)) {
                return violation(format!("{}, but {truth}", says(first)));
            }
        }
        Ok(())
    }

    /// Returns a fact that contradicts a view, if these members are `up`. A traitor, and a node
    /// that is up and no member, may be taken for up or for down.
    fn refutation(&self, view: View, up: &[Process], end: &RunEnd) -> Option<String> {
        let is_down = |who: &Process| !end.correct(*who) && !end.byzantine.contains(*who);
        let down = match view {
            View::Alive(alive) => {
                if let Some(missing) = up.iter().find(|who| !alive.contains(**who)) {
                    return Some(format!("{missing} is up"));
                }
                alive.iter().find(is_down)
            }
            // Without a majority, no other leader can be elected.
            View::Leader(leader) => {
                Some(leader).filter(|who| is_down(who) && self.can_progress(end))
            }
            View::NoLeader => {
                // An adapter without `members` has the whole group as its members.
                let has_majority = !self.all_members.is_empty() || 2 * up.len() > end.group.size();
                let can_elect = has_majority && self.can_progress(end);
                return can_elect.then(|| "a majority is up, and could elect one".into());
            }
        };
        down.map(|who| format!("{who} is down for good"))
    }
}

/// A run in which the faults never end has no GST, or ends before it. The fuzzer puts GST between
/// two steps, so a run that stands still from then on ends a part of a step earlier.
fn have_faults_ended(end: &RunEnd) -> bool {
    end.complete && end.gst > 0 && end.gst < end.end_time.saturating_add(STEP_TICKS)
}

fn or(nodes: &[Process]) -> String {
    Vec::from_iter(nodes.iter().map(Process::to_string)).join(" or ")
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
    // A crash ends a hold, but only the simulator runs a library that has any.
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
                    "once faults end and a majority is up, commands are applied and calls succeed",
                    RequirementClass::Liveness,
                    Self::check_progress,
                ),
                Requirement::new(
                    Self::CONVERGES,
                    "once faults end, all that are up say the same with `now`, and `alive` is true",
                    RequirementClass::Persistence,
                    Self::check_convergence,
                ),
                Requirement::new(
                    Self::MUTUAL_EXCLUSION,
                    "no two nodes hold a key at the same time",
                    RequirementClass::Safety,
                    Self::check_exclusion,
                ),
            ]
        }
    }

    fn show(fact: &Fact, _: &dyn Fn(Value) -> String) -> String {
        match fact {
            Fact::Boot(0, _) => "loses what it has not synced".into(),
            Fact::Boot(_, 2) => "keeps what it has not synced".into(),
            Fact::Boot(index, _) => format!("keeps line {index} of `unsynced`"),
            Fact::Command(name, member, id) | Fact::Call(name, member, id) => match member {
                Some(member) => format!("{name}:{member} {id}"),
                None => format!("{name} {id}"),
            },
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
            Fact::Exit => "stops on purpose".into(),
            Fact::Failure => "the adapter fails".into(),
            Fact::Clock(time) => format!("its clock shows {time} ms"),
            Fact::Holds(key, Some(until)) => format!("holds {key} until {until} ms"),
            Fact::Holds(key, None) => format!("holds {key}"),
            Fact::Releases(key) => format!("no longer holds {key}"),
        }
    }

    fn is_auxiliary(fact: &Fact) -> bool {
        matches!(fact, Fact::Clock(_))
    }

    fn precedes_messages(fact: &Fact) -> bool {
        matches!(fact, Fact::Command(..) | Fact::Call(..) | Fact::Begin(_))
    }
}

impl Observations<Self> for Facts {
    fn open(_: Group) -> Self {
        Self::default()
    }

    fn observe(&mut self, who: Process, at: u64, observation: Observation<'_, Self>) {
        let Observation::Output(fact) = observation else { return };
        match fact {
            Fact::Command(_, Some(member), _) | Fact::Call(_, Some(member), _) => {
                self.may_have_left = self.may_have_left.with(*member);
            }
            Fact::Call(_, None, _) => self.may_have_left = self.may_have_left.with(who),
            _ => {}
        }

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
            Fact::Reach(index) => self.observe_reach(who, *index),
            Fact::Command(.., FIRST_PROBE..) => self.is_probed = true,
            Fact::Command(.., id) => _ = self.commands.insert(*id, Command::default()),
            Fact::Call(kind, member, id @ FIRST_PROBE..) => {
                let (kind, names_member) = (kind.clone(), member.is_some());
                self.other_probes
                    .insert(*id, OtherProbe { kind, names_member, has_succeeded: false });
                self.is_probed = true;
            }
            Fact::Done(id) => self.observe_done(who, *id),
            Fact::Members(sets) => {
                self.have_members_changed |= self.is_probed;
                self.all_members.extend(sets);
                self.members.insert(who, sets.clone());
            }
            Fact::Now(key, value) => {
                self.now.entry(key.clone()).or_default().insert(who, value.clone());
            }
            Fact::Panic | Fact::Stop => {
                self.stopped.insert(who);
                self.holds.crash(who, at);
            }
            Fact::Exit => self.exited = self.exited.with(who),
            Fact::Clock(time) => self.holds.read_clock(who, at, *time),
            Fact::Holds(key, until) => self.holds.take(who, at, key, *until),
            Fact::Releases(key) => self.holds.release(who, at, key),
            Fact::Begin(id) => _ = self.reads.insert(*id, self.reached),
            Fact::End(id, index) => {
                self.ended.insert(*id);
                self.other_probes.entry(*id).and_modify(|probe| probe.has_succeeded = true);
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
            Fact::Boot(..) | Fact::Call(..) | Fact::Retry(_) => {}
        }
    }

    fn crashed(&mut self, who: Process, at: u64) {
        self.holds.crash(who, at);
    }

    fn restarted(&mut self, who: Process, _: u64) {
        self.stopped.remove(&who);
        self.exited = self.exited.without(who);
        self.now.values_mut().for_each(|values| _ = values.remove(&who));
        for command in self.commands.values_mut() {
            command.holders = command.holders.without(who);
        }
    }
}
