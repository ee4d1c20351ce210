//! Protocol descriptors: the catalogue metadata of a protocol, which combines its written
//! description with properties derived from its types.

use alloc::format;
use alloc::vec::Vec;
use core::ops::{Deref, DerefMut};

use quorate_kernel::{DefaultSearch, Description, Problem, Protocol, Rounds, Timing};

use crate::mutants::{MutantInfo, omissions, written_mutants};

/// The human-readable description of one requirement of a problem.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RequirementInfo {
    /// The requirement's main name, such as `agreement`. See
    /// [`Requirement::name`](quorate_kernel::Requirement::name).
    pub name: &'static str,
    /// Alternative names by which the requirement may be referred to.
    pub aliases: &'static [&'static str],
    /// The definition of the requirement, in one sentence.
    pub text: &'static str,
    /// The publication that the requirement's definition comes from.
    pub source: &'static str,
}

/// A protocol's [`Description`], to which it dereferences, plus the properties derived from the
/// protocol's types.
///
/// Its `claims` include the description's `promises`, and refer to each requirement by its main
/// name instead of an alias.
#[derive(Clone, Debug)]
pub struct ProtocolDescriptor {
    description: Description,
    /// A sketch of the correctness argument, taken from the protocol's module comment. It is empty
    /// if the comment has none.
    pub idea: &'static str,
    /// The name of the problem that the protocol solves, such as consensus.
    pub problem: &'static str,
    /// The correctness requirements of the problem that the protocol solves.
    pub requirements: Vec<RequirementInfo>,
    /// The names of the requirements that read auxiliary outputs. See [`Problem::is_auxiliary`].
    pub auxiliary_requirements: &'static [&'static str],
    /// True if the requirements of the protocol's problem depend on whether messages were lost. See
    /// [`Problem::COUNTS_LOSSES`].
    pub counts_losses: bool,
    /// True if the monitor of the protocol's problem must be notified of crashes. See
    /// [`Problem::WATCHES_CRASHES`].
    pub watches_crashes: bool,
    /// True if the problem is not one of the catalogue. See [`Problem::STANDARD`].
    pub has_own_problem: bool,
    /// True if the protocol is written as synchronous rounds.
    pub in_rounds: bool,
    /// True if the protocol signs its messages.
    pub signed: bool,
    /// The default search bounds of `quorate check` for a message-passing protocol.
    pub search: DefaultSearch,
    /// The mutants (deliberately faulty variants) that the protocol declares.
    pub mutant_variants: Vec<MutantInfo>,
}

impl Deref for ProtocolDescriptor {
    type Target = Description;

    fn deref(&self) -> &Description {
        &self.description
    }
}

impl DerefMut for ProtocolDescriptor {
    fn deref_mut(&mut self) -> &mut Description {
        &mut self.description
    }
}

impl ProtocolDescriptor {
    /// Returns true if `quorate check` with its default search bounds explores every run of the
    /// protocol's own system model.
    pub fn is_searched_exhaustively(&self) -> bool {
        self.in_rounds || (self.search == DefaultSearch::WHOLE && !self.restarts)
    }

    /// Adds a mutant `without-RULE` for each rule, which drops every step that cites the rule.
    ///
    /// Tests use them as a supply of broken protocols, and as evidence that a rule fires. They must
    /// not be offered to users, because a step may do more than its rule says (decision 0072).
    #[doc(hidden)]
    pub fn add_omissions(&mut self) {
        omissions(&self.description, &mut self.mutant_variants);
    }

    /// Creates the descriptor (catalogue metadata) of a protocol that runs in synchronous rounds.
    pub fn in_rounds<R: Rounds>(description: Description) -> Self {
        let description = Description { timing: Timing::Synchronous, ..description };
        let descriptor = descriptor::<R::Problem>(description, core::any::type_name::<R>());
        Self { in_rounds: true, signed: R::SIGNED, ..descriptor }
    }

    /// Creates the descriptor (catalogue metadata) of an event-driven message-passing protocol.
    pub fn hosted<P: Protocol>(description: Description) -> Self {
        Self {
            signed: P::SIGNED,
            ..descriptor::<P::Problem>(description, core::any::type_name::<P>())
        }
    }
}

/// Pairs of module path and correctness sketch, which `build.rs` extracts from module comments.
const IDEAS: &[(&str, &str)] = &include!(concat!(env!("OUT_DIR"), "/ideas.rs"));

/// Returns the correctness sketch of the innermost module that encloses the type and has one.
fn idea(type_name: &str) -> &'static str {
    // An adapter or a composition has no sketch of its own.
    let is_adapter = |path: &&str| {
        path.starts_with("quorate_threshold::")
            || ["::PerMulticast", "::Composition"].iter().any(|name| path.ends_with(name))
    };
    let mut paths = type_name.split('<').filter(|path| !is_adapter(path));
    let own = paths.next().unwrap_or_default();
    let sketch = |path: &str| {
        let all = IDEAS.iter().filter(|(module, _)| path.starts_with(&format!("{module}::")));
        all.max_by_key(|(module, _)| module.len()).copied()
    };
    // A variant, which is a type parameter, may have a module that extends the protocol's name.
    let Some((module, idea)) = sketch(own) else { return "" };
    paths.filter_map(sketch).find(|(it, _)| it.starts_with(module)).map_or(idea, |(_, it)| it)
}

fn descriptor<P: Problem>(mut description: Description, type_name: &str) -> ProtocolDescriptor {
    let requirements = P::requirements().iter().map(|one| RequirementInfo {
        name: one.name,
        aliases: one.aliases,
        text: one.text,
        source: one.source,
    });
    let promised: Vec<_> = description.promises.iter().map(|one| description.claim(one)).collect();
    description.claims.splice(..0, promised);
    for claim in &mut description.claims {
        let all = || P::requirements().iter();
        let exact = all().find(|one| one.name == claim.requirement);
        let resolved = exact.or_else(|| all().find(|one| one.aliases.contains(&claim.requirement)));
        claim.requirement = resolved.map_or(claim.requirement, |one| one.name);
    }
    let is_timed = description.timing == Timing::Synchronous;
    let search = if is_timed { DefaultSearch::NONE } else { DefaultSearch::WHOLE };
    ProtocolDescriptor {
        idea: idea(type_name),
        problem: P::NAME,
        requirements: requirements.collect(),
        auxiliary_requirements: P::AUXILIARY_REQUIREMENTS,
        counts_losses: P::COUNTS_LOSSES,
        watches_crashes: P::WATCHES_CRASHES,
        has_own_problem: !P::STANDARD,
        in_rounds: false,
        signed: false,
        search: description.default_search.unwrap_or(search),
        mutant_variants: written_mutants(&description),
        description,
    }
}
