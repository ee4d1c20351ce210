//! An adapter for `openraft`. Each node has a runtime of its own, whose clock is paused.
//!
//! An event takes one millisecond of that clock, so all timeouts are made long. A term may have
//! several leaders in this library, so none is stated.

mod network;
mod store;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use network::{Body, Client, Requests};
use openraft::async_runtime::WatchReceiver as _;
use openraft::{ChangeMembers, Config, Raft, ReadPolicy, StepDownPolicy};
use quorate_node::{Node, Out, say};
use store::{Disk, Store};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::oneshot;

openraft::declare_raft_types!(pub Types: D = u64, R = (), Node = ());

/// The milliseconds between two heartbeats.
const BEAT: u64 = 100_000;

/// A request and its answer have the same two numbers: the life of the asker, and a counter.
type Message = ((u64, u64), Body);

struct Member {
    raft: Raft<Types, Store>,
    runtime: Runtime,
    store: Store,
    requests: Requests,
    answers: Arc<Mutex<Vec<(u64, Message)>>>,
    asked: BTreeMap<u64, u64>,
    waiting: BTreeMap<(u64, (u64, u64)), oneshot::Sender<Body>>,
}

impl Member {
    /// A paused clock moves only when all tasks wait.
    fn pass(&self, milliseconds: u64) {
        let duration = Duration::from_millis(milliseconds);
        self.runtime.block_on(async { tokio::time::sleep(duration).await });
    }
}

impl Node for Member {
    type Message = Message;
    type Disk = Disk;

    const NAME: &str = "openraft 0.10.2";
    const LINKS: &str = "lossy";
    const RESTARTS: bool = true;
    const CALLS: &[&str] =
        &["put", "read", "snapshot", "remove:member", "add:member", "transfer:member"];
    const JOINS: bool = true;

    fn boot(me: u64, n: u64, disk: Option<Disk>) -> Self {
        let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
        let runtime = runtime.unwrap();
        let config = Config {
            heartbeat_interval: BEAT,
            election_timeout_min: 3 * BEAT,
            election_timeout_max: 3 * BEAT + 1,
            install_snapshot_timeout: 4 * BEAT,
            removed_leader_step_down: StepDownPolicy::After(3 * BEAT),
            backoff: Some(format!("{BEAT}ms")),
            max_in_snapshot_log_to_keep: 0,
            ..Config::default()
        };
        let is_founder = disk.is_none() && me < n;
        let store = Store(Arc::new(disk.unwrap_or_default().into()), Arc::default());
        store.disk().boots += 1;
        let (requests, answers, asked, waiting): (Requests, _, _, _) = Default::default();
        let (config, client) = (config.validate().unwrap().into(), Client(requests.clone(), me));
        let raft = runtime.block_on(Raft::new(me, config, client, store.clone(), store.clone()));
        let raft = raft.unwrap();
        if is_founder {
            runtime.block_on(raft.initialize(BTreeSet::from_iter(0..n))).unwrap();
        }
        Self { raft, runtime, store, requests, answers, asked, waiting }
    }

    fn receive(&mut self, from: u64, (id, body): Message, _: &mut Out<Self>) {
        if body.is_request() {
            let (raft, answers) = (self.raft.clone(), self.answers.clone());
            self.runtime.spawn(async move {
                let answer = body.serve(&raft).await;
                answers.lock().unwrap().extend(answer.map(|answer| (from, (id, answer))));
            });
        } else if let Some(asker) = self.waiting.remove(&(from, id)) {
            _ = asker.send(body);
        }
    }

    /// Time passes until the node sends something, or its lease and its election timeout are over.
    fn timer(&mut self, _: &str, _: &mut Out<Self>) {
        for _ in 0..7 {
            if self.requests.lock().unwrap().is_empty() {
                self.pass(BEAT);
            }
        }
    }

    /// An error of a call says that it was refused, or that its outcome is unknown.
    fn call(&mut self, name: &str, id: u64, out: &mut Out<Self>) {
        let (raft, store) = (self.raft.clone(), self.store.clone());
        match name {
            "put" => self.runtime.spawn(async move { _ = raft.client_write(id).await }),
            "snapshot" => self.runtime.spawn(async move { _ = raft.trigger().snapshot().await }),
            _ => {
                say!(out, "begin {id}");
                self.runtime.spawn(async move {
                    if raft.ensure_linearizable(ReadPolicy::ReadIndex).await.is_ok() {
                        let last = store.disk().machine.0.last_log_id;
                        store.say(format!("end {id} {}", last.map_or(0, |it| it.index)));
                    }
                })
            }
        };
    }

    fn call_about(&mut self, name: &str, member: u64, _: u64, _: &mut Out<Self>) {
        let (raft, name) = (self.raft.clone(), name.to_owned());
        self.runtime.spawn(async move {
            let change = match &*name {
                "transfer" => return drop(raft.trigger().transfer_leader(member).await),
                "add" => ChangeMembers::AddVoters([(member, ())].into()),
                _ => ChangeMembers::RemoveVoters([member].into()),
            };
            _ = raft.change_membership(change, false).await;
        });
    }

    fn flush(&mut self, out: &mut Out<Self>) {
        self.pass(1);
        // The runtime catches a panic of the library, which is passed on here.
        self.raft.metrics().borrow_watched().running_state.clone().unwrap();
        // The runtime wakes the watchers of a channel in a random order.
        let mut requests = std::mem::take(&mut *self.requests.lock().unwrap());
        requests.sort_by_cached_key(|(to, body, _)| (*to, body.text()));
        for (to, body, asker) in requests {
            let count = self.asked.entry(to).and_modify(|count| *count += 1).or_default();
            let id = (self.store.disk().boots, *count);
            self.waiting.insert((to, id), asker);
            out.send(to, (id, body));
        }
        self.answers.lock().unwrap().drain(..).for_each(|(to, it)| out.send(to, it));
        self.store.1.lock().unwrap().drain(..).for_each(|fact| out.line(fact));
    }

    fn describe(&self, out: &mut Out<Self>) -> Disk {
        let metrics = self.raft.metrics().borrow_watched().clone();
        match metrics.state.is_leader() {
            true => say!(out, "timer heartbeat 50"),
            false => say!(out, "timer election 300"),
        }
        say!(out, "round {}", metrics.current_term);
        for voters in metrics.membership_config.get_joint_config() {
            say!(out, "members{}", String::from_iter(voters.iter().map(|it| format!(" {it}"))));
        }
        self.store.disk().clone()
    }

    fn label(((life, count), body): &Message) -> String {
        format!("{} #{life}.{count}", body.text())
    }
}

fn main() -> std::io::Result<()> {
    quorate_node::serve::<Member>()
}
