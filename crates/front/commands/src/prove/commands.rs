//! The subcommands of `prove`: each turns its options into a question for the prover and reports
//! the answer.

use std::fmt::Write;
use std::path::Path;
use std::time::Instant;

use quorate_course::explain::hybrid_faults::HybridFaultCounts;
use quorate_kernel::Group;
use quorate_prover::{
    Certificate, ExecutionsExamined, ProofSearchLimits, Question, RoundModel, SearchStopped,
    SmallByteList, prove, prove_by,
};
use quorate_terminal::file_io::check_output;
use quorate_terminal::output::{OutputFormat, colour, print};
use quorate_terminal::text::quoted;
use quorate_terminal::units::read_bytes;

use super::args::{
    AsynchronyArgs, CommunicationModel, ProofOutputArgs, RoundsArgs, TraitorsArgs, TwoArmiesArgs,
};
use super::loss_patterns::read_loss;
use super::report::{ProofRequest, ProofResult};
use crate::failure::Failure;
use crate::limits::within;

/// The largest number of processes that `prove` accepts.
const N_MAX: u16 = 12;
/// The largest number of rounds that `prove` accepts.
const ROUNDS_MAX: u16 = 64;

pub(super) fn rounds(args: &RoundsArgs) -> Result<u8, Failure> {
    let (n, f) = (args.n.unwrap_or(args.f.max(1).saturating_add(2)), args.f);
    let rounds = args.rounds.unwrap_or(f.max(1));
    let question = Question::new(RoundModel::Crash, n, f, rounds);
    let whole = if args.whole { " --whole" } else { "" };
    let line = format!("quorate prove rounds -n {n} -f {f} --rounds {rounds}{whole}");
    prove_and_report(ProofRequest { theorem: "rounds", question, line }, args.whole, &args.output)
}

pub(super) fn traitors(args: &TraitorsArgs) -> Result<u8, Failure> {
    let Group { n, f } = match &args.faults {
        Some(faults) => without_manifest(args, faults)?,
        None => Group { n: args.n(args.f, 0), f: args.f },
    };
    let rounds = args.rounds.unwrap_or(f.saturating_add(1));
    let model = match (args.late, args.signed) {
        (true, _) => RoundModel::LateSigned,
        (_, true) => RoundModel::Signed,
        _ => RoundModel::Byzantine,
    };
    if args.late && n > f.saturating_mul(3) {
        return Err(Failure::usage(
            "with n > 3f, traitors can be tolerated if messages are eventually timely: \
             take n <= 3f, or leave out --late",
        ));
    }
    let question = Question::new(model, n, f, rounds);
    let mut line = format!("quorate prove traitors -n {n} -f {f} --rounds {rounds}");
    for (given, option) in
        [(args.signed, " --signed"), (args.late, " --late"), (args.whole, " --whole")]
    {
        line.push_str(if given { option } else { "" });
    }
    prove_and_report(ProofRequest { theorem: "traitors", question, line }, args.whole, &args.output)
}

/// Reduces a hybrid fault model to the equivalent purely Byzantine group, by removing the other
/// faulty processes.
fn without_manifest(args: &TraitorsArgs, faults: &str) -> Result<Group, Failure> {
    let Some(hybrid) = HybridFaultCounts::read(faults)? else {
        return Err(Failure::usage(format!(
            "{faults:?} has no numbers of faults: write byzantine=1,manifest=1, or take -f"
        )));
    };
    let silent = u16::try_from(hybrid.total()).unwrap_or(u16::MAX) - hybrid.byzantine;
    let n = args.n(hybrid.byzantine, silent);
    if !hybrid.reduces(n) {
        return Err(Failure::usage(format!(
            "with these faults `prove` shows only what is impossible; `quorate advise -n {n} \
             --faults {faults}` has the known bound"
        )));
    }
    let remaining = hybrid.remaining(n);
    if args.output.format == OutputFormat::Text && remaining < n {
        print(&format!(
            "Faulty processes that are not byzantine may be silent: {remaining} of {n} are left.\n"
        ))?;
    }
    Ok(Group { n: remaining, f: hybrid.byzantine })
}

