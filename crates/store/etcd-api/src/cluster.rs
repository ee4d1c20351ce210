//! The membership service, `etcdserverpb.Cluster`.

use axum::http::Uri;
use tonic::{Request, Response, Status};

use crate::api_server::ApiServer;
use crate::grpc_errors;
use crate::proto::etcdserverpb as pb;
use crate::proto::etcdserverpb::cluster_server::Cluster;
use crate::replica::{ClusterChange, Member, MemberChangeError, Replica};

fn member(one: Member) -> pb::Member {
    pb::Member {
        id: one.id,
        name: one.name,
        peer_ur_ls: one.peer_urls,
        client_ur_ls: one.client_urls,
        is_learner: one.learner,
    }
}

/// Validates peer URLs as etcd does: each must consist of exactly a scheme, a host and a port.
fn check_urls(urls: &[String]) -> Result<(), Status> {
    let is_valid = |url: &String| {
        let Ok(uri) = url.parse::<Uri>() else { return false };
        let scheme = matches!(uri.scheme_str(), Some("http" | "https"));
        scheme && uri.port().is_some() && uri.path() == "/" && !url.ends_with('/')
    };
    if urls.is_empty() || !urls.iter().all(is_valid) {
        return Err(Status::invalid_argument("etcdserver: given member URLs are invalid"));
    }
    Ok(())
}

fn change_error(reason: MemberChangeError, operation: &str) -> Status {
    match reason {
        MemberChangeError::Store(error) => grpc_errors::store_error(error),
        MemberChangeError::Unavailable(reason) => grpc_errors::unavailable(reason),
        MemberChangeError::Unhealthy => Status::unavailable("etcdserver: unhealthy cluster"),
        MemberChangeError::NotInSync => Status::failed_precondition(
            "etcdserver: can only promote a learner member which is in sync with leader",
        ),
        MemberChangeError::StaticMembership => Status::unimplemented(format!(
            "{operation} is not offered by this server: the members of its cluster are fixed. To \
             change them, restore a backup as a new cluster"
        )),
    }
}

impl<R: Replica> ApiServer<R> {
    /// Returns all members of the cluster, in order of ID.
    fn all_members(&self) -> Vec<pb::Member> {
        let mut all: Vec<pb::Member> = self.replica.members().into_iter().map(member).collect();
        all.sort_by_key(|member| member.id);
        all
    }

    /// Applies a membership change. Returns the ID of the affected member and the new member list.
    async fn change(
        &self,
        change: ClusterChange,
        operation: &str,
    ) -> Result<(u64, Vec<pb::Member>), Status> {
        let changed = self.replica.change_members(change).await;
        let id = changed.map_err(|reason| change_error(reason, operation))?;
        Ok((id, self.all_members()))
    }
}

/// Implements etcd's membership service. As in etcd, the response headers carry no revision.
#[tonic::async_trait]
impl<R: Replica> Cluster for ApiServer<R> {
    /// Returns this member's view of the member list, after a read barrier if the request is
    /// linearizable.
    async fn member_list(
        &self,
        request: Request<pb::MemberListRequest>,
    ) -> Result<Response<pb::MemberListResponse>, Status> {
        self.precheck(request.metadata(), false)?;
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
        self.precheck(request.metadata(), false)?;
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
        self.precheck(request.metadata(), false)?;
        let remove = ClusterChange::Remove(request.get_ref().id);
        let (_, members) = self.change(remove, "removing a member").await?;
        Ok(Response::new(pb::MemberRemoveResponse { header: self.header(0), members }))
    }

    async fn member_update(
        &self,
        request: Request<pb::MemberUpdateRequest>,
    ) -> Result<Response<pb::MemberUpdateResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let pb::MemberUpdateRequest { id, peer_ur_ls: peers } = request.into_inner();
        check_urls(&peers)?;
        let moved = ClusterChange::UpdatePeerUrls(id, peers);
        let (_, members) = self.change(moved, "changing where a member is reached").await?;
        Ok(Response::new(pb::MemberUpdateResponse { header: self.header(0), members }))
    }

    async fn member_promote(
        &self,
        request: Request<pb::MemberPromoteRequest>,
    ) -> Result<Response<pb::MemberPromoteResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let promote = ClusterChange::Promote(request.get_ref().id);
        let (_, members) = self.change(promote, "promoting a learner").await?;
        Ok(Response::new(pb::MemberPromoteResponse { header: self.header(0), members }))
    }
}
