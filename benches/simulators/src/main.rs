//! Measures a simulator's CPU time per message for one message pattern: `bench-simulators SYSTEM
//! SHAPE N`.

use std::process::ExitCode;

use cpu_time::ProcessTime;

#[path = "../../../crates/engines/simulator/benches/bare/mod.rs"]
mod bare;
#[path = "../../shapes.rs"]
mod shapes;
mod turmoil_exchange;

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let [system, shape, n] = args[..] else {
        eprintln!("bench-simulators quorate|bare|turmoil relay|rounds N");
        return ExitCode::from(2);
    };
    let Some((ticks, n)) = shapes::ticks(shape, n) else {
        eprintln!("the shape is relay or rounds, and N a number from 2 on");
        return ExitCode::from(2);
    };
    let kind =
        if shape == "relay" { bare::TrafficPattern::Relay } else { bare::TrafficPattern::Rounds };
    let start = ProcessTime::now();
    let sent = match system {
        "quorate" => bare::simulated(kind, n, ticks),
        "bare" => bare::bare(kind, n, ticks),
        // Turmoil is slow, and a third of the run gives the same cost per message.
        _ => turmoil_exchange::run(shape == "relay", n, ticks / 3),
    };
    shapes::report(system, (shape, n), sent, start.elapsed());
    ExitCode::SUCCESS
}
