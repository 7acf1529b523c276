// The client of the HTTP API. Operations are called by name; their routes come with the session.

import { translateError } from "./errors.js";
import { t } from "./i18n.js";

const PREFIX = "/api/v1";
const PARTLY_DONE = 424; // the body is the result, and its member `incomplete` says what is missing
const UNREAD_BODY_BYTES = 64 * 1024;
const RETRY_DELAYS_MS = [250, 500, 1000, 2000, 3000]; // a load balancer needs a moment to notice that a node is gone

/** @typedef {{method: string, path: string, readOnly?: boolean, preview?: boolean}} Route readOnly: the request changes nothing, whatever its method */
/**
 * @typedef {object} Session
 * @property {string} id
 * @property {string} address
 * @property {string} name
 * @property {string} role
 * @property {string[] | null} domains null if the role holds in all domains
 * @property {string} csrf
 * @property {boolean} totp
 * @property {boolean} must_enroll the login can only set up a second factor
 * @property {"local" | "directory"} password
 * @property {"password" | "oidc"} login
 * @property {Record<string, Route>} operations
 */
/**
 * @typedef {object} CallOptions
 * @property {(progress: Api.Progress) => void} [onProgress] asks for progress events
 * @property {AbortSignal} [signal]
 * @property {(response: Response) => Promise<object>} [read] makes the result of a successful response that is not JSON
 * @property {boolean} [readOnly] of `call`: with these arguments the operation only shows a setting, so it may be repeated
 * @property {boolean} [confirmed] of `call`: the user has seen what the operation affects, and is not asked again
 * @property {() => Promise<void>} [precondition] of `call`: throws to prevent it, and runs again after re-authentication
 */

/** A refusal by the server, or a failure to reach it (status 0). */
export class Problem extends Error {
  /**
   * @param {number} status
   * @param {string} code
   * @param {string} detail
   * @param {string} [hint]
   */
  constructor(status, code, detail, hint = "") {
    super(detail);
    this.status = status;
    this.code = code;
    this.hint = hint;
  }
}

/**
 * The server words its errors for operators.
 * @param {Record<string, string>} texts replacements by error code
 * @returns {(error: unknown) => never} a handler for `catch`
 */
export function reword(texts) {
  return error => {
    throw error instanceof Problem && texts[error.code] ? new Problem(error.status, error.code, texts[error.code]) : error;
  };
}

/** What the shell does when the user must be asked or told. `reauthenticate` and `approve` resolve to false if the user declines. */
export const hooks = {
  sessionEnded: () => {},
  enrollmentRequired: () => {},
  changedInOneZone: () => {},
  partlyDone: (/** @type {string[]} */ _missing, /** @type {boolean} */ _isChange) => {},
  hasUnsavedInput: () => false,
  reauthenticate: () => Promise.resolve(false),
  approve: (/** @type {() => Promise<Api.Result<"preview">>} */ _preview) => Promise.resolve(true),
};

/** @type {Session | null} */
let current = null;

/** @param {unknown} value */
export function setSession(value) {
  current = /** @type {Session | null} */ (value);
}

/** @returns {Session} */
export function session() {
  if (!current)
    throw new Problem(401, "denied", t("You are not signed in."));
  return current;
}

/**
 * @param {Api.Operation} operation
 * @returns {boolean} whether the user's role includes the operation
 */
export function can(operation) {
  return Boolean(current?.operations[operation]);
}

/**
 * @param {Route} route
 * @returns {boolean}
 */
function isRead(route) {
  return route.method === "GET" || Boolean(route.readOnly);
}

/**
 * @param {Route} route
 * @param {object} args
 * @returns {{url: string, body: string | undefined}}
 */
