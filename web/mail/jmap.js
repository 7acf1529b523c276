// The JMAP client (RFC 8620), on the cookie of the web login. Requests that are safe to repeat are repeated through a failover.

import { Problem, hooks, request as apiRequest, session, setSession } from "../lib/api.js";
import { errorTexts, translateError } from "../lib/errors.js";
import { t } from "../lib/i18n.js";
import { emit } from "./events.js";

/**
 * @typedef {object} Options
 * @property {AbortSignal} [signal]
 * @property {boolean} [idempotent] the request writes, but repeating it does no harm
 */

const MAIL = "urn:ietf:params:jmap:mail";
const RETRY_DELAYS_MS = [200, 400, 800, 1500, 2000, 3000, 3000, 4000, 5000]; // an election, and a load balancer's health checks
const REQUEST_TIMEOUT_MS = 45000; // above the 30 seconds for which the server waits for an index
const TRANSIENT_STATUSES = [0, 408, 429, 500, 502, 503, 504];
const TRANSIENT_ERRORS = ["serverUnavailable", "serverPartialFail"];
const READ_METHOD = /\/(get|changes|query|queryChanges|parse)$/;

let resource = /** @type {Jmap.Session} */ ({ accounts: {}, primaryAccounts: {}, capabilities: {} });
let connected = true;
let readOnlyAsOf = 0;
let latestState = "";
/** navigator.onLine alone is also false on a machine that reaches the server only by loopback or through a VPN. */
let wentOffline = false;

window.addEventListener("offline", () => {
  wentOffline = true;
  setConnected(false);
});
window.addEventListener("online", () => { wentOffline = false; });

/** @returns {Jmap.Session} */
export function jmapSession() {
  return resource;
}

/** @returns {boolean} whether a response has shown that the Session resource has changed, as when a mailbox is shared */
export function isSessionStale() {
  return latestState !== resource.state;
}

/** @returns {string} the id of the user's own account */
export function ownAccount() {
  return resource.primaryAccounts[MAIL];
}

/** @returns {boolean} false from a failure to reach the cluster until its next answer */
export function isConnected() {
  return connected;
}

/** @returns {Date | undefined} if the server has no quorum and is read-only: the time up to which it has all mail */
export function readOnlySince() {
  return readOnlyAsOf ? new Date(1000 * readOnlyAsOf) : undefined;
}

/** @param {Response} response */
function noteReadOnly(response) {
  const [before, asOf] = [readOnlyAsOf, Number(response.headers.get("Merlion-Read-Only"))];
  readOnlyAsOf = response.status < 502 ? asOf : before;
  if (readOnlyAsOf !== before)
    emit("connection", connected);
}

/** @param {boolean} value */
function setConnected(value) {
  wentOffline &&= !value;
  if (connected !== value)
    emit("connection", connected = value);
}

/**
 * @param {unknown} error
 * @returns {boolean} whether a later attempt may succeed. A write that fails in this way may have been made
 */
export function isTransient(error) {
  return error instanceof Problem && (TRANSIENT_STATUSES.includes(error.status) || TRANSIENT_ERRORS.includes(error.code));
}

/**
 * @param {Jmap.MethodError} error or a SetError
 * @returns {Problem} whose code is the error's type
 */
export function problemOf({ type, description }) {
  if (type === "serverUnavailable" && readOnlyAsOf)
    return new Problem(400, type, t("Mail is read-only at the moment. Try again later."));
  const [message, hint] = errorTexts(type, description ?? "");
  return new Problem(400, type, message, type === "overQuota" ? t("To make room, delete messages and then empty Trash.") : hint);
}

/**
 * @param {string} template a URL of the session
 * @param {Record<string, string>} [values]
 * @returns {string} its path and query. Behind a proxy that does not name the scheme, the session's origin is not the page's
 */
export function sessionUrl(template, values = {}) {
  return template.replace(/^\w+:\/\/[^/]+/, "").replace(/\{(\w+)\}/g, (_, name) => encodeURIComponent(values[name]));
}

/**
 * @param {string} accountId
 * @param {{blobId: string, name?: string | null, type?: string}} blob such as a body part
 * @returns {string}
 */
