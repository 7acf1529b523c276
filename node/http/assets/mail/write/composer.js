// Writes and sends a message.

/**
 * @typedef {object} Request
 * @property {"reply" | "replyAll" | "forward" | "draft"} [mode] none for a new message
 * @property {string} [accountId]
 * @property {string} [emailId] the message that is answered or forwarded, or the draft
 * @property {string} [mailto] a mailto: URL
 */

/** @param {Request} _request */
export async function compose(_request) {}

/** Reopens what was being written or sent when the page was last closed. */
export async function resume() {}

/** @type {import("../../lib/shell.js").Screen[]} */
export const settingsScreens = [];
