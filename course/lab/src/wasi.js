// Runs the lab's program, in a worker or in Node.js. Of WASI it gets three streams and a clock.

/** Numbers of errors. */
const [AGAIN, BAD_FILE, UNSUPPORTED] = [6, 8, 52];
/** The descriptor of the root, and the type of a folder. */
const [ROOT, FOLDER] = [3, 3];

/** @param {BlobPart} gzipped */
export async function compile(gzipped) {
  const plain = new Blob([gzipped]).stream().pipeThrough(new DecompressionStream("gzip"));
  return WebAssembly.compile(await new Response(plain).arrayBuffer());
}

/**
 * Makes one call in a fresh instance. Returns its reply, or `{ error }`.
 * @param {WebAssembly.Module} module @param {Q.Call} call @param {(text: string) => void} [report] Gets the progress of a search.
 */
export function execute(module, call, report) {
  let input = new TextEncoder().encode(JSON.stringify(call));
  const [written, decoder] = [["", "", ""], new TextDecoder()];
  const view = () => new DataView(memory.buffer);
  const bytes = (/** @type {number} */ at, /** @type {number} */ length) => new Uint8Array(memory.buffer, at, length);
  /** @type {(each: (file: number, part: Uint8Array) => number) => (...words: number[]) => void} */
  const vectored = (each) => (file, at, count, done) => {
    let size = 0;
    for (let k = at; k < at + 8 * count; k += 8)
      size += each(file, bytes(view().getUint32(k, true), view().getUint32(k + 4, true)));
    view().setUint32(done, size, true);
  };
  /** @type {Record<string, (...words: number[]) => number | void>} */
  const system = {
    environ_sizes_get: (...places) => places.forEach((at) => view().setUint32(at, 0, true)),
    clock_time_get: (_clock, _precision, at) =>
      view().setBigUint64(at, BigInt(Math.round(performance.now() * 1e6)), true),
    random_get: (at, length) => void crypto.getRandomValues(bytes(at, length)),
    // A search looks for a temporary folder, though it needs none within its limit on memory.
    fd_prestat_get: (file, at) => (file === ROOT ? bytes(at, 8).set([0, 0, 0, 0, 1, 0, 0, 0]) : BAD_FILE),
    fd_prestat_dir_name: (_, at) => view().setUint8(at, "/".charCodeAt(0)),
    path_filestat_get: (...words) => void bytes(words[4], 64).fill(0).fill(FOLDER, 16, 17),
    pthread_create: () => AGAIN,
    fd_read: vectored((_, part) => {
      const piece = input.subarray(0, part.length);
      part.set(piece);
      input = input.subarray(piece.length);
      return piece.length;
    }),
    fd_write: vectored((file, part) => {
      const text = decoder.decode(part, { stream: true });
      if (file === 2 && text.endsWith("\r")) report?.(text);
      else written[file] += text;
      return part.length;
    }),
  };
  /** @type {WebAssembly.Imports} */
  const imports = {};
  for (const { module: from, name } of WebAssembly.Module.imports(module)) {
    // Some toolchains leave functions of the C library to "env". Those do nothing.
    const handle = system[name] ?? (() => (from === "env" ? 0 : UNSUPPORTED));
    (imports[from] ??= {})[name] = (/** @type {number[]} */ ...words) => handle(...words.map((it) => Number(it) >>> 0));
  }
  const { memory, _start } = /** @type {{ memory: WebAssembly.Memory, _start: () => void }} */ (
    new WebAssembly.Instance(module, imports).exports
  );
  try {
    _start();
    return JSON.parse(written[1]);
  } catch (error) {
    return { error: `the program has failed: ${written[2] || error}` };
  }
}
