//! What a Python class declares, and its description in the catalogue.

use pyo3::prelude::*;
use quorate::CodePoint;
use quorate::internal::REPEAT_REQUESTS;
use quorate::kernel::{
    Assumption, Bound as Resilience, Claim, Description, Faults, Footprint, Group, Inputs, Links,
    Parameter, Problem, Process, Timing,
};
use quorate::problems::{AtomicCommitment, Generals};
use quorate::question::Keyword;

use crate::codec::Frozen;
use crate::statics::leak;
use crate::tree::Tree;

/// What a Python class declares. `_declaration.py` has checked it.
#[derive(FromPyObject)]
pub(crate) struct Declaration {
    name: String,
    title: String,
    pub(crate) problem: String,
    faults: String,
    timing: String,
    links: String,
    fifo: bool,
    promises: Vec<String>,
    queue_self_messages: bool,
    optional_requests: bool,
    /// The rules that the class relies on, as indices into [`Assumption::ALL`].
    assumes: Vec<usize>,
    /// What the class declares about its services, as clauses for the verdict.
    pub(crate) guarantees: Vec<String>,
    /// Whether a request may outlast the step that receives it, so that a crash can interrupt it.
    has_waiting_requests: bool,
    /// Whether such a request is made again after the restart, unless the question says otherwise.
    pub(crate) repeat_requests: bool,
    pub(crate) code_points: Vec<Point>,
    /// Whether the promises are made for every model, as an assignment demands them.
    is_graded: bool,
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
    /// Whether some class has a handler that waits, or a method that can be called.
    pub(crate) has_tasks: bool,
    /// The attributes that the footprints of steps tell apart, or none if there are no footprints.
    pub(crate) variables: Vec<String>,
    pub(crate) lemmas: Vec<Property>,
    /// Maps n, f, the numbers of values and of rounds, the settings, and the fields of a `Model` of
    /// `_handlers.py`, to a `Driver`.
    pub(crate) driver: Py<PyAny>,
}

/// A `Point` of `_coverage.py`.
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
        let (text, Self { line, function, .. }) = (self.text.clone(), self);
        match &*self.kind {
            "function" => CodePoint::Function(text),
            "change" => CodePoint::Change(text),
            "sensitive" => CodePoint::Sensitive(text),
            "premise" => CodePoint::Premise { property: self.predicate.clone(), text },
            "mention" => CodePoint::Mention(text),
            _ => CodePoint::Statement { function: *function, file: text, line: *line },
        }
    }
}

/// A `RoleClass` of `_roles.py`.
#[derive(FromPyObject)]
pub(crate) struct Role {
    name: String,
    singular: String,
    /// The number of its processes. For the class itself it is 0 unless that names its n.
    count: u16,
    f: u16,
    restarts: bool,
    /// The durable attributes with their first values.
    pub(crate) durable: Py<Frozen>,
    has_inputs: bool,
    reads_inputs: bool,
    /// The name of each action, and its fairness: 0 for none, 1 for weak, 2 for strong.
    pub(crate) actions: Vec<(String, u8)>,
}

/// The durable attributes that `_tasks.py` adds to a process: the number of its boots, and its
/// requests.
const DURABLE: [&str; 2] = ["(incarnation)", "(requests)"];

impl Role {
    pub(crate) fn is_durable(&self, name: &Tree) -> bool {
        DURABLE.contains(&name.text()) || self.durable.get().0.attribute(name.text()).is_some()
    }

    fn to_kernel(&self) -> quorate::kernel::Role {
        let Self { count, f, restarts, .. } = *self;
        let (name, singular) = (leak(&self.name), leak(&self.singular));
        quorate::kernel::Role { name, count, inputs: self.inputs(), singular, f, restarts }
    }

    fn inputs(&self) -> Inputs {
        match (self.has_inputs, self.reads_inputs) {
            (false, _) => Inputs::None,
            (true, false) => Inputs::Unread,
            (true, true) => Inputs::Values,
        }
    }
}

/// The parameter of a class that can be given several inputs.
pub(crate) const EACH: Parameter =
    Parameter { key: "each", values: &["1"], text: "how often each process is given its value" };

/// A `Property` of `_properties.py`.
#[derive(FromPyObject)]
pub(crate) struct Property {
    pub(crate) name: String,
    pub(crate) text: Option<String>,
    pub(crate) kind: String,
    pub(crate) is_of_each: bool,
    /// The attributes that it may read; `None` for all.
    pub(crate) reads: Option<Vec<String>>,
    pub(crate) sees_others: bool,
    pub(crate) sees_messages: bool,
    pub(crate) sees_outputs: bool,
    pub(crate) sees_disks: bool,
    /// Whether it names a single service, whose disk it gets even while that service is down.
    pub(crate) names_service: bool,
    /// Maps a `Key` to the truth of the predicate, and to the points of its code that have run.
    pub(crate) evaluate: Py<PyAny>,
}

