//! An adapter for `foca` (SWIM), with its settings for a LAN. All members know each other at first.
//!
//! It states who each member takes for alive. With `--no-deaths` it also states that none is ever
//! declared down, which can hold only under synchrony and without faults.

use std::collections::BTreeMap;
use std::time::Duration;

use foca::{AccumulatingRuntime, Codec as _, Config, Foca, NoCustomBroadcast, PostcardCodec};
use foca::{State, Timer};
use quorate_node::{Node, Out, say};
use rand::SeedableRng as _;
use rand::rngs::SmallRng;
use serde::{Deserialize, Serialize};

/// A member that was declared down comes back with the next generation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Id {
    member: u64,
    generation: u32,
}

impl std::fmt::Debug for Id {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "p{}.{}", self.member, self.generation)
    }
}

impl foca::Identity for Id {
    type Addr = u64;

    fn renew(&self) -> Option<Self> {
        Some(Self { generation: self.generation + 1, ..*self })
    }

    fn addr(&self) -> u64 {
        self.member
    }

    fn win_addr_conflict(&self, other: &Self) -> bool {
        self.generation > other.generation
    }
}

struct Member {
    node: Foca<Id, PostcardCodec, SmallRng, NoCustomBroadcast>,
    runtime: AccumulatingRuntime<Id>,
    /// The library cancels no timer, so each gets a name of its own.
    timers: BTreeMap<String, (Duration, Timer<Id>)>,
    timers_set: u32,
    /// The others, through which it joins again.
    seeds: Vec<Id>,
}

impl Node for Member {
    type Message = Vec<u8>;
    type Disk = ();

    const NAME: &str = "foca 2.0.0";
    const LINKS: &str = "lossy";
    const RESTARTS: bool = false;
    const CALLS: &[&str] = &[];
    const EXACT_DURATIONS: bool = true;

    fn boot(me: u64, n: u64, _: Option<()>) -> Self {
        // Forgetting a dead member would take a day.
        let config = Config {
            remove_down_after: None,
            ..Config::new_lan((n as u32).try_into().expect("a group has a member"))
        };
        let id = |member| Id { member, generation: 0 };
        let mut node = Foca::new(id(me), config, SmallRng::seed_from_u64(me), PostcardCodec);
        let mut runtime = AccumulatingRuntime::new();
        node.apply_many((0..n).map(id).map(foca::Member::alive), false, &mut runtime).unwrap();
        let seeds = (0..n).filter(|other| *other != me).map(id).collect();
        Self { node, runtime, timers: BTreeMap::new(), timers_set: 0, seeds }
    }

    fn receive(&mut self, _: u64, message: Vec<u8>, _: &mut Out<Self>) {
        // An error says that the message was dropped, as one for an earlier generation is.
        let _ = self.node.handle_data(&message, &mut self.runtime);
    }

    fn timer(&mut self, name: &str, _: &mut Out<Self>) {
        match self.timers.remove(name) {
            Some((_, timer)) => _ = self.node.handle_timer(timer, &mut self.runtime),
            None => {
                self.seeds.iter().for_each(|seed| _ = self.node.announce(*seed, &mut self.runtime))
            }
        }
    }

    fn flush(&mut self, out: &mut Out<Self>) {
        while let Some((to, message)) = self.runtime.to_send() {
            out.send(to.member, message.to_vec());
        }
        while let Some((duration, timer)) = self.runtime.to_schedule() {
            let kind = String::from_iter(
                format!("{timer:?}").chars().take_while(char::is_ascii_alphabetic),
            );
            self.timers_set += 1;
            self.timers.insert(format!("{kind}/{}", self.timers_set), (duration, timer));
        }
        while self.runtime.to_notify().is_some() {}
    }

    fn describe(&self, out: &mut Out<Self>) {
        for (name, (duration, _)) in &self.timers {
            say!(out, "timer {name} {}", duration.as_millis());
        }
        // A node that has lost the group stops all its timers, and its user must announce it again.
        if !self.timers.values().any(|(_, timer)| matches!(timer, Timer::ProbeRandomMember(_))) {
            say!(out, "timer Rejoin 1000");
        }
        let others = self.node.iter_members().map(|member| *member.id());
        let mut alive = Vec::from_iter(others.chain([*self.node.identity()]));
        alive.sort();
        say!(out, "now alive {alive:?}");
        if std::env::args().any(|option| option == "--no-deaths") {
            for it in self.node.iter_membership_state() {
                say!(out, "agree down/{} {}", it.id().member, it.state() == State::Down);
            }
        }
    }

    fn label(message: &Vec<u8>) -> String {
        let mut rest = &message[..];
        let header: foca::Header<Id> = PostcardCodec.decode_header(&mut rest).unwrap();
        let kind = format!("{:?}", header.message).replacen('(', " (", 1);
        let mut text =
            format!("{kind} {:?}#{} to {:?}", header.src, header.src_incarnation, header.dst);
        // Two bytes count the updates that follow.
        rest = rest.get(2..).unwrap_or_default();
        while !rest.is_empty() {
            let it: foca::Member<Id> = PostcardCodec.decode_member(&mut rest).unwrap();
            text += &format!(", {:?}#{} {:?}", it.id(), it.incarnation(), it.state());
        }
        text
    }
}

fn main() -> std::io::Result<()> {
    quorate_node::serve::<Member>()
}
