// Webmail: the login, and then mail, the calendar, contacts or the settings. docs/internals/webmail.md describes the parts.
//
// Routes after "#/":
//   folder/ACCOUNT/MAILBOX[/EMAIL], search/ACCOUNT/TEXT[/EMAIL]  a list, and mail from it
//   message/ACCOUNT/EMAIL                                        mail, beside the inbox
//   compose/MAILTO                                               a new message
//   contacts/PLACE[/BOOK/CARD]                                   an address book or a group, and a contact
//   settings, or the id of another screen                        the settings

import { hooks, request, session, setSession } from "../lib/api.js";
import { button, errorNotice, row, showError, spinner } from "../lib/components.js";
import { fill, h } from "../lib/dom.js";
import { languageFor, setLanguage, t } from "../lib/i18n.js";
import { Shell, currentPath, isOutage } from "../lib/shell.js";
import { hasPendingChanges, settled } from "./cache.js";
import { emit, on } from "./events.js";
import { Frame, lastRoutes } from "./frame.js";
import { install } from "./install.js";
import { loadSession, ownAccount } from "./jmap.js";
import { followChanges } from "./live.js";
import { loadMailboxes } from "./mailboxes.js";
import { forgetNotifications, watchForNewMail } from "./notifications.js";
import { composer, reader, section } from "./parts.js";
import { followPreferences, isLanguageKept, preference, publishLanguage } from "./preferences.js";
import { handleKey } from "./shortcuts.js";
import { hasUnsavedInput, resumeEditors, suspendEditors } from "./unsaved.js";
import { Workspace } from "./workspace.js";

const MAIL_ROUTES = ["", "folder", "search", "message", "compose"];
const firstLanguage = language();
let hasShownMail = false;

class MailShell extends Shell {
  /** The user whose mail is in memory. */
  address = "";
  /** @type {Promise<void> | undefined} */
  connecting;
  /** Aborts when the login ends. */
  login = new AbortController();
  /** @type {{section: import("./frame.js").Section, view?: import("./frame.js").View} | undefined} */
  shown;
  isRestarting = false;
  endedText = t("Your session has ended. Sign in again to continue. Drafts are kept, but other unsaved changes were not made.");

  leave() {
    suspendEditors();
    super.leave();
    this.shown = undefined;
  }

  /** @param {HTMLElement} content */
  showAlone(content) {
    this.login.abort();
    this.connecting = undefined;
    super.showAlone(content);
  }

  /** @param {string} message */
  showLogin(message) {
    super.showLogin(hasUnsavedInput() ? t("Your session has ended. Sign in again, and then continue your unsaved edit in this tab.") : message);
  }

  /** Continues an edit with the same user's login from another tab. */
  async adoptLogin() {
    const isWaiting = () => !this.signedIn && hasUnsavedInput();
    const login = isWaiting() && await request({ method: "GET", path: "/session" }).catch(() => undefined);
    if (login && /** @type {ReturnType<typeof session>} */ (login).address === this.address && isWaiting()) {
      setSession(login);
      this.enter();
    }
  }

  async connect() {
    const { signal } = this.login = new AbortController();
    fill(this.root, spinner());
    on("refused", error => this.showFailure(error), signal);
    await loadSession();
    await Promise.all([loadMailboxes(ownAccount()), followPreferences(signal)]);
    applyTheme();
    await applyLanguage();
    followChanges(signal);
    watchForNewMail(signal);
    import("./calendar/reminder_watch.js").then(({ watchReminders }) => watchReminders(signal), console.warn);
  }

  async showRoute() {
    if ((this.address ||= session().address) !== session().address)
      return this.restart();
    try {
      await (this.connecting ??= this.connect());
      if (!this.signedIn)
        return;
      this.showSection(currentSection());
      resumeEditors();
    } catch (error) {
      this.showFailure(error);
    }
  }

