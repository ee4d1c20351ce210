//! The handshake, in which two processes identify themselves and check that they are compatible.
//!
//! The dialler sends `Hello`. The listener answers `Welcome` with its incarnation, or `Refused`
//! with its own value of the mismatched field. The dialler confirms a welcome with `Begin`, which
//! proves that it is still alive: a `Hello` may have been queued for as long as the listener was
//! paused. The listener then sends `Ack` with the last message received, and messages may flow.

use std::{error, fmt};

use super::frame::{Frame, FrameError, FrameKind, VERSION};

/// Maximum payload size of a frame during the handshake, in bytes.
pub const HELLO_MAX: usize = 64;

/// The first message of the handshake, which identifies the dialler.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Hello {
    /// The id of the cluster to which the dialling process belongs.
    pub cluster: u64,
    /// A hash of the dialler's protocol and parameters, which must equal the listener's.
    pub fingerprint: u64,
    /// A number that changes each time the process starts.
    pub incarnation: u64,
    /// The id of the process that dialled the connection.
    pub from: u16,
    /// The process that the dialler expects to reach.
    pub to: u16,
    /// The delivery guarantee of the dialler's links.
    pub delivery: DeliveryGuarantee,
    /// The identity and length of the dialler's log.
    pub log: LogIdAndLength,
}

/// The identity and length of a process's log. Peers remember them to detect a replaced or
/// rolled-back log.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct LogIdAndLength {
    /// The id that tells the process's write-ahead log from a replacement; 0 if it has no log.
    pub log: u64,
    /// The number of batches ever committed to the process's write-ahead log.
    pub batches: u64,
}

/// The delivery guarantee of a link.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DeliveryGuarantee {
    /// Messages may be lost, but are never duplicated or reordered.
    Lossy,
    /// While both processes stay up, every accepted message is delivered exactly once and in order.
    Reliable,
}

impl DeliveryGuarantee {
    pub(crate) fn number(self) -> u8 {
        match self {
            Self::Lossy => 0,
            Self::Reliable => 1,
        }
    }

    pub(crate) fn of(number: u8) -> Option<Self> {
        match number {
            0 => Some(Self::Lossy),
            1 => Some(Self::Reliable),
            _ => None,
        }
    }
}

impl fmt::Display for DeliveryGuarantee {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Lossy => "lossy",
            Self::Reliable => "reliable",
        })
    }
}

/// The reason why a handshake is refused. `local` is the value of the process that reports the
/// refusal, and `remote` that of its peer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HandshakeRefusal {
    /// The two ends use different versions of the wire format.
    Version {
        /// The peer's version of the wire format, which differs from this process's.
        remote: u8,
    },
    /// The two ends belong to different clusters.
    Cluster {
        /// This process's cluster id, which differs from the peer's.
        local: u64,
        /// The peer's cluster id, which differs from this process's.
        remote: u64,
    },
    /// The dialled address belongs to a different process than expected.
    Process {
        /// The id of the process that actually listens at the dialled address.
        found: u16,
        /// The id of the process that the dialler expected at the address.
        wanted: u16,
    },
    /// The dialler claims a process number that is not a peer in this group.
    Unknown {
        /// The id that the refused dialler claimed, which is not that of a peer in the group.
        from: u16,
    },
    /// The two ends run different protocols or parameters.
    Fingerprint {
        /// This process's hash of the protocol and its parameters, which differs from the peer's.
        local: u64,
        /// The peer's hash of the protocol and its parameters, which differs from this process's.
        remote: u64,
    },
    /// The handshake is refused because one end uses lossy links and the other reliable ones.
    Delivery {
        /// This process's delivery guarantee, lossy or reliable, which differs from the peer's.
        local: DeliveryGuarantee,
    },
    /// The dialler presented the certificate of another process.
    Certificate {
        /// The process that the dialler claims to be.
        from: u16,
    },
    /// The dialler is refused because its write-ahead log has a different id than before: it was
    /// replaced.
    OtherLog {
        /// The id of the dialling process whose log was replaced.
        from: u16,
    },
    /// The dialler's log has fewer batches than before: it was rolled back.
    OlderLog {
        /// The id of the dialling process whose log was rolled back.
        from: u16,
        /// The number of batches that the dialler's rolled-back log has now.
        has: u64,
        /// The number of batches that the dialler's log was known to have before it was rolled
        /// back.
        had: u64,
    },
    /// The dialler was removed from the group's membership.
    Removed {
        /// The id of the dialling process that was removed from the group.
        from: u16,
    },
}

