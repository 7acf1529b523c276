// The pages before a login: signing in, and invitation, reset and first-administrator links. Also re-authentication.

import { Problem, hooks, request, session, setSession } from "./api.js";
import { button, empty, loaded, notice } from "./components.js";
import { formDialog } from "./dialogs.js";
import { fill, h } from "./dom.js";
import { form } from "./forms.js";
import { t } from "./i18n.js";

/** @typedef {import("./dom.js").Content} Content */
/** @typedef {{company?: string | null, logo?: string | null, oidc?: boolean}} Branding */

/** @returns {import("./forms.js").Field} */
function codeField() {
  return { name: "code", label: t("Verification code"), type: "code", required: true, help: t("From your authenticator app, or a recovery code.") };
}

/**
 * @param {string} [address] without one, the server goes by its host name
 * @returns {Promise<Branding>}
 */
export function fetchBranding(address) {
  const domain = address?.includes("@") ? address.slice(address.lastIndexOf("@") + 1) : undefined;
  return /** @type {Promise<Branding>} */ (request({ method: "GET", path: "/branding" }, { domain })).catch(() => ({}));
}

/**
 * @param {Branding} branding
 * @returns {HTMLElement}
 */
export function brand({ company, logo }) {
  return h("p", { class: "brand" }, logo && h("img", { src: logo, alt: "" }), h("span", {}, company || "Merlion"));
}

/**
 * @param {string} address
 * @param {boolean} reauthenticate
 */
function goToProvider(address, reauthenticate) {
  const query = new URLSearchParams({ address, return: location.pathname, ...(reauthenticate && { reauthenticate: "1" }) });
  const url = `/api/v1/session/oidc?${query}`;
  if (hooks.hasUnsavedInput())
    window.open(url, "_blank", "noopener");
  else
    location.assign(url);
}

/**
 * @param {Api.Args<"session create">} credentials
 * @returns {Promise<void>}
 */
async function createSession(credentials) {
  try {
    setSession(await request({ method: "POST", path: "/session" }, credentials));
  } catch (error) {
    if (!(error instanceof Problem) || error.code !== "totp-required")
      throw error;
    const result = await formDialog({
      title: t("Two-step verification"),
      fields: [codeField()],
      submit: t("Verify"),
      onSubmit: ({ code }) => request({ method: "POST", path: "/session" }, { ...credentials, code }),
    });
    if (!result)
      throw new Problem(401, "canceled", t("You need a verification code to sign in."));
    setSession(result);
  }
}

/**
 * @param {HTMLElement} header
 * @param {...Content} content
 * @returns {HTMLElement}
 */
function frame(header, ...content) {
  return h("main", { class: "entry" }, header, h("div", { class: "card" }, ...content));
}

/**
 * @param {string} title
 * @param {string} message why the user sees this page; may be empty
 * @param {() => void} onSignedIn
 * @returns {HTMLElement}
 */
export function loginPage(title, message, onSignedIn) {
  const header = h("div", {}, brand({}));
  const singleSignOn = button(t("Use single sign-on"), () => address.reportValidity() && goToProvider(address.value.trim(), false));
  const loginForm = form({
    fields: [
      { name: "address", label: t("Email address"), type: "email", required: true, autocomplete: "username" },
      { name: "password", label: t("Password"), type: "password", required: true, autocomplete: "current-password" },
    ],
    submit: t("Sign in"),
    actions: singleSignOn,
    onSubmit: credentials => createSession(credentials).then(onSignedIn),
  });
  const address = /** @type {HTMLInputElement} */ (loginForm.querySelector("input"));
  async function updateBranding() {
    const typed = address.value;
    const branding = await fetchBranding(typed.trim());
    if (address.value !== typed)
      return;
    fill(header, brand(branding));
    singleSignOn.hidden = !branding.oidc;
  }
  let timer = 0;
  address.addEventListener("input", () => {
    clearTimeout(timer);
    timer = window.setTimeout(() => /@.+\..+/.test(address.value) && updateBranding(), 400);
  });
  singleSignOn.hidden = true;
  updateBranding();
  return frame(header, h("h1", {}, title), message && notice("warning", message), loginForm,
    h("p", { class: "help" }, t("Forgot your password? Ask your administrator for a reset link.")));
}

/** @type {Record<string, [string, string]>} */
const LINK_TEXTS = {
  invite: ["Welcome", "Choose a password for"],
  reset: ["Reset your password", "Choose a new password for"],
  administrator: ["Set up the administrator", "Enter the administrator's email address. A new address is created with this password; an existing one needs its current password. Next, you set up an authenticator app."],
};

/**
 * @param {string} secret
 * @param {() => void} onDone called when the link has been used, whether or not the user is signed in
 * @returns {HTMLElement}
 */
export function linkPage(secret, onDone) {
  const header = h("div", {}, brand({}));
  return frame(header, loaded(async () => {
    /** @type {Promise<Api.Result<"link show">>} */
    const shown = request({ method: "POST", path: "/links/show" }, { secret });
    const link = await shown.catch(error => {
      if (error instanceof Problem && error.status >= 400 && error.status < 500 && ![403, 429].includes(error.status))
        return null;
      throw error;
    });
    if (!link)
      return [h("h1", {}, "This link is no longer valid"), empty("It has expired or was already used", "Ask your administrator for a new one.", button("Go to sign-in", onDone))];
    fill(header, brand(await fetchBranding(link.address ?? undefined)));
    const [title, text] = LINK_TEXTS[link.kind];
    return [h("h1", {}, title), h("p", {}, link.address ? `${text} ${link.address}.` : text), form({
      fields: [
        !link.address && { name: "address", label: t("Email address"), type: "email", required: true, autocomplete: "username" },
        { name: "password", label: t("Password"), type: "password", required: true, help: t("A few unrelated words make a good password.") },
        { name: "again", label: "Repeat the password", type: "password", required: true, repeats: "password" },
      ],
      submit: "Continue",
      async onSubmit(values) {
        /** @type {Api.Result<"link redeem">} */
        const { address } = await request({ method: "POST", path: "/links/redeem" }, { secret, ...values });
        await createSession({ address, password: values.password }).catch(() => {}); // the sign-in page follows a failure
        onDone();
      },
    })];
  }));
}

/** @returns {Promise<boolean>} whether the user has authenticated again */
export async function reauthenticate() {
  const { address, login, totp } = session();
  const title = t("Confirm your identity");
  if (login === "oidc") {
    const description = t("This change is sensitive. Sign in again with your company account, then repeat it.");
    await formDialog({ title, description, fields: [], submit: t("Sign in again"), onSubmit: () => goToProvider(address, true) });
    return false;
  }
  return Boolean(await formDialog({
    title,
    description: t("This change is sensitive. Enter the password of {address} to continue.", { address }),
    fields: [{ name: "password", label: t("Your password"), type: "password", required: true, autocomplete: "current-password" }, totp && codeField()],
    submit: t("Confirm"),
    onSubmit: values => request({ method: "POST", path: "/session/reauthenticate" }, values),
  }));
}
