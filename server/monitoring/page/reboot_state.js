// What the keys of a reboot group say about it and its machines (examples/locksmith/internals.md). The page must work when no daemon is alive, so it
// repeats rules of locksmith's C++ code. tests/server/monitoring/dashboard/agreement.py compares the results with those of locksmithctl.

import { readable } from "./bytes.js";
import { isTime } from "./format.js";
import { Mirror } from "./mirror.js";
import { compare, prefixRange } from "./ranges.js";
import { numberOf, objectsOf, oldestFirst, textOf } from "./records.js";

/** Daemons of version 0.2.0 report no need; these stages imply one. */
const STAGES_WITH_NEED = ["waiting", "queueing", "admitting", "draining", "warning", "confirming", "rebooting"];
const STAGES_GOING_DOWN = ["draining", "warning", "confirming", "rebooting"];
/** A daemon with the strategy `reboot` passes these without a slot. */
const STAGES_IN_PROGRESS = [...STAGES_GOING_DOWN, "checking", "restoring", "verifying", "undoing"];
/** These waits are planned, or their cause is the group's. */
const ORDINARY_CAUSES = ["", "queue", "window", "paused", "frozen", "policy", "inhibitor", "unknown"];
/** Services and members need some time after a boot. */
const SETTLE_MS = 60000;
/** A slot without a deadline must not excuse its member for ever. */
const DEFAULT_DEADLINE_MS = 30 * 60000;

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
 * @property {object} group
 * @property {string} cause a word of `blocked_by`, or empty
 * @property {boolean} isObstructed its wait is neither planned nor likely to end by itself
 * @property {boolean} isRebooting it is down as planned, and not overdue
 * @property {number} turn its place in the queue, from 1; 0 if it has none
 */

function machinesOf(under) {
  const machines = new Map();
  const add = (id, record, more) => {
    const machine = machines.get(id) ?? { id, host: "", known: false, hasDaemon: false };
    machines.set(id, Object.assign(machine, { host: machine.host || textOf(record.fields.host || record.fields.owner) }, more));
  };
  const idIn = ({ part }) => readable(part.slice(part.indexOf("/") + 1));
  const claimant = ({ fields, part }) => textOf(fields.machine) || textOf(fields.host || fields.owner) || readable(part);
  for (const presence of under("alive/")) add(idIn(presence), presence, { presence, hasDaemon: true });
  for (const each of under("known/")) add(idIn(each), each, { known: true, hasDaemon: true });
  for (const each of under("visitor/")) add(idIn(each), each, { known: true });
  for (const slot of under("slot/")) add(claimant(slot), slot, { slot });
  for (const waiter of under("queue/")) add(claimant(waiter), waiter, { waiter });
  for (const wish of under("wish/")) add(idIn(wish), wish, { wish });
  for (const each of under("unhealthy/")) {
    if (machines.has(idIn(each))) add(idIn(each), each, { lastUnhealthy: each });
  }
  return [...machines.values()].map(withState);
}

/** A slot keeps the failure while its machine reboots for a fix. Of an unreachable machine, only a regression is remembered. */
function failureOf({ slot, presence, lastUnhealthy }) {
  const [last, claim] = [(presence ?? lastUnhealthy)?.fields ?? {}, slot?.fields ?? {}];
  const failure = (text, regressed) => ({ isFailing: regressed || Boolean(text), failure: textOf(text), regressed });
  // A machine that holds a slot is expected to stop reporting.
  if (last.regressed === true && !(slot && last.on_probation === true)) return failure(last.failing, true);
  return claim.failing || claim.regressed === true ? failure(claim.failing, claim.regressed === true) : failure(presence?.fields.failing, false);
}

