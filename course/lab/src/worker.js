// Runs the program beside the page, so that a search can be stopped. Its first message is the program in base64.
import { compile, execute } from "./wasi.js";

/** @type {Promise<WebAssembly.Module>} */
let program;

onmessage = async ({ data }) => {
  if (typeof data === "string") {
    const text = atob(data);
    return (program = compile(new Uint8Array(text.length).map((_, at) => text.charCodeAt(at))));
  }
  const { id, call } = data;
  const reply = program.then((it) => execute(it, call, (progress) => postMessage({ id, progress })));
  postMessage({ id, reply: await reply.catch((error) => ({ error: `${error}` })) });
};
