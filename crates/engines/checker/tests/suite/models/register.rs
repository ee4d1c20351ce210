//! A test harness for linearizable registers (Herlihy, Wing 1990). Each client writes its own id
//! and, once the write is acknowledged, reads the register from the next server.

use quorate_checker::network::{InitialConfig, NetworkQuestion, SearchScope};
use quorate_kernel::{
    Bits, Coded, Context, Data, Domain, Fields, Group, Links, Message, Monitor, Observation,
    Observations, Problem, Process, ProcessSet, Protocol, Reflect, Renamed, Renaming, Requirement,
    RequirementClass, Value, Violation,
};

/// The content of the register: the last writer, or `None` initially.
pub(crate) type RegisterValue = Option<Process>;

/// The response to a client's operation.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub(crate) enum ClientResponse {
    Wrote,
    Read(RegisterValue),
}

impl Renamed for ClientResponse {
    fn rename(&mut self, by: &Renaming) {
        if let Self::Read(who) = self {
            who.rename(by);
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct RegisterProblem;

impl Problem for RegisterProblem {
    const NAME: &'static str = "register";
    type Input = ();
    type Output = ClientResponse;
    type Observations = ClientHistories;

    fn requirements() -> &'static [Requirement<Self>] {
        &[Requirement {
            name: "linearizability",
            aliases: &[],
            text: "each operation appears to take effect between its invocation and its response",
            source: "Herlihy, Wing 1990, section 2",
            class: RequirementClass::Safety,
            monitor: Monitor::Plain(|histories: &ClientHistories, _| linearizable(&histories.0)),
        }]
    }

    fn show(output: &ClientResponse, _: &dyn Fn(Value) -> String) -> String {
        format!("{output:?}")
    }
}

/// The operation history of one client. Its write is invoked at the start of the run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(crate) struct ClientHistory {
    responses: Vec<ClientResponse>,
    /// The number of responses that each client had received when this client invoked its read.
    before: Vec<usize>,
}

/// The operation histories of all clients, indexed by process.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct ClientHistories(Vec<ClientHistory>);

impl Renamed for ClientHistory {
    fn rename(&mut self, by: &Renaming) {
        self.responses.rename(by);
        by.by_process(&mut self.before);
    }
}

impl Renamed for ClientHistories {
    fn rename(&mut self, by: &Renaming) {
        by.by_process(&mut self.0);
    }
}

impl Observations<RegisterProblem> for ClientHistories {
    fn open(group: Group) -> Self {
        Self(vec![ClientHistory::default(); group.size()])
    }

    fn observe(&mut self, who: Process, _: u64, seen: Observation<'_, RegisterProblem>) {
        let Observation::Output(response) = seen else { return };
        if *response == ClientResponse::Wrote {
            let before = self.0.iter().enumerate();
            let before =
                before.map(|(at, one)| if at == who.index() { 0 } else { one.responses.len() });
            self.0[who.index()].before = before.collect();
        }
        self.0[who.index()].responses.push(response.clone());
    }

