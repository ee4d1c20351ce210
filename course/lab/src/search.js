// Asks the checker, and shows its verdict.
/** @import { Child } from "./dom.js" */
import { button, element, fill, reason } from "./dom.js";
import { named } from "./frame.js";
import { Stopped, searcher } from "./program.js";

/** @param {string} outcome */
export const toneOf = (outcome) => (outcome === "proved" ? "good" : outcome === "violated" ? "bad" : "");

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
   * Shows a sentence or two about a verdict, and folds the verdict itself away.
   * @param {"good" | "bad" | ""} tone @param {Q.Answer} answer @param {Child[]} sentences
   */
  answer(tone, { outcome, headline, details }, ...sentences) {
    const words = named([outcome + headline, ...details].join("\n"), this.names);
    this.tell(tone, ...sentences, " ", element("details", {}, element("summary", {}, "Details"), words));
  }

  /** Shows the verdict of a question that the reader has typed. @param {Q.Answer} answer */
  verdict(answer) {
    const { outcome, headline, scope } = answer;
    // What a proof covers must be in sight.
    const covered = outcome === "proved" && `. It covers the runs ${scope}.`;
    this.answer(toneOf(outcome), answer, outcome + headline, covered);
  }
}
