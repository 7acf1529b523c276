// WebDAV requests on the cookie of the web login. Each is repeated through a failover, so writes must be conditional or idempotent.

import { Problem, hooks, session } from "../../lib/api.js";
import { errorTexts } from "../../lib/errors.js";
import { t } from "../../lib/i18n.js";
import { isLoginReplaced, retrying } from "../jmap.js";
import { findAll, prop, statusOf, textOf, x } from "./xml.js";

/**
 * @typedef {object} Options
 * @property {Element | string} [body]
 * @property {Record<string, string>} [headers]
 * @property {AbortSignal} [signal]
 * @property {number[]} [accept] error statuses that are returned instead of thrown
 */
/** @typedef {{status: number, etag: string, text: string, root?: Element, wasRepeated: boolean}} Answer wasRepeated: an earlier attempt may have taken effect */

const TIMEOUT_MS = 45000;
/** @type {Record<number, string>} */
const CODES = { 400: "invalid", 401: "/jmap:401", 403: "denied", 404: "notfound", 412: "conflict", 413: "toobig", 429: "busy", 507: "overQuota" };

let pendingWrites = 0;
window.addEventListener("beforeunload", event => pendingWrites > 0 && event.preventDefault());

/**
 * @param {number} status
 * @param {Partial<Answer>} [answer]
 * @returns {Problem} whose code is the failed precondition, such as "no-uid-conflict", or else one of CODES or "unavailable"
 */
export function davProblem(status, { text = "", root } = {}) {
  const condition = root?.localName === "error" ? root.firstElementChild?.localName : undefined;
  const code = /^(valid|supported)-/.test(condition ?? "") ? "invalid" : condition?.startsWith("max-") ? "toobig" : CODES[status];
  const general = code ?? (status >= 500 ? "unavailable" : "invalid");
  const [message, hint] = errorTexts(general, (root ? textOf(root) : text).trim().slice(0, 200));
  return new Problem(status, condition ?? general, message, status === 507 ? t("Events and contacts count toward their owner’s mail storage.") : hint);
}

/**
 * Unlike fetch, XMLHttpRequest parses XML. The page's policy forbids DOMParser.
 * @param {string} method
 * @param {string} path
 * @param {Options} options
 * @returns {Promise<Omit<Answer, "wasRepeated">>}
 */
async function send(method, path, { body, headers, signal }) {
  const [request, done] = [new XMLHttpRequest(), new AbortController()];
  const fields = { "X-CSRF-Token": session().csrf, ...body && { "Content-Type": "application/xml; charset=utf-8" }, ...headers };
  signal?.throwIfAborted();
  signal?.addEventListener("abort", () => request.abort(), { signal: done.signal });
  request.open(method, path);
  request.timeout = TIMEOUT_MS;
  for (const [name, value] of Object.entries(fields))
    request.setRequestHeader(name, value);
  await new Promise(resolve => {
    request.onloadend = resolve;
    request.send(typeof body === "object" ? new XMLSerializer().serializeToString(body) : body);
  });
  done.abort();
  signal?.throwIfAborted();
  const { status, responseText: text } = request;
  if (status === 0)
    throw new Problem(0, "network", t("The server cannot be reached."));
  const etag = request.getResponseHeader("ETag")?.replace(/^W\//, "") ?? ""; // a proxy that compresses adds "W/"
  return { status, etag, text, root: request.responseXML?.documentElement };
}

/** @type {typeof send} */
async function attempt(method, path, options) {
  const { csrf } = session();
  const answer = await send(method, path, options);
  if (answer.status < 300 || options.accept?.includes(answer.status))
    return answer;
  if ([401, 403].includes(answer.status) && !answer.root && await isLoginReplaced(csrf))
    return attempt(method, path, options);
  if (answer.status === 401)
    hooks.sessionEnded();
  throw davProblem(answer.status, answer);
}

/**
 * @param {string} method
 * @param {string} path
 * @param {Options} [options]
 * @returns {Promise<Answer>}
 */
export async function dav(method, path, options = {}) {
  const writes = Number(["PUT", "DELETE", "MOVE"].includes(method));
  let attempts = 0;
  pendingWrites += writes;
  try {
    return await retrying(async () => ({ wasRepeated: attempts++ > 0, ...await attempt(method, path, options) }), options.signal);
  } finally {
    pendingWrites -= writes;
  }
}

/**
 * @param {string} method
 * @param {string} path
 * @param {Options} options
 * @returns {Promise<Element>} the root of the response
 */
export async function davXml(method, path, options) {
  const { root } = await dav(method, path, options);
  if (!root)
    throw davProblem(502);
  return root;
}

/**
 * @param {string} path
 * @param {string[]} names
 * @param {0 | 1} [depth]
 * @returns {Promise<Element[]>} the responses. A property that a resource lacks is empty in them
 */
export async function propfind(path, names, depth = 0) {
  return findAll(await davXml("PROPFIND", path, { body: x("D:propfind", {}, prop(names)), headers: { Depth: String(depth) } }), "D:response");
}

/**
 * @param {string} path
 * @param {Element[]} properties
 */
export async function proppatch(path, properties) {
  const root = await davXml("PROPPATCH", path, { body: x("D:propertyupdate", {}, x("D:set", {}, x("D:prop", {}, properties))) });
  const failed = findAll(root, "D:propstat").find(part => statusOf(part) >= 300 && statusOf(part) !== 424);
  if (failed)
    throw davProblem(statusOf(failed));
}
