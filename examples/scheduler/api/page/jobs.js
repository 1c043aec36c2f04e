// Jobs. An array is one row, which opens.

import { ago, byId, el, onPress, say, showRows, since, span, visible } from "./dom.js";
import { act } from "./calls.js";
import { state } from "./state.js";
import { openDetail } from "./detail.js";
import { showQueue, whyWaiting } from "./queue.js";

const JOBS_MAX = 200;
const PHASES = ["pending", "assigned", "accepted", "running", "failed", "lost", "succeeded", "dead", "cancelled"];
const FINAL = new Set(["succeeded", "dead", "cancelled"]);
const BUSY = new Set(["assigned", "accepted", "running"]);

let phase = "";
const opened = new Set(); // arrays

export const isFinal = (job) => FINAL.has(job.phase);
export const canRetry = (job) => job.phase === "dead" || job.phase === "cancelled";
export const specOf = (name) => name.split(".")[0];
/** What an agent has that is gone has ended there. */
export const isCutOff = (job) => BUSY.has(job.phase) && job.agent !== undefined && state.agents.get(job.agent)?.capacity === undefined;

const inQueueOrder = (a, b) => (b.priority ?? 50) - (a.priority ?? 50) || a.created - b.created || byName(a, b);
const names = new Intl.Collator("en", { numeric: true }); // localeCompare would make one for each pair
const byName = (a, b) => names.compare(a.job, b.job);
const rank = (job) => (BUSY.has(job.phase) ? 0 : isFinal(job) ? 2 : 1);
/** What goes on, what waits, and then what ended last. */
function inOrder(a, b) {
  return rank(a) - rank(b) || (rank(a) === 2 ? b.changed_ms - a.changed_ms || byName(a, b) : inQueueOrder(a, b));
}

function matches(job, words) {
  const text = `${job.job} ${job.agent ?? ""} ${job.command ?? ""}`.toLowerCase();
  return words.every((word) => (word.startsWith("agent:") ? (job.agent ?? "").toLowerCase() === word.slice(6) : text.includes(word)));
}

/** Shows the jobs that match, whatever their phase. */
export function filterBy(words) {
  byId("filter").value = words;
  phase = "";
  showJobs();
  byId("jobs").focus();
}

/** How long it runs, or ran, and when it ended. */
export function timesOf(job) {
  if (BUSY.has(job.phase)) return job.started_ms ? `for ${since(job.started_ms)}` : ago(job.changed_ms);
  if (!isFinal(job)) return ago(job.changed_ms);
  return [job.started_ms ? `took ${span(job.changed_ms - job.started_ms)}` : "", ago(job.changed_ms)].filter(Boolean).join(", ");
}

function whyOf(job) {
  if (isCutOff(job)) return `${job.agent} is unreachable, so its run has ended`;
  const times = [job.failures ? `failed ${job.failures}×` : "", job.losses ? `lost ${job.losses}×` : ""].filter(Boolean).join(", ");
  const waits = job.phase === "pending" ? whyWaiting(job) : "";
  return [waits, job.phase === "succeeded" || job.reason === job.phase ? "" : job.reason, times].filter(Boolean).join(" · ");
}

/** Rows: a job, or {spec, jobs} for an array that is closed or stands above its elements. */
function rowsOf(found) {
  const arrays = new Map();
  const rows = [];
  for (const job of found) {
    const spec = specOf(job.job);
    if (spec === job.job) {
      rows.push({ key: job.job, job });
      continue;
    }
    let array = arrays.get(spec);
    if (!array) {
      arrays.set(spec, (array = { key: `${spec} [`, spec, jobs: [] }));
      rows.push(array);
    }
    array.jobs.push(job);
  }
  return rows.flatMap((row) => (row.spec && opened.has(row.spec) ? [row, ...row.jobs.map((job) => ({ key: job.job, job, inside: true }))] : [row]));
}

function makeArrayRow({ spec }) {
  const name = el("button", { class: "name" }, spec);
  name.addEventListener("click", () => {
    if (!opened.delete(spec)) opened.add(spec);
    showJobs();
  });
  const cancel = el("button", { class: "small cancel", "aria-label": `Cancel all of ${spec}`, "data-sure": "Yes, cancel all" }, "Cancel");
  onPress(cancel, () => act(`cancel ${spec}`, "POST", `jobs/${spec}/cancel`));
  return el("li", { "data-array": spec }, el("div", { class: "head" }, name, el("span", { class: "counts" }), el("span", { class: "command" }),
    el("span", { class: "push" }, el("span", { class: "when quiet" }), cancel)), el("div", { class: "why" }));
}

