//! One experiment, whichever way it was described: what the command line and a scenario file say.

use std::collections::BTreeMap;
use std::time::Duration;

use quorate_catalogue::{Catalogue, Code, Entry};
use quorate_kernel::any::{Additions, AnyProblem, Property};
use quorate_kernel::{
    Claim, Domain, Faults, Flaw, Group, Links, Process, Requirement, Setup, Value,
};
use quorate_protocols::{Card, Piece};
use quorate_semantics::{Names, Protection, UNBOUNDED};

use super::question::Expect;
use super::question::Question;
use super::reading::{
    read_domain, read_faults, read_group, read_inputs, read_mutant, read_process, read_protection,
    read_traitor, read_written, refuse_twice,
};
use super::table::{described, refuse_in_time};
use super::timed::{Timed, is_timed, read_timed};
use super::written::{Behaviour, Written};
use crate::panics;
use quorate_cli::failure::Failure;
use quorate_cli::units::read_time;

/// The requirements that are judged besides those that the protocol promises in this model.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Beside {
    /// Nothing: this is the model that the protocol is built for.
    Nothing,
    /// Whatever it promises in some other model.
    Everything,
    /// The same, but not what must come in the end: a search would have to look for runs without
    /// end, and these are there wherever nobody promises that they are not.
    Safety,
    /// Every requirement of the problem: the question is outside the protocol's bound.
    Problem,
}

/// One experiment, read and checked as far as it can be without running it.
#[derive(Clone, Debug)]
pub(crate) struct Experiment {
    pub(crate) title: Option<String>,
    pub(crate) card: Card,
    pub(crate) code: Code,
    /// Requirements of the protocol's own, besides those of its problem.
    pub(crate) invariants: Vec<Requirement<AnyProblem>>,
    /// See [`Entry::properties`].
    pub(crate) properties: Vec<Property>,
    /// See [`Entry::is_own`].
    pub(crate) is_own: bool,
    pub(crate) group: Group,
    pub(crate) domain: Domain,
    pub(crate) names: Names,
    /// The given inputs, by process; `None` where nobody proposes.
    pub(crate) inputs: Option<Vec<Option<Value>>>,
    pub(crate) faults: Faults,
    /// True if the kind of fault was asked for, and not taken from the protocol.
    pub(crate) faults_given: bool,
    pub(crate) flips: u16,
    /// In rounds, the number of messages that links may lose: see `Model::losses_max`.
    pub(crate) losses: u16,
    pub(crate) protection: Protection,
    pub(crate) traitors: Vec<(Process, Behaviour)>,
    /// Faults with their rounds, in the order in which they were given.
    pub(crate) written: Vec<(u16, Written)>,
    /// Processes that are faulty from the start, whatever they do.
    pub(crate) named: Vec<Process>,
    pub(crate) seed: u64,
    pub(crate) rounds: Option<u16>,
    pub(crate) special: Process,
    pub(crate) settings: Vec<(String, String)>,
    /// What is wrong with the protocol on purpose.
    pub(crate) mutant: Option<Piece>,
    pub(crate) require: Vec<String>,
    /// What is judged besides what is promised.
    pub(crate) beside: Beside,
    /// True if requests of time 0 come before any message, although the protocol allows late ones.
    pub(crate) is_asked_at_start: bool,
    /// True if lossy links repeat no message, and there are properties of states that can tell.
    pub(crate) is_once: bool,
    pub(crate) expect: Option<Expect>,
    pub(crate) budget: Option<Duration>,
    /// What holds of time and links, if it is an experiment in time.
    pub(crate) timed: Option<Timed>,
    /// The question as it was read, with its scenario.
    pub(crate) question: Question,
}

/// The seed of a run when none is given.
pub(crate) const SEED: u64 = 1;

impl Experiment {
    pub(crate) fn setup(&self) -> Setup {
        let (group, domain, special) = (self.group, self.domain, self.special);
        let delay_ticks =
            self.timed.as_ref().map_or(Setup::DELAY_TICKS, |timed| timed.conditions.delay_ticks);
        let (settings, rounds) = (self.settings.clone(), self.rounds);
        Setup { special, settings, delay_ticks, rounds, ..Setup::of(group, domain) }
    }

    /// The inputs of a single run: as given, or 1 for a commander, what puts most at stake where
    /// the catalogue says it, and 0, 1, 0, 1, ... else.
    pub(crate) fn run_inputs(&self) -> Vec<Option<Value>> {
        let one = self.card.one_input;
        let usual = |p: Process| match self.card.at_stake {
            _ if one => Value(1),
            Some(value) => value,
            None => Value(p.0 % self.domain.size),
        };
        let proposes = |p: Process| !one || p == self.special;
        let all = self.group.processes();
        let usual = || all.map(|p| proposes(p).then(|| usual(p))).collect();
        self.inputs.clone().unwrap_or_else(usual)
    }

