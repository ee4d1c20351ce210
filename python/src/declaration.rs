//! What a Python class declares, and its description in the catalogue.
//!
//! Each struct here is read from the attributes of a Python object, by the names of its fields. The
//! *members* are the n processes of the class itself. A *role* is a set of further processes of
//! another class, which are numbered after them. A *point* is a bit of code coverage, and a
//! *footprint* has a bit for each attribute that a step has read or set.

use pyo3::prelude::*;
use quorate::CodePoint;
use quorate::internal::{CALLS_FAIL, REPEAT_REQUESTS};
use quorate::kernel::{
    Assumption, Bound as Resilience, Claim, Description, Faults, Footprint, Group, Inputs, Links,
    Parameter, Problem, Process, Timing,
};
use quorate::problems::{AtomicCommitment, Generals};
use quorate::question::Keyword;

use crate::codec::Frozen;
use crate::statics::leak;
use crate::tree::Tree;

/// A Python class as `_check/description.py` describes it. The package has checked it.
#[derive(FromPyObject)]
#[pyo3(from_item_all)]
pub(crate) struct Declaration {
    name: String,
    title: String,
    pub(crate) problem: String,
    faults: String,
    timing: String,
    links: String,
    fifo: bool,
    delay_ticks: u64,
    /// Its `Clocks` as a text, if it declares some or reads its clock.
    clocks: Option<String>,
    promises: Vec<String>,
    queue_self_messages: bool,
    optional_requests: bool,
    /// The rules that the class relies on, as indices into [`Assumption::ALL`].
    assumes: Vec<usize>,
    /// What the class declares about its services, as clauses for the verdict.
    pub(crate) guarantees: Vec<String>,
    /// The words of its code.
    pub(crate) words: Vec<String>,
    /// The texts and whole numbers that it assigns to each attribute that gets only constants.
    pub(crate) assigned_words: Vec<(String, Vec<String>)>,
    /// Whether the class says which faults it is for.
    pub(crate) declares_faults: bool,
    /// Whether the source of some of its code is missing.
    pub(crate) lacks_source: bool,
    /// Whether its code has a handler for a call that fails.
    pub(crate) catches_failed_calls: bool,
    /// Whether the class says that each call of its databases is one serializable transaction.
    pub(crate) assumes_serializable: bool,
    /// The replies by which a call fails, if the code has a handler for that. The last says that
    /// the call may have had its effect.
    pub(crate) failed_replies: Vec<Py<Frozen>>,
    /// Whether a request may outlast the step that receives it, so that a crash can interrupt it.
    has_waiting_requests: bool,
    /// Whether such a request is made again after the restart, unless the question says otherwise.
    pub(crate) repeat_requests: bool,
    pub(crate) code_points: Vec<Point>,
    /// Whether the promises are made for every model, as an assignment demands them.
    pub(crate) is_graded: bool,
    /// The k of the resilience bound n > kf.
    resilience: u16,
    /// Whether a process can be given several inputs.
    has_many_inputs: bool,
    has_own_problem: bool,
    /// The class itself, as the role of the n processes.
    pub(crate) members: Role,
    pub(crate) roles: Vec<Role>,
    /// The name and the values of each parameter. The first is the default.
    parameter_texts: Vec<(String, Vec<String>)>,
    pub(crate) recovery_ms: u64,
    pub(crate) has_inputs: bool,
    pub(crate) in_rounds: bool,
    pub(crate) is_signed: bool,
    pub(crate) has_own_lies: bool,
    /// Whether the code may tell a `Value` from the equal `int`.
    pub(crate) tests_for_values: bool,
    /// Whether some class has a handler that waits, or a method that can be called.
    pub(crate) has_tasks: bool,
    /// Whether some class is replayed on an event loop (`_execution/replay/executor.py`).
    pub(crate) has_replay: bool,
    /// Whether only random runs can check it, because replayed code needs the number of a clock.
    pub(crate) is_only_sampled: bool,
    /// The name and the default of each setting of a replay, with what it means.
    replay_settings: Vec<(String, String, String)>,
    /// Whether a check may try smaller cases. It is false once the class has been refused in one.
    pub(crate) has_smaller_cases: bool,
    /// Whether some class has methods that other processes can call.
    pub(crate) has_services: bool,
    /// The attributes that the footprints of steps tell apart, or none if there are no footprints.
    pub(crate) variables: Vec<String>,
    /// The bits of those that are tables (`_analysis/tables.py`).
    pub(crate) tables: u64,
    /// Whether a proof for all ballots may divide a process by those footprints.
    pub(crate) is_separable: bool,
    pub(crate) lemmas: Vec<Property>,
    /// Maps n, f, the numbers of values and of rounds, the settings, and the fields of a `Network`
    /// of `_execution/handlers.py`, to a `Driver`.
    pub(crate) driver: Py<PyAny>,
}

