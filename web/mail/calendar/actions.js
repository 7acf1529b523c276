// Stores the user's changes. Every write is conditional and recognizes its own result, so it can be repeated after a failure.

import { Problem } from "../../lib/api.js";
import { showError } from "../../lib/components.js";
import { t } from "../../lib/i18n.js";
import { dav, davProblem } from "../dav/client.js";
import { deleteItem, getItem, newHref, putItem } from "../dav/items.js";
import { emit } from "../events.js";
import { isTransient } from "../jmap.js";
import { notify } from "../toasts.js";
import { ownerOf } from "./entries.js";
import { Conflict, answerEvent, cancelEvent, changeEvent, createEvent, deleteEvent, fingerprint, isInvitation, parse, restoreEvent, splitEvent } from "./model/edit.js";
import { fieldsOf, findOccurrence, guestsOf, seriesStart } from "./model/event.js";
import { children, serialize, setValue, textOf } from "./model/icalendar.js";
import { Unsupported } from "./model/rule.js";

/** @import {Collection} from "../dav/collections.js" */
/** @import {Item} from "../dav/items.js" */
/** @import {Entry} from "./entries.js" */
/** @import {Answer, Owner, Scope} from "./model/edit.js" */
/** @import {Fields} from "./model/event.js" */
/** @typedef {{before: string, item: Item, movedFrom?: string}} Step an empty text stands for an item that does not exist */
/** @typedef {(text: string) => string} Change */

const ATTEMPTS_MAX = 6;
const FAILURES_SHOWN = 3;

/** @param {string} href */
const absent = href => ({ href, etag: "", text: "" });

/**
 * @param {Item} item
 * @param {Change} change is applied again if another device was faster
 * @returns {Promise<Step>}
 */
async function write(item, change) {
  for (let attempt = 1; ; attempt++) {
    const [before, text] = [item.text, change(item.text)];
    try {
      return { before, item: text === before ? item : text ? await putItem({ ...item, text }) : await deleteItem(item).then(() => absent(item.href)) };
    } catch (error) {
      if (!(error instanceof Problem) || ![404, 412].includes(error.status) || attempt === ATTEMPTS_MAX)
        throw error;
    }
    item = await getItem(item.href) ?? absent(item.href);
    if (fingerprint(item.text) === fingerprint(text) && fingerprint(text) !== fingerprint(before))
      return { before, item };
    if (!item.text)
      throw davProblem(404);
  }
}

/**
 * @param {Item} item
 * @param {Change} change
 * @param {(text: string) => unknown} [aspect] what another device must not have changed
 */
function writeIfUnchanged(item, change, aspect = fingerprint) {
  return write(item, text => {
    if (text !== item.text && aspect(text) !== aspect(item.text))
      throw new Conflict();
    return change(text);
  });
}

/**
 * @param {Item} item
 * @param {string} href
 * @returns {Promise<Item>}
 */
async function move(item, href) {
  const { status } = await dav("MOVE", item.href, { headers: { Destination: new URL(href, location.href).href, Overwrite: "F" }, accept: [404, 412] });
  if (status >= 400 && !await getItem(href))
    throw davProblem(status);
  return { ...item, href };
}

/**
 * @template T
 * @param {() => Promise<T>} work
 */
async function changing(work) {
  try {
    return await work();
  } catch (error) {
    if (error instanceof Conflict)
      throw new Problem(412, "conflict", t("This event was changed elsewhere in the meantime, so your change was not made."));
    throw error instanceof Unsupported ? new Problem(400, "unsupported", t("This series repeats by a custom rule. Change only this event, or choose another rule for all.")) : error;
  } finally {
    emit("calendar");
  }
}

/**
 * Only this page has the earlier versions, so after a failure the user can try the remaining steps again.
 * @param {Owner} owner
 * @param {Step[]} steps
 * @param {boolean} [isChecked] that no other device has changed any of the items
 */
async function undo(owner, steps, isChecked = false) {
  await changing(async () => {
    for (const { item } of isChecked ? [] : steps) {
      if (fingerprint((await getItem(item.href))?.text ?? "") !== fingerprint(item.text))
        throw new Conflict();
    }
    isChecked = true;
    for (const { before, item, movedFrom } of steps.toReversed()) {
      const restore = (/** @type {string} */ current) => before === item.text ? current : before && restoreEvent(before, current, owner);
      await writeIfUnchanged(movedFrom ? await move(item, movedFrom) : item, restore);
      steps.pop();
    }
    notify(t("Undone"));
  }).catch(error => showError(error, error.code === "conflict" ? undefined : () => undo(owner, steps, isChecked)));
}

/**
 * @param {string} text
 * @returns {Map<string, string>} what the organizer must know, by time and guest
 */
function failuresIn(text) {
  return new Map((text ? children(parse(text), "VEVENT") : []).flatMap(event => guestsOf(event).flatMap(({ name, address, isRoom, status, isUnreachable }) => {
    const failure = isRoom && status === "DECLINED" ? t("{name} is not booked", { name: name || address }) : isUnreachable && t("{address} was not reached", { address });
    return failure ? [[textOf(event, "DTSTART") + address, failure]] : [];
  })));
}

