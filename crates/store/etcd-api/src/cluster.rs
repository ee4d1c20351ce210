//! Who the members are: `etcdserverpb.Cluster`.

use axum::http::Uri;
use tonic::{Request, Response, Status};

use crate::gate::Gate;
use crate::proto::etcdserverpb as pb;
use crate::proto::etcdserverpb::cluster_server::Cluster;
use crate::refused;
use crate::replica::{ChangeRefused, ClusterChange, Member, Replica};

fn member(one: Member) -> pb::Member {
    pb::Member {
        id: one.id,
        name: one.name,
        peer_ur_ls: one.peer_urls,
        client_ur_ls: one.client_urls,
        is_learner: one.learner,
    }
}

/// Refuses what are no addresses of a member, as etcd does: a scheme, a host and a port, and no
/// more.
fn check_urls(urls: &[String]) -> Result<(), Status> {
    let is_one = |url: &String| {
        let Ok(uri) = url.parse::<Uri>() else { return false };
        let scheme = matches!(uri.scheme_str(), Some("http" | "https"));
        scheme && uri.port().is_some() && uri.path() == "/" && !url.ends_with('/')
    };
    if urls.is_empty() || !urls.iter().all(is_one) {
        return Err(Status::invalid_argument("etcdserver: given member URLs are invalid"));
    }
    Ok(())
}

fn refused(why: ChangeRefused, what: &str) -> Status {
    match why {
        ChangeRefused::Store(error) => refused::error(error),
        ChangeRefused::Unavailable(why) => refused::unavailable(why),
        ChangeRefused::Unhealthy => Status::unavailable("etcdserver: unhealthy cluster"),
        ChangeRefused::NotInSync => Status::failed_precondition(
            "etcdserver: can only promote a learner member which is in sync with leader",
        ),
        ChangeRefused::Fixed => refused::missing(what),
    }
}

impl<R: Replica> Gate<R> {
    /// All members, in the order of their identifiers.
    fn all_members(&self) -> Vec<pb::Member> {
        let mut all: Vec<pb::Member> = self.replica.members().into_iter().map(member).collect();
        all.sort_by_key(|member| member.id);
        all
    }

    /// Makes a change; the identifier of the member that is concerned, and all members after it.
    async fn change(
        &self,
        change: ClusterChange,
        what: &str,
    ) -> Result<(u64, Vec<pb::Member>), Status> {
        let changed = self.replica.change_members(change).await;
        let id = changed.map_err(|why| refused(why, what))?;
        Ok((id, self.all_members()))
    }
}

/// The headers have no revision, as in etcd.
#[tonic::async_trait]
impl<R: Replica> Cluster for Gate<R> {
    /// What is known here, and everything that was acknowledged if that is asked for.
    async fn member_list(
        &self,
        request: Request<pb::MemberListRequest>,
    ) -> Result<Response<pb::MemberListResponse>, Status> {
        self.pass(request.metadata(), false)?;
        if request.get_ref().linearizable {
            self.barrier().await?;
        }
        let members = self.all_members();
        Ok(Response::new(pb::MemberListResponse { header: self.header(0), members }))
    }

    async fn member_add(
        &self,
        request: Request<pb::MemberAddRequest>,
    ) -> Result<Response<pb::MemberAddResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let pb::MemberAddRequest { peer_ur_ls: peers, is_learner: learner } = request.into_inner();
        check_urls(&peers)?;
        let add = ClusterChange::Add { peers, learner };
        let (id, members) = self.change(add, "adding a member").await?;
        let member = members.iter().find(|member| member.id == id).cloned();
        Ok(Response::new(pb::MemberAddResponse { header: self.header(0), member, members }))
    }

    async fn member_remove(
        &self,
        request: Request<pb::MemberRemoveRequest>,
    ) -> Result<Response<pb::MemberRemoveResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let remove = ClusterChange::Remove(request.get_ref().id);
        let (_, members) = self.change(remove, "removing a member").await?;
        Ok(Response::new(pb::MemberRemoveResponse { header: self.header(0), members }))
    }

    async fn member_update(
        &self,
        request: Request<pb::MemberUpdateRequest>,
    ) -> Result<Response<pb::MemberUpdateResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let pb::MemberUpdateRequest { id, peer_ur_ls: peers } = request.into_inner();
        check_urls(&peers)?;
        let moved = ClusterChange::Move(id, peers);
        let (_, members) = self.change(moved, "changing where a member is reached").await?;
        Ok(Response::new(pb::MemberUpdateResponse { header: self.header(0), members }))
    }

    async fn member_promote(
        &self,
        request: Request<pb::MemberPromoteRequest>,
    ) -> Result<Response<pb::MemberPromoteResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let promote = ClusterChange::Promote(request.get_ref().id);
        let (_, members) = self.change(promote, "promoting a learner").await?;
        Ok(Response::new(pb::MemberPromoteResponse { header: self.header(0), members }))
    }
}
