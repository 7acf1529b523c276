// Mailed invitations and the calendar's copy. `run` puts this file beside the model's modules.

import { deepEqual, doesNotMatch, equal, match, throws } from "node:assert/strict";
import { test } from "node:test";
import { Conflict, parse } from "./edit.js";
import { attachmentsOf, joinLink } from "./event.js";
import { answerMail, applyMail, mainEvent, standingOf } from "./invitation.js";
import { recordReply, replyStanding } from "./reply.js";

const ann = { name: "Ann", address: "ann@example.sg", addresses: ["ann@example.sg"] };
const USUAL = { UID: "u", DTSTAMP: "20300101T000000Z", SEQUENCE: 1, DTSTART: "20300107T090000Z", RRULE: "FREQ=DAILY", ORGANIZER: "mailto:zoe@example.uk",
  "ATTENDEE;PARTSTAT=ACCEPTED": "mailto:Ann@example.sg" };
const ONE = { RRULE: "", "RECURRENCE-ID;TZID=Asia/Singapore": "20300108T170000", DTSTART: "20300108T090000Z" };

const mail = (fields, method = "REQUEST") => parse(["BEGIN:VCALENDAR", `METHOD:${method}`, "BEGIN:VEVENT",
  ...Object.entries({ ...USUAL, ...fields }).filter(([, value]) => value).map(field => field.join(":")), "END:VEVENT", "END:VCALENDAR"].join("\n"));
const answers = text => text.match(/(?<=PARTSTAT=)[\w-]+/g);
const accepted = answerMail(applyMail("", mail(), ann), mail(), ann, "ACCEPTED");

test("a mail's standing, and that only a newer one is applied, once", () => {
  for (const [expected, fields, method] of [
    ["current", {}], ["current", ONE], ["current", { SEQUENCE: 0 }],
    ["outdated", { SEQUENCE: 0, LOCATION: "x" }], ["outdated", { DTSTAMP: "20290101T000000Z", LOCATION: "x" }], ["outdated", { SEQUENCE: 0 }, "CANCEL"],
    ["newer", { SEQUENCE: 2 }], ["newer", { DTSTAMP: "20300102T000000Z", LOCATION: "x" }], ["newer", {}, "CANCEL"], ["newer", ONE, "CANCEL"],
    ["newer", { ...ONE, SEQUENCE: 2, DTSTART: "20300108T100000Z" }], ["newer", { DTSTART: "" }, "CANCEL"],
    ["foreign", { SEQUENCE: 2, ORGANIZER: "mailto:eve@example.uk" }], ["foreign", { ORGANIZER: "" }, "CANCEL"],
  ]) {
    const given = mail(fields, method);
    const after = applyMail(accepted, given, ann);
    deepEqual([standingOf(given, parse(accepted)), after !== accepted], [expected, expected === "newer"], JSON.stringify([fields, method]));
    equal(applyMail(after, given, ann), after);
    if (expected !== "current")
      throws(() => answerMail(accepted, given, ann, "DECLINED"), Conflict);
  }
});

test("the sender sets nothing that is the user's or the server's", () => {
  const given = mail({ ORGANIZER: "", "ORGANIZER;SCHEDULE-AGENT=NONE": USUAL.ORGANIZER, "X-MERLION-DTSTAMP": "9", BEGIN: "VALARM", END: "VALARM" });
  doesNotMatch(applyMail("", given, ann, "zoe@example.uk"), /METHOD|ACCEPTED|AGENT|VALARM|X-MERLION-DTSTAMP/);
});

test("an update keeps alarms and privacy, and answers whose time stays", () => {
  const own = accepted.replace("END:VEVENT", "CLASS:PRIVATE\r\nBEGIN:VALARM\r\nEND:VALARM\r\n$&");
  const updated = fields => applyMail(own, mail({ SEQUENCE: 2, ...fields }), ann);
  match(updated({ CLASS: "PUBLIC" }), /ACCEPTED.*CLASS:PRIVATE.*VALARM/s);
  deepEqual(answers(updated({ DTSTART: "20300107T100000Z" })), ["NEEDS-ACTION"]);
  deepEqual(answers(updated({ ...ONE, DTSTART: "20300108T100000Z" })), ["ACCEPTED", "NEEDS-ACTION"]);
});

