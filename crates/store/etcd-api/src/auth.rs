//! The auth service, `etcdserverpb.Auth`: users, roles and login.

use quorate_mvcc::{
    AuthChange, AuthError, AuthStore, Caller, Command, CommandResult, KeyRange, PermissionType,
};
use tonic::{Request, Response, Status};

use crate::access::caller;
use crate::api_server::ApiServer;
use crate::grpc_errors;
use crate::login;
use crate::proto::authpb::permission::Type;
use crate::proto::authpb::{Permission, UserAddOptions};
use crate::proto::etcdserverpb as pb;
use crate::proto::etcdserverpb::auth_server::Auth;
use crate::replica::Replica;

/// Replicates a change of users, roles or the auth flag, and returns a gRPC response that has only
/// a header.
macro_rules! done {
    ($gate:ident, $request:ident, $change:expr, $answer:ident) => {{
        let header = $gate.propose_auth_change(&caller($request.extensions()), $change).await?;
        Ok(Response::new(pb::$answer { header }))
    }};
}

fn access(kind: i32) -> PermissionType {
    match Type::try_from(kind) {
        Ok(Type::Write) => PermissionType::Write,
        Ok(Type::Readwrite) => PermissionType::ReadWrite,
        // As in etcd, an unknown permission type grants no more than read access.
        Ok(Type::Read) | Err(_) => PermissionType::Read,
    }
}

fn permission(((key, range_end), access): (&(Vec<u8>, Vec<u8>), &PermissionType)) -> Permission {
    let kind = match access {
        PermissionType::Read => Type::Read,
        PermissionType::Write => Type::Write,
        PermissionType::ReadWrite => Type::Readwrite,
    };
    Permission { perm_type: kind.into(), key: key.clone(), range_end: range_end.clone() }
}

impl<R: Replica> ApiServer<R> {
    async fn propose_auth_change(
        &self,
        caller: &Caller,
        change: AuthChange,
    ) -> Result<Option<pb::ResponseHeader>, Status> {
        Ok(self.propose(caller, &Command::Users(change)).await?.1)
    }

    /// Reads the users and roles linearizably, after a read barrier, and returns the result with a
    /// response header.
    async fn read_auth<T>(
        &self,
        read: impl FnOnce(&AuthStore) -> Result<T, AuthError> + Send,
    ) -> Result<(Option<pb::ResponseHeader>, T), Status> {
        self.barrier().await?;
        let (revision, found) = self.replica.read(|store| (store.revision(), read(store.users())));
        Ok((self.header(revision), found.map_err(grpc_errors::auth_error)?))
    }

    /// Verifies a password, starts a session and returns its token.
    async fn log_in(
        &self,
        name: String,
        password: String,
    ) -> Result<(Option<pb::ResponseHeader>, String), Status> {
        let (_, user) = self
            .read_auth(|users| match users.is_enabled() {
                true => Ok(users.user(&name).cloned()),
                false => Err(AuthError::Disabled),
            })
            .await?;
        if user.as_ref().is_some_and(|user| user.no_password) {
            return Err(Status::unknown(
                "auth: authentication failed, password was given for no password user",
            ));
        }
        let password_revision = user.as_ref().map_or(0, |user| user.password_revision);
        if !self.passwords.verify(password, user.map(|user| user.password)).await? {
            return Err(grpc_errors::auth_error(AuthError::LoginFailed));
        }
        let secret = login::random_secret().map_err(|error| Status::internal(error.to_string()))?;
        let token = login::hash(secret.as_bytes());
        let login = Command::Users(AuthChange::Login { user: name, password_revision, token });
        match self.propose(&Caller::Anonymous, &login).await? {
            (CommandResult::Login(number), header) => {
                self.sessions.start_renewal(number);
                Ok((header, format!("{secret}.{number}")))
            }
            _ => Err(grpc_errors::unexpected_result()),
        }
    }
}

