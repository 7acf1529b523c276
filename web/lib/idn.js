// Internationalized domain names as people read them: with U-labels (RFC 5890). The rules are those of protocol/admin/readable.h.

// Browsers have no test for script runs (UTS 39), so a label in another script keeps its A-label.
const SCRIPTS = ["Latn", "Grek", "Cyrl", "Armn", "Geor", "Hebr", "Arab", "Thaa", "Deva", "Beng", "Guru", "Gujr", "Orya", "Taml", "Telu", "Knda", "Mlym",
  "Sinh", "Thai", "Laoo", "Tibt", "Mymr", "Khmr", "Ethi", "Hani Hira Kana", "Hani Hang", "Hani Bopo"]
  .map(names => new RegExp(`^[${names.split(" ").map(name => `\\p{scx=${name}}`).join("")}0-9-]+$`, "u"));
const PLAIN = /^(?!.*[\u01c0-\u01c3\u0250-\u0258\u025a-\u036f\u1d00-\u1dff])[\p{L}\p{M}\p{Nd}-]+$/u;
const IMITATION = /^[асԁеһіјӏорԛѕԝхуъьҽпгѵѡαικνορτυχγηϳ0-9-]+$/u;

/**
 * RFC 3492 6.1.
 * @param {number} delta
 * @param {number} length
 * @param {boolean} isFirst
 * @returns {number}
 */
function adaptBias(delta, length, isFirst) {
  let rest = Math.floor(delta / (isFirst ? 700 : 2));
  let k = 0;
  for (rest += Math.floor(rest / length); rest > 455; k += 36)
    rest = Math.floor(rest / 35);
  return k + Math.floor(36 * rest / (rest + 38));
}

/**
 * RFC 3492 6.2.
 * @param {string} text a label in lower case, without "xn--"
 * @returns {string} throws if it is not Punycode
 */
function decodePunycode(text) {
  const hyphen = text.lastIndexOf("-");
  const output = [...text.slice(0, Math.max(hyphen, 0))];
  for (let at = hyphen + 1, code = 128, bias = 72, i = 0; at < text.length; i++) {
    const before = i;
    for (let k = 36, weight = 1; ; k += 36) {
      if (at === text.length)
        throw new RangeError("incomplete Punycode");
      const digit = "abcdefghijklmnopqrstuvwxyz0123456789".indexOf(text[at++]);
      const threshold = Math.min(Math.max(k - bias, 1), 26);
      i += digit * weight;
      if (digit < threshold)
        break;
      weight *= 36 - threshold;
    }
    bias = adaptBias(i - before, output.length + 1, before === 0);
    code += Math.floor(i / (output.length + 1));
    i %= output.length + 1;
    output.splice(i, 0, String.fromCodePoint(code));
  }
  return output.join("");
}

/**
 * @param {string} label
 * @param {boolean} isTop
 * @returns {string | undefined} undefined: the name must keep its A-labels
 */
function readableLabel(label, isTop) {
  const lower = label.toLowerCase();
  if (!lower.startsWith("xn--"))
    return label;
  if (lower.length > 63)
    return undefined;
  try {
    const unicode = decodePunycode(lower.slice(4));
    const safe = PLAIN.test(unicode) && SCRIPTS.some(script => script.test(unicode)) && (isTop || !IMITATION.test(unicode));
    return safe && new URL(`https://${unicode}`).hostname === lower ? unicode : undefined;
  } catch {
    return undefined;
  }
}

/**
 * @param {string} name may end with a dot
 * @returns {string}
 */
function readableName(name) {
  const labels = name.split(".");
  const top = labels.length - (name.endsWith(".") ? 2 : 1);
  const shown = labels.map((label, i) => readableLabel(label, i === top));
  return shown.includes(undefined) || labels.filter(Boolean).length < 2 ? name : shown.join(".");
}

/**
 * @param {string} text
 * @returns {string} with U-labels in its domain names, except in URLs, names of DNS records and names that could deceive
 */
export function readable(text) {
  return !/xn--/i.test(text) ? text : text.replace(/[^\0- ]+/g, word => {
    const start = word.lastIndexOf("@") + 1;
    const rest = word.slice(start);
    return /[/\\]/.test(word) || /[=_]/.test(rest) ? word : word.slice(0, start) + rest.replace(/[a-zA-Z0-9.\u0080-\uffff-]+/g, readableName);
  });
}

/**
 * @param {string} text
 * @returns {string} the same for all spellings of the names in it, for comparing and searching
 */
export function comparable(text) {
  return readable(text).normalize("NFC").toLowerCase();
}
