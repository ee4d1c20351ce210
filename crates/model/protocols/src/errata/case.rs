//! The question that shows an error.

use alloc::format;
use alloc::string::String;

use crate::card::Card;
use crate::museum::{Room, Shows, Way, exhibits};

/// One wrong rule, and the question that shows what it breaks.
#[derive(Clone, Copy, Debug)]
pub struct Case {
    /// The protocol as it was published, and as it was repaired.
    pub form: Form,
    /// The length of the shortest run known. In rounds it is the number of rounds, on a network
    /// that of steps: requests, messages received, timeouts, crashes and restarts. Where something
    /// never comes, these are the steps until the last fault.
    pub length: u64,
    /// The length of the run in the source, with its unit; empty if it tells none.
    pub in_source: &'static str,
}

/// The two forms of a protocol.
#[derive(Clone, Copy, Debug)]
pub enum Form {
    /// As published, it is a mutant of a protocol of the catalogue. The first exhibit of the mutant
    /// that breaks something has the question.
    Mutant {
        /// The protocol.
        protocol: &'static str,
        /// The mutant.
        mutant: &'static str,
    },
    /// As published, it is a protocol of the catalogue under an assumption that is not enough.
    Assumption {
        /// The word that selects the case on the command line.
        name: &'static str,
        /// The protocol and the question under the published assumption.
        published: (&'static str, Room),
        /// The protocol and the question under the one that it needs.
        repaired: (&'static str, Room),
        /// The requirement that breaks.
        requirement: &'static str,
    },
    /// Both are scenarios of the program, each with a schedule that a search does not reach.
    Schedule {
        /// The protocol.
        protocol: &'static str,
        /// The scenario of the published form, which is also the word for the command line.
        published: &'static str,
        /// The scenario of the repaired form.
        repaired: &'static str,
        /// The requirement that breaks.
        requirement: &'static str,
    },
}

/// The runs that a question is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Runs {
    /// Those of a room.
    Room(Room),
    /// The one of a scenario.
    Scenario(&'static str),
}

/// A question about one form of a protocol.
#[derive(Clone, Copy, Debug)]
pub struct Question {
    /// The protocol.
    pub protocol: &'static str,
    /// Which runs.
    pub runs: Runs,
    /// What must hold in them.
    pub requirement: &'static str,
    /// What is wrong with the protocol, by name.
    pub mutant: Option<&'static str>,
}

impl Case {
    /// A mutant of a protocol, and the length of the shortest run that breaks it.
    pub const fn mutant(protocol: &'static str, mutant: &'static str, length: u64) -> Self {
        Self { form: Form::Mutant { protocol, mutant }, length, in_source: "" }
    }

    /// Two scenarios of a protocol: the run of the first, which has so many steps, breaks a
    /// requirement.
    pub const fn schedule(
        protocol: &'static str,
        scenarios: (&'static str, &'static str),
        requirement: &'static str,
        length: u64,
    ) -> Self {
        let (published, repaired) = scenarios;
        let form = Form::Schedule { protocol, published, repaired, requirement };
        Self { form, length, in_source: "" }
    }

    /// A protocol that breaks a requirement under one assumption and keeps it under another.
    pub const fn assumption(
        name: &'static str,
        published: (&'static str, Room),
        repaired: (&'static str, Room),
        requirement: &'static str,
        length: u64,
    ) -> Self {
        let form = Form::Assumption { name, published, repaired, requirement };
        Self { form, length, in_source: "" }
    }

    /// The same, with the length of the run in the source.
    pub const fn in_source(self, in_source: &'static str) -> Self {
        Self { in_source, ..self }
    }

    /// The word that selects the case on the command line: the mutant's name, if it is one.
    pub fn name(&self) -> &'static str {
        match self.form {
            Form::Mutant { mutant, .. } => mutant,
            Form::Assumption { name, .. } => name,
            Form::Schedule { published, .. } => published,
        }
    }

    /// The question about the published form, and the one about the repaired form; `None` if the
    /// museum does not show the mutant.
    pub fn questions(&self) -> Option<(Question, Question)> {
        match self.form {
            Form::Mutant { protocol, mutant } => {
                let mut shown = exhibits(protocol).iter().filter(|one| one.piece == mutant);
                let (room, requirement) = shown.find_map(|one| match one.shows {
                    Shows::Breaks { requirement, .. } => Some((one.room, requirement)),
                    _ => None,
                })?;
                let runs = Runs::Room(room);
                let repaired = Question { protocol, runs, requirement, mutant: None };
                Some((Question { mutant: Some(mutant), ..repaired }, repaired))
            }
            Form::Assumption { published, repaired, requirement, .. } => {
                let ask = |(protocol, room)| {
                    let runs = Runs::Room(room);
                    Question { protocol, runs, requirement, mutant: None }
                };
                Some((ask(published), ask(repaired)))
            }
            Form::Schedule { protocol, published, repaired, requirement } => {
                let ask = |scenario| {
                    let runs = Runs::Scenario(scenario);
                    Question { protocol, runs, requirement, mutant: None }
                };
                Some((ask(published), ask(repaired)))
            }
        }
    }
}

impl Question {
    /// True if it is about synchronous rounds.
    pub fn is_in_rounds(&self) -> bool {
        matches!(self.runs, Runs::Room(room) if room.way == Way::Rounds)
    }

    /// The unit of the length of a run.
    pub fn unit(&self) -> &'static str {
        if self.is_in_rounds() { "round" } else { "step" }
    }

    /// The command that asks it; `card` is that of the protocol.
    pub fn command(&self, card: &Card) -> String {
        let line = match self.runs {
            Runs::Room(room) => room.command(card),
            Runs::Scenario(name) => format!("quorate run {name}"),
        };
        let line = format!("{line} --require {}", self.requirement);
        self.mutant.map_or(line.clone(), |mutant| format!("{line} --mutant {mutant}"))
    }
}
