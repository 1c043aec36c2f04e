// The fleet: what locksmith, discovery and the schedulers know about each machine, matched by host name.

import { isDenied } from "./login.js";
import { Mirror } from "./mirror.js";
import { groupsOf, nameOf, rebootSource } from "./reboot_state.js";
import { groupBy, memoized } from "./records.js";
import { registryOf, registrySource } from "./registry.js";
import { schedulersSource, schedulesSource } from "./schedulers.js";

const REJUDGE_MS = 5000;
const NO_REGISTRY = registryOf([]);
const NONE = [];
const PARTS = {
  reboots: { source: rebootSource, prefix: "/conclave/reboot/" },
  services: { source: registrySource, prefix: "/conclave/service" },
  jobs: { source: schedulersSource, prefix: "/conclave/scheduler/" },
  schedules: { source: schedulesSource, prefix: "/conclave/scheduler/" },
};
const MACHINE_PARTS = ["reboots", "services", "jobs"];

/**
 * @typedef {object} FleetMachine
 * @property {string} name
 * @property {import("./reboot_state.js").Machine[]} reboots more than one if several ids or groups have this host name
 * @property {import("./registry.js").Instance[]} instances
 * @property {import("./registry.js").Instance[]} rivals
 * @property {object[]} agents of schedulers
 */

/** @implements {import("./feed.js").Source} */
class Fleet {
  reusable = true;
  #mirrors;
  #groupsOf = memoized(groupsOf);
  #machinesOf = memoized(machinesOf);
  #denied = new Set();  // not tried again before a reload, because each refusal is a line in the audit log

  constructor(shared, parts) {
    this.#mirrors = new Map(parts.map((part) => [part, shared(...PARTS[part].source())]));
  }

  /** @param {keyof PARTS} part */
  sees(part) {
    return this.#mirrors.has(part) && !this.#denied.has(part);
  }

  seesAll(part) {
    return this.sees(part) && this.#mirrors.get(part).isWhole;
  }

  get registry() {
    return this.sees("services") ? this.#mirrors.get("services").model : NO_REGISTRY;
  }

  get schedulers() {
    return this.sees("jobs") ? this.#mirrors.get("jobs").model : NONE;
  }

  get failedSchedules() {
    return this.sees("schedules") ? this.#mirrors.get("schedules").model : NONE;
  }

  /** Deadlines pass without a write, so the result also expires with time. */
  get groups() {
    return this.sees("reboots") ? this.#groupsOf(this.#mirrors.get("reboots").model, Math.floor(Date.now() / REJUDGE_MS)) : NONE;
  }

  get machines() {
    return this.#machinesOf(this.registry, this.schedulers, this.groups);
  }

  notices() {
    return [...new Set([...this.#mirrors].flatMap(([part, mirror]) => (this.sees(part)
      ? mirror.notices(`Some ${part} may be missing: your roles can read only part of ${PARTS[part].prefix}.`)
      : `No ${part} are shown: your roles cannot read ${PARTS[part].prefix}.`)))];
  }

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

export const fleetSource = () => ["fleet", (shared) => new Fleet(shared, MACHINE_PARTS)];
export const overviewSource = () => ["overview", (shared) => new Fleet(shared, Object.keys(PARTS))];
export const fleetNeeds = () => `any of ${MACHINE_PARTS.map((part) => PARTS[part].prefix).join(", ")}`;

/** @returns {FleetMachine[]} */
function machinesOf(registry, schedulers, groups) {
  const reboots = groupBy(groups.filter(({ whole }) => whole).flatMap(({ all }) => all), nameOf);
  const rivals = groupBy(registry.rivals, ({ machine }) => machine);
  // An agent is named after its host by default.
  const agents = groupBy(schedulers.flatMap((scheduler) => scheduler.agents), ({ host, name }) => host || name);
  return [...new Set([...reboots.keys(), ...registry.machines.keys(), ...agents.keys()])].map((name) => ({
    name, reboots: reboots.get(name) ?? [], instances: registry.machines.get(name) ?? [], rivals: rivals.get(name) ?? [], agents: agents.get(name) ?? [],
  }));
}
