//! Tests of the listener against malicious or broken peers.

use std::time::Duration;

use quorate_transport::protocol::fragmentation::put_fragment;
use quorate_transport::protocol::frame::{
    self, FRAME_MAX, Frame, FrameDecoder, FrameKind, VERSION,
};
use quorate_transport::protocol::handshake::{
    HandshakeRefusal, Hello, LogIdAndLength, read_number,
};
use quorate_transport::{DeliveryGuarantee, Settings, certs};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::certs as made;
use crate::harness::random_source;
use crate::harness::{
    TestEndpoint, listeners, message, number, settings, start, until, within_timeout,
};

/// Starts a process whose peer the test impersonates, and returns it with its address.
fn victim(change: impl Fn(&mut Settings)) -> (TestEndpoint, String) {
    let (mut listeners, peers) = listeners(2);
    let mut settings = settings(0, &peers, DeliveryGuarantee::Reliable);
    change(&mut settings);
    // Leave the peer's address without a listener.
    listeners.pop();
    let end = start(settings, listeners.pop().expect("two"), 4).expect("the settings fit");
    (end, peers[0].clone())
}

/// Builds the impersonated peer's `Hello`.
fn hello(incarnation: u64) -> Hello {
    let (delivery, log) = (DeliveryGuarantee::Reliable, LogIdAndLength::default());
    Hello { cluster: 7, fingerprint: 11, incarnation, from: 1, to: 0, delivery, log }
}

fn framed(kind: FrameKind, payload: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    frame::put(&mut bytes, kind, &[payload]);
    bytes
}

