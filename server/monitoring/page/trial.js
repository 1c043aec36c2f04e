// @ts-check
// Which machine is on trial, and who waits for it. A twin of recipes/reboot/core/src/trial.cpp.

import { isTime } from "./format.js";
import { compare } from "./ranges.js";
import { groupBy, numberOf, textOf } from "./records.js";

/** @import { Machine, MachineKeys } from "./reboot_state.js" */
/** @import { Fields, StoredRecord } from "./records.js" */

/** From this version on, a daemon has trials and obeys an operator's slot. */
export const ACTIONS_VERSION = 1;

/**
 * The rollout that a claim or a trial belongs to. Zero stands for the group's reboots.
 * @param {StoredRecord} [record]
 */
export const runOf = (record) => numberOf(record?.fields.run, 0);

/**
 * As the policy writes it; empty if trials are off.
 * @param {Fields} policy
 */
export function trialLength({ trial = "15m" }) {
  return /[1-9]/.test(textOf(trial)) ? textOf(trial) : "";
}

/**
 * A daemon that was stopped may only be restarting, so its trial counts until it would have ended.
 * @param {MachineKeys} machine
 */
export function isOnTrial({ trial, presence }) {
  if (!trial || trial.fields.passed === true) return false;
  return presence ? numberOf(presence.fields.version, 0) >= ACTIONS_VERSION : Date.now() < numberOf(trial.fields.ends_ms, 0);
}

/**
 * The start of each rollout's latest trial that was passed. A clock that is ahead must not vouch for later needs.
 * @param {Machine[]} known
 */
function passedTrials(known) {
  /** @type {Map<number, number>} */
  const passed = new Map();
  for (const { trial } of known) {
    const [run, began] = [runOf(trial), numberOf(trial?.fields.began_ms, 0)];
    if (trial?.fields.passed === true && (began <= Date.now() || run !== 0)) passed.set(run, Math.max(passed.get(run) ?? 0, began));
  }
  return passed;
}

/**
 * The first machine of each rollout, from its grant until the end of its trial, sorted by rollout.
 * @param {Machine[]} known
 */
function firstMachines(known) {
  const onTrial = known.filter((machine) => machine.isOnTrial).sort((a, b) => compare(a.id, b.id));
  const first = new Map(onTrial.map((machine) => [runOf(machine.trial), machine]));
  for (const machine of known) if (machine.slot?.fields.first === true) first.set(runOf(machine.slot), machine);
  return [...first].sort(([a], [b]) => a - b);
}

/**
 * Gives, for a machine of the group, the one whose trial it waits for.
 * @param {Fields} policy
 * @param {Machine[]} all
 * @returns {(machine: Machine) => Machine | undefined}
 */
export function awaitedTrials(policy, all) {
  const known = all.filter((machine) => machine.known);
  const [passed, firsts] = [passedTrials(known), firstMachines(known)];
  /** @param {Machine} machine */
  const isUntried = ({ waiter }) => {
    const [changed, began] = [waiter?.fields.changed_ms, passed.get(runOf(waiter))];
    return isTime(changed) && (began === undefined || (runOf(waiter) === 0 && began < changed));
  };
  const untried = groupBy(all.filter(isUntried), ({ waiter }) => runOf(waiter));
  return (machine) => {
    if (!trialLength(policy) || !isUntried(machine) || machine.waiter?.fields.overrides_hold === true || machine.regressed) return undefined;
    // A machine does not begin its own trial anew while others wait for it.
    return firsts.find(([run, first]) => (first === machine ? untried.get(run)?.some((other) => other !== machine) : run === runOf(machine.waiter)))?.[1];
  };
}
