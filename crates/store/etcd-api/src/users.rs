//! Users, their roles, and logging in: `etcdserverpb.Auth`.

use quorate_mvcc::{Access, Caller, Change, Command, Done, UserError, Users, Wanted};
use tonic::{Request, Response, Status};

use crate::gate::Gate;
use crate::guard::caller;
use crate::login;
use crate::proto::authpb::permission::Type;
use crate::proto::authpb::{Permission, UserAddOptions};
use crate::proto::etcdserverpb as pb;
use crate::proto::etcdserverpb::auth_server::Auth;
use crate::refused;
use crate::replica::Replica;

/// An answer that has a header and nothing else.
macro_rules! done {
    ($gate:ident, $request:ident, $change:expr, $answer:ident) => {{
        let header = $gate.changed(&caller($request.extensions()), $change).await?;
        Ok(Response::new(pb::$answer { header }))
    }};
}

fn access(kind: i32) -> Access {
    match Type::try_from(kind) {
        Ok(Type::Write) => Access::Write,
        Ok(Type::Readwrite) => Access::ReadWrite,
        // As in etcd, a kind that there is not permits nothing more.
        Ok(Type::Read) | Err(_) => Access::Read,
    }
}

fn permission(((key, range_end), access): (&(Vec<u8>, Vec<u8>), &Access)) -> Permission {
    let kind = match access {
        Access::Read => Type::Read,
        Access::Write => Type::Write,
        Access::ReadWrite => Type::Readwrite,
    };
    Permission { perm_type: kind.into(), key: key.clone(), range_end: range_end.clone() }
}

impl<R: Replica> Gate<R> {
    async fn changed(
        &self,
        caller: &Caller,
        change: Change,
    ) -> Result<Option<pb::ResponseHeader>, Status> {
        Ok(self.done(caller, &Command::Users(change)).await?.1)
    }

    /// What the store has about users, once everything is here that was acknowledged.
    async fn asked<T>(
        &self,
        read: impl FnOnce(&Users) -> Result<T, UserError> + Send,
    ) -> Result<(Option<pb::ResponseHeader>, T), Status> {
        self.barrier().await?;
        let (revision, found) = self.replica.read(|store| (store.revision(), read(store.users())));
        Ok((self.header(revision), found.map_err(refused::user)?))
    }

    /// Begins a session for somebody who knows a password: the token.
    async fn log_in(
        &self,
        name: String,
        password: String,
    ) -> Result<(Option<pb::ResponseHeader>, String), Status> {
        let (_, user) = self
            .asked(|users| match users.is_enabled() {
                true => Ok(users.user(&name).cloned()),
                false => Err(UserError::Disabled),
            })
            .await?;
        if user.as_ref().is_some_and(|user| user.no_password) {
            return Err(Status::unknown(
                "auth: authentication failed, password was given for no password user",
            ));
        }
        let since = user.as_ref().map_or(0, |user| user.since);
        if !self.passwords.fits(password, user.map(|user| user.password)).await? {
            return Err(refused::user(UserError::LoginFailed));
        }
        let secret = login::drawn().map_err(|error| Status::internal(error.to_string()))?;
        let token = login::hash(secret.as_bytes());
        let login = Command::Users(Change::Login { user: name, since, token });
        match self.done(&Caller::Nobody, &login).await? {
            (Done::Login(number), header) => {
                self.sessions.is_due(number);
                Ok((header, format!("{secret}.{number}")))
            }
            _ => Err(refused::other()),
        }
    }
}

#[tonic::async_trait]
impl<R: Replica> Auth for Gate<R> {
    async fn auth_enable(
        &self,
        request: Request<pb::AuthEnableRequest>,
    ) -> Result<Response<pb::AuthEnableResponse>, Status> {
        self.pass(request.metadata(), false)?;
        done!(self, request, Change::Enable, AuthEnableResponse)
    }

    async fn auth_disable(
        &self,
        request: Request<pb::AuthDisableRequest>,
    ) -> Result<Response<pb::AuthDisableResponse>, Status> {
        self.pass(request.metadata(), false)?;
        done!(self, request, Change::Disable, AuthDisableResponse)
    }

