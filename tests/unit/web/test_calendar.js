// The calendar's model. `run` puts this file beside its modules.

import { deepEqual, equal, match, ok, throws } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { comingSlots, forecast, heldBy } from "./booking.js";
import { Conflict, answerEvent, cancelEvent, changeEvent, createEvent, deleteEvent, fingerprint, parse, restoreEvent, splitEvent } from "./edit.js";
import { fieldsOf, findOccurrence, occurrencesIn } from "./event.js";
import { component, linesOf, setValue, textOf } from "./icalendar.js";
import { arrangeDay } from "./layout.js";
import { Unsupported, expand, parseRule } from "./rule.js";
import { DAY, HOUR, UTC, formatWall, ianaZone, instantOf, parseWall, startingAt, toInstant } from "./time.js";
import { makeDefinition, zoneOf } from "./vtimezone.js";

const expected = JSON.parse(readFileSync("expected.json"));
const [ann, bob] = ["ann", "bob"].map(name => ({ name, address: `${name}@example.sg`, addresses: [`${name}@example.sg`] }));
const YEAR = { from: Date.UTC(2025), to: Date.UTC(2026) };
const LONDON = ";TZID=Europe/London:2025";
const MEETING = ["ORGANIZER:mailto:ann@example.sg", "ATTENDEE;X-SEAT=\"a;b\";PARTSTAT=ACCEPTED:mailto:Bob@example.sg"];

const wrap = (name, ...lines) => [`BEGIN:${name}`, ...lines, `END:${name}`].join("\r\n");
const event = (...lines) => wrap("VEVENT", "UID:u", "DURATION:PT1H", ...lines);
const series = (rule, ...lines) => wrap("VCALENDAR", event(`DTSTART${LONDON}0318T090000`, `RRULE:FREQ=${rule}`, ...lines));
const at = time => parseWall(`2025${time}0000`);
const target = (time, scope, owner = ann) => ({ id: at(time), scope, owner });
const fields = (text, time) => fieldsOf(parse(text), findOccurrence(parse(text), at(time)));
const change = (text, time, scope, changes) => changeEvent(text, target(time, scope), fields(text, time), changes);
const move = (text, time, scope, to) => change(text, time, scope, { period: startingAt(fields(text, time).period, at(to)) });
/** In UTC, as month, day and hour, with the title. */
const shown = text => occurrencesIn(parse(text), YEAR, UTC).map(one => formatWall(instantOf(one.period.start)).slice(4, 11) + textOf(one.event, "SUMMARY")).sort().join(" ");

test("rules expand as in dateutil, from any occurrence on", () => {
  for (const [rule, times] of expected.rules) {
    for (const skipped of [0, 8])
      deepEqual(expand(parseRule(rule), times[0], { from: times[skipped], to: times.at(-1) + (/COUNT/.test(rule) ? 4000 * DAY : 1) }), times.slice(skipped), rule);
  }
});

test("wall times resolve as in zoneinfo, also by Outlook's definition", () => {
  const observance = (name, hour, from, to, month) =>
    wrap(name, `DTSTART:16010101T0${hour}0000`, `TZOFFSETFROM:${from}`, `TZOFFSETTO:${to}`, `RRULE:FREQ=YEARLY;INTERVAL=1;BYDAY=-1SU;BYMONTH=${month}`);
  const outlook = parse(wrap("VCALENDAR", wrap("VTIMEZONE", "TZID:W. Europe", observance("STANDARD", 3, "+0200", "+0100", 10), observance("DAYLIGHT", 2, "+0100", "+0200", 3))));
  for (const [name, pairs] of [...Object.entries(expected.zones), ["W. Europe", expected.zones["Europe/Berlin"]]])
    deepEqual(pairs.map(([wall]) => [wall, toInstant(wall, zoneOf(outlook, name))]), pairs, name);
});

