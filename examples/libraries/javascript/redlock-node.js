// An adapter for redlock 4. A client holds the lock until the `expiration` that the library gave it.
//
// The call `lock` takes the lock, or extends it if the client has it. With the argument `no-extend`,
// it never extends. A client that learns of a failure stops its work at once.

const Bluebird = require("bluebird");
const Redlock = require("redlock");
const { version } = require("redlock/package.json");
const redis = require("./redis");
const serve = require("./quorate-node");

const [TTL, TIMEOUT] = [1000, 100];
const mayExtend = process.argv[2] !== "no-extend";

// Bluebird has kept the real `setImmediate`.
Bluebird.setScheduler(queueMicrotask);

function boot(me, n, _, out) {
  const { connections, receive } = redis(n, out, TIMEOUT);
  const server = (send) => ({
    evalsha(hash, [, , value, ttl], answer) {
      const script = Object.keys(redlock.scripts).find((name) => redlock.scripts[name].hash === hash);
      // The library's callback returns a promise that it has handled, and that must not be chained.
      send(script.replace("Script", ""), value, ttl).then(
        (result) => void answer(null, result),
        (error) => void answer(error),
      );
    },
  });
  const redlock = new Redlock(connections.map(server), { retryCount: 2 });
  let [values, isBusy] = [0, false];
  redlock._random = () => `p${me}.${++values}`;
  let lock;

  return {
    receive,
    async call(name) {
      const holds = lock?.expiration > Date.now();
      if (isBusy || (name === "lock" ? holds && !mayExtend : !holds)) return;
      isBusy = true;
      try {
        if (name === "unlock") lock = await lock.unlock();
        else lock = await (holds ? lock.extend(TTL) : redlock.lock("job", TTL));
      } catch (error) {
        if (!(error instanceof Redlock.LockError)) throw error;
        lock = undefined;
      }
      isBusy = false;
    },
    describe() {
      if (lock) out.holds("job", lock.expiration);
    },
  };
}

// Redlock assumes that a server which has lost its keys stays down for longer than a lock lasts.
serve({ name: `redlock ${version}`, links: "tcp", restarts: false, calls: ["lock", "unlock"], clock: true, boot });
