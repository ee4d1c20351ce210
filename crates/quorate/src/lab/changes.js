// The faults that the user can inject into a run, as command-line options. The program decides
// whether the protocol's fault model allows them, and the lab shows its error if not.

const isSent = (event) => event.event === "send" || event.event === "unsent";

// Returns the faults for one message, as { label, option, value }. A lie also has `truth`, the
// original message; the user chooses its replacement next.
export function messageFaults(run, at) {
  const event = run.events[at];
  const [from, to] = [`p${event.process}`, `p${event.to}`];
  const truth = event.honest ?? event.message;
  if (!run.isTimed) {
    const sent = `${from}@${event.round}:${to}`;
    const missed = `${to}@${event.round}:${from}`;
    return [
      { label: `${from} does not send it`, option: "--omit", value: sent },
      { label: `${to} does not receive it`, option: "--omit-receive", value: missed },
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

// Returns the faults for the process of the event at index `at`.
export function processFaults(run, at) {
  const event = run.events[at];
  const name = `p${event.process}`;
  if (!run.isTimed) {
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
    {
      label: `${name} crashes, loses its last two writes, and restarts`,
      option: "--crash",
      value: `${name}@${now}ms/2`,
      also: ["--restart", `${name}@${later}ms`],
      isLossy: true,
    },
    { label: `${name} pauses for 20 ms`, option: "--pause", value: `${name}${span}` },
    { label: `${name} is cut off for 20 ms`, option: "--partition", value: `${cut}${span}` },
    { label: "one bit of its state flips", option: "--flip", value: `${name}@${now}ms` },
    { label: `${name} is a traitor`, option: "--traitor", value: name },
    ...otherOutcomes(run, at),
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
    option: "--choices",
    value: `p${process}=${[...before.map((event) => event.chosen), way].join(",")}`,
  }));
}

const round = (ms) => Number(ms.toFixed(3));

// Parses the possible lies from the error that the program prints for an invalid lie.
export function lies(errorText) {
  const [, list] = /it can say (.*)$/s.exec(errorText) || [];
  return list ? list.trim().split("; ") : [];
}
