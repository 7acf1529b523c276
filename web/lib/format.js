// Numbers, sizes and times as people read them.

/**
 * @param {number} n
 * @returns {string}
 */
export function number(n) {
  return Math.round(n).toLocaleString("en");
}

/**
 * @param {number} n
 * @param {string} one
 * @param {string} [many]
 * @returns {string} such as "1 message" or "2 messages"
 */
export function count(n, one, many = `${one}s`) {
  return `${number(n)} ${n === 1 ? one : many}`;
}

/**
 * As mailctl prints sizes (show_bytes in ctl/show.c).
 * @param {number} n
 * @returns {string} such as "512 B" or "1.5 GiB"
 */
export function bytes(n) {
  if (n < 1024)
    return `${n} B`;
  let i = 0;
  for (n /= 1024; n >= 1023.95 && i < 3; i++)
    n /= 1024;
  // printf rounds an exact tie, such as 1.25, to the even digit.
  const tenths = n % 1 === 0.25 ? Math.floor(n * 10) / 10 : n;
  return `${tenths.toFixed(1)} ${"KMGT"[i]}iB`;
}

/**
 * @param {string} text such as "500M", "10 GB" or "1,5g"
 * @returns {number | null} bytes; null if the text is not a size. Only 0 needs no unit: nobody who types 10 means bytes
 */
export function parseSize(text) {
  const match = /^(\d+(?:\.\d+|,\d\d?)?)\s*(?:([kmgt])(?:i?b)?|b)$/i.exec(text.trim());
  if (!match)
    return text.trim() === "0" ? 0 : null;
  return Math.round(Number(match[1].replace(",", ".")) * 1024 ** (match[2] ? "kmgt".indexOf(match[2].toLowerCase()) + 1 : 0));
}

/**
 * @param {number} n
 * @returns {string} a short text from which parseSize gives n again
 */
export function exactSize(n) {
  let i = 0;
  for (; n && n % 1024 === 0 && i < 4; i++)
    n /= 1024;
  return n === 0 ? "0" : `${n}${[" B", " KB", " MB", " GB", " TB"][i]}`;
}

/**
 * @param {number} ms
 * @returns {string} in its largest unit, such as "3 hours"
 */
export function duration(ms) {
  /** @type {[number, string][]} */
  const units = [[86400000, "day"], [3600000, "hour"], [60000, "minute"]];
  const [size, unit] = units.find(([length]) => ms >= length) ?? [1000, "second"];
  return count(Math.floor(Math.max(ms, 0) / size), unit);
}

/**
 * In the browser's language and time zone.
 * @param {number | null | undefined} ms since the epoch
 * @param {boolean} [seconds]
 * @returns {string} empty if the time is unknown
 */
export function time(ms, seconds = false) {
  return ms ? new Date(ms).toLocaleString(undefined, { dateStyle: "medium", timeStyle: seconds ? "medium" : "short" }) : "";
}
