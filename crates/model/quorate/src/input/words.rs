//! The words of an experiment, as options and scenario files have them.

use quorate_kernel::Faults;
use serde::{Deserialize, Serialize};

use super::args::ExperimentArgs;
use quorate_cli::failure::Failure;
/// The keys of a scenario file: they have the names of the options.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Words {
    pub(crate) title: Option<String>,
    pub(crate) protocol: Option<String>,
    pub(crate) n: Option<i64>,
    pub(crate) f: Option<i64>,
    pub(crate) inputs: Option<Vec<Word>>,
    pub(crate) values: Option<Values>,
    pub(crate) crash: Vec<String>,
    pub(crate) traitor: Vec<String>,
    pub(crate) faulty: Vec<String>,
    pub(crate) lie: Vec<String>,
    pub(crate) omit: Vec<String>,
    pub(crate) miss: Vec<String>,
    pub(crate) flip: Vec<String>,
    pub(crate) flips: Option<u16>,
    pub(crate) protect: Option<String>,
    pub(crate) faults: Option<String>,
    pub(crate) timing: Option<String>,
    pub(crate) restart: Vec<String>,
    pub(crate) partition: Vec<String>,
    pub(crate) pause: Vec<String>,
    pub(crate) clock: Vec<String>,
    pub(crate) ask: Vec<String>,
    pub(crate) message: Vec<String>,
    pub(crate) lots: Vec<String>,
    pub(crate) timeout: Vec<String>,
    pub(crate) links: Option<String>,
    pub(crate) delay: Option<String>,
    pub(crate) loss: Option<String>,
    pub(crate) slow: Option<String>,
    pub(crate) repeat: Option<String>,
    pub(crate) calm: Option<String>,
    pub(crate) until: Option<String>,
    pub(crate) fifo: bool,
    pub(crate) forgetful: bool,
    pub(crate) signed: bool,
    pub(crate) seed: Option<u64>,
    pub(crate) rounds: Option<u16>,
    pub(crate) commander: Option<String>,
    pub(crate) mutant: Option<String>,
    pub(crate) set: std::collections::BTreeMap<String, Word>,
    pub(crate) require: Vec<String>,
    pub(crate) expect: Option<String>,
    pub(crate) budget: Option<String>,
}

/// A word or a number: both are read as text.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(untagged, expecting = "a word in quotes or a number is needed here")]
pub(crate) enum Word {
    Number(i64),
    Text(String),
}

impl Word {
    pub(crate) fn text(&self) -> String {
        match self {
            Self::Number(number) => number.to_string(),
            Self::Text(text) => text.clone(),
        }
    }
}

/// The number of values, or their names.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(untagged, expecting = "a number of values or a list of their names is needed here")]
pub(crate) enum Values {
    Count(i64),
    Names(Vec<String>),
}