/// A `Point` of `_design/coverage.py`.
#[derive(FromPyObject)]
pub(crate) struct Point {
    kind: String,
    text: String,
    line: u32,
    function: Option<usize>,
    predicate: String,
}

impl Point {
    pub(crate) fn to_catalogue(&self) -> CodePoint {
        let text = self.text.clone();
        match &*self.kind {
            "function" => CodePoint::Function(text),
            "change" => CodePoint::Change(text),
            "sensitive" => CodePoint::Sensitive(text),
            "premise" => CodePoint::Premise { property: self.predicate.clone(), text },
            "mention" => CodePoint::Mention(text),
            kind => {
                debug_assert_eq!(kind, "statement");
                CodePoint::Statement { function: self.function, file: text, line: self.line }
            }
        }
    }
}

/// A `RoleClass` of `_design/role_classes.py`.
#[derive(FromPyObject)]
#[pyo3(from_item_all)]
pub(crate) struct Role {
    pub(crate) name: String,
    singular: String,
    /// The number of its processes. For the class itself it is 0 unless that names its n.
    pub(crate) count: u16,
    f: u16,
    restarts: bool,
    /// The durable attributes with their first values.
    pub(crate) durable: Py<Frozen>,
    has_inputs: bool,
    reads_inputs: bool,
    /// The name of each action, and its fairness: 0 for none, 1 for weak, 2 for strong.
    pub(crate) actions: Vec<(String, u8)>,
    /// Whether its processes get no messages but the replies to their calls.
    pub(crate) takes_only_replies: bool,
}

/// The durable attributes that `_api/remote_calls.py` adds to a process: the number of its boots,
/// and its requests.
const DURABLE: [&str; 2] = ["(incarnation)", "(requests)"];

impl Role {
    /// Returns true if the attribute with this name survives a crash.
    pub(crate) fn is_durable(&self, name: &Tree) -> bool {
        DURABLE.contains(&name.text()) || self.durable.get().0.attribute(name.text()).is_some()
    }

    fn to_kernel(&self) -> quorate::kernel::Role {
        quorate::kernel::Role {
            name: leak(&self.name),
            singular: leak(&self.singular),
            count: self.count,
            inputs: self.inputs(),
            f: self.f,
            restarts: self.restarts,
        }
    }

    /// Says whether its processes get inputs, and whether a check must try different values.
    fn inputs(&self) -> Inputs {
        if !self.has_inputs {
            Inputs::None
        } else if self.reads_inputs {
            Inputs::Values
        } else {
            Inputs::Unread
        }
    }
}

/// The parameter of a class that can be given several inputs.
pub(crate) const EACH: Parameter =
    Parameter { key: "each", values: &["1"], text: "how often each process is given its value" };

