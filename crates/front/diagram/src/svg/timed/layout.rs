//! Lays out the diagram of a timed run: lanes from top to bottom, time from left to right.
//!
//! The time scale stretches to fit the labels: where two labels of one lane would overlap, the
//! later instant moves to the right.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::EventKind;

use super::super::DiagramSizeLimits;
use super::super::lanes::ProcessLanes;
use super::super::shapes::{label_class, lines, short_label};
use super::partitions::{PartitionInterval, partitions};
use super::time_scale::TimeScale;
use crate::atomic_steps::{AtomicStep, phase_changes, steps};
use crate::bars::{Bar, BarKind};
use crate::describe;
use crate::svg_writer::{Rect, width};
use crate::text_fit::{self, longest};
use crate::time_format::TimeFormat;
use crate::trace_index::{DeliveryOutcome, Multicast, TraceIndex};

/// The preferred maximum width of the diagram, in pixels.
const TARGET_WIDTH: i32 = 3200;
/// The scales to try in order, as (pixels per delay bound, maximum diagram width). Short runs get
/// the larger scales.
const DELAY_SCALES: [(i32, i32); 6] = [
    (330, 1300),
    (240, 1400),
    (170, TARGET_WIDTH),
    (120, TARGET_WIDTH),
    (85, TARGET_WIDTH),
    (60, TARGET_WIDTH),
];
/// The maximum number of characters shown of a violated assumption.
const ASSUMPTION_LABEL_MAX: usize = 44;
/// The maximum number of lines of a label into which several multicasts of one step are merged.
const LINES_MAX: usize = 2;
/// The factor by which a timed diagram may mark more rounds than a synchronous one can show.
const ROUND_LIMIT_FACTOR: usize = 5;
const HEADING_CHAR_WIDTH: i32 = 11;
/// How many pixels a label may be shifted to the right before its instant must move instead.
const LABEL_SHIFT_MAX: i32 = 26;

/// In a run with clocks, a lane has the labels above its lifeline. Below it are a *track* for the
/// bars of each attribute, and then the *stamps*: the true time and the clock of each step.
const LABELS_HEIGHT: i32 = 50;
pub(super) const BARS_TOP: i32 = 10;
pub(super) const TRACK_HEIGHT: i32 = 17;
const STAMP_HEIGHT: i32 = 28;
/// The least distance between two times of a run with clocks, in which one tick may matter.
const CLOCKS_GAP_MIN: i32 = 28;
/// The room to the right of the last step of a run with clocks, for the bars that have not ended.
const CLOCKS_TAIL: i32 = 120;

/// A text label attached to a step on a lifeline.
#[derive(Clone, Debug)]
pub(super) struct StepLabel {
    pub(super) class: &'static str,
    pub(super) lines: Vec<String>,
    pub(super) area: Rect,
    /// The trace positions of the events that the label represents. The first is the primary one.
    pub(super) events: Vec<usize>,
    place: LabelSide,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum LabelSide {
    Above,
    Below,
    On,
}

/// A step with its x coordinate, messages and labels.
#[derive(Clone, Debug)]
pub(super) struct PlacedStep<'a> {
    pub(super) step: AtomicStep<'a>,
    pub(super) x: i32,
    pub(super) sends: Vec<Multicast<'a>>,
    pub(super) labels: Vec<StepLabel>,
    /// The true time and the clock, unless the run has no clocks or the lane has them already.
    pub(super) stamp: Option<[String; 2]>,
}

/// The geometry of the diagram of a timed run.
pub(in super::super) struct TimedLayout<'a> {
    limits: DiagramSizeLimits,
    pub(super) lanes: ProcessLanes,
    pub(super) steps: Vec<PlacedStep<'a>>,
    pub(super) scale: TimeScale,
    pub(super) cuts: Vec<PartitionInterval>,
    /// The number of caption rows above the lanes.
    pub(super) rows: i32,
    /// The time that takes `delay_px` pixels. It is the delay bound, unless the run has clocks.
    pub(super) unit_ticks: u64,
    pub(super) delay_px: i32,
    /// For each process, the attributes that have a track in its lane, from the top.
    tracks: BTreeMap<u16, Vec<(BarKind, &'a str)>>,
    /// The right end of the lifelines.
    pub(super) end: i32,
    pub(in super::super) width: i32,
    /// The first (`since`) and the last (`until`) time of the run that the diagram shows, in ticks.
    pub(super) since: u64,
    pub(super) until: u64,
    /// The numbers of steps and of messages omitted because of the size limits. If some event shows
    /// a violation, the beginning of the run is omitted, and otherwise its end.
    pub(super) omitted: (usize, usize),
}

