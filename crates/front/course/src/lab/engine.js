// Runs the lab's program in a browser: loads quorate.wasm, and implements the WASI calls that
// it needs on an in-memory file system.
//
// It works in a page, in a worker and in Node.js, and needs nothing else:
//
//     const engine = await start(fetch("quorate.wasm"));
//     const verdict = await engine.call({ ask: { question: { protocol: "om", n: 3, f: 1 } } });

/** WASI error numbers. */
const BAD_FILE = 8, EXISTS = 20, INVALID = 28, IS_FOLDER = 31, MISSING = 44, UNSUPPORTED = 52, NOT_FOLDER = 54;

/** WASI file types. */
const FOLDER = 3, FILE = 4;

/** The carriage return that ends a progress line, which the next line overwrites. */
const RETURN = "\r".charCodeAt(0);

/** The file descriptor of the root, the only preopened directory. */
const ROOT = 3;

/**
 * Compiles the program, once for many runs.
 *
 * @param wasm quorate.wasm: its bytes, also compressed with gzip, a response with them, a
 *   WebAssembly.Module, or a promise of one of these
 * @returns the engine, as a promise
 */
export async function start(wasm) {
  const given = await wasm;
  const module = given instanceof WebAssembly.Module ? given : await compiled(given);
  return {
    /** The compiled module, which can be passed to another worker. */
    module,

    /**
     * Makes one call. The type `Call` in mod.rs lists them.
     *
     * @param onProgress called with each report of a long search
     * @returns a promise of the answer, or of { error }
     */
    async call(request, onProgress = () => {}) {
      const system = new System(JSON.stringify(request), onProgress);
      const instance = await WebAssembly.instantiate(module, system.imports(module));
      system.memory = instance.exports.memory;
      try {
        instance.exports._start();
        return JSON.parse(system.text(1));
      } catch (error) {
        return { error: `the program has failed: ${system.text(2) || error.message}` };
      }
    },
  };
}

/** Compiles a module from a response or from bytes, which may be compressed with gzip. */
async function compiled(given) {
  const bytes = new Uint8Array(given instanceof Response ? await given.arrayBuffer() : given);
  if (bytes[0] !== 0x1f || bytes[1] !== 0x8b) return WebAssembly.compile(bytes);
  const plain = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
  return WebAssembly.compile(await new Response(plain).arrayBuffer());
}

/** A file in memory. */
class File {
  constructor(bytes = new Uint8Array(0)) {
    this.bytes = bytes;
    this.size = bytes.length;
  }

  /** The file's bytes, without the spare capacity. */
  get content() {
    return this.bytes.subarray(0, this.size);
  }

  write(at, bytes) {
    const end = at + bytes.length;
    if (end > this.bytes.length) {
      const more = new Uint8Array(Math.max(end, 2 * this.bytes.length, 1024));
      more.set(this.content);
      this.bytes = more;
    }
    this.bytes.set(bytes, at);
    this.size = Math.max(this.size, end);
  }

  resize(size) {
    const kept = this.content.slice(0, size);
    this.bytes = new Uint8Array(size);
    this.bytes.set(kept);
    this.size = size;
  }
}

/** Normalises a path: "a//./b/" becomes "/a/b". */
function normal(path) {
  const parts = [];
  for (const part of path.split("/")) {
    if (part === "..") parts.pop();
    else if (part !== "" && part !== ".") parts.push(part);
  }
  return `/${parts.join("/")}`;
}

/** The WASI environment of one single-threaded invocation: files and system calls. */
class System {
  constructor(input, onProgress) {
    this.onProgress = onProgress;
    this.memory = undefined;
    this.files = new Map();
    // A search spills to /var/tmp when it exceeds its memory limit.
    this.folders = new Set(["/", "/var", "/var/tmp"]);
    // `at` is the read and write offset of an open file.
    this.open = new Map([0, 1, 2].map((number) => [number, { file: new File(), at: 0 }]));
    this.open.get(0).file = new File(new TextEncoder().encode(input));
    this.open.set(ROOT, { folder: "/" });
    this.live = new TextDecoder();
  }

