//! Runs random programs of the operations on real data and on its classes. Some execution on the
//! classes must do what the real one does, for each marked slot.

mod operands;

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::cell::OnceCell;

use quorate_kernel::engine::{self, HandlerEvent, epoch_of};
use quorate_kernel::{
    Annotations, Data, Domain, Effects, FirstChoice, Group, Mutation, Process, ProcessSet,
    Protocol, Setup, Stable, Value,
};
use quorate_problems::{LogOutput, ReplicatedLog};
use rand_core::SeedableRng;
use rand_pcg::Pcg64;

use self::operands::{C, Operands, Random, Slot, includes, meaning};
use super::context::LogEffect;
use super::dialogue::{self, Followed};
use super::machine::{Answer, Party, Question, Reply};
use super::patterns::Patterns;
use super::recorder::Recorder;
use super::step::run_handler;
use super::*;
use crate::Threshold;

const GROUP: Group = Group { n: 3, f: 1 };
const ME: Process = Process(0);
const SENDER: Process = Process(1);

type Output = LogOutput;

/// A slot with its proposal, or else the order to run a program.
#[derive(Clone, Data)]
enum Note {
    Slot(Index, Proposal),
    Run(Vec<u8>),
}

/// Defines handlers that run a program on the operands of their disk, and store the results.
macro_rules! probe {
    ($probe:ident, $disk:ident, $log:ident: $form:ty, $operate:ident) => {
        #[derive(Clone, Data)]
        struct $probe;

        #[derive(Clone, Default, Data)]
        struct $disk(Operands);

        impl From<Operands> for $disk {
            fn from(operands: Operands) -> Self {
                Self(operands)
            }
        }

        impl From<$disk> for Operands {
            fn from(disk: $disk) -> Self {
                disk.0
            }
        }

        impl Stable for $disk {
            type Record = Operands;

            fn apply(&mut self, record: &Operands) {
                dialogue::run_as(dialogue::Running::Engine, || self.0 = record.clone());
            }
        }

        impl WithLog for $disk {
            type Log = $form;

            fn log(&self) -> &$form {
                &self.0.$log
            }
        }

        impl VotingHandlers for $probe {
            type Problem = ReplicatedLog;
            type Message = Note;
            type Config = ();
            type Timer = ();
            type Stable = $disk;
            type Tally = NoVoters;

            fn configure(_: &Setup) -> Result<(), String> {
                Ok(())
            }

            fn start(_: &mut VotingContext<'_, Self>) -> Self {
                Self
            }

            fn on_message(&mut self, note: Note, cx: &mut VotingContext<'_, Self>) {
                let Note::Run(program) = note else { return };

                // A handler may copy no table, but the engine may.
                let copy = |cx: &VotingContext<'_, Self>| {
                    dialogue::run_as(dialogue::Running::Engine, || cx.stable().0.clone())
                };
                let mut operands = copy(cx);
                for operation in program {
                    $operate(operation, &mut operands, cx);
                }
                dialogue::run_as(dialogue::Running::Engine, || cx.persist(operands));
            }
        }
    };
}

probe!(OfHistory, HistoryDisk, history: History, on_history);
probe!(OfVotes, VotesDisk, votes: SlotVotes, on_votes);

const OPERATIONS: u64 = 20;

fn on_indices(operation: u8, data: &mut Operands) {
    match operation {
        0 => data.index = data.index.next(),
        1 => data.index = data.index.previous(),
        2 => data.index = data.index.min(data.other_index),
        3 => data.index = data.index.max(data.other_index),
        4 => data.truths.push(data.index < data.other_index),
        5 => data.truths.push(data.index == data.other_index),
        _ => core::mem::swap(&mut data.index, &mut data.other_index),
    }
}

fn on_history(operation: u8, data: &mut Operands, cx: &mut VotingContext<'_, OfHistory>) {
    let (epoch, majority) = (epoch_of(data.ballot), Threshold::majority());
    match operation {
        ..7 => on_indices(operation, data),
        7 => data.index = data.history.last_index(),
        8 => data.transaction = Transaction::new(Default::default(), data.command),
        9 => data.history.apply(&data.history.change_into(&data.other_history)),
        10 | 11 => {
            let change = data.other_history.appending(data.index, data.transaction);
            data.truths.push(change.is_some());
            change.iter().for_each(|change| data.other_history.apply(change));
        }
        12 => data.copies.raise(cx.sender(), data.index),
        13 | 14 => data.index = cx.reached_by(&mut data.copies, &majority),
        15 => cx.apply(data.other_index, data.index),
        16 | 17 => data.reports.add(cx.sender(), epoch, data.other_history.clone()),
        // The latest may be taken only once.
        _ if data.truths.is_empty() => {
            let stored = (operation == 18).then_some((epoch, &data.history));
            let latest = cx.latest_of_quorum(&mut data.reports, stored, &majority);
            data.truths.push(latest.is_some());
            latest.into_iter().for_each(|latest| data.other_history = latest);
        }
        _ => {}
    }
}

