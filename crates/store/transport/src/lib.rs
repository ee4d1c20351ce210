//! Point-to-point links between the processes of a group, over TCP with optional mutual TLS.
//!
//! Every process dials every other, so each pair has two connections. Each carries messages in one
//! direction and their acknowledgements in the other, as checksummed [frames](protocol::frame). A
//! connection starts with a handshake (`handshake`); until it completes, the number of connections
//! and their resources are tightly limited.
//!
//! # Guarantees
//!
//! Lossy links deliver messages at most once and in FIFO order. Reliable links also lose none while
//! both processes stay up: messages have sequence numbers, the receiver acknowledges them, and
//! unacknowledged ones are retransmitted on the next connection. An acknowledgement means that the
//! message was queued for the application, not that it was processed.
//!
//! A restarted process has a new incarnation and does not know what it received before. Messages in
//! flight to it are lost, as in any crash. Messages sent after the first message from the new
//! incarnation has arrived are not affected.
//!
//! # Bounds
//!
//! The send queue of each peer is bounded in messages and bytes; beyond that, reliable links return
//! an error and lossy links drop. Received messages are bounded by the capacity of the
//! application's channel. A frame is at most 1 MiB. A setting limits the size of a message, and
//! memory for it is allocated as it arrives.
//!
//! # Authentication
//!
//! With certificates from the group's own authority ([`certs`]), each end must present the
//! certificate of the process that it claims to be. Without them nobody is authenticated, so only
//! loopback addresses are allowed.
//!
//! The dialling process also sends the identity and length of its log. It is refused if the log was
//! replaced or rolled back ([`HandshakeHooks`]).

pub mod certs;
mod counters;
mod dial;
mod inbox;
mod links;
mod listener;
mod log_limit;
mod outbox;
mod peer_authentication;
pub mod protocol;
mod settings;
mod shared_link_state;
mod unauthenticated_connection_limit;

pub use crate::protocol::error::Error;
pub use crate::protocol::handshake::DeliveryGuarantee;
pub use counters::{Counter, ListenerCounters, PeerCounters};
pub use inbox::ReceivedMessage;
pub use links::PeerLinks;
pub use peer_authentication::PeerSecurity;
pub use settings::{HandshakeHooks, Settings};
pub use shared_link_state::{ConnectionState, DialOutcome};
