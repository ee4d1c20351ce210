// What the page holds beside its program.
import { embedded } from "./dom.js";

/** @type {Q.Start} */
export const start = embedded("start");
/** @type {Q.Content} */
export const content = embedded("content");
