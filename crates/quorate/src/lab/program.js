// Invokes the `quorate` program in a worker: takes command-line arguments, and returns its output
// and the files that it wrote.
import { start } from "./engine.js";
import { $ } from "./dom.js";

// Data embedded in the page: what to show first, and precomputed results of the first commands.
export const given = JSON.parse($("given").textContent);
const known = new Map(given.answers.map(({ words, answer }) => [JSON.stringify(words), answer]));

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

  // Runs a command and resolves to { code, out, err, files }. `onProgress` receives its progress.
  async ask(words, files = {}, onProgress = () => {}) {
    const answer = known.get(JSON.stringify(words));
    if (answer) return answer;
    await this.wake();
    const id = (this.#last += 1);
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject, onProgress });
      this.#worker.postMessage({ id, words, files: { ...given.files, ...files } });
    });
  }

  // Starts the worker in advance, so that the next command returns sooner.
  async wake() {
    const { module } = await compile();
    this.#worker ??= this.#begin(module);
  }

  // Terminates the worker and rejects pending commands. The next command starts a new worker.
  stop() {
    this.#worker?.terminate();
    this.#worker = null;
    this.#fail(new Error("stopped"));
  }

  #begin(module) {
    const thread = new Worker(address);
    thread.onmessage = ({ data: { id, progress, ...answer } }) => {
      const waiting = this.#waiting.get(id);
      if (progress !== undefined) return waiting?.onProgress(progress);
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

// Extracts the error message from a failed command, without the program's name and usage text.
export function errorText({ err, code }) {
  const [said] = err.trim().replace(/^(quorate|error): /, "").split(/\s*\n\s*Usage: /);
  return said || `the program ended with code ${code}`;
}
