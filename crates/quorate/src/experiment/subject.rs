//! Finds the protocol, the group, the values and the inputs of a question.
//!
//! The *group* is the n processes of which f may fail, and the protocol's *bound* says which groups
//! it tolerates, such as n > 3f. A *role* is a further kind of process, such as a client. A *value*
//! is what a process can propose, and has a number and a name. A *mutant* is a protocol with a
//! deliberate bug. What a question leaves out gets a default here, and what is wrong is refused.
//!
//! Terms:
//! - The *descriptor* is what a protocol declares about itself, such as the faults, timing and
//!   links that it is made for.
//! - A protocol with `one_input` takes an input only at its *distinguished* process, such as the
//!   commander.
//! - `Inputs` says what a process gets from outside: no request (`None`), a request whose value it
//!   does not read (`Unread`), or one with any value (`Values`).
//! - A *derived* question is one that Quorate makes from another, whose experiment is its *parent*.

use quorate_catalogue::{Catalogue, CatalogueEntry};
use quorate_kernel::{
    Group, Inputs, MutantInfo, Problem as _, Process, ProtocolDescriptor, Timing, Value,
};
use quorate_problems::{AtomicCommitment, CoordinatedAttack};
use quorate_simulator::catch_panics;
use quorate_simulator::semantics::Names;
use quorate_trace::text::hint;

use crate::error::{Error, Result, refuse};
use crate::experiment::Experiment;
use crate::question::{LIBRARY_PREFIX, Question, SCENARIOS, Size, Values};
use crate::script::read_id;

/// The largest number of processes.
const N_MAX: u16 = 60_000;

/// Returns the protocol that a question names, in the form for its signatures and its timing.
///
/// # Errors
/// If there is none, or its description is wrong.
pub fn find_protocol<'c>(
    catalogue: &'c Catalogue,
    question: &Question,
) -> Result<&'c CatalogueEntry> {
    let Some(name) = &question.subject.protocol else { refuse!("the question names no protocol") };
    let Some(mut entry) = catalogue.find(name) else {
        if name.starts_with(LIBRARY_PREFIX) {
            refuse!("protocol" => "this check is about the {name}, which runs as a separate \
                program: name its adapter with `node = COMMAND`");
        }
        if !catalogue.has_built_in() {
            refuse!("protocol" => "{}", not_in_this_program(catalogue, name));
        }
        let names =
            catalogue.descriptors().flat_map(|known| known.aliases.iter().chain([&known.name]));
        let near = hint(name, names.chain(SCENARIOS.iter().map(|(name, _)| name)).copied());
        refuse!("protocol" => "unknown protocol or scenario {name:?}{near} (`quorate list` shows \
            the protocols, `quorate list --scenarios` the scenarios)");
    };

    // The description of a built-in protocol is tested. A user's is validated here.
    let name = entry.descriptor.name;
    let capabilities = entry.capabilities;
    if !capabilities.trusts_declarations()
        && let Err(why) =
            catch_panics::call("describe", || entry.validate()).and_then(|result| result)
    {
        refuse!("{why}");
    }

    let variant = |suffix| {
        catalogue
            .find(&format!("{name}-{suffix}"))
            .filter(|found| found.capabilities.origin == capabilities.origin)
    };
    let is_untimed = question.model.timing.is_some_and(|timing| timing != Timing::Synchronous);
    if question.subject.signed && !entry.descriptor.signed {
        let text = format!("{name} has no signed form; sm and dolev-strong sign their messages");
        entry = variant("signed").ok_or_else(|| Error::key("signed", text))?;
    } else if is_untimed && question.subject.mutant.is_none() {
        // A protocol that does not need its rounds has a form without them, and no mutants.
        entry = variant("asynchronous").unwrap_or(entry);
    }
    Ok(entry)
}

