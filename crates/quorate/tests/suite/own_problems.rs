//! A problem of one's own: actions, roles, deadlock, liveness, outputs and linearizability.

use quorate::prelude::*;

/// The specification: tickets are numbered from 1.
#[derive(Clone, Default, Data)]
struct Counter(u8);

impl Sequential for Counter {
    type Operation = ();
    type Response = u8;

    fn apply(&mut self, (): &()) -> u8 {
        self.0 += 1;
        self.0
    }
}

/// Each of two clients may ask p0 for a ticket. It has `STOCK` of them, and no disk.
#[derive(Clone, Default, Data)]
struct Tickets<const STOCK: u8> {
    ticket: u8,
    waits: bool,
}

impl<const STOCK: u8> Protocol for Tickets<STOCK> {
    type Problem = Linearizable<Counter>;
    type Message = u8;
    type Config = Setup;
    type Timer = ();
    type Stable = ();

    fn describe() -> Description {
        let roles = const { &[Role::new("clients", "client", 2)] };
        Description {
            roles,
            inputs: Inputs::None,
            promises: &["linearizability"],
            ..Description::new("tickets")
        }
    }

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {
        unreachable!("no input is declared")
    }

    fn actions(&self, cx: &Context<'_, Self>) -> Vec<Action<()>> {
        let may_ask = cx.me.0 >= cx.group.n && *self == Self::default();
        Vec::from_iter(
            may_ask.then_some(Action { id: (), fairness: quorate::kernel::Fairness::Unfair }),
        )
    }

    fn on_timer(&mut self, (): (), cx: &mut Context<'_, Self>) {
        self.waits = true;
        cx.output(OperationEvent::Invoke(()));
        cx.broadcast(0);
    }

    fn on_message(&mut self, from: Process, ticket: u8, cx: &mut Context<'_, Self>) {
        if self.waits {
            *self = Self { ticket, waits: false };
            cx.output(OperationEvent::Respond(ticket));
        } else if self.ticket < STOCK {
            self.ticket += 1;
            cx.send(from, self.ticket);
        }
    }
}

fn outcomes<const STOCK: u8>() -> [&'static str; 5] {
    let subject = protocol::<Tickets<STOCK>>()
        .is_final(|it| !it.waits)
        .each_leads_to("served", |it| it.waits, |it| it.ticket > 0)
        .eventually_always("quiet", |state| state.processes().all(|it| !it.waits))
        .invariant_with_outputs("few", |_, outputs| outputs.len() < 4)
        .reachable("second", |state| state.processes().any(|it| it.ticket == 2));
    ["no-deadlock", "served", "quiet", "few", "never second"]
        .map(|name| subject.check(&Question::new(1, 0).require(name)).expect(name).outcome.word())
}

#[test]
fn a_client_waits_for_ever_only_if_the_tickets_run_out() {
    assert_eq!(outcomes::<2>(), ["proved", "proved", "proved", "violated", "violated"]);
    assert_eq!(outcomes::<1>(), ["violated", "violated", "violated", "proved", "proved"]);
}

#[test]
fn an_invariant_sees_the_group_of_the_handlers_and_can_list_the_clients_too() {
    let subject = protocol::<Tickets<2>>().invariant("no-majority-waits", |state| {
        assert_eq!((state.group().n, state.everybody().count()), (1, 3));
        2 * state.processes().filter(|process| process.waits).count() <= state.group().size()
    });

    let verdict = subject.check(&Question::new(1, 0)).expect("the question is valid");

    assert_eq!(verdict.names(Outcome::Violated), ["no-majority-waits"], "{verdict}");
}

#[test]
fn a_server_that_restarts_repeats_a_ticket() -> quorate::Result<()> {
    let (subject, question) =
        (protocol::<Tickets<2>>(), Question::new(1, 0).require("linearizability"));
    subject.check(&question.clone().links(Links::Reliable))?.assert_proved();
    assert_eq!(subject.check(&question.max_crashes(1).max_restarts(1))?.outcome.word(), "violated");
    Ok(())
}

#[test]
fn an_acceptor_accepts_two_values_only_if_both_are_proposed() -> quorate::Result<()> {
    let question = Question::new(3, 1)
        .protocol("paxos")
        .set("start", "all")
        .timing(Timing::Asynchronous)
        .max_timeouts(0)
        .max_crashes(0)
        .require("never accepted has 0 then accepted has 1");
    assert_eq!(
        quorate::check(quorate_built_in::catalogue(), &question.clone().inputs(["0", "1", "-"]))?
            .outcome
            .word(),
        "violated"
    );
    quorate::check(quorate_built_in::catalogue(), &question.inputs(["0", "0", "-"]))?
        .assert_proved();
    Ok(())
}
