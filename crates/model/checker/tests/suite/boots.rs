//! Messages that are sent at boot keep their order on a link, as all others do.

use quorate_checker::Progress;
use quorate_checker::network::{Beginning, Inquiry, Scope, explore};
use quorate_kernel::{Context, Data, Domain, Group, Links, Process, ProcessSet, Protocol, Value};
use quorate_problems::Consensus;

use crate::models::named;
use crate::models::two_phase::{Timer, Words};

/// p0 tells all to commit, and then to abort. Each obeys the first that it hears.
#[derive(Clone, Default, Data)]
struct Twice {
    has_decided: bool,
}

impl Protocol for Twice {
    type Problem = Consensus;
    type Config = ();
    type Message = Words;
    type Timer = Timer;
    type Stable = ();

    fn domain((): &()) -> Domain {
        Domain::BINARY
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        if cx.me == Process(0) {
            for words in [Words::Commit, Words::Abort] {
                cx.send(Process(1), words.clone());
                cx.send(Process(2), words);
            }
        }
        Self::default()
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, _: Process, words: Words, cx: &mut Context<'_, Self>) {
        if !std::mem::replace(&mut self.has_decided, true) {
            cx.output(Value((words == Words::Commit).into()));
        }
    }
}

/// The first state had its messages in the order of sending, and not by link. So the second one to
/// p1 seemed to be the first of another link, and could overtake.
#[test]
fn a_second_message_overtakes_only_where_links_keep_no_order() {
    for fifo in [true, false] {
        let (traitors, doomed) = (ProcessSet::new(), ProcessSet::new());
        let inquiry: Inquiry<'_, Twice> = Inquiry {
            group: Group { n: 3, f: 0 },
            config: &(),
            scope: Scope { fifo, ..Scope::of(Links::Reliable) },
            beginnings: vec![Beginning {
                traitors,
                doomed,
                origin: None,
                requests: vec![(0, Vec::new()); 3],
            }],
            requirements: named(&["agreement"]),
            budget: Default::default(),
            wide: false,
        };
        assert_eq!(explore(&inquiry, 1, &Progress::default()).broken.is_empty(), fifo);
    }
}