/// Says that a catalogue without the built-in protocols has none of this name, and where they are.
fn not_in_this_program(catalogue: &Catalogue, name: &str) -> String {
    let names = Vec::from_iter(catalogue.descriptors().map(|known| known.name));
    let present =
        if names.is_empty() { "no protocol".into() } else { format!("only {}", names.join(", ")) };
    format!(
        "unknown protocol {name:?}: this program has {present}. Quorate's own protocols are in the \
         program `quorate`, and in the crate quorate-built-in"
    )
}

/// Returns the mutant of a protocol that has this name, or `None` if no name is given.
pub(super) fn mutant(
    descriptor: &ProtocolDescriptor,
    name: Option<&str>,
) -> Result<Option<MutantInfo>> {
    let Some(name) = name else { return Ok(None) };
    let mutants = &descriptor.mutant_variants;
    let protocol = descriptor.name;
    let Some(mutant) = mutants.iter().find(|mutant| mutant.id == name) else {
        let names = Vec::from_iter(mutants.iter().map(|mutant| mutant.id.as_str()));
        if name.starts_with("without-") {
            let written = if names.is_empty() { "none".into() } else { names.join(", ") };
            refuse!("mutant" => "{protocol} has no mutant {name:?}. A rule cannot be left out \
                automatically, because its step may do other work too. The written mutants are: \
                {written} (`quorate explain {protocol}` describes them)");
        }
        let near = hint(name, names);
        refuse!("mutant" =>
            "{protocol} has no mutant {name:?}{near} (`quorate explain {protocol}` lists them)");
    };
    Ok(Some(mutant.clone()))
}

/// Returns the group of a question. If n or f is not given, it comes from the size that the
/// protocol declares, or else from its bound. A group outside the bound is allowed.
pub(super) fn group(
    descriptor: &ProtocolDescriptor,
    &Size { mut n, mut f }: &Size,
) -> Result<Group> {
    for (key, given) in [("n", n), ("f", f)] {
        if let Some(given) = given
            && given > N_MAX
        {
            refuse!(key => "{key} must be between 0 and {N_MAX}, not {given}");
        }
    }

    // All n processes may fail if there are others, in roles.
    let may_all_fail = !descriptor.roles.is_empty();
    if let Some(declared) = descriptor.size {
        let members = *n.get_or_insert(declared.n);
        let faulty_max = if may_all_fail { members } else { members.saturating_sub(1) };
        f.get_or_insert(declared.f.min(faulty_max));
    }
    let f = f.unwrap_or_else(|| default_f(descriptor, n));
    let n = n.unwrap_or_else(|| default_n(descriptor, f));

    if n == 0 {
        refuse!("n" => "n must be at least 1");
    }
    if may_all_fail && f > n {
        refuse!("f" => "f can be at most n, which is {n}");
    }
    if !may_all_fail && f >= n {
        refuse!("f" => "f must be below n: with n = {n}, at most {} of them can be faulty", n - 1);
    }
    Ok(Group { n, f })
}

/// Returns the most faults that the bound admits among `n` processes. If it admits none, or n is
/// not given, returns 1 for a protocol that can tolerate a fault at all, and 0 for any other.
fn default_f(descriptor: &ProtocolDescriptor, n: Option<u16>) -> u16 {
    let admits = |n, f| (descriptor.bound.admits)(Group { n, f });
    let usual = if admits(2, 1) || admits(N_MAX, 1) { 1 } else { 0 };
    let Some(n) = n else { return usual };
    (1..n).rev().find(|f| admits(n, *f)).unwrap_or(usual.min(n.saturating_sub(1)))
}

/// Returns the smallest n above `f` that the bound admits. Fewer than three processes show little,
/// so they are taken only if no larger group is admitted.
fn default_n(descriptor: &ProtocolDescriptor, f: u16) -> u16 {
    let preferred = f.max(2) + 1;
    let tolerating = |faults| {
        let mut sizes = (preferred..=N_MAX).chain((f + 1..3).rev());
        sizes.find(|n| (descriptor.bound.admits)(Group { n: *n, f: faults }))
    };
    // If no n tolerates f faults, one is chosen that at least suits the protocol without faults.
    tolerating(f).or_else(|| tolerating(0)).unwrap_or(preferred)
}