test("an answer is repeated only after it has failed", () => {
  equal(answerMail(accepted, mail(ONE), ann, "ACCEPTED"), accepted);
  deepEqual(answers(answerMail(accepted, mail(ONE), ann, "DECLINED")), ["ACCEPTED", "DECLINED"]);
  match(answerMail(accepted.replace("ORGANIZER", "$&;SCHEDULE-STATUS=5.3"), mail(), ann, "ACCEPTED"), /ORGANIZER;SCHEDULE-FORCE-SEND=REPLY:/);
});

test("joining links", () => {
  const linkOf = fields => joinLink(mainEvent(mail(fields)));
  for (const url of ["https://teams.microsoft.com/l/meetup-join/19%3am_N%40thread.v2/0?context=%7b%22T%22%7d", "https://meet.google.com/abc-defg-hij", "https://a.zoom.us/j/1?pwd=x.1"]) {
    for (const text of [`Help<https://aka.ms/JoinTeamsMeeting>\\nJoin<${url}>`, `(${url}).`, `<a href="${url}">`, `加入${url}。`])
      equal(linkOf({ DESCRIPTION: text }), url);
  }
  for (const url of ["data:text/html,x", "http://zoom.us/j/1", "https://zoom.us@forger.example/j/1", "https://[/"])
    equal(linkOf({ CONFERENCE: url, LOCATION: url }), undefined);
  equal(linkOf({ LOCATION: "https://zoom.us.forger.example/j/1" }), undefined);
});

test("attachments are links to the web, or files", () => {
  const namesOf = fields => attachmentsOf(mainEvent(mail(fields))).map(({ name }) => name);
  deepEqual(namesOf({ ATTACH: "https://example.uk/a/b.pdf?x", "ATTACH;FILENAME=c": "HTTP://example.uk", "ATTACH;ENCODING=BASE64;X-FILENAME=d": "aGk=" }), ["b.pdf", "c", "d"]);
  for (const url of ["data:text/html,x", "file:///etc/passwd", "cid:1", "/dav/", "https://example.uk@forger.example/", "https://[/"])
    deepEqual(namesOf({ ATTACH: url }), [], url);
});

test("a note goes with one answer only", () => {
  const declined = answerMail(accepted, mail(), ann, "DECLINED", "No,\nsorry");
  match(declined, /COMMENT:No\\,\\nsorry/);
  doesNotMatch(answerMail(declined, mail(), ann, "ACCEPTED"), /COMMENT/);
});

test("an organizer records a reply once, and an outdated one only as a guest", () => {
  const zoe = { name: "", address: "zoe@example.uk", addresses: ["zoe@example.uk"] };
  const reply = (who, fields) => mail({ "ATTENDEE;PARTSTAT=ACCEPTED": "", "ATTENDEE;PARTSTAT=DECLINED": `mailto:${who}@example.sg`, ...fields }, "REPLY");
  for (const [standing, given, expected] of [
    ["missing", reply("ann"), ["DECLINED"]], ["missing", reply("ann", ONE), ["ACCEPTED", "DECLINED"]], ["outdated", reply("ann", { SEQUENCE: 0 }), ["ACCEPTED"]],
    ["uninvited", reply("bob"), ["ACCEPTED", "DECLINED"]], ["uninvited", reply("bob", { SEQUENCE: 0 }), ["ACCEPTED", "NEEDS-ACTION"]], ["recorded", mail({}, "REPLY"), ["ACCEPTED"]],
  ]) {
    const after = recordReply(accepted, given, zoe);
    deepEqual([replyStanding(given, mainEvent(parse(accepted))), answers(after), recordReply(after, given, zoe)], [standing, expected, after]);
  }
  equal(replyStanding(reply("ann"), mainEvent(parse(accepted.replace("ATTENDEE", "$&;X-MERLION-DTSTAMP=20300102T000000Z")))), "outdated");
});