    /// True if there are more faults, or worse ones, than the protocol is built for. Then every
    /// requirement of the problem is judged: what breaks there is often not promised there.
    pub(crate) fn is_outside_bound(&self) -> bool {
        let f = if self.faults == Faults::None { 0 } else { self.group.f };
        let has_worse_faults = self.faults > self.card.faults && f > 0;
        has_worse_faults || !(self.card.bound.admits)(Group { f, ..self.group })
    }

    /// The guard of a protocol that is not of the catalogue, and its properties of states.
    pub(crate) fn additions(&self) -> Additions {
        let is_asked = |one: &&Property| {
            self.require.is_empty() || self.require.iter().any(|name| name == one.name)
        };
        Additions {
            catch: self.is_own.then_some(panics::catch),
            drops_misaddressed: self.faults == Faults::Byzantine || self.flips > 0,
            lies: None,
            properties: self.properties.iter().filter(is_asked).cloned().collect(),
            keeps_messages: self
                .timed
                .as_ref()
                .is_some_and(|it| it.conditions.links == Links::Lossy && !self.is_once),
        }
    }

    /// Refuses the models in which properties of states have no meaning yet.
    fn refuse_properties(&self) -> Result<(), Failure> {
        let why = match (&self.timed, self.additions().properties.first()) {
            (Some(_), Some(one)) if self.card.in_rounds => (
                one.name,
                "between synchronous rounds, which a sweep or a run in time does not have: ask \
                 `check` or `run`, without options about time",
            ),
            (Some(_), Some(one)) if self.flips > 0 || !self.question.flip.is_empty() => {
                (one.name, "on a network only without flipped bits: leave those out")
            }
            _ => return Ok(()),
        };
        let text =
            format!("{} is judged {}, or name other requirements with --require", why.0, why.1);
        Err(Failure::usage(text))
    }

    /// Runs what the protocol does before any run, as `configure`.
    pub(crate) fn set_up<T>(&self, work: impl FnOnce() -> Result<T, String>) -> Result<T, Failure> {
        let done = if self.is_own { panics::contain(work) } else { Ok(work()) };
        let name = self.card.name;
        let panicked = |panic| format!("{name} cannot be set up for this question: it {panic}");
        done.map_err(panicked).and_then(|done| done).map_err(Failure::usage)
    }

    /// What is assumed of links, unless they are reliable and keep no order.
    fn links(&self) -> Vec<String> {
        let Some(Timed { conditions, .. }) = &self.timed else {
            return (self.losses > 0).then(|| "lossy links".into()).into_iter().collect();
        };
        let links = conditions.links;
        let kind = (links != Links::Reliable).then(|| format!("{} links", links.word()));
        conditions.fifo.then(|| "FIFO links".into()).into_iter().chain(kind).collect()
    }

    /// The premises that a violation may depend on: links, and the parameters that were set.
    pub(crate) fn circumstances(&self) -> Vec<String> {
        let set = self.settings.iter().map(|(key, word)| format!("{key}={word}"));
        self.links().into_iter().chain(set).collect()
    }

    /// The inputs, parameters and links that a verdict without a violation is limited to.
    pub(crate) fn premises(&self) -> Vec<String> {
        let mut all = self.links();
        let is_asked = self.timed.as_ref().is_some_and(|timed| !timed.asked.is_empty());
        match &self.inputs {
            Some(given) => {
                let word = |value: &Option<Value>| value.map_or("-".into(), |v| self.names.of(v));
                all.push(format!(
                    "inputs {}",
                    given.iter().map(word).collect::<Vec<_>>().join(",")
                ));
            }
            None if is_asked => all.push("the requests given".into()),
            None => {
                let special = self.card.one_input.then(|| self.special.to_string());
                let who = special.unwrap_or_else(|| "every process".into());
                all.push(format!("{} values, input at {who}", self.domain.size));
            }
        }
        all.extend(self.is_asked_at_start.then(|| "requests first".into()));
        let defaults = self.card.parameters.iter().map(|one| (one.key, one.words[0]));
        let set = self.settings.iter().map(|(key, word)| (key.as_str(), word.as_str()));
        let parameters: BTreeMap<&str, &str> = defaults.chain(set).collect();
        all.extend(parameters.iter().map(|(key, word)| format!("{key}={word}")));
        all
    }

    /// What is wrong with the protocol.
    pub(crate) fn flaw(&self) -> Flaw {
        self.mutant.as_ref().map_or(Flaw::None, |piece| piece.flaw)
    }

    /// Reads an experiment.
    pub(crate) fn read(catalogue: &Catalogue, words: Question) -> Result<Self, Failure> {
        Self::read_as(catalogue, words, false)
    }

