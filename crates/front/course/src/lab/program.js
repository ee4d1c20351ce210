// Calls the lab's program in a worker, with JSON in and JSON out.
import { start } from "./engine.js";
import { $ } from "./dom.js";

// Data embedded in the page: what to show first, and the lists of the menus.
export const given = JSON.parse($("given").textContent);

// The WebAssembly is embedded as base64 at the end of the page, so that it does not delay the first
// diagram. It is compiled once, and all workers share the module.
const read = new Promise((resolve) => document.addEventListener("DOMContentLoaded", resolve));
let compiled;
function compile() {
  const bytes = () => Uint8Array.from(atob($("program").textContent), (one) => one.charCodeAt(0));
  compiled ??= read.then(() => start(bytes()));
  return compiled;
}

const thread = new Blob([$("worker").textContent], { type: "text/javascript" });
const address = URL.createObjectURL(thread);

// The program in its own worker, so that the page stays responsive while it runs.
export class Program {
  #worker = null;
  #last = 0;
  #waiting = new Map();

  // Resolves to the answer to a call, or to { error }. `onProgress` receives its progress.
  async call(request, onProgress = () => {}) {
    await this.wake();
    const id = (this.#last += 1);
    return new Promise((resolve) => {
      this.#waiting.set(id, { resolve, onProgress });
      this.#worker.postMessage({ id, request });
    });
  }

  // Starts the worker in advance, so that the next call returns sooner.
  async wake() {
    const { module } = await compile();
    this.#worker ??= this.#begin(module);
  }

  // Terminates the worker and fails pending calls. The next call starts a new worker.
  stop() {
    this.#worker?.terminate();
    this.#worker = null;
    this.#fail("stopped");
  }

  #begin(module) {
    const thread = new Worker(address);
    thread.onmessage = ({ data: { id, progress, answer } }) => {
      const waiting = this.#waiting.get(id);
      if (progress !== undefined) return waiting?.onProgress(progress);
      this.#waiting.delete(id);
      return waiting?.resolve(answer);
    };
    thread.onerror = () => this.#fail("the program could not be started");
    thread.postMessage({ wasm: module });
    return thread;
  }

  #fail(error) {
    for (const { resolve } of this.#waiting.values()) resolve({ error });
    this.#waiting.clear();
  }
}