/**
 * @param {string} text
 * @param {Owner} owner
 * @param {Step[]} steps
 */
function offerUndo(text, owner, steps) {
  const failures = steps.flatMap(({ before, item }) => {
    const known = failuresIn(before);
    return [...failuresIn(item.text)].flatMap(([key, failure]) => known.has(key) ? [] : failure);
  });
  notify([text, ...[...new Set(failures)].slice(0, FAILURES_SHOWN)].join(" · "), { undo: () => undo(owner, steps) });
}

/**
 * @param {Pick<Entry, "calendar" | "id">} entry
 * @returns {Fields} in the event's own zones, even if the server has expanded it
 */
export function currentFields({ calendar, id }) {
  const occurrence = findOccurrence(calendar, id);
  if (!occurrence)
    throw davProblem(404);
  return fieldsOf(calendar, occurrence);
}

/**
 * @param {Collection} collection
 * @param {Fields} fields
 * @param {string} uid the same for each attempt
 */
export function create(collection, fields, uid) {
  return changing(async () => {
    const owner = await ownerOf(collection);
    const { item } = await write(absent(`${collection.href}${uid}.ics`), text =>
      text ? changeEvent(text, { scope: "all", owner }, currentFields({ calendar: parse(text) }), fields) : createEvent(uid, fields, owner));
    offerUndo(t("Event saved"), owner, [{ before: "", item }]);
  });
}

/**
 * The new series is stored first, so that an interruption loses no event. Its guests come last, when the old one has released the rooms.
 * @param {Entry} entry
 * @param {Partial<Fields>} changes
 * @param {Collection} collection
 * @param {string} uid
 * @returns {Promise<Step[]>}
 */
async function split(entry, changes, collection, uid) {
  const target = { ...entry, scope: /** @type {const} */ ("following") };
  const rest = splitEvent(entry.item.text, target, uid, currentFields(entry), changes);
  const unannounced = parse(rest);
  children(unannounced, "VEVENT").forEach(event => setValue(event, "ATTENDEE", ""));
  const { item } = await write(absent(`${collection.href}${uid}.ics`), text => text || serialize(unannounced));
  const ended = await writeIfUnchanged(entry.item, text => deleteEvent(text, target)).catch(async error => {
    if (!isTransient(error))
      await deleteItem(item);
    throw error;
  });
  return [ended, { ...await writeIfUnchanged(item, text => fingerprint(text) === fingerprint(rest) ? text : rest), before: "" }];
}

/** @param {string} text The ids of occurrences mean the same as long as this is the same */
const seriesWall = text => seriesStart(parse(text)).wall;

/**
 * @param {Entry} entry
 * @param {Scope} scope
 * @param {Partial<Fields>} changes
 * @param {Collection} [collection] to move it to
 * @param {string} [uid] for a new series: the same for each attempt
 */
export function update(entry, scope, changes, collection = entry.collection, uid = crypto.randomUUID()) {
  return changing(async () => {
    if (scope === "following")
      return offerUndo(t("Event saved"), entry.owner, await split(entry, changes, collection, uid));
    const step = await writeIfUnchanged(entry.item, text => changeEvent(text, { ...entry, scope }, currentFields(entry), changes),
      text => entry.id !== undefined && seriesWall(text));
    const moved = collection.href !== entry.collection.href && { movedFrom: step.item.href, item: await move(step.item, newHref(collection)) };
    offerUndo(t("Event saved"), entry.owner, [{ ...step, ...moved }]);
  });
}

/**
 * @param {Entry} entry
 * @param {Scope} scope
 * @param {string} note for those who are told
 */
export function remove(entry, scope, note) {
  return changing(async () => {
    const canceled = note ? await writeIfUnchanged(entry.item, text => cancelEvent(text, { ...entry, scope }, note)) : undefined;
    const step = await writeIfUnchanged(canceled?.item ?? entry.item, text => deleteEvent(text, { ...entry, scope }));
    if (isInvitation(entry.event, entry.owner)) // only the organizer can bring it back
      notify(t("Event deleted"));
    else
      offerUndo(t("Event deleted"), entry.owner, [{ ...step, before: (canceled ?? step).before }]);
  });
}

/**
 * The server sends the reply, and may add the default reminder.
 * @param {Pick<Entry, "item" | "id" | "owner">} entry
 * @param {Scope} scope
 * @param {Answer} status
 * @param {string} note
 */
export function answer(entry, scope, status, note) {
  const invitation = (/** @type {string} */ text) => JSON.stringify({ ...currentFields({ calendar: parse(text), id: entry.id }), reminders: [], guests: [] });
  return changing(() => writeIfUnchanged(entry.item, text => answerEvent(text, { ...entry, scope }, status, note), invitation));
}
