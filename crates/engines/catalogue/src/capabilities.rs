//! The facts about a protocol's code on which the plan and the engines depend (decision 0062).

/// What the code of a protocol can do, and how far it is trusted.
///
/// Plan and engines read these facts, and never ask who wrote a protocol. So the catalogue's
/// mutants measure the plan that every user gets.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Capabilities {
    /// Where the protocol comes from. It decides only wording, pictures and the lookup of names.
    pub origin: Origin,
    /// Whether the engines may rely on what the protocol declares.
    pub declarations: Declarations,
    /// What it means if a handler panics.
    pub on_panic: OnPanic,
    /// Whether the protocol may rely on the durations of its timers without synchrony.
    pub durations: Durations,
    /// How much the engines can see of a local state.
    pub states: States,
    /// The time that a handler takes, as a multiple of that of a handler in Rust. A job with a
    /// fixed amount of work makes that many fewer calls.
    pub handler_cost: u64,
    /// Whether a check may try fewer processes or faults than the protocol declares. An interpreter
    /// turns this off for code that it would have to refuse there.
    pub has_smaller_cases: bool,
    /// Whether FIFO order is declared as a part of the links, as in an adapter's `links tcp`. Links
    /// that a question gives then replace that order too.
    pub links_include_order: bool,
    /// Whether an interpreter could not read all of the source, in which it looks for mistakes that
    /// make a proof worthless. Nothing is then proved (decision 0088).
    pub lacks_source: bool,
    /// Whether its author has said which faults it is for. If not, the default is only what a check
    /// tries first, and other faults are no excuse for a violation.
    pub declares_faults: bool,
    /// Whether the values that it lists for a parameter are all to be checked, in whichever group.
    /// Otherwise they only say what a check may vary.
    pub lists_settings_to_check: bool,
    /// Whether its code has no handler that names the error of a failed call. Such a call then ends
    /// its task, so only safety can be expected to survive it.
    pub gives_up_after_failed_calls: bool,
}

/// Where a protocol comes from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Origin {
    /// The protocol is built into Quorate.
    Catalogue,
    /// The protocol is a user's Rust type or Python class.
    User,
    /// The protocol is somebody's library behind an adapter.
    Library,
}

/// Whether a protocol's declarations are known to be true. They include its symmetry, its lies, the
/// independence of its senders, its time to recover, and the groups and values that it accepts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Declarations {
    /// Conformance tests compare each declaration with the handlers.
    Tested,
    /// A declaration may be wrong or missing. The engines cross-check it where they can, and the
    /// verdict names it where they cannot.
    Unchecked,
}

/// What it means if a handler panics.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OnPanic {
    /// The panic is a defect of Quorate, and is not caught.
    Defect,
    /// The panic violates the requirement `no-panic`.
    Violation,
    /// The panic only stops its node. A library is searched like that once a panic is known, to
    /// look for a wrong answer beyond it.
    StopsNode,
}

/// Whether a search must respect the durations of timers where the network is not synchronous.
/// Under synchrony, durations count for every protocol.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Durations {
    /// The protocol may rely on a shorter timer firing before a longer one.
    Matter,
    /// The protocol claims to be correct whichever running timer fires next.
    Any,
}

/// How much the engines can see of a local state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum States {
    /// A state is typed data, which the engines can compare, rename and show.
    Typed,
    /// A state is only a name that an adapter gives. Such states seldom recur, and each new step
    /// takes hundreds of times as long as a known one.
    Opaque,
}

impl Capabilities {
    /// The capabilities of a protocol that a user has written in Rust.
    pub const USER: Self = Self {
        origin: Origin::User,
        declarations: Declarations::Unchecked,
        on_panic: OnPanic::Violation,
        durations: Durations::Matter,
        states: States::Typed,
        handler_cost: 1,
        has_smaller_cases: true,
        links_include_order: false,
        lacks_source: false,
        declares_faults: true,
        lists_settings_to_check: false,
        gives_up_after_failed_calls: false,
    };

    /// The capabilities of a built-in protocol.
    pub const CATALOGUE: Self = Self {
        origin: Origin::Catalogue,
        declarations: Declarations::Tested,
        on_panic: OnPanic::Defect,
        durations: Durations::Any,
        ..Self::USER
    };

    /// The capabilities of a library behind an adapter.
    pub const LIBRARY: Self = Self {
        origin: Origin::Library,
        durations: Durations::Any,
        states: States::Opaque,
        links_include_order: true,
        ..Self::USER
    };

    /// Returns true if the engines may rely on what the protocol declares.
    pub fn trusts_declarations(self) -> bool {
        self.declarations == Declarations::Tested
    }

    /// Returns true if panics of the protocol's code are caught, and endless calls are given up.
    pub fn contains_panics(self) -> bool {
        self.on_panic != OnPanic::Defect
    }

    /// Returns true if the engines know a local state only by its name.
    pub fn has_opaque_states(self) -> bool {
        self.states == States::Opaque
    }
}
