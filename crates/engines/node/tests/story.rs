//! Gives the kit the events that the kits of all languages get, in `examples/libraries/kits`.

use std::time::Duration;

use quorate_node::{Node, Out, Server, clock, play, say};

struct Member {
    me: u64,
    n: u64,
    count: u64,
}

/// The text of a disk leaves out its owner.
#[derive(Clone)]
struct Disk {
    owner: u64,
    count: u64,
}

impl std::fmt::Debug for Disk {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "{}", self.count)
    }
}

impl Node for Member {
    type Message = u64;
    type Disk = Disk;

    const NAME: &str = "story 1.0";
    const LINKS: &str = "tcp";
    const RESTARTS: bool = true;
    const CALLS: &[&str] = &["put", "remove:member"];
    const JOINS: bool = true;
    const EXACT_DURATIONS: bool = true;
    const CLOCK: bool = true;

    fn boot(me: u64, n: u64, disk: Option<Disk>) -> Self {
        let disk = disk.unwrap_or(Disk { owner: me, count: 0 });
        assert_eq!(disk.owner, me);
        Self { me, n, count: disk.count }
    }

    fn receive(&mut self, from: u64, count: u64, _: &mut Out<Self>) {
        self.count += count + from;
    }

    fn timer(&mut self, _: &str, out: &mut Out<Self>) {
        out.send(1 - self.me, self.count);
    }

    fn task(&mut self, name: &str, out: &mut Out<Self>) {
        assert_ne!(name, "fail", "two\nlines");
        if name == "lease" {
            out.holds("job", Some(clock() + Duration::from_millis(10)));
            out.holds("seat", None);
            out.timer_at("renew", clock() + Duration::from_millis(5));
        } else if name == "quit" {
            out.stop();
        } else {
            self.count += 10;
        }
    }

    fn call(&mut self, name: &str, id: u64, out: &mut Out<Self>) {
        match name.strip_prefix("say_") {
            Some(lines) => out.line(lines.replace('_', " ").replace('+', "\n")),
            None => say!(out, "now {name} {id}"),
        }
    }

    fn call_about(&mut self, name: &str, member: u64, id: u64, out: &mut Out<Self>) {
        say!(out, "now {name} {id} p{member}");
    }

    fn describe(&self, out: &mut Out<Self>) -> Disk {
        say!(out, "state {} of {}", self.me, self.n);
        out.unsynced(Disk { owner: self.me, count: self.count + 1 });
        Disk { owner: self.me, count: self.count }
    }

    fn label(count: &u64) -> String {
        format!("Count {count}")
    }
}

#[test]
fn the_kit_answers_as_those_of_the_other_languages() -> std::io::Result<()> {
    let story = std::fs::read_to_string("../../../examples/libraries/kits/story.txt")?;
    let (events, wanted): (Vec<_>, Vec<_>) = story.lines().partition(|line| line.starts_with("> "));
    let mut server = Server::<Member>::default();
    let answers = String::from_iter(events.iter().filter_map(|event| server.answer(&event[2..])));
    let without_reason = |line| match str::split_once(line, ' ') {
        Some((keyword @ ("panic" | "error"), _)) => keyword,
        _ => line,
    };
    assert_eq!(Vec::from_iter(answers.lines().map(without_reason)), wanted);
    Ok(())
}

#[test]
fn the_kit_plays_saved_runs_as_those_of_the_other_languages() -> std::io::Result<()> {
    let cases = std::fs::read_to_string("../../../examples/libraries/kits/saved_runs.txt")?;
    let path = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("story.lines");
    for case in cases.split("\n== ").skip(1) {
        let (wanted, lines) = case.split_once('\n').unwrap_or((case, ""));
        std::fs::write(&path, format!("\n{lines}"))?;
        match play::<Member>(&path) {
            Ok(played) => assert_eq!(format!("played {played}"), wanted, "{lines}"),
            Err(why) => assert!(why.contains(wanted), "{why}\n{case}"),
        }
    }
    Ok(())
}
