//! Reliable multicast: whoever gets a message passes it on before it delivers it.
//!
//! Problem: multicast. Source: Hadzilacos, Toueg 1993; Coulouris et al. 2012, 15.4.2, eager form.
//! Resilience: any number of crashes, and nothing is known of time.
//!
//! A process that delivers a message has sent it to all others before. So if it is correct, all
//! correct processes get the message.
//!
//! What differs: nothing. A copy goes to all others, the sender included, as in the text.

use alloc::string::String;
use alloc::vec::Vec;
use core::convert::Infallible;

use quorate_kernel::{
    Bound, Claim, Context, Cost, Data, Description, Domain, Faults, Group, Links, Process,
    Protocol, Request, Setup, Timing, Value, Weaker, mutants, rules,
};
use quorate_problems::Multicast;

use super::letter::{Config, Flood, Letter, NEVER, send_others};

rules! {
    SEND = "R-multicast": "send the message to every process, oneself included";
    RELAY = "relay": "pass the first copy of another's message on to all, before delivering it";
    DELIVER = "R-deliver": "deliver the first copy";
}

mutants! {
    DELIVER_FIRST = "delivers-first" breaks RELAY: "delivers first and passes on after: a crash in \
        between, and nobody else ever hears of it", "";
    NO_RELAY = "passes-nothing-on" breaks RELAY: "delivers the first copy, and passes nothing on",
        "";
    AGAIN = "delivers-copies" breaks DELIVER: "delivers every copy, and not only the first", "";
    SOME = "others-only" breaks SEND: "sends to all others, and forgets itself", "";
}

/// The state of one process.
#[derive(Clone, Default, Data)]
pub struct Reliable {
    flood: Flood,
}

impl Protocol for Reliable {
    type Problem = Multicast;
    type Config = Config;
    type Message = Letter;
    type Timer = Infallible;
    type Stable = ();

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, payload: Value, cx: &mut Context<'_, Self>) {
        let Some(id) = self.flood.next(cx.me) else { return };
        cx.cite(SEND);
        match cx.is_flawed(SOME) {
            true => send_others(&Letter { id, payload }, cx),
            false => cx.broadcast(Letter { id, payload }),
        }
    }

    fn on_message(&mut self, from: Process, letter: Letter, cx: &mut Context<'_, Self>) {
        if !letter.is_of(cx.group, cx.config.domain) {
            return;
        }
        let late = from == cx.me && letter.id.sender != cx.me;
        if late && cx.is_flawed(DELIVER_FIRST) {
            cx.cite(RELAY);
            return send_others(&letter, cx);
        }
        let first = if cx.is_flawed(NO_RELAY) || cx.is_flawed(DELIVER_FIRST) {
            self.flood.is_new(letter.id)
        } else {
            self.flood.first(letter.id, &letter, RELAY, cx)
        };
        if first && cx.is_flawed(DELIVER_FIRST) && letter.id.sender != cx.me {
            // A message to oneself: a crash may come before it is taken.
            cx.send(cx.me, letter);
        }
        if first || cx.is_flawed(AGAIN) {
            cx.cite(DELIVER);
            cx.output(letter.delivery());
        }
    }

    fn on_timer(&mut self, never: Infallible, _: &mut Context<'_, Self>) {
        match never {}
    }

    fn describe() -> Description {
        Description {
            aliases: &["r-multicast", "reliable-broadcast"],
            title: "pass it on, then deliver: all correct processes deliver the same",
            source: "Hadzilacos, Toueg 1993; Coulouris et al. 2012, 15.4.2",
            notes: "Relaying comes first: whoever delivers first and relays after may crash in \
                between, and nobody else ever hears of the message. Even so agreement is uniform \
                only over strong links, where what was sent arrives although its sender has \
                crashed. Over links as TCP gives them, what a crashed process sent may be lost: p0 \
                delivers its own message and crashes, and no copy arrives. For uniform agreement \
                over such links see uniform. A chain of f relays, each of which crashes having \
                reached one other, takes f+1 delays; without failures one is enough.",
            timing: Timing::Asynchronous,
            faults: Faults::Crash,
            bound: Bound::ANY,
            rounds: "1 delay; f+1 at worst",
            messages: "n(n-1) for each multicast",
            example: Some(EXAMPLE),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("reliable")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.only_or(&[], Config::NUMBERS)?;
        Config::of(setup)
    }

    fn requests(_: &Setup, config: &Config, inputs: &[Option<Value>]) -> Vec<Request<Value>> {
        config.requests(inputs)
    }

    fn per_sender(_: &Config) -> &'static [&'static str] {
        Multicast::PER_SENDER
    }

    fn calm_ticks(group: Group, config: &Config) -> u64 {
        config.calm(group, u64::from(group.f) + 2)
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        config.only(inputs).map(|_| flood_cost(group))
    }
}

/// What every protocol promises that floods its messages, under any number of crashes.
pub(super) fn flooded(requirement: &'static str) -> Claim {
    Claim::new(requirement, Faults::Crash, Bound::ANY).timed(Timing::Asynchronous)
}

/// What every protocol promises that floods its messages and only puts deliveries off.
pub(super) fn all_flooded() -> Vec<Claim> {
    ["validity", "no-duplication", "integrity", "agreement", "totality", "consistency"]
        .map(flooded)
        .into()
}

/// The run that is shown if nothing is said of what fails.
const EXAMPLE: &str = r#"
title = "The sender crashes half-way: p1 has passed it on, so that p2 delivers too"
inputs = ["1", "-", "-"]
crash = ["p0@0ms:p1"]
"#;

fn claims() -> Vec<Claim> {
    const LOST: &[(Weaker, (u16, u16))] =
        &[(Weaker::Links(Links::Reliable), (2, 1)), (Weaker::Links(Links::Reliable), (3, 1))];
    [
        flooded("validity"),
        flooded("no-duplication"),
        flooded("integrity"),
        flooded("agreement"),
        flooded("uniform-agreement").over(Links::Strong).breaks_under(LOST),
        flooded("totality"),
        flooded("consistency"),
        Claim::new("total-order", Faults::None, NEVER)
            .timed(Timing::Asynchronous)
            .breaks(&[(2, 0)]),
    ]
    .into()
}

/// The sender's copies and everybody's relays; all have it after the first of these.
pub(super) fn flood_cost(group: Group) -> Cost {
    let n = u64::from(group.n);
    Cost { rounds: (n - 1).min(1), messages: n * (n - 1) }
}
