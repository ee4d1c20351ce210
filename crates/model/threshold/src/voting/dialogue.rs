//! The questions that one step asks the prover.
//!
//! A handler cannot be stopped at a question. If that has no answer yet, the handler goes on with
//! guesses, and its result is dropped. The dialogue belongs to the thread, because `==` and `<` of
//! an [`Opaque`](super::Opaque) ask questions too, and get no context.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::cell::{Cell, RefCell};
use core::panic::Location;

use super::machine::{Answer, Datum, Handle, LogQuestion, Party, Question, Reply};

/// The most questions that a handler may ask after one that has no answer.
const GUESSES_MAX: usize = 1_000;

/// The most looks at real data in one step. After the first, the handler goes on with blank data.
/// A recursion of this depth fits on the stack.
const LOOKS_MAX: usize = 100;

/// The most choices within the code for one of many receivers.
const LOCAL_CHOICES_MAX: usize = 8;

/// What a proof follows of the log of a process.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Followed {
    /// There is no log.
    #[default]
    Nothing,
    /// It follows the classes of whole chains.
    Chains,
    /// It follows the marked slot.
    Slot,
}

/// The answers to [`either`] in one run of some code, which the prover does not hear of.
#[derive(Default)]
struct LocalChoices {
    answers: Vec<bool>,
    used: usize,
}

/// What the current thread is running.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Running {
    /// Anything but the following, and so also a handler in a real group.
    Engine,
    /// A handler, for the prover.
    Handler,
    /// A [`Visit`] of the symbols of a datum.
    Visit,
}

/// The state of one pass over the symbols of a datum.
#[derive(Default)]
pub(super) struct Visit {
    pub(super) is_loading: bool,
    /// Whether the datum is a message whose form the proof of consensus looks at.
    pub(super) needs_form: bool,
    /// Whether the datum has an opaque part that is no name.
    pub(super) has_data: bool,
    /// Whether the datum has an entry that passes for applied.
    pub(super) has_applied: bool,
    /// The names, registers and handles that are still to be loaded, or that have been found.
    pub(super) parts: Datum,
    pub(super) count: u16,
    /// If each handle has a variable of its own, the variable of the next one.
    pub(super) next_slot: Option<u8>,
    /// Each of those variables that gets a new handle.
    pub(super) changed_slots: Vec<(u8, Handle)>,
}

#[derive(Default)]
pub(super) struct Dialogue {
    answers: Vec<Answer>,
    /// The number of questions so far.
    asked: usize,
    /// The number of looks at real data so far.
    looks: usize,
    /// The first reason why the step cannot be completed.
    interruption: Option<Reply>,
    pub(super) followed: Followed,
    /// The questions that have only one true answer, and so are asked only once.
    facts: Vec<(Question, Answer)>,
    /// It is set while the handler makes one message for each of many receivers.
    loop_choices: Option<LocalChoices>,
    /// The number of histories that have got a version.
    versions: u8,
    /// Whether the step has found a quorum to have the marked slot.
    pub(super) has_found_copies: bool,
    pub(super) visit: Visit,
}

impl Dialogue {
    /// Returns a number that no other history of this step has, and that is not 0.
    pub(super) fn new_version(&mut self) -> u8 {
        if self.versions == u8::MAX {
            self.interruption.get_or_insert(Reply::Refuses("a step has too many histories".into()));
        }
        self.versions = self.versions.saturating_add(1);
        self.versions
    }
}

#[cfg(not(target_os = "none"))]
mod thread {
    extern crate std;

    use super::{Cell, Dialogue, RefCell, Running};

    std::thread_local! {
        static RUNNING: Cell<Running> = const { Cell::new(Running::Engine) };
        static DIALOGUE: RefCell<Dialogue> = RefCell::default();
    }

    #[inline]
    pub(super) fn with_running<T>(access: impl FnOnce(&Cell<Running>) -> T) -> T {
        RUNNING.with(access)
    }

    pub(super) fn with_dialogue<T>(access: impl FnOnce(&RefCell<Dialogue>) -> T) -> T {
        DIALOGUE.with(access)
    }
}

