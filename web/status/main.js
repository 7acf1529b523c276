// The status page: the health screen without a login, on the operator port. It polls while it is visible.

import { notice } from "../lib/components.js";
import { fill, h } from "../lib/dom.js";
import { healthView, verdictOf } from "../lib/health.js";

const INTERVAL_MS = 2000;
const TIMEOUT_MS = 8000;
const NO_RESPONSE = "This node is not responding";

const view = healthView();

async function refresh() {
  const health = await fetch("/status.json", { signal: AbortSignal.timeout(TIMEOUT_MS) }).then(response => response.json()).catch(() => null);
  if (!health) {
    document.title = `${NO_RESPONSE} – Merlion`;
    view.interrupt(isStale => notice("danger", h("h2", {}, NO_RESPONSE),
      h("p", {}, isStale && "The information below is out of date. ", "Open this page on another node for the current status.")));
    return;
  }
  const [tone, headline] = verdictOf(health);
  document.title = tone === "good" ? "Merlion" : `${headline} – Merlion`;
  view.show(health);
}

fill(/** @type {HTMLElement} */ (document.querySelector("main")), view.element);
for (;;) {
  if (!document.hidden)
    await refresh();
  await new Promise(resolve => setTimeout(resolve, INTERVAL_MS));
}
