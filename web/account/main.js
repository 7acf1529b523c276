// Self-service: what users can do for their own account.

import { session } from "../lib/api.js";
import { showError } from "../lib/components.js";
import { languageFor, setLanguage, t } from "../lib/i18n.js";
import { Shell } from "../lib/shell.js";

const WAIT_MS = 5000;

/** @returns {Promise<{language?: unknown} | undefined>} none if this login cannot use webmail */
async function webmailPreferences() {
  const signal = AbortSignal.timeout(WAIT_MS);
  try {
    const { capabilities, primaryAccounts } = await (await fetch("/.well-known/jmap", { signal, cache: "no-store" })).json();
    const methodCalls = [["Preferences/get", { accountId: primaryAccounts["urn:ietf:params:jmap:mail"] }, "0"]];
    const response = await fetch("/jmap/api", { method: "POST", signal, body: JSON.stringify({ using: Object.keys(capabilities), methodCalls }),
      headers: { "Content-Type": "application/json", "X-CSRF-Token": session().csrf } });
    return (await response.json()).methodResponses[0][1].values ?? {};
  } catch {
    return undefined;
  }
}

class AccountShell extends Shell {
  /** The screens fix some of their texts when they load. */
  screenLanguage = "";

  async enter() {
    const preferences = await webmailPreferences();
    const language = languageFor(preferences?.language);
    if ((this.screenLanguage ||= language) !== language)
      return location.reload();
    try {
      await setLanguage(language);
      const { accountGroups } = await import("./screens.js");
      this.application = { title: t("Your mail account"), groups: accountGroups, back: preferences && { label: t("Open webmail"), href: "/mail/" } };
      super.enter();
    } catch (error) {
      showError(error);
    }
  }
}

await setLanguage(languageFor()).catch(showError);
new AccountShell({ title: t("Your mail account"), groups: [] }).run();
