// The fragment of a link. The program writes and reads the words of its question.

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
