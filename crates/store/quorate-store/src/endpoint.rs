//! The client endpoints of members, and the TLS and login options for connecting to them.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use quorate_etcd_api::connect;
use quorate_etcd_api::proto::etcdserverpb::AuthenticateRequest;
use quorate_etcd_api::proto::etcdserverpb::auth_client::AuthClient;
use quorate_server::{ClientTlsFiles, Config, ServerTlsFiles};
use tonic::transport::Channel;
use tonic::{Request, Status};

use crate::new_group::client_address;

/// The timeout for connecting and for each request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

/// The address at which a member serves clients, with the TLS files needed to connect.
#[derive(Clone, Debug)]
pub(super) struct MemberEndpoint {
    pub(super) address: String,
    /// The TLS files to connect with; `None` if the member serves plain text.
    pub(super) files: Option<TlsCredentialFiles>,
}

/// The certificate files used to connect to a member over TLS.
#[derive(Clone, Debug)]
pub(super) enum TlsCredentialFiles {
    /// TLS certificate files for connecting, taken from the configuration of a member of the same
    /// cluster.
    Member(ServerTlsFiles),
    /// TLS certificate files for connecting, which the user named on the command line.
    Client(ClientTlsFiles),
}

impl MemberEndpoint {
    /// Returns the endpoint of the member that `config` describes. Relative paths start at `dir`.
    pub(super) fn own(config: &Config, dir: &Path) -> Self {
        let files =
            config.clients.as_ref().map(|clients| TlsCredentialFiles::Member(clients.files(dir)));
        Self { address: client_address(config), files }
    }

    /// Returns the endpoints of all members listed in `config`. Relative paths start at `dir`.
    pub(super) fn all(config: &Config, dir: &Path) -> Vec<Self> {
        let files =
            config.clients.as_ref().map(|clients| TlsCredentialFiles::Member(clients.files(dir)));
        let each = config.members.iter();
        each.map(|member| Self { address: member.clients.clone(), files: files.clone() }).collect()
    }

    /// Opens a gRPC channel to the endpoint.
    pub(super) async fn channel(&self) -> Result<Channel, String> {
        let client = |files: &TlsCredentialFiles| match files {
            TlsCredentialFiles::Member(files) => files.client(),
            TlsCredentialFiles::Client(files) => files.client(),
        };
        let tls = self.files.as_ref().map(client).transpose();
        let tls = tls.map_err(|error| error.to_string())?;
        connect(&self.address, tls, REQUEST_TIMEOUT).await
    }
}

/// The TLS options of the commands that take addresses.
#[derive(Args, Clone, Debug, Default)]
pub(super) struct TlsArgs {
    /// CA certificate of the servers, if they use TLS, as in keys/clients.pem
    #[arg(long, value_name = "FILE")]
    cacert: Option<PathBuf>,
    /// Client certificate, if the servers require one
    #[arg(long, value_name = "FILE", requires_all = ["cacert", "key"])]
    cert: Option<PathBuf>,
    /// Private key of the client certificate
    #[arg(long, value_name = "FILE", requires = "cert")]
    key: Option<PathBuf>,
}

impl TlsArgs {
    /// Returns the endpoint for an address, which may start with `https://` or `http://`.
    pub(super) fn endpoint(&self, at: &str) -> MemberEndpoint {
        let at = at.trim_start_matches("https://").trim_start_matches("http://").into();
        let own = self.cert.clone().zip(self.key.clone());
        let client_files =
            |authority| TlsCredentialFiles::Client(ClientTlsFiles { authority, own });
        MemberEndpoint { address: at, files: self.cacert.clone().map(client_files) }
    }
}

/// The credentials option of the commands that may need auth.
#[derive(Args, Clone, Debug, Default)]
pub(super) struct LoginArgs {
    /// User and password, if auth is enabled
    #[arg(long, value_name = "NAME:PASSWORD")]
    user: Option<String>,
}

impl LoginArgs {
    /// Wraps `message` in a request. If a user was given, logs in first and attaches the token.
    pub(super) async fn request<T>(
        &self,
        channel: &Channel,
        message: T,
    ) -> Result<Request<T>, Status> {
        let mut request = Request::new(message);
        let Some(user) = &self.user else { return Ok(request) };
        let (name, password) = user.split_once(':').unwrap_or((user, ""));
        let login = AuthenticateRequest { name: name.into(), password: password.into() };
        let token = AuthClient::new(channel.clone()).authenticate(login).await?.into_inner().token;
        let token = token.parse().map_err(|_| Status::internal("the token is not valid text"))?;
        request.metadata_mut().insert("token", token);
        Ok(request)
    }
}
