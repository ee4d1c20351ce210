//! What a Python class declares, and its description in the catalogue.

use pyo3::prelude::*;
use quorate::kernel::{
    Bound as Resilience, Claim, Description, Faults, Links, Parameter, Problem, Timing,
};
use quorate::problems::{AtomicCommitment, Generals};
use quorate::question::Keyword;

use crate::codec::Frozen;
use crate::state::leak;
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
    /// Whether the promises are made for every model, as an assignment demands them.
    is_graded: bool,
    /// The k of the resilience bound n > kf.
    resilience: u16,
    /// Whether a process can be given several inputs.
    has_many_inputs: bool,
    pub(crate) recovery_ms: u64,
    pub(crate) has_inputs: bool,
    pub(crate) in_rounds: bool,
    pub(crate) is_signed: bool,
    pub(crate) has_own_lies: bool,
    /// The durable attributes with their first values.
    pub(crate) durable: Py<Frozen>,
    /// Maps n, f, the number of values and the user's number of rounds to a `Driver`.
    pub(crate) driver: Py<PyAny>,
}

/// The one parameter of a class.
pub(crate) const EACH: Parameter =
    Parameter { key: "each", values: &["1"], text: "how often each process is given its value" };

impl Declaration {
    pub(crate) fn is_durable(&self, name: &Tree) -> bool {
        self.durable.get().0.attribute(name.text()).is_some()
    }

    pub(crate) fn parameters(&self) -> &'static [Parameter] {
        if self.has_many_inputs { &[EACH] } else { &[] }
    }

    pub(crate) fn description(&self) -> Description {
        let (usual, k) = (Description::new(leak(&self.name)), u32::from(self.resilience));
        let bound = match k {
            _ if self.faults == Faults::None.name() => Resilience::NO_FAULT,
            1 => Resilience::ANY,
            k => Resilience::new(format!("n > {k}f"), move |it| {
                u32::from(it.n) > k * u32::from(it.f)
            }),
        };
        let promises = self.promises.iter().map(|name| leak(name)).collect::<Vec<_>>().leak();
        let in_every_model = |name: &&'static str| {
            let claim = Claim::new(name, Faults::Byzantine, Resilience::ANY);
            claim.timed(Timing::Asynchronous).over(Links::Lossy).with_restarts()
        };
        Description {
            claims: promises.iter().filter(|_| self.is_graded).map(in_every_model).collect(),
            title: leak(&self.title),
            faults: Faults::from_word(&self.faults).unwrap_or(usual.faults),
            timing: Timing::from_word(&self.timing).unwrap_or(usual.timing),
            links: Links::from_word(&self.links).unwrap_or(usual.links),
            duplicates: self.links != "tcp",
            fifo: self.fifo,
            ranges: if self.has_many_inputs { &[("each", &["2", "3"])] } else { &[] },
            restarts: !self.durable.get().0.children().is_empty(),
            bound,
            promises,
            parameters: self.parameters(),
            one_input: self.problem == Generals::NAME,
            default_input: (self.problem == AtomicCommitment::NAME)
                .then_some(AtomicCommitment::COMMIT),
            ..usual
        }
    }
}
