//! An unreplicated register in which each server has its own copy. It is linearizable with one
//! server, but not with two.

use quorate_kernel::{Data, Process};

use super::register::{RegisterMessage, RegisterServer, RegisterValue, ServerContext};

#[derive(Clone, Default, Data)]
pub(crate) struct SingleCopy {
    copy: RegisterValue,
}

impl RegisterServer for SingleCopy {
    type PeerMessage = ();

    fn start(_: Process) -> Self {
        Self::default()
    }

    fn handle(
        &mut self,
        client: Process,
        message: RegisterMessage<()>,
        cx: &mut ServerContext<'_, Self>,
    ) {
        match message {
            RegisterMessage::Write => {
                self.copy = Some(client);
                cx.send(client, RegisterMessage::WriteOk);
            }
            RegisterMessage::Read => cx.send(client, RegisterMessage::ReadOk(self.copy)),
            _ => {}
        }
    }
}
