// What the views show: calendars, and the busy times of colleagues. A range is fetched again only when its calendar has changed.

import { Problem } from "../../lib/api.js";
import { t } from "../../lib/i18n.js";
import { preference } from "../preferences.js";
import { isAnswerable, loadEntries, ownAnswer, searchEntries, titleOf } from "./entries.js";
import { busyTimes } from "./free_busy.js";
import { guestsOf, isCanceled, organizerOf } from "./model/event.js";
import { textOf } from "./model/icalendar.js";
import { MINUTE, overlaps, toInstant, toWall, wallIn } from "./model/time.js";
import { viewerZone } from "./options.js";

/** @import {Collection} from "../dav/collections.js" */
/** @import {Entry, Found} from "./entries.js" */
/** @import {Range} from "./model/time.js" */
/** @typedef {{key: string, name: string, color: string, isShown: boolean, collection?: Collection}} Source key: an href, or a colleague's address */
/**
 * An occurrence or a busy time, in the user's wall time.
 * @typedef {Range & {key: string, source: Source, title: string, place?: string, isDate?: boolean, look?: string, remark?: string, entry?: Entry, others?: Source[]}} Block
 *   others: the further sources that have this meeting
 */
/** @typedef {{blocks: Block[], odd: Found["odd"]}} Loaded */

/** @type {[string, import("../../lib/i18n.js").Text][]} */
export const COLORS = [["#12917f", "Teal"], ["#3b78e7", "Blue"], ["#e8791c", "Orange"], ["#9257d6", "Purple"], ["#4c9a2a", "Green"], ["#d9489a", "Pink"],
  ["#c9a100", "Yellow"], ["#d9453d", "Red"], ["#77838c", "Gray"]];
const CACHED_MAX = 60;

/** @type {Map<string, Promise<Loaded>>} */
const cache = new Map();

export const hiddenKeys = () => preference("hiddenCalendars", /** @type {string[]} */ ([]));
export const colleagues = () => preference("colleagues", /** @type {{name: string, address: string}[]} */ ([]));

/**
 * @param {Collection[]} collections
 * @returns {Source[]}
 */
export function sourcesOf(collections) {
  const unused = COLORS.map(([color]) => color).filter(color => !collections.some(other => other.color === color));
  return [...collections.map(collection => ({ key: collection.href, name: collection.name, color: collection.color, collection })),
    ...colleagues().map(({ name, address }) => ({ key: address, name, color: "" }))]
    .map((source, i) => ({ ...source, color: source.color || unused.shift() || COLORS[i % COLORS.length][0], isShown: !hiddenKeys().includes(source.key) }));
}

/** @param {Entry} entry */
function stateOf(entry) {
  const answer = ownAnswer(entry);
  if (isCanceled(entry.event) || answer === "DECLINED")
    return { look: "struck", remark: isCanceled(entry.event) ? t("Canceled") : t("Declined") };
  if (guestsOf(entry.event).some(({ isRoom, status }) => isRoom && status === "DECLINED"))
    return { look: "roomless", remark: t("The room has declined") };
  return (answer === "NEEDS-ACTION" || answer === "TENTATIVE") && { look: "undecided", remark: answer === "TENTATIVE" ? t("Maybe") : t("No answer yet") };
}

/**
 * @param {Source} source
 * @param {Range | string} wanted
 * @returns {Promise<Loaded>}
 */
async function fetchBlocks(source, wanted) {
  const [{ collection, key }, zone] = [source, viewerZone()];
  const range = typeof wanted === "object" && { from: toInstant(wanted.from, zone), to: toInstant(wanted.to, zone) };
  if (collection) {
    const { entries, odd } = await (range ? loadEntries(collection, range) : searchEntries(collection, String(wanted)));
    const looks = new Map([...new Map(entries.map(entry => [entry.event, entry]))].map(([event, entry]) =>
      [event, { title: titleOf(event), place: textOf(event, "LOCATION").slice(0, 200), ...stateOf(entry) }]));
    return { odd, blocks: entries.map(entry => ({ key: `${entry.item.href} ${entry.id}`, source, entry, title: "", ...looks.get(entry.event),
      from: wallIn(entry.period.start, zone), to: wallIn(entry.period.end, zone), isDate: entry.period.start.isDate })) };
  }
  const busy = range ? (await busyTimes([key], range)).get(key) : [];
  if (!busy)
    throw new Problem(404, "notfound", t("No information about {names}.", { names: source.name }));
  return { odd: [], blocks: busy.map(({ from, to, isAway }) => ({ key: `${key} ${from} ${isAway}`, source, title: isAway ? t("Away") : t("Busy"), place: source.name, look: "busy",
    from: toWall(from, zone), to: toWall(to, zone) })) };
}

/**
 * @param {Source} source
 * @param {Range | string} wanted wall times, or a text to search for
 * @returns {Promise<Loaded>} the same object while nothing has changed
 */
export function loadBlocks(source, wanted) {
  const key = JSON.stringify([source, wanted, viewerZone().id, source.collection?.token || Math.floor(Date.now() / MINUTE)]);
  const loading = cache.get(key) ?? fetchBlocks(source, wanted);
  loading.then(({ odd }) => odd.some(({ isTemporary }) => isTemporary), () => true).then(hasFailed => hasFailed && cache.delete(key));
  cache.delete(key);
  if (cache.set(key, loading).size > CACHED_MAX)
    cache.delete([...cache.keys()][0]);
  return loading;
}

/**
 * Shows a meeting once, although it is in several calendars and among the busy times of its guests. Each copy that the user can answer
 * has a block of its own, so that an answer is never given for the wrong person or room.
 * @param {Block[]} blocks of which the first stands for the others
 * @returns {Block[]}
 */
export function mergeMeetings(blocks) {
  const identity = (/** @type {Block} */ { entry, key, from, to, title, look }) => entry && organizerOf(entry.event) ? [textOf(entry.event, "UID"), from, to, title, look === "struck"].join() : key;
  const events = [...Map.groupBy(blocks.filter(({ entry }) => entry), identity).values()].flatMap(([first, ...rest]) => {
    const { apart = [], merged = [] } = Object.groupBy(rest, ({ entry }) => entry && isAnswerable(entry) ? "apart" : "merged");
    return [first, ...apart].map((block, i) => ({ ...block, others: i > 0 ? [] : merged.map(({ source }) => source),
      place: apart.length > 0 && !block.entry?.collection.isOwn ? block.entry?.owner.name : block.place }));
  });
  const busy = blocks.filter(({ entry }) => !entry).flatMap(block => {
    const meetings = events.filter(other => overlaps(other, block) && !other.isDate && attends(other, block.source.key));
    meetings.filter(({ others }) => !others.includes(block.source)).forEach(({ others }) => others.push(block.source));
    return meetings.reduce((rest, { from, to }) => rest.flatMap(part => [{ ...part, to: Math.min(part.to, from) }, { ...part, from: Math.max(part.from, to) }])
      .filter(part => part.from < part.to), [block]);
  });
  return [...events, ...busy];
}

/** @type {(block: Block, address: string) => boolean} */
function attends({ entry }, address) {
  return Boolean(entry && !isCanceled(entry.event) &&
    [organizerOf(entry.event), ...guestsOf(entry.event)].some(person => person?.address === address && person.status !== "DECLINED"));
}