    /// Reads an experiment; one in time, if that is wanted or if its words say so.
    pub(crate) fn read_as(
        catalogue: &Catalogue,
        mut words: Question,
        in_time: bool,
    ) -> Result<Self, Failure> {
        let Entry { card, code, invariants, properties, is_own } =
            described(catalogue, &mut words)?;
        imply_lossy_links(&mut words)?;
        let in_time = in_time || is_timed(&words, &card);
        refuse_in_time(&card, in_time)?;
        let group = read_group(&card, words.n, words.f)?;
        let (domain, names) = read_domain(&card, words.values.as_ref())?;
        let special = match &words.commander {
            None => Process(0),
            Some(_) if card.special.is_none() => {
                let name = card.name;
                return Err(Failure::usage(format!("{name} has no commander and no king")));
            }
            Some(name) => read_process(name, group)?,
        };
        let inputs = (words.inputs.as_ref())
            .map(|given| read_inputs(&given.0, &card, group, special, domain, &names))
            .transpose()?;
        let written = if in_time { Vec::new() } else { read_written(&words, group)? };
        let traitors = words.traitor.iter().map(|text| read_traitor(text, group));
        let traitors = traitors.collect::<Result<Vec<_>, _>>()?;
        refuse_twice(&traitors, &written)?;
        let named = words.faulty.iter().map(|name| read_process(name, group));
        let named = named.collect::<Result<_, _>>()?;
        let losses = if in_time { 0 } else { losses_in_rounds(&words)? };
        let mut kinds = words.kinds();
        kinds.retain(|kind| losses == 0 || *kind != Faults::GeneralOmission);
        let faults = read_faults(&card, group.f, words.faults, &traitors, kinds)?;
        let timed = in_time.then(|| read_timed(&words, &card, group, faults)).transpose()?;
        let mutant = words.mutant.as_ref().map(|name| read_mutant(&card, name)).transpose()?;
        let settings: BTreeMap<_, _> = words.set.iter().cloned().collect();
        let settings: Vec<_> = settings.into_iter().collect();
        let beside = beside(&card, faults, timed.as_ref(), &settings);
        let flipped = written.iter().filter(|(_, w)| matches!(w, Written::Flip { .. })).count();
        let is_once =
            !properties.is_empty() && (words.search.once || words.search.max_losses.is_some());
        let experiment = Self {
            title: words.title.clone(),
            timed,
            losses,
            group,
            domain,
            names,
            inputs,
            faults,
            faults_given: words.faults.is_some(),
            flips: words.max_flips.unwrap_or(0).max(flipped as u16),
            protection: read_protection(words.protect.as_deref())?,
            traitors,
            written,
            named,
            seed: words.seed.unwrap_or(SEED),
            rounds: read_rounds(words.rounds)?,
            special,
            settings,
            mutant,
            require: words.required().to_vec(),
            beside: if losses > 0 { Beside::Everything } else { beside },
            is_asked_at_start: false,
            is_once,
            expect: words.expect,
            budget: words.budget.as_deref().map(read_time).transpose()?,
            card,
            code,
            invariants,
            properties,
            is_own,
            question: words,
        };
        experiment.refuse_properties().map(|()| experiment)
    }
}

/// A bound on losses is for lossy links.
fn imply_lossy_links(words: &mut Question) -> Result<(), Failure> {
    if words.search.max_losses.is_some() && *words.links.get_or_insert(Links::Lossy) != Links::Lossy
    {
        return Err(Failure::usage(
            "only lossy links lose messages: leave out --links or --max-losses",
        ));
    }
    Ok(())
}

/// The number of messages that links may lose in synchronous rounds.
fn losses_in_rounds(words: &Question) -> Result<u16, Failure> {
    if words.links != Some(Links::Lossy) {
        return Ok(0);
    }
    let omits = matches!(words.faults, Some(Faults::Omission | Faults::GeneralOmission));
    if omits || !words.omit.is_empty() || words.max_flips > Some(0) || !words.flip.is_empty() {
        return Err(Failure::usage(
            "lossy links in rounds go with crashes and traitors, and not with omissions or flipped \
             bits: leave those out (--miss loses one message)",
        ));
    }
    Ok(words.search.max_losses.map_or(UNBOUNDED, u16::from))
}

fn read_rounds(rounds: Option<u16>) -> Result<Option<u16>, Failure> {
    match rounds {
        Some(0) => Err(Failure::usage("a run has at least one round: take --rounds 1 or more")),
        rounds => Ok(rounds),
    }
}

/// What is judged besides what is promised: something only where the protocol's own model does not
/// hold, or where a parameter takes a promise back.
fn beside(
    card: &Card,
    faults: Faults,
    timed: Option<&Timed>,
    settings: &[(String, String)],
) -> Beside {
    let own = timed.is_none_or(|timed| timed.is_within(card)) && faults <= card.faults;
    let kept = |claim: &Claim| claim.is_made_with(settings) || !claim.is_made_with(&[]);
    if own && card.claims.iter().all(kept) { Beside::Nothing } else { Beside::Everything }
}
