// Asks the program: words of its command line go in, what it printed and wrote comes out.
import { start } from "./engine.js";
import { $ } from "./dom.js";

// What the page was written with: what to show, and the answers to its first questions.
export const given = JSON.parse($("given").textContent);
const known = new Map(given.answers.map(({ words, answer }) => [JSON.stringify(words), answer]));

// The program stands at the end of the page as text: the first picture does not wait for it. It is
// compiled once for every thread that runs it.
const read = new Promise((resolve) => document.addEventListener("DOMContentLoaded", resolve));
let compiled;
function compile() {
  const bytes = () => Uint8Array.from(atob($("program").textContent), (one) => one.charCodeAt(0));
  compiled ??= read.then(() => start(bytes()));
  return compiled;
}

const thread = new Blob([$("worker").textContent], { type: "text/javascript" });
const address = URL.createObjectURL(thread);

// The program in a thread of its own, so that the page stays awake while it works.
export class Program {
  #worker = null;
  #last = 0;
  #waiting = new Map();

  // Resolves to { code, out, err, files }. `told` is called with what it says of its progress.
  async ask(words, files = {}, told = () => {}) {
    const answer = known.get(JSON.stringify(words));
    if (answer) return answer;
    await this.wake();
    const id = (this.#last += 1);
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject, told });
      this.#worker.postMessage({ id, words, files: { ...given.files, ...files } });
    });
  }

  // Starts the thread, so that the next answer comes sooner.
  async wake() {
    const { module } = await compile();
    this.#worker ??= this.#begin(module);
  }

  // Ends what the program does now. The next question starts it again.
  stop() {
    this.#worker?.terminate();
    this.#worker = null;
    this.#fail(new Error("stopped"));
  }

  #begin(module) {
    const thread = new Worker(address);
    thread.onmessage = ({ data: { id, progress, ...answer } }) => {
      const waiting = this.#waiting.get(id);
      if (progress !== undefined) return waiting?.told(progress);
      this.#waiting.delete(id);
      return waiting?.resolve(answer);
    };
    thread.onerror = () => this.#fail(new Error("the program could not be started"));
    thread.postMessage({ wasm: module });
    return thread;
  }

  #fail(error) {
    for (const { reject } of this.#waiting.values()) reject(error);
    this.#waiting.clear();
  }
}

// What the program says when it cannot do something, without its name in front.
export function complaint({ err, code }) {
  const [said] = err.trim().replace(/^(quorate|error): /, "").split(/\s*\n\s*Usage: /);
  return said || `the program ended with code ${code}`;
}
