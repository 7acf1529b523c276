// The sandboxed frame, in which a message's HTML is parsed and shown. It runs no script, and has a Content Security Policy of its own.

import { h } from "../../lib/dom.js";

// Without allow-scripts, the same origin only lets the application fill and measure the frame. allow-modals is for printing.
const SANDBOX = "allow-same-origin allow-popups allow-popups-to-escape-sandbox allow-modals";

/** @typedef {Window & typeof globalThis} FrameWindow */

/**
 * @param {{title: string, allowRemote?: boolean}} options allowRemote: the frame's policy permits images from other servers
 * @param {(view: FrameWindow | null) => void} onLoad gets the empty page each time that the frame is put into the document;
 *   null if the server did not send it
 * @returns {HTMLIFrameElement}
 */
export function sandboxedFrame({ title, allowRemote }, onLoad) {
  const frame = h("iframe", { sandbox: SANDBOX, title, src: allowRemote ? "/mail/frame-remote" : "/mail/frame" });
  // A proxy's error page has the same origin, but not the policy.
  frame.addEventListener("load", () =>
    onLoad(frame.contentDocument?.querySelector("meta[name=merlion-frame]") ? /** @type {FrameWindow} */ (frame.contentWindow) : null));
  return frame;
}