impl Words {
    /// Adds the options of the command line. They replace single values of the file and extend its
    /// lists.
    pub(crate) fn overlay(mut self, args: &ExperimentArgs) -> Result<Self, Failure> {
        let split =
            |text: &String| text.split(',').map(|part| Word::Text(part.trim().into())).collect();
        self.n = args.n.or(self.n);
        self.f = args.f.or(self.f);
        self.inputs = args.inputs.as_ref().map(split).or(self.inputs);
        self.values = args.values.as_ref().map(|text| read_values(text)).or(self.values);
        for (mine, given) in [
            (&mut self.crash, &args.crash),
            (&mut self.traitor, &args.traitor),
            (&mut self.faulty, &args.faulty),
            (&mut self.lie, &args.lie),
            (&mut self.omit, &args.omit),
            (&mut self.miss, &args.miss),
            (&mut self.flip, &args.flip),
            (&mut self.restart, &args.network.restart),
            (&mut self.partition, &args.network.partition),
            (&mut self.pause, &args.network.pause),
            (&mut self.clock, &args.network.clock),
            (&mut self.ask, &args.network.ask),
            (&mut self.message, &args.network.message),
            (&mut self.lots, &args.network.lots),
            (&mut self.timeout, &args.network.timeout),
        ] {
            mine.extend(given.iter().cloned());
        }
        for (mine, given) in [
            (&mut self.links, &args.network.links),
            (&mut self.delay, &args.network.delay),
            (&mut self.loss, &args.network.loss),
            (&mut self.slow, &args.network.slow),
            (&mut self.repeat, &args.network.repeat),
            (&mut self.calm, &args.network.calm),
            (&mut self.until, &args.network.until),
        ] {
            *mine = given.clone().or(mine.take());
        }
        self.fifo |= args.network.fifo;
        self.forgetful |= args.network.forgetful;
        self.protect = args.protect.clone().or(self.protect);
        self.faults = args.faults.clone().or(self.faults);
        self.timing = args.timing.clone().or(self.timing);
        self.signed |= args.signed;
        self.seed = args.seed.or(self.seed);
        self.rounds = args.rounds.or(self.rounds);
        self.commander = args.commander.clone().or(self.commander);
        self.mutant = args.mutant.clone().or(self.mutant);
        for setting in &args.set {
            let (key, value) = setting.split_once('=').ok_or_else(|| {
                Failure::usage(format!("{setting:?} sets nothing: write it as --set KEY=VALUE"))
            })?;
            self.set.insert(key.trim().into(), Word::Text(value.trim().into()));
        }
        if let Some(names) = &args.require {
            self.require = names.split(',').map(|name| name.trim().to_string()).collect();
        }
        self.budget = args.budget.clone().or(self.budget);
        Ok(self)
    }
}

impl Words {
    /// The kinds of failure that are said to happen.
    pub(crate) fn kinds(&self) -> Vec<Faults> {
        let all = [
            (&self.crash, Faults::Crash),
            (&self.omit, Faults::Omission),
            (&self.miss, Faults::GeneralOmission),
            (&self.lie, Faults::Byzantine),
        ];
        all.into_iter().filter(|(said, _)| !said.is_empty()).map(|(_, kind)| kind).collect()
    }

    /// The options that make a command of an experiment in time.
    pub(crate) fn of_time(&self) -> Vec<(&'static str, String)> {
        let mut said = Vec::new();
        for (option, texts) in [
            ("crash", &self.crash),
            ("restart", &self.restart),
            ("partition", &self.partition),
            ("pause", &self.pause),
            ("clock", &self.clock),
            ("flip", &self.flip),
            ("traitor", &self.traitor),
            ("faulty", &self.faulty),
            ("lie", &self.lie),
            ("omit", &self.omit),
            ("miss", &self.miss),
            ("ask", &self.ask),
            ("message", &self.message),
            ("lots", &self.lots),
            ("timeout", &self.timeout),
        ] {
            said.extend(texts.iter().map(|text| (option, text.clone())));
        }
        for (option, text) in [
            ("protect", &self.protect),
            ("timing", &self.timing),
            ("links", &self.links),
            ("delay", &self.delay),
            ("loss", &self.loss),
            ("slow", &self.slow),
            ("repeat", &self.repeat),
            ("calm", &self.calm),
            ("until", &self.until),
        ] {
            said.extend(text.iter().map(|text| (option, text.clone())));
        }
        let flips = self.flips.map(|count| ("flips", count.to_string()));
        said.extend(flips);
        let flags = [("fifo", self.fifo), ("forgetful", self.forgetful)];
        said.extend(flags.iter().filter(|(_, on)| *on).map(|(flag, _)| (*flag, String::new())));
        said
    }
}

fn read_values(text: &str) -> Values {
    match text.trim().parse() {
        Ok(count) => Values::Count(count),
        Err(_) => Values::Names(text.split(',').map(|name| name.trim().to_string()).collect()),
    }
}
