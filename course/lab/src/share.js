// Links that work in anybody's lab.
import { content } from "./content.js";
import { element } from "./dom.js";
import { isServed, program } from "./program.js";

/** The address of a served page has a secret, which must stay here. The fragment is all that another lab needs. */
const link = () => (isServed() ? content.home + location.hash : location.href);

/** Lets a link without the secret find this page. The refusal of `http_server.rs` reads the entry. */
export function welcomeLinks() {
  try {
    if (isServed()) localStorage.setItem("lab", location.pathname);
  } catch {
    // If the browser forbids storage, `quorate lab LINK` still opens a link.
  }
}

/** Copies the link to what the page shows. Returns the words that tell of it. */
export async function copyLink() {
  const use = isServed() ? " `quorate lab 'LINK'` opens it on any machine." : "";
  try {
    await navigator.clipboard.writeText(link());
    return [`The link is copied.${use}`];
  } catch {
    return ["Copy this link: ", element("code", {}, link()), use];
  }
}

/** Splits a line of options, so that each option stays with its value. @param {string} line */
const optionsOf = (line) => line.split(/ (?=--?[a-z])/);

/**
 * Returns the options that turn the run of a page into a changed one. Usually these are just the new options. If the
 * change has also removed something, they are the whole question.
 * @param {Q.Written} own @param {Q.Written} changed
 */
export async function changeOf(own, changed) {
  const known = new Set(optionsOf(own.answer));
  const added = optionsOf(changed.answer)
    .filter((option) => !known.has(option))
    .join(" ");
  const read = await program.call("read", [own.question, added]).catch(() => undefined);
  // A script may list its events in any order.
  const sorted = (/** @type {string} */ line) => optionsOf(line).sort().join(" ");
  return read && sorted(read.answer) === sorted(changed.answer) ? added : changed.answer;
}
