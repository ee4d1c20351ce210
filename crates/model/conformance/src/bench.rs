//! A protocol set up for a group, and the questions that the suite asks of it.

use std::sync::Arc;

use quorate_catalogue::{ConfiguredRounds, entry, run, search};
use quorate_checker::{Answer, Budget, Progress, Question, Shown};
use quorate_kernel::any::{AnyDatum, AnyProblem, AnyRounds};
use quorate_kernel::{Domain, Faults, Flaw, Group, Process, Requirement, Rounds, Setup, Value};
use quorate_protocols::Card;
use quorate_semantics::{Arena, Model};

/// The groups at which the suite tries a protocol: all with n up to 4, and the smallest that the
/// protocol stands with one fault, if that is larger.
pub fn groups(card: &Card) -> Vec<Group> {
    let admits = |group: &Group| group.f < group.n && (card.bound.admits)(*group);
    let mut groups: Vec<Group> =
        (1..=4).flat_map(|n| (0..n).map(move |f| Group { n, f })).filter(admits).collect();
    let first = (2..=8).map(|n| Group { n, f: 1 }).find(admits);
    groups.extend(first.filter(|group| group.n > 4));
    groups
}

/// A protocol set up for a group.
pub struct Bench {
    /// What the catalogue says of the protocol.
    pub card: Card,
    /// The protocol with its configuration.
    pub protocol: Arc<dyn ConfiguredRounds>,
    /// The group.
    pub group: Group,
    /// The values that may be proposed.
    pub domain: Domain,
    /// The round after which runs end.
    pub last: u16,
    /// What is wrong with the protocol on purpose.
    pub flaw: Flaw,
}

/// What processes are given, without its type.
pub fn given(inputs: &[Option<Value>]) -> Vec<Option<AnyDatum>> {
    inputs.iter().map(|input| input.map(AnyDatum::new)).collect()
}

/// What came of trying one requirement.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Tried {
    /// It holds in every run.
    Holds,
    /// Some run breaks it.
    Breaks,
    /// The search was not done.
    Unknown,
}

impl Bench {
    /// Sets a protocol up, with some of its parameters set.
    ///
    /// # Errors
    /// If the protocol refuses.
    pub fn new(
        card: &Card,
        group: Group,
        domain: Domain,
        settings: &[(String, String)],
    ) -> Result<Self, String> {
        let setup = Setup { settings: settings.to_vec(), ..Setup::of(group, domain) };
        let configure = entry(card.name).and_then(|entry| entry.code.in_rounds.clone());
        let missing = || format!("{} is not in the catalogue in rounds", card.name);
        let protocol = configure.ok_or_else(missing)?(&setup)?;
        let last = AnyRounds::rounds(group, protocol.config());
        let (card, protocol, flaw) = (card.clone(), protocol.into(), Flaw::None);
        Ok(Self { card, protocol, group, domain, last, flaw })
    }

    /// The arena of a run.
    pub fn arena(&self) -> Arena<'_, AnyRounds> {
        Arena {
            group: self.group,
            config: self.protocol.config(),
            last: self.last,
            flaw: self.flaw,
        }
    }

    /// Every value that each process may propose.
    pub fn inputs(&self) -> Vec<Vec<Option<Value>>> {
        let every: Vec<Option<Value>> = self.domain.values().map(Some).collect();
        let proposes = |p: Process| !self.card.one_input || p == Process(0);
        let all = self.group.processes();
        all.map(|p| if proposes(p) { every.clone() } else { vec![None] }).collect()
    }

    /// The requirements of the problem.
    pub fn requirements(&self) -> Vec<Requirement<AnyProblem>> {
        AnyRounds::requirements(self.protocol.config())
    }

    /// The requirements by name.
    pub fn named(&self, names: &[&str]) -> Vec<Requirement<AnyProblem>> {
        let mut all = self.requirements();
        all.retain(|one| names.contains(&one.name));
        all
    }

    /// A search of every run, for some requirements.
    pub fn question(
        &self,
        model: Model,
        requirements: Vec<Requirement<AnyProblem>>,
        symmetry: bool,
    ) -> Question<'_, AnyRounds> {
        Question {
            arena: self.arena(),
            model,
            inputs: self.inputs().iter().map(|options| given(options)).collect(),
            faulty: None,
            requirements,
            symmetry,
            budget: Budget::default(),
        }
    }

    /// Searches every run in which processes fail in this way.
    pub fn search(&self, faults: Faults, names: &[&str]) -> Answer<AnyRounds> {
        let question = self.question(Model::of(self.group, faults), self.named(names), true);
        search(&question, 2, &Progress::default())
    }

    /// Searches until a requirement is broken.
    pub fn search_for_a_break(&self, faults: Faults, names: &[&str]) -> Answer<AnyRounds> {
        let model = Model::of(self.group, faults);
        let mut question = self.question(model, self.named(names), true);
        question.budget.after_violation = Some(std::time::Duration::ZERO);
        search(&question, 2, &Progress::default())
    }

    /// What a search says of one of its requirements.
    pub fn tried(answer: &Answer<AnyRounds>, requirement: usize) -> Tried {
        if answer.findings.iter().any(|finding| finding.requirement == requirement) {
            return Tried::Breaks;
        }
        if answer.stopped.is_some() { Tried::Unknown } else { Tried::Holds }
    }

    /// Makes the run of a finding and says whether it breaks the requirement.
    ///
    /// # Errors
    /// If the world does not grant the faults of the finding.
    pub fn breaks_again(
        &self,
        model: &Model,
        requirement: &Requirement<AnyProblem>,
        shown: &Shown<AnyRounds>,
    ) -> Result<bool, String> {
        let (mut script, faulty) = (shown.script.clone(), shown.faulty.clone());
        let done = run(self.arena(), model, &shown.inputs, faulty, &mut script, None)?;
        Ok(requirement.judge(&done.ledger, &done.end).is_err())
    }
}
