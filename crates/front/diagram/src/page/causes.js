"use strict";
// Computes the causal past (Lamport's happened-before) of some events of a run. Takes the events
// and the indices of the goals, and returns a set of indices. Shared by the page of a run and the
// lab.

function causes(events, goals, isTimed) {
  const position = new Map();
  events.forEach((event, at) => { if (!position.has(event.i)) position.set(event.i, at); });
  const known = { events, position, goals: new Set(goals) };
  return isTimed ? keyCauses(known, causalPast(known, [])) : causalPast(known, ["unsent"]);
}

// Returns the causal past of the goals: earlier events of the same process, and the sends of
// messages that it received. In rounds it includes withheld messages, whose absence is observed at
// the end of the round.
function causalPast(known, withholding) {
  const { events, position, goals } = known;
  const cone = new Set();
  const reach = new Map();
  const pending = [...goals];
  const history = new Map();
  const withheld = new Map();
  const put = (map, key, value) => (map.has(key) ? map.get(key).push(value) : map.set(key, [value]));
  events.forEach((event, at) => {
    if (!["lost", "cut", "heal"].includes(event.event)) put(history, event.process, at);
    if (withholding.includes(event.event)) put(withheld, event.to, at);
  });
  const speaks = (event) => ["send", "unsent", "crash", "flip", "input"].includes(event.event);
  while (pending.length > 0) {
    const at = pending.pop();
    const event = events[at];
    const from = reach.has(event.process) ? reach.get(event.process) : -1;
    if (at <= from) continue;
    reach.set(event.process, at);
    for (const before of history.get(event.process) || []) {
      if (before <= from) continue;
      if (before > at) break;
      cone.add(before);
      const sent = events[before].sent;
      if (sent !== undefined && position.has(sent)) pending.push(position.get(sent));
    }
    for (const before of withheld.get(event.process) || []) {
      if (before < at && !cone.has(before) && (events[before].round < event.round || !speaks(event))) {
        pending.push(before);
      }
    }
  }
  return withholding.length > 0 ? dropUnobserved(known, cone, reach) : cone;
}

// In rounds, keeps a message only if its arrival, or its absence, is in the causal past.
function dropUnobserved({ events, position }, cone, reach) {
  const came = new Set();
  for (const at of cone) if (events[at].sent !== undefined) came.add(position.get(events[at].sent));
  const counts = (at) => {
    const event = events[at];
    if (event.event === "send") return came.has(at);
    return event.event !== "unsent" || (reach.has(event.to) && reach.get(event.to) > at);
  };
  return new Set([...cone].filter(counts));
}

// Events that continue a step. Any other event starts a new step.
const STEP_EFFECTS = new Set([
  "send", "unsent", "store", "choose", "toss", "output", "decide", "expose", "state", "broken",
]);

// Reduces the causal past of a timed run to the steps that write to stable storage, crashes,
// restarts and the goals, each with the message that triggered it. If nothing is stored, all steps
// are kept. State lost in a crash still counts, because it led to what was stored and sent.
function keyCauses({ events, position, goals }, cone) {
  const begun = new Map();
  const steps = events.map((event, at) => {
    if (!STEP_EFFECTS.has(event.event) || !begun.has(event.process)) begun.set(event.process, at);
    return begun.get(event.process);
  });
  const lasts = (at) => goals.has(at) || ["store", "crash", "restart"].includes(events[at].event);
  const stored = [...cone].some((at) => events[at].event === "store");
  const heavy = new Set([...cone].filter((at) => !stored || lasts(at)).map((at) => steps[at]));
  const kept = [...cone].filter((at) => heavy.has(steps[at]));
  const came = kept.map((at) => position.get(events[at].sent)).filter((at) => at !== undefined);
  const shown = kept.filter((at) => !["send", "choose", "state"].includes(events[at].event));
  return new Set([...shown, ...came]);
}