/// Reads the next frame with `read`, skipping keepalives and pings.
async fn next<T>(
    stream: &mut (impl AsyncRead + Unpin),
    decoder: &mut FrameDecoder,
    read: impl Fn(Frame<'_>) -> T,
) -> T {
    let found = async {
        loop {
            match decoder.frame().expect("what comes is whole") {
                Some(frame) if !matches!(frame.kind, FrameKind::Keepalive | FrameKind::Ping) => {
                    return read(frame);
                }
                Some(_) => {}
                None => {
                    let many =
                        stream.read_buf(decoder.read_buffer()).await.expect("it can be read");
                    assert_ne!(many, 0, "the connection was closed");
                }
            }
        }
    };
    within_timeout("an answer", found).await
}

/// Waits until the other end has closed the connection, discarding whatever it sends.
async fn closed(stream: &mut (impl AsyncRead + Unpin)) {
    let mut bytes = Vec::new();
    // A connection reset also counts as closed.
    let _ = within_timeout("it is closed", stream.read_to_end(&mut bytes)).await;
}

/// Sends `Hello` and waits for `Welcome`.
async fn greet(stream: &mut (impl AsyncRead + AsyncWrite + Unpin), hello: Hello) -> FrameDecoder {
    let mut decoder = FrameDecoder::new(FRAME_MAX);
    stream.write_all(&framed(FrameKind::Hello, &hello.payload())).await.expect("it can be written");
    let welcome = next(stream, &mut decoder, |frame| read_number(frame, FrameKind::Welcome));
    welcome.await.expect("it is welcome");
    decoder
}

/// Completes the handshake, and returns the listener's cumulative acknowledgement.
async fn begin(stream: &mut TcpStream, hello: Hello) -> (FrameDecoder, u64) {
    let mut decoder = greet(stream, hello).await;
    stream.write_all(&framed(FrameKind::Begin, &[])).await.expect("it can be written");
    let through = next(stream, &mut decoder, |frame| read_number(frame, FrameKind::Ack)).await;
    (decoder, through.expect("it says so"))
}

async fn dial(address: &str) -> TcpStream {
    TcpStream::connect(address).await.expect("somebody listens")
}

#[tokio::test]
async fn random_bytes_are_rejected_harmlessly() {
    let (mut end, address) = victim(|_| {});
    let mut draw = random_source(3);
    for at in 0..200 {
        let mut stream = dial(&address).await;
        let mut bytes = match at % 4 {
            0 => Vec::new(),
            1 => b"qw".to_vec(),
            2 => framed(FrameKind::Hello, &hello(at).payload())[..20].to_vec(),
            _ => framed(
                [FrameKind::Last, FrameKind::Ack, FrameKind::Begin][at as usize % 3],
                &[0; 8],
            ),
        };
        bytes.extend((0..1 + draw(300)).map(|_| draw(256) as u8));
        // The listener may close the connection during the write.
        let _ = stream.write_all(&bytes).await;
        let _ = stream.shutdown().await;
        closed(&mut stream).await;
    }
    until("all are counted", || end.links.listener_counters().refused.get() == 200).await;
    let mut stream = dial(&address).await;
    let (_, through) = begin(&mut stream, hello(1)).await;
    assert_eq!(through, 0);
    let mut bytes = Vec::new();
    put_fragment(&mut bytes, 1, &message(1));
    stream.write_all(&bytes).await.expect("it can be written");
    let (from, bytes) =
        within_timeout("it arrives", end.arrivals.recv()).await.expect("the links live");
    assert_eq!((from, number(&bytes)), (1, 1));
}

#[tokio::test]
async fn version_mismatch_is_refused_with_the_local_version() {
    let (end, address) = victim(|_| {});
    let mut stream = dial(&address).await;
    let mut bytes = framed(FrameKind::Hello, &hello(1).payload());
    bytes[2] = VERSION + 1;
    stream.write_all(&bytes).await.expect("it can be written");
    let mut decoder = FrameDecoder::new(FRAME_MAX);
    let read = |frame: Frame<'_>| HandshakeRefusal::read(frame, &hello(1));
    let answer = next(&mut stream, &mut decoder, read).await;
    assert_eq!(answer, Ok(HandshakeRefusal::Version { remote: VERSION }));
    let newer = format!("version {}", VERSION + 1);
    let said = || end.links.last_listener_error().is_some_and(|why| why.contains(&newer));
    until("it is said", said).await;
}

#[tokio::test]
async fn stalled_handshake_times_out() {
    let quick = |settings: &mut Settings| settings.handshake_timeout = Duration::from_millis(50);
    let (end, address) = victim(quick);
    let mut silent = dial(&address).await;
    let mut slow = dial(&address).await;
    slow.write_all(&framed(FrameKind::Hello, &hello(1).payload())[..9])
        .await
        .expect("it can be written");
    let mut stopped = dial(&address).await;
    greet(&mut stopped, hello(1)).await;
    for stream in [&mut silent, &mut slow, &mut stopped] {
        closed(stream).await;
    }
    until("all are counted", || end.links.listener_counters().timed_out.get() == 3).await;
}

#[tokio::test]
async fn idle_unauthenticated_connections_are_evicted() {
    let few = |settings: &mut Settings| {
        (settings.unauthenticated_max, settings.handshake_timeout) = (4, Duration::from_secs(600));
    };
    let (end, address) = victim(few);
    let mut all = Vec::new();
    for _ in 0..30 {
        all.push(dial(&address).await);
    }
    until("26 have gone", || end.links.listener_counters().evicted.get() == 26).await;
    let mut stream = dial(&address).await;
    begin(&mut stream, hello(1)).await;
    until("one more has gone", || end.links.listener_counters().evicted.get() == 27).await;
    assert_eq!(
        (
            end.links.listener_counters().timed_out.get(),
            end.links.listener_counters().refused.get()
        ),
        (0, 0)
    );
}

#[tokio::test]
async fn authenticated_peer_sending_malformed_data_is_disconnected() {
    let (mut end, address) = victim(|settings| settings.message_max = 1 << 21);
    let gap = |sequence| {
        let mut bytes = Vec::new();
        put_fragment(&mut bytes, sequence, &message(sequence));
        bytes
    };
    let broken = {
        let mut bytes = gap(1);
        *bytes.last_mut().expect("it is not empty") ^= 1;
        bytes
    };
    let piece = [&1_u64.to_le_bytes()[..], &[7; 1 << 19]].concat();
    let mut long = framed(FrameKind::Part, &piece).repeat(4);
    long.extend(framed(FrameKind::Last, &piece[..9]));
    let all = [gap(2), broken, long, vec![7; 100], framed(FrameKind::Hello, &[])];
    for (at, malformed) in all.into_iter().enumerate() {
        let mut stream = dial(&address).await;
        begin(&mut stream, hello(at as u64)).await;
        // The listener may close the connection during the write.
        let _ = stream.write_all(&malformed).await;
        closed(&mut stream).await;
        let counters = end.links.counters(1).expect("there is such a peer");
        until("it is counted", || counters.malformed.get() == at as u64 + 1).await;
    }
    assert!(end.arrivals.try_recv().is_err(), "something of it was believed");
    until("it is gone", || !end.links.connected().borrow()[1].from).await;
}

#[tokio::test]
async fn newer_connection_replaces_the_older_after_its_handshake() {
    let (mut end, address) = victim(|_| {});
    let mut first = dial(&address).await;
    begin(&mut first, hello(1)).await;
    let mut bytes = Vec::new();
    put_fragment(&mut bytes, 1, &message(1));
    first.write_all(&bytes).await.expect("it can be written");
    within_timeout("it arrives", end.arrivals.recv()).await.expect("the links live");
    // A delayed `Hello` from a dead process, which never sends `Begin`.
    let mut stale = dial(&address).await;
    greet(&mut stale, hello(2)).await;
    drop(stale);
    until("it is turned away", || end.links.listener_counters().refused.get() == 1).await;
    bytes.clear();
    put_fragment(&mut bytes, 2, &message(2));
    first.write_all(&bytes).await.expect("it can be written");
    within_timeout("it arrives", end.arrivals.recv()).await.expect("the links live");
    let mut newer = dial(&address).await;
    let (_, through) = begin(&mut newer, hello(1)).await;
    assert_eq!(through, 2);
    closed(&mut first).await;
    put_fragment(&mut bytes, 3, &message(3));
    newer.write_all(&bytes).await.expect("it can be written");
    let (_, arrived) =
        within_timeout("it arrives", end.arrivals.recv()).await.expect("the links live");
    assert_eq!(number(&arrived), 3);
    let counters = end.links.counters(1).expect("there is such a peer");
    assert_eq!((counters.duplicate_messages.get(), counters.accepted.get()), (1, 2));
    let mut restarted = dial(&address).await;
    assert_eq!(begin(&mut restarted, hello(3)).await.1, 0);
}

/// Accepts a connection as `incarnation` of the peer, and acknowledges no messages.
async fn accept(listener: &TcpListener, incarnation: u64) -> (TcpStream, FrameDecoder) {
    let (mut stream, _) =
        within_timeout("it dials", listener.accept()).await.expect("it can accept");
    let mut decoder = FrameDecoder::new(FRAME_MAX);
    let said = next(&mut stream, &mut decoder, Hello::read).await;
    assert_eq!(said.expect("it says hello").to, 1);
    let welcome = framed(FrameKind::Welcome, &incarnation.to_le_bytes());
    stream.write_all(&welcome).await.expect("it can be written");
    next(&mut stream, &mut decoder, |frame| assert_eq!(frame.kind, FrameKind::Begin)).await;
    let through = framed(FrameKind::Ack, &[0; 8]);
    stream.write_all(&through).await.expect("it can be written");
    (stream, decoder)
}

#[tokio::test]
async fn connection_to_an_old_incarnation_is_not_reused() {
    let (listeners, peers) = listeners(2);
    let [own, there] = <[_; 2]>::try_from(listeners).expect("two");
    let end =
        start(settings(0, &peers, DeliveryGuarantee::Reliable), own, 4).expect("the settings fit");
    there.set_nonblocking(true).expect("it can be");
    let there = TcpListener::from_std(there).expect("it can be used");
    let sent = |frame: Frame<'_>| {
        let (sequence, bytes) = frame.payload.split_at(8);
        (u64::from_le_bytes(sequence.try_into().expect("eight")), bytes.to_vec())
    };
    let (mut before, mut decoder) = accept(&there, 1).await;
    end.links.send(1, message(10)).expect("there is room");
    let first = next(&mut before, &mut decoder, sent).await;
    assert_eq!(first, (1, message(10).to_vec()));
    // The old incarnation vanishes without closing its connection.
    let mut restarted = dial(&peers[0]).await;
    begin(&mut restarted, hello(2)).await;
    end.links.send(1, message(11)).expect("there is room");
    closed(&mut before).await;
    let (mut after, mut decoder) = accept(&there, 2).await;
    let first = next(&mut after, &mut decoder, sent).await;
    assert_eq!(first, (1, message(11).to_vec()));
    let counters = end.links.counters(1).expect("there is such a peer");
    assert_eq!((counters.dropped_messages.get(), counters.resent_messages.get()), (1, 0));
}

