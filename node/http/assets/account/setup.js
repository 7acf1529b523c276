// The settings for mail apps.

import { call } from "../lib/api.js";
import { card, columns, empty, facts, loaded, notice, page, row } from "../lib/components.js";
import { h, literal } from "../lib/dom.js";
import { link, me } from "./common.js";

/** @typedef {import("../lib/api.js").Data} Data */

const SERVERS = [["imap", "Incoming mail (IMAP)"], ["submission", "Outgoing mail (SMTP)"]];

/**
 * @param {Data} setup
 * @param {string} protocol
 * @returns {{port: number, security: string} | undefined} its first service, which is the preferred one
 */
function serviceOf(setup, protocol) {
  const service = setup.services.find((/** @type {Data} */ item) => item.protocol === protocol);
  return service && { port: service.port, security: service.tls === "starttls" ? "STARTTLS" : "SSL/TLS" };
}

/**
 * @param {Data} setup
 * @param {string} protocol
 * @param {string} title
 * @returns {HTMLElement | undefined}
 */
function serverCard(setup, protocol, title) {
  const service = serviceOf(setup, protocol);
  return service && card({ title }, facts([
    ["Server", literal(setup.host)],
    ["Port", service.port],
    ["Security", service.security],
    ["User name", literal(setup.username)],
  ]));
}

/** @type {import("../lib/shell.js").Screen} */
export const setupScreen = {
  id: "setup",
  title: "Set up a mail app",
  render: () => page({ title: "Set up a mail app", description: "Read and send your mail on a phone or computer." }, loaded(async () => {
    const [setup, { policy }] = await Promise.all([
      call("user client-setup", { address: me() }).catch(error => error.status === 404 ? null : Promise.reject(error)),
      call("user app-password policy", { scope: me() }, { readOnly: true }),
    ]);
    if (!setup)
      return card({}, empty("The settings for mail apps are not available yet", "Ask your administrator for the name of the mail server."));
    const pop3 = serviceOf(setup, "pop3");
    return [
      policy === "required" && notice("warning", "Mail apps do not accept your own password. Create an ", link("app password", "app-passwords"), " first."),
      columns(
        card({ title: "iPhone, iPad and Mac" },
          h("p", {}, "Download the profile in Safari. Then open Settings, install the profile and enter your password."),
          row(h("a", { class: "button", href: setup.mobileconfig }, "Download profile"))),
        card({ title: "Outlook, Thunderbird and Android" },
          h("p", {}, `Add an account with the address ${me()}. Most apps find the rest by themselves. If yours asks, choose IMAP and use the settings below.`))),
      columns(SERVERS.map(([protocol, title]) => serverCard(setup, protocol, title))),
      pop3 && h("p", { class: "muted" }, `An app without IMAP can use POP3 on ${setup.host}, port ${pop3.port}, with ${pop3.security}.`),
    ];
  })),
};
