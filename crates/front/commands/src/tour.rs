//! The tour that `quorate` shows without arguments. It fits a screen of 40 lines.

use quorate::{Catalogue, Method, Question};
use quorate_diagram::TextOptions;
use quorate_terminal::command_error::exit;
use quorate_terminal::output::colour;
use quorate_terminal::output::{coloured, print};
use quorate_terminal::text::plural;

use crate::failure::Failure;
use crate::report::picture;

const SUGGESTIONS: &str = "Now try
  quorate course    a first course on agreement, from two armies to Raft
  quorate lab       the same in a browser, with runs that move and that you can change
  quorate list      every protocol; quorate --help has every command
";

/// Asks five questions, and shows the first answer with its picture.
pub(crate) fn tour(catalogue: &Catalogue) -> Result<u8, Failure> {
    let (generals, flood) =
        (|n| Question::new(n, 1).protocol("om"), Question::new(4, 2).protocol("flood-set"));
    let paxos = Question::open(catalogue, "paxos-crash-and-restart")?.method(Method::Run);
    let steps = [
        ("Three generals, one a traitor. Every lie is tried:", generals(3)),
        ("Four generals are enough:", generals(4)),
        ("Two crashes defeat two rounds:", flood.clone().rounds(2)),
        ("But not three:", flood),
        ("Paxos survives a crash:", paxos),
    ];
    let options = TextOptions { colour: colour(), framed: false, ..TextOptions::default() };
    for (index, (sentence, question)) in steps.into_iter().enumerate() {
        let verdict = quorate::ask(catalogue, &question)?;
        let word = coloured(verdict.outcome.word(), verdict.outcome, options.colour);
        let what = match (
            verdict.violation(),
            verdict.statistics.search.as_ref().and_then(|it| it.runs),
        ) {
            (Some(it), _) => format!("{} ({})", it.required.name, it.required.text),
            (None, Some(runs)) => format!("all {}", plural(runs, "run")),
            (None, None) => "this run".into(),
        };
        print(&format!("{sentence}  $ {}\n  {word}: {what}\n\n", verdict.reproduce()))?;
        if let Some(picture) = picture(&verdict, &options, false).filter(|_| index == 0) {
            print(&format!("{}\n\n", picture.trim_end()))?;
        }
    }
    print(SUGGESTIONS)?;
    Ok(exit::AS_EXPECTED)
}
