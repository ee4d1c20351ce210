// Tests the simulated timers and clocks of the JavaScript kit, through the lines of an adapter.
const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");

// This node beats each second. A call sleeps half as long, and then says the time.
function boot(me, n, _, out) {
  setInterval(() => out.say(`now beat ${Math.random()}`), 1000).unref();
  return {
    async call(name) {
      if (name === "fail") throw new Error("failed");
      clearTimeout(setTimeout(assert.fail, 1));
      await new Promise((resolve) => setTimeout(resolve, 500));
      await new Promise((resolve) => setImmediate(resolve));
      out.say(`now woken ${Date.now()} ${Number(new Date())} ${performance.now()} ${process.hrtime()}`);
    },
    describe() {},
  };
}

// Returns the answers to these events at p0, each as its lines without the disk.
function answers(options, ...events) {
  const input = ["!use 0", ...events, ""].join("\n");
  const output = execFileSync(process.execPath, [__filename, JSON.stringify(options)], { input });
  return String(output).replaceAll("disk null\n", "").split("\n.\n").map((answer) => answer.split("\n"));
}

function test() {
  const story = ["!clock 5", "!boot 0 2 -", "!clock 300.25", "call wait 1", "!clock 900.5"];
  const [call, woken, failed] = answers({ clock: true }, ...story, "timer timeout/3", "call fail 2");
  assert.deepEqual(call, ["timer interval/1 at 1005.000", "timer timeout/3 at 800.250"]);
  assert.deepEqual(woken, ["now woken 900 900 900.5 0,900500000", "timer interval/1 at 1005.000"]);
  assert.match(failed[0], /^panic Error: failed/);

  const beats = ["boot 0 2 -", "call wait 1", "timer timeout/3", "timer interval/1"];
  const all = answers({ timers: "all" }, ...beats, ...beats);
  assert.deepEqual(all[1], ["timer interval/1 1000", "timer timeout/3 500"]);
  assert.deepEqual(all[2], ["now woken 500 500 500 0,500000000", "timer interval/1 500"]);
  assert.deepEqual(all.slice(0, 4), all.slice(4, 8), "a new node repeats the random numbers");

  const earliest = answers({ timers: "earliest" }, "boot 0 2 -", "call wait 1", "timer timeout");
  assert.deepEqual(earliest[1], ["timer timeout 500"]);
  assert.equal(earliest[2][1], "timer interval 500");
}

if (process.argv[2]) require("../javascript/quorate-node.js")({ ...JSON.parse(process.argv[2]), boot });
else test();
