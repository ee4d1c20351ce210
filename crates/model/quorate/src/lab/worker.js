// A worker that runs the program quorate: a long search does not stop the page, and ends with
// `worker.terminate()`.
//
//     worker.postMessage({ wasm });                       first: its bytes, or the compiled module
//     worker.postMessage({ id: 1, words: ["check", "om", "-n", "3", "-f", "1"], files: {} });
//
// It answers { id, code, out, err, files }, and { id, progress } with each text that the program
// writes to standard error before.
import { start } from "./engine.js";

let engine;

self.onmessage = async ({ data }) => {
  if (data.wasm) {
    engine = start(data.wasm);
    return;
  }
  const { id, words, files } = data;
  try {
    const told = (progress) => self.postMessage({ id, progress });
    self.postMessage({ id, ...(await (await engine).run(words, files, told)) });
  } catch (error) {
    self.postMessage({ id, code: 70, out: "", err: `quorate: ${error.message}\n`, files: {} });
  }
};