impl HandshakeRefusal {
    /// Returns whether this handshake refusal means that the dialler must stop, whatever other
    /// peers answer: its log was replaced or rolled back, or it was removed.
    pub fn is_final(self) -> bool {
        matches!(self, Self::OtherLog { .. } | Self::OlderLog { .. } | Self::Removed { .. })
    }
}

impl fmt::Display for HandshakeRefusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Version { remote } => write!(
                f,
                "the other end speaks version {remote} of the format and this one version \
                 {VERSION}: run the same program on both"
            ),
            Self::Cluster { local, remote } => write!(
                f,
                "this process is of the cluster {local:016x} and the other of the cluster \
                 {remote:016x}: one of the two has the wrong address"
            ),
            Self::Process { found, wanted } => write!(
                f,
                "p{wanted} was wanted, and p{found} is there: give every process the same list of \
                 addresses"
            ),
            Self::Unknown { from } => {
                write!(f, "the cluster has no other process p{from}: give each a number of its own")
            }
            Self::Fingerprint { local, remote } => write!(
                f,
                "this process has the configuration {local:016x} and the other {remote:016x}: give \
                 both the same protocol and the same parameters"
            ),
            Self::Delivery { local } => {
                write!(
                    f,
                    "this process has {local} links and the other has not: give both the same"
                )
            }
            Self::Certificate { from } => {
                write!(f, "the certificate is not that of p{from}: give each process its own")
            }
            Self::OtherLog { from } => write!(
                f,
                "the log of p{from} is not the one that p{from} had: its folder was emptied or is \
                 of another cluster. Put its own folder back; without that it has forgotten what \
                 it promised, and must not take part"
            ),
            Self::OlderLog { from, has, had } => write!(
                f,
                "the log of p{from} has {has} batches and had {had}: its folder is an older copy, \
                 which has forgotten what p{from} promised since. Put the newest one back, or \
                 leave p{from} out"
            ),
            Self::Removed { from } => {
                write!(f, "p{from} is no member of the cluster any more: it was removed")
            }
        }
    }
}

impl error::Error for HandshakeRefusal {}

impl Hello {
    /// Encodes the payload of a `Hello` frame.
    pub fn payload(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(45);
        out.extend(self.cluster.to_le_bytes());
        out.extend(self.fingerprint.to_le_bytes());
        out.extend(self.incarnation.to_le_bytes());
        out.extend(self.from.to_le_bytes());
        out.extend(self.to.to_le_bytes());
        out.push(self.delivery.number());
        out.extend(self.log.log.to_le_bytes());
        out.extend(self.log.batches.to_le_bytes());
        out
    }

    /// Decodes a `Hello` frame.
    ///
    /// # Errors
    /// If the frame has another type or an invalid payload.
    pub fn read(frame: Frame<'_>) -> Result<Self, FrameError> {
        let mut fields = PayloadReader::of(frame, FrameKind::Hello)?;
        let hello = Self {
            cluster: fields.number()?,
            fingerprint: fields.number()?,
            incarnation: fields.number()?,
            from: u16::from_le_bytes(fields.take()?),
            to: u16::from_le_bytes(fields.take()?),
            delivery: DeliveryGuarantee::of(u8::from_le_bytes(fields.take()?))
                .ok_or(FrameError::InvalidPayload { kind: FrameKind::Hello })?,
            log: LogIdAndLength { log: fields.number()?, batches: fields.number()? },
        };
        fields.end()?;
        Ok(hello)
    }