impl Declaration {
    /// Returns the bit of an attribute in a footprint, as `_ballots.py` has it.
    pub(crate) fn variable(&self, name: &Tree) -> u64 {
        let at = self.variables.iter().position(|own| own == name.text());
        1 << at.unwrap_or(usize::MAX).min(Footprint::VARIABLES as usize - 1)
    }

    /// Adds the points of the attributes that differ between two dictionaries. An attribute that no
    /// line assigns by its name may be any of them.
    pub(crate) fn cover_changes(&self, before: &Tree, after: &Tree, points: &mut Vec<u64>) {
        let fields = self.code_points.iter().take_while(|point| point.kind == "change");
        let missing = |one: &'_ Tree, other: &'_ Tree| {
            Vec::from_iter(
                one.entries()
                    .iter()
                    .filter(|[name, value]| other.attribute(name.text()) != Some(value))
                    .map(|[name, _]| name.clone()),
            )
        };
        let changed = [missing(before, after), missing(after, before)].concat();
        for name in changed.iter().filter(|name| !name.is_reserved()) {
            let known = fields.clone().position(|point| point.text == name.text());
            for at in known.map_or_else(|| 0..fields.clone().count(), |at| at..at + 1) {
                points.resize(points.len().max(at / 64 + 1), 0);
                points[at / 64] |= 1 << (at % 64);
            }
        }
    }

    pub(crate) fn role_of(&self, who: Process, members: Group) -> &Role {
        let mut others =
            self.roles.iter().flat_map(|role| std::iter::repeat_n(role, role.count.into()));
        who.0.checked_sub(members.n).and_then(|at| others.nth(at.into())).unwrap_or(&self.members)
    }

    pub(crate) fn parameters(&self) -> &'static [Parameter] {
        let own = self.parameter_texts.iter().map(|(key, values)| Parameter {
            key: leak(key),
            values: Vec::from_iter(values.iter().map(|value| leak(value))).leak(),
            text: "a parameter of the class",
        });
        let repeat = self.has_waiting_requests.then_some(Parameter {
            key: REPEAT_REQUESTS,
            values: if self.repeat_requests { &["1", "0"] } else { &["0", "1"] },
            text: "whether a request that a crash leaves unfinished is made again",
        });
        Vec::from_iter(own.chain(self.has_many_inputs.then_some(EACH)).chain(repeat)).leak()
    }

    pub(crate) fn description(&self) -> Description {
        let (usual, k) = (Description::new(leak(&self.name)), u32::from(self.resilience));
        let Role { count: n, f, .. } = self.members;
        let size = (n > 0).then_some(Group { n, f });
        let bound = match k {
            _ if self.faults == Faults::None.name() => Resilience::NO_FAULT,
            1 if size.is_some() && !self.roles.is_empty() => {
                Resilience::new("n >= f", |group| group.n >= group.f)
            }
            1 => Resilience::ANY,
            k => Resilience::new(format!("n > {k}f"), move |group| {
                u32::from(group.n) > k * u32::from(group.f)
            }),
        };
        let promises = self.promises.iter().map(|name| leak(name)).collect::<Vec<_>>().leak();
        let in_every_model = |name: &&'static str| {
            let claim = Claim::new(name, Faults::Byzantine, Resilience::ANY);
            claim.timed(Timing::Asynchronous).over(Links::Lossy).with_restarts()
        };
        let parameters = self.parameters();
        // Nobody claims that a class is right for both values of a rule of the model.
        let claimed = parameters.iter().filter(|parameter| parameter.key != REPEAT_REQUESTS);
        let ranges =
            claimed.map(|parameter| match parameter.key == EACH.key && !self.has_own_problem {
                true => (parameter.key, &["2", "3"][..]),
                false => (parameter.key, &parameter.values[1..]),
            });
        Description {
            claims: promises.iter().filter(|_| self.is_graded).map(in_every_model).collect(),
            title: leak(&self.title),
            faults: Faults::from_word(&self.faults).unwrap_or(usual.faults),
            timing: Timing::from_word(&self.timing).unwrap_or(usual.timing),
            links: Links::from_word(&self.links).unwrap_or(usual.links),
            duplicates: self.links != "tcp",
            fifo: self.fifo,
            queues_self_messages: self.queue_self_messages,
            optional_requests: self.optional_requests,
            assumes: Vec::from_iter(self.assumes.iter().map(|at| Assumption::ALL[*at])).leak(),
            ranges: Vec::from_iter(ranges.filter(|range| !range.1.is_empty())).leak(),
            roles: Vec::from_iter(self.roles.iter().map(Role::to_kernel)).leak(),
            size,
            singular: leak(&self.members.singular),
            inputs: if self.has_own_problem && !self.in_rounds {
                self.members.inputs()
            } else {
                usual.inputs
            },
            restarts: self.members.restarts,
            bound,
            promises,
            parameters,
            one_input: self.problem == Generals::NAME,
            default_input: (self.problem == AtomicCommitment::NAME)
                .then_some(AtomicCommitment::COMMIT),
            ..usual
        }
    }
}
