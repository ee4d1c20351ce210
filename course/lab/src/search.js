// Asks the checker, and shows its verdict.
/** @import { Child } from "./dom.js" */
import { button, element, fill, reason } from "./dom.js";
import { named } from "./frame.js";
import { Stopped, searcher } from "./program.js";
import { byStatus } from "./statuses.js";

/** @param {string} outcome */
const toneOf = (outcome) => (outcome === "proved" ? "good" : outcome === "violated" ? "bad" : "");

/** The line in which a search shows its progress, and then its result. */
export class Status {
  node = element("div", { class: "status", role: "status" });

  /** @param {string[]} names */
  constructor(names) {
    this.names = names;
  }

  /** @param {"good" | "bad" | ""} tone @param {Child[]} parts */
  tell(tone, ...parts) {
    this.node.className = `status ${tone}`;
    fill(this.node, ...parts.map((it) => (typeof it === "string" ? named(it, this.names) : it)));
    if (parts.length > 0) this.node.scrollIntoView({ block: "nearest" });
  }

  /** Ends any search, and forgets the last result. */
  clear() {
    searcher.stop();
    this.tell("");
  }

  /**
   * Returns the reply to a call, unless it fails or is stopped.
   * @template {keyof Q.Replies} K
   * @param {K} name @param {Extract<Q.Call, Record<K, unknown>>[K]} argument
   */
  async call(name, argument) {
    this.clear();
    const progress = element("span", { class: "quiet" });
    this.tell(
      "",
      button("Stop", () => this.clear()),
      " Searching. ",
      progress,
    );
    try {
      return await searcher.call(name, argument, (text) => fill(progress, text));
    } catch (error) {
      if (!(error instanceof Stopped)) this.tell("bad", `No answer: ${reason(error)}`);
    }
  }

  /**
   * Shows a verdict in the program's words: its first line, the status of each requirement, and the lines that say
   * what it covers. The rest is folded away.
   * @param {Q.Answer} answer @param {Child[]} remarks What the page adds to the first line.
   */
  verdict(answer, ...remarks) {
    const { outcome, headline, requirements, lines } = answer;
    // A counterexample ends the search, so nothing is known of the other requirements.
    const statuses = outcome === "violated" ? [] : byStatus(requirements).map(({ text }) => text);
    const covered = [statuses.join("; "), ...lines].filter(Boolean);
    this.tell(
      toneOf(outcome),
      element("strong", {}, named(outcome + headline, this.names)),
      ...remarks,
      " ",
      covered.length > 0 && `\n${covered.join("\n")} `,
      this.#details(answer),
    );
  }

  /** Shows that a run has been found in which something happens. That is no error. @param {Q.Answer} answer @param {Child[]} remarks */
  reached(answer, ...remarks) {
    const yes = element("strong", {}, "Yes, it can:");
    this.tell("", yes, " it happens in the run below.", ...remarks, " ", this.#details(answer));
  }

  /** @param {Q.Answer} answer */
  #details({ outcome, headline, details }) {
    const words = named([outcome + headline, ...details].join("\n"), this.names);
    return element("details", {}, element("summary", {}, "Details"), words);
  }
}
