//! Refuses a wrong description of a protocol before any engine reads it.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};

use quorate_kernel::{
    Bound, Description, Domain, Group, Mutation, Parameter, ProtocolDescriptor, Setup,
};

use crate::CatalogueEntry;

/// The largest number of rules, and of requirements. The engines keep a set of them in one word.
const SET_MAX: usize = u64::BITS as usize;

/// The largest group on which a resilience bound or a setting is tried.
const PROCESSES_MAX: u16 = 32;

impl CatalogueEntry {
    /// Checks all of the description that does not depend on a question. The names of promised
    /// requirements do depend on it, since a configuration may add requirements.
    ///
    /// # Errors
    /// A sentence that names the protocol and its first mistake, and says what to write.
    pub fn validate(&self) -> Result<(), String> {
        let descriptor = &self.descriptor;
        names("its name or alias", descriptor.aliases.iter().copied().chain([descriptor.name]))
            .and_then(|()| self.requirements())
            .and_then(|()| rules(descriptor))
            .and_then(|()| parameters(self))
            .and_then(|()| bounds(descriptor))
            .and_then(|()| defaults(descriptor))
            .map_err(|why| format!("the description of {:?} is wrong: {why}", descriptor.name))
    }

    fn requirements(&self) -> Result<(), String> {
        let usual = self.descriptor.requirements.iter().map(|one| one.name);
        let all =
            usual
                .chain(self.invariants.iter().map(|one| one.name))
                .chain([(self.code.no_panic)().name]);
        match all.clone().count() {
            ..=SET_MAX => names("the requirement", all),
            count => {
                Err(format!("it has {count} requirements: join some, to have at most {SET_MAX}"))
            }
        }
    }
}

/// Checks that a question can name each of them, and can tell them apart.
fn names<'a>(what: &str, all: impl IntoIterator<Item = &'a str>) -> Result<(), String> {
    let mut seen = BTreeSet::new();
    for name in all {
        if name.is_empty() || name.trim() != name || name.starts_with('-') || name.contains(',') {
            return Err(format!(
                "no option could name {what} {name:?}: take a name like one-leader"
            ));
        }
        if !seen.insert(name) {
            return Err(format!("{what} {name:?} is there twice: rename one"));
        }
    }
    Ok(())
}

fn rules(Description { rules, mutants, .. }: &Description) -> Result<(), String> {
    let count = rules.len();
    if count > SET_MAX {
        return Err(format!("it has {count} rules: join some, to have at most {SET_MAX}"));
    }
    let mut ids = BTreeSet::new();
    if let Some(rule) = rules.iter().find(|rule| rule.id.trim().is_empty() || !ids.insert(rule.id))
    {
        return Err(format!("the rule {:?} needs an id of its own, not {:?}", rule.text, rule.id));
    }
    names("the mutant", mutants.iter().map(|mutant| mutant.id))?;
    for mutant in mutants {
        let name = mutant.id;
        if let Some(id) = mutant.breaks.iter().find(|id| !ids.contains(*id)) {
            return Err(format!("the mutant {name} breaks the rule {id:?}: add that to `rules`"));
        }
        if !matches!(mutant.mutation, Mutation::Custom(_)) {
            return Err(format!("the mutant {name} changes nothing: declare it with `mutants!`"));
        }
    }
    Ok(())
}

/// Returns true if `configure` accepts a setting for some group. It may know numeric parameters
/// that the description does not list.
fn accepts(entry: &CatalogueEntry, key: &str, value: &str) -> bool {
    groups().any(|group| {
        let setup = Setup {
            settings: vec![(key.into(), value.into())],
            ..Setup::of(group, Domain::BINARY)
        };
        catch_unwind(AssertUnwindSafe(|| (entry.code.configure)(&setup).is_ok())).unwrap_or(false)
    })
}

fn groups() -> impl Iterator<Item = Group> {
    (2..=PROCESSES_MAX).flat_map(|n| (0..n).map(move |f| Group { n, f }))
}