/// Returns the commander, first king or first leader: the given process, or else p0.
pub(super) fn commander(
    descriptor: &ProtocolDescriptor,
    given: Option<Process>,
    group: Group,
) -> Result<Process> {
    match given {
        Some(_) if descriptor.special.is_none() => {
            refuse!("commander" => "{} has no commander or king to choose", descriptor.name)
        }
        Some(who) if who.0 >= group.n => {
            refuse!("commander" => "there is no {who}: the processes are p0 to p{}", group.n - 1)
        }
        _ => Ok(given.unwrap_or_default()),
    }
}

/// Returns the names of the values, and of all processes of `group` that have one.
pub(super) fn names_in_group(
    descriptor: &ProtocolDescriptor,
    question: &Question,
    group: Group,
    parent: Option<&Experiment>,
) -> Result<Names> {
    let mut names = given_names(descriptor, question)?;
    let by_role = names_by_role(descriptor, group);

    // A derived question has no labels, but its runs are shown with those of its parent. Names that
    // come from roles fit only a group of the same size.
    if let Some(parent) = parent
        && names.processes.is_empty()
        && (by_role.is_empty() || parent.group.n == group.n)
    {
        names.processes.clone_from(&parent.names.processes);
    }

    names.processes.extend(by_role.into_iter().skip(names.processes.len()));
    Ok(names)
}

/// Returns the names of the values and processes that a question gives.
fn given_names(descriptor: &ProtocolDescriptor, question: &Question) -> Result<Names> {
    let processes = question.labels.names.clone();
    for (id, name) in processes.iter().enumerate() {
        let is_word =
            name.starts_with(char::is_alphabetic) && name.chars().all(char::is_alphanumeric);
        let is_other_id = read_id(name).is_ok_and(|named_id| usize::from(named_id) != id);
        if !is_word || is_other_id || processes[..id].contains(name) {
            refuse!(
                "{name:?} cannot name a process: take different words of letters and digits that \
                    are no other's id, as in `names = C,L1,L2`"
            );
        }
    }
    Ok(Names { values: value_names(descriptor, question.subject.values.as_ref())?, processes })
}

/// Returns the names that all processes have by their roles, or none if they go by their ids.
fn names_by_role(descriptor: &ProtocolDescriptor, group: Group) -> Vec<String> {
    if descriptor.roles.is_empty() && descriptor.singular.is_empty() {
        return Vec::new();
    }
    let names = |singular: &str, count: u16| match (singular, count) {
        ("", _) => Vec::from_iter(group.processes().map(|who| who.to_string())),
        (_, 1) => vec![singular.into()],
        _ => (0..count).map(|index| format!("{singular}{index}")).collect(),
    };
    let others = descriptor.roles.iter().flat_map(|role| names(role.singular, role.count));
    names(descriptor.singular, group.n).into_iter().chain(others).collect()
}

/// Returns the name of each value: the given names, or words that suit the problem, or numbers.
fn value_names(descriptor: &ProtocolDescriptor, values: Option<&Values>) -> Result<Vec<String>> {
    let size = match values {
        None => 2,
        Some(Values::Count(count)) => *count,
        Some(Values::Names(names)) => names.len() as u64,
    };
    if !(2..=1000).contains(&size) {
        refuse!("values" => "there must be between 2 and 1000 values to propose, not {size}");
    }

    let has_orders = descriptor.one_input || descriptor.problem == CoordinatedAttack::NAME;
    let names = match values {
        Some(Values::Names(names)) => names.clone(),
        _ if size == 2 && descriptor.problem == AtomicCommitment::NAME => {
            vec!["abort".into(), "commit".into()]
        }
        _ if size == 2 && has_orders => vec!["retreat".into(), "attack".into()],
        _ => (0..size).map(|number| number.to_string()).collect(),
    };

    for (index, name) in names.iter().enumerate() {
        // Names appear in lists and in lies.
        let is_separator =
            |letter: char| letter.is_whitespace() || letter.is_control() || ",;=#".contains(letter);
        if name.is_empty() || name == "-" || name.contains(is_separator) {
            refuse!("values" =>
                "{name:?} cannot be the name of a value: take a word without blanks and commas");
        }
        if names[..index].contains(name) {
            refuse!("values" => "two values have the name {name:?}");
        }
    }
    Ok(names)
}