/// No prover runs on a machine without an operating system.
#[cfg(target_os = "none")]
mod thread {
    use super::{Cell, Dialogue, RefCell, Running};

    pub(super) fn with_running<T>(access: impl FnOnce(&Cell<Running>) -> T) -> T {
        access(&Cell::new(Running::Engine))
    }

    pub(super) fn with_dialogue<T>(access: impl FnOnce(&RefCell<Dialogue>) -> T) -> T {
        access(&RefCell::default())
    }
}

pub(super) fn with<T>(access: impl FnOnce(&mut Dialogue) -> T) -> T {
    thread::with_dialogue(|dialogue| access(&mut dialogue.borrow_mut()))
}

#[inline]
pub(super) fn running() -> Running {
    thread::with_running(Cell::get)
}

/// Returns true if a handler is running for the prover. Each operation on opaque data asks this.
#[inline]
pub(super) fn is_in_proof() -> bool {
    match running() {
        Running::Engine => false,
        Running::Handler => true,
        Running::Visit => {
            refuse_sorting();
            false
        }
    }
}

/// A set or a map sorts itself anew in a visit. If that needs opaque data, which is blank by then,
/// its members may change their order or be merged.
#[cold]
fn refuse_sorting() {
    refuse("a set or a map is sorted by indices, names or logs; keep those in a `Vec`".into());
}

/// Runs some code, and then restores what was running before, also after a panic.
pub(super) fn run_as<T>(running: Running, code: impl FnOnce() -> T) -> T {
    struct Restore(Running);

    impl Drop for Restore {
        fn drop(&mut self) {
            thread::with_running(|current| current.set(self.0));
        }
    }

    let _restore = Restore(thread::with_running(|current| current.replace(running)));
    code()
}

/// Begins a step whose first questions get these answers.
pub(super) fn begin(answers: &[Answer], followed: Followed) {
    with(|dialogue| {
        dialogue.answers.clear();
        dialogue.answers.extend_from_slice(answers);
        dialogue.facts.clear();
        dialogue.asked = 0;
        dialogue.looks = 0;
        dialogue.interruption = None;
        dialogue.followed = followed;
        dialogue.loop_choices = None;
        dialogue.versions = 0;
        dialogue.has_found_copies = false;
    });
}

/// Returns true if a handler is running for a prover that follows this of its log.
#[inline]
pub(super) fn follows(wanted: Followed) -> bool {
    is_in_proof() && with(|dialogue| dialogue.followed == wanted)
}

/// Refuses a handler that has some data, unless the proof follows this of its log.
pub(super) fn require(wanted: Followed, noun: &str) {
    if with(|dialogue| dialogue.followed != wanted) {
        refuse(format!("a handler has {noun}, which does not fit its problem or its stable log"));
    }
}

pub(super) fn is_interrupted() -> bool {
    with(|dialogue| dialogue.interruption.is_some())
}

/// Ends a step. Returns the reason why it is not complete, if there is one.
pub(super) fn end() -> Option<Reply> {
    with(|dialogue| dialogue.interruption.take())
}

/// Notes that the handler is not anonymous.
pub(super) fn refuse(why: String) {
    with(|dialogue| _ = dialogue.interruption.get_or_insert(Reply::Refuses(why)));
}

/// Notes that the calling line of a handler does what no proof can follow, if this is a proof.
#[track_caller]
#[inline]
pub(super) fn refuse_caller(what: &str) {
    if is_in_proof() {
        let place = Location::caller();
        let file = place.file().rsplit(['/', '\\']).next().unwrap_or_default();
        refuse(format!("line {} of {file} {what}", place.line()));

        // A loop or a recursion may never end on blank data. The caller catches the panic.
        let looks = with(|dialogue| {
            dialogue.looks += 1;
            dialogue.looks
        });
        assert!(looks <= LOOKS_MAX, "the step looks at real data again and again");
    }
}

/// Notes that the step fails with this text.
pub(super) fn fail(text: &str) {
    with(|dialogue| _ = dialogue.interruption.get_or_insert(Reply::Fails(text.into())));
}

