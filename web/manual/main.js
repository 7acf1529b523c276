// Shows the page of the manual that the URL names: /manual/PAGE is docs/PAGE, so the pages' relative links work unchanged.

import { marked } from "../npm/manual/marked.js";
import purifier from "../npm/manual/purify.js";

const main = /** @type {HTMLElement} */ (document.querySelector("main"));
const response = await fetch(location.pathname.replace("/manual/", "/assets/docs/").replace(/\/$/, "/README.md")).catch(() => null);
const html = marked.parse(response?.ok ? await response.text() : "# This page cannot be loaded", { async: false });
main.replaceChildren(purifier.sanitize(html, { RETURN_DOM_FRAGMENT: true }) ?? "");
for (const heading of main.querySelectorAll("h1, h2, h3, h4"))
  heading.id = (heading.textContent ?? "").toLowerCase().replace(/[^\w -]/g, "").replaceAll(" ", "-"); // as in tests/links
document.title = `${main.querySelector("h1")?.textContent} – Merlion`;
document.getElementById(location.hash.slice(1))?.scrollIntoView();