test("a written definition has the offsets of its zone", () => {
  for (const name of ["Europe/London", "Asia/Singapore", "America/New_York", "Asia/Jerusalem", "Africa/Cairo", "Africa/Casablanca", "America/Sao_Paulo"]) {
    const definition = makeDefinition(ianaZone(name), 2006);
    setValue(definition, "TZID", "Copy");
    const copy = zoneOf(component("VCALENDAR", [], [definition]), "Copy");
    for (let ms = Date.UTC(2006); ms < Date.UTC(2060); ms += 13 * DAY + HOUR)
      equal(copy.offsetAt(ms), ianaZone(name).offsetAt(ms), `${name} ${ms}`);
  }
  match(linesOf(makeDefinition(ianaZone("Europe/London"), 2025)).join(" "), /DTSTART:20240331T010000 TZOFFSETFROM:\+0000 TZOFFSETTO:\+0100 RRULE:FREQ=YEARLY;BYMONTH=3;BYDAY=-1SU/);
});

test("odd rules end at once", () => {
  for (const rule of ["SECONDLY", "HOURLY;BYMONTH=2;BYMONTHDAY=30", "DAILY;INTERVAL=0", "DAILY;INTERVAL=99999999999", "YEARLY;BYMONTH=1,12;BYWEEKNO=1", "YEARLY;RSCALE=CHINESE", "X",
    "YEARLY;BYMONTH=2;BYDAY=MO;BYMONTHDAY=30,30,30,30,30,30,30"])
    throws(() => shown(series(rule)), Unsupported, rule);
  for (const rule of ["YEARLY;BYMONTH=2;BYMONTHDAY=30", "DAILY;INTERVAL=7;BYDAY=MO", "WEEKLY;UNTIL=19990101"])
    equal(shown(series(rule)), "0318T09", rule);
  equal(shown(wrap("VCALENDAR", event("DTSTART;VALUE=DATE:00010101", "RRULE:FREQ=DAILY;UNTIL=20250102"))), "0101T00 0102T00");
  throws(() => shown(wrap("VCALENDAR", event("DTSTART;TZID=Nowhere:20250101T090000"))), Unsupported);
});

test("an edit keeps what it does not know, and text cannot add lines", () => {
  const kept = ["x-lower;X-P=\"a:b\",c:1,2\\;3", "GEO:1.30;103.80", "item1.X-GROUP:x", ...MEETING, "BEGIN:VALARM", "ACTION:EMAIL", "TRIGGER:-PT5M", "END:VALARM"];
  const text = series("WEEKLY", "SUMMARY;LANGUAGE=en:a", ...kept);
  const title = `b;\\n\nATTENDEE:x ${"会😀".repeat(40)}`;
  const changed = change(text, "0325T09", "one", { title, reminders: [HOUR], guests: [bob, { name: "\"\r\nX:1", address: "c@example.sg" }] });
  const lines = linesOf(findOccurrence(parse(changed), at("0325T09")).event);
  deepEqual(kept.filter(line => !lines.includes(line)), []);
  equal(fields(changed, "0325T09").title, title);
  deepEqual(fields(changed, "0325T09").guests.map(({ name }) => name), ["", "'X:1"]);
  ok(lines.some(line => line.startsWith("SUMMARY;LANGUAGE=en:b")) && changed.split("\r\n").every(line => Buffer.byteLength(line) <= 75));
});

test("a new series starts on its pattern, and ends in UTC", () => {
  const text = createEvent("u", { ...fields(series("DAILY"), "0318T09"), rule: parseRule("FREQ=WEEKLY;BYDAY=TH;UNTIL=20250403T235959") }, ann);
  equal(shown(text), "0320T09 0327T09 0403T08");
  match(text, /TZID:Europe\/London.*UNTIL=20250403T225959Z/s);
});