#[tonic::async_trait]
impl<R: Replica> Auth for ApiServer<R> {
    async fn auth_enable(
        &self,
        request: Request<pb::AuthEnableRequest>,
    ) -> Result<Response<pb::AuthEnableResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        done!(self, request, AuthChange::Enable, AuthEnableResponse)
    }

    async fn auth_disable(
        &self,
        request: Request<pb::AuthDisableRequest>,
    ) -> Result<Response<pb::AuthDisableResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        done!(self, request, AuthChange::Disable, AuthDisableResponse)
    }

    async fn auth_status(
        &self,
        request: Request<pb::AuthStatusRequest>,
    ) -> Result<Response<pb::AuthStatusResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let found = self.read_auth(|users| Ok((users.is_enabled(), users.auth_revision() + 1)));
        let (header, (enabled, auth_revision)) = found.await?;
        Ok(Response::new(pb::AuthStatusResponse { header, enabled, auth_revision }))
    }

    async fn authenticate(
        &self,
        request: Request<pb::AuthenticateRequest>,
    ) -> Result<Response<pb::AuthenticateResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let pb::AuthenticateRequest { name, password } = request.into_inner();
        let (header, token) = self.log_in(name, password).await?;
        Ok(Response::new(pb::AuthenticateResponse { header, token }))
    }

    async fn user_add(
        &self,
        request: Request<pb::AuthUserAddRequest>,
    ) -> Result<Response<pb::AuthUserAddResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let pb::AuthUserAddRequest { name, password, options, hashed_password } =
            request.get_ref().clone();
        let no_password = options.is_some_and(|UserAddOptions { no_password }| no_password);
        let password = match name.is_empty() || no_password {
            true => Default::default(),
            false => self.passwords.hash_or_accept(password, &hashed_password).await?,
        };
        let change = AuthChange::AddUser { name, password, no_password };
        done!(self, request, change, AuthUserAddResponse)
    }

    async fn user_get(
        &self,
        request: Request<pb::AuthUserGetRequest>,
    ) -> Result<Response<pb::AuthUserGetResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let (caller, name) = (caller(request.extensions()), &request.get_ref().name);
        let found = self.read_auth(|users| {
            users.check_user(&caller, name)?;
            let user = users.user(name).ok_or(AuthError::UserNotFound)?;
            Ok(user.roles.iter().cloned().collect())
        });
        let (header, roles) = found.await?;
        Ok(Response::new(pb::AuthUserGetResponse { header, roles }))
    }

    async fn user_list(
        &self,
        request: Request<pb::AuthUserListRequest>,
    ) -> Result<Response<pb::AuthUserListResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let caller = caller(request.extensions());
        let found = self.read_auth(|users| {
            users.check_root(&caller)?;
            Ok(users.users().map(String::from).collect())
        });
        let (header, users) = found.await?;
        Ok(Response::new(pb::AuthUserListResponse { header, users }))
    }

    async fn user_delete(
        &self,
        request: Request<pb::AuthUserDeleteRequest>,
    ) -> Result<Response<pb::AuthUserDeleteResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let change = AuthChange::DeleteUser(request.get_ref().name.clone());
        done!(self, request, change, AuthUserDeleteResponse)
    }

    async fn user_change_password(
        &self,
        request: Request<pb::AuthUserChangePasswordRequest>,
    ) -> Result<Response<pb::AuthUserChangePasswordResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let pb::AuthUserChangePasswordRequest { name, password, hashed_password } =
            request.get_ref().clone();
        // As in etcd, after a change to an empty password no password is accepted.
        let password = match password.is_empty() && hashed_password.is_empty() {
            true => Default::default(),
            false => self.passwords.hash_or_accept(password, &hashed_password).await?,
        };
        let change = AuthChange::SetPassword { name, password };
        done!(self, request, change, AuthUserChangePasswordResponse)
    }

    async fn user_grant_role(
        &self,
        request: Request<pb::AuthUserGrantRoleRequest>,
    ) -> Result<Response<pb::AuthUserGrantRoleResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let pb::AuthUserGrantRoleRequest { user, role } = request.get_ref().clone();
        done!(self, request, AuthChange::GrantRole { user, role }, AuthUserGrantRoleResponse)
    }

    async fn user_revoke_role(
        &self,
        request: Request<pb::AuthUserRevokeRoleRequest>,
    ) -> Result<Response<pb::AuthUserRevokeRoleResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let pb::AuthUserRevokeRoleRequest { name: user, role } = request.get_ref().clone();
        done!(self, request, AuthChange::RevokeRole { user, role }, AuthUserRevokeRoleResponse)
    }

    async fn role_add(
        &self,
        request: Request<pb::AuthRoleAddRequest>,
    ) -> Result<Response<pb::AuthRoleAddResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let change = AuthChange::AddRole(request.get_ref().name.clone());
        done!(self, request, change, AuthRoleAddResponse)
    }

    async fn role_get(
        &self,
        request: Request<pb::AuthRoleGetRequest>,
    ) -> Result<Response<pb::AuthRoleGetResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let (caller, name) = (caller(request.extensions()), &request.get_ref().role);
        let found = self.read_auth(|users| {
            users.check_role(&caller, name)?;
            let role = users.role(name).ok_or(AuthError::RoleNotFound)?;
            Ok(role.iter().map(permission).collect())
        });
        let (header, perm) = found.await?;
        Ok(Response::new(pb::AuthRoleGetResponse { header, perm }))
    }

    async fn role_list(
        &self,
        request: Request<pb::AuthRoleListRequest>,
    ) -> Result<Response<pb::AuthRoleListResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let caller = caller(request.extensions());
        let found = self.read_auth(|users| {
            users.check_root(&caller)?;
            Ok(users.roles().map(String::from).collect())
        });
        let (header, roles) = found.await?;
        Ok(Response::new(pb::AuthRoleListResponse { header, roles }))
    }

    async fn role_delete(
        &self,
        request: Request<pb::AuthRoleDeleteRequest>,
    ) -> Result<Response<pb::AuthRoleDeleteResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let change = AuthChange::DeleteRole(request.get_ref().role.clone());
        done!(self, request, change, AuthRoleDeleteResponse)
    }

    async fn role_grant_permission(
        &self,
        request: Request<pb::AuthRoleGrantPermissionRequest>,
    ) -> Result<Response<pb::AuthRoleGrantPermissionResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let pb::AuthRoleGrantPermissionRequest { name: role, perm } = request.get_ref().clone();
        let none = || grpc_errors::auth_error(AuthError::NoPermission);
        let Permission { perm_type, key, range_end } = perm.ok_or_else(none)?;
        let (key_range, access) = (KeyRange { key, end: range_end }, access(perm_type));
        let change = AuthChange::GrantPermission { role, key_range, access };
        done!(self, request, change, AuthRoleGrantPermissionResponse)
    }

    async fn role_revoke_permission(
        &self,
        request: Request<pb::AuthRoleRevokePermissionRequest>,
    ) -> Result<Response<pb::AuthRoleRevokePermissionResponse>, Status> {
        self.precheck(request.metadata(), false)?;
        let pb::AuthRoleRevokePermissionRequest { role, key, range_end } =
            request.get_ref().clone();
        let change =
            AuthChange::RevokePermission { role, key_range: KeyRange { key, end: range_end } };
        done!(self, request, change, AuthRoleRevokePermissionResponse)
    }
}