    async fn auth_status(
        &self,
        request: Request<pb::AuthStatusRequest>,
    ) -> Result<Response<pb::AuthStatusResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let found = self.asked(|users| Ok((users.is_enabled(), users.changes() + 1)));
        let (header, (enabled, auth_revision)) = found.await?;
        Ok(Response::new(pb::AuthStatusResponse { header, enabled, auth_revision }))
    }

    async fn authenticate(
        &self,
        request: Request<pb::AuthenticateRequest>,
    ) -> Result<Response<pb::AuthenticateResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let pb::AuthenticateRequest { name, password } = request.into_inner();
        let (header, token) = self.log_in(name, password).await?;
        Ok(Response::new(pb::AuthenticateResponse { header, token }))
    }

    async fn user_add(
        &self,
        request: Request<pb::AuthUserAddRequest>,
    ) -> Result<Response<pb::AuthUserAddResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let pb::AuthUserAddRequest { name, password, options, hashed_password } =
            request.get_ref().clone();
        let no_password = options.is_some_and(|UserAddOptions { no_password }| no_password);
        let password = match name.is_empty() || no_password {
            true => Default::default(),
            false => self.passwords.hash_or_take(password, &hashed_password).await?,
        };
        let change = Change::AddUser { name, password, no_password };
        done!(self, request, change, AuthUserAddResponse)
    }

    async fn user_get(
        &self,
        request: Request<pb::AuthUserGetRequest>,
    ) -> Result<Response<pb::AuthUserGetResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let (caller, name) = (caller(request.extensions()), &request.get_ref().name);
        let found = self.asked(|users| {
            users.check_user(&caller, name)?;
            let user = users.user(name).ok_or(UserError::UserNotFound)?;
            Ok(user.roles.iter().cloned().collect())
        });
        let (header, roles) = found.await?;
        Ok(Response::new(pb::AuthUserGetResponse { header, roles }))
    }

    async fn user_list(
        &self,
        request: Request<pb::AuthUserListRequest>,
    ) -> Result<Response<pb::AuthUserListResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let caller = caller(request.extensions());
        let found = self.asked(|users| {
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
        self.pass(request.metadata(), false)?;
        let change = Change::DeleteUser(request.get_ref().name.clone());
        done!(self, request, change, AuthUserDeleteResponse)
    }

    async fn user_change_password(
        &self,
        request: Request<pb::AuthUserChangePasswordRequest>,
    ) -> Result<Response<pb::AuthUserChangePasswordResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let pb::AuthUserChangePasswordRequest { name, password, hashed_password } =
            request.get_ref().clone();
        // As in etcd, no password fits after a change that gives none.
        let password = match password.is_empty() && hashed_password.is_empty() {
            true => Default::default(),
            false => self.passwords.hash_or_take(password, &hashed_password).await?,
        };
        let change = Change::SetPassword { name, password };
        done!(self, request, change, AuthUserChangePasswordResponse)
    }

    async fn user_grant_role(
        &self,
        request: Request<pb::AuthUserGrantRoleRequest>,
    ) -> Result<Response<pb::AuthUserGrantRoleResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let pb::AuthUserGrantRoleRequest { user, role } = request.get_ref().clone();
        done!(self, request, Change::GrantRole { user, role }, AuthUserGrantRoleResponse)
    }

    async fn user_revoke_role(
        &self,
        request: Request<pb::AuthUserRevokeRoleRequest>,
    ) -> Result<Response<pb::AuthUserRevokeRoleResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let pb::AuthUserRevokeRoleRequest { name: user, role } = request.get_ref().clone();
        done!(self, request, Change::RevokeRole { user, role }, AuthUserRevokeRoleResponse)
    }

    async fn role_add(
        &self,
        request: Request<pb::AuthRoleAddRequest>,
    ) -> Result<Response<pb::AuthRoleAddResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let change = Change::AddRole(request.get_ref().name.clone());
        done!(self, request, change, AuthRoleAddResponse)
    }

    async fn role_get(
        &self,
        request: Request<pb::AuthRoleGetRequest>,
    ) -> Result<Response<pb::AuthRoleGetResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let (caller, name) = (caller(request.extensions()), &request.get_ref().role);
        let found = self.asked(|users| {
            users.check_role(&caller, name)?;
            let role = users.role(name).ok_or(UserError::RoleNotFound)?;
            Ok(role.iter().map(permission).collect())
        });
        let (header, perm) = found.await?;
        Ok(Response::new(pb::AuthRoleGetResponse { header, perm }))
    }

    async fn role_list(
        &self,
        request: Request<pb::AuthRoleListRequest>,
    ) -> Result<Response<pb::AuthRoleListResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let caller = caller(request.extensions());
        let found = self.asked(|users| {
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
        self.pass(request.metadata(), false)?;
        let change = Change::DeleteRole(request.get_ref().role.clone());
        done!(self, request, change, AuthRoleDeleteResponse)
    }

    async fn role_grant_permission(
        &self,
        request: Request<pb::AuthRoleGrantPermissionRequest>,
    ) -> Result<Response<pb::AuthRoleGrantPermissionResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let pb::AuthRoleGrantPermissionRequest { name: role, perm } = request.get_ref().clone();
        let none = || refused::user(UserError::NoPermission);
        let Permission { perm_type, key, range_end } = perm.ok_or_else(none)?;
        let (wanted, access) = (Wanted { key, end: range_end }, access(perm_type));
        let change = Change::GrantPermission { role, wanted, access };
        done!(self, request, change, AuthRoleGrantPermissionResponse)
    }

    async fn role_revoke_permission(
        &self,
        request: Request<pb::AuthRoleRevokePermissionRequest>,
    ) -> Result<Response<pb::AuthRoleRevokePermissionResponse>, Status> {
        self.pass(request.metadata(), false)?;
        let pb::AuthRoleRevokePermissionRequest { role, key, range_end } =
            request.get_ref().clone();
        let change = Change::RevokePermission { role, wanted: Wanted { key, end: range_end } };
        done!(self, request, change, AuthRoleRevokePermissionResponse)
    }
}
