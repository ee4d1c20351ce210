//! Builds traces by hand, with events in the order in which an engine records them.

use quorate_trace::{
    DistinguishedProcess, Event, EventKind, FaultyProcess, Footer, Header, MessageFlip,
    RequirementVerdict, RuleText, RunPlanRecord, SCHEMA, TimingAssumptions, Trace, TraceModel,
    VERSION,
};

pub(crate) struct TraceBuilder {
    trace: Trace,
    round: u16,
    now: Option<u64>,
    rules: Vec<String>,
}

impl TraceBuilder {
    pub(crate) fn new(protocol: &str, problem: &str, n: u16, f: u16, faults: &str) -> Self {
        let header = Header {
            schema: SCHEMA.into(),
            version: VERSION,
            protocol: protocol.into(),
            problem: problem.into(),
            n,
            f,
            model: TraceModel {
                timing: "synchronous".into(),
                faults: faults.into(),
                signed: false,
                protection: String::new(),
            },
            seed: 1,
            build: "0.1.0".into(),
            rounds: 0,
            values: Vec::new(),
            settings: std::collections::BTreeMap::new(),
            mutant: None,
            special: None,
            rules: Vec::new(),
            faulty: Vec::new(),
            reproduce: format!("quorate run {protocol} -n {n} -f {f}"),
            time: None,
        };
        let closing = Footer {
            verdict: "holds".into(),
            requirements: Vec::new(),
            rounds: 0,
            messages: 0,
            bits: 0,
            done_at: None,
        };
        let trace = Trace { header, events: Vec::new(), footer: closing };
        Self { trace, round: 0, now: None, rules: Vec::new() }
    }

    /// Makes the run a timed one, with a message delay bound of 10 ms.
    pub(crate) fn timed(mut self, timing: &str, links: &str) -> Self {
        self.trace.header.model.timing = timing.into();
        self.trace.header.time = Some(TimingAssumptions {
            ticks_per_ms: 1000,
            delay_ticks: 10_000,
            gst: 0,
            end_time: 0,
            round_ticks: None,
            links: links.into(),
            fifo: false,
            no_duplicates: false,
            restarts: false,
            lossy_disks: false,
            complete: true,
            plan: RunPlanRecord::default(),
        });
        self.now = Some(0);
        self
    }

    pub(crate) fn with_gst(mut self, ticks: u64) -> Self {
        self.trace.header.time.as_mut().expect("a run in time").gst = ticks;
        self
    }

    pub(crate) fn round_ticks(mut self, ticks: u64) -> Self {
        self.trace.header.time.as_mut().expect("a run in time").round_ticks = Some(ticks);
        self
    }

    /// Sets the time and the protocol rules of the events added next.
    pub(crate) fn at(&mut self, ticks: u64, rules: &[&str]) {
        self.now = Some(ticks);
        self.rules = rules.iter().map(|rule| (*rule).into()).collect();
    }

    /// Sends a message to each of `to` and returns the indices of the send events.
    pub(crate) fn send_timed(&mut self, from: u16, to: &[u16], message: &str) -> Vec<u32> {
        let first = self.trace.events.len() as u32;
        self.send(from, to, message);
        (first..self.trace.events.len() as u32).collect()
    }

    /// Delivers the message sent by event `sent`.
    pub(crate) fn receive(&mut self, sent: u32) {
        let (from, to) = self.ends(sent);
        self.event(to, EventKind::Receive { from, sent });
    }

    pub(crate) fn receive_duplicate(&mut self, sent: u32) {
        let (from, to) = self.ends(sent);
        self.event(to, EventKind::Duplicate { from, sent });
    }

    pub(crate) fn lose(&mut self, sent: u32, cause: &str) {
        let (from, to) = self.ends(sent);
        self.event(to, EventKind::Lost { from, sent, cause: cause.into() });
    }

    fn ends(&self, sent: u32) -> (u16, u16) {
        let event = &self.trace.events[sent as usize];
        match event.kind {
            EventKind::Send { to, .. } => (event.process, to),
            _ => panic!("event {sent} sends nothing"),
        }
    }

    /// Returns the receiver and the label of the message sent by event `sent`.
    pub(crate) fn sent(&self, sent: u32) -> (u16, String) {
        match &self.trace.events[sent as usize].kind {
            EventKind::Send { to, message, .. } => (*to, message.clone()),
            _ => panic!("event {sent} sends nothing"),
        }
    }

    pub(crate) fn store(&mut self, process: u16, record: &str) {
        self.event(process, EventKind::Store { records: vec![record.into()] });
    }

    /// Cuts or heals the links between two sides, in both directions.
    pub(crate) fn partition(&mut self, one: &[u16], other: &[u16], cut: bool) {
        for (from, to) in [(one, other), (other, one)] {
            let (from, to) = (from.to_vec(), to.to_vec());
            self.event(
                0,
                if cut { EventKind::Cut { from, to } } else { EventKind::Heal { from, to } },
            );
        }
    }

    pub(crate) fn special(mut self, process: u16, part: &str) -> Self {
        self.trace.header.special = Some(DistinguishedProcess { process, part: part.into() });
        self
    }

