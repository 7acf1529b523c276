// Decodes a downloaded text part. The server decodes only the parts of the body.

/**
 * @param {ArrayBuffer} bytes may end within a character
 * @param {string | null} [charset] as the part declares it; JMAP reports "us-ascii" if it declares none
 * @returns {string}
 */
export function decodeText(bytes, charset) {
  const mark = new Uint8Array(bytes.slice(0, 2)).join();
  const declared = mark === "255,254" ? "utf-16le" : mark === "254,255" ? "utf-16be" : charset?.replace(/^us-ascii$/i, "");
  try {
    return new TextDecoder(declared || "utf-8", { fatal: !declared }).decode(bytes, { stream: true });
  } catch { // the charset is unknown, or the text is not UTF-8
    return new TextDecoder(document.documentElement.lang.startsWith("zh") ? "gb18030" : "windows-1252").decode(bytes);
  }
}
