// The three ways to the lab's program. Each answers calls in their order, and ends them when it is closed.
import { content } from "./content.js";
import { $ } from "./dom.js";
import { key } from "./script.js";

/** @typedef {{ id: number, progress?: string, reply?: any }} Message */
/** @typedef {{ send: (id: number, call: object) => void, close: () => void }} Connection */
/** @typedef {(receive: (message: Message) => void, fail: (error: Error) => void) => Connection} Connect */

const GONE = "the lab's server has gone. Start `quorate lab` again, and open the address that it prints";

/** Runs the WebAssembly of a static page. @type {Connect} */
export const toWorker = (receive, fail) => {
  const worker = new Worker(
    URL.createObjectURL(new Blob([$("worker").textContent ?? ""], { type: "text/javascript" })),
  );
  worker.onmessage = ({ data }) => receive(data);
  worker.onerror = () => fail(new Error("the program cannot be started"));
  worker.postMessage($("program").textContent);
  return { send: (id, call) => worker.postMessage({ id, call }), close: () => worker.terminate() };
};

/** Looks the answer up in slides that have no program. @type {Connect} */
export const toRecording = (receive) => ({
  send(id, call) {
    const [, answer] = content.recorded?.find(([ask]) => key({ ask }) === key(call)) ?? [];
    receive({ id, reply: answer ?? { error: "these slides have only the runs of the chapters. Use `quorate lab`" } });
  },
  close() {},
});

/** Asks `quorate lab`, which ends a call when its request is aborted. @type {Connect} */
export const toServer = (receive, fail) => {
  const requests = new AbortController();
  /** @type {(id: number, call: object) => Promise<void>} */
  const post = async (id, call) => {
    const response = await fetch(location.pathname, {
      method: "POST",
      body: JSON.stringify(call),
      signal: requests.signal,
    });
    if (!response.ok) return receive({ id, reply: { error: (await response.text()).trim() } });
    for await (const line of linesOf(response)) {
      const message = { id, ...JSON.parse(line) };
      receive(message);
      if (message.reply) return;
    }
    throw new Error("the response ends without a reply");
  };
  let queue = Promise.resolve();
  return {
    send(id, call) {
      queue = queue.then(() => post(id, call)).catch(() => void (requests.signal.aborted || fail(new Error(GONE))));
    },
    close: () => requests.abort(),
  };
};

/** Yields each complete line that is not empty, as it arrives. @param {Response} response */
async function* linesOf(response) {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = "", chunk; (chunk = (await reader?.read())?.value) !== undefined;) {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop() ?? "";
    yield* lines.filter(Boolean);
  }
}
