//! What a handler can do with the names of processes.

use quorate_kernel::{Context, Epoch, Group};

use super::context::{TimerUse, Voting, VotingContext, VotingHandlers};
use super::dialogue;
use super::machine::{Audience, Party, Question};
use super::names::{Answers, Name, Votes};
use super::opaque::{Content, Opaque, Shown};
use super::symbols::Meaning;
use crate::formula::Threshold;

impl<H: VotingHandlers> VotingContext<'_, H> {
    /// Returns the name of this process.
    pub fn me(&self) -> Name {
        self.host.name(Party::Itself)
    }

    /// Returns the name of the sender of the message that is being handled.
    ///
    /// # Panics
    /// Outside of [`on_message`](VotingHandlers::on_message).
    pub fn sender(&self) -> Name {
        assert!(self.has_sender, "only on_message has a sender");
        self.host.name(Party::Sender)
    }

    /// Returns the name of the [special](Self::is_special) process. A proof knows nothing of it.
    pub fn special(&self) -> Name {
        self.host.special()
    }

    /// Returns the process that leads an epoch. The processes take turns, and the special one leads
    /// the first. A proof covers every other order too, but no termination and no log.
    pub fn leader_of(&mut self, epoch: Epoch) -> Name {
        self.host.leader_of(epoch)
    }

    /// Sends a message to one process.
    pub fn send(&mut self, receiver: Name, message: H::Message) {
        if !dialogue::is_in_proof() {
            return self.host.send_to(receiver.real, message);
        }

        let audience = match receiver.party() {
            Some(Party::Itself) => Audience::Itself,
            Some(Party::Sender) => Audience::Sender,
            None if receiver.is_owner().unwrap_or_else(dialogue::either) => Audience::Owner,
            None => Audience::NotOwner,
        };
        self.host.send(audience, message);
    }

    /// Sets the timer whose id is made of a name. A proof forgets that name.
    pub fn set_timer_for(&mut self, process: Name, timer: fn(Name) -> H::Timer, ticks: u64) {
        if dialogue::is_in_proof() {
            // This refuses a name that is made of a number, and so may be outside the group.
            process.meaning();
            return self.host.note_timer(timer(Name::of(Meaning::Unknown)), TimerUse::SetOne);
        }
        self.set_timer(timer(process), ticks);
    }

    /// Cancels the timers whose ids are made of the names of the other processes.
    pub fn cancel_timers_for_others(&mut self, timer: fn(Name) -> H::Timer) {
        if dialogue::is_in_proof() {
            for id in dialogue::in_loop(|| timer(Name::of(Meaning::Unknown))) {
                self.host.note_timer(id, TimerUse::CancelSome);
            }
            return;
        }

        for other in self.host.group().others(self.me().real) {
            self.cancel_timer(timer(other.into()));
        }
    }

    /// Returns true if a set has at least so many processes.
    pub fn has_reached(&self, votes: &mut Votes, threshold: &Threshold) -> bool {
        if dialogue::is_in_proof() {
            return register_has_reached(votes, threshold);
        }
        votes.real.len() >= threshold.in_group(self.host.group())
    }

    /// Returns true if at least so many processes have said yes.
    pub fn have_agreed(&self, answers: &mut Answers, threshold: &Threshold) -> bool {
        if dialogue::is_in_proof() {
            return register_has_reached(answers, threshold);
        }
        let agreed = answers.real.values().filter(|agrees| **agrees).count();
        agreed >= threshold.in_group(self.host.group())
    }

    /// Returns true if at least so many processes have answered. A proof covers both results.
    pub fn have_answered(&self, answers: &Answers, threshold: &Threshold) -> bool {
        if dialogue::is_in_proof() {
            return dialogue::either();
        }
        answers.real.len() >= threshold.in_group(self.host.group())
    }

    /// Returns the real group. A proof refuses a step that calls this, except within a figure.
    #[track_caller]
    pub fn real_group(&self) -> Group {
        dialogue::refuse_caller("needs n and f");
        self.host.group()
    }

    /// Runs some code with the context of an ordinary protocol, as a
    /// [sub-protocol](quorate_kernel::SubProtocol) needs. A proof refuses a step that calls this.
    #[track_caller]
    pub fn with_real_context(&mut self, mut code: impl FnMut(&mut Context<'_, Voting<H>>)) {
        dialogue::refuse_caller("needs the real context");
        self.host.with_context(&mut code);
    }

    /// Makes data that only real runs have. As with a figure, a proof does not run `make`.
    pub fn shown<T: Shown>(&self, make: fn(&H::Config, Group) -> T) -> Opaque<T> {
        if dialogue::is_in_proof() {
            return Opaque::of(Meaning::Unknown);
        }
        make(self.config, self.host.group()).into()
    }
}

fn register_has_reached<T: Content>(voters: &mut Opaque<T>, threshold: &Threshold) -> bool {
    dialogue::truth(dialogue::ask(Question::HasAtLeast(voters.register(), threshold.clone())))
}
