// @ts-check
// The fleet: what locksmith, discovery and the schedulers know about each machine, matched by host name.

import { isDenied } from "./login.js";
import { Mirror } from "./mirror.js";
import { groupsOf, nameOf, rebootSource } from "./reboot_state.js";
import { groupBy, memoized } from "./records.js";
import { registryOf, registrySource } from "./registry.js";
import { schedulersSource, schedulesSource } from "./schedulers.js";

/** @import { Report, Source } from "./feed.js" */
/** @import { MirrorSource } from "./mirror.js" */
/** @import { Group, GroupKeys, Machine } from "./reboot_state.js" */
/** @import { Instance, Registry } from "./registry.js" */
/** @import { Agent, FailedSchedule, Scheduler } from "./schedulers.js" */

const REJUDGE_MS = 5000;
const NO_REGISTRY = registryOf([], { covers: () => false });
/** @type {never[]} */
const NONE = [];
/** @type {Record<FleetPart, {source: () => MirrorSource<unknown>, prefix: string}>} */
const PARTS = {
  reboots: { source: rebootSource, prefix: "/conclave/reboot/" },
  services: { source: registrySource, prefix: "/conclave/service" },
  jobs: { source: schedulersSource, prefix: "/conclave/scheduler/" },
  schedules: { source: schedulesSource, prefix: "/conclave/scheduler/" },
};
/** @type {FleetPart[]} */
const MACHINE_PARTS = ["reboots", "services", "jobs"];

/**
 * @typedef {object} FleetMachine
 * @property {string} name
 * @property {Machine[]} reboots more than one if several ids or groups have this host name
 * @property {Instance[]} instances
 * @property {Instance[]} rivals
 * @property {Agent[]} agents of schedulers
 */

/** @typedef {"reboots" | "services" | "jobs" | "schedules"} FleetPart */
/** @typedef {(name: string, make: () => Mirror<any>) => Mirror<any>} Shared Gives the source of this name, which it makes on first use. */

/** @implements {Source} */
export class Fleet {
  reusable = true;
  #mirrors;
  /** @type {(keys: GroupKeys[], period: number) => Group[]} */
  #groupsOf = memoized(groupsOf);
  #machinesOf = memoized(machinesOf);
  #denied = new Set();  // not tried again before a reload, because each refusal is a line in the audit log

  /** @param {Shared} shared @param {FleetPart[]} parts */
  constructor(shared, parts) {
    this.#mirrors = new Map(parts.map((part) => [part, shared(...PARTS[part].source())]));
  }

  /** @param {FleetPart} part one that the constructor was given */
  #mirror(part) {
    return /** @type {Mirror<any>} */ (this.#mirrors.get(part));
  }

  /** @param {FleetPart} part */
  sees(part) {
    return this.#mirrors.has(part) && !this.#denied.has(part);
  }

  /** @param {FleetPart} part */
  seesAll(part) {
    return this.sees(part) && this.#mirror(part).isWhole;
  }

  /** @returns {Registry} */
  get registry() {
    return this.sees("services") ? this.#mirror("services").model : NO_REGISTRY;
  }

  /** @returns {Scheduler[]} */
  get schedulers() {
    return this.sees("jobs") ? this.#mirror("jobs").model : NONE;
  }

  /** @returns {FailedSchedule[]} */
  get failedSchedules() {
    return this.sees("schedules") ? this.#mirror("schedules").model : NONE;
  }

  /** Deadlines pass without a write, so the result also expires with time. */
  get groups() {
    return this.sees("reboots") ? this.#groupsOf(this.#mirror("reboots").model, Math.floor(Date.now() / REJUDGE_MS)) : NONE;
  }

  get machines() {
    return this.#machinesOf(this.registry, this.schedulers, this.groups);
  }

  notices() {
    return [...new Set([...this.#mirrors].flatMap(([part, mirror]) => (this.sees(part)
      ? mirror.notices(`Some ${part} may be missing: your roles can read only part of ${PARTS[part].prefix}.`)
      : `No ${part} are shown: your roles cannot read ${PARTS[part].prefix}.`)))];
  }

  /** @param {AbortSignal} signal @param {Report} report */
  async follow(signal, report) {
    const readable = () => [...this.#mirrors].filter(([part]) => this.sees(part));
    const loaded = await Promise.all(readable().map(([part, mirror]) => mirror.prepare(signal).catch((problem) => {
      if (!isDenied(problem)) throw problem;
      this.#denied.add(part);
    })));
    if (readable().length === 0) throw new Error("permission denied");
    if (loaded.includes(true)) report("connecting…");
    await Mirror.watchAll(readable().map(([, mirror]) => mirror), signal, report);
  }
}

/** @returns {[string, (shared: Shared) => Fleet]} */
export const fleetSource = () => ["fleet", (shared) => new Fleet(shared, MACHINE_PARTS)];
/** @returns {[string, (shared: Shared) => Fleet]} */
export const overviewSource = () => ["overview", (shared) => new Fleet(shared, /** @type {FleetPart[]} */ (Object.keys(PARTS)))];
export const fleetNeeds = () => `any of ${MACHINE_PARTS.map((part) => PARTS[part].prefix).join(", ")}`;

/** @param {Registry} registry @param {Scheduler[]} schedulers @param {Group[]} groups @returns {FleetMachine[]} */
function machinesOf(registry, schedulers, groups) {
  const reboots = groupBy(groups.filter(({ whole }) => whole).flatMap(({ all }) => all), nameOf);
  const rivals = groupBy(registry.rivals, ({ machine }) => machine);
  // An agent is named after its host by default.
  const agents = groupBy(schedulers.flatMap((scheduler) => scheduler.agents), ({ host, name }) => host || name);
  return [...new Set([...reboots.keys(), ...registry.machines.keys(), ...agents.keys()])].map((name) => ({
    name, reboots: reboots.get(name) ?? [], instances: registry.machines.get(name) ?? [], rivals: rivals.get(name) ?? [], agents: agents.get(name) ?? [],
  }));
}
