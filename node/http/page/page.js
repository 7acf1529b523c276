"use strict";
// Asks for /status.json every two seconds while somebody looks, and shows what is in it.

const EVERY_MS = 2000, KEPT = 150, WINDOW_MS = 20000;
const $ = (selector, within = document) => within.querySelector(selector);
const samples = []; // {at, taken, sent, clients, queue}: counted since this page was opened

const STATES = {
  "ok": "Serving mail", "starting": "Starting", "syncing": "Syncing from another node", "healing": "Rebuilding corrupt metadata",
  "catching-up": "Catching up", "draining": "Draining connections", "unreachable": "Unreachable", "no-answer": "Not responding",
  "invited": "Invited, has not joined yet", "refused": "Rejected by the cluster", "no-leader": "Waiting for quorum", "disk-full": "Disk full",
  "state-full": "Metadata full", "memory-full": "Memory full",
};
const ROLES = { standby: "standby", spare: "spare", invited: "invited" };

const number = n => Math.round(n).toLocaleString("en");
const WORDS = ["No", "One", "Two", "Three", "Four", "Five", "Six", "Seven", "Eight", "Nine"];
const inWords = n => WORDS[n] || number(n);
const count = (n, one, many) => `${number(n)} ${n === 1 ? one : many}`;

function bytes(n) {
  const units = ["B", "kB", "MB", "GB", "TB", "PB"];
  let i = 0;
  for (; n >= 999.5 && i < units.length - 1; i++)
    n /= 1000;
  return `${n < 10 && i ? n.toFixed(1) : Math.round(n)} ${units[i]}`;
}

function duration(s) {
  const steps = [[86400, "day"], [3600, "hour"], [60, "minute"], [1, "second"]];
  const [size, unit] = steps.find(([size]) => s >= size) || [1, "second"];
  const n = Math.floor(s / size);
  return count(n, unit, unit + "s");
}

// Only what changed is touched: readers and selections stay where they are.
function say(element, text) {
  if (element.textContent !== text)
    element.textContent = text;
}

function make(tag, className, text) {
  const element = document.createElement(tag);
  if (className)
    element.className = className;
  if (text !== undefined)
    element.textContent = text;
  return element;
}

function verdict(mood, title, text) {
  const section = $("#verdict");
  section.dataset.mood = mood;
  say($("h1", section), title);
  say($("p", section), text);
  document.title = mood === "well" ? "Merlion" : `${title} – Merlion`;
}

// ---- what is wrong ----

// Without https browsers have no clipboard for scripts, but what is selected can be copied.
function copy(code, button) {
  const range = document.createRange(), selection = getSelection();
  range.selectNodeContents(code);
  selection.removeAllRanges();
  selection.addRange(range);
  say(button, document.execCommand("copy") ? "Copied" : "Selected");
  setTimeout(() => say(button, "Copy"), 2000);
}

// `commands` stand between backquotes.
function prose(text) {
  const p = make("p");
  text.split("`").forEach((part, i) => p.append(i % 2 ? make("code", "", part) : part));
  return p;
}

function problemMake(p) {
  const card = make("article", p.grave ? "problem grave" : "problem");
  card.append(make("h2", "", p.title));
  if (p.advice)
    card.append(prose(p.advice));
  if (p.command) {
    const line = make("p", "command"), code = make("code", "", p.command), button = make("button", "", "Copy");
    button.type = "button";
    button.addEventListener("click", () => copy(code, button));
    line.append(make("span", "", p.anywhere ? "On any node:" : p.nodes?.length > 1 ? "On each node:" : `On ${p.node}:`), code, button);
    card.append(line);
  }
  return card;
}

let shown = "";
function problemsShow(problems) {
  const section = $("#problems"), now = JSON.stringify(problems);
  if (now === shown)
    return;
  shown = now;
  section.hidden = problems.length === 0;
  section.replaceChildren(...problems.map(problemMake));
}

// ---- nodes ----

function nodeMake(name) {
  const item = make("li", "node");
  item.dataset.name = name;
  item.innerHTML = `<h3><span></span><small></small></h3><p class="state"></p>
    <div class="known"><dl><dt>Clients</dt><dd></dd><dt>Disk</dt><dd></dd></dl><div class="bar" aria-hidden="true"><i></i></div></div>
    <p class="more"></p>`;
  say($("h3 span", item), name);
  return item;
}

function nodeShow(item, m) {
  const role = m.leads ? "leader" : ROLES[m.role], state = $("small", item);
  item.dataset.mood = m.state === "ok" ? "well" : m.answers ? "look" : "gone";
  say(state, role || "");
  state.hidden = !role;
  say($(".state", item), STATES[m.state] || m.state);
  $(".known", item).hidden = !m.answers;
  if (!m.answers) {
    say($(".more", item), "");
    return;
  }
  const [clients, disk] = item.querySelectorAll("dd");
  say(clients, number(m.connections));
  say(disk, `${bytes(m.disk_free)} free of ${bytes(m.disk_size)}`);
  const used = m.disk_size ? 1 - m.disk_free / m.disk_size : 0;
  $(".bar", item).classList.toggle("tight", used > 0.9);
  $(".bar i", item).style.width = `${100 * used}%`;
  const more = [`Up ${duration(m.uptime_s)}`, `version ${m.version}`];
  if (m.behind > 100)
    more.unshift(`${count(m.behind, "change", "changes")} behind`);
  if (m.missing > 0)
    more.unshift(`${count(m.missing, "message body", "message bodies")} to fetch`);
  say($(".more", item), more.join(" · "));
}