fn on_votes(operation: u8, data: &mut Operands, cx: &mut VotingContext<'_, OfVotes>) {
    let (index, other, ballot) = (data.index, data.other_index, data.ballot);
    match operation {
        0 | 1 => on_indices(6 * operation, data),
        2 => data.truths.push(data.votes.is_below(index, ballot)),
        3 => data.truths.push(data.votes.is_in(index, ballot)),
        4 => data.votes.insert(index, ballot, data.proposal),
        5 => data.proposal = Proposal::new(data.command),
        6 => data.index = data.votes.last_slot(),
        7 => data.index = data.reported.last_slot(),
        8 => data.index = data.chosen.last_slot(),
        9 => data.reported = data.votes.after(index),
        10 => data.votes.raise(&data.reported),
        11 => data.proposals = data.votes.filled(other, index),
        12 => data.proposals = data.votes.consecutive(other, index, Some(ballot)),
        13 => data.proposals = data.votes.consecutive(other, index, None),
        14 => data.proposals = data.chosen.after(index),
        15 | 16 => cx.learn(&mut data.chosen, &data.proposals, ballot),
        17 => data.acceptors.add(index, cx.sender()),
        18 => data.index = cx.accepted_through(&mut data.acceptors, other, &Threshold::majority()),
        _ => cx.send_each_slot(&OfVotes, &data.proposals, |_, slot, entry| Note::Slot(slot, entry)),
    }
}

trait Probe:
    VotingHandlers<
        Problem = ReplicatedLog,
        Message = Note,
        Config = (),
        Stable: From<Operands> + Into<Operands>,
    >
{
    const NEW: Self;
    /// The output of the marked entry.
    fn marked(slot: u64) -> Output;
}

impl Probe for OfHistory {
    const NEW: Self = Self;

    fn marked(slot: u64) -> Output {
        LogOutput::Command { slot, client: ME, number: 0, payload: Value(0) }
    }
}

impl Probe for OfVotes {
    const NEW: Self = Self;

    fn marked(slot: u64) -> Output {
        LogOutput::Noop { slot }
    }
}

/// Returns the operands after a real run of a program, its messages and its outputs.
fn run_really<H: Probe>(program: &[u8], before: &Operands) -> (Operands, Vec<Note>, Vec<Output>) {
    let config = Voting::<H>::configure(&Setup::of(GROUP, Domain::BINARY)).expect("it takes any");
    let (mut state, mut disk) = (None, H::Stable::from(before.clone()));
    let (mut sends, mut outputs) = Default::default();

    for event in [HandlerEvent::Boot, HandlerEvent::Message(SENDER, Note::Run(program.into()))] {
        let (mut effects, notes) = (Effects::<Voting<H>>::default(), Annotations::new(false));
        let who = (ME, GROUP, &config);
        engine::step(who, &mut state, event, &mut disk, &mut effects, &mut FirstChoice, &notes);

        let mut released = effects.store(|_| Ok::<(), ()>(())).expect("nothing fails");
        sends = Vec::from_iter(released.sends().map(|(_, note)| note));
        outputs = Vec::from_iter(released.outputs());
    }
    (disk.into(), sends, outputs)
}

/// Returns each true answer to a question, with the members of the registers after it.
fn answers(question: Question, mut members: Vec<ProcessSet>) -> Vec<(Answer, Vec<ProcessSet>)> {
    let is_quorum = |register: u8| members[usize::from(register)].len() >= 2;
    let all = match question {
        Question::Choice(2) => alloc::vec![Answer::Number(0), Answer::Number(1)],
        Question::Place(ballot) => {
            alloc::vec![Answer::Number(u64::from(ballot >= C) + u64::from(ballot > C))]
        }
        Question::HasAtLeast(register, _) => alloc::vec![Answer::Truth(is_quorum(register))],
        Question::HasCopies(register, _) => {
            alloc::vec![Answer::Truth(false), Answer::Truth(is_quorum(register))]
        }
        Question::Add(register, party) => {
            members[usize::from(register)].insert(if party == Party::Itself { ME } else { SENDER });
            alloc::vec![Answer::Done]
        }
        other => panic!("no operation asks {other:?}"),
    };
    all.into_iter().map(|answer| (answer, members.clone())).collect()
}

