// @ts-check
// The actions on jobs and agents. Each names its object and its consequence, and waits for a confirmation.

import { act } from "./calls.js";
import { ask } from "./confirm.js";
import { el, listOf, plural } from "./dom.js";
import { isBusy, isFinal, specOf } from "./jobs.js";
import { state } from "./state.js";

/** @typedef {{job: string, phase: string, agent?: string, command?: string, reason?: string, after?: string[]}} Job */

const DRAIN_MINUTES_MAX = 7 * 24 * 60; // the API's limit
const INTERRUPTED = "A job with one attempt then ends as “outcome unknown”; a job with more attempts starts again.";

/** @param {(job: Job) => unknown} test @returns {Job[]} */
const jobsWhere = (test) => [...state.jobs.values()].filter(test);

/** @param {string} name of a job, or of a whole array */
const jobsNamed = (name) => jobsWhere(({ job }) => job === name || specOf(job) === name);

/** @param {Job[]} jobs */
const commandOf = ([first]) => first?.command !== undefined && `Command: ${first.command}`;

/** @param {string} name of a job, or of a whole array */
export function cancel(name) {
  const jobs = jobsNamed(name).filter((job) => !isFinal(job));
  const running = jobs.filter(isBusy);
  const where = listOf([...new Set(running.map(({ agent }) => agent ?? ""))]);
  const dependents = new Set(jobsWhere((job) => !isFinal(job) && job.after?.includes(specOf(name))).map(({ job }) => specOf(job)));
  const single = running.length ? `It is running on ${where}. Its processes are stopped` : "It is waiting. If it starts meanwhile, it is stopped";
  ask({
    title: state.jobs.has(name) ? `Cancel job ${name}?` : `Cancel ${plural(jobs.length, "unfinished job")} of ${name}?`,
    consequences: [
      commandOf(jobs),
      state.jobs.has(name) ? `${single}, and it does not run again unless you retry it.`
        : `${running.length} running${where && ` on ${where}`}, ${jobs.length - running.length} waiting. Running jobs are stopped, and waiting jobs do not start.`,
      dependents.size > 0 && `These jobs depend on it, so they do not run either: ${listOf([...dependents])}.`,
    ],
    label: state.jobs.has(name) ? "Cancel the job" : "Cancel the jobs",
    action: () => act(`cancel ${name}`, `jobs/${name}/cancel`),
  });
}

/**
 * It asks too, because Retry takes the place of Cancel when a job dies.
 * @param {string} name
 */
export function retry(name) {
  const jobs = jobsNamed(name);
  ask({
    title: `Retry job ${name}?`,
    consequences: [commandOf(jobs), Boolean(jobs[0]?.reason) && `It ended with: ${jobs[0].reason}`, "The command runs again from its beginning."],
    label: "Run it again",
    action: () => act(`retry ${name}`, `jobs/${name}/retry`),
  });
}

/** @param {string} name of a job, or of a whole array */
export function discard(name) {
  const jobs = jobsNamed(name);
  ask({
    title: state.jobs.has(name) ? `Discard job ${name}?` : `Discard all ${plural(jobs.length, "job")} of ${name}?`,
    consequences: [commandOf(jobs), "The record is deleted. You can then neither read its output nor retry it."],
    label: "Discard",
    action: () => act(`discard ${name}`, `jobs/${name}/discard`),
  });
}

/** @param {string[]} agents */
const jobsOn = (agents) => listOf(jobsWhere((job) => isBusy(job) && agents.includes(job.agent ?? "")).map(({ job }) => job)) || "none";

/** @param {string} agent */
export function drain(agent) {
  const minutes = el("input", { id: "drain-minutes", type: "number", min: 0, max: DRAIN_MINUTES_MAX });
  ask({
    title: `Drain agent ${agent}?`,
    consequences: [
      `It gets no new jobs until you undrain it. Its jobs now: ${jobsOn([agent])}.`,
      "Without a deadline, jobs with one attempt run to their end, and the others move after 10 minutes.",
      `Jobs that still run at a deadline are stopped. ${INTERRUPTED}`,
    ],
    field: el("label", {}, "Optional deadline, in minutes from now", minutes),
    label: "Drain",
    action: () => {
      const deadline = minutes.value === "" ? {} : { within_ms: minutes.valueAsNumber * 60000 };
      return act(`drain ${agent}`, `agents/${agent}/drain`, { ...deadline, reason: "asked for on the page" });
    },
  });
}

export function unfreeze() {
  const agents = [...state.agents.values()].filter((agent) => agent.state === "suspect").map(({ agent }) => agent);
  ask({
    title: `Declare ${listOf(agents) || "the unreachable agents"} lost?`,
    consequences: [`Their jobs: ${jobsOn(agents)}.`, `These runs count as lost, unless they may outlive an outage. ${INTERRUPTED}`],
    label: "Declare them lost",
    action: () => act("declare the unreachable agents lost", "unfreeze"),
  });
}

export function resume() {
  ask({
    title: "Resume the restored jobs and schedules?",
    consequences: [
      "Restored jobs with one attempt end as “outcome unknown”, because they may have run since the backup.",
      "The other restored jobs start, even if they have run since, and the schedules go on. Cancel or pause first whatever must not run.",
    ],
    label: "Resume",
    action: () => act("resume the restored jobs and schedules", "resume"),
  });
}
