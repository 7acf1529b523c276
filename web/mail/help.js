// The list of keyboard shortcuts, and the form that teaches the search syntax.

import { formDialog, inform } from "../lib/dialogs.js";
import { h } from "../lib/dom.js";
import { t } from "../lib/i18n.js";

export function showShortcuts() {
  /** @type {[string, [string, string][]][]} */
  const groups = [
    [t("Go"), [["j", t("Next in the list")], ["k", t("Previous in the list")], ["o", t("Open")], ["u", t("Back to the list")], ["n", t("Next message of the conversation")],
      ["p", t("Previous message of the conversation")], [";", t("Expand or collapse all")], ["/", t("Search")], ["g i", t("Inbox")], ["g s", t("Flagged")],
      ["g d", t("Drafts")], ["g t", t("Sent")], ["g a", t("Archive#folder")]]],
    [t("Organize"), [["x", t("Select")], ["* a", t("Select all")], ["* n", t("Select none")], ["e", t("Archive")], ["#", t("Delete")], ["!", t("Report junk")],
      ["b", t("Snooze")], ["v", t("Move to…")], ["s", t("Flag")], ["Shift+I", t("Mark as read")], ["Shift+U", t("Mark as unread")], ["z", t("Undo")]]],
    [t("Write"), [["c", t("Compose")], ["r", t("Reply")], ["a", t("Reply all")], ["f", t("Forward")], ["Ctrl+Enter", t("Send")]]],
    [t("Switch to"), [["g m", t("Mail")], ["g c", t("Calendar")], ["g p", t("Contacts")]]],
    [t("Contacts"), [["c", t("New contact")], ["e", t("Edit contact")]]],
    [t("Calendar"), [["c", t("New event")], ["t", t("Today")], ["j", t("Next")], ["k", t("Previous")]]],
    [t("Calendar view"), [["d", t("Day")], ["x", t("Work week")], ["w", t("Week")], ["m", t("Month")], ["a", t("Agenda")], ["s", t("Side by side")]]],
  ];
  return inform(t("Keyboard shortcuts"), h("div", { class: "shortcuts", tabindex: -1, autofocus: true }, groups.map(([title, entries]) => h("section", {}, h("h3", {}, title),
    h("dl", {}, entries.map(([keys, text]) => h("div", {}, h("dt", {}, text), h("dd", {}, keys.split(" ").map(key => h("kbd", {}, key))))))))));
}

/**
 * @param {string} text what the search field has
 * @returns {Promise<string | undefined>} a search
 */
export function askForSearch(text) {
  return formDialog({
    title: t("Search options"),
    fields: [
      { name: "words", label: t("Words"), value: text, help: t("Use quotes for a phrase, OR between alternatives, and - before a word to exclude it.") },
      { name: "from", label: t("From") },
      { name: "to", label: t("To") },
      { name: "subject", label: t("Subject") },
      { name: "filename", label: t("Attachment name") },
      { name: "after", label: t("On or after"), type: "date" },
      { name: "before", label: t("Before"), type: "date" },
      { name: "has:attachment", label: t("Has an attachment"), type: "checkbox" },
      { name: "is:unread", label: t("Unread"), type: "checkbox" },
      { name: "in:anywhere", label: t("Include Junk and Trash"), type: "checkbox" },
    ],
    submit: t("Search"),
    onSubmit: ({ words, ...others }) => [words, ...Object.entries(others).map(([name, value]) =>
      value === true ? name : value && `${name}:${/\s/.test(value) ? `"${value.replace(/["“”]/g, "")}"` : value}`)].filter(Boolean).join(" "),
  });
}