/// A `Predicate` of `_design/predicates.py`, with its `Evaluator`.
#[derive(FromPyObject)]
#[pyo3(from_item_all)]
pub(crate) struct Property {
    pub(crate) name: String,
    pub(crate) text: Option<String>,
    pub(crate) kind: String,
    pub(crate) is_of_each: bool,
    /// The attributes that it may read; `None` for all.
    pub(crate) reads: Option<Vec<String>>,
    /// For the members and for each role, whether it gets those processes.
    pub(crate) sees_roles: Vec<bool>,
    pub(crate) sees_messages: bool,
    pub(crate) sees_outputs: bool,
    pub(crate) sees_disks: bool,
    /// Whether it names a single service, whose disk it gets even while that service is down.
    pub(crate) names_service: bool,
    /// For an invariant over outputs: how many of them show any violation, or 0 if that is not
    /// known. A clause then says why.
    pub(crate) witnesses: (u8, String),
    /// Maps a `Key` to the truth of the predicate, to the points of its code that have run, and to
    /// the comparison of instants at which it is suspended, if there is one.
    pub(crate) evaluate: Py<PyAny>,
}

/// Returns true for a parameter that changes the model, and that no handler can read.
pub(crate) fn is_of_model(key: &str) -> bool {
    [EACH.key, REPEAT_REQUESTS, CALLS_FAIL].contains(&key)
}

impl Declaration {
    /// Returns the bit of an attribute in a footprint, as `bits_of` in `_analysis/tables.py` has
    /// it. The last bit stands for all attributes that have none of their own.
    pub(crate) fn variable(&self, name: &Tree) -> u64 {
        let last = Footprint::VARIABLES as usize - 1;
        let index = self.variables.iter().position(|variable| variable == name.text());
        1 << index.unwrap_or(last).min(last)
    }

    /// Adds the points of the attributes that differ between two dictionaries.
    pub(crate) fn cover_changes(&self, before: &Tree, after: &Tree, points: &mut Vec<u64>) {
        // `_design/coverage.py` puts the points of changes first.
        let count = self.code_points.iter().take_while(|point| point.kind == "change").count();
        let changes = &self.code_points[..count];

        // Both directions are compared, so that added and deleted attributes are found too.
        for (state, counterpart) in [(before, after), (after, before)] {
            for [name, value] in state.entries() {
                if name.is_reserved() || counterpart.attribute(name.text()) == Some(value) {
                    continue;
                }

                // An attribute that no line assigns by its name may be any of them.
                let indices = match changes.iter().position(|point| point.text == name.text()) {
                    Some(index) => index..index + 1,
                    None => 0..count,
                };
                for index in indices {
                    points.resize(points.len().max(index / 64 + 1), 0);
                    points[index / 64] |= 1 << (index % 64);
                }
            }
        }
    }

    /// Returns the role of a process, where `members` is the group without the roles.
    pub(crate) fn role_of(&self, who: Process, members: Group) -> &Role {
        let mut first = members.n;
        for role in &self.roles {
            if (first..first + role.count).contains(&who.0) {
                return role;
            }
            first += role.count;
        }
        &self.members
    }

    /// Returns what `--set` accepts: the parameters of the class, and those that Quorate adds.
    pub(crate) fn parameters(&self) -> &'static [Parameter] {
        let mut parameters = Vec::new();
        for (key, values) in &self.parameter_texts {
            parameters.push(Parameter {
                key: leak(key),
                values: Vec::from_iter(values.iter().map(|value| leak(value))).leak(),
                text: "a parameter of the class",
            });
        }