/// The rightmost x coordinate occupied by labels above, below and on a lifeline.
#[derive(Clone, Copy, Default)]
struct LaneOccupancy {
    above: i32,
    below: i32,
    on: i32,
    stamp: i32,
}

impl<'a> TimedLayout<'a> {
    pub(in super::super) fn new(scene: &TraceIndex<'a>, limits: DiagramSizeLimits) -> Self {
        let all = steps(scene);
        let cuts = partitions(scene, &all);
        let rows = 1 + i32::try_from(cuts.len().min(2)).unwrap_or(0);
        let mut lanes = ProcessLanes::new(scene, 92 + 18 * rows, [92, 68]);
        let mut unit_ticks = scene.time.map_or(1, |time| time.delay_ticks);
        let tracks = tracks(scene);
        if scene.clocks().is_some() {
            let most = tracks.values().map(Vec::len).max().unwrap_or(0) as i32;
            lanes = lanes.with_room(LABELS_HEIGHT, BARS_TOP + most * TRACK_HEIGHT + STAMP_HEIGHT);
            // A lease is much longer than a delay, and its bar should not be cut by a break.
            unit_ticks = scene.end_time().div_ceil(6).saturating_mul(5);
        }

        let mut plan = Self {
            limits,
            lanes,
            unit_ticks,
            tracks,
            steps: Vec::new(),
            scale: TimeScale::default(),
            cuts,
            rows,
            delay_px: DELAY_SCALES[0].0,
            end: 0,
            width: 0,
            since: 0,
            until: scene.end_time(),
            omitted: (0, 0),
        };
        let start = plan.lanes.start + 16;
        for (delay_px, width_max) in DELAY_SCALES {
            plan.delay_px = delay_px;
            plan.place_steps(scene, &all, start);
            if plan.omitted.0 == 0 && plan.end <= width_max {
                break;
            }
        }
        if !scene.witnesses.is_empty() {
            plan.keep_end(scene, &all, start);
        }
        let heading = describe::heading(&scene.trace.header).chars().count().min(120);
        plan.width = (plan.end + 24).max(760).max(48 + HEADING_CHAR_WIDTH * heading as i32);
        plan.end = plan.width - 24;
        plan
    }

