// The lab's WebAssembly must also answer random questions as the native program does.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { call, json, replyTo } from "../native.js";
import { compile, execute } from "../src/wasi.js";
import { draw, seeds } from "./size.js";

const module = await compile(readFileSync(process.env.QUORATE_LAB_WASM));
const protocols = json("list").protocols.map(({ name }) => name);

test("the page answers like the program: drawn questions, of which the model refuses some", () => {
  const replies = seeds(10, 50).map((seed) => {
    const protocol = draw(protocols, seed, "protocol");
    const { mutants } = call({ ask: { method: "run", protocol } }).run.algorithm;
    const ask = {
      protocol,
      seed,
      ...draw([{ method: "run" }, { method: "sweep", runs: 3 }], seed, "method"),
      ...draw([{}, {}, { n: 3 }, { n: 4 }, { n: 5 }], seed, "size"),
      ...draw([{}, {}, { faults: "crash" }, { faults: "byzantine" }, { links: "lossy" }], seed, "model"),
      ...draw([{}, { mutant: draw(mutants, seed, "mutant")?.id }], seed, "variant"),
    };
    const reply = replyTo({ ask });
    assert.deepEqual(execute(module, { ask }), reply, `the answers to ${JSON.stringify(ask)} differ`);
    return reply;
  });
  assert.ok(replies.filter((reply) => reply.outcome).length > replies.length / 3, "too many questions are refused");
});
