//! What links are asked for.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::protocol::error::Error;
use crate::protocol::hello::{Delivery, LogState, Refusal, Versions};
use crate::security::Security;

/// What a process knows of its group: the logs, and which versions the programs of others can take
/// part in. It is asked in each handshake.
pub trait Logs: fmt::Debug + Send + Sync {
    /// Its own.
    fn own(&self) -> LogState;

    /// Another process says which log it has.
    ///
    /// # Errors
    /// If that is not the one that it had.
    fn meets(&self, from: u16, log: LogState) -> Result<(), Refusal>;

    /// The versions of the group that this process can take part in.
    fn versions(&self) -> Versions {
        Versions::default()
    }

    /// Another process has said which versions its program can take part in.
    fn hears(&self, from: u16, versions: Versions) {
        let _ = (from, versions);
    }

    /// The links of another process have answered a question after so long.
    fn answered(&self, by: u16, took: Duration) {
        let _ = (by, took);
    }
}

/// What links are asked for. [`Settings::new`] fills in what is usual.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The number of this process, from 0.
    pub me: u16,
    /// Where each process of the group listens, `host:port` by number; empty for one that there is
    /// not yet. This process's own is not used.
    pub peers: Vec<String>,
    /// The group.
    pub cluster: u64,
    /// What the group does: a hash of the protocol and its parameters, the same in all processes.
    pub fingerprint: u64,
    /// What the links promise; the same in all processes.
    pub delivery: Delivery,
    /// How the ends know each other.
    pub security: Security,
    /// The processes' logs, as far as they are known; none if they have none.
    pub logs: Option<Arc<dyn Logs>>,
    /// The number of bytes that may wait for each peer. Besides, one message may wait that is
    /// longer than that.
    pub queue_bytes: usize,
    /// The number of messages that may wait for each peer.
    pub queue_messages: usize,
    /// The number of bytes that a message may have, in both directions.
    pub message_max: usize,
    /// After how long without anything else a sign of life is sent.
    pub keepalive: Duration,
    /// After how long without a sign of life a connection is given up; more than `keepalive`.
    pub silence: Duration,
    /// How long it may take to dial and to be known, or once accepted to be known.
    pub handshake: Duration,
    /// The number of accepted connections that may be there of which it is not known yet who
    /// speaks. The oldest makes room for one more.
    pub strangers: usize,
}

impl Settings {
    /// Checks that the certificates are those of this process and cluster.
    pub(crate) fn check(&self) -> Result<(), Error> {
        match &self.security {
            Security::Tls(own) if (own.me, own.cluster) != (self.me, self.cluster) => {
                Err(Error::Settings(
                    "the certificates are those of another process or of another cluster: load \
                     those of this one",
                ))
            }
            _ => Ok(()),
        }
    }

    /// The defaults: 64 MiB and 65,536 messages in a queue, messages of up to 3 GiB, a sign of
    /// life each second, 5 s of silence, 5 s to be known, 64 strangers.
    pub fn new(me: u16, peers: Vec<String>, delivery: Delivery, security: Security) -> Self {
        Self {
            me,
            peers,
            cluster: 0,
            fingerprint: 0,
            delivery,
            security,
            logs: None,
            queue_bytes: 64 << 20,
            queue_messages: 1 << 16,
            message_max: 3 << 30,
            keepalive: Duration::from_secs(1),
            silence: Duration::from_secs(5),
            handshake: Duration::from_secs(5),
            strangers: 64,
        }
    }
}
