// Webmail. docs/internals/webmail.md describes its parts.

import { request, setSession } from "../lib/api.js";
import { fill, h } from "../lib/dom.js";
import { loginPage } from "../lib/login.js";
import { SUMMARY, remember } from "./cache.js";
import { iconButton } from "./icons.js";
import { loadSession, ownAccount, request as jmap, resultOf } from "./jmap.js";
import { loadMailboxes } from "./mailboxes.js";
import { compose, reader } from "./parts.js";
import { handleKey } from "./shortcuts.js";

const root = /** @type {HTMLElement} */ (document.getElementById("root"));

async function showMail() {
  await loadSession();
  const accountId = ownAccount();
  await loadMailboxes(accountId);
  const [, { list }] = await jmap([["Email/query", { limit: 50 }], ["Email/get", { "#ids": resultOf(0, "Email/query", "/ids"), properties: SUMMARY }]]);
  remember(accountId, { emails: list });
  const pane = h("div", { class: "reading" });
  const open = async (/** @type {string} */ emailId) => fill(pane, (await reader()).showMessages({ accountId, emailId, conversation: true }, new AbortController().signal));
  fill(root, h("main", {}, iconButton("edit", "Compose", () => compose()),
    list.map((/** @type {any} */ item) => h("div", { class: "message-row", onclick: () => open(item.id) }, item.subject)), pane));
  document.addEventListener("keydown", handleKey);
}

request({ method: "GET", path: "/session" }).then(value => {
  setSession(value);
  return showMail();
}, () => fill(root, loginPage("Mail", "", showMail)));