    /// If not all steps fit, omits the earliest ones instead of the latest.
    fn keep_end(&mut self, scene: &TraceIndex<'a>, all: &[AtomicStep<'a>], start: i32) {
        let mut skipped = 0;
        while self.omitted.0 > 0 && skipped + self.omitted.0 < all.len() {
            self.since = all[skipped + self.omitted.0].time.max(self.since + 1);
            skipped = all.partition_point(|step| step.time < self.since);
            self.place_steps(scene, &all[skipped..], start);
        }
        let messages = all[..skipped].iter().flat_map(|step| step.sends(scene));
        self.omitted = (skipped, messages.map(|group| group.len()).sum());
    }

    /// Places steps from left to right until a size limit is reached.
    fn place_steps(&mut self, scene: &TraceIndex<'a>, all: &[AtomicStep<'a>], start: i32) {
        let (gap_min, tail) =
            if scene.clocks().is_some() { (CLOCKS_GAP_MIN, CLOCKS_TAIL) } else { (5, 40) };
        (self.scale, self.omitted, self.until) = (TimeScale::default(), (0, 0), scene.end_time());
        self.steps.clear();
        let mut occupied: BTreeMap<u16, LaneOccupancy> = BTreeMap::new();
        let (mut x, mut last, mut arrows) = (start, self.since, 0);
        let mut instants = self.instants(scene, all).into_iter();
        for (moment, here) in instants.by_ref() {
            let (wide, is_axis_break) =
                TimeScale::step(moment - last, self.unit_ticks, self.delay_px);
            let mut placed: Vec<PlacedStep<'a>> =
                here.iter().map(|&at| self.label_step(scene, &all[at])).collect();
            let mut stamped = BTreeSet::new();
            for one in &mut placed {
                one.stamp.take_if(|_| !stamped.insert(one.step.process));
            }
            arrows += placed.iter().flat_map(|one| &one.sends).map(Vec::len).sum::<usize>();
            let before = x;
            x += if moment == last { 0 } else { wide };
            let from = before + if moment == last { 0 } else { gap_min };
            x = placed.iter().map(|one| self.min_x(one, &occupied)).fold(x.max(from), i32::max);
            if x > self.limits.width || arrows > self.limits.messages && !self.steps.is_empty() {
                let rest = here.into_iter().chain(instants.flat_map(|(_, here)| here));
                let rest: Vec<&AtomicStep<'a>> = rest.map(|at| &all[at]).collect();
                let messages =
                    rest.iter().flat_map(|step| step.sends(scene)).map(|sent| sent.len());
                self.omitted = (rest.len(), messages.sum());
                self.until = last;
                break;
            }
            if is_axis_break {
                self.scale.breaks.push((last, moment));
            }
            self.scale.put(moment, x);
            for one in &mut placed {
                one.x = x;
                self.place_labels(one, occupied.entry(one.step.process).or_default());
            }
            self.steps.append(&mut placed);
            last = moment;
        }
        let free = occupied.values().map(|one| one.above.max(one.below).max(one.on).max(one.stamp));
        self.end = free.fold(x + tail, i32::max);
    }

    /// Returns the times that get their own x coordinate, each with the indices of its steps.
    fn instants(
        &self,
        scene: &TraceIndex<'a>,
        all: &[AtomicStep<'a>],
    ) -> BTreeMap<u64, Vec<usize>> {
        let mut instants: BTreeMap<u64, Vec<usize>> = BTreeMap::new();
        instants.entry(self.since).or_default();
        for (at, step) in all.iter().enumerate() {
            let drawn = step.process < self.lanes.shown;
            instants.entry(step.time).or_default().extend(drawn.then_some(at));
            if let Some(EventKind::Pause { ticks }) = step.trigger().map(|(_, event)| &event.kind) {
                let end = step.time.saturating_add(*ticks).min(scene.end_time());
                instants.entry(end).or_default();
            }
        }
        instants.entry(scene.end_time()).or_default();
        for (_, at) in self.rounds(scene) {
            instants.entry(at).or_default();
        }
        for (at, _) in phase_changes(scene) {
            instants.entry(at).or_default();
        }
        instants.retain(|at, _| *at >= self.since);
        instants
    }

    /// Builds the labels of a step, without positioning them.
    fn label_step(&self, scene: &TraceIndex<'a>, step: &AtomicStep<'a>) -> PlacedStep<'a> {
        let mut sends = step.sends(scene);
        for group in &mut sends {
            group.retain(|one| one.to < self.lanes.shown);
        }
        sends.retain(|group| !group.is_empty());
        let up = |group: &Multicast<'a>| group.iter().all(|one| one.to < one.from);
        let send_side =
            if sends.iter().any(|group| !up(group)) { LabelSide::Above } else { LabelSide::Below };
        let other = if send_side == LabelSide::Above { LabelSide::Below } else { LabelSide::Above };
        let format = TimeFormat::from_header(&scene.trace.header);
        let mut labels = Vec::new();
        labels.extend(sender_labels(scene, &sends, send_side));
        let side = if labels.is_empty() { LabelSide::Above } else { other };
        for &(at, event) in &step.events {
            let (class, text, place) = match &event.kind {
                EventKind::Decide { value } => {
                    ("decision", format!("decides {}", short_label(value)), LabelSide::On)
                }
                EventKind::Output { value } => ("output", short_label(value), LabelSide::On),
                EventKind::Input { value } => ("given", short_label(value), side),
                EventKind::Request { request, .. } => ("given", short_label(request), side),
                EventKind::Timer { timer, .. } => {
                    ("note", short_label(timer.trim_start_matches("timer ")), side)
                }
                EventKind::Boot => ("up", String::from("boots"), side),
                EventKind::Restart { records } => {
                    ("up", format!("restarts: {records} stored"), side)
                }
                EventKind::Crash { .. } => ("end", String::from("crashes"), LabelSide::On),
                EventKind::Step { .. } | EventKind::Drift { .. } => {
                    ("note", String::from("clock"), side)
                }
                EventKind::Flip { before, after, .. }
                | EventKind::FlipRecord { before, after, .. } => {
                    ("odd", format!("{} → {}", short_label(before), short_label(after)), side)
                }
                EventKind::Expose { liar, .. } => {
                    ("odd", format!("! {} lied", scene.name(*liar)), side)
                }
                EventKind::Broken { assumption } => {
                    ("broken", text_fit::truncate(assumption, ASSUMPTION_LABEL_MAX), side)
                }
                EventKind::Pause { ticks } if scene.clocks().is_some() => {
                    ("note", format!("pauses {}", format.duration(*ticks)), side)
                }
                _ => continue,
            };
            let class = if scene.witnesses.contains(&at) { "guilty" } else { class };
            labels.push(StepLabel::new(class, alloc::vec![text], place, alloc::vec![at]));
        }

        let stamp = step.reading(scene).map(|reading| {
            [format.duration(step.time), format!("clock {}", format.reading(reading))]
        });
        if scene.clocks().is_some() {
            // The room below the lifeline is taken, so the labels stand in the order of their
            // events.
            labels.sort_by_key(|label| label.events[0]);
            for label in labels.iter_mut().filter(|label| label.place == LabelSide::Below) {
                label.place = LabelSide::Above;
            }
        }
        PlacedStep { step: step.clone(), x: 0, sends, labels, stamp }
    }

    /// Returns the smallest x coordinate at which the labels of a step fit.
    fn min_x(&self, placed: &PlacedStep<'_>, occupied: &BTreeMap<u16, LaneOccupancy>) -> i32 {
        let Some(occupied) = occupied.get(&placed.step.process) else { return 0 };
        let sides: BTreeSet<i32> = placed
            .labels
            .iter()
            .map(|label| match label.place {
                LabelSide::Above => occupied.above - 2 - LABEL_SHIFT_MAX,
                LabelSide::Below => occupied.below - 2 - LABEL_SHIFT_MAX,
                LabelSide::On => occupied.on,
            })
            .collect();
        let stamp = if placed.stamp.is_some() { occupied.stamp } else { 0 };
        sides.last().copied().unwrap_or(0).max(occupied.on).max(stamp)
    }

    /// Positions the labels of a step and records the space that they occupy.
    fn place_labels(&self, placed: &mut PlacedStep<'_>, occupied: &mut LaneOccupancy) {
        let y = self.lanes.y(placed.step.process);
        if let Some(lines) = &placed.stamp {
            occupied.stamp = placed.x + width(longest(lines)) + 6;
        }
        for label in &mut placed.labels {
            let size = Rect::around(0, 0, &label.lines);
            let (edge, start, y) = match label.place {
                LabelSide::Above => (&mut occupied.above, placed.x + 6, y - 11 - size.height),
                LabelSide::Below => (&mut occupied.below, placed.x + 6, y + 11),
                LabelSide::On => (&mut occupied.on, placed.x + 9, y - size.height / 2),
            };
            let x = start.max(*edge + 4);
            *edge = x + size.width;
            label.area = Rect { x, y, ..size };
            if label.place == LabelSide::On {
                *edge += 6;
            }
        }
    }

    /// Returns the number of the track of a bar in its lane, or `None` for a pause.
    pub(super) fn track(&self, bar: &Bar<'_>) -> Option<i32> {
        let mut tracks = (0..).zip(self.tracks.get(&bar.process)?);
        tracks.find(|(_, key)| **key == (bar.kind, bar.attribute)).map(|(track, _)| track)
    }

    /// Returns the distance from the lifeline of a process to the lower edge of its tracks.
    pub(super) fn bars_height(&self, process: u16) -> i32 {
        BARS_TOP + TRACK_HEIGHT * self.tracks.get(&process).map_or(0, Vec::len) as i32
    }

    pub(super) fn is_drawn(&self, time: u64) -> bool {
        (self.since..=self.until).contains(&time)
    }

    pub(super) fn x(&self, time: u64) -> i32 {
        self.scale.x(time)
    }

    /// Returns the number and start time of each marked round, for a protocol with timed rounds.
    pub(super) fn rounds(&self, scene: &TraceIndex<'_>) -> Vec<(u64, u64)> {
        let length = scene.time.and_then(|time| time.round_ticks).filter(|&length| length > 0);
        let Some(length) = length else { return Vec::new() };
        let most = (ROUND_LIMIT_FACTOR * self.limits.rounds) as u64;
        let starts = (0..most).map(|round| (round + 1, round.saturating_mul(length)));
        starts.take_while(|&(_, at)| at == 0 || at < scene.last_event_time()).collect()
    }
}

