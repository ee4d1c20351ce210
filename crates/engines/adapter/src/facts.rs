//! The problem that a library solves: its nodes agree on facts, and their reads are fresh.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use quorate_kernel::{
    Data, Group, Observation, Observations, Problem, Process, Requirement, RequirementClass, Value,
    Violation,
};

use crate::text::Text;

/// A client's request, with its id. The node draws which of its calls that is.
#[derive(Clone, Data)]
pub struct Call(pub(crate) u32);

/// What a node states. The facts of one step count in this order, which demands the least.
#[derive(Clone, Data)]
pub enum Fact {
    /// It gets the call with this name and id.
    Call(Text, u32),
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
            ]
        }
    }

    fn show(fact: &Fact, _: &dyn Fn(Value) -> String) -> String {
        match fact {
            Fact::Call(name, id) => format!("{name} {id}"),
            Fact::Retry(id) => format!("{id} again, which is dropped"),
            Fact::Begin(id) => format!("read {id} begins"),
            Fact::End(id, index) => format!("read {id} ends at {index}"),
            Fact::Reach(index) => format!("reached {index}"),
            Fact::Agree(key, value) => format!("{key} = {value}"),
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
                let (first, by) = self.values.entry(key.clone()).or_insert((value.clone(), who));
                if first != value {
                    let text = format!("{by} says {key} = {first}, and {who} says {key} = {value}");
                    self.disagreement.get_or_insert(Witness { processes: vec![*by, who], text });
                }
            }
            Fact::Reach(index) if *index > self.reached.0 => self.reached = (*index, who),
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
            Fact::Call(..) | Fact::Reach(_) | Fact::Retry(_) | Fact::Panic | Fact::Stop => {}
        }
    }
}
