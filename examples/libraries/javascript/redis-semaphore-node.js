// An adapter for the `RedlockMutex` of redis-semaphore, which refreshes its lock by itself.
//
// A client holds the lock while `isAcquired` is true, which is the test that the README shows. The
// connections are those of ioredis by default: they have no timeout, and lose no command.

const { RedlockMutex } = require("redis-semaphore");
const { version } = require("redis-semaphore/package.json");
const redis = require("./redis");
const serve = require("./quorate-node");

const [TTL, WORK] = [1000, 2000];

function boot(me, n, _, out) {
  const { connections, receive } = redis(n, out);
  const server = (send) => ({
    set: async (key, value, px, ttl) => ((await send("lock", value, ttl)) ? "OK" : null),
    evalsha: (hash, keys, key, value, ttl) => send(ttl ? "extend" : "unlock", value, ttl),
  });
  let [mutexes, isBusy] = [0, false];
  let held;

  return {
    receive,
    async call() {
      if (isBusy) return;
      isBusy = true;
      const mutex = new RedlockMutex(connections.map(server), "job", {
        identifier: `p${me}.${++mutexes}`,
        lockTimeout: TTL,
        acquireAttemptsLimit: 2,
        retryInterval: 200,
        onLockLost() {},
      });
      if (await mutex.tryAcquire()) {
        held = mutex;
        await new Promise((resolve) => setTimeout(resolve, WORK));
        held = undefined;
        await mutex.release();
      }
      isBusy = false;
    },
    describe() {
      if (held?.isAcquired) out.holds("job");
    },
  };
}

serve({ name: `redis-semaphore ${version}`, links: "reliable fifo", restarts: false, calls: ["work"], clock: true, boot });
