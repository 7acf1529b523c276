// Who really sent a message, by the header fields that this server put in front of it.

import { session } from "../../lib/api.js";
import { comparable } from "../../lib/idn.js";
import { identities } from "../write/identities.js";

/** @typedef {import("../../lib/api.js").Data} Data */
/** @typedef {import("./content.js").Message} Message */
/**
 * "unverified": checked, but the domain has no DMARC policy or it could not be read. "unknown": not checked, such as imported mail.
 * @typedef {"verified" | "forged" | "unverified" | "unknown"} Verdict
 */

/** @type {string[]} */
let addresses = [];

/** Never rejects: until it has succeeded, only the login's address is known. */
export async function loadOwnAddresses() {
  addresses = await identities().then(list => list.map(({ email }) => email), () => addresses);
}

/**
 * @param {string | null | undefined} address
 * @returns {string | undefined} the user's identity that it is
 */
export function ownAddress(address) {
  return [session().address, ...addresses].find(own => comparable(own) === comparable(address ?? ""));
}

/**
 * @param {string | null} address
 * @returns {string}
 */
export function domainOf(address) {
  return comparable(address?.slice(address.lastIndexOf("@") + 1) ?? "");
}

/**
 * @param {Message} message
 * @returns {string[]}
 */
function fromDomains({ content }) {
  return (content.from ?? []).map((/** @type {Data} */ { email }) => domainOf(email));
}

/**
 * @param {string} domain
 * @returns {boolean}
 */
function isOwnDomain(domain) {
  return [session().address, ...addresses].some(own => domainOf(own) === domain);
}

/**
 * Only the position makes a field trustworthy: the server writes Return-Path, perhaps Authentication-Results and the spam filter's
 * fields, and Received.
 * @param {Message} message
 * @returns {{results?: string[], isLoggedIn?: boolean}}
 */
function traceOf({ content }) {
  /** @type {{name: string, value: string}[]} */
  const [first, second, ...rest] = content.headers ?? [];
  const hasResults = second?.name === "Authentication-Results";
  const received = hasResults ? rest.find(({ name }) => name === "Received") : second;
  const protocol = first?.name === "Return-Path" && received?.name === "Received" && /\sby \S+ \(Merlion\) with (\S+) id /.exec(received.value)?.[1];
  if (!protocol)
    return {};
  // With Resent-From, a user may name any author.
  const isOnBehalf = content.headers.some((/** @type {Data} */ { name }) => /^resent-from$/i.test(name));
  return hasResults ? { results: second.value.split(/;\r?\n\t/) } : { isLoggedIn: protocol.endsWith("A") && !isOnBehalf };
}

/**
 * @param {Message} message
 * @returns {Verdict}
 */
export function verdictOf(message) {
  const { results, isLoggedIn } = traceOf(message);
  if (!results)
    return isLoggedIn ? "verified" : "unknown";
  const dmarc = results.find(clause => clause.startsWith("dmarc=")) ?? "";
  const checked = domainOf(/ header\.from=([^\s;]+)/.exec(dmarc)?.[1] ?? "");
  const domains = fromDomains(message);
  if (dmarc.startsWith("dmarc=pass") && domains.length > 0 && domains.every(domain => domain === checked))
    return "verified";
  return dmarc.startsWith("dmarc=fail") || domains.some(isOwnDomain) ? "forged" : "unverified";
}

/**
 * @param {Message} message
 * @returns {boolean} whether From names a domain in which the user has no address
 */
export function isOutside(message) {
  return !fromDomains(message).every(isOwnDomain);
}

/**
 * @param {Message} message
 * @returns {string[]} the domains whose DKIM signatures are valid
 */
export function signersOf(message) {
  return [...new Set((traceOf(message).results ?? []).flatMap(clause => /^dkim=pass header\.d=([^\s;]+)/.exec(clause)?.[1] ?? []))];
}
