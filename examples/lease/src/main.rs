//! A lease with a margin, which relies on clocks (Gray and Cheriton 1989).
//!
//! The server p0 grants the lease for 110 ms on its clock. A client trusts it for only 90 ms on its
//! own clock, counted from its request. The other 20 ms are the margin for drift and pauses.

use quorate::prelude::*;

rules! {
    GRANT = "1": "grant the lease for 110 ms, if the last grant has expired";
    HOLD = "2": "hold a granted lease until 90 ms after the request for it";
}

mutants! {
    FROM_GRANT = "from-grant" breaks HOLD: "counts from the arrival of the grant", "";
}

const SERVER: Process = Process(0);
const MS: u64 = 1_000;

/// A grant repeats the instant of its request, which only the client compares with its clock.
#[derive(Clone, Data)]
enum Message {
    Ask(Instant),
    Grant(Instant),
}

#[derive(Clone, Default, Data)]
struct Lease {
    /// When the last lease that this process has granted or received ends, on its own clock.
    until: Instant,
    holds: bool,
}

impl Protocol for Lease {
    type Problem = Unspecified;
    type Message = Message;
    type Config = Setup;
    type Timer = ();
    type Stable = ();

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, _: Value, cx: &mut Context<'_, Self>) {
        if cx.me != SERVER {
            let now = cx.now();
            cx.send(SERVER, Message::Ask(now));
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Context<'_, Self>) {
        let now = cx.now();
        match message {
            Message::Ask(asked) if now > self.until => {
                cx.cite(GRANT);
                self.until = now + 110 * MS;
                cx.send(from, Message::Grant(asked));
            }
            Message::Ask(_) => {}
            Message::Grant(asked) => {
                cx.cite(HOLD);
                let since = if cx.has_mutation(FROM_GRANT) { now } else { asked };
                self.until = since + 90 * MS;
                self.holds = now < self.until;
                cx.set_timer_at((), self.until);
            }
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {
        self.holds = false;
    }

    fn describe() -> Description {
        Description {
            title: "a server grants a lease, and a client trusts it for a shorter time",
            clocks: Some(Clocks::default()),
            rules: RULES.to_vec(),
            mutants: MUTANTS.to_vec(),
            ..Description::of::<Self>()
        }
    }
}

fn lease() -> quorate::Subject<Lease, Unspecified> {
    protocol::<Lease>()
        .invariant("one-holder", |state| state.processes().filter(|p| p.holds).count() <= 1)
}

fn main() -> std::process::ExitCode {
    quorate_commands::Program::new().with(lease()).run()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn question(clocks: &str) -> Question {
        Question::new(3, 0).inputs(["-", "0", "0"]).clocks(clocks.parse().expect("they are valid"))
    }

    #[test]
    fn the_margin_covers_a_drift_of_a_tenth() -> quorate::Result<()> {
        // 90 / (1 - drift) = 110 / (1 + drift) at 10%.
        lease().check(&question("drift=10%,pause=0"))?.assert_proved();
        lease().check(&question("drift=10.1%,pause=0"))?.assert_violated("one-holder");
        Ok(())
    }

    #[test]
    fn the_margin_covers_two_pauses_of_half_its_length() -> quorate::Result<()> {
        // A client may pause after it has read its clock, and again before its timer fires.
        lease().check(&question("drift=0,pause=10ms"))?.assert_proved();
        lease().check(&question("drift=0,pause=10.001ms"))?.assert_violated("one-holder");
        Ok(())
    }

    #[test]
    fn a_verdict_names_the_pauses_and_the_drift_of_its_run() -> quorate::Result<()> {
        for (clocks, fault) in
            [("drift=20%,pause=0", "20% "), ("drift=0,pause=15ms", " pauses for ")]
        {
            let lines = lease().check(&question(clocks))?.lines();
            let faults = lines.iter().find(|line| line.label == "faults").expect("it is violated");
            assert!(faults.text.contains(fault), "{faults}");
        }
        Ok(())
    }

    #[test]
    fn no_margin_covers_a_grant_that_is_late() -> quorate::Result<()> {
        let question = question("drift=0,pause=0").mutant("from-grant");
        lease().check(&question)?.assert_violated("one-holder");
        Ok(())
    }
}