/// Checks one program. Returns true if it has applied an entry in the marked slot.
fn check<H: Probe>(program: &[u8], before: &Operands, slot: Slot, classes: &Operands) -> bool {
    let (after, sends, outputs) = run_really::<H>(program, before);
    let is_of_slot = |output: &&Output| match output {
        LogOutput::Noop { slot: at } | LogOutput::Command { slot: at, .. } => *at == slot.0,
        _ => false,
    };
    let applied = outputs.iter().find(is_of_slot).map(|output| {
        // A command that is chosen again has the output of a no-op.
        let is_noop = after.chosen.real.get(slot.0 as usize - 1).is_none_or(Option::is_none);
        *output == H::marked(slot.0) && (is_noop || matches!(output, LogOutput::Command { .. }))
    });

    let patterns = Patterns::default();
    let mut pending = alloc::vec![(Vec::new(), slot.members(before))];
    while let Some((given, members)) = pending.pop() {
        let mut recorder = Recorder::<H> {
            patterns: &patterns,
            mutation: Mutation::None,
            has_first_leader: false,
            registers: BTreeMap::new(),
            disk_variable: 0,
            first_disk: OnceCell::from(H::Stable::from(classes.clone())),
            disks: Vec::new(),
            records: Vec::new(),
            sends: Vec::new(),
            timers: Vec::new(),
            outputs: Vec::new(),
            log_effects: Vec::new(),
        };
        dialogue::begin(&given, Followed::Slot);
        let (mut probe, cx) =
            (H::NEW, &mut VotingContext { config: &(), host: &mut recorder, has_sender: true });
        run_handler(|| probe.on_message(Note::Run(program.into()), cx)).expect("it is opaque");

        match dialogue::end() {
            Some(Reply::Asks(question)) => {
                for (answer, members) in answers(question, members) {
                    pending.push(([&given[..], &[answer]].concat(), members));
                }
                continue;
            }
            Some(reply) => panic!("{program:?} gets {reply:?}"),
            None => {}
        }

        let has_output = |is_marked| {
            recorder.log_effects.iter().any(|effect| match effect {
                LogEffect::Applied(entry) => entry.is_marked == is_marked,
                _ => false,
            })
        };
        let is_sent = |real: &Note| {
            recorder.sends.iter().any(|(_, class)| match (class, real) {
                (Note::Slot(index, entry), Note::Slot(real_index, real_entry)) => {
                    includes(meaning(index), slot.index(*real_index))
                        && includes(meaning(entry), Slot::proposal(*real_entry))
                }
                _ => false,
            })
        };
        let has_members = slot
            .members(&after)
            .iter()
            .zip(&members)
            .all(|(real, followed)| real.iter().all(|member| followed.contains(member)));

        let classes: Operands = recorder.disks.last().expect("it has a record").clone().into();
        let is_spent = meaning(&classes.reports) == symbols::Meaning::Unknown;
        if slot.covers(&classes, &after)
            && applied.is_none_or(has_output)
            && sends.iter().all(is_sent)
            && (has_members || is_spent)
        {
            return applied.is_some();
        }
    }
    panic!("no execution of {program:?} with {slot:?} leads from {before:?} to {after:?}");
}

fn check_programs<H: Probe>() {
    let mut applying = 0;
    for seed in quorate_seeds::seeds(3_000, 1_000_000) {
        let mut random = Random(Pcg64::seed_from_u64(seed));
        let length = 1 + random.below(4);
        let program = Vec::from_iter((0..length).map(|_| random.below(OPERATIONS) as u8));

        let (before, slot) = (random.operands(), Slot(1 + random.below(3)));
        let classes = slot.classes(&before, &mut random);
        applying += usize::from(check::<H>(&program, &before, slot, &classes));
    }
    assert!(applying > 20, "only {applying} programs apply an entry in the marked slot");
}

#[test]
fn the_classes_of_a_history_allow_all_that_real_ones_do() {
    check_programs::<OfHistory>();
}

#[test]
fn the_classes_of_votes_by_slot_allow_all_that_real_ones_do() {
    check_programs::<OfVotes>();
}
