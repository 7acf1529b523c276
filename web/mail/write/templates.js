// Templates: the messages in a top-level folder named "Templates", where Thunderbird keeps them too. Loaded on first use.

import { button, row, whileBusy } from "../../lib/components.js";
import { dialog, formDialog } from "../../lib/dialogs.js";
import { h } from "../../lib/dom.js";
import { t } from "../../lib/i18n.js";
import { movePatch, updateEmails } from "../cache.js";
import { call, checkSet, jmapSession, ownAccount, request, resultOf } from "../jmap.js";
import { TEMPLATES, ensureMailbox, findOrSet, mailboxes } from "../mailboxes.js";
import { sanitizeFragment } from "../read/sanitize.js";
import { notify } from "../toasts.js";
import { bodyElement, elementToText, textToElement } from "./convert.js";
import { emailOf } from "./draft.js";
import { signatureElement, signatureText } from "./identities.js";
import { savedDraft } from "./prefill.js";

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./window.js").Composer} Composer */
/** @typedef {Jmap.EmailWith<"subject" | "preview"> & {accountId: string}} Template */

const LISTED_MAX = 200; // of one account
const HISTORY_HEADER = /^-{5,} ?(Forwarded message|Original Message|转发的邮件|邮件原件|原始邮件) ?-{5,}$/im;
const ATTRIBUTION = /^[^>\n].*[:：](?= ?\n+>)/m;

/** @param {string} accountId */
function folderOf(accountId) {
  return mailboxes(accountId).find(item => !item.parentId && item.name === TEMPLATES && item.myRights.mayReadItems)?.id;
}

/** @returns {Promise<string>} the user's own folder, which is created if there is none */
function ensureFolder() {
  return findOrSet(ownAccount(), () => folderOf(ownAccount()), { create: { new: { name: TEMPLATES, isSubscribed: true } } });
}

/**
 * @param {string} accountId
 * @returns {Promise<Template[]>} the newest ones, by subject
 */
async function templatesOf(accountId) {
  const inMailbox = folderOf(accountId);
  if (!inMailbox)
    return [];
  const [, { list }] = await request([
    ["Email/query", { accountId, filter: { inMailbox }, limit: LISTED_MAX }],
    ["Email/get", { accountId, "#ids": resultOf(0, "Email/query", "/ids"), properties: ["subject", "preview"] }],
  ]);
  return [...list].map(({ id, subject, preview }) => ({ accountId, id, subject, preview })).sort((a, b) => (a.subject ?? "").localeCompare(b.subject ?? ""));
}

/**
 * A reopened draft has no `intro`, and the user may have edited that line.
 * @param {Draft} draft
 * @returns {string | undefined} the line with which the quoted message begins
 */
function introOf({ text, intro, references }) {
  if (intro && text.includes(intro))
    return intro;
  const header = HISTORY_HEADER.exec(text);
  return ((references.length > 0 && ATTRIBUTION.exec(text.slice(0, header?.index))) || header)?.[0] ?? intro;
}

/**
 * @param {Draft} draft
 * @param {Jmap.Identity} identity
 * @returns {Pick<Draft, "text" | "html">} without the signature and the quoted message
 */
function typedPart(draft, identity) {
  const { text, html } = draft;
  const intro = introOf(draft);
  if (html === null) {
    const isBareQuote = draft.references.length > 0 && !(intro && text.includes(intro));
    const typed = isBareQuote ? text.replace(/^>.*\n?/gm, "") : intro ? text.split(intro)[0] : text;
    return { text: typed.replace(signatureText(identity), "").trimEnd(), html };
  }
  const content = bodyElement("div", sanitizeFragment(html, () => null));
  const letters = (/** @type {string | null} */ value) => (value ?? "").replace(/[\s\u200b]/g, "");
  const key = (/** @type {Element} */ block) => `${block.querySelectorAll("img").length} ${letters(block.textContent)}`;
  const [blocks, signature] = [[...content.children], signatureElement(identity)];
  const quoteAt = blocks.findIndex(block => intro && letters(block.textContent).startsWith(letters(intro)));
  for (const block of blocks.filter((other, i) => (quoteAt >= 0 && i >= quoteAt) || (signature && key(other) === key(signature))))
    block.remove();
  if (quoteAt < 0 && draft.references.length > 0)
    content.querySelectorAll("blockquote").forEach(quote => quote.remove());
  while (content.lastElementChild?.matches("div") && content.lastElementChild.getHTML() === "<br>")
    content.lastElementChild.remove();
  for (const image of content.querySelectorAll("img[data-blocked-src]")) {
    image.setAttribute("src", image.getAttribute("data-blocked-src") ?? "");
    image.removeAttribute("data-blocked-src");
  }
  return { text: elementToText(content), html: content.getHTML() };
}

