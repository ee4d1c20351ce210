//! Runs a single-member etcd process on free local ports, in a temporary directory.

use std::io::ErrorKind;
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use quorate_etcd_api::proto::etcdserverpb::RangeRequest;
use quorate_etcd_api::proto::etcdserverpb::kv_client::KvClient;
use tempfile::TempDir;

pub(crate) struct EtcdProcess {
    process: Child,
    pub(crate) url: String,
    // Dropped, and thereby deleted, after the process has been killed.
    pub(crate) folder: TempDir,
}

/// Returns two URLs with currently free ports. Another process may take them first.
fn free_urls() -> [String; 2] {
    let bound = [(); 2].map(|()| TcpListener::bind(("127.0.0.1", 0)).expect("a port is free"));
    bound.map(|bound| format!("http://{}", bound.local_addr().expect("it is bound")))
}

impl EtcdProcess {
    /// Starts etcd and waits until it serves. Returns `None` if etcd is not installed.
    pub(crate) async fn start() -> Option<Self> {
        Self::start_with(|_| {}).await
    }

    /// Starts etcd after `fill` has populated its data directory.
    pub(crate) async fn start_with(fill: impl Fn(&Path)) -> Option<Self> {
        for _ in 0..5 {
            let folder = tempfile::tempdir().expect("a folder");
            fill(&folder.path().join("data"));
            let mut etcd = Self::spawn(folder)?;
            if etcd.wait_until_ready().await {
                return Some(etcd);
            }
        }
        panic!("etcd ends, or does not answer");
    }

    fn spawn(folder: TempDir) -> Option<Self> {
        let [url, peer] = free_urls();
        let started = Command::new("etcd")
            .arg("--data-dir")
            .arg(folder.path().join("data"))
            .args(["--unsafe-no-fsync", "--log-level", "error", "--bcrypt-cost", "4"])
            .args(["--listen-client-urls", &url, "--advertise-client-urls", &url])
            .args(["--listen-peer-urls", &peer, "--initial-advertise-peer-urls", &peer])
            .args(["--initial-cluster", &format!("default={peer}")])
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn();
        match started {
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            started => {
                let process = started.expect("etcd can be started");
                Some(Self { process, url, folder })
            }
        }
    }

    /// Waits until etcd serves. Returns false after about 20 s, or if etcd exits. It exits when
    /// another process has the port, and that process may respond instead.
    async fn wait_until_ready(&mut self) -> bool {
        for _ in 0..200 {
            let answers = self.is_serving().await;
            if self.process.try_wait().expect("it is a child").is_some() {
                return false;
            }
            if answers {
                return true;
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        false
    }

    async fn is_serving(&self) -> bool {
        let Ok(mut client) = KvClient::connect(self.url.clone()).await else { return false };
        let range = RangeRequest { key: b"x".into(), ..RangeRequest::default() };
        client.range(range).await.is_ok()
    }

    /// Kills etcd with SIGKILL and keeps its directory.
    pub(crate) fn kill(&mut self) {
        // Killing fails harmlessly if the process has already exited.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

impl Drop for EtcdProcess {
    fn drop(&mut self) {
        self.kill();
    }
}