#[tokio::test]
async fn peer_with_another_process_certificate_is_refused() {
    let folder = made::folder(7, 3);
    let at = |name: &str| folder.path().join(name);
    let (mut listeners, peers) = listeners(3);
    let own = Settings {
        security: quorate_transport::PeerSecurity::Tls(made::load(folder.path(), 7, 0)),
        ..settings(0, &peers, DeliveryGuarantee::Reliable)
    };
    listeners.truncate(1);
    let end = start(own, listeners.pop().expect("one"), 4).expect("the settings fit");
    let mut roots = rustls::RootCertStore::empty();
    let authority = CertificateDer::from_pem_file(at("ca.pem")).expect("it was made");
    roots.add(authority).expect("it is one");
    let shown = CertificateDer::from_pem_file(at("p2.pem")).expect("it was made");
    let key = PrivateKeyDer::from_pem_file(at("p2.key")).expect("it was made");
    let provider = rustls::crypto::ring::default_provider().into();
    let config = rustls::ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .expect("there are some")
        .with_root_certificates(roots)
        .with_client_auth_cert(vec![shown], key)
        .expect("they fit");
    let connector = tokio_rustls::TlsConnector::from(std::sync::Arc::new(config));
    for (from, is_own) in [(1, false), (2, true)] {
        let name = ServerName::try_from(certs::name(7, 0)).expect("it is a name");
        let mut stream = connector.connect(name, dial(&peers[0]).await).await.expect("TLS");
        let hello = Hello { from, ..hello(1) };
        if is_own {
            greet(&mut stream, hello).await;
            continue;
        }
        let said = framed(FrameKind::Hello, &hello.payload());
        stream.write_all(&said).await.expect("it can be written");
        let mut decoder = FrameDecoder::new(FRAME_MAX);
        let answer =
            next(&mut stream, &mut decoder, |frame| HandshakeRefusal::read(frame, &hello)).await;
        assert_eq!(answer, Ok(HandshakeRefusal::Certificate { from }));
        assert!(end.links.last_listener_error().is_none_or(|why| why.contains("not that of p1")));
    }
}
