//! Opens a gRPC client channel to a server, with or without TLS.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::ClientConfig;
use tokio_rustls::rustls::pki_types::ServerName;
use tonic::transport::{Channel, Endpoint, Uri};
use tower::service_fn;

/// Connects to an address such as 127.0.0.1:2379. `timeout` bounds both connecting and each
/// request.
///
/// # Errors
/// Returns a message if the address is invalid or the connection fails.
pub async fn connect(
    address: &str,
    tls: Option<Arc<ClientConfig>>,
    timeout: Duration,
) -> Result<Channel, String> {
    let endpoint = Endpoint::from_shared(format!("http://{address}"));
    let endpoint =
        endpoint.map_err(|error| format!("{address} is not a valid address: {error}"))?;
    let endpoint = endpoint.connect_timeout(timeout).timeout(timeout);
    // Pings end a stream whose server has stopped answering. etcd refuses more than one in 5 s.
    let endpoint = endpoint.http2_keep_alive_interval(Duration::from_secs(10));
    let Some(tls) = tls else {
        return endpoint.connect().await.map_err(|_| "does not answer".into());
    };
    let secured = service_fn(move |uri: Uri| {
        let connector = TlsConnector::from(tls.clone());
        async move {
            let (host, port) = (uri.host().unwrap_or_default(), uri.port_u16().unwrap_or(443));
            let host = host.trim_start_matches('[').trim_end_matches(']').to_string();
            let tcp = TcpStream::connect((&*host, port)).await?;
            let name = ServerName::try_from(host).map_err(io::Error::other)?;
            connector.connect(name, tcp).await.map(TokioIo::new)
        }
    });
    let connected = endpoint.connect_with_connector(secured).await;
    connected.map_err(|_| "does not answer, or is not the server of this certificate".into())
}
