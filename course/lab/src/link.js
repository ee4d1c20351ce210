// The fragment of a link: fields such as `chapter=raft&scene=2`, perhaps after the words of a question.

const FIELD = /^(chapter|exercise|scene|step|student|answer|beside|names)=(.*)$/;

/** @param {string | number} word */
const escaped = (word) => encodeURIComponent(word).replace(/%(3A|2C|40|2F|3D)/g, decodeURIComponent);

/** Writes the value of a field, in which a + stands for a space. @param {string | number} value */
const written = (value) => escaped(value).replaceAll("%20", "+");

/** @param {string[]} words @param {Record<string, string | number | null | undefined>} fields */
export function toHash(words, fields = {}) {
  const pairs = Object.entries(fields).flatMap(([key, it]) => (it || it === 0 ? `${key}=${written(it)}` : []));
  return `#${[words.map(escaped).join("+"), ...pairs].filter(Boolean).join("&")}`;
}

/** Throws if a part is unknown. @param {string} hash */
export function fromHash(hash) {
  const parts = hash.slice(1).split("&");
  const words = FIELD.test(parts[0]) ? [] : parts.splice(0, 1)[0].split("+").filter(Boolean).map(decodeURIComponent);
  /** @type {Record<string, string | undefined>} */
  const fields = {};
  for (const part of parts) {
    const [, key, value] = FIELD.exec(part) ?? [];
    const isNumber = key === "scene" || key === "step";
    if (!key || key in fields || (isNumber && !/^\d+$/.test(value)))
      throw new Error(`"${part}" in this link cannot be read`);
    fields[key] = decodeURIComponent(value.replaceAll("+", " "));
  }
  return { words, fields };
}
