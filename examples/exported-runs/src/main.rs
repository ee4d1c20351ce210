//! Two-phase commit, written without Quorate, and tested with the runs that Quorate exports.
//!
//! `exported-runs FOLDER` replays them. With `--forgets`, a participant does not store its vote.

use quorate_testkit::{Draws, Effects, Event, Process, ReplayFailure, replay};

const N: u16 = 3;
const COORDINATOR: u16 = 0;

#[derive(Default)]
struct Disk {
    voted_yes: bool,
    decision: Option<String>,
}

#[derive(Default)]
struct Memory {
    is_willing: Option<bool>,
    is_asked: bool,
    votes: [bool; N as usize],
}

#[derive(Default)]
struct Node {
    me: u16,
    forgets: bool,
    disk: Disk,
    memory: Memory,
    effects: Effects,
}

impl Node {
    fn send(&mut self, to: u16, message: &str) {
        self.effects.sends.push((to, message.into()));
    }

    fn tell_others(&mut self, message: &str) {
        (1..N).for_each(|step| self.send((self.me + step) % N, message));
    }

    fn decide(&mut self, decision: &str) {
        self.disk.decision = Some(decision.into());
        self.effects.outputs.push(decision.into());
        if self.me == COORDINATOR {
            self.tell_others(decision);
        }
    }

    fn vote(&mut self) {
        let leads = self.me == COORDINATOR;
        let Some(yes) = self.memory.is_willing.filter(|_| leads || self.memory.is_asked) else {
            return;
        };
        self.disk.voted_yes |= yes;
        if !leads {
            self.send(COORDINATOR, if yes { "yes" } else { "no" });
        } else if yes {
            self.tell_others("prepare");
            self.send(COORDINATOR, "yes");
        }
        if !yes {
            self.decide("abort");
        }
    }

    fn give_up(&mut self) {
        if self.disk.voted_yes && self.me != COORDINATOR {
            self.tell_others("decided?");
        } else {
            self.decide("abort");
        }
    }

    fn receive(&mut self, from: u16, message: &str) {
        match message {
            _ if self.disk.decision.is_some() => {}
            "prepare" if !self.memory.is_asked => {
                self.memory.is_asked = true;
                self.vote();
            }
            "yes" => {
                self.memory.votes[usize::from(from)] = true;
                if !self.memory.votes.contains(&false) {
                    self.decide("commit");
                }
            }
            "commit" => self.decide("commit"),
            "no" | "abort" => self.decide("abort"),
            "decided?" if !self.disk.voted_yes && self.me != COORDINATOR => self.decide("abort"),
            _ => {}
        }
        if let ("decided?", Some(decision)) = (message, self.disk.decision.clone()) {
            self.send(from, &decision);
        }
    }
}

impl Process for Node {
    fn handle(&mut self, event: &Event, _: &mut Draws) -> Effects {
        match (event, self.disk.decision.clone()) {
            (Event::Start, Some(decision)) => self.decide(&decision),
            (Event::Start, None) if self.disk.voted_yes => self.give_up(),
            (Event::Timeout { .. }, None) => self.give_up(),
            (Event::Receive { from, message }, _) => self.receive(*from, message),
            (Event::Request { input }, None) => {
                self.memory.is_willing = Some(input == "commit");
                self.vote();
            }
            (Event::Crash, _) => {
                self.memory = Memory::default();
                self.disk.voted_yes &= !self.forgets || self.me == COORDINATOR;
            }
            _ => {}
        }
        std::mem::take(&mut self.effects)
    }
}

fn main() -> std::process::ExitCode {
    let folder = std::env::args().nth(1).unwrap_or_else(|| "runs".into());
    let forgets = std::env::args().any(|word| word == "--forgets");
    let result: Result<usize, ReplayFailure> =
        replay(folder, |me| Node { me, forgets, ..Node::default() });
    match &result {
        Ok(runs) => println!("no difference in {runs} runs"),
        Err(failure) => println!("{failure}"),
    }
    if result.is_ok() { 0 } else { 10 }.into()
}
