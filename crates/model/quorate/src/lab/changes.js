// What can be changed in the past of a run, as options of the command line. The program decides
// whether a protocol has such a fault; what it answers is shown.

const isSent = (event) => event.event === "send" || event.event === "unsent";

// The changes of one message: { label, option, value }. A lie also has the truth: what is said
// in its place is chosen next.
export function ofMessage(run, at) {
  const event = run.events[at];
  const [from, to] = [`p${event.process}`, `p${event.to}`];
  const truth = event.should ?? event.message;
  if (!run.inTime) {
    const sent = `${from}@${event.round}:${to}`;
    const missed = `${to}@${event.round}:${from}`;
    return [
      { label: `${from} does not send it`, option: "--omit", value: sent },
      { label: `${to} does not receive it`, option: "--miss", value: missed },
      { label: "one bit of it flips", option: "--flip", value: `${sent}#0` },
      { label: `${from} lies`, option: "--lie", value: `${sent}=`, truth },
    ];
  }
  const isBefore = (one) => one.process === event.process && one.to === event.to && isSent(one);
  const link = run.events.slice(0, at).filter(isBefore);
  const name = `${from}>${to}#${link.length}`;
  const arrival = run.events.find((one) => one.sent === event.i);
  const took = arrival ? (arrival.at - event.at) / run.header.time.ticks_per_ms : 0;
  const later = round(took + 20);
  return [
    { label: "it is lost", option: "--message", value: `${name}=lost` },
    { label: "it arrives twice", option: "--message", value: `${name}=twice` },
    { label: "it arrives 20 ms later", option: "--message", value: `${name}=${later}ms` },
    { label: `${from} lies`, option: "--lie", value: `${name}=`, truth },
  ];
}

// The changes of a process at an event.
export function ofProcess(run, at) {
  const event = run.events[at];
  const name = `p${event.process}`;
  if (!run.inTime) {
    const round = Math.max(1, event.round);
    return [
      { label: `${name} crashes in round ${round}`, option: "--crash", value: `${name}@${round}` },
      { label: "one bit of its state flips", option: "--flip", value: `${name}@${round}` },
      { label: `${name} is a traitor`, option: "--traitor", value: name },
    ];
  }
  const now = round((event.at ?? 0) / run.header.time.ticks_per_ms);
  const later = round(now + 20);
  const others = Array.from({ length: run.header.n }, (_, process) => `p${process}`);
  const span = `@${now}ms..${later}ms`;
  const cut = `${name}|${others.filter((other) => other !== name).join(",")}`;
  return [
    { label: `${name} crashes at ${now} ms`, option: "--crash", value: `${name}@${now}ms` },
    {
      label: `${name} crashes, and restarts 20 ms later`,
      option: "--crash",
      value: `${name}@${now}ms`,
      also: ["--restart", `${name}@${later}ms`],
    },
    { label: `${name} pauses for 20 ms`, option: "--pause", value: `${name}${span}` },
    { label: `${name} is cut off for 20 ms`, option: "--partition", value: `${cut}${span}` },
    { label: "one bit of its state flips", option: "--flip", value: `${name}@${now}ms` },
    { label: `${name} is a traitor`, option: "--traitor", value: name },
    ...lots(run, at),
  ];
}

// The other ways in which a random choice of the step can end, if there are few.
function lots(run, at) {
  const { process } = run.events[at];
  const { from, to } = run.steps[run.stepOf(at) - 1];
  const isLot = (event) => event.event === "choose" && event.process === process;
  const last = run.events.slice(from, to).findLast((event) => isLot(event) && event.options < 9);
  if (!last) return [];
  const before = run.events.filter((event) => isLot(event) && event.i < last.i);
  const ways = Array.from({ length: last.options }, (_, way) => way);
  return ways.filter((way) => way !== last.chosen).map((way) => ({
    label: `it draws ${way} in place of ${last.chosen}`,
    option: "--lots",
    value: `p${process}=${[...before.map((event) => event.chosen), way].join(",")}`,
  }));
}

const round = (ms) => Number(ms.toFixed(3));

// The words that a liar can say, as the program lists them when it is given one that is none.
export function lies(complaint) {
  const [, list] = /it can say (.*)$/s.exec(complaint) || [];
  return list ? list.trim().split("; ") : [];
}
