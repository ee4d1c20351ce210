//! The ABD register (Attiya, Bar-Noy, Dolev 1995, section 3, with multiple writers). The server
//! that gets a request queries a majority for the latest write, and then stores the resulting value
//! at a majority.

use std::collections::BTreeMap;

use quorate_kernel::{Data, Process, ProcessSet};

use super::register::{
    RegisterMessage, RegisterServer, RegisterValue, ServerContext, majority, others,
};

/// The sequence number of a write, and the server that issued it.
type Timestamp = (u32, Process);
/// The id of a register operation: the client that issued it, and true if it is a write.
type ClientOperation = (Process, bool);

#[derive(Clone, Data)]
pub(crate) enum AbdMessage {
    Query(ClientOperation),
    QueryReply(ClientOperation, Timestamp, RegisterValue),
    Update(ClientOperation, Timestamp, RegisterValue),
    UpdateAck(ClientOperation),
}

/// The phase of the client operation that a server is coordinating.
#[derive(Clone, Default, Data)]
enum Phase {
    #[default]
    Idle,
    Querying(ClientOperation, BTreeMap<Process, (Timestamp, RegisterValue)>),
    Updating(ClientOperation, RegisterValue, ProcessSet),
}

#[derive(Clone, Default, Data)]
pub(crate) struct Abd {
    stamp: Timestamp,
    written: RegisterValue,
    phase: Phase,
}

impl RegisterServer for Abd {
    type PeerMessage = AbdMessage;

    fn start(me: Process) -> Self {
        Self { stamp: (0, me), ..Self::default() }
    }

    fn handle(
        &mut self,
        from: Process,
        message: RegisterMessage<AbdMessage>,
        cx: &mut ServerContext<'_, Self>,
    ) {
        match message {
            RegisterMessage::Write | RegisterMessage::Read if self.phase == Phase::Idle => {
                let request = (from, message == RegisterMessage::Write);
                broadcast(&AbdMessage::Query(request), cx);
                let own = (cx.me, (self.stamp, self.written));
                self.phase = Phase::Querying(request, BTreeMap::from([own]));
            }
            RegisterMessage::Internal(AbdMessage::Query(request)) => {
                let message = AbdMessage::QueryReply(request, self.stamp, self.written);
                cx.send(from, RegisterMessage::Internal(message));
            }
            RegisterMessage::Internal(AbdMessage::QueryReply(request, stamp, written)) => {
                self.on_query_reply(from, request, (stamp, written), cx);
            }
            RegisterMessage::Internal(AbdMessage::Update(request, stamp, written)) => {
                cx.send(from, RegisterMessage::Internal(AbdMessage::UpdateAck(request)));
                self.write(stamp, written);
            }
            RegisterMessage::Internal(AbdMessage::UpdateAck(request)) => {
                self.on_update_ack(from, request, cx)
            }
            _ => {}
        }
    }
}

impl Abd {
    fn write(&mut self, stamp: Timestamp, written: RegisterValue) {
        if stamp > self.stamp {
            (self.stamp, self.written) = (stamp, written);
        }
    }

    fn on_query_reply(
        &mut self,
        from: Process,
        request: ClientOperation,
        answer: (Timestamp, RegisterValue),
        cx: &mut ServerContext<'_, Self>,
    ) {
        let Phase::Querying(mine, answers) = &mut self.phase else { return };
        if *mine != request {
            return;
        }
        answers.insert(from, answer);
        if answers.len() < majority(cx) {
            return;
        }
        let Some((mut stamp, mut written)) = answers.values().max().copied() else { return };
        let (client, writes) = request;
        if writes {
            (stamp, written) = ((stamp.0 + 1, cx.me), Some(client));
        }
        broadcast(&AbdMessage::Update(request, stamp, written), cx);
        self.write(stamp, written);
        let read = written.filter(|_| !writes);
        self.phase = Phase::Updating(request, read, ProcessSet::from_iter([cx.me]));
    }

    fn on_update_ack(
        &mut self,
        from: Process,
        request: ClientOperation,
        cx: &mut ServerContext<'_, Self>,
    ) {
        let Phase::Updating(mine, read, acks) = &mut self.phase else { return };
        if *mine != request || !acks.insert(from) || acks.len() < majority(cx) {
            return;
        }
        let (client, writes) = request;
        cx.send(
            client,
            if writes { RegisterMessage::WriteOk } else { RegisterMessage::ReadOk(*read) },
        );
        self.phase = Phase::Idle;
    }
}

fn broadcast(message: &AbdMessage, cx: &mut ServerContext<'_, Abd>) {
    for other in others(cx) {
        cx.send(other, RegisterMessage::Internal(message.clone()));
    }
}
