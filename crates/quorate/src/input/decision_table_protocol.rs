//! Runs an algorithm synthesised by `prove` as an ordinary protocol. It is a full-information
//! protocol: each process broadcasts its view in every round and looks up its decision in the
//! certificate's table.

use std::collections::HashMap;
use std::hash::{Hash, Hasher};
use std::path::Path;
use std::sync::{Arc, Mutex};

use quorate_catalogue::{Catalogue, CatalogueEntry};
use quorate_kernel::{
    Bound, ByzantineView, Cost, Data, Description, Domain, Faults, Fields, Group, Inbox, LieSpace,
    Message, Outgoing, Process, Rounds, Setup, Value, View, rules,
};
use quorate_problems::Consensus;
use quorate_protocols::ProtocolDescriptor;
use quorate_prover::{Answer, DecisionMap, Question, RoundModel};

use super::option_parsers::find_protocol;
use super::question::{self, ValueDomainSpec};
use quorate_cli::command_error::CommandError;

/// The name of the protocol that executes a decision table synthesised by `prove`.
pub(crate) const NAME: &str = "table";
/// The name of the parameter that gives the path of the certificate with the decision table.
const FILE: &str = "file";

/// The id of a full-information view that is not in the decision table.
const UNKNOWN_VIEW: u32 = u32::MAX;

rules! {
    BROADCAST_VIEW = "1": "in every round, broadcast the current view";
    DECIDE = "2": "decide as soon as the table has a decision for the current view";
}

/// A certificate's decision table, with a map from each view to its index.
pub(crate) struct DecisionTable {
    question: Question,
    digest: String,
    table: DecisionMap,
    view_indices: Vec<HashMap<Vec<i32>, u32>>,
}

/// The configuration of the protocol that executes a decision table: the table, shared. Two
/// configurations are equal if their certificates' digests are.
#[derive(Clone)]
pub(crate) struct DecisionTableConfig(Arc<DecisionTable>);

impl PartialEq for DecisionTableConfig {
    fn eq(&self, other: &Self) -> bool {
        self.0.digest == other.0.digest
    }
}

impl Eq for DecisionTableConfig {}

impl Hash for DecisionTableConfig {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.digest.hash(state);
    }
}

impl std::fmt::Debug for DecisionTableConfig {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "table {}", self.0.digest)
    }
}

/// The index of a full-information view in the decision table.
#[derive(Clone, Copy, Data)]
#[data(except(Message))]
pub(crate) struct DecisionTableViewIndex(u32);

impl Message for DecisionTableViewIndex {
    fn label(&self, _: &dyn Fn(Value) -> String) -> String {
        format!("view {}", self.0)
    }
}

/// The state of a process that executes a decision table: its current full-information view, and
/// whether it has decided.
#[derive(Clone, Data)]
#[data(except(Fields))]
pub(crate) struct DecisionTableProcess {
    seen: DecisionTableViewIndex,
    decided: bool,
}

impl Fields for DecisionTableProcess {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn std::fmt::Debug)) {
        each("seen", &self.seen.0);
        each("decided", &self.decided);
    }
}

impl DecisionTable {
    /// Returns the index of the view that results from view `own` and the views received in
    /// `round`.
    fn view_index(
        &self,
        round: u16,
        me: Process,
        own: DecisionTableViewIndex,
        received: &[Option<DecisionTableViewIndex>],
    ) -> Option<u32> {
        let number = |place: &DecisionTableViewIndex| place.0 as i32;
        let view: Vec<i32> = if self.table.names {
            let part = |(q, place): (usize, &Option<DecisionTableViewIndex>)| match q == me.index()
            {
                true => number(&own),
                false => place.as_ref().map_or(-1, number),
            };
            std::iter::once(i32::from(me.0)).chain(received.iter().enumerate().map(part)).collect()
        } else {
            let others = received.iter().enumerate().filter(|(q, _)| *q != me.index());
            let mut others: Vec<i32> = others.filter_map(|(_, p)| p.as_ref().map(number)).collect();
            others.sort_unstable();
            std::iter::once(number(&own)).chain(others).collect()
        };
        self.view_indices.get(usize::from(round) - 1)?.get(&view).copied()
    }

    /// Returns the value domain of k-set agreement: k + 1 values.
    fn domain(&self) -> Domain {
        Domain { size: self.question.k + 1 }
    }

    /// Returns the table's decision for a view of `round`, if it has one.
    fn decision(&self, round: u16, index: u32) -> Option<u8> {
        if round == self.question.rounds {
            return self.table.decisions.get(index as usize).copied();
        }
        let earlier = self.table.earlier.get(usize::from(round) - 1)?;
        earlier.get(index as usize).and_then(|value| u8::try_from(*value).ok())
    }

