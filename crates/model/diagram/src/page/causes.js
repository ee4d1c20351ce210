"use strict";
// What led to some events of a run: a list of events and positions in it go in, a set of positions
// comes out. The page of a run and the lab both have these functions.

function causes(events, goals, inTime) {
  const position = new Map();
  events.forEach((event, at) => { if (!position.has(event.i)) position.set(event.i, at); });
  const known = { events, position, goals: new Set(goals) };
  return inTime ? weighty(known, past(known, [])) : past(known, ["unsent"]);
}

// Each event's own process's past, and what was sent to it. In rounds also what was withheld: that
// nothing came is known at the end of the round.
function past(known, withholding) {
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
  return withholding.length > 0 ? heard(known, cone, reach) : cone;
}

// In rounds a message counts only where its arrival, or its absence, is part of the past.
function heard({ events, position }, cone, reach) {
  const came = new Set();
  for (const at of cone) if (events[at].sent !== undefined) came.add(position.get(events[at].sent));
  const counts = (at) => {
    const event = events[at];
    if (event.event === "send") return came.has(at);
    return event.event !== "unsent" || (reach.has(event.to) && reach.get(event.to) > at);
  };
  return new Set([...cone].filter(counts));
}

// What a process does in a step; anything else begins one.
const DOINGS = new Set([
  "send", "unsent", "store", "choose", "toss", "output", "decide", "expose", "state", "broken",
]);

// In time: the steps that stored something, crashes, and the goals themselves, each with the message
// that came. Where nothing is stored, everything counts. What a crash took with it is no longer
// known, yet it led to what was stored and sent.
function weighty({ events, position, goals }, cone) {
  const begun = new Map();
  const steps = events.map((event, at) => {
    if (!DOINGS.has(event.event) || !begun.has(event.process)) begun.set(event.process, at);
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
