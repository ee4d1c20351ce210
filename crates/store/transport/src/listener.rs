//! The peer listener: accepts connections, authenticates them, and receives their messages.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{Notify, OwnedSemaphorePermit};
use tokio::task::JoinSet;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval_at, sleep, timeout};

use crate::inbox::ReceiveSession;
use crate::protocol::error::DisconnectReason;
use crate::protocol::fragmentation::MessageReassembler;
use crate::protocol::frame::{FRAME_MAX, FrameDecoder, FrameError, FrameKind};
use crate::protocol::frame_io::{TcpOrTlsStream, read_frame, read_more, write_frame};
use crate::protocol::handshake::{
    DeliveryGuarantee, HELLO_MAX, HandshakeRefusal, Hello, read_number,
};
use crate::shared_link_state::{PeerState, SharedLinkState};

/// Delay after a failed `accept`, which usually means that file descriptors ran out.
const ACCEPT_WAIT: Duration = Duration::from_millis(50);
/// The bytes of a message that count as one more message in the receive window.
const WINDOW_BYTES: usize = 256 << 10;

/// A message that takes room in its sender's receive window until it is dropped.
struct WindowedMessage {
    bytes: Bytes,
    _room: OwnedSemaphorePermit,
}

impl AsRef<[u8]> for WindowedMessage {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// Accepts connections until the task is cancelled.
pub(crate) async fn accept_loop(shared: Arc<SharedLinkState>, listener: TcpListener) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((tcp, address)) => {
                    shared.listener_counters.incoming.add(1);
                    let max = shared.settings.unauthenticated_max;
                    let evict = shared.unauthenticated.enter(address.ip(), max);
                    connections.spawn(serve_connection(shared.clone(), tcp, address, evict));
                }
                Err(error) => {
                    tracing::warn!("no connection can be accepted: {error}");
                    sleep(ACCEPT_WAIT).await;
                }
            },
            Some(_) = connections.join_next() => {}
        }
    }
}

/// Performs the handshake on an accepted connection, then receives its messages.
async fn serve_connection(
    shared: Arc<SharedLinkState>,
    tcp: TcpStream,
    address: SocketAddr,
    evict: Arc<Notify>,
) {
    let limit = shared.settings.handshake_timeout;
    let known = tokio::select! {
        known = timeout(limit, handshake(&shared, tcp, address)) => {
            known.unwrap_or(Err(DisconnectReason::HandshakeTimeout(limit)))
        }
        () = evict.notified() => Err(DisconnectReason::Evicted),
    };
    shared.unauthenticated.leave(&evict);
    match known {
        Ok(incoming) => incoming.serve(&shared).await,
        Err(ended) => shared.record_rejection(address, &ended),
    }
}

/// An incoming connection that has completed the handshake.
struct IncomingConnection {
    stream: TcpOrTlsStream,
    decoder: FrameDecoder,
    hello: Hello,
}

/// Performs the listener's side of the handshake, which identifies and admits the peer.
async fn handshake(
    shared: &SharedLinkState,
    tcp: TcpStream,
    address: SocketAddr,
) -> Result<IncomingConnection, DisconnectReason> {
    let settings = &shared.settings;
    settings
        .security
        .check_address(address)
        .map_err(|why| DisconnectReason::Address(why.to_string()))?;
    tcp.set_nodelay(true)?;
    let (mut stream, presented) = settings.security.secure_incoming(tcp).await?;
    let mut decoder = FrameDecoder::new(HELLO_MAX);
    let hello = read_frame(&mut stream, &mut decoder, |frame| Ok(Hello::read(frame)?)).await;
    let admitted = match &hello {
        Ok(hello) if !presented.identifies(shared.own.cluster, hello.from) => {
            Err(HandshakeRefusal::Certificate { from: hello.from })
        }
        Ok(hello) => shared.admits(hello),
        Err(DisconnectReason::Malformed(FrameError::Version { theirs })) => {
            Err(HandshakeRefusal::Version { remote: *theirs })
        }
        Err(_) => Ok(()),
    };
    if let Err(why) = admitted {
        write_frame(&mut stream, FrameKind::Refused, &why.payload(), settings.handshake_timeout)
            .await?;
        return Err(DisconnectReason::RefusedLocally(why));
    }
    let hello = hello?;
    let incarnation = shared.own.incarnation.to_le_bytes();
    write_frame(&mut stream, FrameKind::Welcome, &incarnation, settings.handshake_timeout).await?;
    let begin = read_frame(&mut stream, &mut decoder, |frame| match frame.kind {
        FrameKind::Begin if frame.payload.is_empty() => Ok(()),
        kind => Err(FrameError::Unexpected { kind }.into()),
    });
    begin.await?;
    Ok(IncomingConnection { stream, decoder, hello })
}