function encode(route, args) {
  const rest = Object.fromEntries(Object.entries(args).filter(([, value]) => value !== undefined && value !== null));
  const path = route.path.replace(/\{(\w+)\}/g, (_, name) => {
    const value = rest[name] ?? "";
    delete rest[name];
    return encodeURIComponent(value);
  });
  const url = path.startsWith(PREFIX) ? path : PREFIX + path;
  if (route.method !== "GET" && route.method !== "DELETE")
    return { url, body: JSON.stringify(rest) };
  const query = Object.entries(rest).flatMap(([name, value]) => [value].flat().map(item => `${name}=${encodeURIComponent(item)}`));
  return { url: query.length ? `${url}?${query.join("&")}` : url, body: undefined };
}

/**
 * @param {number} status
 * @param {{code?: string, detail?: string, hint?: string}} body
 * @param {string} [path] of the route
 * @returns {Problem}
 */
function problemOf(status, body, path = "") {
  const { code = "unavailable", detail = t("The server answered with status {status}.", { status }), hint } = body;
  return new Problem(status, code, ...translateError(path.replace(PREFIX, ""), code, detail, hint ?? ""));
}

/**
 * Reads server-sent events until the result or the end of the stream.
 * @param {ReadableStream<any>} stream
 * @param {(event: string, data: object) => void} onEvent
 * @returns {Promise<object>}
 */
async function readEvents(stream, onEvent) {
  const reader = stream.pipeThrough(new TextDecoderStream()).getReader();
  let pending = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const blocks = (pending + chunk.value).split("\n\n");
    pending = blocks.pop() ?? "";
    for (const block of blocks) {
      const lines = block.split("\n");
      const values = (/** @type {string} */ field) => lines.filter(line => line.startsWith(field)).map(line => line.slice(field.length).trim());
      const [event] = values("event:");
      if (!event)
        continue;
      const data = JSON.parse(values("data:").join("\n"));
      if (event === "result")
        return data ?? {};
      if (event === "problem")
        throw problemOf(data.status, data);
      onEvent(event, data);
    }
  }
  throw new TypeError("the event stream ended early");
}

/**
 * One attempt.
 * @param {Route} route
 * @param {object} args
 * @param {AbortSignal | undefined} signal
 * @param {(event: string, data: object) => void} [onEvent]
 * @param {CallOptions["read"]} [read]
 * @returns {Promise<Api.Remarks>}
 */
async function send(route, args, signal, onEvent, read) {
  const { url, body } = encode(route, args);
  const headers = new Headers({ Accept: onEvent ? "text/event-stream" : "application/json" });
  if (body !== undefined)
    headers.set("Content-Type", "application/json");
  if (current && route.method !== "GET")
    headers.set("X-CSRF-Token", current.csrf);
  try {
    const response = await fetch(url, { method: route.method, headers, body, signal });
    if (response.status === PARTLY_DONE)
      return await response.json();
    if (!response.ok)
      throw problemOf(response.status, await response.json().catch(() => ({})), route.path);
    if (read)
      return await read(response);
    if (onEvent && response.body && response.headers.get("Content-Type")?.startsWith("text/event-stream"))
      return await readEvents(response.body, onEvent);
    return response.status === 204 ? {} : await response.json() ?? {};
  } catch (error) {
    if (error instanceof Problem || signal?.aborted)
      throw error;
    const hint = isRead(route) ? "" : t("The change may have been made. Check before you try again.");
    throw new Problem(0, "network", t("The server cannot be reached."), hint);
  }
}

/**
 * @param {number} ms
 * @returns {Promise<void>}
 */
function sleep(ms) {
  return new Promise(resolve => setTimeout(resolve, ms));
}

/**
 * Sends a request to a route. Reads are repeated while the node is unreachable; changes never are.
 * @template [Result=unknown]
 * @param {Route} route
 * @param {Record<string, unknown>} [args]
 * @param {CallOptions} [options]
 * @returns {Promise<Result>}
 */