  /** @param {unknown} error */
  showFailure(error) {
    if (this.signedIn && isOutage(error))
      this.showOutage();
    else if (this.signedIn)
      this.showAlone(h("main", { class: "entry" }, h("h1", {}, this.application.title),
        errorNotice(error, row(button(t("Try again"), () => location.reload()), button(t("Sign out"), () => this.signOut())))));
  }

  /** Drops the previous user's mail from memory. The next user cannot decline that, and pending writes do not continue in their name. */
  restart() {
    setSession(null);
    this.isRestarting = true;
    history.replaceState(null, "", location.pathname);
    location.reload();
  }

  /** @param {import("./frame.js").Section} name */
  showSection(name) {
    if (this.shown?.section !== name) {
      this.leave();
      const { signal } = this.leaving;
      const frame = new Frame(name, () => this.signOut(), signal);
      this.shown = { section: name, view: name === "mail" ? new Workspace(frame, signal) : undefined };
      fill(this.root, frame.element);
      if (name !== "mail")
        this.loadSection(name, frame, signal);
    }
    this.shown.view?.show(currentPath());
    lastRoutes[name] = location.hash || "#/";
  }

  /**
   * A failure leaves the way to the other sections open.
   * @param {"calendar" | "contacts" | "settings"} name
   * @param {Frame} frame
   * @param {AbortSignal} signal
   */
  async loadSection(name, frame, signal) {
    const title = { calendar: t("Calendar"), contacts: t("Contacts"), settings: t("Settings") }[name];
    const showState = (/** @type {HTMLElement} */ state) => frame.fill(null, h("div", { class: "section-state stack" }, row(frame.menuButton, h("h1", {}, title)), state));
    document.title = `${title} – ${session().address}`;
    showState(spinner());
    try {
      const { open } = await section(name);
      signal.throwIfAborted();
      const view = await open(frame, signal);
      signal.throwIfAborted();
      if (name === "calendar")
        publishLanguage(Boolean(preference("language", "")));
      this.shown = { section: name, view };
      view.show(currentPath());
    } catch (error) {
      showState(errorNotice(error, button(t("Try again"), () => location.reload())));
    }
  }

  async signOut() {
    if (this.signedIn) { // otherwise nothing can be saved, and an open draft stays in the browser
      const work = [settled()];
      emit("logout", { waitUntil: (/** @type {Promise<void>} */ promise) => work.push(promise) });
      await Promise.all(work);
    }
    await super.signOut();
    await forgetNotifications().catch(() => {}); // the server has ended the subscription with the login
    navigator.clearAppBadge?.().catch(() => {});
    this.restart();
  }
}

/** @returns {import("./frame.js").Section} */
function currentSection() {
  const [first = ""] = currentPath();
  return first === "calendar" || first === "contacts" ? first : MAIL_ROUTES.includes(first) ? "mail" : "settings";
}

function applyTheme() {
  document.documentElement.style.colorScheme = preference("theme", "");
}

function language() {
  return languageFor(preference("language", ""));
}

/** After a login. Some texts are fixed when their module loads, so the page is loaded again if that helps and loses nothing. */
async function applyLanguage() {
  if (language() === firstLanguage || hasShownMail)
    return;
  if (isLanguageKept())
    await new Promise(() => location.reload());
  await setLanguage(language());
}

/** The composer is loaded before it is needed, so that it opens during a failover, and before the next key is taken for a shortcut. */
async function loadTheRest() {
  hasShownMail = true;
  (await reader()).prepare();
  const { resume } = await composer();
  if (preference("unfinished", false))
    await resume();
  await install();
}

applyTheme();
on("preferences", applyTheme);
await setLanguage(firstLanguage).catch(showError);
document.addEventListener("keydown", handleKey);
const shell = new MailShell({ title: t("Mail"), groups: [] });
window.addEventListener("beforeunload", event => shell.isRestarting ? event.stopImmediatePropagation() : (hasPendingChanges() || hasUnsavedInput()) && event.preventDefault());
window.addEventListener("focus", () => shell.adoptLogin());
hooks.hasUnsavedInput = hasUnsavedInput;
on("ready", () => loadTheRest().catch(showError));
shell.run();
