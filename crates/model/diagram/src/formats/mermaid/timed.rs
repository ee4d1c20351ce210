//! The sequence of a run in time: what arrives, in order, and what happens between.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::{Event, What};

use super::{Diagram, LABEL_MAX, escape, note_over};
use crate::canvas::Ink;
use crate::clock::Clock;
use crate::fit;
use crate::steps::{Border, Step, borders, steps};
use crate::words;

impl<'a> Diagram<'a, '_> {
    /// Every step as an arrow or a note.
    pub(super) fn timed(&mut self) {
        let mut last = None;
        for (_, event, value) in self.scene.inputs() {
            self.line(&note_over(event.process, &format!("is given {value}")));
        }
        for step in steps(self.scene) {
            if self.full() {
                self.left_out += 1;
                continue;
            }
            for Border { at, words, is_round } in borders(self.scene, last, step.time) {
                let time = self.clock().span(at);
                self.note_across(&[if is_round { words } else { format!("{time}: {words}") }]);
            }
            last = Some(step.time);
            if let Some((_, event)) = step.cause() {
                self.cause(&step, event);
            }
            for (_, event) in step.events.iter().skip(1) {
                if let What::Lost { .. } = event.what {
                    let time = self.clock().span(step.time);
                    self.passage(&step, event, &time);
                }
            }
            self.conclusions(&step);
        }
        let flying = self.scene.flying();
        if flying > 0 && !self.full() {
            let messages = words::number(flying as u64, "message");
            self.note_across(&[format!("{messages} still on the way at the end")]);
        }
    }

    fn clock(&self) -> Clock {
        Clock::of(&self.scene.trace.header)
    }

    fn cause(&mut self, step: &Step<'a>, event: &'a Event) {
        let time = self.clock().span(step.time);
        match &event.what {
            What::Receive { .. } | What::Again { .. } | What::Missed { .. } | What::Lost { .. } => {
                self.passage(step, event, &time)
            }
            What::Cut { .. } | What::Heal { .. } => {
                self.note_across(&[format!("{time}: {}", step.comes(self.scene))]);
            }
            _ => {
                let words = format!("{time}: {}", words::predicate(self.scene, event));
                self.line(&note_over(step.process, &words));
            }
        }
    }

    /// The arrow of a message that arrives, or does not.
    fn passage(&mut self, step: &Step<'a>, event: &'a Event, time: &str) {
        let Some(message) = self.scene.arriving(event) else {
            let words = format!("{time}: {}", words::predicate(self.scene, event));
            return self.line(&note_over(step.process, &words));
        };
        if message.from == message.to {
            return;
        }
        let (arrow, remark) = match &event.what {
            What::Lost { cause, .. } => ("--x", words::loss(cause)),
            What::Missed { .. } => ("--x", String::from("a receive omission")),
            What::Again { .. } => ("--)", String::from("once more")),
            _ => ("-)", String::new()),
        };
        let mut label = self.said(&message);
        words::push(&mut label, &remark);
        let start = self.clock().span(self.scene.when(message.at));
        let label = format!("{} ({start} → {time})", fit::cut(&label, LABEL_MAX));
        let (from, to) = (message.from, message.to);
        self.line(&format!("    p{from}{arrow}p{to}: {}", escape(&label)));
    }

    /// What the process concludes, and what else is worth a note: no message, record or lot.
    fn conclusions(&mut self, step: &Step<'a>) {
        let mut lines: Vec<String> = step
            .doings(self.scene)
            .into_iter()
            .filter(|(ink, _)| !matches!(ink, Ink::Plain))
            .map(|(_, words)| words)
            .collect();
        lines.extend(step.outcomes().map(|(_, event)| words::predicate(self.scene, event)));
        for line in lines {
            self.line(&note_over(step.process, &line));
        }
    }
}
