//! Parses `--set change=...`: the membership changes requested in a simulated or checked run.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Process, Request, Setup, read_ticks};
use quorate_problems::{LogRequest, MembershipChange, Payload, TargetRole};

/// A membership change that is requested at a given time in a run.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ScriptedMembershipChange {
    /// The time at which the membership change is requested, in ticks from the start of the run.
    pub at_ticks: u64,
    /// The process to which the membership change is submitted.
    pub process: Process,
    /// The membership change to request, or `None` for a random one.
    pub change: Option<MembershipChange>,
}

impl ScriptedMembershipChange {
    /// Converts the scripted membership change to a timed client request for its process.
    pub(in crate::log) fn request<C: Payload>(&self) -> Request<LogRequest<C>> {
        let input = self.change.clone().map_or(LogRequest::Vary, LogRequest::Change);
        Request { at_ticks: self.at_ticks, process: self.process, input }
    }
}

/// Parses the `change` parameter, which lists the membership changes of a run. Changes without a
/// time are requested four message delays apart, starting at `first_ticks`.
pub(in crate::log) fn parse_script(
    setup: &Setup,
    members: u16,
    first_ticks: u64,
) -> Result<Vec<ScriptedMembershipChange>, String> {
    let script = setup.text("change").unwrap_or("none");
    let default_time = |at: usize| first_ticks + 4 * at as u64 * setup.delay_ticks;
    match script {
        "none" => Ok(Vec::new()),
        "drawn" => {
            let count = setup.number("changes", 4, 1, 1 << 10)? as usize;
            let requester = |at: usize| Process((at % usize::from(members)) as u16);
            let step = |at| ScriptedMembershipChange {
                at_ticks: default_time(at),
                process: requester(at),
                change: None,
            };
            Ok((0..count).map(step).collect())
        }
        _ => {
            let steps: Result<Vec<ParsedMembershipChange>, String> = script
                .split(',')
                .map(|text| ParsedMembershipChange::parse(text.trim(), setup))
                .collect();
            let steps = steps?;
            let stays = |p: &Process| {
                let targets = steps.iter().flat_map(|step| step.change.roles());
                targets
                    .filter(|(member, _)| member == p)
                    .all(|(_, target)| *target != TargetRole::Out)
            };
            let mut voters = core::iter::once(setup.special).chain((0..members).map(Process));
            let requester = voters.find(stays).unwrap_or(setup.special);
            let step = |(at, step): (usize, ParsedMembershipChange)| ScriptedMembershipChange {
                at_ticks: step.at_ticks.unwrap_or_else(|| default_time(at)),
                process: step.process.unwrap_or(requester),
                change: Some(step.change),
            };
            Ok(steps.into_iter().enumerate().map(step).collect())
        }
    }
}

/// One membership change parsed from text such as `p1:+3-0@150ms`, before the default requester and
/// time are filled in.
struct ParsedMembershipChange {
    process: Option<Process>,
    change: MembershipChange,
    at_ticks: Option<u64>,
}

impl ParsedMembershipChange {
    fn parse(text: &str, setup: &Setup) -> Result<Self, String> {
        let syntax_error = || {
            format!(
                "change cannot have {text:?}: write none, drawn, or a list such as \
                    +3@150ms,p1:+4-0. A change is one or more of +P (make P a voter), ~P (a \
                    learner) and -P (remove P), optionally with @TIME after it and the requester \
                    pP: before it"
            )
        };
        let (requester, rest) = match text.split_once(':') {
            Some((requester, rest)) => {
                (Some(requester.strip_prefix('p').ok_or_else(syntax_error)?), rest)
            }
            None => (None, text),
        };
        let (targets, time) = match rest.split_once('@') {
            Some((targets, time)) => {
                let ticks =
                    read_ticks(time).map_err(|why| format!("change has {text:?}: {why}"))?;
                (targets, Some(ticks))
            }
            None => (rest, None),
        };
        let process = |digits: &str| -> Result<Process, String> {
            let at: u16 = digits.parse().map_err(|_| syntax_error())?;
            if at >= setup.group.n {
                let n = setup.group.n;
                return Err(format!("change has {text:?}, and there is no p{at} among {n}"));
            }
            Ok(Process(at))
        };
        let mut all = Vec::new();
        let mut rest = targets;
        while let Some(sign) = rest.chars().next() {
            let target = match sign {
                '+' => TargetRole::Voter,
                '~' => TargetRole::Learner,
                '-' => TargetRole::Out,
                _ => return Err(syntax_error()),
            };
            let digits = &rest[1..];
            let end = digits.find(|c: char| !c.is_ascii_digit()).unwrap_or(digits.len());
            all.push((process(&digits[..end])?, target));
            rest = &digits[end..];
        }
        if all.is_empty() {
            return Err(syntax_error());
        }
        let requester = requester.map(process).transpose()?;
        Ok(Self { process: requester, change: MembershipChange::of(all), at_ticks: time })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_kernel::{Domain, Group};

    fn steps(text: &str) -> Result<Vec<ScriptedMembershipChange>, String> {
        let settings = [("change".into(), text.into())];
        let setup = Setup::of(Group { n: 5, f: 1 }, Domain::BINARY);
        parse_script(&Setup { settings: settings.to_vec(), ..setup }, 3, 30_000)
    }

    #[test]
    fn parses_valid_scripts() {
        let all = steps("+3@150ms, p1:~4-0@1s,-2").expect("the script is valid");
        let shown: Vec<(u64, u16, String)> = all
            .iter()
            .map(|one| {
                let change = one.change.as_ref().expect("the change is specified");
                (one.at_ticks, one.process.0, change.show())
            })
            .collect();
        let wanted = [(150_000, 1, "+3"), (1_000_000, 1, "-0~4"), (110_000, 1, "-2")];
        for ((at, member, text), (time, requester, change)) in shown.into_iter().zip(wanted) {
            assert_eq!((at, member, text.as_str()), (time, requester, change));
        }
        assert_eq!(steps("drawn").map(|all| all.len()), Ok(4));
        assert_eq!(steps("none"), Ok(Vec::new()));
    }

    #[test]
    fn rejects_invalid_scripts_with_a_message() {
        for text in ["", "3", "+", "+x", "+3@", "+3@5", "q1:+3", "+3,", "+9", "p9:+3", "+é", "@1s"]
        {
            let error = steps(text).expect_err(text);
            assert!(error.starts_with("change "), "{text}: {error}");
        }
    }
}