function withState(machine) {
  const reported = machine.presence?.fields ?? {};
  const stage = machine.presence ? textOf(reported.state) : machine.hasDaemon ? "away" : "";
  const needs = [machine.waiter?.fields.at_ms, machine.wish?.fields.at_ms];
  const daemonNeeds = isTime(reported.needed_since_ms) || STAGES_WITH_NEED.includes(stage);
  if (daemonNeeds) needs.push(reported.needed_since_ms || reported.since_ms);
  const deadline = machine.slot?.fields.deadline_ms;
  const overdue = isTime(deadline) && deadline < Date.now();
  const claim = (machine.slot ?? machine.waiter ?? machine.wish)?.fields ?? {};
  return Object.assign(machine, failureOf(machine), {
    stage, detail: textOf(reported.detail), healthy: reported.healthy === true, needsOperator: reported.needs_person === true,
    needsReboot: daemonNeeds || Boolean(machine.waiter || machine.wish), neededSince: Math.min(...needs.filter(isTime)),
    overdue, reason: textOf(claim.reason ?? claim.note), turn: 0, inProgress: Boolean(machine.slot) || STAGES_IN_PROGRESS.includes(stage),
    isGoingDown: STAGES_GOING_DOWN.includes(stage), isDown: machine.known && reported.healthy !== true && (machine.slot ? overdue : machine.hasDaemon),
    isRebooting: !overdue && (machine.presence ? stage === "rebooting" : Boolean(machine.slot) && machine.known),
  });
}

function causeOf(machine, inQueue) {
  const reported = textOf(machine.presence?.fields.blocked_by);
  if (machine.stage === "queueing" && ["queue", "paused", "frozen"].includes(reported)) return inQueue;
  if (reported) return reported;
  if (machine.slot && machine.stage === "checking" && !machine.healthy) return "health";
  if (machine.overdue) return machine.stage === "away" ? "away" : "overdue";
  if (!machine.slot && (machine.waiter || machine.stage === "queueing")) return inQueue;
  if (!machine.slot && machine.needsReboot && !machine.presence) return "away";
  return machine.needsOperator || machine.stage === "waiting" ? "unknown" : "";
}

const failsAfterBoot = ({ stage, detail }) => ["checking", "verifying"].includes(stage) && !["", "after the boot"].includes(detail);

function isObstructed({ cause, detail, stage, presence }) {
  if (ORDINARY_CAUSES.includes(cause)) return false;
  // A daemon retries its drain, and asks for an operator itself. A silent machine without a slot holds up no other.
  if (["drain", "away"].includes(cause)) return false;
  // The other machine's own group shows it if that reboot does not end.
  if (cause === "service") return !detail.includes(" is rebooting");
  if (cause === "cluster" && detail.endsWith("holds a reboot slot")) return false;
  if (!["checking", "verifying"].includes(stage)) return true;
  return failsAfterBoot({ stage, detail }) && Date.now() - numberOf(presence.fields.since_ms, 0) >= SETTLE_MS;
}

/** Regressed machines come first. An obstructed waiter counts only if nothing else explains why no machine reboots. */
function blockersOf(all) {
  const blockers = all.filter((machine) => machine.regressed || machine.needsOperator || machine.overdue || (machine.inProgress && machine.isObstructed));
  const othersCanGo = all.some(({ inProgress, cause }) => inProgress || cause === "queue");
  return (blockers.length > 0 || othersCanGo ? blockers : all.filter((machine) => machine.isObstructed))
    .sort((a, b) => b.regressed - a.regressed || compare(a.id, b.id));
}

/** The policy's unhealthy_max as a number of machines. */
function unhealthyMax({ unhealthy_max: amount }, machines) {
  const [, number, percent] = /^(\d+)(%?)$/.exec(textOf(amount)) ?? [];
  if (number === undefined) return Infinity;
  return percent ? Math.floor((machines * Number(number)) / 100) : Number(number);
}

/** A machine is not held back by others of its kind, because its fix may need a reboot. */
function freezeOf(policy, known) {
  const limit = unhealthyMax(policy, known.length);
  const unhealthy = known.filter(({ isDown, isFailing }) => isDown || isFailing);
  const down = unhealthy.filter(({ isFailing, isDown, presence }) => !isFailing || (isDown && !presence));
  const regressed = known.filter((machine) => machine.regressed);
  // Of several regressed machines one reboots at a time, on a request that is newer than the failures of the others.
  const passes = ({ slot, wish }, other) => !(other.slot && (!slot || other.slot.created < slot.created)) && wish?.modified > (other.lastUnhealthy?.modified ?? 0);
  const isHeldBack = (machine) => regressed.some((other) => other.id !== machine.id && !(machine.regressed && passes(machine, other)));
  const isFrozenFor = (machine) => isHeldBack(machine) || (machine.isFailing ? down : unhealthy).length > limit;
  return { unhealthy, isFrozenFor, frozen: isFrozenFor({}), exceedsLimit: unhealthy.length > limit };
}

