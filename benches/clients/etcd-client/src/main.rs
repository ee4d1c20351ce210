//! Tests compatibility with the gRPC client `etcd-client` (crates.io): users, keys, leases, locks,
//! elections and watches.

use etcd_client::{
    Client, Compare, CompareOp, ConnectOptions, Error, EventType, LockOptions, Permission,
    PermissionType, PutOptions, ResignOptions, Txn, TxnOp, WatchOptions,
};

/// Enables authentication: root may do everything, and ann may read and write the keys with prefix
/// `rs/`.
async fn add_users(client: &mut Client) -> Result<(), Error> {
    for name in ["root", "ann"] {
        client.user_add(name, name, None).await?;
    }
    client.role_add("writer").await?;
    let all = Permission::new(PermissionType::Readwrite, "rs/").with_prefix();
    client.role_grant_permission("writer", all).await?;
    client.user_grant_role("root", "root").await?;
    client.user_grant_role("ann", "writer").await?;
    client.auth_enable().await?;
    Ok(())
}

async fn watches(client: &mut Client) -> Result<(), Error> {
    let mut watch = client.watch("rs/w", Some(WatchOptions::new().with_prefix())).await?;
    assert!(watch.message().await?.is_some_and(|created| created.created()));
    for at in 0..3 {
        client.put(format!("rs/w{at}"), at.to_string(), None).await?;
    }
    let mut seen = Vec::new();
    while seen.len() < 3 {
        let response = watch.message().await?.expect("it goes on");
        let put = response.events().iter().filter(|event| event.event_type() == EventType::Put);
        seen.extend(put.filter_map(|event| Some(event.kv()?.value().to_vec())));
    }
    assert_eq!(seen, [b"0", b"1", b"2"]);
    Ok(())
}

async fn leases_and_locks(client: &mut Client) -> Result<(), Error> {
    let lease = client.lease_grant(10, None).await?.id();
    client.put("rs/mortal", "x", Some(PutOptions::new().with_lease(lease))).await?;
    let (mut keeper, mut answers) = client.lease_keep_alive(lease).await?;
    keeper.keep_alive().await?;
    assert_eq!(answers.message().await?.map(|answer| answer.ttl()), Some(10));
    let lock = client.lock("rs/lock", Some(LockOptions::new().with_lease(lease))).await?;
    client.unlock(lock.key()).await?;

    let elected = client.campaign("rs/election", "me", lease).await?;
    let leader = elected.leader().expect("it is elected").clone();
    let known = client.leader("rs/election").await?;
    assert_eq!(known.kv().map(|kv| kv.value()), Some(&b"me"[..]));
    client.resign(Some(ResignOptions::new().with_leader(leader))).await?;
    client.lease_revoke(lease).await?;
    assert!(client.get("rs/mortal", None).await?.kvs().is_empty());
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Error> {
    let all = std::env::args().nth(1).expect("the addresses of the servers");
    let all: Vec<&str> = all.split(',').collect();
    add_users(&mut Client::connect(&all, None).await?).await?;
    let by = |name: &str| Some(ConnectOptions::new().with_user(name, name));

    let mut ann = Client::connect(&all, by("ann")).await?;
    let txn = Txn::new()
        .when([Compare::version("rs/key", CompareOp::Equal, 0)])
        .and_then([TxnOp::put("rs/key", "one", None)]);
    assert!(ann.txn(txn.clone()).await?.succeeded() && !ann.txn(txn).await?.succeeded());
    watches(&mut ann).await?;
    leases_and_locks(&mut ann).await?;
    let denied = ann.put("other", "x", None).await.expect_err("it is not hers").to_string();
    assert!(denied.contains("etcdserver: permission denied"), "{denied}");

    let nobody = Client::connect(&all, None).await?.get("rs/key", None).await;
    let refused = nobody.expect_err("nobody is known").to_string();
    assert!(refused.contains("etcdserver: user name is empty"), "{refused}");
    Client::connect(&all, by("root")).await?.auth_disable().await?;
    println!("holds: etcd-client 0.21.1 (Rust), with users");
    Ok(())
}
