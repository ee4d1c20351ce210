//! Protocol descriptors: the catalogue metadata of a protocol, which combines its written
//! description with properties derived from its types.

use alloc::vec::Vec;
use core::ops::{Deref, DerefMut};

use crate::data::Value;
use crate::mutant_info::{MutantInfo, omissions, written_mutants};
use crate::problem::Problem;
use crate::protocol::Protocol;
use crate::protocol_description::{DefaultSearch, Description};
use crate::rounds::Rounds;
use crate::system_model::Timing;

/// The human-readable description of one requirement of a problem.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RequirementInfo {
    /// The requirement's main name, such as `agreement`. See
    /// [`Requirement::name`](crate::Requirement::name).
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
    /// A sketch of the correctness argument, which may be empty. A built-in protocol takes it from
    /// the comment of its module.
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
        let descriptor = descriptor::<R::Problem>(description);
        Self { in_rounds: true, signed: R::SIGNED, ..descriptor }
    }

    /// Creates the descriptor (catalogue metadata) of an event-driven message-passing protocol.
    pub fn hosted<P: Protocol>(description: Description) -> Self {
        Self { signed: P::SIGNED, ..descriptor::<P::Problem>(description) }
    }
}

fn descriptor<P: Problem>(mut description: Description) -> ProtocolDescriptor {
    let requirements = P::requirements().iter().map(|requirement| RequirementInfo {
        name: requirement.name,
        aliases: requirement.aliases,
        text: requirement.text,
        source: requirement.source,
    });
    let requirements = Vec::from_iter(requirements);

    let promised = Vec::from_iter(description.promises.iter().map(|name| description.claim(name)));
    description.claims.splice(..0, promised);

    // A main name wins over an alias, because one requirement's name can be another's alias.
    for claim in &mut description.claims {
        let named = requirements.iter().find(|known| known.name == claim.requirement);
        let aliased = requirements.iter().find(|known| known.aliases.contains(&claim.requirement));
        if let Some(requirement) = named.or(aliased) {
            claim.requirement = requirement.name;
        }
    }

    let is_timed = description.timing == Timing::Synchronous;
    let search = if is_timed { DefaultSearch::NONE } else { DefaultSearch::WHOLE };
    ProtocolDescriptor {
        idea: "",
        problem: P::NAME,
        requirements,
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

/// A round-based protocol whose inputs are values. Every such protocol can be listed in a
/// catalogue.
pub trait CataloguedRoundProtocol: Rounds<Problem: Problem<Input = Value>> {}

impl<R: Rounds<Problem: Problem<Input = Value>>> CataloguedRoundProtocol for R {}
