// Parses and edits command-line arguments, and encodes them in URL fragments.

// Splits a command line as a shell does. The program quotes only whole arguments.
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

// Returns the target of an option's value. A new value with the same target replaces the old one.
function about(option, word) {
  return ["--message", "--lie", "--timeout", "--choices"].includes(option) ? word.split("=")[0] : word;
}

// Adds an option to the arguments, replacing any with the same target.
export function changed(words, option, value) {
  return [...without(words, option, value), option, value];
}

export function without(words, option, value) {
  const what = about(option, value);
  const same = (at) => words[at] === option && about(option, words[at + 1]) === what;
  return words.filter((_, at) => !same(at) && !(at > 0 && same(at - 1)));
}

// The options that inject a fault or script an event. Each takes one value.
const FAULTS = new Set([
  "--crash", "--traitor", "--faulty", "--lie", "--omit", "--omit-receive", "--flip", "--restart",
  "--partition", "--pause", "--clock", "--message", "--timeout", "--choices",
]);

export function faults(words) {
  const pairs = words.map((word, at) => [word, words[at + 1]]);
  return pairs.filter(([word]) => FAULTS.has(word));
}

// Strips the fault options from a `run` command: they belong to the run, not to the question.
export function plain(words) {
  if (words[0] !== "run") return words;
  return words.filter((word, at) => !FAULTS.has(word) && !FAULTS.has(words[at - 1]));
}

// Encodes a run as a URL fragment, escaping only the characters that require it.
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
    const field = /^(step|names|chapter|exercise|scene|student|answer)=(.*)$/;
    const parts = [line, ...rest].map((part) => field.exec(part));
    const pairs = parts.filter(Boolean).map(([, key, value]) => [key, decodeURIComponent(value)]);
    const given = Object.fromEntries(pairs);
    const words = line.split("+").map(decodeURIComponent).filter((word) => word !== "");
    const number = (text) => (/^\d+$/.test(text) ? Number(text) : undefined);
    return { ...given, words, step: number(given.step), scene: number(given.scene) };
  } catch {
    return { words: [] };
  }
}
