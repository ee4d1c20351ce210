// A Web Worker that runs the lab's program, so that a long search does not block the page and
// can be stopped with `worker.terminate()`.
//
//     worker.postMessage({ wasm });                       first: its bytes, or the compiled module
//     worker.postMessage({ id: 1, request: { explain: "quorum" } });
//
// It replies with { id, answer }. Before that, it posts { id, progress } for each
// report of a long search.
import { start } from "./engine.js";

let engine;

self.onmessage = async ({ data }) => {
  if (data.wasm) {
    engine = start(data.wasm);
    return;
  }
  const { id, request } = data;
  try {
    const onProgress = (progress) => self.postMessage({ id, progress });
    self.postMessage({ id, answer: await (await engine).call(request, onProgress) });
  } catch (error) {
    self.postMessage({ id, answer: { error: error.message } });
  }
};
