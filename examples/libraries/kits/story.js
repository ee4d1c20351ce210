// The node of the test of the kits: see test.sh.
require("../javascript/quorate-node.js")({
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
        } else {
          count += 10;
        }
      },
      call: (name, id, member) => out.say(`now ${name} ${id}${member === undefined ? "" : ` p${member}`}`),
      describe() {
        out.say(`state ${me} of ${n}`);
        out.unsynced(count + 1);
        return count;
      },
    };
  },
});
