// The frame around all screens: login, navigation and routing by the fragment of the URL.

import { Problem, can, hooks, request, session, setSession } from "./api.js";
import { button, empty, errorNotice, notice, page, showPartlyDone, showWarning } from "./components.js";
import { approve } from "./dialogs.js";
import { fill, h } from "./dom.js";
import { enrollmentPage } from "./enrollment.js";
import { t } from "./i18n.js";
import { brand, fetchBranding, linkPage, loginPage, reauthenticate } from "./login.js";

/**
 * @typedef {object} Screen
 * @property {string} id the first segment of the fragment: "users" handles #/users and #/users/ann%40example.org
 * @property {string} title in the navigation
 * @property {Api.Operation} [needs] an operation without which the screen is hidden
 * @property {() => boolean} [shown] a further condition
 * @property {(path: string[], signal: AbortSignal) => HTMLElement} render returns a `page`. path: the decoded segments after the
 *   id; signal: aborts when the user leaves the screen
 */
/**
 * @typedef {object} Application
 * @property {string} title
 * @property {{title?: string, screens: Screen[]}[]} groups
 * @property {boolean} [needsRole] users without a role are sent to self-service
 * @property {{label: string, href: string}} [link] to another application
 * @property {{label: string, href: string}} [back] a link above the navigation
 */

const OUTAGE_RETRY_MS = 3000;

/**
 * @param {unknown} error
 * @returns {boolean} whether the server or its cluster is away
 */
export function isOutage(error) {
  return error instanceof Problem && [0, 502, 503, 504].includes(error.status);
}

/**
 * @param {...string} segments
 * @returns {string} the link to a screen, such as href("users", address)
 */
export function href(...segments) {
  return `#/${segments.map(encodeURIComponent).join("/")}`;
}

/** @param {...string} segments */
export function navigate(...segments) {
  location.hash = href(...segments);
}

/** @returns {string[]} */
export function currentPath() {
  try {
    return location.hash.split("/").slice(1).filter(Boolean).map(decodeURIComponent);
  } catch {
    return [];
  }
}

/** Shows one application: the console or self-service. Webmail extends it. */
export class Shell {
  /** @param {Application} application */
  constructor(application) {
    this.application = application;
    this.root = /** @type {HTMLElement} */ (document.getElementById("root"));
    this.leaving = new AbortController();
    /** @type {{screens: Screen[], main: HTMLElement, sidebar: HTMLElement, menu: HTMLElement} | null} */
    this.frame = null;
    this.enrolling = false;
    this.signedIn = false;
    this.endedText = t("Your session has ended, and unsaved changes were not made. Sign in again.");
  }

  run() {
    hooks.sessionEnded = () => (this.signedIn || this.enrolling) && this.showLogin(this.endedText);
    hooks.enrollmentRequired = () => void this.start();
    hooks.changedInOneZone = () =>
      showWarning(t("This change is in effect, but only one data center has it so far. If that one fails, you may have to make the change again."));
    hooks.partlyDone = showPartlyDone;
    hooks.reauthenticate = reauthenticate;
    hooks.approve = approve;
    window.addEventListener("hashchange", () => currentPath()[0] === "link" ? this.start() : this.signedIn && this.showRoute());
    this.start();
  }

  /** Stops what the present screen does in the background. */
  leave() {
    this.leaving.abort();
    this.leaving = new AbortController();
    for (const dialog of document.querySelectorAll("dialog"))
      dialog.close();
  }

  /** @param {HTMLElement} content a page without navigation */
  showAlone(content) {
    this.leave();
    this.frame = null;
    this.enrolling = this.signedIn = false;
    document.title = this.application.title;
    fill(this.root, content).querySelector("input")?.focus();
  }

  /** @param {string} message */
  showLogin(message) {
    setSession(null);
    this.showAlone(loginPage(this.application.title, message, () => this.enter()));
  }

  /** @returns {Promise<void>} */
  async start() {
    const [first, detail] = currentPath();
    if (first === "link" || first === "login-failed")
      history.replaceState(null, "", location.pathname); // keeps the link's secret out of the history
    if (first === "link")
      return this.showAlone(linkPage(detail ?? "", () => this.start()));
    if (first === "login-failed")
      return this.showLogin(detail === "unavailable" ? t("Single sign-on is unavailable. Try again later.") : t("Single sign-on did not succeed."));
    try {
      setSession(await request({ method: "GET", path: "/session" }));
    } catch (error) {
      if (error instanceof Problem && error.status === 401)
        return this.showLogin("");
      if (isOutage(error))
        return this.showOutage();
      return this.showAlone(h("main", { class: "entry" }, h("h1", {}, this.application.title), errorNotice(error, button(t("Try again"), () => this.start()))));
    }
    return this.enter();
  }

