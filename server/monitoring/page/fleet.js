// The fleet: what locksmith, discovery and the schedulers know about each machine, matched by host name.

import { isDenied } from "./login.js";
import { Mirror } from "./mirror.js";
import { groupsOf, nameOf, rebootSource } from "./reboot_state.js";
import { groupBy, memoized } from "./records.js";
import { registryOf, registrySource } from "./registry.js";
import { schedulersSource } from "./schedulers.js";

const REJUDGE_MS = 5000;
const NO_REGISTRY = registryOf([]);
const NONE = [];
const PARTS = {
  reboots: { source: rebootSource, prefix: "/conclave/reboot/" },
  services: { source: registrySource, prefix: "/conclave/service" },
  jobs: { source: schedulersSource, prefix: "/conclave/scheduler/" },
};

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

  constructor(shared) {
    this.#mirrors = new Map(Object.entries(PARTS).map(([part, { source }]) => [part, shared(...source())]));
  }

  /** @param {"reboots" | "services" | "jobs"} part */
  sees(part) {
    return !this.#denied.has(part);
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

export const fleetSource = () => ["fleet", (shared) => new Fleet(shared)];
export const fleetNeeds = () => `any of ${Object.values(PARTS).map(({ prefix }) => prefix).join(", ")}`;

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
