//! Connections of clients: as they come, or with TLS.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::server::TlsStream;
use x509_parser::prelude::{FromDer, X509Certificate};

/// How long a client may take until it has shown who it is, and the number of those that may be at
/// it at once.
const HANDSHAKE: Duration = Duration::from_secs(10);
const HANDSHAKES: usize = 512;
/// How long to wait where no connection can be accepted, for want of files or memory.
const AGAIN: Duration = Duration::from_millis(50);
/// The number of open connections of a port for monitoring. Clients cannot use these up.
const MONITORS: usize = 16;
/// The shortest time between two warnings about connections that are not taken.
const WARNS: Duration = Duration::from_secs(60);

/// What clients of a port are shown, and have to show. It is asked for at each connection, so that
/// certificates can be renewed.
pub type Certificates = Arc<dyn Fn() -> Arc<ServerConfig> + Send + Sync>;

/// A port for clients.
pub struct Listener {
    tcp: TcpListener,
    certificates: Option<Certificates>,
    is_monitoring: bool,
}

/// A connection that is to be served.
pub(crate) struct Accepted {
    pub(crate) connection: Connection,
    /// Its share of the limit on connections.
    pub(crate) permit: OwnedSemaphorePermit,
    /// True if only probes and metrics are served on it.
    pub(crate) is_monitoring: bool,
}

impl Listener {
    /// One that anybody can reach and read.
    pub fn plain(tcp: TcpListener) -> Self {
        Self { tcp, certificates: None, is_monitoring: false }
    }

    /// One with plain HTTP that serves only `/health`, `/livez`, `/readyz` and `/metrics`.
    pub fn monitoring(tcp: TcpListener) -> Self {
        Self { tcp, certificates: None, is_monitoring: true }
    }

    /// One with TLS. The common name of a certificate that a client has to show is the name of a
    /// user.
    pub fn tls(tcp: TcpListener, certificates: Certificates) -> Self {
        Self { tcp, certificates: Some(certificates), is_monitoring: false }
    }

    /// Accepts connections and passes them on, for ever. A slow handshake holds up no other.
    /// Each takes a permit of `clients`; one that gets none is closed, so that it can go elsewhere.
    pub(crate) async fn accept(self, to: mpsc::Sender<Accepted>, clients: Arc<Semaphore>) {
        let is_monitoring = self.is_monitoring;
        let open = if is_monitoring { Arc::new(Semaphore::new(MONITORS)) } else { clients };
        let (turns, mut warned) = (Arc::new(Semaphore::new(HANDSHAKES)), None::<Instant>);
        let mut warn = |why: &str| {
            if warned.is_none_or(|at| at.elapsed() >= WARNS) {
                warned = Some(Instant::now());
                tracing::warn!(is_monitoring, "connections are refused: {why}");
            }
        };
        while let Ok(turn) = Arc::clone(&turns).acquire_owned().await {
            let stream = match self.tcp.accept().await {
                Ok((stream, _)) => stream,
                Err(error) => {
                    warn(&error.to_string());
                    sleep(AGAIN).await;
                    continue;
                }
            };
            let Ok(permit) = Arc::clone(&open).try_acquire_owned() else {
                warn("too many are open; see max_connections and the limit of open files");
                continue;
            };
            let accepted = move |connection| Accepted { connection, permit, is_monitoring };
            let _ = stream.set_nodelay(true);
            let Some(certificates) = &self.certificates else {
                let _ = to.send(accepted(Connection::Plain(stream))).await;
                continue;
            };
            let (acceptor, to) = (TlsAcceptor::from(certificates()), to.clone());
            tokio::spawn(async move {
                let _turn = turn;
                match timeout(HANDSHAKE, acceptor.accept(stream)).await {
                    Ok(Ok(tls)) => drop(to.send(accepted(Connection::Tls(Box::new(tls)))).await),
                    Ok(Err(error)) => tracing::debug!(%error, "a client has not come in"),
                    Err(_) => tracing::debug!("a client has not come in: it took too long"),
                }
            });
        }
    }
}

/// The user by whose certificate a connection was made.
#[derive(Clone, Debug)]
pub(crate) struct Peer(pub(crate) Arc<str>);

/// A connection of a client.
pub(crate) enum Connection {
    Plain(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

impl Connection {
    /// The user whose certificate the client has shown, if there is one.
    pub(crate) fn peer(&self) -> Option<Peer> {
        let Self::Tls(stream) = self else { return None };
        common_name(stream.get_ref().1.peer_certificates()?.first()?).map(Peer)
    }

    fn stream(&mut self) -> Pin<&mut dyn Both> {
        match self {
            Self::Plain(stream) => Pin::new(stream),
            Self::Tls(stream) => Pin::new(&mut **stream),
        }
    }
}

/// The common name of a certificate; nothing if there is none, or more than one.
fn common_name(certificate: &[u8]) -> Option<Arc<str>> {
    let (_, certificate) = X509Certificate::from_der(certificate).ok()?;
    let mut names = certificate.subject().iter_common_name();
    let name = names.next().filter(|_| names.next().is_none())?;
    name.as_str().ok().filter(|name| !name.is_empty()).map(Arc::from)
}

trait Both: AsyncRead + AsyncWrite + Unpin {}

impl<T: AsyncRead + AsyncWrite + Unpin> Both for T {}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.stream().poll_read(cx, buf)
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.stream().poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream().poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream().poll_shutdown(cx)
    }
}
