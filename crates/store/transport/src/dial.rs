//! Outgoing connections: dialling a peer, sending to it, and reconnecting.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg32;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::{Instant, timeout};

use crate::outbox::PeerOutbox;
use crate::protocol::error::DisconnectReason;
use crate::protocol::fragmentation::put_fragment;
use crate::protocol::frame::{self, FrameDecoder, FrameError, FrameKind};
use crate::protocol::frame_io::{TcpOrTlsStream, read_frame, read_more, write_frame};
use crate::protocol::handshake::{HELLO_MAX, HandshakeRefusal, read_number};
use crate::shared_link_state::{DialOutcome, SharedLinkState};

/// Upper bound of the reconnect delay after the first failure; `BACKOFF_MAX` is its cap.
const BACKOFF_MIN: Duration = Duration::from_millis(20);
const BACKOFF_MAX: Duration = Duration::from_secs(1);
/// Interval between pings, which measure the round-trip time to a peer.
const PING_INTERVAL: Duration = Duration::from_secs(3);
/// The number of bytes of queued messages that are gathered for one write to a peer's connection.
const BATCH_BYTES: usize = 1 << 18;

/// Keeps a connection to peer `to` until the task is cancelled. After a failure it waits with
/// exponential backoff and full jitter (Brooker 2015), or until the peer dials. A short-lived
/// connection that made no progress counts as a failure.
pub(crate) async fn maintain_connection(shared: Arc<SharedLinkState>, to: u16) {
    let peer = shared.peer(to);
    let mut rng = Pcg32::seed_from_u64(shared.own.incarnation ^ u64::from(to));
    let mut backoff = BACKOFF_MIN;
    loop {
        while shared.address(to).is_none() {
            peer.outbox.redial.notified().await;
        }
        match connect(&shared, to).await {
            Ok(link) => {
                let (begun, first) = (Instant::now(), peer.outbox.first());
                peer.counters.dialled.add(1);
                shared.set_dial_outcome(to, DialOutcome::Accepted);
                peer.set_last_error(None);
                shared.set_connected(|connected| connected[usize::from(to)].to = true);
                if peer.log.allows() {
                    tracing::info!("p{} is connected to p{to}", shared.own.from);
                }
                let ended = link.run(&shared, to).await;
                peer.outbox.close();
                shared.set_connected(|connected| connected[usize::from(to)].to = false);
                shared.log_outgoing_closed(to, &ended);
                if peer.outbox.first() != first || begun.elapsed() > BACKOFF_MAX {
                    backoff = BACKOFF_MIN;
                }
            }
            Err(ended) => {
                peer.counters.failed.add(1);
                shared.set_dial_outcome(
                    to,
                    match ended {
                        DisconnectReason::RefusedByPeer(why) => DialOutcome::Refused(why),
                        _ => DialOutcome::Unreachable,
                    },
                );
                shared.log_outgoing_closed(to, &ended);
            }
        }
        let wait = backoff.mul_f64(f64::from(rng.next_u32()) / f64::from(u32::MAX));
        let _ = timeout(wait, peer.outbox.redial.notified()).await;
        backoff = (backoff * 2).min(BACKOFF_MAX);
    }
}

/// An outgoing connection that has completed the handshake.
struct OutgoingConnection {
    stream: TcpOrTlsStream,
    decoder: FrameDecoder,
    connection: u64,
}

/// Dials a peer and performs the handshake, within the handshake timeout.
async fn connect(
    shared: &SharedLinkState,
    to: u16,
) -> Result<OutgoingConnection, DisconnectReason> {
    let limit = shared.settings.handshake_timeout;
    let made = async {
        let stream = dial(shared, to).await?;
        handshake(shared, to, stream).await
    };
    timeout(limit, made).await.unwrap_or(Err(DisconnectReason::HandshakeTimeout(limit)))
}

/// Tries each address that the peer's name resolves to, until one accepts.
async fn dial(shared: &SharedLinkState, to: u16) -> Result<TcpOrTlsStream, DisconnectReason> {
    let name = &shared.address(to).unwrap_or_default();
    let none = |why: &dyn std::fmt::Display| {
        DisconnectReason::Address(format!("{name} is no address: {why}"))
    };
    let found: Vec<SocketAddr> = lookup_host(name).await.map_err(|why| none(&why))?.collect();
    let mut last = none(&"it has no meaning here");
    for address in found {
        if let Err(refused) = shared.settings.security.check_address(address) {
            last = DisconnectReason::Address(refused.to_string());
            continue;
        }
        match TcpStream::connect(address).await {
            Ok(tcp) => {
                tcp.set_nodelay(true)?;
                return shared.settings.security.secure_outgoing(tcp, to).await;
            }
            Err(error) => last = error.into(),
        }
    }
    Err(last)
}