/// Returns for each process the attributes that have a bar there.
fn tracks<'a>(scene: &TraceIndex<'a>) -> BTreeMap<u16, Vec<(BarKind, &'a str)>> {
    let mut tracks: BTreeMap<u16, Vec<_>> = BTreeMap::new();
    for &key in &scene.bars.attributes {
        let bars = scene.bars.all.iter().filter(|bar| (bar.kind, bar.attribute) == key);
        for process in BTreeSet::from_iter(bars.map(|bar| bar.process)) {
            tracks.entry(process).or_default().push(key);
        }
    }
    tracks
}

/// Builds the labels at the sender: its honest and withheld messages, or its only multicast. Other
/// lies are labelled along their arrows.
fn sender_labels(
    scene: &TraceIndex<'_>,
    sends: &[Multicast<'_>],
    place: LabelSide,
) -> Vec<StepLabel> {
    let at_sender: Vec<&Multicast<'_>> =
        sends.iter().filter(|group| !is_labelled_on_arrow(sends, group)).collect();
    let receivers = |group: &Multicast<'_>| group.iter().map(|one| one.to).collect::<Vec<u16>>();
    let alike = at_sender.windows(2).all(|pair| receivers(pair[0]) == receivers(pair[1]));
    let label_lines = |group: &&Multicast<'_>| {
        let mut label_lines = lines(&group[0]);
        if let (false, Some(last)) = (alike, label_lines.last_mut()) {
            last.push_str(" to ");
            last.push_str(&short_label(&describe::names(scene, receivers(group))));
        }
        label_lines
    };
    let mut labels: Vec<StepLabel> = Vec::new();
    for group in at_sender {
        let (class, mut lines) = (label_class(&group[0]), label_lines(&group));
        let mut events: Vec<usize> = group.iter().map(|one| one.at).collect();
        match labels.last_mut().filter(|last| last.class == class) {
            Some(last) if last.lines.len() + lines.len() <= LINES_MAX => {
                last.lines.append(&mut lines);
                last.events.append(&mut events);
            }
            _ => labels.push(StepLabel::new(class, lines, place, events)),
        }
    }
    labels
}

/// Returns whether a multicast is labelled along its arrows: it is a lie that was sent, and not the
/// step's only multicast.
pub(super) fn is_labelled_on_arrow(sends: &[Multicast<'_>], group: &Multicast<'_>) -> bool {
    sends.len() > 1 && group[0].is_lie() && group[0].delivery != DeliveryOutcome::Unsent
}

impl StepLabel {
    fn new(class: &'static str, lines: Vec<String>, place: LabelSide, events: Vec<usize>) -> Self {
        let area = Rect { x: 0, y: 0, width: 0, height: 0 };
        Self { class, lines, area, events, place }
    }
}