export function downloadUrl(accountId, { blobId, name, type = "application/octet-stream" }) {
  return sessionUrl(resource.downloadUrl, { accountId, blobId, name: name?.toWellFormed().replace(/^\.+$|\//g, "_") || "download", type });
}

/**
 * One attempt, and another if a new login has ended the one that it was made with.
 * @template T
 * @param {string} url
 * @param {RequestInit} init
 * @param {(response: Response) => Promise<T>} read
 * @returns {Promise<T>}
 */
async function exchange(url, init, read) {
  try {
    const { csrf } = session();
    const response = await fetch(url, init.method === "POST" ? { ...init, headers: { ...init.headers, "X-CSRF-Token": csrf } } : init);
    noteReadOnly(response);
    setConnected(response.status < 502 || response.headers.has("Merlion-Read-Only"));
    if (response.ok)
      return await read(response);
    if ([401, 403].includes(response.status) && await isLoginReplaced(csrf))
      return await exchange(url, init, read);
    if (response.status === 401)
      hooks.sessionEnded();
    const { detail } = await response.json().catch(() => ({}));
    const texts = response.status < 500 && detail ? translateError("/jmap", String(response.status), detail) : errorTexts("unavailable");
    throw new Problem(response.status, "http", ...texts);
  } catch (error) {
    if (error instanceof Problem || (init.signal?.aborted && init.signal.reason.name !== "TimeoutError"))
      throw error;
    setConnected(false);
    throw new Problem(0, "network", t("The server cannot be reached."));
  }
}

/**
 * Runs an action again after each transient error, for about 20 seconds.
 * @template T
 * @param {() => Promise<T>} action
 * @param {AbortSignal} [signal]
 * @returns {Promise<T>}
 */
export async function retrying(action, signal) {
  for (const delay of RETRY_DELAYS_MS) {
    try {
      return await action();
    } catch (error) {
      if (!isTransient(error) || wentOffline || (readOnlyAsOf && connected))
        throw error;
    }
    await new Promise(resolve => setTimeout(resolve, delay));
    signal?.throwIfAborted();
  }
  return action();
}

/**
 * A login in another tab replaces the cookie, and with it the CSRF token.
 * @param {string} csrf the token that was refused
 * @returns {Promise<boolean>} whether the same user has a new login, which this page now uses
 */
export async function isLoginReplaced(csrf) {
  const [old, fresh] = [session(), /** @type {ReturnType<typeof session>} */ (await apiRequest({ method: "GET", path: "/session" }).catch(() => session()))];
  if (fresh.address === old.address)
    setSession(fresh);
  else
    hooks.sessionEnded();
  return fresh.address === old.address && fresh.csrf !== csrf;
}

/** Fetches the Session resource. */
export async function loadSession() {
  resource = await retrying(() => exchange("/.well-known/jmap", { cache: "no-store" }, response => response.json()));
  latestState = resource.state;
}

/**
 * @param {string} accountId
 * @param {Parameters<typeof downloadUrl>[1]} blob
 * @param {AbortSignal} [signal]
 * @returns {Promise<Blob>}
 */
export function download(accountId, blob, signal) {
  return retrying(() => exchange(downloadUrl(accountId, blob), { signal }, response => response.blob()), signal);
}

/**
 * @param {number} index of an earlier call in the same request
 * @param {Jmap.Method} name its method
 * @param {string} path
 * @returns {Jmap.Reference} for an argument such as "#ids"
 */
export function resultOf(index, name, path) {
  return { resultOf: String(index), name, path };
}

/**
 * Sends calls in one request. `accountId` defaults to the user's own.
 * @template {Jmap.Call[]} const Calls
 * @param {Jmap.ExactCalls<Calls>} calls
 * @param {Options} [options]
 * @returns {Promise<Jmap.Results<Calls>>} the result of each call, followed by those of implicit calls. The first method error is thrown
 */
export function request(calls, { signal, idempotent } = {}) {
  const body = JSON.stringify({
    using: Object.keys(resource.capabilities),
    methodCalls: calls.map(([name, args], i) => [name, { accountId: ownAccount(), ...args }, String(i)]),
  }, (_, value) => typeof value === "string" ? value.toWellFormed() : value);
  /** @returns {Promise<Jmap.Response>} */
  function post() {
    const headers = { "Content-Type": "application/json" };
    const either = AbortSignal.any([AbortSignal.timeout(REQUEST_TIMEOUT_MS), ...signal ? [signal] : []]);
    return exchange(sessionUrl(resource.apiUrl), { method: "POST", headers, body, signal: either }, response => response.json());
  }
  async function attempt() {
    const answer = await post().catch(error => {
      if (error.status === 403)
        emit("refused", error);
      throw error;
    });
    latestState = answer.sessionState;
    const responses = answer.methodResponses;
    const own = calls.map((_, i) => /** @type {typeof responses[0]} */ (responses.find(response => response[2] === String(i))));
    const failed = own.find(([name]) => name === "error");
    if (failed)
      throw problemOf(/** @type {Jmap.MethodError} */ (failed[1]));
    return /** @type {Jmap.Results<Calls>} */ ([...own, ...responses.filter(response => !own.includes(response))].map(([, result]) => result));
  }
  return idempotent || calls.every(([name]) => READ_METHOD.test(name)) ? retrying(attempt, signal) : attempt();
}

/**
 * @template {Jmap.Method} Name
 * @template {Jmap.Args<Name>} const Given
 * @param {Name} name
 * @param {Jmap.ExactArgs<Name, Given>} args
 * @param {Options} [options]
 * @returns {Promise<Jmap.Result<Name, Given>>}
 */
export async function call(name, args, options) {
  const [result] = await request([/** @type {never} */ ([name, args])], options);
  return result;
}

/**
 * @template T
 * @param {T[]} items
 * @returns {T[][]} as many in each as one /set or /get takes
 */
export function batches(items) {
  const size = resource.capabilities["urn:ietf:params:jmap:core"].maxObjectsInSet;
  return Array.from({ length: Math.ceil(items.length / size) }, (_, i) => items.slice(i * size, (i + 1) * size));
}

/**
 * @template {keyof Jmap.Email} Key
 * @param {string} accountId
 * @param {string[]} ids any number
 * @param {readonly Key[]} properties
 * @param {AbortSignal} [signal]
 * @returns {Promise<Jmap.EmailWith<Key>[]>} the Emails that exist
 */
export async function getEmails(accountId, ids, properties, signal) {
  const list = [];
  for (const batch of batches(ids))
    list.push(...(await call("Email/get", { accountId, ids: batch, properties: /** @type {readonly (keyof Jmap.Email)[]} */ (properties) }, { signal })).list);
  return list;
}

/**
 * @param {Jmap.SetResult} result
 * @returns {Jmap.SetResult} the same. Its first SetError is thrown
 */
export function checkSet(result) {
  const [error] = Object.values({ ...result.notCreated, ...result.notUpdated, ...result.notDestroyed });
  if (error)
    throw problemOf(error);
  return result;
}
