// Filters as a Sieve script (RFC 5228). The script carries its rules in a comment, and counts as ours only if they generate exactly
// the same text. So the output for existing rules must never change: a different output needs a new MARKER beside this one.
// The server renames folders in this text (store/apply/filter_script.c).

/**
 * @typedef {object} Condition
 * @property {"from" | "to" | "subject" | "size"} field
 * @property {"contains" | "lacks" | "is" | "over" | "under"} test the last two are for the size
 * @property {string | number} value bytes for the size
 */
/**
 * @typedef {object} Rule
 * @property {string} name
 * @property {boolean} any one matching condition is enough
 * @property {Condition[]} conditions
 * @property {string} folder empty: the message stays where it would be
 * @property {boolean} read
 * @property {boolean} flag
 * @property {string} forward an address, or empty
 * @property {boolean} discard
 * @property {boolean} stop later rules do not apply
 */

const MARKER = "# merlion-filters-1: ";
const HEADERS = { from: '"from"', to: '["to", "cc"]', subject: '"subject"' };

/**
 * @param {unknown} text
 * @returns {string} on one line
 */
function line(text) {
  return String(text).replace(/[\p{Cc}\p{Cs}]/gu, " ");
}

/**
 * The script requires neither "variables" nor "encoded-character", so "${" has no meaning in it.
 * @param {unknown} text
 * @returns {string}
 */
function quote(text) {
  return `"${line(text).replace(/["\\]/g, "\\$&")}"`;
}

/**
 * Rules from a script are untrusted: nothing but these members and values may reach the generated text.
 * @param {Rule} rule
 * @returns {Rule}
 */
function normalize(rule) {
  const conditions = rule.conditions.map(({ field, test, value }) => {
    const valid = field === "size" ? ["over", "under"].includes(test) && Number.isSafeInteger(value) :
      Object.keys(HEADERS).includes(field) && ["contains", "lacks", "is"].includes(test);
    if (!valid)
      throw new TypeError("invalid filter condition");
    return { field, test, value: field === "size" ? value : line(value) };
  });
  return {
    name: line(rule.name), any: Boolean(rule.any), conditions, folder: line(rule.folder), read: Boolean(rule.read), flag: Boolean(rule.flag),
    forward: line(rule.forward), discard: Boolean(rule.discard), stop: Boolean(rule.stop),
  };
}

/**
 * @param {Condition} condition
 * @returns {string}
 */
function testOf({ field, test, value }) {
  if (field === "size")
    return `size :${test} ${value}`;
  const command = test === "is" ? `${field === "subject" ? "header" : "address"} :is` : `${test === "lacks" ? "not " : ""}header :contains`;
  return `${command} :comparator "i;unicode-casemap" ${HEADERS[field]} ${quote(value)}`;
}

/**
 * @param {Rule} rule
 * @returns {string[]} lines
 */
function commandsOf(rule) {
  const actions = [
    rule.read && 'addflag "\\\\Seen"',
    rule.flag && 'addflag "\\\\Flagged"',
    rule.folder && `fileinto :create ${quote(rule.folder)}`,
    // A plain redirect keeps no copy unless it fails, whereas discard would lose the message then.
    rule.forward ? `redirect ${rule.discard ? "" : ":copy "}${quote(rule.forward)}` : rule.discard && "discard",
    rule.stop && "stop",
  ];
  return ["", `# rule:[${rule.name}]`, `if ${rule.any ? "anyof" : "allof"} (${rule.conditions.map(testOf).join(",\r\n          ")}) {`,
    ...actions.filter(Boolean).map(action => `    ${action};`), "}"];
}

/**
 * @param {Rule[]} rules
 * @returns {string}
 */
export function generate(rules) {
  const normalized = rules.map(normalize);
  return [
    "# Made on the Filters page of your mail account. If you edit this script, that page can no longer change it.",
    MARKER + JSON.stringify(normalized),
    'require ["comparator-i;unicode-casemap", "copy", "fileinto", "imap4flags", "mailbox"];',
    ...normalized.flatMap(commandsOf),
    "",
  ].join("\r\n");
}

/**
 * @param {string} text
 * @returns {Rule[] | null} null if the script was made or edited elsewhere
 */
export function recognize(text) {
  try {
    const rules = JSON.parse(text.split("\r\n", 2)[1].slice(MARKER.length));
    return generate(rules) === text ? rules : null;
  } catch {
    return null;
  }
}