function nodesShow(members) {
  const list = $("#nodes ul");
  $("#nodes").hidden = members.length === 0;
  for (const item of [...list.children])
    if (!members.some(m => m.name === item.dataset.name))
      item.remove();
  members.forEach((m, i) => {
    let item = [...list.children].find(x => x.dataset.name === m.name);
    if (!item)
      list.insertBefore(item = nodeMake(m.name), list.children[i] || null);
    nodeShow(item, m);
  });
}

// ---- mail ----

// What came since the last time, of nodes that were there then and have not started anew.
let before = new Map();
function grown(members, key) {
  return members.filter(m => m.answers && before.has(m.name))
    .reduce((sum, m) => sum + Math.max(0, m[key] - before.get(m.name)[key]), 0);
}

function perMinute(key, until = samples.length) {
  const last = samples[until - 1], from = samples.slice(0, until).findIndex(s => last.at - s.at <= WINDOW_MS);
  const span = last.at - samples[from].at;
  return span > 0 ? (last[key] - samples[from][key]) * 60000 / span : NaN;
}

function chart(tile, values) {
  const top = Math.max(...values, 1), x = i => (150 * i / (values.length - 1)).toFixed(1), y = v => 38 - 34 * v / top;
  const line = values.map((v, i) => `${i ? "L" : "M"}${x(i)} ${y(v).toFixed(1)}`).join("");
  $(".line", tile).setAttribute("d", values.length > 1 ? line : "");
  $(".area", tile).setAttribute("d", values.length > 1 ? `${line}L150 40L0 40Z` : "");
}

function tileShow(id, value, unit, values) {
  const tile = $(id);
  say($("b", tile), Number.isNaN(value) ? "–" : number(value));
  say($("span", tile), unit);
  chart(tile, values.filter(v => !Number.isNaN(v)));
}

function mailShow(s) {
  const last = samples[samples.length - 1] || { taken: 0, sent: 0 };
  samples.push({
    at: performance.now(), taken: last.taken + grown(s.members, "taken"), sent: last.sent + grown(s.members, "sent"),
    clients: s.members.reduce((n, m) => n + (m.connections || 0), 0), queue: s.queue.messages,
  });
  samples.splice(0, samples.length - KEPT);
  before = new Map(s.members.filter(m => m.answers).map(m => [m.name, m]));
  $("#mail").hidden = false;
  const rates = key => samples.map((_, i) => perMinute(key, i + 1));
  tileShow("#taken", perMinute("taken"), "per minute", rates("taken"));
  tileShow("#sent", perMinute("sent"), "per minute", rates("sent"));
  tileShow("#clients", samples.at(-1).clients, "", samples.map(x => x.clients));
  tileShow("#queue", s.queue.messages, s.queue.messages ? `oldest: ${duration(s.queue.oldest_s)}` : "", samples.map(x => x.queue));
}

// ---- all of it ----

const majority = s => Math.floor(s.voters / 2) + 1;

function spare(s) {
  const left = s.reachable - majority(s), holders = s.members.filter(m => m.role === "voter" || m.role === "standby");
  if (s.voters === 1)
    return "One node stores all mail. Add two more nodes to tolerate the failure of one.";
  if (left <= 0)
    return "If one more node fails, service stops until it is back.";
  return `${inWords(holders.length)} nodes store all mail. ${inWords(left)} can fail without stopping service.`;
}

function show(s) {
  say($("#seen"), `seen from ${s.node}`);
  document.body.classList.remove("old");
  if (s.given_up) {
    verdict("grave", "This node is fenced", "The cluster was recovered without it, so it serves no clients. Run mailctl status on this node for instructions.");
    return;
  }
  if (!s.member) {
    verdict("look", "This node is not in a cluster yet", "Run merlion-setup on this node to create or join a cluster.");
    return;
  }
  const grave = s.problems.some(p => p.grave), n = s.problems.length;
  s.problems.sort((a, b) => b.grave - a.grave);
  if (!s.leader && s.reachable >= majority(s))
    verdict("look", "Leader election in progress", "This takes a second or two. Clients wait, and no data is lost.");
  else if (!s.leader)
    verdict("grave", "No quorum: mail service is down", `${s.node} reaches ${s.reachable} of ${s.voters} voters, including itself, and serves no clients until it reaches a majority.`);
  else if (n)
    verdict(grave ? "grave" : "look", `${n === 1 ? "One problem needs" : `${inWords(n)} problems need`} attention`, `Mail service is running. ${spare(s)}`);
  else
    verdict("well", "The cluster is healthy", spare(s));
  problemsShow(s.problems);
  nodesShow(s.members);
  mailShow(s);
}

async function ask() {
  try {
    const answer = await fetch("/status.json", { signal: AbortSignal.timeout(8000) });
    show(await answer.json());
  } catch (error) {
    document.body.classList.add("old");
    verdict("look", "This node is not responding", "The information below is out of date. Open this page on another node for the current status.");
  }
}

async function live() {
  for (;;) {
    if (!document.hidden)
      await ask();
    await new Promise(done => setTimeout(done, EVERY_MS));
  }
}
live();