  text(number) {
    return new TextDecoder().decode(this.open.get(number).file.content);
  }

  write(number, bytes) {
    const open = this.open.get(number);
    if (number === 2) {
      this.onProgress(this.live.decode(bytes, { stream: true }));
      // A line that ends with a carriage return reports progress, and is not kept.
      if (bytes.at(-1) === RETURN) return;
    }
    const at = open.appends ? open.file.size : open.at;
    open.file.write(at, bytes);
    open.at = at + bytes.length;
  }

  /** Builds the module's imports. Calls that are not implemented return `UNSUPPORTED`. */
  imports(module) {
    const system = this.calls();
    const all = {};
    for (const { module: from, name } of WebAssembly.Module.imports(module)) {
      all[from] ??= {};
      all[from][name] = (from === "env" ? LIBRARY : system)[name] ?? (() => UNSUPPORTED);
    }
    return all;
  }

  calls() {
    const view = () => new DataView(this.memory.buffer);
    const bytes = (at, length) => new Uint8Array(this.memory.buffer, at, length);
    const path = (number, at, length) => {
      const folder = this.open.get(number)?.folder;
      return normal(`${folder}/${new TextDecoder().decode(bytes(at, length))}`);
    };
    const number32 = (at, value) => view().setUint32(at, value, true);
    const number64 = (at, value) => view().setBigUint64(at, BigInt(value), true);

    /** Calls `each` with every buffer of an iovec array. */
    const parts = (at, count, each) => {
      for (let k = 0; k < count; k += 1) {
        each(bytes(view().getUint32(at + 8 * k, true), view().getUint32(at + 8 * k + 4, true)));
      }
    };

    const status = (at, name, kind, size) => {
      // Derive an inode number from the path, so that the program can recognise a file.
      let inode = 1n;
      for (const letter of name) inode = (inode * 31n + BigInt(letter.codePointAt(0))) % (1n << 61n);
      bytes(at, 64).fill(0);
      number64(at + 8, inode);
      view().setUint8(at + 16, kind);
      number64(at + 24, 1);
      number64(at + 32, size);
      return 0;
    };

    const read = (open, from, at, count, done) => {
      let place = from;
      parts(at, count, (part) => {
        const piece = open.file.content.subarray(place, place + part.length);
        part.set(piece);
        place += piece.length;
      });
      number32(done, place - from);
      return place;
    };

    return {
      environ_get: () => 0,
      environ_sizes_get: (count, size) => {
        number32(count, 0);
        number32(size, 0);
        return 0;
      },

      clock_time_get: (clock, _precision, at) => {
        const now = clock === 0 ? Date.now() : performance.now();
        number64(at, Math.round(now * 1e6));
        return 0;
      },
      random_get: (at, length) => {
        // `getRandomValues` fills at most 65,536 bytes per call.
        for (let done = 0; done < length; done += 65536) {
          crypto.getRandomValues(bytes(at + done, Math.min(65536, length - done)));
        }
        return 0;
      },
      sched_yield: () => 0,
      proc_exit: (code) => {
        throw new Error(`exit code ${code}`);
      },

      fd_close: (number) => (this.open.delete(number) ? 0 : BAD_FILE),
      fd_sync: () => 0,
      fd_datasync: () => 0,
      fd_fdstat_get: (number, at) => {
        const open = this.open.get(number);
        if (!open) return BAD_FILE;
        bytes(at, 24).fill(0);
        view().setUint8(at, open.file ? FILE : FOLDER);
        view().setUint16(at + 2, open.appends ? 1 : 0, true);
        // Grant all rights.
        view().setBigUint64(at + 8, ~0n, true);
        view().setBigUint64(at + 16, ~0n, true);
        return 0;
      },
      fd_fdstat_set_flags: () => 0,
      fd_filestat_get: (number, at) => {
        const open = this.open.get(number);
        if (!open) return BAD_FILE;
        const name = open.path ?? open.folder ?? `#${number}`;
        return status(at, name, open.file ? FILE : FOLDER, open.file?.size ?? 0);
      },
      fd_filestat_set_size: (number, size) => {
        const open = this.open.get(number);
        if (!open?.file) return BAD_FILE;
        open.file.resize(Number(size));
        return 0;
      },
      fd_prestat_get: (number, at) => {
        if (number !== ROOT) return BAD_FILE;
        number32(at, 0);
        number32(at + 4, 1);
        return 0;
      },
      fd_prestat_dir_name: (_number, at) => {
        bytes(at, 1)[0] = "/".charCodeAt(0);
        return 0;
      },
      fd_read: (number, at, count, done) => {
        const open = this.open.get(number);
        if (!open?.file) return BAD_FILE;
        open.at = read(open, open.at, at, count, done);
        return 0;
      },
      fd_pread: (number, at, count, from, done) => {
        const open = this.open.get(number);
        if (!open?.file) return BAD_FILE;
        read(open, Number(from), at, count, done);
        return 0;
      },
      fd_write: (number, at, count, done) => {
        if (!this.open.get(number)?.file) return BAD_FILE;
        let size = 0;
        parts(at, count, (part) => {
          this.write(number, part);
          size += part.length;
        });
        number32(done, size);
        return 0;
      },
      fd_seek: (number, offset, whence, at) => {
        const open = this.open.get(number);
        if (!open?.file) return BAD_FILE;
        const place = Number(offset) + [0, open.at, open.file.size][whence];
        if (place < 0) return INVALID;
        open.at = place;
        number64(at, place);
        return 0;
      },

      path_open: (folder, _follow, at, length, how, _rights, _inherited, flags, opened) => {
        const [creates, wantsFolder, isNew, empties] = [1, 2, 4, 8].map((bit) => (how & bit) !== 0);
        const name = path(folder, at, length);
        let file = this.files.get(name);
        let open;
        if (this.folders.has(name)) {
          if (creates) return IS_FOLDER;
          open = { folder: name };
        } else {
          if (wantsFolder) return file ? NOT_FOLDER : MISSING;
          if (file && isNew) return EXISTS;
          if (!file) {
            const parent = name.slice(0, Math.max(1, name.lastIndexOf("/")));
            if (!creates || !this.folders.has(parent)) return MISSING;
            file = new File();
            this.files.set(name, file);
          }
          if (empties) file.resize(0);
          open = { file, path: name, at: 0, appends: (flags & 1) !== 0 };
        }
        let number = ROOT + 1;
        while (this.open.has(number)) number += 1;
        this.open.set(number, open);
        number32(opened, number);
        return 0;
      },
      path_filestat_get: (folder, _follow, at, length, to) => {
        const name = path(folder, at, length);
        if (this.folders.has(name)) return status(to, name, FOLDER, 0);
        const file = this.files.get(name);
        return file ? status(to, name, FILE, file.size) : MISSING;
      },
      path_create_directory: (folder, at, length) => {
        const name = path(folder, at, length);
        if (this.folders.has(name) || this.files.has(name)) return EXISTS;
        this.folders.add(name);
        return 0;
      },
      path_unlink_file: (folder, at, length) => {
        return this.files.delete(path(folder, at, length)) ? 0 : MISSING;
      },
      path_remove_directory: (folder, at, length) => {
        return this.folders.delete(path(folder, at, length)) ? 0 : MISSING;
      },
      path_rename: (folder, at, length, other, to, size) => {
        const name = path(folder, at, length);
        const file = this.files.get(name);
        if (!file) return MISSING;
        this.files.delete(name);
        this.files.set(path(other, to, size), file);
        return 0;
      },
    };
  }
}

/**
 * Stubs for functions that the C library of some toolchains lacks. Creating a thread fails, and so
 * does `realpath`.
 */
const LIBRARY = {
  pthread_attr_init: () => 0,
  pthread_attr_setstacksize: () => 0,
  pthread_attr_destroy: () => 0,
  pthread_create: () => 6,
  pthread_join: () => 0,
  pthread_detach: () => 0,
  realpath: () => 0,
};
