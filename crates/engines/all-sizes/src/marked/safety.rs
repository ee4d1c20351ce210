//! Proves the safety requirements, with one world for each case of the marked step.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use quorate_threshold::voting::machine::Pattern;

use super::alarm::Alarm;
use super::duties::{Deeds, Duty};
use super::effort::Result;
use super::open_world::{OpenWorld, Test, request_of};
use super::rules::{Counting, Rule, Rules, Stimulus, ThresholdId};
use super::worlds::{Case, Drawer, Quorum, Runs, World, Worlds};

/// A message and a threshold. A rule that handles the one and finds the other reached is decisive.
pub(super) type Decisive = (Pattern, ThresholdId);

/// The outcome of the proof of agreement.
#[derive(Default)]
pub(super) struct Agreement {
    pub(super) decisive: Vec<Decisive>,
    /// The first case that decides, with its world, for the explanation.
    pub(super) example: Option<(Case, World)>,
    pub(super) alarm: Option<Alarm>,
}

/// Returns the first decisive test of a rule, as `Rule::quorums` does, and the class of its ballot.
fn decisive_test(
    rules: &Rules,
    rule: &Rule,
    decisive: &[Decisive],
) -> Option<((usize, u8, ThresholdId), Ordering)> {
    let message = &rules.messages[rule.message()?];
    let mut tests = rule.quorums();
    let test = tests.find(|(.., threshold)| decisive.contains(&(message.pattern, *threshold)))?;
    Some((test, message.places.highest()))
}

fn usual_drawer(rules: &Rules) -> Drawer {
    if rules.has_epochs { Drawer::Anybody } else { Drawer::Owner }
}

/// Returns the world of the runs without some rules, in which no ballot is marked.
fn early_world(worlds: &Worlds<'_>, lack: impl Fn(&Rule) -> bool) -> Result<World> {
    worlds.of(Runs { drawer: Drawer::Nobody, lack: &|rule, _| lack(rule) })
}

/// Proves that at most one value is decided, and that no handler fails.
pub(super) fn prove_agreement(worlds: &Worlds<'_>) -> Result<Agreement> {
    let rules = worlds.rules;
    let decisive = match choose_decisive(worlds)? {
        Ok(decisive) => decisive,
        Err(alarm) => return Ok(Agreement { alarm: Some(alarm), ..Agreement::default() }),
    };
    let mut result = Agreement { decisive: decisive.clone(), ..Agreement::default() };
    if decisive.is_empty() {
        return Ok(result);
    }

    let ballot_of = |rule: &Rule| decisive_test(rules, rule, &decisive).map(|(_, ballot)| ballot);
    let lack = |rule: &Rule, _| ballot_of(rule) == Some(Ordering::Less);
    let open = OpenWorld::new(worlds, Runs { drawer: usual_drawer(rules), lack: &lack })?;

    let mut tests = BTreeMap::<ThresholdId, Vec<Test>>::new();
    for &step in &open.world.steps {
        if let Some(((index, register, threshold), Ordering::Equal)) =
            decisive_test(rules, open.rule(step), &decisive)
        {
            tests.entry(threshold).or_default().push((step, index, register));
        }
    }

    for (threshold, tests) in tests {
        let deeds = open.deeds_of_members(tests);
        let mixed = deeds.as_ref().and_then(|deeds| mixed_quorum(rules, deeds, &decisive));
        let alarm_in = |world: &World| match Vec::from_iter(world.decisions(rules))[..] {
            [first, second, ..] => {
                let cause = mixed.clone().or_else(|| uncounted_maximum(rules, world));
                Some(cause.unwrap_or(Alarm::TwoValues(threshold, [first, second])))
            }
            _ => world.failure(rules).map(Alarm::Fails),
        };

        let is_marked_step = |rule: &Rule| ballot_of(rule) == Some(Ordering::Equal);
        for case in cases(&open, threshold, deeds, &is_marked_step)? {
            let (case, world) = close(&open, case, &alarm_in)?;
            result.alarm = alarm_in(&world);
            if result.alarm.is_some() {
                return Ok(result);
            }
            if result.example.is_none() && !world.decisions(rules).is_empty() {
                result.example = Some((case, world));
            }
        }
    }
    Ok(result)
}

