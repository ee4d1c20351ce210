//! What the handshake of a link says and checks about logs.

use std::sync::Arc;

use quorate_kernel::Process;
use quorate_transport::protocol::hello::{LogState as Said, Refusal};

use crate::logs::{LogState, Logs, Misfit};

/// The logs of a group, for the links.
#[derive(Debug)]
struct Known(Arc<Logs>);

/// The logs of a group as the links ask for them.
pub fn known_logs(logs: Arc<Logs>) -> Arc<dyn quorate_transport::Logs> {
    Arc::new(Known(logs))
}

impl quorate_transport::Logs for Known {
    fn own(&self) -> Said {
        let LogState { log, batches } = self.0.own();
        Said { log, batches }
    }

    fn meets(&self, from: u16, log: Said) -> Result<(), Refusal> {
        let Said { log, batches } = log;
        self.0.meets(Process(from), LogState { log, batches }).map_err(|misfit| match misfit {
            Misfit::Other { .. } => Refusal::OtherLog { from },
            Misfit::Older { had } => Refusal::OlderLog { from, has: batches, had },
        })
    }
}