test("exceptions follow a change of the whole series", () => {
  let text = series("WEEKLY;BYDAY=TU;UNTIL=20250415T080000Z", "EXDATE:20250401T080000Z");
  text = move(change(text, "0325T09", "one", { title: "own" }), "0408T09", "one", "0410T15");
  equal(shown(text), "0318T09 0325T09own 0410T14 0415T08");
  equal(shown(move(text, "0415T09", "all", "0416T11")), "0319T11 0326T11own 0410T14 0416T10");
  equal(shown(change(text, "0318T09", "all", { title: "x" })), "0318T09x 0325T09own 0410T14x 0415T08x");
  equal(shown(change(text, "0318T09", "all", { rule: parseRule("FREQ=WEEKLY;INTERVAL=3;COUNT=3") })), "0318T09 0410T14 0429T08");
  equal(shown(change(text, "0415T09", "all", { rule: {} })), "0415T08");
  const [start, end] = ["0318T00", "0319T00"].map(day => ({ wall: at(day), isDate: true }));
  equal(shown(change(text, "0318T09", "all", { period: { start, end } })), "0318T00 0325T00own 0410T14 0415T00");
  equal(shown(move(series("MONTHLY;BYDAY=3TU;COUNT=3", `EXDATE${LONDON}0415T090000`), "0520T09", "all", "0519T09")), "0317T09 0519T08");
});

test("a split keeps the number of occurrences and their exceptions", () => {
  const text = change(series("WEEKLY;COUNT=5", `EXDATE${LONDON}0325T090000,20250408T090000`), "0415T09", "one", { title: "own" });
  const rest = splitEvent(text, target("0401T09", "following"), "new", fields(text, "0401T09"), { title: "x" });
  deepEqual([shown(deleteEvent(text, target("0401T09", "following"))), shown(rest)], ["0318T09", "0401T08x 0415T08own"]);
  deepEqual(rest.match(/UID:.*/g), ["UID:new", "UID:new"]);
  equal(shown(deleteEvent(text, target("0415T09", "one"))), "0318T09 0401T08");
  equal(deleteEvent(text, target("0318T09", "following")), "");
});

test("a series goes with its last occurrence", () => {
  const without = (text, ...times) => times.reduce((rest, time) => deleteEvent(rest, target(time, "one")), text);
  for (const rule of ["WEEKLY;COUNT=2", "WEEKLY;UNTIL=20250326T000000Z"]) {
    equal(without(series(rule), "0318T09", "0325T09"), "");
    equal(deleteEvent(without(series(rule), "0318T09"), target("0325T09", "following")), "");
    equal(shown(without(series(rule, `RDATE${LONDON}0301T090000`), "0318T09", "0325T09")), "0301T09");
    equal(shown(without(move(series(rule), "0325T09", "one", "0326T09"), "0318T09")), "0326T09");
  }
  for (const rule of ["WEEKLY", "HOURLY;COUNT=2", "DAILY;COUNT=9999"])
    match(without(series(rule), "0318T09"), /EXDATE/);
});

test("a changed occurrence that stops repeating keeps its details", () => {
  const text = change(change(series("WEEKLY", "SUMMARY:usual"), "0325T09", "one", { title: "own" }), "0325T09", "all", { rule: {}, location: "here" });
  deepEqual([shown(text), text.match(/^(LOCATION|RECURRENCE-ID).*/gm)], ["0325T09own", ["LOCATION:here"]]);
});

test("another device's change is merged, or refused if it is to the same field", () => {
  const text = series("WEEKLY", ...MEETING);
  const theirs = change(text, "0325T09", "all", { title: "theirs", guests: [bob, { name: "", address: "c@example.sg" }] });
  const ours = (newer, changes) => changeEvent(newer, target("0325T09", "one"), fields(text, "0325T09"), changes);
  const { title, location, guests } = fields(ours(theirs, { location: "ours", guests: [] }), "0325T09");
  deepEqual([title, location, guests.map(({ address }) => address)], ["theirs", "ours", ["c@example.sg"]]);
  equal(ours(theirs, { title: "theirs" }), theirs);
  throws(() => ours(theirs, { title: "ours" }), Conflict);
  throws(() => ours(deleteEvent(text, target("0325T09", "one")), { title: "ours" }), Conflict);
});

