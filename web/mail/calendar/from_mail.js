// Opens the editor with a new event about a message.

import { href } from "../../lib/shell.js";
import { email } from "../cache.js";
import { listCollections } from "../dav/collections.js";
import { loadStyle } from "../parts.js";
import { newEvent } from "./editor.js";
import { holdsEvents } from "./entries.js";
import { HOUR } from "./model/time.js";
import { viewerZone, wallNow } from "./options.js";

/** @param {import("../read/content.js").Message} message Its correspondents are not invited unless the user adds them */
export async function eventFromMail({ accountId, content: { id = "", subject } }) {
  const [collections] = await Promise.all([listCollections("calendar"), loadStyle("mail/calendar/calendar.css"), loadStyle("mail/write/write.css")]);
  const [start, end] = [0, HOUR].map(later => ({ wall: Math.ceil(wallNow() / HOUR) * HOUR + later, isDate: false, zone: viewerZone() }));
  const description = [email(accountId, id)?.preview, new URL(href("message", accountId, id), location.href)].filter(Boolean).join("\n\n");
  await newEvent({ title: subject ?? "", description, period: { start, end } }, collections.filter(holdsEvents));
}
