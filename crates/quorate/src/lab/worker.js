// A Web Worker that runs the `quorate` program, so that a long search does not block the page and
// can be stopped with `worker.terminate()`.
//
//     worker.postMessage({ wasm });                       first: its bytes, or the compiled module
//     worker.postMessage({ id: 1, words: ["check", "om", "-n", "3", "-f", "1"], files: {} });
//
// It replies with { id, code, out, err, files }. Before that, it posts { id, progress } for each
// write to standard error.
import { start } from "./engine.js";

let engine;

self.onmessage = async ({ data }) => {
  if (data.wasm) {
    engine = start(data.wasm);
    return;
  }
  const { id, words, files } = data;
  try {
    const onProgress = (progress) => self.postMessage({ id, progress });
    self.postMessage({ id, ...(await (await engine).run(words, files, onProgress)) });
  } catch (error) {
    self.postMessage({ id, code: 70, out: "", err: `quorate: ${error.message}\n`, files: {} });
  }
};