test("answers are given once, reset by a new time, and kept by an undo", () => {
  const text = series("WEEKLY", "SEQUENCE:4", ...MEETING);
  const answers = version => ["0318T09", "0325T09"].map(time => fields(version, time).guests[0].status).join();
  const declined = answerEvent(text, target("0325T09", "all", bob), "DECLINED");
  equal(answerEvent(declined, target("0325T09", "one", bob), "DECLINED"), declined);
  equal(fingerprint(declined), fingerprint(text));
  equal(answers(answerEvent(text, target("0325T09", "one", bob), "TENTATIVE")), "ACCEPTED,TENTATIVE");
  equal(answers(restoreEvent(text, declined, bob)), "DECLINED,DECLINED");
  const moved = move(declined, "0325T09", "one", "0325T10");
  equal(answers(moved), "DECLINED,NEEDS-ACTION");
  equal(answers(restoreEvent(text, moved, ann)), "DECLINED,DECLINED");
  deepEqual([moved, restoreEvent(text, moved, ann)].map(version => version.match(/(?<=SEQUENCE:).*/g).join()), ["4,5", "6"]);
});

test("a room's answer depends on the next five years, but not on the past or the meeting's own bookings", () => {
  const slots = comingSlots(parse(series("WEEKLY;BYDAY=MO,TU", ...MEETING)), UTC, at("0601T12"));
  deepEqual([slots[0].from, slots.length, heldBy(slots, bob.address).length, heldBy(slots, "other@example.sg")], [at("0602T08"), 524, 524, []]);
  const hours = (time, count = 1) => ({ from: at(time), to: at(time) + count * HOUR });
  const auto = { booking: "auto", capacity: 0, maxMinutes: 0 };
  for (const [answer, dates, policy, busy, held = []] of [
    ["free", [], {}, [hours("0530T08"), hours("0603T07"), hours("0603T09")]], ["unknown", [], {}, undefined],
    ["taken", ["0603T08", "1201T09", "1202T09"], {}, [hours("1201T00", 48), hours("0603T08")]],
    ["free", [], {}, [hours("0603T07", 3)], [hours("0603T08")]], ["taken", ["0603T08"], {}, [hours("0603T07", 2)], [hours("0603T07", 1.5)]],
    ["long", [], { maxMinutes: 59 }, []], ["free", [], { maxMinutes: 60 }, []], ["manual", [], { booking: "manual" }, []],
    ["closed", [], { booking: "closed" }, []], ["free", [], { booking: "closed" }, slots, slots],
  ]) {
    const result = forecast({ ...auto, ...policy }, slots, busy, held);
    deepEqual([result.answer, result.clashes.map(({ from }) => from)], [answer, dates.map(at)]);
  }
});

test("events that start together share the width, and later ones are indented", () => {
  const ranges = [[9, 9.25], [10, 12], [10, 11], [10.25, 11], [11, 13], [11.5, 12], [13, 14]].map(([from, to]) => ({ from: from * HOUR, to: to * HOUR }));
  const places = arrangeDay(ranges.toReversed());
  equal(ranges.map(range => places.get(range)).map(({ indent, column, columns }) => `${indent}:${column}/${columns}`).join(" "), "0:0/1 0:0/3 0:1/3 0:2/3 1:0/1 2:0/1 0:0/1");
});

test("a note cancels for the organizer, and declines for a guest", () => {
  const text = series("DAILY;COUNT=2", ...MEETING);
  const canceled = cancelEvent(text, target("0319T09", "one"), "Holiday");
  deepEqual(occurrencesIn(parse(canceled), YEAR, UTC).map(one => textOf(one.event, "STATUS") + textOf(one.event, "COMMENT")).sort(), ["", "CANCELLEDHoliday"]);
  equal(shown(deleteEvent(canceled, target("0319T09", "one"))), "0318T09");
  const declined = cancelEvent(text, target("0319T09", "all", bob), "Away");
  ok(/DECLINED.*COMMENT:Away/s.test(declined) && !declined.includes("CANCELLED"));
});
