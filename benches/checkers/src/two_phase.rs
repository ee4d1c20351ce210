//! Two-phase commit (Gray and Lamport 2006, section 3) as a Stateright model, represented as in
//! Stateright's own example: vectors of states and a set of messages.

use std::collections::BTreeSet;

use stateright::{Model, Property};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum ParticipantState {
    Working,
    Prepared,
    Committed,
    Aborted,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum CommitMessage {
    Prepared(usize),
    Commit,
    Abort,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct State {
    resources: Vec<ParticipantState>,
    manager: ParticipantState,
    prepared: Vec<bool>,
    sent: BTreeSet<CommitMessage>,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Step {
    Commit,
    Abort,
    ReceivePrepared(usize),
    Prepare(usize),
    ChooseAbort(usize),
    ReceiveCommit(usize),
    ReceiveAbort(usize),
}

/// The two-phase commit model with a given number of resource managers.
#[derive(Clone)]
pub(crate) struct TwoPhaseCommit {
    pub(crate) managers: usize,
}

impl Model for TwoPhaseCommit {
    type State = State;
    type Action = Step;

    fn init_states(&self) -> Vec<State> {
        vec![State {
            resources: vec![ParticipantState::Working; self.managers],
            manager: ParticipantState::Working,
            prepared: vec![false; self.managers],
            sent: BTreeSet::new(),
        }]
    }

    fn actions(&self, state: &State, steps: &mut Vec<Step>) {
        let open = state.manager == ParticipantState::Working;
        if open {
            steps.push(Step::Abort);
            if state.prepared.iter().all(|prepared| *prepared) {
                steps.push(Step::Commit);
            }
        }
        let (commit, abort) = (
            state.sent.contains(&CommitMessage::Commit),
            state.sent.contains(&CommitMessage::Abort),
        );
        for at in 0..self.managers {
            if open && state.sent.contains(&CommitMessage::Prepared(at)) {
                steps.push(Step::ReceivePrepared(at));
            }
            if state.resources[at] == ParticipantState::Working {
                steps.extend([Step::Prepare(at), Step::ChooseAbort(at)]);
            }
            steps.extend(commit.then_some(Step::ReceiveCommit(at)));
            steps.extend(abort.then_some(Step::ReceiveAbort(at)));
        }
    }

    fn next_state(&self, state: &State, step: Step) -> Option<State> {
        let mut next = state.clone();
        match step {
            Step::Commit => {
                next.manager = ParticipantState::Committed;
                next.sent.insert(CommitMessage::Commit);
            }
            Step::Abort => {
                next.manager = ParticipantState::Aborted;
                next.sent.insert(CommitMessage::Abort);
            }
            Step::ReceivePrepared(at) => next.prepared[at] = true,
            Step::Prepare(at) => {
                next.resources[at] = ParticipantState::Prepared;
                next.sent.insert(CommitMessage::Prepared(at));
            }
            Step::ChooseAbort(at) | Step::ReceiveAbort(at) => {
                next.resources[at] = ParticipantState::Aborted
            }
            Step::ReceiveCommit(at) => next.resources[at] = ParticipantState::Committed,
        }
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("agreement", |_, state: &State| {
            let any = |wanted| state.resources.contains(&wanted);
            !(any(ParticipantState::Committed) && any(ParticipantState::Aborted))
        })]
    }
}
