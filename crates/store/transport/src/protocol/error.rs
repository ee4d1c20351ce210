//! Errors of the transport, and reasons for disconnection.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;
use std::{error, fmt, io};

use super::frame::FrameError;
use super::handshake::HandshakeRefusal;

/// An error in starting the network links to the peers or in sending a message over one.
#[derive(Debug)]
pub enum Error {
    /// The peer's send queue is full: the peer is down or slower than this process.
    Full {
        /// The id of the peer whose send queue is full.
        to: u16,
        /// The number of messages waiting in the peer's full send queue.
        messages: usize,
        /// The total size, in bytes, of the messages waiting in the peer's full send queue.
        bytes: usize,
    },
    /// A message to be sent exceeds the configured size limit.
    TooLong {
        /// The size, in bytes, of the message that was too long to send.
        bytes: usize,
        /// The configured limit on the size of a message, in bytes.
        max: usize,
    },
    /// The recipient of a message is this process itself or is not in the group.
    NoPeer {
        /// The invalid process id that was given as the recipient.
        to: u16,
        /// The number of processes in the group.
        n: usize,
    },
    /// The transport's settings are inconsistent; holds an explanation.
    Settings(&'static str),
    /// A non-loopback address was used without TLS.
    Plain {
        /// The non-loopback address that was refused because TLS is off.
        address: SocketAddr,
    },
    /// The peer links were started outside a tokio runtime.
    NoRuntime,
    /// The TCP socket that listens for peers cannot be set up.
    Listener(io::Error),
    /// The operating system could not supply random numbers.
    Random(getrandom::Error),
    /// A certificate file cannot be written or read.
    File {
        /// The file operation that failed, as a verb phrase for the error message.
        operation: &'static str,
        /// The certificate file or folder that could not be read or written.
        file: PathBuf,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// A certificate or a key is too large, or is not text.
    Text(quorate_files::ReadError),
    /// A TLS certificate or key is invalid, cannot be generated, or would replace an existing file.
    Certificate {
        /// The invalid or already existing file, or the path at which no certificate could be
        /// generated.
        file: PathBuf,
        /// A description of what is wrong with the certificate or key.
        what: String,
    },
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Full { to, messages, bytes } => write!(
                f,
                "{messages} messages of {bytes} bytes wait for p{to}, and no more are taken: send \
                 slower, or wait until it is back"
            ),
            Self::TooLong { bytes, max } => {
                write!(f, "a message of {bytes} bytes is too long: at most {max} are allowed")
            }
            Self::NoPeer { to, n } => write!(
                f,
                "there is no link to p{to}: links go to the other processes of a cluster of {n}"
            ),
            Self::Settings(what) => f.write_str(what),
            Self::Plain { address } => write!(
                f,
                "{address} is not a loopback address, and without certificates nothing else is \
                 allowed: make certificates, or use 127.0.0.1"
            ),
            Self::NoRuntime => f.write_str("links need a tokio runtime: start them inside one"),
            Self::Listener(source) => write!(f, "the listener cannot be used: {source}"),
            Self::Random(source) => write!(f, "the system gave no random number: {source}"),
            Self::File { operation, file, source } => {
                write!(f, "cannot {operation} {}: {source}", file.display())
            }
            Self::Text(error) => error.fmt(f),
            Self::Certificate { file, what } => write!(f, "{}: {what}", file.display()),
        }
    }
}

impl error::Error for Error {
    fn source(&self) -> Option<&(dyn error::Error + 'static)> {
        match self {
            Self::Listener(source) | Self::File { source, .. } => Some(source),
            _ => None,
        }
    }
}

/// The reason why a connection has ended.
#[derive(Debug)]
pub(crate) enum DisconnectReason {
    /// The other end closed the connection.
    Closed,
    /// An I/O error occurred on the socket.
    Io(io::Error),
    /// The TLS handshake failed.
    Tls(io::Error),
    /// The peer sent malformed data.
    Malformed(FrameError),
    /// The peer refused this process's handshake.
    RefusedByPeer(HandshakeRefusal),
    /// This process refused the peer's handshake.
    RefusedLocally(HandshakeRefusal),
    /// The connection was dropped after nothing was received, or a write stalled, for this long.
    IdleTimeout(Duration),
    /// The handshake did not complete within this time.
    HandshakeTimeout(Duration),
    /// The connection was closed before authentication, to make room for another.
    Evicted,
    /// A newer connection from the same peer replaced this one.
    Replaced,
    /// The connection is stale because the peer has restarted with a new incarnation.
    PeerRestarted,
    /// The peer acknowledged a message that was never sent, or its acknowledgements went backwards.
    InvalidAck { through: u64, first: u64, max: u64 },
    /// The application dropped the channel for received messages.
    ReceiverDropped,
    /// The peer's address does not resolve, or is not allowed without TLS; holds the reason.
    Address(String),
}

impl DisconnectReason {
    /// Returns whether the peer violated the wire protocol.
    pub(crate) fn is_malformed(&self) -> bool {
        matches!(self, Self::Malformed(_) | Self::InvalidAck { .. })
    }
}

impl fmt::Display for DisconnectReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Closed => f.write_str("the other end closed the connection"),
            Self::Io(error) => error.fmt(f),
            Self::Tls(error) => write!(
                f,
                "no TLS: {error}; give every process its own certificate, all of one authority"
            ),
            Self::Malformed(what) => what.fmt(f),
            Self::RefusedByPeer(why) => write!(f, "refused by the other end: {why}"),
            Self::RefusedLocally(why) => write!(f, "refused: {why}"),
            Self::IdleTimeout(time) => write!(f, "nothing was received for {time:?}"),
            Self::HandshakeTimeout(time) => {
                write!(f, "the handshake did not complete within {time:?}")
            }
            Self::Evicted => f.write_str("too many unauthenticated connections"),
            Self::Replaced => f.write_str("a newer connection takes its place"),
            Self::PeerRestarted => f.write_str("the other process restarted"),
            Self::InvalidAck { through, first, max } => write!(
                f,
                "message {through} was acknowledged where {} to {max} could be: are there two \
                 processes of one number?",
                first - 1
            ),
            Self::ReceiverDropped => f.write_str("the receiver of messages has shut down"),
            Self::Address(what) => f.write_str(what),
        }
    }
}

impl From<io::Error> for DisconnectReason {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

impl From<FrameError> for DisconnectReason {
    fn from(what: FrameError) -> Self {
        Self::Malformed(what)
    }
}