/** A group as objectsOf() gives it, with its machines sorted into lists. Overdue holders can freeze it, so the result depends on the time. */
function stateOf({ name, whole, record, parts }) {
  const under = (folder) => parts.filter(({ part }) => part.startsWith(folder));
  const policy = record?.fields ?? {};
  const all = machinesOf(under);
  const known = all.filter((machine) => machine.known);
  const priority = ({ waiter: { fields } }) => (policy.order === "priority" && Number.isInteger(fields.priority) ? fields.priority : 0);
  const others = all.filter(({ slot }) => !slot);
  const group = {
    name, whole, policy, all, broken: record?.valid === false, paused: policy.paused === true, known: known.length, ...freezeOf(policy, known),
    resting: parts.some(({ part }) => part === "rest"), history: under("history/").sort((a, b) => compare(b.key, a.key)),
    holders: all.filter(({ slot }) => slot).sort((a, b) => oldestFirst(a.slot, b.slot)),
    notQueued: others.filter(({ waiter, needsReboot }) => needsReboot && !waiter),
    needOperator: all.filter(({ needsOperator, regressed }) => needsOperator || regressed),
    isMoving: all.some(({ inProgress }) => inProgress), hasWork: all.some(({ inProgress, needsReboot }) => inProgress || needsReboot),
  };
  const { isFrozenFor } = group;
  group.queued = others.filter(({ waiter }) => waiter)
    .sort((a, b) => isFrozenFor(a) - isFrozenFor(b) || priority(b) - priority(a) || oldestFirst(a.waiter, b.waiter));
  group.queued.forEach((machine, i) => (machine.turn = i + 1));
  const reboots = new Map(group.history.filter(({ fields }) => fields.deed === "released").reverse().map(({ fields }) => [fields.machine, fields.at_ms]));
  for (const machine of all) {
    const inQueue = group.broken ? "policy" : group.paused ? "paused" : isFrozenFor(machine) ? "frozen" : "queue";
    Object.assign(machine, { group, cause: causeOf(machine, inQueue), rebootedAt: reboots.get(machine.id) });
    machine.isObstructed = isObstructed(machine);
  }
  group.blockers = blockersOf(all);
  group.isStuck = group.blockers.length > 0 || group.broken || group.frozen;
  [group.starting] = all.filter((machine) => machine.cause === "health" && failsAfterBoot(machine)).sort((a, b) => compare(a.id, b.id));
  return group;
}

/** The groups in the model of rebootSource(), by name. */
export const groupsOf = (objects) => objects.map(stateOf).sort((a, b) => compare(a.name, b.name));

/** The conclave members that are expected to be down, by name, each with its machine. */
export function rebootingMembers(groups, memberCount) {
  // A daemon that is back before its member waits for it. The report of `rebooting` can be lost with the member that should take it.
  const isExpected = (machine) => machine.isRebooting || (["confirming", "checking"].includes(machine.stage) && !machine.group.blockers.includes(machine));
  const isInTime = ({ slot: { fields } }) => isTime(fields.deadline_ms) || Date.now() - numberOf(fields.at_ms, 0) < DEFAULT_DEADLINE_MS;
  // A slot names all members if its daemon cannot tell which of them runs on the machine.
  const membersOf = ({ slot: { fields } }) => (Array.isArray(fields.members) && fields.members.length < Math.max(2, memberCount) ? fields.members : []);
  return new Map(groups.filter(({ whole }) => whole).flatMap(({ holders }) => holders).filter(isExpected).filter(isInTime)
    .flatMap((machine) => membersOf(machine).map((name) => [name, machine])));
}

/** An id from /etc/machine-id says less than the host name. One that was chosen with --machine may belong to another host. */
export function nameOf({ id, host, hasDaemon }) {
  if (!host) return id;
  return hasDaemon || id === host || /^[0-9a-f]{32}$/.test(id) ? host : `${id} on ${host}`;
}

const rebootObjectsOf = (records, mirror) => objectsOf(records).map((object) => ({ ...object, whole: mirror.covers(prefixRange(`/conclave/reboot/${object.name}//`)) }));

export const rebootSource = () => ["reboot", () => new Mirror(["/conclave/reboot/"], rebootObjectsOf)];
