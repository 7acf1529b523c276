// What all sections have in common: a sidebar beside the main area. On a narrow screen it is a drawer, and a bottom bar switches sections.

import { session } from "../lib/api.js";
import { showError } from "../lib/components.js";
import { fill, h } from "../lib/dom.js";
import { t } from "../lib/i18n.js";
import { brand, fetchBranding } from "../lib/login.js";
import { href } from "../lib/shell.js";
import { on } from "./events.js";
import { fullDate } from "./format.js";
import { icon, iconButton } from "./icons.js";
import { isConnected, readOnlySince } from "./jmap.js";
import { openMenu } from "./menu.js";
import { bindKeys } from "./shortcuts.js";
import { undoLast } from "./toasts.js";

/** @typedef {"mail" | "calendar" | "contacts" | "settings"} Section */
/** @typedef {{show: (path: string[]) => void}} View of a section. path: the whole route */

const BANNER_DELAY_MS = 2000; // most failovers end sooner

/** @type {Record<Section, string>} where the user left each section */
export const lastRoutes = { mail: "#/", calendar: "#/calendar", contacts: "#/contacts", settings: "#/settings" };

const showShortcuts = async () => (await import("./help.js")).showShortcuts();

/**
 * @param {AbortSignal} signal
 * @returns {HTMLElement} says that the network or the cluster is away, or that the server is read-only
 */
function connectionBanner(signal) {
  const element = h("div", { class: "connection", role: "status" });
  let timer = 0;
  function update() {
    clearTimeout(timer);
    const asOf = readOnlySince();
    fill(element, asOf && t("Read-only: the mail service is interrupted. You see your mail as of {time}, and cannot send or change anything.", { time: fullDate(asOf) }));
    if (!isConnected())
      timer = window.setTimeout(() => fill(element, navigator.onLine ? t("The server cannot be reached. Reconnecting…") :
        t("You are offline. Your mail will update when the connection is back.")), BANNER_DELAY_MS);
  }
  on("connection", update, signal);
  update();
  return element;
}

/**
 * @param {Section} current
 * @param {boolean} [withSettings]
 */
function sectionLinks(current, withSettings) {
  /** @type {[Section, import("./icons.js").Icon, string][]} */
  const links = [["mail", "unread", t("Mail")], ["calendar", "calendar", t("Calendar")], ["contacts", "person", t("Contacts")]];
  if (withSettings)
    links.push(["settings", "settings", t("Settings")]);
  return h("div", { class: "sections" }, links.map(([section, name, label]) => section === current ?
    h("strong", {}, icon(name), label) : h("a", { href: lastRoutes[section] }, icon(name), label)));
}

export class Frame {
  /** The section's part of the sidebar. */
  side = h("div", { class: "sidebar-content" });

  /**
   * @param {Section} section
   * @param {() => Promise<void>} signOut
   * @param {AbortSignal} signal
   */
  constructor(section, signOut, signal) {
    const label = section === "mail" ? t("Folders") : t("Menu");
    this.section = section;
    this.banner = connectionBanner(signal);
    this.main = h("main", { tabindex: section !== "mail" && -1 });
    this.skip = () => this.main.focus();
    /** Opens the drawer. The section places it. */
    this.menuButton = iconButton("menu", label, () => this.setDrawer(true));
    this.menuButton.classList.add("drawer-button");
    this.sidebar = this.makeSidebar(label, signOut);
    this.element = h("div", { class: `workspace in-${section}` },
      h("button", { type: "button", class: "skip", onclick: () => this.skip() }, t("Skip to content")),
      this.sidebar, h("div", { class: "backdrop", onclick: () => this.setDrawer(false) }), this.main,
      h("nav", { class: "bottom-bar", "aria-label": t("Main") }, sectionLinks(section, true)));
    const goTo = (/** @type {Section} */ other) => () => location.assign(lastRoutes[other]);
    bindKeys({ "z": undoLast, "?": showShortcuts, "g m": goTo("mail"), "g c": goTo("calendar"), "g p": goTo("contacts") }, signal);
    window.addEventListener("resize", () => this.menuButton.checkVisibility() || this.setDrawer(false), { signal });
  }

  /**
   * @param {string} label
   * @param {() => Promise<void>} signOut
   * @returns {HTMLElement}
   */
  makeSidebar(label, signOut) {
    const logo = h("div", { class: "logo" }, brand({}));
    const { address } = session();
    /** @type {HTMLElement} */
    const user = h("button", { type: "button", class: "user", "aria-haspopup": "menu", onclick: () => openMenu(user, [
      { label: t("Keyboard shortcuts"), action: showShortcuts },
      { label: t("Sign out"), action: signOut },
    ]) }, h("span", {}, address), icon("up"));
    fetchBranding(address).then(branding => fill(logo, brand(branding)));
    return h("nav", { class: "mail-sidebar", "aria-label": label,
      onclick: event => event.target.closest("a, .primary") && this.setDrawer(false), onkeydown: event => event.key === "Escape" && this.setDrawer(false) },
    logo, this.side, sectionLinks(this.section),
    h("div", { class: "sidebar-foot" }, user, h("a", { href: href("settings"), "aria-label": t("Settings"), title: t("Settings") }, icon("settings"))));
  }

  /**
   * @param {import("../lib/dom.js").Content} side
   * @param {import("../lib/dom.js").Content} main goes into the second row of a grid, below the connection's banner
   */
  fill(side, main) {
    fill(this.side, side);
    fill(this.main, this.banner, main);
  }

  /** @param {boolean} open */
  setDrawer(open) {
    if (this.main.inert === open)
      return;
    this.element.classList.toggle("drawer-open", this.main.inert = open);
    /** @type {HTMLElement} */ (open ? this.sidebar.querySelector("a[aria-current]") ?? this.sidebar.querySelector("a") : this.menuButton).focus();
  }
}

/**
 * @param {import("./icons.js").Icon} name
 * @param {string} label
 * @param {() => unknown} action
 * @returns {[HTMLElement, HTMLElement]} a section's main button: for the sidebar, and to float in the main area of a narrow screen
 */
export function createButtons(name, label, action) {
  const onclick = () => (async () => action())().catch(showError);
  return [h("button", { type: "button", class: "primary", onclick }, icon(name), label),
    h("button", { type: "button", class: "primary floating-compose", "aria-label": label, onclick }, icon(name))];
}