        if self.has_many_inputs {
            parameters.push(EACH);
        }
        if self.has_waiting_requests {
            parameters.push(Parameter {
                key: REPEAT_REQUESTS,
                values: if self.repeat_requests { &["1", "0"] } else { &["0", "1"] },
                text: "whether a request that a crash leaves unfinished is made again",
            });
        }
        if !self.failed_replies.is_empty() {
            let text = "whether a call of a service may raise ConnectionError";
            parameters.push(Parameter { key: CALLS_FAIL, values: &["0", "1"], text });
        }
        for (key, default, text) in &self.replay_settings {
            let values = vec![leak(default)].leak();
            parameters.push(Parameter { key: leak(key), values, text: leak(text) });
        }
        parameters.leak()
    }

    /// Returns, for each parameter, the values beside its default that a plain check tries too.
    fn ranges(&self, parameters: &[Parameter]) -> Vec<(&'static str, &'static [&'static str])> {
        let mut ranges = Vec::new();
        for parameter in parameters {
            // Nobody claims that a class is right for both values of a rule of the model.
            if [REPEAT_REQUESTS, CALLS_FAIL].contains(&parameter.key) {
                continue;
            }

            // A named problem, such as a log, is meant for any number of inputs.
            if parameter.key == EACH.key && !self.has_own_problem {
                ranges.push((parameter.key, &["2", "3"][..]));
            } else if parameter.values.len() > 1 {
                ranges.push((parameter.key, &parameter.values[1..]));
            }
        }
        ranges
    }

    /// Returns the sizes for which the class is meant to work.
    fn bound(&self) -> Resilience {
        if self.faults == Faults::None.name() {
            return Resilience::NO_FAULT;
        }

        let k = u32::from(self.resilience);
        if k != 1 {
            return Resilience::new(format!("n > {k}f"), move |group| {
                u32::from(group.n) > k * u32::from(group.f)
            });
        }

        // Beside roles, all members may fail, as a single coordinator may.
        if self.members.count > 0 && !self.roles.is_empty() {
            return Resilience::new("n >= f", |group| group.n >= group.f);
        }
        Resilience::ANY
    }

    /// Returns what the catalogue says of the class: its model, its size and its promises.
    pub(crate) fn description(&self) -> Description {
        let usual = Description::new(leak(&self.name));
        let promises: &'static [&'static str] =
            self.promises.iter().map(|name| leak(name)).collect::<Vec<_>>().leak();
        let parameters = self.parameters();

        // An assignment requires its promises in whichever model a test names.
        let mut claims = Vec::new();
        if self.is_graded {
            for &name in promises {
                let claim = Claim::new(name, Faults::Byzantine, Resilience::ANY);
                claims.push(claim.timed(Timing::Asynchronous).over(Links::Lossy).with_restarts());
            }
        }

        let Role { count: n, f, .. } = self.members;
        let size = if n > 0 { Some(Group { n, f }) } else { None };

        // The requirements of a named problem speak of the inputs, even if no handler reads them.
        let is_design = self.has_own_problem && !self.in_rounds;
        let inputs = if is_design { self.members.inputs() } else { usual.inputs };
        let is_commit = self.problem == AtomicCommitment::NAME;

        Description {
            claims: claims.into_iter().collect(),
            title: leak(&self.title),
            faults: Faults::from_word(&self.faults).unwrap_or(usual.faults),
            timing: Timing::from_word(&self.timing).unwrap_or(usual.timing),
            links: Links::from_word(&self.links).unwrap_or(usual.links),
            duplicates: self.links != "tcp",
            fifo: self.fifo,
            delay_ticks: self.delay_ticks,
            clocks: self.clocks.as_ref().map(|text| text.parse().expect("`Clocks` checks itself")),
            queues_self_messages: self.queue_self_messages,
            optional_requests: self.optional_requests,
            assumes: Vec::from_iter(self.assumes.iter().map(|index| Assumption::ALL[*index]))
                .leak(),
            ranges: self.ranges(parameters).leak(),
            roles: Vec::from_iter(self.roles.iter().map(Role::to_kernel)).leak(),
            size,
            singular: leak(&self.members.singular),
            inputs,
            restarts: self.members.restarts,
            bound: self.bound(),
            promises,
            parameters,
            one_input: self.problem == Generals::NAME,
            default_input: if is_commit { Some(AtomicCommitment::COMMIT) } else { None },
            ..usual
        }
    }
}
