// What the keys of a reboot group say about it and its machines (examples/locksmith/internals.md). The rules are those of machine_status.cpp and
// group_view.cpp in recipes/reboot/core, so that the page shows the same causes as locksmithctl and the metrics.

import { readable } from "./bytes.js";
import { isTime } from "./format.js";
import { oldestFirst, textOf } from "./records.js";

/** Daemons of version 0.2.0 report no need; these stages imply one. */
const STAGES_WITH_NEED = ["waiting", "queueing", "admitting", "draining", "warning", "confirming", "rebooting"];

/**
 * @typedef {object} Machine
 * @property {string} id
 * @property {string} host may be empty
 * @property {boolean} known it counts towards percentages
 * @property {boolean} hasDaemon
 * @property {StoredRecord} [presence] missing unless its daemon is reporting
 * @property {StoredRecord} [slot]
 * @property {StoredRecord} [waiter]
 * @property {StoredRecord} [wish]
 */

function machinesOf(under) {
  const machines = new Map();
  const add = (id, record, more) => {
    const machine = machines.get(id) ?? { id, host: "", known: false, hasDaemon: false };
    machines.set(id, { ...machine, host: machine.host || textOf(record.fields.host || record.fields.owner), ...more });
  };
  const idIn = ({ part }) => readable(part.slice(part.indexOf("/") + 1));
  const claimant = ({ fields, part }) => textOf(fields.machine) || textOf(fields.host || fields.owner) || readable(part);
  for (const presence of under("alive/")) add(idIn(presence), presence, { presence, hasDaemon: true });
  for (const each of under("known/")) add(idIn(each), each, { known: true, hasDaemon: true });
  for (const each of under("visitor/")) add(idIn(each), each, { known: true });
  for (const slot of under("slot/")) add(claimant(slot), slot, { slot });
  for (const waiter of under("queue/")) add(claimant(waiter), waiter, { waiter });
  for (const wish of under("wish/")) add(idIn(wish), wish, { wish });
  return [...machines.values()].map(withState);
}

function withState(machine) {
  const reported = machine.presence?.fields ?? {};
  const stage = machine.presence ? textOf(reported.state) : machine.hasDaemon ? "away" : "";
  const needs = [machine.waiter?.fields.at_ms, machine.wish?.fields.at_ms];
  const daemonNeeds = isTime(reported.needed_since_ms) || STAGES_WITH_NEED.includes(stage);
  if (daemonNeeds) needs.push(reported.needed_since_ms || reported.since_ms);
  const deadline = machine.slot?.fields.deadline_ms;
  return {
    ...machine, stage, detail: textOf(reported.detail), healthy: reported.healthy === true, needsOperator: reported.needs_person === true,
    needsReboot: daemonNeeds || Boolean(machine.waiter || machine.wish), neededSince: Math.min(...needs.filter(isTime)),
    overdue: isTime(deadline) && deadline < Date.now(),
  };
}

function causeOf(machine, inQueue) {
  const reported = textOf(machine.presence?.fields.blocked_by);
  if (machine.stage === "queueing" && ["queue", "paused", "frozen"].includes(reported)) return inQueue;
  if (reported) return reported;
  if (machine.slot) return machine.stage === "checking" && !machine.healthy ? "health" : "";
  if (machine.waiter || machine.stage === "queueing") return inQueue;
  return machine.needsReboot && !machine.presence ? "away" : "";
}

/** The policy's unhealthy_max as a number of machines. */
function unhealthyMax({ unhealthy_max: amount }, machines) {
  const [, number, percent] = /^(\d+)(%?)$/.exec(textOf(amount)) ?? [];
  if (number === undefined) return Infinity;
  return percent ? Math.floor((machines * Number(number)) / 100) : Number(number);
}

/** A group as objectsOf() gives it, with its machines sorted into lists. Overdue holders can freeze it, so the result depends on the time. */
export function stateOf({ record, parts }) {
  const policy = record?.fields ?? {};
  const broken = record?.valid === false;
  const all = machinesOf((folder) => parts.filter(({ part }) => part.startsWith(folder)));
  const known = all.filter((machine) => machine.known);
  const unhealthy = known.filter(({ healthy, slot, overdue, hasDaemon }) => !healthy && (slot ? overdue : hasDaemon));
  const frozen = unhealthy.length > unhealthyMax(policy, known.length);
  const inQueue = broken ? "policy" : policy.paused === true ? "paused" : frozen ? "frozen" : "queue";
  for (const machine of all) machine.cause = causeOf(machine, inQueue);
  const priority = ({ waiter: { fields } }) => (policy.order === "priority" && Number.isInteger(fields.priority) ? fields.priority : 0);
  const others = all.filter(({ slot }) => !slot);
  return {
    policy, broken, frozen, unhealthy, known: known.length,
    holders: all.filter(({ slot }) => slot).sort((a, b) => oldestFirst(a.slot, b.slot)),
    queued: others.filter(({ waiter }) => waiter).sort((a, b) => priority(b) - priority(a) || oldestFirst(a.waiter, b.waiter)),
    notQueued: others.filter(({ waiter, needsReboot }) => needsReboot && !waiter),
    stuck: all.filter(({ needsOperator }) => needsOperator),
  };
}
