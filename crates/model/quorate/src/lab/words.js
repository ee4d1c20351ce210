// The words of a command line: read, changed, and written into links.

// Splits a line as a shell does; the program puts quotes only around whole words.
export function split(line) {
  const words = [];
  for (const [, quoted, double, plain] of line.matchAll(/'([^']*)'|"([^"]*)"|(\S+)/g)) {
    words.push(quoted ?? double ?? plain);
  }
  return words;
}

export function join(words) {
  return words.map((word) => (/^[\w@:,.=+/#-]+$/.test(word) ? word : `'${word}'`)).join(" ");
}

// What a word of an option is about: a new word about the same takes its place.
function about(option, word) {
  return ["--message", "--lie", "--timeout", "--lots"].includes(option) ? word.split("=")[0] : word;
}

// Adds an option to a run, in place of one about the same thing.
export function changed(words, option, value) {
  return [...without(words, option, value), option, value];
}

export function without(words, option, value) {
  const what = about(option, value);
  const same = (at) => words[at] === option && about(option, words[at + 1]) === what;
  return words.filter((_, at) => !same(at) && !(at > 0 && same(at - 1)));
}

// The options of a run that change what happens in it, in pairs.
const FAULTS = new Set([
  "--crash", "--traitor", "--faulty", "--lie", "--omit", "--miss", "--flip", "--restart",
  "--partition", "--pause", "--clock", "--message", "--timeout", "--lots",
]);

export function faults(words) {
  const pairs = words.map((word, at) => [word, words[at + 1]]);
  return pairs.filter(([word]) => FAULTS.has(word));
}

// A command without these: the changes of a run stand in the run, not in the question.
export function plain(words) {
  const isChange = (at) => faults(words.slice(at, at + 2)).length > 0;
  if (words[0] !== "run") return words;
  return words.filter((_, at) => !isChange(at) && !(at > 0 && isChange(at - 1)));
}

// Only what a link cannot hold is escaped.
export function toHash(words, step, names = []) {
  const plain = /%(3A|2C|3D|40|2F)/g;
  const escaped = (word) => encodeURIComponent(word).replace(plain, decodeURIComponent);
  const parts = [words.map(escaped).join("+")];
  if (step !== undefined) parts.push(`step=${step}`);
  if (names.length > 0) parts.push(`names=${escaped(names.join(","))}`);
  return `#${parts.join("&")}`;
}

export function fromHash(hash) {
  const [line, ...rest] = hash.replace(/^#/, "").split("&");
  try {
    const parts = [line, ...rest].map((part) => /^(step|names|exercise|scene)=(.*)$/.exec(part));
    const pairs = parts.filter(Boolean).map(([, key, value]) => [key, decodeURIComponent(value)]);
    const given = Object.fromEntries(pairs);
    const words = line.split("+").map(decodeURIComponent).filter((word) => word !== "");
    const number = (text) => (/^\d+$/.test(text) ? Number(text) : undefined);
    return { ...given, words, step: number(given.step), scene: number(given.scene) };
  } catch {
    return { words: [] };
  }
}
