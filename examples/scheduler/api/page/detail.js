// All about one job, with the output of its last run as it comes.

import { byId, el, onPress, say, shellText, showRows, since, span, visible } from "./dom.js";
import { act, call } from "./calls.js";
import { state } from "./state.js";
import { canRetry, isCutOff, isFinal, specOf, whyCutOff } from "./jobs.js";
import { whyWaiting } from "./queue.js";
import { Terminal } from "./terminal.js";

const OUTPUT_MAX = 200000; // characters of it that are shown
let open = null; // {name, stop, seen}

const time = (ms) => (ms ? new Date(ms).toLocaleString() : "");

function facts(job, spec) {
  const pairs = (map) => Object.entries(map ?? {}).map(([name, value]) => `${name}=${value}`).join(", ");
  const limits = [spec?.timeout_ms ? `${span(spec.timeout_ms)} per attempt` : "", spec?.grace_ms ? `${span(spec.grace_ms)} grace period` : ""];
  const why = isCutOff(job) ? whyCutOff(job) : job.phase === "pending" ? whyWaiting(job) || job.reason : job.reason;
  const ran = job.started_ms ? (isFinal(job) ? span(job.changed_ms - job.started_ms) : since(job.started_ms)) : "";
  const list = [["Phase", isCutOff(job) ? "cut off" : job.phase], ["Reason", why], ["Run time", job.phase === "pending" ? "" : ran], ["Agent", job.agent], ["Attempt", job.epoch || ""],
    ["Failed", job.failures ? `${job.failures} of ${spec?.attempts_max ?? "?"} times` : ""], ["Lost", job.losses ? `${job.losses} times` : ""],
    ["Command", shellText(spec?.command ?? [])], ["Directory", spec?.directory ?? ""], ["Environment", Object.keys(spec?.env ?? {}).join(", ")], ["Priority", job.priority], ["Depends on", (spec?.after ?? []).join(", ")],
    ["Resources", spec ? Object.entries(spec.resources).filter(([, n]) => n).map(([what, n]) => `${what} ${n}`).join(", ") : ""],
    ["Labels", pairs(spec?.labels)], ["Time limits", limits.filter(Boolean).join(", ")],
    ["Retry backoff", spec ? `${span(spec.backoff_ms)}, doubled up to ${span(spec.backoff_max_ms)}` : ""],
    ["On failure", shellText(spec?.on_failure ?? [])],
    ["Submitted", time(job.submitted_ms)], ["Changed", time(job.changed_ms)]];
  return list.filter(([, value]) => value !== undefined && value !== "").map(([name, value]) => [name, String(value)]);
}

function showFacts(job, spec) {
  const items = facts(job, spec).flatMap(([name, value]) => [{ key: `${name}?`, tag: "dt", text: name }, { key: name, tag: "dd", text: value }]);
  showRows(byId("detail-facts"), items, ({ key }) => key, ({ tag }) => el(tag), (child, { tag, text }) => {
    say(child, visible(text));
    child.className = tag === "dd" && text.length > 120 ? "long" : "";
  });
}

function showRuns(runs) {
  const rows = Object.entries(runs ?? {}).map(([epoch, run]) => ({ epoch, run })).sort((a, b) => b.epoch - a.epoch);
  const make = ({ epoch }) => {
    const button = el("button", { class: "small" }, "Output");
    button.addEventListener("click", () => startLog(epoch));
    return el("div", { class: "quiet" }, el("span"), button);
  };
  showRows(byId("detail-runs"), rows, ({ epoch }) => epoch, make, (row, { epoch, run }) => {
    const end = run.exit_code !== undefined ? `exit code ${run.exit_code}` : run.signal !== undefined ? `signal ${run.signal}` : "";
    const why = run.reason === end ? "" : run.reason;
    const took = run.ended_ms && run.started_ms ? `took ${span(run.ended_ms - run.started_ms)}` : "";
    say(row.firstElementChild, visible([`Attempt ${epoch} on ${run.agent}: ${run.phase}`, end, why, time(run.started_ms), took].filter(Boolean).join(" · ")));
    row.lastElementChild.hidden = rows.length < 2;
  });
}

