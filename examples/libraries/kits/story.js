// The node of the test of the kits: see test.sh.
const serve = require("../javascript/quorate-node.js");

const library = {
  name: "story 1.0",
  links: "tcp",
  calls: ["put", "remove:member"],
  restarts: true,
  joins: true,
  exactDurations: true,
  clock: true,
  boot(me, n, disk, out) {
    let count = disk ?? 0;
    return {
      receive: (from, other) => (count += other + from),
      timer: () => out.send(1 - me, "Count", count),
      task(name) {
        if (name === "fail") throw new Error("two\nlines");
        if (name === "lease") {
          out.holds("job", performance.now() + 10);
          out.holds("seat");
          out.timerAt("renew", performance.now() + 5);
        } else if (name === "quit") {
          out.stop();
        } else {
          count += 10;
        }
      },
      call(name, id, member) {
        if (name.startsWith("say_")) out.say(name.slice(4).replaceAll("_", " ").replaceAll("+", "\n"));
        else out.say(`now ${name} ${id}${member === undefined ? "" : ` p${member}`}`);
      },
      describe() {
        out.say(`state ${me} of ${n}`);
        out.unsynced(count + 1);
        return count;
      },
    };
  },
};

if (process.argv[2]) {
  serve.play(library, process.argv[2]).then((played) => {
    // The real timers and the real clock must be back.
    setTimeout(() => Date.now() > 1e12 && console.log("played", played), 1);
  });
} else {
  serve(library);
}