function updateArrayRow(row, { spec, jobs }) {
  const at = (selector) => row.querySelector(selector);
  const name = at(".name");
  name.setAttribute("aria-expanded", opened.has(spec));
  say(name, `${opened.has(spec) ? "▾" : "▸"} ${spec} [${jobs.length}]`);
  const counts = new Map();
  for (const job of jobs) counts.set(job.phase, (counts.get(job.phase) ?? 0) + 1);
  showRows(at(".counts"), PHASES.filter((one) => counts.has(one)), (one) => one, (one) => el("span", { class: `phase ${one}` }), (child, one) => say(child, `${counts.get(one)} ${one}`));
  say(at(".command"), visible(jobs[0].command ?? ""));
  const starts = jobs.map((job) => job.started_ms).filter(Boolean);
  const is_over = jobs.every(isFinal);
  const end = is_over ? Math.max(...jobs.map((job) => job.changed_ms)) : Date.now();
  say(at(".when"), starts.length ? `${is_over ? "took" : "for"} ${span(end - Math.min(...starts))}` : "");
  const trouble = jobs.find((job) => job.phase === "dead") ?? jobs.find((job) => whyOf(job));
  say(at(".why"), trouble ? visible(`${trouble.job}: ${whyOf(trouble)}`) : "");
  at(".cancel").hidden = is_over;
}

function makeRow(item) {
  if (item.spec) return makeArrayRow(item);
  const { job } = item;
  const name = el("button", { class: "name" }, job.job);
  name.addEventListener("click", () => openDetail(job.job));
  const cancel = el("button", { class: "small cancel", "aria-label": `Cancel ${job.job}` }, "Cancel");
  const retry = el("button", { class: "small retry", "aria-label": `Retry ${job.job}` }, "Retry");
  onPress(cancel, () => act(`cancel ${job.job}`, "POST", `jobs/${job.job}/cancel`));
  onPress(retry, () => act(`retry ${job.job}`, "POST", `jobs/${job.job}/retry`));
  return el("li", {}, el("div", { class: "head" }, name, el("span", { class: "phase" }), el("span", { class: "where quiet" }),
    el("span", { class: "command" }), el("span", { class: "push" }, el("span", { class: "when quiet" }), cancel, retry)), el("div", { class: "why" }));
}

function updateRow(row, item) {
  if (item.spec) return updateArrayRow(row, item);
  const { job } = item;
  const at = (selector) => row.querySelector(selector);
  row.dataset.phase = job.phase;
  row.classList.toggle("inside", item.inside === true);
  const shown = at(".phase");
  const cut = isCutOff(job);
  shown.className = `phase ${cut ? "lost" : job.phase}`;
  say(shown, cut ? "cut off" : job.phase);
  say(at(".where"), job.agent ? (isFinal(job) || BUSY.has(job.phase) ? `on ${job.agent}` : `was on ${job.agent}`) : "");
  say(at(".when"), timesOf(job));
  say(at(".command"), visible(job.command ?? ""));
  at(".command").title = visible(job.command ?? "");
  say(at(".why"), visible(whyOf(job)));
  at(".cancel").hidden = isFinal(job);
  at(".retry").hidden = !canRetry(job);
}

function showPhases(counts, total) {
  const chips = [{ key: "", count: total }, ...PHASES.filter((name) => counts.get(name) || name === phase).map((key) => ({ key, count: counts.get(key) ?? 0 }))];
  showRows(byId("phases"), chips, ({ key }) => key, ({ key }) => {
    const chip = el("button", { type: "button" });
    chip.addEventListener("click", () => {
      phase = key;
      showJobs();
    });
    return chip;
  }, (chip, { key, count }) => {
    say(chip, `${key || "all"} ${count}`);
    chip.setAttribute("aria-pressed", key === phase);
  });
}

export function showJobs() {
  const all = [...state.jobs.values()];
  const counts = new Map();
  for (const job of all) counts.set(job.phase, (counts.get(job.phase) ?? 0) + 1);
  showPhases(counts, all.length);
  showQueue(counts.get("pending") ?? 0, openDetail, showJobs);
  const words = byId("filter").value.toLowerCase().split(/\s+/).filter(Boolean);
  const found = all.filter((job) => (phase === "" || job.phase === phase) && matches(job, words)).sort(inOrder);
  say(byId("jobs-count"), found.length === all.length ? "" : `${found.length} of ${all.length}`);
  const rows = rowsOf(found);
  showRows(byId("jobs"), rows.slice(0, JOBS_MAX), ({ key }) => key, makeRow, updateRow);
  const more = rows.length - JOBS_MAX;
  say(byId("jobs-more"), more > 0 ? `and ${more} more; use the filter to narrow the list` : found.length || !state.filled ? "" : "No matching jobs.");
  const running = counts.get("running") ?? 0;
  document.title = `${running ? `${running} running · ` : ""}conclave scheduler`;
}

export function startJobs() {
  byId("filter").addEventListener("input", showJobs);
}
