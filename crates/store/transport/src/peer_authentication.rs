//! Peer authentication: none on loopback, or mutual TLS.

use std::net::SocketAddr;

use rustls::client::verify_server_name;
use rustls::pki_types::CertificateDer;
use rustls::server::ParsedCertificate;
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};

use crate::certs::{TlsIdentity, server_name};
use crate::protocol::error::{DisconnectReason, Error};
use crate::protocol::frame_io::TcpOrTlsStream;

/// The way in which the two ends of a connection authenticate each other.
#[derive(Clone, Debug)]
pub enum PeerSecurity {
    /// Plain TCP without authentication. Only loopback addresses are allowed.
    Plain,
    /// Mutual TLS 1.3: each end must present the certificate of the process that it claims to be.
    Tls(TlsIdentity),
}

/// The credential that the dialling peer presented.
pub(crate) enum PeerCredential {
    /// The dialling peer presented no credential, because TLS is off.
    Nothing,
    /// A TLS certificate signed by the group's CA. The peer has proved that it holds the
    /// certificate's private key.
    Certificate(CertificateDer<'static>),
}

impl PeerSecurity {
    /// Rejects a non-loopback address unless TLS is on.
    pub(crate) fn check_address(&self, address: SocketAddr) -> Result<(), Error> {
        match self {
            Self::Plain if !address.ip().to_canonical().is_loopback() => {
                Err(Error::Plain { address })
            }
            _ => Ok(()),
        }
    }

    /// Performs the client's TLS handshake, if TLS is on, and verifies that the peer is process
    /// `to`.
    pub(crate) async fn secure_outgoing(
        &self,
        tcp: TcpStream,
        to: u16,
    ) -> Result<TcpOrTlsStream, DisconnectReason> {
        match self {
            Self::Plain => Ok(Box::new(tcp)),
            Self::Tls(own) => {
                let name = server_name(own.cluster, to);
                let name = name.map_err(|error| DisconnectReason::Address(error.to_string()))?;
                let connected = TlsConnector::from(own.client.clone()).connect(name, tcp).await;
                Ok(Box::new(connected.map_err(DisconnectReason::Tls)?))
            }
        }
    }

    /// Performs the server's TLS handshake, if TLS is on, and returns the peer's credential.
    pub(crate) async fn secure_incoming(
        &self,
        tcp: TcpStream,
    ) -> Result<(TcpOrTlsStream, PeerCredential), DisconnectReason> {
        match self {
            Self::Plain => Ok((Box::new(tcp), PeerCredential::Nothing)),
            Self::Tls(own) => {
                let accepted = TlsAcceptor::from(own.server.clone()).accept(tcp).await;
                let stream = accepted.map_err(DisconnectReason::Tls)?;
                let presented =
                    stream.get_ref().1.peer_certificates().and_then(<[_]>::first).cloned();
                let presented = presented.ok_or(DisconnectReason::Closed)?;
                Ok((Box::new(stream), PeerCredential::Certificate(presented)))
            }
        }
    }
}

impl PeerCredential {
    /// Returns whether the credential is valid for `process` of `cluster`. Always true without TLS.
    pub(crate) fn identifies(&self, cluster: u64, process: u16) -> bool {
        match self {
            Self::Nothing => true,
            Self::Certificate(certificate) => {
                let Ok(name) = server_name(cluster, process) else { return false };
                let parsed = ParsedCertificate::try_from(certificate);
                parsed.is_ok_and(|parsed| verify_server_name(&parsed, &name).is_ok())
            }
        }
    }
}