function showActions(job) {
  const actions = [];
  const isElement = job.job !== specOf(job.job);
  if (!isFinal(job)) actions.push({ key: "cancel", label: "Cancel" });
  if (!isFinal(job) && isElement) actions.push({ key: "cancel-all", label: "Cancel the whole array" });
  if (canRetry(job)) actions.push({ key: "retry", label: "Retry" });
  if (isFinal(job)) actions.push({ key: "discard", label: isElement ? "Discard the whole array" : "Discard" });
  showRows(byId("detail-actions"), actions, ({ key }) => key, ({ key, label }) => {
    const button = el("button", { class: "small" }, label);
    if (key === "discard") button.dataset.sure = "Yes, delete it";
    if (key === "cancel-all") button.dataset.sure = "Yes, cancel all";
    const [verb] = key.split("-");
    const name = key === "discard" || key === "cancel-all" ? specOf(job.job) : job.job;
    onPress(button, () => act(`${verb} ${name}`, "POST", `jobs/${name}/${verb}`));
    return button;
  }, () => {});
}

/** Shows the output of one attempt, or follows the last one until the job is final or the dialog closes. */
async function follow(name, epoch, signal) {
  const log = byId("detail-log");
  const told = byId("detail-log-state");
  const terminal = new Terminal(log);
  try {
    const what = epoch ? `epoch=${epoch}` : "follow=true";
    const answer = await fetch(`v1/jobs/${name}/logs?last=${OUTPUT_MAX}&${what}`, { signal, cache: "no-store" });
    if (!answer.ok) throw new Error((await answer.json()).error);
    say(told, epoch ? `of attempt ${epoch}` : "live");
    const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
    for (;;) {
      const { done, value } = await reader.read();
      if (done) break;
      const at_end = log.scrollHeight - log.scrollTop - log.clientHeight < 30;
      terminal.write(value);
      for (let length = log.textContent.length; length > 2 * OUTPUT_MAX && log.firstChild; ) {
        length -= log.firstChild.textContent.length;
        log.firstChild.remove();
      }
      if (at_end) log.scrollTop = log.scrollHeight;
    }
    if (!signal.aborted && !epoch) say(told, log.textContent ? "" : "none");
  } catch (problem) {
    if (!signal.aborted) say(told, problem.message);
  }
}

async function load() {
  const { name } = open;
  try {
    const shown = await call("GET", `jobs/${name}`);
    if (open?.name !== name) return;
    open.spec = shown.spec;
    showRuns(shown.jobs[name]?.runs);
  } catch {
    return; // the facts that the stream told stay
  }
  showDetail();
}

/** Brings an open dialog up to date. */
export function showDetail() {
  if (!open) return;
  const job = state.jobs.get(open.name);
  if (!job) {
    showActions({ job: open.name, phase: "" });
    byId("detail-facts").replaceChildren(el("dt", {}, "Phase"), el("dd", {}, "deleted"));
    byId("detail-actions").replaceChildren();
    return;
  }
  if (open.seen !== job.revision) {
    const again = open.final && !isFinal(job);
    open.seen = job.revision;
    open.final = isFinal(job);
    load();
    if (again) startLog();
  }
  showFacts(job, open.spec);
  showActions(job);
}

function startLog(epoch) {
  open.stop?.abort();
  open.stop = new AbortController();
  byId("detail-log").textContent = "";
  follow(open.name, epoch, open.stop.signal);
}

export function openDetail(name) {
  open?.stop?.abort();
  open = { name, stop: null, seen: 0, final: false, spec: null };
  say(byId("detail-title"), name);
  byId("detail-runs").replaceChildren();
  byId("detail-actions").replaceChildren();
  byId("detail").showModal();
  showDetail();
  startLog();
}

export function startDetail() {
  const dialog = byId("detail");
  byId("detail-close").addEventListener("click", () => dialog.close());
  dialog.addEventListener("click", (event) => event.target === dialog && dialog.close());
  dialog.addEventListener("close", () => {
    open?.stop?.abort();
    open = null;
  });
}
