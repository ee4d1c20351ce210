//! What traitors can say: a vocabulary for each state of whoever listens, and where messages are
//! signed, only what traitors can sign or have seen signed by others.
//!
//! So with signatures a traitor has a state: all that it was sent. It hears at once whatever is
//! sent to it, and traitors share what they know. Nothing is lost by that: to have heard something
//! earlier takes no word away, and changes nothing for anybody else. What they can say to a process
//! is asked of the vocabulary for each pair of the process's state and of what they know.

use std::collections::BTreeSet;

use quorate_kernel::{Process, Protocol, engine};

use super::{Body, Event, Interner, LocalState};
use crate::network::model::transition::{How, Transition};

impl<P: Protocol> Interner<'_, P> {
    /// The place of a traitor that says its words.
    pub(crate) fn mute(&self) -> Body<P> {
        let is_signed = P::is_signed(self.inquiry.config);
        if is_signed { Body::Spy(BTreeSet::new()) } else { Body::Traitor }
    }

    /// A traitor hears something.
    pub(crate) fn heard(
        &mut self,
        seat: &LocalState<P>,
        seen: &BTreeSet<P::Message>,
        event: &Event<P>,
    ) -> Vec<Transition> {
        let Event::Message { message, .. } = event else { return Vec::new() };
        let mut seen = seen.clone();
        seen.insert(message.clone());
        let seat = self.seat(LocalState { body: Body::Spy(seen), ..seat.clone() });
        vec![Transition {
            seat,
            silent: true,
            how: Box::new(How::default()),
            ..Transition::default()
        }]
    }

    /// What traitors can say to the process of the first seat who know what the others do.
    pub(crate) fn said_by(&mut self, seats: &[u32]) -> Box<[u32]> {
        let [listener, spies @ ..] = seats else { return Box::default() };
        let listener = self.seats[*listener as usize].clone();
        let Body::Up(up) = &listener.body else { return Box::default() };
        let mut seen = BTreeSet::new();
        let mut traitors: Vec<Process> = Vec::new();
        for spy in spies {
            let spy = &self.seats[*spy as usize];
            traitors.push(spy.process);
            if let Body::Spy(heard) = &spy.body {
                seen.extend(heard.iter().cloned());
            }
        }
        let seen: Vec<P::Message> = seen.into_iter().collect();
        let mut all: Vec<u32> = Vec::new();
        for from in traitors {
            let to = listener.process;
            for (message, _) in self.words((from, to), &up.state, listener.beginning, &seen) {
                let word = self.event(Event::Message { from, to, message });
                if !all.contains(&word) {
                    all.push(word);
                }
            }
        }
        all.into()
    }

    /// What traitors can say to a process in this state, as messages.
    pub(crate) fn said_to(&mut self, who: Process, state: &P, beginning: u16) -> Box<[u32]> {
        let mut all = Vec::new();
        for from in self.inquiry.beginnings[usize::from(beginning)].traitors.iter() {
            for (message, _) in self.words((from, who), state, beginning, &[]) {
                all.push(self.event(Event::Message { from, to: who, message }));
            }
        }
        all.into()
    }

    /// The reading of a traitor's vocabulary by which it says a message to the process of a seat.
    pub(crate) fn reading(
        &self,
        seat: u32,
        from: Process,
        (message, seen): (&P::Message, &[P::Message]),
    ) -> Vec<u32> {
        let seat = &self.seats[seat as usize];
        let Body::Up(up) = &seat.body else { return Vec::new() };
        let words = self.words((from, seat.process), &up.state, seat.beginning, seen);
        let said = words.into_iter().find(|(word, _)| word == message);
        said.map(|(_, reading)| reading).unwrap_or_default()
    }

    /// The pens of all traitors of a beginning.
    pub(crate) fn pens(&self, beginning: u16) -> Vec<quorate_kernel::Pen> {
        let traitors = &self.inquiry.beginnings[usize::from(beginning)].traitors;
        traitors.iter().map(engine::pen).collect()
    }
}