impl Experiment {
    /// Reads a value by its name or its number. An error blames `key`.
    pub(super) fn value(&self, key: &'static str, text: &str) -> Result<Value> {
        let names = &self.names.values;
        match names.iter().position(|name| name == text).or_else(|| text.parse().ok()) {
            Some(number) if number < names.len() => Ok(Value(number as u16)),
            _ => {
                refuse!(key => "{text:?} is not a value; the values are {} (more with `values`)",
                    names.join(", "))
            }
        }
    }

    /// Returns the input of each process, or `None` if the question gives no inputs. On a network,
    /// `-` stands for no input.
    pub(super) fn given_inputs(&self) -> Result<Option<Vec<Option<Value>>>> {
        let descriptor = &self.descriptor;
        let mut inputs = Vec::new();
        for text in &self.question.subject.inputs {
            let is_absent = text == "-" && !descriptor.in_rounds;
            inputs.push(if is_absent { None } else { Some(self.value("inputs", text)?) });
        }

        let n = self.everyone().size();
        match inputs.len() {
            0 => return Ok(None),
            1 if descriptor.one_input => inputs = inputs.repeat(n),
            given if given != n => {
                let wanted = if descriptor.one_input {
                    "one, the commander's".into()
                } else {
                    n.to_string()
                };
                refuse!("inputs" => "{given} inputs were given; {} takes {wanted}",
                    descriptor.name);
            }
            _ => {}
        }

        let input_of = |who: Process| if self.proposes(who) { inputs[who.index()] } else { None };
        Ok(Some(self.everyone().processes().map(input_of).collect()))
    }

    /// Returns inputs as a question gives them.
    pub fn input_names(&self, inputs: &[Option<Value>]) -> Vec<String> {
        let given = self.everyone().processes().zip(inputs).filter(|(who, _)| self.proposes(*who));
        given.map(|(_, input)| input.map_or("-".into(), |value| self.names.of(value))).collect()
    }

    /// Returns true if the protocol takes an input at this process.
    pub fn proposes(&self, who: Process) -> bool {
        !self.descriptor.one_input || who == self.distinguished
    }

    /// Returns what each process can get from outside.
    pub(crate) fn input_kinds(&self) -> Vec<Inputs> {
        self.descriptor.inputs_of(self.group, self.distinguished)
    }

    /// Returns true if the script gives requests.
    pub(crate) fn has_requests(&self) -> bool {
        self.network.as_ref().is_some_and(|network| !network.requests.is_empty())
    }

    /// Returns each process's input in a single run. Unless inputs or requests are given, these are
    /// 1 for a commander, or the protocol's default input, or 0, 1, 0, 1, ...
    pub fn run_inputs(&self) -> Vec<Option<Value>> {
        if let Some(given) = &self.inputs {
            return given.clone();
        }

        let kinds = self.input_kinds();
        let usual = |who: Process| {
            let kind = &kinds[who.index()];
            if self.has_requests() || *kind == Inputs::None {
                None
            } else if *kind == Inputs::Unread {
                Some(Value(0))
            } else if self.descriptor.one_input {
                Some(Value(1))
            } else {
                Some(self.descriptor.default_input.unwrap_or(Value(who.0 % self.domain.size)))
            }
        };
        self.everyone().processes().map(usual).collect()
    }
}
