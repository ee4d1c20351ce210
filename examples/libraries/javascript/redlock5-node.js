// An adapter for redlock 5. The call `work` runs a routine under `using`, which extends the lock.
//
// The routine holds the lock until its signal is aborted, which is the test that the README shows.
// With the argument `acquire`, a client takes the lock by itself, and trusts only its `expiration`.

const { default: Redlock, ExecutionError } = require("redlock5");
const redis = require("./redis");
const serve = require("./quorate-node");

const [TTL, TIMEOUT, WORK] = [1000, 100, 2000];
const usesRoutine = process.argv[2] !== "acquire";

function boot(me, n, _, out) {
  const { connections, receive } = redis(n, out, TIMEOUT);
  const server = (send) => ({
    evalsha(hash, _, [, value, ttl]) {
      const { acquireScript, extendScript } = redlock.scripts;
      return send({ [acquireScript.hash]: "lock", [extendScript.hash]: "extend" }[hash] ?? "unlock", value, ttl);
    },
  });
  const redlock = new Redlock(connections.map(server), { retryCount: 2 });
  let [values, isBusy] = [0, false];
  redlock._random = () => `p${me}.${++values}`;
  let lock, signal;

  async function routine(given) {
    signal = given;
    await new Promise((resolve) => setTimeout(resolve, WORK));
    signal = undefined;
  }

  return {
    receive,
    async call() {
      if (isBusy) return;
      isBusy = true;
      try {
        if (usesRoutine) await redlock.using(["job"], TTL, routine);
        else lock = await (lock?.expiration > Date.now() ? lock.extend(TTL) : redlock.acquire(["job"], TTL));
      } catch (error) {
        if (!(error instanceof ExecutionError)) throw error;
      }
      isBusy = false;
    },
    describe() {
      if (lock) out.holds("job", lock.expiration);
      if (signal && !signal.aborted) out.holds("job");
    },
  };
}

serve({ name: "redlock 5.0.0-beta.2", links: "tcp", restarts: false, calls: ["work"], clock: true, boot });
