// The days of date fields. The server stores instants in UTC; the user picks days in the browser's time zone.

import { Problem } from "./api.js";
import { t } from "./i18n.js";

/**
 * @param {string | null} text from the server: a day, or a day and a time, in UTC
 * @param {boolean} isEnd
 * @returns {Date | undefined} the first moment with replies, or the last one
 */
export function momentOf(text, isEnd) {
  if (!text)
    return undefined;
  const [day, clock = isEnd ? "24:00" : "00:00"] = text.replace(" UTC", "").split(" ");
  return new Date(Date.parse(`${day}T${clock}Z`) - Number(isEnd));
}

/**
 * @param {Date | undefined} moment
 * @returns {string | undefined} the value of a date field
 */
export function localDay(moment) {
  return moment && new Date(moment.getTime() - moment.getTimezoneOffset() * 60000).toISOString().slice(0, 10);
}

/**
 * @param {string | undefined} day of a date field
 * @param {boolean} isEnd
 * @param {string | null} stored kept if it is on that day, because it may have a time of day
 * @returns {string | undefined} the day's start or end for the server
 */
export function boundary(day, isEnd, stored) {
  if (day === localDay(momentOf(stored, isEnd)))
    return stored ?? undefined;
  if (!day)
    return undefined;
  const moment = new Date(`${day}T${isEnd ? "24:00" : "00:00"}`);
  if (!(moment.getFullYear() > 1971 && moment.getFullYear() < 9998))
    throw new Problem(400, "invalid", t("Check the year of the dates."));
  return `${moment.toISOString().slice(0, 16)}Z`;
}
