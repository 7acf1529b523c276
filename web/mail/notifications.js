// Desktop notifications of new mail in the inbox, while webmail is open but not in front.

import { t } from "../lib/i18n.js";
import { href } from "../lib/shell.js";
import { on } from "./events.js";
import { displayName } from "./format.js";
import { ownAccount, request, resultOf } from "./jmap.js";
import { coalesced } from "./live.js";
import { mailboxByRole } from "./mailboxes.js";
import { preference } from "./preferences.js";

const AT_ONCE_MAX = 3;

/** @returns {boolean} */
export function notificationsAreOn() {
  return preference("notifications", false) && window.Notification?.permission === "granted";
}

/** @param {AbortSignal} signal */
export function watchForNewMail(signal) {
  /** @type {{receivedAt: string, ids: string[]} | undefined} the newest mail at the last look. Several can share a second */
  let known;
  const look = coalesced(async () => {
    if (!notificationsAreOn()) {
      known = undefined;
      return;
    }
    const inbox = mailboxByRole(ownAccount(), "inbox")?.id;
    const [{ ids }, { list }] = await request([
      ["Email/query", { filter: { inMailbox: inbox }, limit: AT_ONCE_MAX }],
      ["Email/get", { "#ids": resultOf(0, "Email/query", "/ids"), properties: ["from", "subject", "receivedAt", "keywords"] }],
    ], { signal });
    const before = known;
    known = { ids, receivedAt: [before?.receivedAt ?? "", ...list.map((/** @type {any} */ item) => item.receivedAt)].sort().at(-1) };
    if (!before || document.hasFocus())
      return;
    const registration = await navigator.serviceWorker.getRegistration();
    for (const item of list)
      if (item.receivedAt >= before.receivedAt && !before.ids.includes(item.id) && !item.keywords.$seen)
        await registration?.showNotification(displayName(item.from?.[0] ?? {}), {
          body: item.subject || t("(no subject)"), tag: item.id, icon: "/assets/mail/icon.svg", data: href("folder", ownAccount(), inbox, item.id),
        });
  }, 1000);
  on("push", ({ accountId, types }) => accountId === ownAccount() && types.includes("EmailDelivery") && look(), signal);
  on("preferences", name => name === "notifications" && look(), signal);
  navigator.serviceWorker?.addEventListener("message", event => { location.hash = event.data; }, { signal });
  look();
}