/// Performs the dialler's side of the handshake, which yields the peer's incarnation and its
/// cumulative acknowledgement.
async fn handshake(
    shared: &SharedLinkState,
    to: u16,
    mut stream: TcpOrTlsStream,
) -> Result<OutgoingConnection, DisconnectReason> {
    let limit = shared.settings.handshake_timeout;
    let outbox = &shared.peer(to).outbox;
    let own = shared.hello(to);
    let mut decoder = FrameDecoder::new(HELLO_MAX);
    write_frame(&mut stream, FrameKind::Hello, &own.payload(), limit).await?;
    let incarnation = read_frame(&mut stream, &mut decoder, |frame| match frame.kind {
        FrameKind::Refused => {
            Err(DisconnectReason::RefusedByPeer(HandshakeRefusal::read(frame, &own)?))
        }
        _ => Ok(read_number(frame, FrameKind::Welcome)?),
    });
    let incarnation = incarnation.await?;
    outbox.observe_incarnation(incarnation);
    write_frame(&mut stream, FrameKind::Begin, &[], limit).await?;
    let through =
        read_frame(&mut stream, &mut decoder, |frame| Ok(read_number(frame, FrameKind::Ack)?));
    let through = through.await?;
    let connection = outbox.open(incarnation, through)?;
    Ok(OutgoingConnection { stream, decoder, connection })
}

impl OutgoingConnection {
    /// Sends messages and receives acknowledgements until the connection fails.
    async fn run(self, shared: &SharedLinkState, to: u16) -> DisconnectReason {
        let (read, write) = tokio::io::split(self.stream);
        let (settings, outbox) = (&shared.settings, &shared.peer(to).outbox);
        let began = Instant::now();
        let on_pong = |sent_at| {
            if let Some(logs) = &settings.hooks {
                logs.on_round_trip(
                    to,
                    began.elapsed().saturating_sub(Duration::from_micros(sent_at)),
                );
            }
        };
        let received = receive_acks(
            read,
            self.decoder,
            (outbox, self.connection),
            settings.idle_timeout,
            on_pong,
        );
        let sent = send(write, outbox, self.connection, (settings.keepalive, began));
        let ended = tokio::select! {
            ended = received => ended,
            ended = sent => ended,
        };
        ended.err().unwrap_or(DisconnectReason::Closed)
    }
}

/// Reads acknowledgements, keepalives and pongs on an outgoing connection. Only this reading half
/// detects a dead peer: a blocked write may just mean a slow reader.
async fn receive_acks(
    mut read: impl AsyncRead + Unpin,
    mut decoder: FrameDecoder,
    (outbox, connection): (&PeerOutbox, u64),
    silence: Duration,
    on_pong: impl Fn(u64),
) -> Result<(), DisconnectReason> {
    loop {
        while let Some(frame) = decoder.frame()? {
            match frame.kind {
                FrameKind::Ack => {
                    outbox.acknowledge(connection, read_number(frame, FrameKind::Ack)?)?;
                }
                FrameKind::Keepalive if frame.payload.is_empty() => {}
                FrameKind::Pong => on_pong(read_number(frame, FrameKind::Pong)?),
                kind => return Err(FrameError::Unexpected { kind }.into()),
            }
        }
        let more = timeout(silence, read_more(&mut read, &mut decoder)).await;
        more.unwrap_or(Err(DisconnectReason::IdleTimeout(silence)))?;
    }
}

/// Writes queued messages in batches, and a keepalive when idle. Periodically sends a ping that
/// carries its send time in microseconds.
async fn send(
    mut write: impl AsyncWrite + Unpin,
    outbox: &PeerOutbox,
    connection: u64,
    (keepalive, began): (Duration, Instant),
) -> Result<(), DisconnectReason> {
    let (mut batch, mut bytes) = (Vec::new(), Vec::new());
    let mut next_ping = Duration::ZERO;
    loop {
        outbox.take(connection, BATCH_BYTES, &mut batch)?;
        if batch.is_empty() {
            if timeout(keepalive, outbox.wake.notified()).await.is_ok() {
                continue;
            }
            frame::put(&mut bytes, FrameKind::Keepalive, &[]);
        }
        let now = began.elapsed();
        if now >= next_ping {
            next_ping = now + PING_INTERVAL;
            let micros = u64::try_from(now.as_micros()).unwrap_or(u64::MAX);
            frame::put(&mut bytes, FrameKind::Ping, &[&micros.to_le_bytes()]);
        }
        for (sequence, message) in batch.drain(..) {
            let mut left = Some(&message[..]);
            while let Some(rest) = left {
                left = put_fragment(&mut bytes, sequence, rest);
                if bytes.len() >= BATCH_BYTES {
                    write.write_all(&bytes).await?;
                    bytes.clear();
                }
            }
        }
        write.write_all(&bytes).await?;
        bytes.clear();
        write.flush().await?;
    }
}