    fn decision(&self, who: Process) -> Option<(ClientResponse, u64)> {
        self.0[who.index()].responses.first().map(|responses| (responses.clone(), 0))
    }
}

fn linearizable(histories: &[ClientHistory]) -> Result<(), Violation> {
    let mut done = vec![0; histories.len()];
    if can_linearize(histories, &mut done, None) {
        return Ok(());
    }
    let text = "no order of the operations explains what was read".to_owned();
    Err(Violation { witnesses: Vec::new(), text })
}

/// Returns true if the remaining operations can be linearized, given that `done[i]` operations of
/// client i have been and the register holds `now`.
fn can_linearize(histories: &[ClientHistory], done: &mut [usize], now: RegisterValue) -> bool {
    let mut clients = histories.iter().zip(&*done);
    if clients.all(|(history, done)| history.responses.len() <= *done) {
        return true;
    }
    for at in 0..histories.len() {
        let next = match (done[at], histories[at].responses.get(1)) {
            (0, _) => Some(Process(at as u16)),
            (1, Some(ClientResponse::Read(read))) if *read == now => now,
            _ => continue,
        };
        let mut before = histories[at].before.iter().zip(&*done);
        if done[at] == 1 && !before.all(|(before, done)| before <= done) {
            continue;
        }
        done[at] += 1;
        let rest = can_linearize(histories, done, next);
        done[at] -= 1;
        if rest {
            return true;
        }
    }
    false
}

/// A client request, a response to a client, or a message between servers.
#[derive(Clone, Data)]
#[data(except(Message))]
pub(crate) enum RegisterMessage<M> {
    Write,
    WriteOk,
    Read,
    ReadOk(RegisterValue),
    Internal(M),
}

impl<M: Data + Ord + Bits + Coded + Reflect> Message for RegisterMessage<M> {
    fn label(&self, _: &dyn Fn(Value) -> String) -> String {
        format!("{self:?}")
    }
}

/// The context through which a server sends to clients and to other servers.
pub(crate) type ServerContext<'a, S> = Context<'a, RegisterNode<S>>;

/// The server side of a register implementation.
pub(crate) trait RegisterServer:
    Data + Ord + Bits + Coded + Reflect + Fields + Default
{
    /// The type of messages between servers.
    type PeerMessage: Data + Ord + Bits + Coded + Reflect;

    /// Returns the initial state of a server.
    fn start(me: Process) -> Self;

    /// Handles a message from a client or another server.
    fn handle(
        &mut self,
        from: Process,
        message: RegisterMessage<Self::PeerMessage>,
        cx: &mut ServerContext<'_, Self>,
    );
}

/// Returns the ids of all register servers other than this one.
pub(crate) fn others<S: RegisterServer>(
    cx: &ServerContext<'_, S>,
) -> impl Iterator<Item = Process> + use<S> {
    let (me, servers) = (cx.me, *cx.config);
    (0..servers).map(Process).filter(move |other| *other != me)
}

/// Returns the size of a majority of the servers.
pub(crate) fn majority<S: RegisterServer>(cx: &ServerContext<'_, S>) -> usize {
    usize::from(*cx.config / 2 + 1)
}

/// A server, or a client with the number of responses that it has received.
#[derive(Clone, Data)]
pub(crate) struct RegisterNode<S> {
    server: Option<S>,
    responses: u8,
}

impl<S: RegisterServer> Protocol for RegisterNode<S> {
    type Problem = RegisterProblem;
    /// The number of register servers; the remaining processes are clients.
    type Config = u16;
    type Message = RegisterMessage<S::PeerMessage>;
    type Timer = ();
    type Stable = ();

    fn domain(_: &u16) -> Domain {
        Domain { size: 2 }
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let (me, servers) = (cx.me, *cx.config);
        if me.0 < servers {
            return Self { server: Some(S::start(me)), responses: 0 };
        }
        cx.send(Process(me.0 % servers), RegisterMessage::Write);
        Self { server: None, responses: 0 }
    }

    fn on_input(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, from: Process, message: Self::Message, cx: &mut Context<'_, Self>) {
        match (&mut self.server, message) {
            (Some(server), message) => server.handle(from, message, cx),
            (None, RegisterMessage::WriteOk) if self.responses == 0 => {
                self.responses = 1;
                cx.output(ClientResponse::Wrote);
                cx.send(Process((cx.me.0 + 1) % *cx.config), RegisterMessage::Read);
            }
            (None, RegisterMessage::ReadOk(what)) if self.responses == 1 => {
                self.responses = 2;
                cx.output(ClientResponse::Read(what));
            }
            _ => {}
        }
    }
}

/// Returns the model-checking problem for a linearizable register with the given numbers of servers
/// and clients, on FIFO or unordered links.
pub(crate) fn question<S: RegisterServer>(
    servers: &u16,
    clients: u16,
    fifo: bool,
) -> NetworkQuestion<'_, RegisterNode<S>> {
    let group = Group { n: servers + clients, f: 0 };
    NetworkQuestion {
        group,
        config: servers,
        scope: SearchScope { fifo, selective_receive: !fifo, ..SearchScope::of(Links::Reliable) },
        initial_configs: vec![InitialConfig {
            traitors: ProcessSet::new(),
            crash_stop: ProcessSet::new(),
            origin: None,
            requests: vec![(0, Vec::new()); group.size()],
        }],
        requirements: super::named(&["linearizability"]),
        budget: Default::default(),
        wide_fingerprints: false,
    }
}
