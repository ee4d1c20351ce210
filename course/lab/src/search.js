// Asks the checker, and shows its verdict.
/** @import { Child } from "./dom.js" */
import { button, element, fill, reason } from "./dom.js";
import { named } from "./frame.js";
import { Stopped, searcher } from "./program.js";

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

  /** Shows a verdict with all its bounds. @param {Q.Answer} answer @param {Child[]} before */
  verdict({ outcome, headline, details, run }, ...before) {
    const [head, rest] = [named(outcome + headline, this.names), named(details.join("\n"), this.names)];
    // After "Yes, it can", the run violates only the search's own "never".
    const violated = run?.timeline.requirements.filter((it) => it.verdict === "violated") ?? [];
    if (before.length && outcome === "violated" && violated.length && violated.every((it) => it.asks_if_reachable)) {
      const summary = element("summary", {}, "How the run was found");
      return this.tell("", ...before, element("details", {}, summary, `${head}\n${rest}`));
    }
    // The picture explains a violation. What a proof covers must be in sight.
    const words =
      outcome === "violated" && run
        ? element("details", {}, element("summary", {}, head), rest)
        : element("p", {}, `${head}\n${rest}`);
    this.tell(outcome === "proved" ? "good" : outcome === "violated" ? "bad" : "", ...before, words);
  }
}
