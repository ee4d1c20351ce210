//! Quorate's own protocols, such as Paxos and Raft, compiled for the engines.
//!
//! The library `quorate` knows no protocol. These enter it as a user's protocol does, as entries of
//! a [`Catalogue`]. Depend on this crate only if you ask about one of them, because it is about a
//! third of the build of the program `quorate`.
//!
//! ```
//! let paxos = quorate_built_in::catalogue().find("paxos").expect("it is built in");
//! assert_eq!(paxos.descriptor.problem, "consensus");
//! ```

use std::sync::LazyLock;

use quorate_catalogue::{Capabilities, Catalogue, CatalogueEntry, RunnerFactory};
use quorate_kernel::{Assumption, CataloguedRoundProtocol, Description, Protocol};
use quorate_protocols::consensus::mmr::MmrConsensus;
use quorate_protocols::consensus::paxos::Paxos;
use quorate_protocols::log::raft::Raft;
use quorate_protocols::{
    ConfigureFn, ProtocolMapper, anonymous_code, correctness_sketch, map_protocols, symbolic_code,
};

/// The protocols that are simulated for millions of seeds, each with a runner compiled for its
/// concrete types. Such a runner takes two thirds of the time of the type-erased one.
const MONOMORPHISED: [(&[&str], RunnerFactory); 3] = [
    (&["paxos"], |instance| Box::new(instance.typed::<Paxos>())),
    (&["raft", "raft-plain", "raft-no-prevote", "raft-single-server"], |instance| {
        Box::new(instance.typed::<Raft>())
    }),
    (&["mmr"], |instance| Box::new(instance.typed::<MmrConsensus>())),
];

/// Returns the built-in protocols, in the order of `quorate list`.
pub fn catalogue() -> &'static Catalogue {
    static CATALOGUE: LazyLock<Catalogue> =
        LazyLock::new(|| Catalogue::from_iter(map_protocols::<Entries>()));
    &CATALOGUE
}

/// Returns the built-in protocols with the generated mutants too, which only tests may use: see
/// [`quorate_kernel::ProtocolDescriptor::add_omissions`].
#[doc(hidden)]
pub fn with_omissions() -> &'static Catalogue {
    static CATALOGUE: LazyLock<Catalogue> = LazyLock::new(|| {
        let mut entries = catalogue().entries().to_vec();
        for entry in &mut entries {
            entry.descriptor.add_omissions();
        }
        Catalogue::from_iter(entries)
    });
    &CATALOGUE
}

/// Makes the entry of each protocol with the constructors that `quorate::protocol` and
/// `quorate::rounds` call for a user's protocol.
struct Entries;

impl ProtocolMapper for Entries {
    type Out = CatalogueEntry;

    fn in_rounds<R: CataloguedRoundProtocol>() -> CatalogueEntry {
        let entry = CatalogueEntry::of_rounds::<R>(R::describe(), R::configure);
        built_in(entry, correctness_sketch::<R>())
    }

    fn hosted<P: Protocol>(description: Description, configure: ConfigureFn<P>) -> CatalogueEntry {
        built_in(CatalogueEntry::of::<P>(description, configure), correctness_sketch::<P>())
    }
}

/// Adds to an entry what is known of a built-in protocol, and not of a user's.
fn built_in(mut entry: CatalogueEntry, sketch: &'static str) -> CatalogueEntry {
    let name = entry.descriptor.name;
    entry.descriptor.idea = sketch;
    entry.code.symbolic = symbolic_code(name);
    entry.code.anonymous = anonymous_code(name);

    // The claims of these protocols say in which models they hold, and tests check them.
    entry.capabilities = Capabilities::CATALOGUE;
    entry.descriptor.assumes = &Assumption::ALL;

    for (names, runner) in MONOMORPHISED {
        if names.contains(&name) {
            entry.code.runner = runner;
        }
    }
    entry
}