/// Returns the alarm for a decisive quorum whose members may be counted in another ballot or phase.
fn mixed_quorum(rules: &Rules, deeds: &Deeds, decisive: &[Decisive]) -> Option<Alarm> {
    let Deeds::Membership { deliveries, .. } = deeds else { return None };
    let is_vote = |message: &usize| {
        let (pattern, places) = request_of(rules, *message);
        places.highest().is_eq() && decisive.iter().any(|(decisive, _)| *decisive == pattern)
    };

    let (votes, others): (Vec<_>, Vec<_>) =
        deliveries.iter().map(|(message, _)| *message).partition(is_vote);

    // Another kind of message tells the reader more than the same kind in another ballot.
    let pattern_of = |message: &usize| rules.messages[*message].pattern;
    let vote = votes.first()?;
    let other = others.iter().min_by_key(|other| pattern_of(other) == pattern_of(vote))?;
    Some(Alarm::MixedQuorum(*vote, *other))
}

/// Returns the alarm for a world in which a dict that may be no quorum gives its highest entry.
fn uncounted_maximum(rules: &Rules, world: &World) -> Option<Alarm> {
    let is_uncounted = |counting: &Counting| match counting {
        Counting::Selects(selection) => selection.reached.is_none(),
        _ => false,
    };
    let mut all = world.rules(rules).flat_map(|rule| &rule.counting);
    all.any(is_uncounted).then_some(Alarm::UncountedMaximum)
}

/// Returns a minimal set of decisive rules without which nothing is decided and nothing fails.
///
/// The candidates are dropped in the order in which their messages first appear. So the quorum
/// that stays is the last before a decision: that of the votes, and not that of the promises.
fn choose_decisive(worlds: &Worlds<'_>) -> Result<std::result::Result<Vec<Decisive>, Alarm>> {
    let rules = worlds.rules;
    let mut reached = BTreeSet::new();
    for rule in &rules.rules {
        let Some(message) = rule.message().map(|message| &rules.messages[message]) else {
            continue;
        };
        if message.places.count() > 0 {
            reached.extend(rule.quorums().map(|(.., threshold)| (message.pattern, threshold)));
        }
    }
    let mut decisive = Vec::from_iter(reached);
    decisive.sort_by_key(|(pattern, _)| {
        rules.messages.iter().position(|message| message.pattern == *pattern)
    });

    let alarm_without = |decisive: &[Decisive]| -> Result<Option<Alarm>> {
        let world = early_world(worlds, |rule| decisive_test(rules, rule, decisive).is_some())?;
        let undue = (!world.decisions(rules).is_empty()).then_some(Alarm::DecidesWithoutQuorum);
        Ok(world.failure(rules).map(Alarm::Fails).or(undue))
    };
    if let Some(alarm) = alarm_without(&decisive)? {
        return Ok(Err(alarm));
    }

    for candidate in decisive.clone() {
        let fewer = Vec::from_iter(decisive.iter().copied().filter(|other| *other != candidate));
        if alarm_without(&fewer)?.is_none() {
            decisive = fewer;
        }
    }
    Ok(Ok(decisive))
}

/// Returns cases of which one is true of a run with a marked step, whose quorum has this threshold
/// and these deeds.
fn cases(
    open: &OpenWorld<'_>,
    threshold: ThresholdId,
    deeds: Option<Deeds>,
    is_marked_step: &dyn Fn(&Rule) -> bool,
) -> Result<Vec<Case>> {
    let rules = open.worlds.rules;

    // A process that counts itself is answering no request.
    let mut requests = BTreeSet::new();
    if let Some(mut answers) = deeds.clone() {
        if let Deeds::Membership { own_counts, .. } = &mut answers {
            own_counts.clear();
        }
        let causes = open.doing(&answers).filter_map(|step| open.rule(step).message());
        requests.extend(causes.map(|cause| request_of(rules, cause)));
    }

    let quorum = Quorum { threshold, duty: deeds.and_then(|deeds| open.duty(deeds)) };
    let without_request = Case { quorums: vec![quorum], duty_of_owner: None };

    // If anybody can draw c and nobody leads it, the owner is by definition the one who sends the
    // request.
    let is_owner_free = open.runs.drawer == Drawer::Anybody && !rules.has_leaders;
    let lack = |rule: &Rule, is_owner: bool| {
        let mut sent = rule.sends.iter().map(|(_, message)| request_of(rules, *message));
        let is_meant = is_owner || is_owner_free;
        (open.runs.lack)(rule, is_owner) || is_meant && sent.any(|sent| requests.contains(&sent))
    };
    let unasked = open.worlds.of(Runs { lack: &lack, ..open.runs })?;
    if unasked.rules(rules).any(is_marked_step) {
        return Ok(vec![without_request]);
    }

    let mut cases = Vec::new();
    for request in &requests {
        let messages = (0..rules.messages.len()).filter(|id| request_of(rules, *id) == *request);
        let duty_of_owner = open.duty(Deeds::Sending(messages.collect()));
        cases.push(Case { duty_of_owner, ..without_request.clone() });
    }
    Ok(cases)
}

