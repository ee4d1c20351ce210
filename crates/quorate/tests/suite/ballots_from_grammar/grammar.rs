//! A grammar of tiny handlers, and the generator of its programs.
//!
//! The grammar has whatever the public interface allows with a ballot, whether or not it makes
//! sense. Most programs begin with a skeleton that is communication-closed, because otherwise
//! nearly all would be refused, and a refusal tests nothing.

use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg64Mcg;

/// An expression whose value is a ballot.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Expression {
    Smallest,
    Variable(Variable),
    /// The first or second ballot of the message or the timer that is being handled.
    Argument(usize),
    /// A new ballot.
    Above(Box<Expression>),
    Larger(Box<Expression>, Box<Expression>),
    LeastOfSet,
    GreatestKeyOfMap,
    /// The ballot that a hash set of these two yields first.
    FirstByHash(Box<Expression>, Box<Expression>),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Variable {
    /// The latest ballot that the process has met. It is stored.
    Promised,
    /// Another stored ballot.
    Vote,
    /// A ballot in memory.
    Saved,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Condition {
    Less(Expression, Expression),
    Equal(Expression, Expression),
    InSet(Expression),
    MapSaysTrue(Expression),
    HasEvenHash(Expression),
    HasShortText(Expression),
    /// The process leads this epoch, if the process with this number leads the first.
    Leads(Expression, u16),
    Flag,
    IsFirstProcess,
    Choice,
    Not(Box<Condition>),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Statement {
    If(Condition, Box<Statement>),
    /// The expression is evaluated, and its value is not used.
    Discard(Expression),
    Assign(Variable, Expression),
    SetFlag(bool),
    /// The set is emptied first if it has two members, so that it stays small.
    AddToSet(Expression),
    /// The map gets the flag for this key, and loses all other keys.
    PutInMap(Expression),
    /// The set and the map become empty.
    Forget,
    SendReply(Expression, Expression),
    SendNote,
    SetTick,
    CancelRetry,
    /// Sets the timer that is named by this ballot, in place of the last one.
    SetLease(Expression),
    Decide(u16),
}

/// The statements of each handler. `machine.rs` has the skeleton around them.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Program {
    pub(super) has_restarts: bool,
    /// Whether new ballots are epochs, which several processes can get.
    pub(super) has_epochs: bool,
    /// Whether the timer `Tick` is set again each time that it fires.
    pub(super) repeats_tick: bool,
    pub(super) on_start: Vec<Statement>,
    pub(super) on_input: Vec<Statement>,
    /// These follow the opening of a ballot.
    pub(super) on_retry: Vec<Statement>,
    pub(super) on_tick: Vec<Statement>,
    pub(super) on_lease: Vec<Statement>,
    pub(super) on_prepare: Vec<Statement>,
    pub(super) on_reply: Vec<Statement>,
    pub(super) on_note: Vec<Statement>,
    /// These handle every message of an earlier ballot than the promised one.
    pub(super) on_old_message: Vec<Statement>,

    // The other fields matter only if a process is a proposer, an acceptor and a learner.
    /// Whether a new ballot is also above [`Variable::Saved`], which a rejection may have raised.
    pub(super) skips_ahead: bool,
    /// Whether the proposer opens no ballot while its flag is set.
    pub(super) stops: bool,
    /// Whether the acceptor rejects old ballots, and whether it tells the learners of new ones.
    pub(super) rejects: bool,
    pub(super) votes: bool,
    /// These run whatever the ballot of their message is.
    pub(super) on_reject: Vec<Statement>,
    pub(super) on_vote: Vec<Statement>,
}

impl Program {
    pub(super) fn generate(seed: u64) -> Self {
        let random = Pcg64Mcg::seed_from_u64(seed);
        let mut random = Generator { random, has_epochs: false, compares_draws: false };
        random.has_epochs = random.below(4) == 0;
        random.compares_draws = random.below(4) == 0;
        Self {
            has_restarts: random.below(3) == 0,
            has_epochs: random.has_epochs,
            repeats_tick: random.below(2) == 0,
            on_start: random.rare_block(6),
            on_input: random.rare_block(4),
            on_retry: random.rare_block(2),
            on_tick: random.block(),
            on_lease: random.rare_block(2),
            on_prepare: random.block(),
            on_reply: random.rare_block(2),
            on_note: random.block(),
            on_old_message: random.rare_block(if random.compares_draws { 1 } else { 6 }),
            skips_ahead: random.below(3) > 0,
            stops: random.below(2) == 0,
            rejects: random.below(3) > 0,
            votes: random.below(2) == 0,
            on_reject: [vec![random.hint()], random.rare_block(6)].concat(),
            on_vote: random.block(),
        }
    }
}

struct Generator {
    random: Pcg64Mcg,
    has_epochs: bool,
    /// Whether conditions often compare a new ballot. Most such programs are refused, so the others
    /// do that seldom (swarm testing: Groce and others 2012).
    compares_draws: bool,
}

impl Generator {
    fn below(&mut self, bound: u32) -> u32 {
        self.random.next_u32() % bound
    }

    fn block(&mut self) -> Vec<Statement> {
        (0..=self.below(5) / 3).map(|_| self.statement(2)).collect()
    }

    /// Returns a block for one in so many programs, and otherwise no statement.
    fn rare_block(&mut self, rarity: u32) -> Vec<Statement> {
        if self.below(rarity) == 0 { self.block() } else { Vec::new() }
    }

    fn statement(&mut self, depth: u32) -> Statement {
        if depth > 0 && self.below(5) < 1 + depth {
            return Statement::If(self.condition(), Box::new(self.statement(depth - 1)));
        }
        match self.below(20) {
            0 => Statement::Discard(self.draw()),
            1 | 2 => Statement::Assign(Variable::Vote, self.expression(1)),
            3 | 4 => Statement::Assign(Variable::Saved, self.expression(1)),
            5..=7 => Statement::SetFlag(self.below(4) > 0),
            8 => Statement::AddToSet(self.expression(1)),
            9 => Statement::PutInMap(self.expression(1)),
            10 => Statement::Forget,
            11 | 12 => {
                // A reply belongs to the ballot of the promise, unless this expression is unusual.
                let is_usual = self.below(4) > 0;
                let promised = Expression::Variable(Variable::Promised);
                let first = if is_usual { promised } else { self.expression(1) };
                Statement::SendReply(first, self.expression(1))
            }
            13 | 14 => Statement::SendNote,
            15 => [Statement::SetTick, Statement::CancelRetry][self.below(2) as usize].clone(),
            16 => Statement::SetLease(self.expression(1)),
            _ => Statement::Decide(self.below(2) as u16),
        }
    }

    /// Returns a statement that notes the ballot of a rejection, and that may also lower the note.
    fn hint(&mut self) -> Statement {
        let saved = Box::new(Expression::Variable(Variable::Saved));
        let promised = Expression::Argument(1);
        if self.below(4) == 0 {
            Statement::Assign(Variable::Saved, promised)
        } else {
            Statement::Assign(Variable::Saved, Expression::Larger(saved, Box::new(promised)))
        }
    }

    fn condition(&mut self) -> Condition {
        if self.compares_draws && self.below(3) == 0 {
            let is_promise = self.below(2) == 0;
            let promised = Expression::Variable(Variable::Promised);
            let limit = if is_promise { promised } else { self.expression(0) };
            return Condition::Less(Expression::Above(self.operand()), limit);
        }
        match self.below(40) {
            0..=8 => Condition::Less(self.expression(1), self.expression(1)),
            9..=11 => Condition::Less(self.expression(0), self.expression(0)),
            12..=16 => Condition::Equal(self.expression(1), self.expression(1)),
            17 | 18 => Condition::InSet(self.expression(1)),
            19 | 20 => Condition::MapSaysTrue(self.expression(1)),
            21 => Condition::HasEvenHash(self.expression(1)),
            22 if self.below(4) == 0 => Condition::HasShortText(self.expression(1)),
            22..=29 if self.has_epochs => {
                Condition::Leads(self.expression(1), self.below(2) as u16)
            }
            22..=31 => Condition::Flag,
            32..=34 => Condition::IsFirstProcess,
            35 => Condition::Choice,
            _ => Condition::Not(Box::new(self.condition())),
        }
    }

    fn draw(&mut self) -> Expression {
        let is_usual = self.below(3) > 0;
        let promised = Expression::Variable(Variable::Promised);
        Expression::Above(Box::new(if is_usual { promised } else { self.expression(1) }))
    }

    fn expression(&mut self, depth: u32) -> Expression {
        match self.below(if depth == 0 { 16 } else { 20 }) {
            0 => Expression::Smallest,
            1..=5 => Expression::Variable(Variable::Promised),
            6..=8 => Expression::Variable(Variable::Vote),
            9 | 10 => Expression::Variable(Variable::Saved),
            11 | 12 => Expression::Argument(0),
            13 => Expression::Argument(1),
            14 => Expression::LeastOfSet,
            15 => Expression::GreatestKeyOfMap,
            16 if self.below(2) == 0 => self.draw(),
            16 | 17 => Expression::Larger(self.operand(), self.operand()),
            _ => Expression::FirstByHash(self.operand(), self.operand()),
        }
    }

    fn operand(&mut self) -> Box<Expression> {
        Box::new(self.expression(0))
    }
}
