// Runs an operation for many items: one preview of all, one confirmation, progress, and a report of those that failed.

import { Problem, call, preview, session } from "./api.js";
import { button, isForCommandLine, notice, row, sentence, toast } from "./components.js";
import { confirmAction, dialog, inform } from "./dialogs.js";
import { fill, h } from "./dom.js";
import { count, number } from "./format.js";
import { effectNotices } from "./preview.js";

/** @typedef {{name: string, args: object, skip?: string | false}} Item skip: why it is left out */
/**
 * @template [T=Api.Remarks]
 * @typedef {{name: string, result?: T, error?: unknown}} Outcome with neither: it was not attempted
 */

const NAMES_SHOWN = 10;

/**
 * @param {unknown} error
 * @returns {boolean} whether the following items would fail in the same way
 */
function endsBatch(error) {
  return !(error instanceof Problem) || error.code === "canceled" || [0, 401, 429].includes(error.status) || error.status >= 500;
}

/**
 * Works through the items behind a progress dialog. Closing it stops the work after the present item.
 * @template T
 * @param {string} title
 * @param {Item[]} items
 * @param {(args: object) => Promise<T>} work
 * @returns {Promise<Outcome<T>[]>}
 */
async function withProgress(title, items, work) {
  /** @type {Outcome<T>[]} */
  const outcomes = items.map(({ name }) => ({ name }));
  const bar = h("progress", { "max": items.length, "value": 0, "aria-label": title });
  const text = h("p", { class: "muted" });
  const state = { stopped: false, close() {} };
  const closed = dialog(title, close => {
    state.close = close;
    return [bar, text, row(button("Stop", close))];
  }).then(() => { state.stopped = true; });
  for (let i = 0; i < items.length && !state.stopped; i++) {
    bar.value = i;
    fill(text, `${number(i + 1)} of ${number(items.length)}: ${items[i].name}`);
    Object.assign(outcomes[i], await work(items[i].args).then(result => ({ result }), error => ({ error })));
    state.stopped ||= "error" in outcomes[i] && endsBatch(outcomes[i].error);
  }
  state.close();
  await closed;
  return outcomes;
}

/**
 * @param {Api.Result<"preview">[]} previews
 * @returns {Api.Result<"preview">} one preview with their sums
 */
function sumOf(previews) {
  /** @type {Map<string, Api.Row<"preview", "effects">>} */
  const sums = new Map();
  for (const effect of previews.flatMap(one => one.effects)) {
    const sum = sums.get(effect.code) ?? { ...effect, count: 0, messages: 0, bytes: 0, names: [] };
    if (sum.count === 1 && effect.count > 0)
      sum.unit += /[sx]$/.test(sum.unit) ? "es" : "s";
    else if (sum.count === 0)
      sum.unit = effect.unit;
    for (const member of /** @type {const} */ (["count", "messages", "bytes"]))
      sum[member] += effect[member];
    sum.names = [...sum.names, ...effect.names].slice(0, NAMES_SHOWN);
    sums.set(effect.code, sum);
  }
  return { effects: [...sums.values()], complete: previews.every(one => one.complete) };
}

/**
 * An item whose preview is refused has no effect: the operation will be refused too, and the report says why.
 * @param {Api.Operation} operation
 * @param {Item[]} items
 * @returns {Promise<HTMLElement[] | null>} null if the user stopped it
 */
async function previewAll(operation, items) {
  if (!session().operations[operation].preview || items.length === 0)
    return [];
  const outcomes = await withProgress("Checking what this affects", items, args => preview(operation, args));
  const fatal = outcomes.find(({ error }) => error && endsBatch(error));
  if (fatal)
    throw fatal.error;
  return outcomes.every(({ result, error }) => result || error) ? effectNotices(sumOf(outcomes.flatMap(({ result }) => result ?? []))) : null;
}

/**
 * @param {string[]} names
 * @returns {HTMLElement} the first ones, and the others on request
 */