export async function request(route, args = {}, { onProgress, signal, read } = {}) {
  // A node refuses a large body of an expired login without reading it, and a browser then reports only a broken connection.
  if (new Blob([encode(route, args).body ?? ""]).size > UNREAD_BODY_BYTES)
    await request({ method: "GET", path: "/session" }, {}, { signal });
  for (let attempt = 0; ; attempt++) {
    try {
      const result = await send(route, args, signal, onProgress && ((_, data) => onProgress(data)), read);
      if (result?.one_zone && !args.dry_run)
        hooks.changedInOneZone();
      if (result?.incomplete && !("refusal" in result)) // the operation itself reports what its preview has foreseen
        hooks.partlyDone(result.incomplete, !isRead(route) && !args.dry_run);
      return /** @type {Result} */ (result);
    } catch (error) {
      const unreachable = error instanceof Problem && [0, 502, 504].includes(error.status);
      if (!unreachable || !isRead(route) || attempt === RETRY_DELAYS_MS.length)
        throw error;
      await sleep(RETRY_DELAYS_MS[attempt]);
    }
  }
}

/** Tells an ended session from a wrong password in an operation's arguments, which has the same status. */
async function checkSession() {
  try {
    await request({ method: "GET", path: "/session" });
  } catch (error) {
    if (error instanceof Problem && error.status === 401)
      hooks.sessionEnded();
  }
}

/**
 * What an operation would destroy, and whom it would lock out.
 * @param {Api.Operation} operation
 * @param {object} args
 * @returns {Promise<Api.Result<"preview">>}
 */
export function preview(operation, args) {
  return call("preview", { ...args, operation }, { readOnly: true });
}

/**
 * Runs an operation. Before that, it asks the user to approve its preview, if it has one, and to authenticate again if the server
 * requires it. Arguments that are undefined or null are left out.
 * @template {Api.Operation} Name
 * @param {Name} operation
 * @param {Api.Args<Name>} [given]
 * @param {CallOptions} [options]
 * @returns {Promise<Api.Result<Name>>}
 */
export async function call(operation, given, options = {}) {
  const args = /** @type {Record<string, unknown>} */ (given ?? {});
  const route = session().operations[operation];
  if (!route)
    throw new Problem(403, "denied", t("Your role does not allow this."));
  const onlyShows = options.readOnly || args.dry_run || (`${operation} show` in session().operations && Object.keys(args).length === 1);
  if (route.preview && !onlyShows && !options.confirmed && !await hooks.approve(() => preview(operation, args)))
    throw new Problem(403, "canceled", t("Nothing was changed."));
  await options.precondition?.();
  try {
    return await request({ ...route, readOnly: options.readOnly }, args, options);
  } catch (error) {
    if (error instanceof Problem && error.status === 401)
      await checkSession();
    if (error instanceof Problem && error.code === "enrollment-required")
      hooks.enrollmentRequired();
    if (!(error instanceof Problem) || error.code !== "reauthentication-required")
      throw error;
    if (!await hooks.reauthenticate())
      throw new Problem(403, "canceled", t("Nothing was changed, because you did not confirm your identity."));
    await options.precondition?.();
    return request(route, args, options);
  }
}

/**
 * Follows an endless event stream until the signal aborts it, reconnecting after failures.
 * @param {"health events"} operation
 * @param {AbortSignal} signal
 * @param {(data: Api.Health) => void} onData
 * @param {(error: unknown) => void} onInterrupted
 */
export async function follow(operation, signal, onData, onInterrupted) {
  for (let failures = 0; !signal.aborted; await sleep(Math.min(500 * failures, 5000))) {
    try {
      await send(session().operations[operation], {}, signal, (_, data) => {
        failures = 0;
        onData(/** @type {Api.Health} */ (data));
      });
    } catch (error) {
      if (error instanceof Problem && error.status === 401)
        await checkSession();
      if (failures > 0 && !signal.aborted) // the server also ends healthy streams from time to time
        onInterrupted(error);
    }
    failures++;
  }
}
