// Registers the service worker, and stores the page that it shows without a network.

import { t } from "../lib/i18n.js";

const WORKER = "/mail/worker.js";

/** @returns {Response} */
function offlinePage() {
  return new Response(`<!doctype html><html lang="${document.documentElement.lang}"><meta charset="utf-8">
<meta name="viewport" content="width=device-width"><meta name="color-scheme" content="light dark"><meta http-equiv="refresh" content="5">
<title>${t("Mail")}</title><main style="font: 1rem/1.5 system-ui; margin: 30vh 1rem 0; text-align: center">
<h1 style="font-size: 1.3rem">${t("The server cannot be reached.")}</h1><p>${t("Your mail will appear when the connection is back.")}</p></main>`,
  { headers: { "Content-Type": "text/html" } });
}

/** Webmail works without it, so a browser that refuses is no error. */
export async function install() {
  try {
    await (await caches.open("mail")).put("/mail/offline", offlinePage());
    const policy = /** @type {any} */ (window).trustedTypes?.createPolicy("worker", { createScriptURL: () => WORKER });
    await navigator.serviceWorker.register(policy?.createScriptURL("") ?? WORKER);
  } catch (error) {
    console.info("no service worker:", error);
  }
}
