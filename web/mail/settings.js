// The settings: webmail's own, the composer's, the calendar's, and the pages of self-service.

import { accountGroups } from "../account/screens.js";
import { Problem } from "../lib/api.js";
import { button, card, page, row, showError, showWarning } from "../lib/components.js";
import { fill, h } from "../lib/dom.js";
import { field } from "../lib/forms.js";
import { t } from "../lib/i18n.js";
import { href } from "../lib/shell.js";
import { calendarScreen } from "./calendar/settings.js";
import { choice } from "./choice.js";
import { delegatesScreen } from "./dav/settings.js";
import { lastRoutes } from "./frame.js";
import { showShortcuts } from "./help.js";
import { applyNotifications, notificationsAreOn, pushKey } from "./notifications.js";
import { composer } from "./parts.js";
import { publishLanguage, setPreference } from "./preferences.js";

/** @returns {HTMLElement} */
function notificationChoice() {
  const { element, control, read } = field({ name: "notifications", type: "checkbox", label: t("Notify me of new mail"), value: notificationsAreOn(),
    help: pushKey() ? t("Only in this browser. Also with webmail closed, as long as you are signed in.")
      : t("Only in this browser, while webmail is open in the background.") });
  control.addEventListener("change", async () => {
    const isRefused = read() && await window.Notification?.requestPermission() !== "granted";
    if (isRefused)
      showError(new Problem(403, "denied", t("The browser does not allow notifications from this site. Allow them in its settings.")));
    setPreference("notifications", /** @type {HTMLInputElement} */ (control).checked = read() && !isRefused);
    if (!await applyNotifications() && notificationsAreOn() && pushKey())
      showWarning(t("Push does not reach this browser, so you are notified only while webmail is open."));
  });
  return element;
}

/** @type {import("../lib/shell.js").Screen} */
const generalScreen = {
  id: "settings",
  title: t("General"),
  render: () => page({ title: t("General"), description: t("These choices apply in every browser in which you sign in.") },
    card({ title: t("Appearance") },
      choice({ name: "language", type: "select", label: t("Language"), value: "",
        options: [["", t("As the browser")], ["en", "English"], ["zh-Hans", "简体中文"]] }, () => {
        publishLanguage(true);
        location.reload();
      }),
      choice({ name: "theme", type: "select", label: t("Theme"), value: "", options: [["", t("As the system")], ["light", t("Light")], ["dark", t("Dark")]] })),
    card({ title: t("Reading") },
      choice({ name: "conversations", type: "checkbox", label: t("Group messages into conversations"), value: true }),
      notificationChoice(),
      choice({ name: "shortcuts", type: "checkbox", label: t("Use keyboard shortcuts"), value: true }),
      row(button(t("Keyboard shortcuts"), showShortcuts), "registerProtocolHandler" in navigator &&
        button(t("Open email links here"), () => navigator.registerProtocolHandler("mailto", "/mail/#/compose/%s"))))),
};

/**
 * @param {import("./frame.js").Frame} frame
 * @param {AbortSignal} signal
 * @returns {Promise<import("./frame.js").View>}
 */
export async function open(frame, signal) {
  const [account, mail, security] = accountGroups;
  const groups = [{ screens: [generalScreen, ...account.screens] }, { ...mail, screens: [...(await composer()).settingsScreens, ...mail.screens] },
    { title: t("Calendar"), screens: [calendarScreen, delegatesScreen] }, security];
  const links = h("div", { class: "folders" }, groups.map(({ title, screens }) =>
    [title && h("p", {}, title), h("ul", {}, screens.map(screen => h("li", {}, h("a", { href: href(screen.id) }, screen.title))))]));
  const content = h("div", { class: "settings-content" });
  let leaving = new AbortController();
  signal.addEventListener("abort", () => leaving.abort());
  frame.fill([h("a", { class: "back", href: lastRoutes.mail }, t("Back to mail")), links],
    h("div", { class: "settings" }, h("div", { class: "settings-head" }, frame.menuButton, t("Settings")), content));
  return { show([id, ...path]) {
    const screen = groups.flatMap(group => group.screens).find(other => other.id === id) ?? generalScreen;
    leaving.abort();
    leaving = new AbortController();
    document.querySelectorAll("dialog").forEach(dialog => dialog.close());
    for (const link of links.querySelectorAll("a"))
      link.ariaCurrent = link.hash === href(screen.id) ? "page" : null;
    fill(content, screen.render(path, leaving.signal)).scrollTop = 0;
    document.title = `${screen.title} – ${t("Settings")}`;
    content.querySelector("h1")?.focus({ preventScroll: true });
  } };
}
