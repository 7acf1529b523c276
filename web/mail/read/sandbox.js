// The sandboxed frame, in which a message's HTML is parsed and shown. It runs no script, and has a Content Security Policy of its own.

import { h } from "../../lib/dom.js";

// The same origin lets the application fill and measure the frame. allow-modals is for printing.
const SANDBOX = "allow-same-origin allow-popups allow-popups-to-escape-sandbox allow-modals";

const SPARE_DELAY_MS = 200; // loading a frame would delay the painting of the message that took the last one

/** @typedef {Window & typeof globalThis} FrameWindow */
/**
 * @typedef {object} Options
 * @property {string} title
 * @property {boolean} [allowRemote] the frame's policy permits images from other servers
 * @property {boolean} [needsEvents] the application listens in the frame. Only for sanitized content
 */
/**
 * Gets the empty page each time that the frame is put into the document; null if the server did not send it.
 * @typedef {(view: FrameWindow | null, frame: HTMLIFrameElement) => void} OnLoad
 */

/** @typedef {{frame: HTMLIFrameElement, isLoaded: boolean, onLoad?: OnLoad}} Spare a frame that has shown nothing yet */
/** @type {Spare | undefined} */
let spare;
/** @type {boolean | undefined} */
let isMuted;

/**
 * WebKit calls no listener in a frame without allow-scripts, not even the application's. There, a frame that needs events gets that flag,
 * and its Content Security Policy alone forbids scripts.
 * @returns {boolean}
 */
function sandboxMutesListeners() {
  if (isMuted === undefined) {
    const frame = document.head.appendChild(h("iframe", { sandbox: SANDBOX, hidden: true }));
    isMuted = true;
    frame.contentDocument?.addEventListener("probe", () => { isMuted = false; });
    frame.contentDocument?.dispatchEvent(new Event("probe"));
    frame.remove();
  }
  return isMuted;
}

/**
 * @param {Options} options
 * @param {OnLoad} onLoad
 * @returns {HTMLIFrameElement}
 */
export function sandboxedFrame({ title, allowRemote, needsEvents }, onLoad) {
  const src = allowRemote ? "/mail/frame-remote" : "/mail/frame";
  const policy = needsEvents && sandboxMutesListeners() ? { sandbox: `${SANDBOX} allow-scripts`, src: `${src}-events` } : { sandbox: SANDBOX, src };
  const frame = h("iframe", { ...policy, title });
  // A proxy's error page has the same origin, but not the policy. A named element can hide a method of its document.
  const hasPolicy = () => frame.contentDocument && Document.prototype.querySelector.call(frame.contentDocument, "meta[name=merlion-frame]");
  frame.addEventListener("load", () => onLoad(hasPolicy() ? /** @type {FrameWindow} */ (frame.contentWindow) : null, frame));
  return frame;
}

/** Loads a frame for the next message, in browsers that can move one without loading it again. */
export function prepareFrame() {
  if (spare || !("moveBefore" in Element.prototype))
    return;
  /** @type {Spare} */
  const made = spare = { isLoaded: false, frame: sandboxedFrame({ title: "", needsEvents: true }, (view, frame) => {
    if (made.onLoad)
      return made.onLoad(view, frame);
    made.isLoaded = Boolean(view);
    if (!view) {
      frame.remove();
      spare = undefined;
    }
  }) };
  made.frame.hidden = true;
  document.head.append(made.frame);
}

/**
 * Appends the prepared frame if it fits, and otherwise a new one. No frame shows a second message.
 * @param {HTMLElement} parent
 * @param {Options} options
 * @param {OnLoad} onLoad
 */
export function appendFrame(parent, options, onLoad) {
  setTimeout(prepareFrame, SPARE_DELAY_MS);
  if (!spare?.isLoaded || options.allowRemote || !parent.isConnected)
    return parent.append(sandboxedFrame({ ...options, needsEvents: true }, onLoad));
  const { frame } = Object.assign(spare, { onLoad });
  spare = undefined;
  /** @type {any} */ (parent).moveBefore(Object.assign(frame, { title: options.title, hidden: false }), null);
  onLoad(/** @type {FrameWindow} */ (frame.contentWindow), frame);
}