  /** Starts again by itself. */
  showOutage() {
    this.showAlone(h("main", { class: "entry" }, h("h1", {}, this.application.title),
      notice("warning", t("The mail service is interrupted. This page continues by itself when it is back, and drafts are kept.")),
      button(t("Try again"), () => this.start())));
    const timer = setTimeout(() => this.start(), OUTAGE_RETRY_MS);
    this.leaving.signal.addEventListener("abort", () => clearTimeout(timer));
  }

  async signOut() {
    await request({ method: "DELETE", path: "/session" }).catch(error => {
      if (error.status !== 401)
        throw error;
    });
    history.replaceState(null, "", location.pathname);
    this.showLogin("");
  }

  showWithoutRole() {
    this.showAlone(h("main", { class: "entry" }, h("div", { class: "card" },
      h("h1", {}, "You have no role here"),
      h("p", {}, `${session().address} is not signed in with a role. If you were just given one, sign out and in again.`),
      h("div", { class: "row" }, h("a", { class: "button primary", href: "/account/" }, "Go to your mail account"), button(t("Sign out"), () => this.signOut())))));
  }

  /** Follows a login. */
  enter() {
    const { role, must_enroll } = session();
    if (must_enroll) {
      if (!this.enrolling) // each refused request of a screen leads here, and must not close the dialog
        this.showAlone(enrollmentPage(() => this.start(), () => this.signOut()));
      this.enrolling = true;
      return;
    }
    if (this.application.needsRole && role === "user") {
      this.showWithoutRole();
      return;
    }
    this.signedIn = true;
    this.frame = null;
    this.showRoute();
  }

  makeFrame() {
    const { address, role } = session();
    const groups = this.application.groups
      .map(group => ({ ...group, screens: group.screens.filter(screen => (!screen.needs || can(screen.needs)) && (screen.shown?.() ?? true)) }))
      .filter(group => group.screens.length > 0);
    const { link, back } = this.application;
    const logo = h("div", {}, brand({}));
    const main = h("main", { tabindex: -1 });
    const menu = button(t("Menu"), () => this.setMenuOpen(menu.ariaExpanded !== "true"));
    const sidebar = h("header", { class: "sidebar" },
      h("div", { class: "sidebar-top" }, logo, menu),
      back && h("a", { class: "back", href: back.href }, back.label),
      h("nav", { "aria-label": t("Main"), onclick: () => this.setMenuOpen(false) }, groups.map(group => [
        group.title && h("p", {}, group.title),
        h("ul", {}, group.screens.map(screen => h("li", {}, h("a", { href: href(screen.id) }, screen.title)))),
      ])),
      h("div", { class: "sidebar-user" },
        h("p", {}, address),
        role !== "user" && h("p", { class: "muted" }, role.replace("-", " ")),
        h("div", { class: "row" }, button(t("Sign out"), () => this.signOut(), { small: true }), link && h("a", { href: link.href }, link.label))));
    fetchBranding(address).then(branding => fill(logo, brand(branding)));
    fill(this.root, h("button", { type: "button", class: "skip", onclick: () => main.focus() }, t("Skip to content")), h("div", { class: "frame" }, sidebar, main));
    return { screens: groups.flatMap(group => group.screens), main, sidebar, menu };
  }

  /** @param {boolean} open */
  setMenuOpen(open) {
    this.frame?.menu.setAttribute("aria-expanded", String(open));
    this.frame?.sidebar.classList.toggle("open", open);
  }

  showRoute() {
    const [id, ...path] = currentPath();
    const { screens, main, sidebar } = this.frame ??= this.makeFrame();
    const screen = id ? screens.find(item => item.id === id) : screens[0];
    this.leave();
    this.setMenuOpen(false);
    for (const link of sidebar.querySelectorAll("nav a"))
      link.ariaCurrent = screen && link.getAttribute("href") === href(screen.id) ? "page" : null;
    fill(main, screen?.render(path, this.leaving.signal) ??
      page({ title: t("Not available") }, empty(t("There is no such page for your role"), t("If you need it, ask an administrator."))));
    const heading = main.querySelector("h1");
    document.title = [heading?.textContent, this.application.title].filter(Boolean).join(" – ");
    window.scrollTo(0, 0);
    heading?.focus({ preventScroll: true });
  }
}

/** @param {Application} application */
export function start(application) {
  new Shell(application).run();
}