pub(super) fn two_armies(args: &TwoArmiesArgs) -> Result<u8, Failure> {
    let none = SmallByteList::default();
    let (model, f, losses, rounds, text) = match (&args.loss, args.rounds) {
        (None, None) => (
            RoundModel::LossInTurn,
            0,
            none,
            args.messages,
            format!("--messages {}", args.messages),
        ),
        (None, Some(rounds)) => (RoundModel::Loss, 0, none, rounds, format!("--rounds {rounds}")),
        (Some(loss), rounds) => {
            let (model, f, losses) = read_loss(loss)?;
            let rounds = rounds.unwrap_or(3);
            (model, f, losses, rounds, format!("--rounds {rounds} --loss {loss}"))
        }
    };
    let question = Question { losses, ..Question::new(model, 2, f, rounds) };
    let line = format!("quorate prove two-armies {text}");
    prove_and_report(ProofRequest { theorem: "two-armies", question, line }, false, &args.output)
}

pub(super) fn asynchrony(args: &AsynchronyArgs) -> Result<u8, Failure> {
    let (model, by) = match args.by {
        CommunicationModel::Messages if args.order => (RoundModel::LateOrder, " --order"),
        CommunicationModel::Messages => (RoundModel::Late, ""),
        CommunicationModel::ImmediateSnapshot => {
            (RoundModel::ImmediateSnapshot, " --by immediate-snapshot")
        }
        CommunicationModel::Snapshot => (RoundModel::Snapshot, " --by snapshot"),
    };
    let (f, rounds) = (args.f.unwrap_or(1), args.rounds);
    let n = args.n.unwrap_or(f.saturating_add(2));
    if args.f.is_some() && args.by != CommunicationModel::Messages {
        return Err(Failure::usage(
            "the snapshot models are wait-free, for any number of slow processes: leave out -f",
        ));
    }
    if f == 0 {
        return Err(Failure::usage(
            "if nobody may be late, rounds are synchronous: take -f 1 or more, or prove rounds",
        ));
    }
    let question = Question::new(model, n, f, rounds);
    let f = if f == 1 { String::new() } else { format!(" -f {f}") };
    let line = format!("quorate prove asynchrony -n {n}{f}{by} --rounds {rounds}");
    prove_and_report(ProofRequest { theorem: "asynchrony", question, line }, false, &args.output)
}

/// Checks that n, f and the number of rounds are within the prover's limits.
fn validate_size(question: &Question) -> Result<(), Failure> {
    let Question { n, f, rounds, .. } = *question;
    if !(2..=N_MAX).contains(&n) {
        return Err(Failure::usage(format!(
            "agreement of n = {n} processes cannot be proved: take 2 to {N_MAX}"
        )));
    }
    if f >= n && question.model != RoundModel::LossFew {
        return Err(Failure::usage(format!(
            "f = {f} of n = {n} processes leaves nobody to agree: take f < n"
        )));
    }
    if !(1..=ROUNDS_MAX).contains(&rounds) {
        return Err(Failure::usage(format!(
            "nothing can be proved of {rounds} rounds: take 1 to {ROUNDS_MAX}"
        )));
    }
    Ok(())
}

fn prove_and_report(
    mut request: ProofRequest,
    whole: bool,
    output: &ProofOutputArgs,
) -> Result<u8, Failure> {
    validate_size(&request.question)?;
    for (option, given, default) in
        [("budget", &output.budget, "60s"), ("memory", &output.memory, "4G")]
    {
        if given != default {
            let _ = write!(request.line, " --{option} {}", quoted(given));
        }
    }
    let resources = output.start_budget()?;
    let bytes = usize::try_from(read_bytes(&output.memory)?).unwrap_or(usize::MAX);
    let mut files: Vec<&Path> = Vec::new();
    for path in [&output.certificate, &output.svg, &output.graph].into_iter().flatten() {
        check_output(path, &files)?;
        files.push(path);
    }

    let started = Instant::now();
    let limits = ProofSearchLimits { deadline: resources.deadline(), bytes };
    let proof = within(&resources, "the search has not ended", || match whole {
        true => prove_by(request.question, ExecutionsExamined::Whole, limits)
            .and_then(|proof| proof.ok_or(SearchStopped::Inconclusive)),
        false => prove(request.question, limits),
    });
    let seconds = started.elapsed().as_secs_f64();

    if let (Ok(proof), Some(path)) = (&proof, &output.certificate) {
        let certificate = Certificate::new(request.question, proof.answer.clone());
        super::certificate_files::write(path, &certificate)?;
    }
    if let Ok(proof) = &proof {
        super::svg_output::write(&request, proof, output, limits)?;
    }
    let result = ProofResult { request, proof, seconds, certificate: output.certificate.clone() };
    print(&result.render(output, colour()))?;
    Ok(result.exit_code(output.expect))
}