    pub(crate) fn faulty(mut self, process: u16, kind: &str) -> Self {
        self.trace.header.faulty.push(FaultyProcess { process, kind: kind.into() });
        self
    }

    pub(crate) fn setting(mut self, key: &str, value: &str) -> Self {
        self.trace.header.settings.insert(key.into(), value.into());
        self
    }

    pub(crate) fn rule(mut self, id: &str, text: &str) -> Self {
        self.trace.header.rules.push(RuleText { id: id.into(), text: text.into() });
        self
    }

    pub(crate) fn event(&mut self, process: u16, what: EventKind) -> u32 {
        let i = self.trace.events.len() as u32;
        let rules = self.rules.clone();
        self.trace.events.push(Event {
            i,
            round: self.round,
            at: self.now,
            process,
            copy: 0,
            kind: what,
            rules,
        });
        i
    }

    pub(crate) fn input(&mut self, process: u16, value: &str) -> u32 {
        self.event(process, EventKind::Input { value: value.into() })
    }

    pub(crate) fn round(&mut self, rules: &[&str]) {
        self.round += 1;
        self.rules = rules.iter().map(|rule| (*rule).into()).collect();
    }

    pub(crate) fn send(&mut self, from: u16, to: &[u16], message: &str) {
        for &to in to {
            self.push_send(from, to, message, None, None);
        }
    }

    pub(crate) fn lie(&mut self, from: u16, to: u16, message: &str, should: &str) {
        self.push_send(from, to, message, Some(should), None);
    }

    pub(crate) fn flipped(&mut self, from: u16, to: u16, message: &str, before: &str) {
        let flipped = MessageFlip { bit: 0, also: Vec::new(), before: before.into() };
        self.push_send(from, to, message, None, Some(flipped));
    }

    fn push_send(
        &mut self,
        from: u16,
        to: u16,
        label: &str,
        lie: Option<&str>,
        flip: Option<MessageFlip>,
    ) {
        let (message, should) = (label.into(), lie.map(Into::into));
        self.trace.footer.messages += 1;
        self.trace.footer.bits += 1;
        self.event(
            from,
            EventKind::Send {
                to,
                message,
                honest: should,
                lie_index: None,
                flipped: flip,
                count: 1,
                spontaneous: false,
            },
        );
    }

    pub(crate) fn unsent(&mut self, from: u16, to: &[u16], message: &str, cause: &str) {
        for &to in to {
            let (message, cause) = (message.into(), cause.into());
            self.event(from, EventKind::Unsent { to, message, cause });
        }
    }

    pub(crate) fn crash(&mut self, process: u16, reached: &[u16]) {
        self.event(
            process,
            EventKind::Crash { reached: reached.into(), within: None, forgotten: 0 },
        );
    }

    /// Delivers all messages of this round, except to crashed processes and on the `missed` links.
    pub(crate) fn deliver(&mut self, missed: &[(u16, u16)]) {
        let crashed: Vec<u16> = self
            .trace
            .events
            .iter()
            .filter(|event| matches!(event.kind, EventKind::Crash { .. }))
            .map(|event| event.process)
            .collect();
        let mut sent: Vec<(u16, u16, u32)> = self
            .trace
            .events
            .iter()
            .filter(|event| event.round == self.round)
            .filter_map(|event| match event.kind {
                EventKind::Send { to, .. } => Some((to, event.process, event.i)),
                _ => None,
            })
            .collect();
        sent.sort();
        for (to, from, sent) in sent {
            if missed.contains(&(from, to)) {
                self.event(to, EventKind::Missed { from, sent });
            } else if !crashed.contains(&to) {
                self.event(to, EventKind::Receive { from, sent });
            }
        }
    }

    pub(crate) fn decide(&mut self, process: u16, value: &str) -> u32 {
        self.event(process, EventKind::Decide { value: value.into() })
    }

    pub(crate) fn state(&mut self, process: u16, fields: &[(&str, &str)]) {
        let fields = fields.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
        self.event(process, EventKind::State { fields, computed: Vec::new() });
    }

    pub(crate) fn holds(&mut self, name: &str, text: &str) {
        self.push_verdict(name, text, "holds", &[], "", &[]);
    }

    pub(crate) fn violated(&mut self, name: &str, text: &str, who: &[u16], why: &str, at: &[u32]) {
        self.trace.footer.verdict = "violated".into();
        self.push_verdict(name, text, "violated", who, why, at);
    }

    fn push_verdict(
        &mut self,
        name: &str,
        text: &str,
        value: &str,
        who: &[u16],
        why: &str,
        at: &[u32],
    ) {
        self.trace.footer.requirements.push(RequirementVerdict {
            name: name.into(),
            text: text.into(),
            verdict: value.into(),
            witnesses: who.into(),
            because: why.into(),
            events: at.into(),
        });
    }

    pub(crate) fn finish(mut self) -> Trace {
        if let Some(time) = &mut self.trace.header.time {
            time.end_time = self.now.unwrap_or(0);
        }
        self.trace.header.rounds = self.round;
        self.trace.footer.rounds = self.round;
        self.trace
    }
}
