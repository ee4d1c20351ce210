// The faults that the user can inject into a run, as events of its script. The program decides
// whether the protocol's fault model allows them, and the lab shows its error if not.

const isSent = (event) => event.event === "send" || event.event === "unsent";

// Returns the kind of an event, as an exercise names it.
export const kindOf = (event) => (event.deliver ? "message" : Object.keys(event)[0]);

// Returns what an event settles, if only one event can settle that.
function target(event) {
  const { deliver, lie, timeout, choices } = event;
  const { from, to, which } = (deliver ?? lie)?.message ?? {};
  if (which) return [kindOf(event), from, to, Object.entries(which)].join();
  if (timeout) return `timeout ${timeout.process} ${timeout.number}`;
  return choices && `choices ${choices.process} ${choices.first}`;
}

// Returns a question with more events. Each replaces an event with the same target.
export function changed(question, events) {
  const targets = events.map(target).filter(Boolean);
  const kept = (question.script ?? []).filter((event) => !targets.includes(target(event)));
  return { ...question, script: [...kept, ...events] };
}

const change = (label, ...events) => ({ label, events });

// Returns the faults for one message, as { label, events }. A lie also has `truth`, the original
// message; the user chooses its replacement next.
export function messageFaults(run, at) {
  const event = run.events[at];
  const { process: from, to, round } = event;
  const isBefore = (one) => one.process === from && one.to === to && isSent(one);
  const which = run.isTimed ? { number: run.events.slice(0, at).filter(isBefore).length } : { round };
  const message = { from, to, which };
  const lie = { ...change(`p${from} lies`, { lie: { message } }), truth: event.honest ?? event.message };
  if (!run.isTimed) {
    const flip = { process: from, at: { round }, target: { message: { to, skip: 0 } }, bit: 0 };
    return [
      change(`p${from} does not send it`, { omit: { message } }),
      change(`p${to} does not receive it`, { "omit-receive": { message } }),
      change("one bit of it flips", { flip }),
      lie,
    ];
  }
  const arrival = run.events.find((one) => one.sent === event.i);
  const [took, ms] = [arrival ? arrival.at - event.at : 0, run.header.time.ticks_per_ms];
  const after = (...delays) => ({ deliver: { message, delays } });
  return [
    change("it is lost", after()),
    change("it arrives twice", after(5 * ms, 10 * ms)),
    change("it arrives 20 ms later", after(took + 20 * ms)),
    lie,
  ];
}

// Returns the faults for the process of the event at index `index`.
export function processFaults(run, index) {
  const { process, round, at: now = 0 } = run.events[index];
  const name = `p${process}`;
  const at = run.isTimed ? { time: now } : { round: Math.max(1, round) };
  const crash = (lost) => ({ crash: { process, at, lost_records: lost } });
  const always = [
    change("one bit of its state flips", { flip: { process, at, target: "state" } }),
    change(`${name} is a traitor`, { traitor: { process, strategy: "worst" } }),
  ];
  if (!run.isTimed) return [change(`${name} crashes in round ${at.round}`, crash(0)), ...always];
  const span = { from: now, until: now + 20 * run.header.time.ticks_per_ms };
  const restart = { restart: { process, at: span.until } };
  const sides = [[process], [...Array(run.header.n).keys()].filter((other) => other !== process)];
  return [
    change(`${name} crashes at ${run.time(now)}`, crash(0)),
    change(`${name} crashes, and restarts 20 ms later`, crash(0), restart),
    { ...change(`${name} crashes, loses its last two writes, and restarts`, crash(2), restart), isLossy: true },
    change(`${name} pauses for 20 ms`, { pause: { process, ...span } }),
    change(`${name} is cut off for 20 ms`, { partition: { sides, one_way: false, ...span } }),
    ...always,
    ...otherOutcomes(run, index),
  ];
}

// Returns the alternative outcomes of the step's last random choice that has at most 8 outcomes.
function otherOutcomes(run, at) {
  const { process } = run.events[at];
  const { from, to } = run.steps[run.stepOf(at) - 1];
  const isChoice = (event) => event.event === "choose" && event.process === process;
  const last = run.events.slice(from, to).findLast((event) => isChoice(event) && event.options < 9);
  if (!last) return [];
  const before = run.events.filter((event) => isChoice(event) && event.i < last.i);
  const ways = Array.from({ length: last.options }, (_, way) => way);
  return ways.filter((way) => way !== last.chosen).map((way) => ({
    label: `it draws ${way} instead of ${last.chosen}`,
    events: [{ choices: { process, first: 0, results: [...before.map((event) => event.chosen), way] } }],
  }));
}
