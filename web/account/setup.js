// How to set up a phone or a computer for mail, calendars and contacts.

import { call } from "../lib/api.js";
import { card, columns, copyable, empty, facts, loaded, notice, page, row } from "../lib/components.js";
import { h, literal } from "../lib/dom.js";
import { t, tNodes } from "../lib/i18n.js";
import { link, me } from "./common.js";

const SERVERS = [["imap", t("Incoming mail (IMAP)")], ["submission", t("Outgoing mail (SMTP)")]];

/**
 * @param {Api.Result<"user client-setup">} setup
 * @param {string} protocol
 * @returns {{port: number, security: string} | undefined} its first service, which is the preferred one
 */
function serviceOf(setup, protocol) {
  const service = setup.services.find(item => item.protocol === protocol);
  return service && { port: service.port, security: service.tls === "starttls" ? "STARTTLS" : "SSL/TLS" };
}

/**
 * @param {Api.Result<"user client-setup">} setup
 * @param {string} protocol
 * @param {string} title
 * @returns {HTMLElement | undefined}
 */
function serverCard(setup, protocol, title) {
  const service = serviceOf(setup, protocol);
  return service && card({ title }, facts([
    [t("Server"), literal(setup.host)],
    [t("Port"), service.port],
    [t("Security"), service.security],
    [t("User name"), literal(setup.username)],
  ]));
}

/** @returns {HTMLElement} */
function davCard() {
  return card({ title: t("Calendar and contacts") },
    columns([[t("Server"), `${location.origin}/dav/`], [t("User name"), me()]].map(([label, value]) =>
      h("div", { class: "field" }, h("p", { class: "strong" }, label), copyable(value, label)))),
    facts([
      ["Apple", t("Without the profile, add a CalDAV account and a CardDAV account in Settings, with the details above.")],
      ["Android", t("Install the app DAVx⁵, choose “Login with URL and user name”, and enter the details above.")],
      ["Thunderbird", t("Add a calendar “On the Network” and a CardDAV address book with the details above.")],
      ["Outlook", t("Outlook cannot synchronize these calendars and contacts. Use them in webmail. Invitations still arrive by mail.")],
    ]));
}

/** @param {Api.Result<"user client-setup">} setup */
function mailCards(setup) {
  const pop3 = serviceOf(setup, "pop3");
  return [
    columns(
      card({ title: t("iPhone, iPad and Mac") },
        h("p", {}, t("Download the profile in Safari. Then open Settings, install the profile and enter your password.")),
        row(h("a", { class: "button", href: setup.mobileconfig }, t("Download profile")))),
      card({ title: t("Outlook, Thunderbird and Android") },
        h("p", {}, t("Add an account with the address {address}. Most apps find the rest by themselves. If yours asks, choose IMAP and use the settings below.", { address: me() })))),
    columns(SERVERS.map(([protocol, title]) => serverCard(setup, protocol, title))),
    pop3 && h("p", { class: "muted" }, t("An app without IMAP can use POP3 on {host}, port {port}, with {security}.", { ...pop3, host: setup.host, port: String(pop3.port) })),
  ];
}

/** @type {import("../lib/shell.js").Screen} */
export const setupScreen = {
  id: "setup",
  title: t("Set up a device"),
  render: () => page({ title: t("Set up a device"), description: t("Use your mail, calendars and contacts on a phone or computer.") }, loaded(async () => {
    const [setup, { policy }, user] = await Promise.all([
      call("user client-setup", { address: me() }).catch(error => error.status === 404 ? null : Promise.reject(error)),
      call("user app-password policy", { scope: me() }, { readOnly: true }),
      call("user show", { address: me() }),
    ]);
    return [
      policy === "required" && notice("warning",
        tNodes("Mail apps do not accept your own password. Create an {password} first.", { password: link(t("app password"), "app-passwords") })),
      setup ? mailCards(setup) : card({}, empty(t("The settings for mail apps are not available yet"), t("Ask your administrator for the name of the mail server."))),
      user.dav_off ? notice("warning", t("Your administrator has turned off calendars and contacts for phones and other apps. You can still use them in webmail.")) : davCard(),
    ];
  })),
};
