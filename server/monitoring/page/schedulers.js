// @ts-check
// The agents of the schedulers, their jobs, failed schedules, and the addresses of the schedulers' own pages (examples/scheduler/internals.md).

import { readable } from "./bytes.js";
import { el } from "./dom.js";
import { moment } from "./format.js";
import { listEntries } from "./listing.js";
import { Mirror } from "./mirror.js";
import { compare, subtract } from "./ranges.js";
import { groupBy, objectsOf, textOf } from "./records.js";
import { alarm, firstOf, joined, note } from "./widgets.js";

/** @import { MirrorSource } from "./mirror.js" */
/** @import { Range } from "./ranges.js" */
/** @import { Fields, Part, StoredRecord } from "./records.js" */

const PREFIX = "/conclave/scheduler/";
const SCHEDULERS_MAX = 20;
const PAGES_SHOWN = 3;
const SCHEDULES_SHOWN = 5;

/**
 * @typedef {{name: string, assignedAt: unknown, stopping: boolean}} Job
 * @typedef {{scheduler: string, name: string, host: string, jobs: Job[], state: ReturnType<typeof agentState>}} Agent
 * @typedef {{name: string, agents: Agent[], pages: Fields[]}} Scheduler
 * @typedef {{scheduler: string, name: string, run: Fields}} FailedSchedule
 */

/**
 * Leaves out these ranges of each scheduler's folder. A scheduler that appears later is followed whole until the next load.
 * @param {[string, string][]} skipped
 * @returns {(ranges: Range[], signal: AbortSignal) => Promise<Range[]>}
 */
const without = (skipped) => async (ranges, signal) => {
  const { entries } = await listEntries(ranges, { prefix: PREFIX, separator: "//", from: "", rows: SCHEDULERS_MAX }, signal);
  return entries.filter(({ kv }) => !kv).flatMap(({ name }) => skipped.map(([begin, end]) => ({ begin: name + begin, end: name + end }))).reduce(subtract, ranges);
};
/** The history, jobs, schedules and specs can be huge. */
const withoutBacklog = without([["history/", "key0"], ["schedule/", "spec0"]]);
const onlySchedules = without([["", "history/"], ["history0", "schedule/"], ["schedule0", "~"]]);

/** @param {{live?: Part, reboot?: Part, drain?: Part, gone?: Part, jobs: Job[]}} agent */
function agentState({ live, reboot, drain, gone, jobs }) {
  if (!live) return reboot && jobs.length === 0 ? "rebooting" : gone || jobs.length > 0 ? "gone" : null;
  if (live.fields.reboots === true || live.fields.last_resort === true || live.fields.leaving === true || drain) return jobs.length > 0 ? "draining" : "drained";
  return "ready";
}

/**
 * `host` is empty for an agent that is gone, because only its own record names the host.
 * @param {string} scheduler
 * @param {string} name
 * @param {Part[]} records
 * @returns {Agent}
 */
function agentOf(scheduler, name, records) {
  const [live, reboot, drain, gone] = ["agent/", "reboot/", "drain/", "gone/"].map((folder) => records.find(({ part }) => part.startsWith(folder)));
  const jobs = records.filter(({ part }) => part.startsWith("assign/")).map(({ part, fields }) => ({
    name: readable(part.split("/")[2] ?? ""), assignedAt: fields.job?.changed_ms, stopping: fields.stop !== undefined,
  })).sort((a, b) => compare(a.name, b.name));
  return { scheduler, name: readable(name), host: textOf((live ?? reboot)?.fields.host), jobs, state: agentState({ live, reboot, drain, gone, jobs }) };
}

/** @param {Iterable<StoredRecord>} records @returns {Scheduler[]} */
function schedulersOf(records) {
  return objectsOf(records).map(({ name, parts }) => ({
    name: readable(name),
    agents: [...groupBy(parts, ({ part }) => part.split("/")[1] ?? "")].map(([agent, own]) => agentOf(readable(name), agent, own)).filter(({ state }) => state),
    pages: parts.filter(({ part }) => part.startsWith("page/")).map(({ fields }) => fields),
  }));
}

/** @returns {MirrorSource<Scheduler[]>} */
export const schedulersSource = () => ["schedulers", () => new Mirror([PREFIX], schedulersOf, withoutBacklog)];

/**
 * The schedules that are not paused, and whose last run failed or never started.
 * @param {Iterable<StoredRecord>} records
 * @returns {FailedSchedule[]}
 */
function failedSchedulesOf(records) {
  return objectsOf(records).flatMap(({ name: scheduler, parts }) => {
    const byPart = new Map(parts.map(({ part, fields }) => [part, fields]));
    return parts.filter(({ part, fields }) => part.startsWith("schedule/") && fields.paused !== true).map(({ part }) => {
      const name = part.slice("schedule/".length);
      const runs = byPart.get(`history/${name}`)?.runs;
      return { scheduler: readable(scheduler), name: readable(name), run: Array.isArray(runs) ? runs.at(-1) : null };
    }).filter(({ run }) => ["failed", "not_started"].includes(run?.result));
  });
}

/** @returns {MirrorSource<FailedSchedule[]>} */
export const schedulesSource = () => ["schedules", () => new Mirror([PREFIX], failedSchedulesOf, onlySchedules)];

/** @param {FailedSchedule[]} failed */
export const scheduleFailures = (failed) => el("div", { id: "schedules" }, firstOf(failed, SCHEDULES_SHOWN, ({ scheduler, name, run }) =>
  el("p", {}, alarm(`Schedule ${name} failed`), ` in scheduler ${scheduler} at `, moment(run.ended_ms), run.reason && `: ${textOf(run.reason)}`)));

/** @param {URL | Location} address */
const isLoopback = ({ hostname }) => /^(localhost|127\.[\d.]+|\[::1\])$/.test(hostname);

/**
 * Any user of the scheduler can write the address, so only web addresses become links, and a link shows where it leads.
 * @param {Fields} page
 */
function pageLink({ url, host }) {
  if (typeof url !== "string" || !/^https?:\/\//.test(url) || !URL.canParse(url)) return false;
  const target = new URL(url);
  return [el("a", { href: target.href, rel: "noreferrer" }, target.host), isLoopback(target) && !isLoopback(location) && ` (only from ${textOf(host)})`];
}

/** @param {Scheduler[]} schedulers */
export const schedulerLinks = (schedulers) => el("div", { id: "schedulers" }, firstOf(schedulers, SCHEDULERS_MAX, ({ name, pages }) => {
  const links = pages.map(pageLink).filter(Boolean).slice(0, PAGES_SHOWN);
  return note(`All jobs and schedules of scheduler ${name}: `,
    links.length > 0 ? joined(links) : [el("code", {}, "conclave-scheduler api"), " serves their page, but has published no address."]);
}));