    /// Returns the views that process `p` could claim to have at the start of `round`.
    fn possible_views(&self, round: u16, p: Process) -> Vec<DecisionTableViewIndex> {
        let values = u32::from(self.question.k) + 1;
        let own = if self.table.names { values * u32::from(p.0) } else { 0 };
        match usize::from(round).checked_sub(2).map(|before| self.table.views.get(before)) {
            None => (0..values).map(|input| DecisionTableViewIndex(own + input)).collect(),
            Some(None) => Vec::new(),
            Some(Some(views)) => {
                let own = |view: &[i32]| !self.table.names || view.first() == Some(&i32::from(p.0));
                let indices = views.iter().enumerate().filter(|(_, view)| own(view));
                indices.map(|(index, _)| DecisionTableViewIndex(index as u32)).collect()
            }
        }
    }

    /// Returns true if a missing or invalid message is replaced by the sender's first possible
    /// view.
    fn defaults_missing_messages(&self) -> bool {
        self.question.model == RoundModel::Byzantine
    }
}

impl Rounds for DecisionTableProcess {
    type Problem = Consensus;
    type Config = DecisionTableConfig;
    type Message = DecisionTableViewIndex;

    fn rounds(_: Group, config: &DecisionTableConfig) -> u16 {
        config.0.question.rounds
    }

    fn domain(config: &DecisionTableConfig) -> Domain {
        config.0.domain()
    }

    fn start(input: Option<Value>, view: &View<'_, DecisionTableConfig>) -> Self {
        let possible_views = view.config.0.possible_views(1, view.me);
        let input = usize::from(input.unwrap_or(Value::DEFAULT).0);
        Self {
            seen: possible_views
                .get(input)
                .copied()
                .unwrap_or(DecisionTableViewIndex(UNKNOWN_VIEW)),
            decided: false,
        }
    }

    fn send(
        &self,
        round: u16,
        view: &View<'_, DecisionTableConfig>,
    ) -> Outgoing<DecisionTableViewIndex> {
        if self.seen.0 == UNKNOWN_VIEW || round > view.config.0.question.rounds {
            return Outgoing::Nothing;
        }
        view.cite(BROADCAST_VIEW);
        Outgoing::All(self.seen)
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, DecisionTableViewIndex>,
        view: &View<'_, DecisionTableConfig>,
    ) -> Option<Value> {
        let loaded = &view.config.0;
        if round > loaded.question.rounds {
            return None;
        }
        let received = view.group.processes().map(|from| {
            let known = inbox.from(from).copied();
            match loaded.defaults_missing_messages() {
                true => {
                    let possible_views = loaded.possible_views(round, from);
                    known
                        .filter(|claimed| possible_views.contains(claimed))
                        .or(possible_views.first().copied())
                }
                false => known,
            }
        });
        let received: Vec<Option<DecisionTableViewIndex>> = received.collect();
        let index = loaded.view_index(round, view.me, self.seen, &received);
        self.seen = DecisionTableViewIndex(index.unwrap_or(UNKNOWN_VIEW));
        if self.decided {
            return None;
        }
        let decision = loaded.decision(round, index?)?;
        view.cite(DECIDE);
        self.decided = true;
        Some(Value(u16::from(decision)))
    }

    fn deadline(_: Group, config: &DecisionTableConfig, failures: u16) -> u16 {
        config.0.question.deadline(failures.into())
    }

    fn lies<'a>(
        traitor: ByzantineView<'a, Self>,
        round: u16,
        _: Process,
    ) -> LieSpace<'a, DecisionTableViewIndex> {
        let lie_space = LieSpace::one_of(traitor.config.0.possible_views(round, traitor.me));
        if traitor.config.0.defaults_missing_messages() {
            lie_space.with_silence()
        } else {
            lie_space
        }
    }

    fn describe() -> Description {
        Description {
            title: "the decision table of a certificate",
            source: "quorate prove",
            notes: "An algorithm synthesised by `quorate prove`. Its certificate covers this \
                    group size only.",
            faults: Faults::Crash,
            bound: Bound::ANY,
            rounds: "r",
            messages: "rn(n-1)",
            rules: RULES.to_vec(),
            claims: Vec::new(),
            ..Description::new(NAME)
        }
    }

    fn configure(setup: &Setup) -> Result<DecisionTableConfig, String> {
        setup.check_known_with(&[], &[FILE])?;
        let file = setup.settings.iter().rev().find(|(key, _)| key == FILE);
        let (_, file) = file.ok_or("a table needs its certificate: --set file=FILE")?;
        let loaded = load(Path::new(file)).map_err(|failure| failure.text)?;
        let Question { n, rounds, .. } = loaded.question;
        if setup.group.n != n {
            return Err(format!(
                "this table is for n = {n} processes, not {}: prove another",
                setup.group.n
            ));
        }
        let Domain { size } = loaded.domain();
        if setup.domain.size != size {
            return Err(format!(
                "this table is for {size} values, not {}: prove another",
                setup.domain.size
            ));
        }
        if setup.rounds.is_some_and(|given| given < rounds) {
            return Err(format!("this table decides after {rounds} rounds, and not before"));
        }
        Ok(DecisionTableConfig(loaded))
    }

    fn cost(group: Group, config: &DecisionTableConfig, _: &[Option<Value>]) -> Option<Cost> {
        let (n, rounds) = (u64::from(group.n), u64::from(config.0.question.rounds));
        Some(Cost { rounds, messages: rounds * n * n.saturating_sub(1) })
    }
}

