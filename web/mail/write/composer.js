// The entry points for writing: opens composers, and looks after them when the page closes or the user signs out.

import { Problem } from "../../lib/api.js";
import { showError, spinner } from "../../lib/components.js";
import { h } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { on } from "../events.js";
import { ownAccount, retrying } from "../jmap.js";
import { prepareSanitizer } from "../read/sanitize.js";
import { notify } from "../toasts.js";
import { Attachments } from "./attachments.js";
import { Backup } from "./backup.js";
import { identities, identitiesIn } from "./identities.js";
import { newDraft, responseDraft, savedDraft } from "./prefill.js";
import { fileAsSent, submissionsOf } from "./send.js";
import { writingSettings } from "./settings.js";
import { Composer, composers, dock } from "./window.js";

/** @typedef {import("./draft.js").Draft} Draft */
/**
 * @typedef {object} Request
 * @property {"reply" | "replyAll" | "forward" | "forwardAttached" | "draft"} [mode] none for a new message
 * @property {string} [accountId] of the Email, or in which a new message is begun
 * @property {string} [emailId] the message that is answered or forwarded, or the draft
 * @property {string} [mailto] a mailto: URL
 */

const RESUME_MS = 3600 * 1000;
const STRAYS_MS = 60 * 1000; // later, an unknown version of a draft may be the work of another client

/** @type {Set<string>} drafts whose composer is loading */
const opening = new Set();

/**
 * A page that was closed while it was sending may have left the sent message in Drafts.
 * @param {Jmap.Identity[]} all
 * @param {string} accountId
 * @param {string} emailId
 * @returns {Promise<Draft | null>} null if it has been sent
 */
async function unsentDraft(all, accountId, emailId) {
  const [draft, { list }] = await Promise.all([savedDraft(all, accountId, emailId), submissionsOf(ownAccount(), [emailId])]);
  if (!list.some(item => item.undoStatus !== "canceled"))
    return draft;
  if (draft.versions.length > 0)
    await fileAsSent(accountId, emailId);
  notify(t("This message has already been sent or scheduled."));
  return null;
}

/**
 * @param {(all: Jmap.Identity[]) => Promise<Draft | null>} makeDraft
 * @param {Backup} backup
 * @param {boolean} [fresh] fetch the identities again: no push tells that a personal alias has become a list
 * @returns {Promise<Composer | null>}
 */
async function open(makeDraft, backup, fresh) {
  const opener = document.activeElement;
  // It takes the focus at once, so that the first letters of a reply are not taken for shortcuts.
  const placeholder = h("section", { class: "composer minimized", role: "dialog", "aria-label": t("New message"), tabindex: -1 }, spinner(t("Loading…")));
  if (!dock.isConnected)
    document.body.append(dock);
  dock.append(placeholder);
  placeholder.focus();
  try {
    const [all] = await Promise.all([identities({ fresh }), retrying(() => prepareSanitizer().catch(() => {
      throw new Problem(0, "network", t("The server cannot be reached."));
    }))]);
    const draft = await makeDraft(all);
    if (!draft)
      return null;
    const attachments = new Attachments(draft.accountId, draft.attachments);
    await attachments.loadImages();
    const composer = new Composer(draft, { identities: all, attachments, backup, opener });
    composer.open();
    return composer;
  } finally {
    placeholder.remove();
  }
}

/** @param {Request} request */
export async function compose({ mode, accountId = ownAccount(), emailId = "", mailto }) {
  const existing = mode === "draft" && [...composers].find(({ draft }) => draft.versions.includes(emailId));
  const key = `${mode}/${emailId}/${mailto}`;
  if (existing)
    return existing.show();
  if (opening.has(key))
    return;
  opening.add(key);
  const backup = await Backup.create();
  let composer;
  try {
    composer = await open(async all =>
      !mode ? newDraft(identitiesIn(all, accountId)[0], mailto)
        : mode === "draft" ? unsentDraft(all, accountId, emailId) : responseDraft(all, mode, accountId, emailId), backup, Boolean(mode));
    composer?.autosave.backUp();
    document.querySelector(`.message-card[data-email="${CSS.escape(emailId)}"]`)?.scrollIntoView({ block: "nearest" }); // its pane has shrunk
  } finally {
    opening.delete(key);
    if (!composer)
      backup.remove();
  }
}

/** @param {Backup} backup */
async function reopen(backup) {
  const { draft, at = 0, emailId = "" } = backup.read();
  // Much later, the user may no longer want it sent. If it has been sent, resuming only finds that out.
  if (draft?.sending && Date.now() - at > RESUME_MS && (await submissionsOf(draft.accountId, [draft.sending.emailId])).list.length === 0)
    delete draft.sending;
  const composer = await open(async all => {
    if (draft)
      return { ...draft, hasStrays: Date.now() - at < STRAYS_MS };
    const saved = await unsentDraft(all, ownAccount(), emailId).catch(error => error.code === "notFound" ? null : Promise.reject(error));
    return saved?.versions.length ? saved : null;
  }, backup);
  if (!composer)
    backup.remove();
  else if (draft?.sending)
    composer.resumeSending();
  else if (draft)
    composer.autosave.changed();
}

/** Reopens what was being written or sent when the page was last closed. */
export async function resume() {
  for (const backup of await Backup.abandoned())
    await reopen(backup).catch(showError);
}

/** @type {import("../../lib/shell.js").Screen[]} */
export const settingsScreens = [{ id: "writing", title: t("Writing"), render: writingSettings }];

document.addEventListener("visibilitychange", () => {
  for (const { autosave } of document.hidden ? composers : []) {
    autosave.backUp();
    autosave.save().catch(() => {}); // its timer is still running
  }
});

window.addEventListener("beforeunload", event => {
  for (const { autosave, attachments, busyText } of composers) {
    autosave.backUp();
    if (autosave.isDirty() || attachments.isUploading() || busyText)
      event.preventDefault();
  }
});

// A tab that was closed after this one had loaded may have left the only copy of a draft.
on("logout", ({ waitUntil }) => waitUntil(resume().then(() => Promise.all([...composers].map(composer => composer.close()))).then(closed => {
  if (closed.includes(false))
    throw new Problem(400, "unsaved", t("A message is not saved or sent yet. Finish or discard it before you sign out."));
  Backup.removeAll();
})));
