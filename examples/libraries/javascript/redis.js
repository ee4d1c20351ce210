// A small model of Redis for the adapters of Redlock clients. Each member is one client and one of
// the servers, and a server has one key.

// Returns the connections of a member to all servers, and its handler of messages. A connection
// is a function that sends `lock`, `extend` or `unlock`, and promises 1 for success and otherwise 0.
// With a `timeout` in ms, it gives up then, as ioredis does with its `commandTimeout`.
module.exports = function redis(n, out, timeout) {
  const waiting = new Map();
  let sent = 0;
  let entry;

  const connection = (to) => (command, value, ttl) =>
    new Promise((resolve, reject) => {
      const id = ++sent;
      const timer = timeout && setTimeout(() => reject(new Error("Command timed out")), timeout);
      waiting.set(id, (result) => {
        clearTimeout(timer);
        resolve(result);
      });
      out.send(to, command, { id, command, value, ttl });
    });

  function execute({ command, value, ttl }) {
    if (entry?.expiry < Date.now()) entry = undefined;
    const succeeds = command === "lock" ? !entry : entry?.value === value;
    if (succeeds) entry = command === "unlock" ? undefined : { value, expiry: Date.now() + ttl };
    return Number(succeeds);
  }

  function receive(from, message) {
    if (message.command) out.send(from, "answer", { id: message.id, result: execute(message) });
    else waiting.get(message.id)(message.result);
  }

  return { connections: Array.from({ length: n }, (_, to) => connection(to)), receive };
};
