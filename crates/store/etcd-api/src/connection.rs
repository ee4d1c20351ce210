//! Accepts client connections, in plain text or with TLS.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::server::TlsStream;
use x509_parser::prelude::{FromDer, X509Certificate};

use crate::refusals::RefusalLog;

/// The time limit of a TLS handshake, and the maximum number of concurrent handshakes.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
const HANDSHAKES_MAX: usize = 512;
/// The delay before retrying when `accept` fails, for example for lack of file descriptors or
/// memory.
const ACCEPT_RETRY: Duration = Duration::from_millis(50);
/// The connection limit of a monitoring port. It is separate from the clients' limit, so clients
/// cannot exhaust it.
const MONITORING_CONNECTIONS_MAX: usize = 16;

/// Supplies the TLS configuration of a port: the server's certificate and the rules for client
/// certificates. It is called for each connection, so that certificates can be renewed.
pub type TlsConfigProvider = Arc<dyn Fn() -> Arc<ServerConfig> + Send + Sync>;

/// A listening socket for client or monitoring traffic.
pub struct Listener {
    tcp: TcpListener,
    certificates: Option<TlsConfigProvider>,
    is_monitoring: bool,
}

/// An accepted connection that is ready to be served.
pub(crate) struct AcceptedConnection {
    pub(crate) connection: ClientConnection,
    pub(crate) from: SocketAddr,
    /// The permit that counts this connection against the connection limit.
    pub(crate) permit: OwnedSemaphorePermit,
    /// True if the connection came in on the monitoring port, which serves only health probes and
    /// metrics.
    pub(crate) is_monitoring: bool,
}

impl Listener {
    /// Creates a listener without encryption.
    pub fn plain(tcp: TcpListener) -> Self {
        Self { tcp, certificates: None, is_monitoring: false }
    }

    /// Creates a plain HTTP listener that serves only `/health`, `/livez`, `/readyz` and
    /// `/metrics`.
    pub fn monitoring(tcp: TcpListener) -> Self {
        Self { tcp, certificates: None, is_monitoring: true }
    }

    /// Creates a TLS listener. If a client presents a certificate, its common name is taken as the
    /// user name.
    pub fn tls(tcp: TcpListener, certificates: TlsConfigProvider) -> Self {
        Self { tcp, certificates: Some(certificates), is_monitoring: false }
    }

    /// Accepts connections for ever and sends them to `to`. TLS handshakes run concurrently. Each
    /// connection takes a permit from `clients`; if none is left it is closed, so that the client
    /// can try another member. A monitoring listener has its own permits instead.
    pub(crate) async fn accept(
        self,
        to: mpsc::Sender<AcceptedConnection>,
        clients: Arc<Semaphore>,
        refusals: Arc<RefusalLog>,
    ) {
        let is_monitoring = self.is_monitoring;
        let open = if is_monitoring {
            Arc::new(Semaphore::new(MONITORING_CONNECTIONS_MAX))
        } else {
            clients
        };
        let handshakes = Arc::new(Semaphore::new(HANDSHAKES_MAX));
        while let Ok(handshake) = Arc::clone(&handshakes).acquire_owned().await {
            let (stream, from) = match self.tcp.accept().await {
                Ok(accepted) => accepted,
                Err(error) => {
                    refusals.warn(None, &error.to_string());
                    sleep(ACCEPT_RETRY).await;
                    continue;
                }
            };
            let Ok(permit) = Arc::clone(&open).try_acquire_owned() else {
                refusals.warn(
                    Some(from),
                    "too many are open; see max_connections and the limit of open files",
                );
                continue;
            };
            let accepted =
                move |connection| AcceptedConnection { connection, from, permit, is_monitoring };
            let _ = stream.set_nodelay(true);
            let Some(certificates) = &self.certificates else {
                let _ = to.send(accepted(ClientConnection::Plain(stream))).await;
                continue;
            };
            let (acceptor, to) = (TlsAcceptor::from(certificates()), to.clone());
            let refusals = refusals.clone();
            tokio::spawn(async move {
                let _handshake = handshake;
                match timeout(HANDSHAKE_TIMEOUT, acceptor.accept(stream)).await {
                    Ok(Ok(tls)) => {
                        drop(to.send(accepted(ClientConnection::Tls(Box::new(tls)))).await)
                    }
                    // A probe of the port connects and leaves.
                    Ok(Err(error)) if error.kind() == io::ErrorKind::UnexpectedEof => {}
                    Ok(Err(error)) => refusals.warn(Some(from), &format!("TLS failed: {error}")),
                    Err(_) => refusals.warn(Some(from), "its TLS handshake timed out"),
                }
            });
        }
    }
}

/// The user name in the client certificate of a connection.
#[derive(Clone, Debug)]
pub(crate) struct CertificateUser(pub(crate) Arc<str>);

/// A client connection, plain or TLS.
pub(crate) enum ClientConnection {
    Plain(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

impl ClientConnection {
    /// Returns the user named by the client's certificate, if it presented one with a single,
    /// non-empty common name.
    pub(crate) fn peer(&self) -> Option<CertificateUser> {
        let Self::Tls(stream) = self else { return None };
        common_name(stream.get_ref().1.peer_certificates()?.first()?).map(CertificateUser)
    }

    fn stream(&mut self) -> Pin<&mut dyn AsyncStream> {
        match self {
            Self::Plain(stream) => Pin::new(stream),
            Self::Tls(stream) => Pin::new(&mut **stream),
        }
    }
}

/// Returns the common name of an X.509 certificate's subject, if it has exactly one and that is not
/// empty.
fn common_name(certificate: &[u8]) -> Option<Arc<str>> {
    let (_, certificate) = X509Certificate::from_der(certificate).ok()?;
    let mut names = certificate.subject().iter_common_name();
    let name = names.next().filter(|_| names.next().is_none())?;
    name.as_str().ok().filter(|name| !name.is_empty()).map(Arc::from)
}

trait AsyncStream: AsyncRead + AsyncWrite + Unpin {}

impl<T: AsyncRead + AsyncWrite + Unpin> AsyncStream for T {}

impl AsyncRead for ClientConnection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.stream().poll_read(cx, buf)
    }
}

impl AsyncWrite for ClientConnection {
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