/**
 * Templates of the same subject go to Trash once the new one is stored.
 * @param {Draft} draft
 * @param {Jmap.Identity} identity
 * @param {string} subject
 */
async function store(draft, identity, subject) {
  const folder = await ensureFolder();
  const replaced = (await templatesOf(draft.accountId)).filter(other => other.subject === subject);
  const body = typedPart(draft, identity);
  const email = emailOf({ ...draft, ...body, subject, id: crypto.randomUUID(), to: [], cc: [], bcc: [], inReplyTo: [], references: [] },
    draft.attachments.filter(({ cid }) => !cid || body.html?.includes(cid)));
  checkSet(await call("Email/set", { create: { template: { ...email, mailboxIds: { [folder]: true }, keywords: { $seen: true } } } }));
  for (const { id } of replaced)
    await updateEmails(draft.accountId, { [id]: movePatch(folder, await ensureMailbox(draft.accountId, "trash")) });
}

/** @param {Composer} composer */
export function saveTemplate(composer) {
  const { draft, fields, autosave } = composer;
  return formDialog({
    title: t("Save as template"),
    description: h("p", {}, t("Your text and the attachments are saved in the folder “Templates”. A template with the same subject is replaced.")),
    fields: [{ name: "subject", label: t("Subject of the template"), required: true, value: draft.references.length > 0 ? "" : fields.subject.value }],
    submit: t("Save"),
    // In turn, because saving the draft gives its attachments other blob ids.
    onSubmit: ({ subject = "" }) => autosave.inTurn(async () => {
      await composer.completeAttachments();
      await store(draft, fields.identity, subject);
      notify(t("Template saved."));
    }),
  });
}

/**
 * Inserts the text at the cursor, adds the attachments, and fills an empty subject. The editor must be able to take the focus.
 * @param {Composer} composer
 * @param {Draft} template
 */
async function insert({ attachments, autosave, body, fields }, template) {
  await attachments.addStored(template.attachments.map(part => body.rich ? part : { ...part, cid: undefined }));
  fields.subject.value ||= template.subject;
  body.focus();
  if (body.rich)
    body.rich.squire?.insertHTML(template.html ?? textToElement(template.text).getHTML());
  else
    body.plain.setRangeText(template.text, body.plain.selectionStart, body.plain.selectionEnd, "end");
  autosave.changed();
}

/**
 * Offers the templates of the user and of shared mailboxes.
 * @param {Composer} composer
 */
export async function insertTemplate(composer) {
  const { accounts } = jmapSession();
  const all = (await Promise.all(Object.keys(accounts).map(templatesOf))).flat();
  /** @type {Draft | undefined} */
  let chosen;
  await dialog(t("Insert template"), close => {
    /** @type {HTMLElement} */
    const list = h("div", { class: "templates" }, all.map(({ accountId, id, subject, preview }) => h("button", { type: "button", onclick: () => whileBusy(list, async () => {
      chosen = await savedDraft([composer.fields.identity], accountId, id);
      close();
    }) }, h("bdi", {}, subject || t("(no subject)")), h("bdi", { class: "help" }, accountId !== ownAccount() && `${accounts[accountId].name} · `, preview))));
    return h("div", { class: "stack" }, all.length > 0 ? list : h("p", {}, t("There are no templates yet. Write a message, and choose “Save as template”.")),
      row(button(t("Cancel"), close)));
  });
  if (chosen)
    await insert(composer, chosen);
}
