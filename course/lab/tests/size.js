// The size and the seeds of the tests.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";

/** Returns `short` fixed seeds or, if SOAK_SEED is set, `full` seeds that start at its value. */
export function seeds(short, full) {
  const given = process.env.SOAK_SEED;
  assert.ok(given === undefined || (/^\d+$/.test(given) && given < 2 ** 31), "SOAK_SEED is a whole number below 2^31");
  return Array.from({ length: given === undefined ? short : full }, (_, index) => Number(given ?? 0) + index);
}

/** The options of a test whose search takes many seconds, so that only a soak run has it. */
export const slow = { skip: process.env.SOAK_SEED === undefined && "only a soak run has it" };

/** Returns the item that a seed draws. Draws for different purposes are independent. */
export const draw = (items, seed, purpose = "") =>
  items[createHash("sha256").update(`${seed} ${purpose}`).digest().readUInt32BE() % items.length];

/** Returns `short` of the items, or all of them in the full form, in the order that the seeds draw. */
export function sample(items, short) {
  const left = [...items];
  assert.ok(left.length >= short);
  return seeds(short, left.length).flatMap((seed) => left.splice(draw([...left.keys()], seed), 1));
}

/** Returns the share of the items that SHARD names, as in 1/4, or else all of them. */
export function shard(items) {
  const [index, count] = (process.env.SHARD ?? "1/1").split("/").map(Number);
  assert.ok(index >= 1 && index <= count, "SHARD has the form 1/4");
  return items.filter((_, at) => at % count === index - 1);
}
