//! An adapter for `chitchat` (Scuttlebutt gossip), whose server runs on a paused clock.
//!
//! It states who each member takes for alive, and which keys it sees of them. Copies of the same
//! version must have the same keys, since gossip compares only versions. A member that restarts has
//! the next generation and its first keys.

mod link;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use chitchat::transport::RecvOutcome;
use chitchat::{
    ChitchatConfig, ChitchatHandle, ChitchatId, FailureDetectorConfig, ProtocolVersion,
};
use link::{Datagram, Link, Outbox};
use quorate_node::{Node, Out, say};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

const ROUND: Duration = Duration::from_secs(1);

fn address(member: u64) -> SocketAddr {
    ([127, 0, 0, 1], member as u16).into()
}

struct Member {
    runtime: Runtime,
    server: ChitchatHandle,
    inbox: UnboundedSender<RecvOutcome>,
    outbox: Outbox,
    others: Vec<SocketAddr>,
}

impl Member {
    /// Lets the server work while no time passes.
    fn settle(&self) {
        self.runtime.block_on(tokio::task::yield_now());
        assert!(!self.inbox.is_closed(), "the server has stopped");
    }
}

impl Node for Member {
    type Message = Datagram;
    /// The generation.
    type Disk = u64;

    const NAME: &str = "chitchat 0.13.0";
    const LINKS: &str = "lossy";
    const RESTARTS: bool = true;
    const CALLS: &[&str] = &["set", "delete"];
    const EXACT_DURATIONS: bool = true;

    fn boot(me: u64, n: u64, disk: Option<u64>) -> Self {
        let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
        let runtime = runtime.unwrap();
        let others = Vec::from_iter((0..n).filter(|other| *other != me).map(address));
        let generation = disk.map_or(0, |last| last + 1);
        let config = ChitchatConfig {
            chitchat_id: ChitchatId::new(format!("p{me}"), generation, address(me)),
            cluster_id: String::new(),
            gossip_interval: ROUND,
            listen_addr: address(me),
            seed_nodes: others.iter().map(ToString::to_string).collect(),
            failure_detector_config: FailureDetectorConfig {
                initial_interval: ROUND,
                ..Default::default()
            },
            marked_for_deletion_grace_period: ROUND,
            catchup_callback: None,
            extra_liveness_predicate: None,
            protocol_version: ProtocolVersion::V0,
        };
        let ((inbox, receiver), outbox) = (unbounded_channel(), Outbox::default());
        let link = Link(Some(receiver).into(), outbox.clone(), address(me));
        let keys = vec![("a".into(), "0".into()), ("b".into(), "0".into())];
        let server = runtime.block_on(chitchat::spawn_chitchat(config, keys, &link)).unwrap();
        let new = Self { runtime, server, inbox, outbox, others };
        new.settle();
        new.outbox.lock().unwrap().clear();
        new
    }

    fn receive(&mut self, from: u64, datagram: Datagram, _: &mut Out<Self>) {
        self.inbox.send(RecvOutcome { from_addr: address(from), ..datagram.open() }).unwrap();
    }

    /// A round draws its partners from a source that cannot be seeded. So its messages are lost,
    /// and the server is asked to gossip with everyone instead.
    fn timer(&mut self, _: &str, _: &mut Out<Self>) {
        self.runtime.block_on(async { tokio::time::sleep(ROUND).await });
        self.settle();
        self.outbox.lock().unwrap().clear();
        self.others.iter().for_each(|other| self.server.gossip(*other).unwrap());
    }

    /// The calls take turns between the two keys.
    fn call(&mut self, name: &str, id: u64, _: &mut Out<Self>) {
        let key = ["a", "b"][id as usize % 2];
        self.runtime.block_on(self.server.with_chitchat(|it| match name {
            "set" => it.self_node_state().set(key, id),
            _ => it.self_node_state().delete(key),
        }));
    }

    fn flush(&mut self, out: &mut Out<Self>) {
        self.settle();
        self.outbox.lock().unwrap().drain(..).for_each(|(to, it)| out.send(to, Datagram::new(it)));
    }

    fn describe(&self, out: &mut Out<Self>) -> u64 {
        say!(out, "timer gossip {}", ROUND.as_millis());
        let chitchat = self.server.chitchat();
        let chitchat = chitchat.try_lock().expect("the server is idle");
        let (mut alive, mut view) = (Vec::new(), Vec::new());
        for (id, state) in chitchat.node_states() {
            let owner = format!("{}.{}", id.node_id, id.generation_id);
            let keys = BTreeMap::from_iter(state.key_values());
            // A copy that is below the last dropped tombstone is still catching up after a reset.
            if state.max_version() >= state.last_gc_version() {
                say!(out, "agree keys/{owner}/{} {keys:?}", state.max_version());
            }
            if chitchat.live_nodes().any(|live| live == id) {
                view.push(format!("{owner} {keys:?}"));
                alive.push(owner);
            }
        }
        say!(out, "now alive {}", alive.join(" "));
        say!(out, "now keys {}", view.join(", "));
        self.server.chitchat_id().generation_id
    }
}

fn main() -> std::io::Result<()> {
    quorate_node::serve::<Member>()
}