/// Returns the catalogue entry of the protocol that the options name. For a decision table
/// synthesised by `prove`, it also fills unset options from the certificate.
pub(crate) fn resolve_protocol(
    catalogue: &Catalogue,
    asked: &mut question::Question,
) -> Result<CatalogueEntry, CommandError> {
    let protocol = asked.protocol.clone().unwrap_or_default();
    let given = asked.set.iter().rev().find(|(key, _)| key == FILE);
    let file = match (protocol.as_str(), given) {
        (name, _) if name.ends_with(".json") => protocol.clone(),
        (NAME, Some((_, file))) => file.clone(),
        _ => {
            // A protocol that does not need its rounds has a form without them, and no mutants.
            let is_untimed =
                asked.timing.is_some_and(|it| it != quorate_kernel::Timing::Synchronous);
            let entry = find_protocol(catalogue, &protocol, asked.signed)?;
            let untimed = catalogue.find(&format!("{}-asynchronous", entry.descriptor.name));
            return Ok(untimed
                .filter(|_| is_untimed && asked.mutant.is_none())
                .unwrap_or(entry)
                .clone());
        }
    };
    let loaded = load(Path::new(&file))?;
    let Question { model, n, f, uniform, k, early, .. } = loaded.question;
    let (faults, validity) = match model {
        RoundModel::Crash => (Faults::Crash, "validity-all"),
        RoundModel::Omission => (Faults::Omission, "validity-all"),
        RoundModel::GeneralOmission => (Faults::GeneralOmission, "validity-all"),
        RoundModel::Byzantine => (Faults::Byzantine, "integrity"),
        _ => {
            return Err(CommandError::usage(format!(
                "{file}: only tables for crashes, omissions and traitors without signatures can be \
                 run"
            )));
        }
    };
    let agreement = if uniform { "uniform-agreement" } else { "agreement" };
    asked.protocol = Some(NAME.into());
    asked.set.push((FILE.into(), file));
    asked.n = asked.n.or(Some(n.into()));
    asked.f = asked.f.or(Some(f.into()));
    asked.values = asked.values.take().or(Some(ValueDomainSpec::Count(i64::from(k) + 1)));
    if asked.require.is_none() {
        // No monitor checks k-agreement; the certificate's verifier has already done so.
        let mut required = match k {
            1 => vec!["termination", agreement, validity],
            _ => vec!["termination", "validity-proposed"],
        };
        required.extend((!early.is_empty()).then_some("deadline"));
        asked.require = Some(required.into_iter().collect());
    }
    let description = Description { faults, ..DecisionTableProcess::describe() };
    let configure = DecisionTableProcess::configure;
    let mut entry = CatalogueEntry::of_rounds::<DecisionTableProcess>(description, configure);
    entry.descriptor.mutant_variants.clear();
    Ok(entry)
}

/// Rejects running a decision table in timed message passing.
pub(crate) fn reject_timed_table(
    descriptor: &ProtocolDescriptor,
    in_time: bool,
) -> Result<(), CommandError> {
    if in_time && descriptor.name == NAME && descriptor.in_rounds {
        return Err(CommandError::usage(
            "a table is an algorithm for synchronous rounds: use `quorate run` or `quorate check` \
             without timing options",
        ));
    }
    Ok(())
}

/// A cache of loaded decision tables by path, so that each certificate is verified once.
static LOADED: Mutex<Vec<(String, Arc<DecisionTable>)>> = Mutex::new(Vec::new());

/// Reads a certificate of solvability, verifies it and returns its decision table.
fn load(path: &Path) -> Result<Arc<DecisionTable>, CommandError> {
    let name_of_file = path.display().to_string();
    let mut all = LOADED.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
    if let Some((_, known)) = all.iter().find(|(name, _)| *name == name_of_file) {
        return Ok(Arc::clone(known));
    }
    let certificate = super::read_certificate::read(path)?;
    quorate_prover::verify(&certificate)
        .map_err(|why| CommandError::file(format!("{name_of_file}: refused: {why}")))?;
    let (question, digest) = (certificate.question, certificate.digest.clone());
    let Answer::Solvable { table } = certificate.answer else {
        return Err(CommandError::usage(format!(
            "{name_of_file} shows that no algorithm exists, so there is none to run"
        )));
    };
    let index_views = |views: &Vec<Vec<i32>>| (views.iter().cloned().zip(0..)).collect();
    let view_indices = table.views.iter().map(index_views).collect();
    let loaded = Arc::new(DecisionTable { question, digest, table, view_indices });
    all.push((name_of_file, Arc::clone(&loaded)));
    Ok(loaded)
}
