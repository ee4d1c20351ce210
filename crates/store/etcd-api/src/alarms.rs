//! etcd's alarms: NOSPACE (the quota is exceeded) and CORRUPT (a member's state has diverged).

use quorate_mvcc::{Caller, Command, CommandResult};
use tonic::Status;

use crate::api_server::ApiServer;
use crate::grpc_errors;
use crate::proto::etcdserverpb::alarm_request::AlarmAction;
use crate::proto::etcdserverpb::{AlarmMember, AlarmRequest, AlarmType};
use crate::replica::Replica;

/// Formats an alarm for the `errors` field of a `Status` response, with etcd's trailing space.
pub(crate) fn text(alarm: AlarmMember) -> String {
    format!("memberID:{} alarm:{} ", alarm.member_id, alarm.alarm().as_str_name())
}

impl<R: Replica> ApiServer<R> {
    /// Returns all active alarms that this member knows of.
    pub(crate) fn alarms(&self) -> Vec<AlarmMember> {
        let full: Vec<u64> = self.replica.read(|store| store.alarms().iter().copied().collect());
        let alarm =
            |kind: AlarmType| move |member_id| AlarmMember { member_id, alarm: kind.into() };
        let corrupt = self.replica.corrupt_members().into_iter().map(alarm(AlarmType::Corrupt));
        full.into_iter().map(alarm(AlarmType::Nospace)).chain(corrupt).collect()
    }

    /// Lists alarms, or activates or deactivates a NOSPACE alarm. A CORRUPT alarm cannot be
    /// deactivated; it clears when the members' states agree again.
    ///
    /// # Errors
    /// Fails if the cluster is unavailable, or the request activates a CORRUPT alarm.
    pub(crate) async fn handle_alarm(
        &self,
        request: AlarmRequest,
    ) -> Result<Vec<AlarmMember>, Status> {
        let AlarmRequest { member_id: member, alarm, .. } = request;
        let raised = match request.action() {
            AlarmAction::Get => {
                let mut all = self.alarms();
                all.retain(|one| request.alarm() == AlarmType::None || one.alarm == alarm);
                return Ok(all);
            }
            AlarmAction::Activate => true,
            AlarmAction::Deactivate => false,
        };
        match request.alarm() {
            AlarmType::Nospace => {
                let (result, _) =
                    self.propose(&Caller::Anonymous, &Command::Alarm { member, raised }).await?;
                let is_affected = result == CommandResult::Alarm(true);
                Ok(is_affected
                    .then_some(AlarmMember { member_id: member, alarm })
                    .into_iter()
                    .collect())
            }
            AlarmType::Corrupt if raised => {
                Err(grpc_errors::unimplemented("raising the alarm CORRUPT"))
            }
            _ => Ok(Vec::new()),
        }
    }
}