fn parameters(entry: &CatalogueEntry) -> Result<(), String> {
    let descriptor = &entry.descriptor;
    names("the parameter", descriptor.parameters.iter().map(|one| one.key))?;
    for parameter in descriptor.parameters {
        let key = parameter.key;
        if key.contains('=') {
            return Err(format!("the parameter {key:?} could not be set: leave out the ="));
        }
        if parameter.values.is_empty() {
            return Err(format!("the parameter {key} has no values: list at least its default"));
        }
    }
    let check = |place: &str, key: &str, values: &[&str]| {
        let parameter = descriptor.parameters.iter().find(|one| one.key == key);
        let Some(Parameter { values: allowed, .. }) = parameter else {
            let is_known =
                values.is_empty() || values.iter().any(|value| accepts(entry, key, value));
            return is_known.then_some(()).ok_or_else(|| {
                format!("{place} sets {key:?}, which `configure` refuses: add it to `parameters`")
            });
        };
        match values.iter().find(|value| allowed.len() > 1 && !allowed.contains(value)) {
            Some(value) => {
                Err(format!("{place} sets {key} to {value:?}; it can be {}", allowed.join(", ")))
            }
            None => Ok(()),
        }
    };
    names("the range of", descriptor.ranges.iter().map(|(key, _)| *key))?;
    for (key, values) in descriptor.ranges {
        check("`ranges`", key, values)?;
    }
    for (key, value) in descriptor.search.settings {
        check("`default_search`", key, &[value])?;
    }
    for (key, value) in descriptor.proof.settings {
        check("`proof`", key, &[value])?;
    }
    for claim in &descriptor.claims {
        for (key, value) in claim.unless.iter().chain(&claim.only) {
            // An empty value stands for any.
            let value = Some(*value).filter(|value| !value.is_empty());
            check(&format!("the claim of {}", claim.requirement), key, value.as_slice())?;
        }
    }
    Ok(())
}

fn bounds(Description { bound, claims, .. }: &Description) -> Result<(), String> {
    if !admits_any(*bound)? {
        return Err(format!(
            "the bound {bound:?} admits no group of 2 to {PROCESSES_MAX} processes: weaken it"
        ));
    }
    // A claim whose bound admits nothing records where a requirement is violated.
    claims.iter().try_for_each(|claim| admits_any(claim.within).map(drop))
}

/// Tries a bound on all small groups, since a question may also be about one outside it.
fn admits_any(bound: Bound) -> Result<bool, String> {
    groups().try_fold(false, |any, group @ Group { n, f }| {
        let admits = catch_unwind(AssertUnwindSafe(|| (bound.admits)(group)));
        let panics =
            |_| format!("the bound {bound:?} panics for n = {n}, f = {f}: return false there");
        Ok(admits.map_err(panics)? || any)
    })
}

fn defaults(descriptor: &ProtocolDescriptor) -> Result<(), String> {
    if !descriptor.roles.is_empty() && (descriptor.in_rounds || !descriptor.has_own_problem) {
        return Err("roles need a problem of your own on a network: take invariants".into());
    }
    if descriptor.nonmembers() > PROCESSES_MAX || descriptor.roles.iter().any(|it| it.count == 0) {
        return Err(format!("a role needs a process, and all have at most {PROCESSES_MAX}"));
    }
    if descriptor.roles.iter().any(|role| role.f > role.count) {
        return Err("a role has fewer processes than may fail: lower its `f`".into());
    }
    let outside = descriptor.default_input.filter(|value| !Domain::BINARY.contains(*value));
    if let Some(value) = outside {
        return Err(format!(
            "`default_input` is {}, which not every question has: take 0 or 1",
            value.0
        ));
    }
    let proof = descriptor.proof;
    if proof.rounds == 0 || proof.restarts == Some(0) || proof.lies == Some(0) {
        return Err("`proof` leaves out all rounds, restarts or lies: take at least 1".into());
    }
    let inputs = descriptor.search.inputs;
    let is_input = |text: &str| text == "-" || text.parse::<u16>().is_ok();
    if !inputs.is_empty() && !inputs.split(',').all(is_input) {
        return Err(format!(
            "`default_search` has the inputs {inputs:?}: write numbers or -, as in \"0,1,-\""
        ));
    }
    Ok(())
}