    /// Checks that the sender is a compatible peer in a group of `n`, and addresses the process
    /// whose own hello is `own`.
    ///
    /// # Errors
    /// The first mismatch found.
    pub fn check_compatible(&self, own: &Self, n: u16) -> Result<(), HandshakeRefusal> {
        if self.cluster != own.cluster {
            return Err(HandshakeRefusal::Cluster { local: own.cluster, remote: self.cluster });
        }
        if self.to != own.from {
            return Err(HandshakeRefusal::Process { found: own.from, wanted: self.to });
        }
        if self.from >= n || self.from == own.from {
            return Err(HandshakeRefusal::Unknown { from: self.from });
        }
        if self.fingerprint != own.fingerprint {
            return Err(HandshakeRefusal::Fingerprint {
                local: own.fingerprint,
                remote: self.fingerprint,
            });
        }
        if self.delivery != own.delivery {
            return Err(HandshakeRefusal::Delivery { local: own.delivery });
        }
        Ok(())
    }
}

impl HandshakeRefusal {
    /// Encodes the payload of a `Refused` frame: a reason code and the local value.
    pub fn payload(&self) -> Vec<u8> {
        let (code, local) = match *self {
            Self::Version { .. } => (0, u64::from(VERSION)),
            Self::Cluster { local, .. } => (1, local),
            Self::Process { found, .. } => (2, u64::from(found)),
            Self::Unknown { from } => (3, u64::from(from)),
            Self::Fingerprint { local, .. } => (4, local),
            Self::Delivery { local } => (5, u64::from(local.number())),
            Self::Certificate { from } => (6, u64::from(from)),
            Self::OtherLog { from } => (7, u64::from(from)),
            Self::OlderLog { had, .. } => (8, had),
            Self::Removed { from } => (9, u64::from(from)),
        };
        let mut out = vec![code];
        out.extend(u64::to_le_bytes(local));
        out
    }

    /// Decodes a `Refused` frame that answers the hello `own`.
    ///
    /// # Errors
    /// If the frame has another type or an invalid payload.
    pub fn read(frame: Frame<'_>, own: &Hello) -> Result<Self, FrameError> {
        let mut fields = PayloadReader::of(frame, FrameKind::Refused)?;
        let code = u8::from_le_bytes(fields.take()?);
        let remote = fields.number()?;
        fields.end()?;
        Ok(match code {
            0 => Self::Version { remote: remote as u8 },
            1 => Self::Cluster { local: own.cluster, remote },
            2 => Self::Process { found: remote as u16, wanted: own.to },
            3 => Self::Unknown { from: own.from },
            4 => Self::Fingerprint { local: own.fingerprint, remote },
            5 => Self::Delivery { local: own.delivery },
            6 => Self::Certificate { from: own.from },
            7 => Self::OtherLog { from: own.from },
            8 => Self::OlderLog { from: own.from, has: own.log.batches, had: remote },
            9 => Self::Removed { from: own.from },
            _ => return Err(FrameError::InvalidPayload { kind: FrameKind::Refused }),
        })
    }
}

/// Decodes a frame of type `kind` whose payload is a single number, such as `Welcome` or `Ack`.
///
/// # Errors
/// If the frame has another type or an invalid payload.
pub fn read_number(frame: Frame<'_>, kind: FrameKind) -> Result<u64, FrameError> {
    let mut fields = PayloadReader::of(frame, kind)?;
    let number = fields.number()?;
    fields.end()?;
    Ok(number)
}

/// A cursor over the unread fields of a handshake or control frame's payload.
struct PayloadReader<'a> {
    kind: FrameKind,
    left: &'a [u8],
}

impl<'a> PayloadReader<'a> {
    fn of(frame: Frame<'a>, expected: FrameKind) -> Result<Self, FrameError> {
        let kind = frame.kind;
        if kind == expected {
            Ok(Self { kind, left: frame.payload })
        } else {
            Err(FrameError::Unexpected { kind })
        }
    }

    fn take<const N: usize>(&mut self) -> Result<[u8; N], FrameError> {
        let (field, left) =
            self.left.split_first_chunk().ok_or(FrameError::InvalidPayload { kind: self.kind })?;
        self.left = left;
        Ok(*field)
    }

    fn number(&mut self) -> Result<u64, FrameError> {
        Ok(u64::from_le_bytes(self.take()?))
    }

    fn end(&self) -> Result<(), FrameError> {
        if self.left.is_empty() {
            Ok(())
        } else {
            Err(FrameError::InvalidPayload { kind: self.kind })
        }
    }
}
