//! The addresses of processes for clients, and the files by which clients know them.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use quorate_etcd_api::connect;
use quorate_etcd_api::proto::etcdserverpb::AuthenticateRequest;
use quorate_etcd_api::proto::etcdserverpb::auth_client::AuthClient;
use quorate_server::{ClientFiles, Config, TrustFiles};
use tonic::transport::Channel;
use tonic::{Request, Status};

use crate::files::clients;

/// The longest time until an answer.
const PATIENCE: Duration = Duration::from_secs(3);

/// The address of a process for clients.
#[derive(Clone, Debug)]
pub(super) struct Address {
    pub(super) at: String,
    /// The files by which it is known, if it speaks TLS to clients.
    pub(super) files: Option<Files>,
}

/// The files for TLS with a process.
#[derive(Clone, Debug)]
pub(super) enum Files {
    /// Those of a process of the same group.
    Own(ClientFiles),
    /// Those of a client.
    Given(TrustFiles),
}

impl Address {
    /// The process of a file in this folder.
    pub(super) fn own(config: &Config, folder: &Path) -> Self {
        let files = config.clients.as_ref().map(|clients| Files::Own(clients.files(folder)));
        Self { at: clients(config), files }
    }

    /// All processes of a group, whose file is in this folder.
    pub(super) fn all(config: &Config, folder: &Path) -> Vec<Self> {
        let files = config.clients.as_ref().map(|clients| Files::Own(clients.files(folder)));
        let each = config.members.iter();
        each.map(|member| Self { at: member.clients.clone(), files: files.clone() }).collect()
    }

    /// A connection to it.
    pub(super) async fn channel(&self) -> Result<Channel, String> {
        let client = |files: &Files| match files {
            Files::Own(files) => files.client(),
            Files::Given(files) => files.client(),
        };
        let tls = self.files.as_ref().map(client).transpose();
        let tls = tls.map_err(|error| error.to_string())?;
        connect(&self.at, tls, PATIENCE).await
    }
}

/// The files for TLS that a command is given, where it is given addresses.
#[derive(Args, Clone, Debug, Default)]
pub(super) struct Tls {
    /// The authority of the servers' certificates, if they speak TLS: keys/clients.pem
    #[arg(long, value_name = "FILE")]
    cacert: Option<PathBuf>,
    /// Your certificate, if they ask for one
    #[arg(long, value_name = "FILE", requires_all = ["cacert", "key"])]
    cert: Option<PathBuf>,
    /// Its key
    #[arg(long, value_name = "FILE", requires = "cert")]
    key: Option<PathBuf>,
}

impl Tls {
    /// The process at an address, which may begin with `https://` or `http://`.
    pub(super) fn address(&self, at: &str) -> Address {
        let at = at.trim_start_matches("https://").trim_start_matches("http://").into();
        let own = self.cert.clone().zip(self.key.clone());
        let given = |authority| Files::Given(TrustFiles { authority, own });
        Address { at, files: self.cacert.clone().map(given) }
    }
}

/// A user who asks.
#[derive(Args, Clone, Debug, Default)]
pub(super) struct Login {
    /// The user, where users are switched on
    #[arg(long, value_name = "NAME:PASSWORD")]
    user: Option<String>,
}

impl Login {
    /// A request as this user: with a token, for which the password is given.
    pub(super) async fn request<T>(
        &self,
        channel: &Channel,
        asked: T,
    ) -> Result<Request<T>, Status> {
        let mut request = Request::new(asked);
        let Some(user) = &self.user else { return Ok(request) };
        let (name, password) = user.split_once(':').unwrap_or((user, ""));
        let login = AuthenticateRequest { name: name.into(), password: password.into() };
        let token = AuthClient::new(channel.clone()).authenticate(login).await?.into_inner().token;
        let token = token.parse().map_err(|_| Status::internal("the token is no text"))?;
        request.metadata_mut().insert("token", token);
        Ok(request)
    }
}
