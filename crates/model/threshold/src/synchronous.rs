//! Runs the handlers of [`ThresholdRounds`] in synchronous rounds.

use alloc::format;
use alloc::string::String;

use quorate_kernel::{
    ByzantineView, Cost, Data, Description, Domain, Field, Fields, Figure, Group, Inbox, LieSpace,
    Outgoing, Process, Rounds, Setup, Value, View,
};
use quorate_problems::Consensus;

use crate::config::Config;
use crate::count::Count;
use crate::rounds::{RoundView, ThresholdRounds, configure};
use crate::scope::Scope;
use crate::tally::Tally;

/// The synchronous protocol with the handlers `T`. It counts the inbox, and names the kings.
#[derive(Clone, Data)]
#[data(except(Fields, Message))]
pub struct Synchronous<T>(pub T);

impl<T: Fields> Fields for Synchronous<T> {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        self.0.fields(each);
    }
}

/// Returns the king of a phase. Only f + 1 processes are ever king, so the others are symmetric.
fn king(phase: u16, group: Group, config: &Config) -> Process {
    let turn = u32::from(phase) % (u32::from(group.f) + 1);
    Process(((u32::from(config.leader.0) + turn) % u32::from(group.n.max(1))) as u16)
}

impl<T: ThresholdRounds> Synchronous<T> {
    /// Returns the step of a round, and its king if it is the king's round.
    #[inline]
    fn step_and_king(round: u16, group: Group, scope: &Scope<'_>) -> (u16, Option<Process>) {
        let (phase, step) = T::SCHEDULE.locate(round);
        let turn = || if T::rotates_king(scope) { phase } else { 0 };
        (step, (T::SCHEDULE.king == Some(step)).then(|| king(turn(), group, scope.config)))
    }

    /// Returns the number of rounds, or `None` if there are fewer than 1 or than the prologue.
    fn count_rounds(group: Group) -> Option<u16> {
        let phases = T::phases(Count::of(group.n), Count::of(group.f)).value()?;
        let rounds = i64::from(T::SCHEDULE.prologue) + i64::from(T::SCHEDULE.phase) * phases;
        (phases >= 0 && rounds > 0).then(|| u16::try_from(rounds).unwrap_or(u16::MAX))
    }
}

impl<T: ThresholdRounds> Rounds for Synchronous<T> {
    type Problem = Consensus;
    type Config = Config;
    type Message = T::Message;

    const ANONYMOUS: bool = T::SCHEDULE.king.is_none();

    fn rounds(group: Group, _: &Config) -> u16 {
        Self::count_rounds(group).unwrap_or(1)
    }

    fn start(input: Option<Value>, _: &View<'_, Config>) -> Self {
        Self(T::start(input))
    }

    fn send(&self, round: u16, view: &View<'_, Config>) -> Outgoing<T::Message> {
        let scope = Scope::new(view.group, view.config, view);
        match Self::step_and_king(round, view.group, &scope) {
            (_, Some(king)) if king != view.me => Outgoing::Nothing,
            (step, _) => Outgoing::all_if(self.0.send(step, &scope)),
        }
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, T::Message>,
        view: &View<'_, Config>,
    ) -> Option<Value> {
        let scope = Scope::new(view.group, view.config, view);
        let (step, king) = Self::step_and_king(round, view.group, &scope);
        if T::SCHEDULE.king.is_some() && round > T::SCHEDULE.prologue {
            let phase = || if T::rotates_king(&scope) { T::SCHEDULE.locate(round).0 } else { 0 };
            let king = || self::king(phase(), view.group, view.config);
            view.computed("king", || format!("{}", king()));
            view.draw("role", || {
                if king() == view.me { Figure::Leader("king") } else { Figure::None }
            });
        }
        let once = |message| (message, Count::of(1));
        let received = match king {
            Some(king) => Tally::new(inbox.from(king).into_iter().map(once)),
            None => Tally::new(inbox.iter().map(|(_, message)| once(message))),
        };
        let (round, last) = (Count::of(round), Count::of(view.last));
        let is_king = Count::of(king == Some(view.me));
        self.0.receive(step, &RoundView { round, last, scope, is_king, received, toss: 0 })
    }

    fn lies<'a>(
        traitor: ByzantineView<'a, Self>,
        round: u16,
        to: Process,
    ) -> LieSpace<'a, T::Message> {
        let (phase, step) = T::SCHEDULE.locate(round);
        let king = king(phase, traitor.group, traitor.config);
        if T::SCHEDULE.king == Some(step) && (traitor.me != king || to == king) {
            return LieSpace::none();
        }
        T::messages(step, traitor.config.domain)
    }

    fn are_symmetric(a: Process, b: Process, group: Group, config: &Config) -> bool {
        let is_king = |p| (0..=group.f.min(group.n)).any(|phase| king(phase, group, config) == p);
        a == b || Self::ANONYMOUS || !is_king(a) && !is_king(b)
    }

    fn describe() -> Description {
        T::describe()
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        let (config, Group { n, f }) = (configure::<T>(setup)?, setup.group);
        let none = || format!("with n = {n} and f = {f} the protocol has too few phases to run");
        Self::count_rounds(setup.group).map(|_| config).ok_or_else(none)
    }

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        T::cost(group, config, inputs).filter(|_| config.thresholds.is_empty())
    }
}