function nameList(names) {
  const rest = names.slice(NAMES_SHOWN);
  return h("div", {}, names.slice(0, NAMES_SHOWN).join(", "),
    rest.length > 0 && h("details", {}, h("summary", {}, `and ${number(rest.length)} more`), rest.join(", ")));
}

/**
 * @param {import("./components.js").Tone} tone
 * @param {string} title
 * @param {[string, string][]} entries a name, and what there is to say about it
 * @returns {HTMLElement | false} with the names grouped by their texts
 */
function groupedNotice(tone, title, entries) {
  const texts = [...new Set(entries.map(([, text]) => text))];
  return entries.length > 0 && notice(tone, h("p", { class: "strong" }, title), texts.map(text =>
    h("div", {}, nameList(entries.filter(entry => entry[1] === text).map(([name]) => name)), h("p", { class: "help" }, text))));
}

/**
 * @param {unknown} error
 * @returns {string}
 */
function reasonOf(error) {
  const hint = error instanceof Problem && error.hint && !isForCommandLine(error.hint) ? ` ${sentence(error.hint)}` : "";
  return sentence(error instanceof Error ? error.message : String(error)) + hint;
}

/**
 * @param {string} summary
 * @param {Outcome[]} outcomes
 */
async function report(summary, outcomes) {
  /** @type {(texts: (outcome: Outcome) => string[]) => [string, string][]} */
  const entries = texts => outcomes.flatMap(outcome => texts(outcome).map(text => /** @type {[string, string]} */ ([outcome.name, text])));
  const failed = entries(({ result, error }) => error ? [reasonOf(error)] : result?.incomplete ?? []);
  const left = entries(({ result, error }) => result || error ? [] : ["Stopped before their turn."]);
  const notes = entries(({ result }) => (result?.notes ?? []).filter(note => note && !isForCommandLine(note)).map(sentence));
  const notices = [
    groupedNotice("danger", `Failed: ${number(failed.length)}`, failed),
    groupedNotice("warning", `Not attempted: ${number(left.length)}`, left),
    groupedNotice("neutral", "Done, with notes", notes),
  ];
  if (notices.some(Boolean))
    await inform(summary, notices, failed.length + left.length > 0 && h("p", { class: "muted" }, "These stay selected, so that you can try again."));
  else
    toast(summary);
}

/**
 * @param {object} options
 * @param {Api.Operation} options.operation
 * @param {Item[]} options.items
 * @param {string} options.noun such as "user"
 * @param {string} options.verb such as "Lock"
 * @param {string} options.done such as "Locked"
 * @param {string} options.description
 * @param {boolean} [options.permanent] the user must type the number of items
 * @returns {Promise<string[]>} the names of the items for which it succeeded
 */
export async function runBatch({ operation, items, noun, verb, done, description, permanent }) {
  const wanted = items.filter(item => !item.skip);
  const skipped = groupedNotice("neutral", "Left out", items.flatMap(({ name, skip }) => skip ? [/** @type {[string, string]} */ ([name, skip])] : []));
  const title = `${verb} ${count(wanted.length, noun)}`;
  if (wanted.length === 0)
    return inform("Nothing to do", skipped).then(() => []);
  const effects = await previewAll(operation, wanted);
  const confirmed = effects && await confirmAction({
    title: `${title}?`,
    description: [h("p", {}, description), nameList(wanted.map(item => item.name)), ...effects, skipped],
    typeToConfirm: permanent ? String(wanted.length) : undefined,
    submit: title,
    action() {},
  });
  if (!confirmed)
    return [];
  const outcomes = await withProgress(title, wanted, args => /** @type {Promise<Api.Remarks>} */ (call(operation, args, { confirmed: true })));
  const succeeded = outcomes.filter(({ result }) => result && !result.incomplete).map(({ name }) => name);
  await report(`${done} ${succeeded.length < wanted.length ? `${number(succeeded.length)} of ` : ""}${count(wanted.length, noun)}.`, outcomes);
  return succeeded;
}
