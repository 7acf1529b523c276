// Events between the parts of webmail, with their details:
//
//   emails {accountId}             Cached Emails or Threads may have changed. Compare email() and thread() with what is shown.
//   calendar, contacts, mailboxes  These have changed in this page.
//   push {accountId, types}        The server reports new states of these types, such as Identity.
//   connection (boolean)           The cluster has begun or ceased to answer.
//   preferences (the name)         A preference is set, or has changed on the server.
//   refused (the error)            A JMAP request got status 403, as when webmail is turned off. The page shows only the error.
//   ready                          The first list is shown. The reader and the composer load then.
//   logout {waitUntil(promise)}    The user signs out. Listeners save their work and remove mail from the browser's storage.

/** @typedef {"mailboxes" | "emails" | "calendar" | "contacts" | "push" | "connection" | "preferences" | "ready" | "refused" | "logout"} Name */

const target = new EventTarget();

/**
 * @param {Name} name
 * @param {(detail: any) => unknown} listener
 * @param {AbortSignal} [signal] removes the listener
 */
export function on(name, listener, signal) {
  target.addEventListener(name, event => listener(/** @type {CustomEvent} */ (event).detail), { signal });
}

/**
 * @param {Name} name
 * @param {unknown} [detail]
 */
export function emit(name, detail) {
  target.dispatchEvent(new CustomEvent(name, { detail }));
}
