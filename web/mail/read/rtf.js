// Extracts the text of an RTF document (RTF 1.9.1), or the HTML that Outlook has encapsulated in it (MS-OXRTFEX). Pure.

/**
 * What a group inherits from the one around it.
 * @typedef {object} State
 * @property {"text" | "htmltag" | "fonttbl" | "ignored"} destination
 * @property {number} font
 * @property {number} fallbackLength of the substitute that follows each \u
 * @property {boolean} [isHidden] by \v, or by \htmlrtf: it is only for readers that show the RTF
 */

const DEPTH_MAX = 500;
const IGNORED = new Set(["colortbl", "stylesheet", "info", "pict", "nonshppict", "objdata", "fldinst", "header", "footer", "revtbl", "filetbl"]);
const CHARACTERS = new Map(Object.entries({ "par": "\n", "line": "\n", "row": "\n", "sect": "\n", "page": "\n", "\n": "\n", "\r": "\n", "tab": "\t",
  "cell": "\t", "nestcell": "\t", "lquote": "‘", "rquote": "’", "ldblquote": "“", "rdblquote": "”", "bullet": "•", "endash": "–", "emdash": "—",
  "enspace": " ", "emspace": " ", "~": "\u00a0", "_": "\u2011" }));
/** @type {Record<number, number>} by a font's \fcharset */
const CODE_PAGES = { 0: 1252, 77: 10000, 128: 932, 129: 949, 134: 936, 136: 950, 161: 1253, 162: 1254, 163: 1258, 177: 1255, 178: 1256, 186: 1257,
  204: 1251, 222: 874, 238: 1250 };
/** @type {Record<number, string>} by code page, except the single-byte ones of Windows */
const ENCODINGS = { 866: "ibm866", 874: "windows-874", 932: "shift_jis", 936: "gb18030", 949: "euc-kr", 950: "big5", 10000: "macintosh",
  20866: "koi8-r", 54936: "gb18030", 65001: "utf-8" };

class Reader {
  text = "";
  isHtml = false;
  codePage = 1252;
  defaultFont = 0;
  /** @type {Map<number, number>} code pages by font */
  fonts = new Map();
  /** @type {State} */
  state = { destination: "text", font: 0, fallbackLength: 1 };
  /** @type {State[]} */
  outer = [];
  /** @type {number[]} not decoded yet, because a character may have several */
  bytes = [];
  /** Characters of a substitute that are still to come. */
  toSkip = 0;

  /** @returns {boolean} whether the next character is part of the result */
  takes() {
    return this.toSkip-- <= 0 && (this.state.destination === "htmltag" || (this.state.destination === "text" && !this.state.isHidden));
  }

  /** @param {Iterable<number>} bytes */
  add(bytes) {
    for (const byte of bytes)
      if (this.takes())
        this.bytes.push(byte);
  }

  decode() {
    if (this.bytes.length === 0)
      return;
    const page = (this.state.destination === "text" && this.fonts.get(this.state.font)) || this.codePage;
    const encoding = ENCODINGS[page] ?? `windows-${page >= 1250 && page <= 1258 ? page : 1252}`;
    this.text += new TextDecoder(encoding).decode(new Uint8Array(this.bytes.splice(0)));
  }

  /** @param {string} brace */
  group(brace) {
    this.decode();
    this.toSkip = 0;
    if (brace === "{")
      this.outer.push({ ...this.state });
    else
      this.state = this.outer.pop() ?? this.state;
  }

  /**
   * @param {string} word or a symbol
   * @param {number} value
   */
  control(word, value) {
    const { state } = this;
    this.decode();
    if (word === "u" || CHARACTERS.has(word)) {
      this.text += this.takes() ? CHARACTERS.get(word) ?? String.fromCharCode(value) : "";
      this.toSkip = word === "u" ? state.fallbackLength : this.toSkip;
    } else if (word === "*" || IGNORED.has(word)) {
      state.destination = "ignored";
    } else if (word === "fonttbl" || (word === "htmltag" && this.isHtml)) {
      state.destination = word;
    } else if (word === "htmlrtf" || (word === "v" && !this.isHtml)) {
      state.isHidden = value !== 0;
    } else if (word === "plain") {
      state.font = this.defaultFont;
      state.isHidden &&= this.isHtml;
    } else if (word === "f") {
      state.font = value;
    } else if (word === "deff") {
      state.font = this.defaultFont = value;
    } else if (word === "fcharset" && state.destination === "fonttbl") {
      this.fonts.set(state.font, CODE_PAGES[value]);
    } else if (word === "uc") {
      state.fallbackLength = value;
    } else if (word === "ansicpg") {
      this.codePage = value;
    } else if (word === "fromhtml") {
      this.isHtml ||= this.text === "";
    }
  }
}

/**
 * @param {Uint8Array} bytes
 * @param {number} max characters of the result
 * @returns {{value: string, isHtml: boolean, isTruncated: boolean}} HTML is as the sender wrote it, and must be sanitized
 */
export function readRtf(bytes, max) {
  const source = new TextDecoder("windows-1252").decode(bytes); // one character for each byte
  const token = /\\([a-z]{1,32})(-?\d{1,10})? ?|\\'([\da-f]{2})|\\([^\\{}])|([{}])|\\?([^\\{}\r\n\0]{1,4096}|[\\{}])/gi;
  const reader = new Reader();
  let match = /^\{\\rtf/.test(source) && token.exec(source);
  for (; match && reader.text.length + reader.bytes.length < max && reader.outer.length < DEPTH_MAX; match = token.exec(source)) {
    const [, word, value = "1", hex, symbol, brace, run] = match;
    if (word === "bin")
      token.lastIndex += Math.max(0, Number(value));
    else if (word ?? symbol)
      reader.control(word ?? symbol, Number(value));
    else if (brace)
      reader.group(brace);
    else
      reader.add(hex ? [parseInt(hex, 16)] : bytes.subarray(token.lastIndex - run.length, token.lastIndex));
  }
  reader.decode();
  return { value: reader.text.toWellFormed().trim(), isHtml: reader.isHtml, isTruncated: Boolean(match) };
}