/// Runs the code that makes the message for one of many receivers, and returns all its results. An
/// answer could differ between receivers. So the code is run with both answers to each [`either`],
/// and may ask the prover only what is the same for all.
pub(super) fn in_loop<T>(code: impl Fn() -> T) -> Vec<T> {
    let mut results = Vec::new();
    let mut answers = Vec::new();
    loop {
        let choices = LocalChoices { answers, used: 0 };
        let outer = with(|dialogue| dialogue.loop_choices.replace(choices));
        results.push(code());
        let choices = with(|dialogue| core::mem::replace(&mut dialogue.loop_choices, outer));

        // The answers count upwards, like the digits of a number.
        answers = choices.expect("it was set for the code").answers;
        let Some(last) = answers.iter().rposition(|answer| !answer) else { return results };
        answers.truncate(last);
        answers.push(true);
    }
}

/// Returns the answer to a question, if it has been given.
pub(super) fn ask(question: Question) -> Option<Answer> {
    let (answer, has_guessed_too_much) = with(|dialogue| {
        let is_for_all =
            matches!(question, Question::Variable(_) | Question::Log(LogQuestion::Empty));
        if dialogue.loop_choices.is_some() && !is_for_all {
            let why = "a message for each process or command depends on a comparison; make that \
                before";
            dialogue.interruption.get_or_insert(Reply::Refuses(why.into()));
        }

        // The answers are those of the questions before the interruption.
        let answer = dialogue.answers.get(dialogue.asked).cloned();
        let answer = answer.filter(|_| dialogue.interruption.is_none());
        if answer.is_none() {
            dialogue.interruption.get_or_insert(Reply::Asks(question));
        }
        dialogue.asked += 1;
        (answer, dialogue.asked > dialogue.answers.len() + GUESSES_MAX)
    });

    // This ends a loop that the guesses never leave. The caller catches the panic.
    assert!(!has_guessed_too_much, "the step has too many questions");
    answer
}

/// Returns the answer that a [`fact`] has had in this step.
pub(super) fn known_fact(question: &Question) -> Option<Answer> {
    with(|dialogue| {
        let known = dialogue.facts.iter().find(|(asked, _)| asked == question);
        known.map(|(_, answer)| answer.clone())
    })
}

/// Does what [`ask`] does, for a question that has only one true answer within a step.
pub(super) fn fact(question: Question) -> Option<Answer> {
    if let Some(known) = known_fact(&question) {
        return Some(known);
    }

    let answer = ask(question.clone())?;
    with(|dialogue| dialogue.facts.push((question, answer.clone())));
    Some(answer)
}

/// Returns the content of a variable, if it has been given.
pub(super) fn content(variable: usize) -> Option<Datum> {
    match fact(Question::Variable(variable)) {
        Some(Answer::Content(datum)) => Some(datum),
        _ => None,
    }
}

pub(super) fn number(answer: Option<Answer>, guess: u64) -> u64 {
    match answer {
        Some(Answer::Number(number)) => number,
        _ => guess,
    }
}

pub(super) fn truth(answer: Option<Answer>) -> bool {
    answer == Some(Answer::Truth(true))
}

/// Returns each answer in some execution of the step.
pub(super) fn either() -> bool {
    let local = with(|dialogue| {
        let choices = dialogue.loop_choices.as_mut()?;
        if choices.used == LOCAL_CHOICES_MAX {
            return None;
        }
        if choices.used == choices.answers.len() {
            choices.answers.push(false);
        }
        choices.used += 1;
        Some(choices.answers[choices.used - 1])
    });
    if let Some(answer) = local {
        return answer;
    }

    number(ask(Question::Choice(2)), 0) == 1
}

pub(super) fn new_register() -> u8 {
    number(ask(Question::NewVoters), 0) as u8
}

/// Returns the handle that is the one true answer to a question.
pub(super) fn handle(question: LogQuestion) -> u8 {
    require(Followed::Chains, "a log or an index");
    number(fact(Question::Log(question)), 0) as u8
}

pub(super) fn is_owner(party: Party) -> bool {
    truth(fact(Question::IsOwner(party)))
}
