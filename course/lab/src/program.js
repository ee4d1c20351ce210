// Calls the lab's program.
/** @import { Connection, Message } from "./connection.js" */
import { toRecording, toServer, toWorker } from "./connection.js";
import { content } from "./content.js";
import { $ } from "./dom.js";

// A static page has the program at its end. A page without one asks its server.
const isRead = new Promise((resolve) => document.addEventListener("DOMContentLoaded", resolve));

/** Returns true if the page comes from `quorate lab`. It is known once the whole page is read. */
export const isServed = () => !content.recorded && !$("program").textContent;

/** The error of a call that nobody waits for any more. */
export class Stopped extends Error {}

class Program {
  /** @type {Promise<Connection> | undefined} */ #connection;
  /** @type {Map<number, { resolve: (reply: any) => void, reject: (error: Error) => void, report?: (text: string) => void }>} */
  #waiting = new Map();
  #calls = 0;

  /**
   * @template {keyof Q.Replies} K
   * @param {K} name @param {Extract<Q.Call, Record<K, unknown>>[K]} argument
   * @param {(text: string) => void} [report] Gets the progress of a search.
   * @returns {Promise<Q.Replies[K]>}
   */
  call(name, argument, report) {
    const id = (this.#calls += 1);
    this.start().then((connection) => connection.send(id, { [name]: argument }));
    return new Promise((resolve, reject) => this.#waiting.set(id, { resolve, reject, report }));
  }

  start() {
    return (this.#connection ??= isRead.then(() => {
      const connect = isServed() ? toServer : content.recorded ? toRecording : toWorker;
      return connect(
        (message) => this.#receive(message),
        (error) => this.stop(error),
      );
    }));
  }

  /** @param {Message} message */
  #receive({ id, progress = "", reply }) {
    const waiting = this.#waiting.get(id);
    if (!reply) return waiting?.report?.(progress);
    this.#waiting.delete(id);
    return reply.error ? waiting?.reject(new Error(reply.error)) : waiting?.resolve(reply);
  }

  /** Ends the calls that are under way. */
  stop(error = new Stopped("stopped")) {
    if (this.#waiting.size === 0) return;
    this.#connection?.then((connection) => connection.close());
    this.#connection = undefined;
    for (const { reject } of this.#waiting.values()) reject(error);
    this.#waiting.clear();
  }
}

/** Searches have a connection of their own, so that single runs never wait for them. */
export const program = new Program();
export const searcher = new Program();

/** Returns the run of a question. @param {Q.Question} question */
export async function runOf(question) {
  const { run, outcome, headline } = await program.call("ask", question);
  if (!run) throw new Error(outcome + headline);
  return run;
}