/// Returns the world of a case. If that has an alarm, the case also gets the owner's last quorum.
fn close(
    open: &OpenWorld<'_>,
    mut case: Case,
    alarm_in: &dyn Fn(&World) -> Option<Alarm>,
) -> Result<(Case, World)> {
    let mut world = open.worlds.of_case(open.runs, &case)?;
    let duty: Option<&Duty> = case.duty_of_owner.as_ref().filter(|_| alarm_in(&world).is_some());
    if let Some(quorum) = duty.and_then(|duty| open.quorum_before(duty)) {
        case.quorums.push(quorum);
        world = open.worlds.of_case(open.runs, &case)?;
    }
    Ok((case, world))
}

/// Proves that once a majority has voted for a value in c, no vote in c or above is for another.
pub(super) fn prove_one_value_chosen(worlds: &Worlds<'_>) -> Result<Option<Alarm>> {
    let rules = worlds.rules;
    let open = OpenWorld::new(worlds, Runs { drawer: usual_drawer(rules), lack: &|_, _| false })?;

    for chosen in 0..rules.value_count {
        let alarm_in = |world: &World| {
            let mut votes = world.rules(rules).flat_map(|rule| &rule.votes);
            let (other, _) = votes.find(|(value, ballot)| *value != chosen && ballot.is_ge())?;
            Some(Alarm::TwoValues(Rules::MAJORITY, [chosen, *other]))
        };

        let is_vote = |rule: &Rule| rule.votes.contains(&(chosen, Ordering::Equal));
        for case in cases(&open, Rules::MAJORITY, Some(Deeds::Vote(chosen)), &is_vote)? {
            let alarm = alarm_in(&close(&open, case, &alarm_in)?.1);
            if alarm.is_some() {
                return Ok(alarm);
            }
        }
    }
    Ok(None)
}

/// Proves that a value is decided only if some process has it as its input.
pub(super) fn prove_validity(worlds: &Worlds<'_>) -> Result<Option<Alarm>> {
    for value in 0..worlds.rules.value_count {
        let world = early_world(worlds, |rule| rule.stimulus == Stimulus::Input(value))?;
        if world.decisions(worlds.rules).contains(&value) {
            return Ok(Some(Alarm::NotProposed(value)));
        }
    }
    Ok(None)
}

/// Proves that no two processes ever lead in the same term. The caller may have the open world of
/// all runs, in which any process may draw c.
pub(super) fn prove_one_leader<'a>(
    worlds: &'a Worlds<'a>,
    known: Option<&OpenWorld<'a>>,
    leadership: u8,
) -> Result<Option<Alarm>> {
    let rules = worlds.rules;
    let early = early_world(worlds, |_| false)?;
    if early.rules(rules).any(|rule| rule.leads.contains(&(leadership, None))) {
        return Ok(Some(Alarm::LeadsWithoutTerm));
    }

    let has_rival = |world: &World| {
        let mut of_others = world.followed.iter().filter(|(_, is_owner)| !is_owner);
        let lead = (leadership, Some(Ordering::Equal));
        of_others.any(|(rule, _)| rules.rules[*rule].leads.contains(&lead))
    };
    let lack = &|_: &Rule, _| false;
    if !rules.has_epochs && !has_rival(&worlds.of(Runs { drawer: Drawer::Owner, lack })?) {
        return Ok(None);
    }

    // What follows chooses the owner.
    if rules.has_leaders {
        return Ok(Some(Alarm::HasLeaders));
    }
    let open = match known {
        Some(open) => open,
        None => &OpenWorld::new(worlds, Runs { drawer: Drawer::Anybody, lack })?,
    };
    let duty_of_owner = open.duty(Deeds::Leading(leadership));
    let quorum = duty_of_owner.as_ref().and_then(|duty| open.quorum_before(duty));
    let alarm = Alarm::TwoLeaders(quorum.as_ref().map(|quorum| quorum.threshold));
    let case = Case { quorums: Vec::from_iter(quorum), duty_of_owner };
    Ok(has_rival(&worlds.of_case(open.runs, &case)?).then_some(alarm))
}
