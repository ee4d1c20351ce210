//! Alarms: there is no room, or the state of a member differs from that of others.

use quorate_mvcc::{Caller, Command, Done};
use tonic::Status;

use crate::gate::Gate;
use crate::proto::etcdserverpb::alarm_request::AlarmAction;
use crate::proto::etcdserverpb::{AlarmMember, AlarmRequest, AlarmType};
use crate::refused;
use crate::replica::Replica;

/// An alarm as `Status` tells it, with the blank that etcd has at the end.
pub(crate) fn text(alarm: AlarmMember) -> String {
    format!("memberID:{} alarm:{} ", alarm.member_id, alarm.alarm().as_str_name())
}

impl<R: Replica> Gate<R> {
    /// All alarms that are known here.
    pub(crate) fn alarms(&self) -> Vec<AlarmMember> {
        let full: Vec<u64> = self.replica.read(|store| store.alarms().iter().copied().collect());
        let alarm =
            |kind: AlarmType| move |member_id| AlarmMember { member_id, alarm: kind.into() };
        let differ = self.replica.alarmed().into_iter().map(alarm(AlarmType::Corrupt));
        full.into_iter().map(alarm(AlarmType::Nospace)).chain(differ).collect()
    }

    /// Lists alarms, or raises or ends one: those about room. Those of members whose states differ
    /// end by themselves, once the states are the same; nobody can end them before.
    ///
    /// # Errors
    /// If nobody can say, or an alarm of another kind is to be raised.
    pub(crate) async fn answer_alarm(
        &self,
        asked: AlarmRequest,
    ) -> Result<Vec<AlarmMember>, Status> {
        let AlarmRequest { member_id: member, alarm, .. } = asked;
        let raised = match asked.action() {
            AlarmAction::Get => {
                let mut all = self.alarms();
                all.retain(|one| asked.alarm() == AlarmType::None || one.alarm == alarm);
                return Ok(all);
            }
            AlarmAction::Activate => true,
            AlarmAction::Deactivate => false,
        };
        match asked.alarm() {
            AlarmType::Nospace => {
                let (done, _) =
                    self.done(&Caller::Nobody, &Command::Alarm { member, raised }).await?;
                let is_one = done == Done::Alarm(true);
                Ok(is_one.then_some(AlarmMember { member_id: member, alarm }).into_iter().collect())
            }
            AlarmType::Corrupt if raised => Err(refused::missing("raising the alarm CORRUPT")),
            _ => Ok(Vec::new()),
        }
    }
}
