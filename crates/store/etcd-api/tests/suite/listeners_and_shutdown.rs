//! Tests the server's listeners and shutdown.

use std::sync::Arc;

use quorate_etcd_api::{Listener, serve};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;

use crate::differential::ComparedServerClient;
use crate::local::{InMemoryReplica, InjectedReplicaFaults, TestServer};

#[tokio::test]
async fn server_serves_on_every_listener() {
    let mut listeners = Vec::new();
    for _ in 0..2 {
        listeners.push(TcpListener::bind("127.0.0.1:0").await.expect("a port is free"));
    }
    let url_of = |one: &TcpListener| format!("http://{}", one.local_addr().expect("it is bound"));
    let urls: Vec<String> = listeners.iter().map(url_of).collect();
    let local = Arc::new(InMemoryReplica::new(urls[0].clone(), InjectedReplicaFaults::default()));
    let (stop, stopped) = oneshot::channel::<()>();
    let until = async move { drop(stopped.await) };
    let server =
        tokio::spawn(serve(local, listeners.into_iter().map(Listener::plain).collect(), until));
    for url in &urls {
        let mut client = ComparedServerClient::connect(url).await.expect("it listens");
        assert_eq!(client.revision().await, 1);
    }
    drop(stop);
    server.await.expect("it does not panic");
    for url in &urls {
        assert!(ComparedServerClient::connect(url).await.is_err(), "{url} still answers");
    }
}

#[tokio::test]
async fn server_shuts_down_with_open_connections() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let address = running.url.strip_prefix("http://").expect("it is a URL").to_owned();
    let silent = TcpStream::connect(&address).await.expect("it listens");
    let mut client = ComparedServerClient::connect(&running.url).await.expect("it listens");
    assert_eq!(client.revision().await, 1);
    running.stop().await;
    assert_eq!(client.revision().await, 0);
    drop(silent);
}
