//! Connects the registry of every process's log id and length to the transport's handshake, so that
//! a peer whose log was replaced or rolled back is refused.

use std::sync::Arc;

use quorate_kernel::Process;
use quorate_transport::protocol::handshake::{HandshakeRefusal, LogIdAndLength as AnnouncedLog};

use crate::peer_log_registry::{LogIdAndLength, PeerLogMismatch, PeerLogRegistry};

/// Implements the transport's handshake hooks with the registry of log ids and lengths, to refuse
/// peers whose log was replaced or rolled back.
#[derive(Debug)]
struct PeerLogHandshakeHooks(Arc<PeerLogRegistry>);

/// Returns handshake hooks that announce the id and length of this process's log, and refuse a peer
/// whose log was replaced or rolled back.
pub fn handshake_hooks(logs: Arc<PeerLogRegistry>) -> Arc<dyn quorate_transport::HandshakeHooks> {
    Arc::new(PeerLogHandshakeHooks(logs))
}

impl quorate_transport::HandshakeHooks for PeerLogHandshakeHooks {
    fn own_log(&self) -> AnnouncedLog {
        let LogIdAndLength { log, batches } = self.0.own();
        AnnouncedLog { log, batches }
    }

    fn check_peer_log(&self, from: u16, log: AnnouncedLog) -> Result<(), HandshakeRefusal> {
        let AnnouncedLog { log, batches } = log;
        self.0.check_peer_log(Process(from), LogIdAndLength { log, batches }).map_err(|mismatch| {
            match mismatch {
                PeerLogMismatch::Replaced { .. } => HandshakeRefusal::OtherLog { from },
                PeerLogMismatch::RolledBack { had } => {
                    HandshakeRefusal::OlderLog { from, has: batches, had }
                }
            }
        })
    }
}