impl IncomingConnection {
    /// Receives messages until the connection ends, and marks the peer as connected meanwhile.
    async fn serve(self, shared: &SharedLinkState) {
        let from = self.hello.from;
        let peer = shared.peer(from);
        peer.outbox.observe_incarnation(self.hello.incarnation);
        peer.outbox.redial.notify_one();
        peer.counters.accepted.add(1);
        let at = usize::from(from);
        let session = shared.set_connected(|connected| {
            connected[at].from = true;
            peer.inbox.open(self.hello.incarnation)
        });
        if peer.log.allows() {
            tracing::info!("p{from} is connected to p{}", shared.own.from);
        }
        let receiver = ReceiveLoop {
            shared,
            peer,
            session: &session,
            keepalives: keepalives(shared.settings.keepalive),
            stream: self.stream,
            acknowledged: 0,
        };
        let ended = tokio::select! {
            ended = receiver.run(self.decoder) => ended.err().unwrap_or(DisconnectReason::Closed),
            () = session.replaced.notified() => DisconnectReason::Replaced,
        };
        peer.counters.malformed.add(u64::from(ended.is_malformed()));
        shared.set_connected(|connected| {
            if peer.inbox.is_current(&session) {
                connected[at].from = false;
            }
        });
        if peer.log.allows() {
            shared.log_incoming_closed(from, &ended);
        }
    }
}

/// Returns the timer for keepalive frames.
fn keepalives(keepalive: Duration) -> Interval {
    let mut keepalives = interval_at(Instant::now() + keepalive, keepalive);
    keepalives.set_missed_tick_behavior(MissedTickBehavior::Delay);
    keepalives
}

/// The state of an incoming connection while it receives messages.
struct ReceiveLoop<'a> {
    shared: &'a SharedLinkState,
    peer: &'a PeerState,
    session: &'a ReceiveSession,
    keepalives: Interval,
    stream: TcpOrTlsStream,
    /// The highest sequence number acknowledged to the peer.
    acknowledged: u64,
}

impl ReceiveLoop<'_> {
    /// Reads frames and delivers messages until the connection ends.
    async fn run(mut self, mut decoder: FrameDecoder) -> Result<(), DisconnectReason> {
        let settings = &self.shared.settings;
        let mut assembler = MessageReassembler::new(settings.message_max);
        decoder.set_max_payload(FRAME_MAX);
        self.acknowledged = self.peer.inbox.delivered_through();
        self.write(FrameKind::Ack, &self.acknowledged.to_le_bytes()).await?;
        let mut quiet = Duration::ZERO;
        loop {
            while let Some(frame) = decoder.frame()? {
                if frame.kind == FrameKind::Keepalive && frame.payload.is_empty() {
                    continue;
                }
                if frame.kind == FrameKind::Ping {
                    let nonce = read_number(frame, FrameKind::Ping)?;
                    self.write(FrameKind::Pong, &nonce.to_le_bytes()).await?;
                    continue;
                }
                if let Some(message) = assembler.take(frame)? {
                    self.deliver(message).await?;
                }
            }
            self.acknowledge().await?;
            tokio::select! {
                more = read_more(&mut self.stream, &mut decoder) => {
                    more?;
                    quiet = Duration::ZERO;
                }
                _ = self.keepalives.tick() => {
                    quiet += settings.keepalive;
                    if quiet > settings.idle_timeout {
                        return Err(DisconnectReason::IdleTimeout(settings.idle_timeout));
                    }
                    self.write(FrameKind::Keepalive, &[]).await?;
                }
            }
        }
    }

    /// Delivers a message, waiting for space in the receive window and in the channel.
    async fn deliver(&mut self, mut message: (u64, Bytes)) -> Result<(), DisconnectReason> {
        let (shared, peer) = (self.shared, self.peer);
        if let Some(window) = shared.settings.receive_window {
            let size = (1 + message.1.len() / WINDOW_BYTES).min(window as usize) as u32;
            let room = self.wait_for(peer.window.clone().acquire_many_owned(size)).await?;
            message.1 = Bytes::from_owner(WindowedMessage { bytes: message.1, _room: room });
        }
        let permit = match shared.arrivals.try_reserve() {
            Ok(permit) => permit,
            Err(TrySendError::Closed(())) => return Err(DisconnectReason::ReceiverDropped),
            Err(TrySendError::Full(())) => {
                self.acknowledge().await?;
                self.wait_for(shared.arrivals.reserve()).await?
            }
        };
        peer.inbox.deliver(self.session, message, permit)
    }

    /// Waits for room. Reading pauses meanwhile, which applies backpressure to the sender, but
    /// keepalives continue.
    async fn wait_for<T, E>(
        &mut self,
        room: impl Future<Output = Result<T, E>>,
    ) -> Result<T, DisconnectReason> {
        let mut room = std::pin::pin!(room);
        loop {
            tokio::select! {
                biased;
                room = &mut room => return room.map_err(|_| DisconnectReason::ReceiverDropped),
                _ = self.keepalives.tick() => {}
            }
            self.write(FrameKind::Keepalive, &[]).await?;
        }
    }

    /// Sends a cumulative acknowledgement if the link is reliable and new messages have arrived.
    async fn acknowledge(&mut self) -> Result<(), DisconnectReason> {
        let through = self.peer.inbox.delivered_through();
        if self.shared.settings.delivery == DeliveryGuarantee::Reliable
            && through > self.acknowledged
        {
            self.acknowledged = through;
            self.write(FrameKind::Ack, &through.to_le_bytes()).await?;
        }
        Ok(())
    }

    async fn write(&mut self, kind: FrameKind, payload: &[u8]) -> Result<(), DisconnectReason> {
        write_frame(&mut self.stream, kind, payload, self.shared.settings.idle_timeout).await
    }
}
