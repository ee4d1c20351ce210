//! The client endpoints of members, and the TLS and login options for connecting to them.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use quorate_etcd_api::connect;
use quorate_etcd_api::proto::etcdserverpb::auth_client::AuthClient;
use quorate_etcd_api::proto::etcdserverpb::cluster_client::ClusterClient;
use quorate_etcd_api::proto::etcdserverpb::{self as pb, AuthenticateRequest};
use quorate_server::{ClientTlsFiles, Config, MEMBER_SLOTS_MAX, ServerTlsFiles, member_id};
use tokio::task::JoinSet;
use tonic::transport::Channel;
use tonic::{Request, Status};

use crate::new_group::own_addresses;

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
        Self {
            address: own_addresses(config).map(|own| own.clients.clone()).unwrap_or_default(),
            files,
        }
    }

    /// Returns the endpoints of the members that `config` lists. Relative paths start at `dir`.
    pub(super) fn all(config: &Config, dir: &Path) -> Vec<Self> {
        let files =
            config.clients.as_ref().map(|clients| TlsCredentialFiles::Member(clients.files(dir)));
        let each = config.members.iter().filter(|member| !member.clients.is_empty());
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

/// The members of a group, as one of its processes lists them.
pub(super) struct MemberList {
    /// The process that has answered.
    pub(super) source: MemberEndpoint,
    /// The members with their process numbers, in the order of these.
    pub(super) members: Vec<(u16, pb::Member)>,
}

impl MemberList {
    /// Asks all `endpoints` at once and returns the first answer, so that a process that is stalled
    /// delays nothing. Only a process with a quorum gives a `linearizable` answer, and only one of
    /// `cluster` counts, if that is given. The error says why each has failed.
    pub(super) async fn ask(
        endpoints: &[MemberEndpoint],
        cluster: Option<&str>,
        linearizable: bool,
    ) -> Result<Self, String> {
        let cluster = cluster.and_then(|digits| u64::from_str_radix(digits, 16).ok());
        let queries = endpoints.iter().cloned().map(|endpoint| async move {
            let address = endpoint.address.clone();
            let answer = Self::ask_one(endpoint, cluster, linearizable).await;
            answer.map_err(|reason| format!("{address} {reason}"))
        });
        let (mut queries, mut reasons) = (JoinSet::from_iter(queries), Vec::new());
        while let Some(answer) = queries.join_next().await {
            match answer.unwrap_or_else(|error| Err(error.to_string())) {
                Ok(list) => return Ok(list),
                Err(reason) => reasons.push(reason),
            }
        }
        reasons.sort();
        Err(reasons.join("; "))
    }

    /// Asks as [`Self::ask`] does, and settles for a process without a quorum if none has one.
    pub(super) async fn ask_any(endpoints: &[MemberEndpoint]) -> Result<Self, String> {
        match Self::ask(endpoints, None, true).await {
            Err(_) => Self::ask(endpoints, None, false).await,
            list => list,
        }
    }

    async fn ask_one(
        source: MemberEndpoint,
        expected: Option<u64>,
        linearizable: bool,
    ) -> Result<Self, String> {
        let mut client = ClusterClient::new(source.channel().await?);
        let list = client.member_list(pb::MemberListRequest { linearizable }).await;
        let list = list.map_err(|status| format!("fails: {}", status.message()))?.into_inner();
        let cluster = list.header.map_or(0, |header| header.cluster_id);
        if expected.is_some_and(|expected| expected != cluster) {
            return Err(format!("is of another cluster, {cluster:x}"));
        }
        let numbered = |number| {
            let member = list.members.iter().find(|member| member.id == member_id(cluster, number));
            Some((number, member?.clone()))
        };
        Ok(Self { source, members: (0..MEMBER_SLOTS_MAX).filter_map(numbered).collect() })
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
    /// Returns the files that these options name.
    pub(super) fn files(&self) -> Vec<&PathBuf> {
        [&self.cacert, &self.cert, &self.key].into_iter().flatten().collect()
    }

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
