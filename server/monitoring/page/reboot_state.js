// What the keys of a reboot group say about it and its machines (examples/locksmith/internals.md). The rules are those of machine_status.cpp and
// group_view.cpp in recipes/reboot/core, so that the page shows the same causes as locksmithctl and the metrics.

import { readable } from "./bytes.js";
import { isTime } from "./format.js";
import { Mirror } from "./mirror.js";
import { compare, prefixRange } from "./ranges.js";
import { numberOf, objectsOf, oldestFirst, textOf } from "./records.js";

/** Daemons of version 0.2.0 report no need; these stages imply one. */
const STAGES_WITH_NEED = ["waiting", "queueing", "admitting", "draining", "warning", "confirming", "rebooting"];
/** A daemon with the strategy `reboot` passes these without a slot. */
const STAGES_IN_PROGRESS = ["draining", "warning", "confirming", "rebooting", "checking", "restoring", "verifying", "undoing"];
/** An operator has asked for these waits. */
const ORDINARY_CAUSES = ["queue", "window", "paused", "inhibitor"];
/** Services and members need some time after a boot, and a waiter repeats its checks only now and then. */
const SETTLE_MS = 60000;
/** The first check after the undrain can come before the agents have noticed it. */
const UNDRAIN_SETTLE_MS = 10000;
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
 * @property {boolean} waitIsOrdinary the cause needs nobody's attention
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
  const reports = [slot, presence ?? (lastUnhealthy?.fields.regressed === true && lastUnhealthy)].filter(Boolean).map(({ fields }) => fields)
    .filter(({ failing, regressed }) => failing || regressed === true);
  return { isFailing: reports.length > 0, failure: textOf(reports[0]?.failing), regressed: reports.some(({ regressed }) => regressed === true) };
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
    isDown: machine.known && reported.healthy !== true && (machine.slot ? overdue : machine.hasDaemon),
    isRebooting: !overdue && (machine.presence ? stage === "rebooting" : Boolean(machine.slot) && machine.known),
  });
}

function causeOf(machine, inQueue) {
  const reported = textOf(machine.presence?.fields.blocked_by);
  if (machine.stage === "queueing" && ["queue", "paused", "frozen"].includes(reported)) return inQueue;
  // Daemons of version 0.3.0 blame the cluster while they wait for the reboot of another voter.
  if (reported === "cluster" && machine.detail.endsWith("holds a reboot slot")) return inQueue;
  if (reported) return reported;
  // Without a detail, the machine passes its checks and waits for the end of the hold.
  if (machine.slot && machine.stage === "checking" && !machine.healthy && !["", "after the boot"].includes(machine.detail)) return "health";
  if (machine.overdue) return machine.stage === "away" ? "away" : "overdue";
  if (machine.slot) return "";
  if (machine.waiter || machine.stage === "queueing") return inQueue;
  return machine.needsReboot && !machine.presence ? "away" : "";
}

/** The policy's unhealthy_max as a number of machines. */
function unhealthyMax({ unhealthy_max: amount }, machines) {
  const [, number, percent] = /^(\d+)(%?)$/.exec(textOf(amount)) ?? [];
  if (number === undefined) return Infinity;
  return percent ? Math.floor((machines * Number(number)) / 100) : Number(number);
}

/** Failing machines do not hold back one of their kind, which may need the reboot for its fix. */
function freezeOf(policy, known) {
  const hasLimit = policy.unhealthy_max !== undefined;
  const limit = hasLimit ? unhealthyMax(policy, known.length) : 0;
  const unhealthy = known.filter(({ isDown, isFailing }) => isDown || isFailing);
  const freezing = hasLimit ? unhealthy : known.filter(({ regressed }) => regressed);
  const down = freezing.filter(({ isFailing, isDown, presence }) => hasLimit && (!isFailing || (isDown && !presence)));
  return { unhealthy, freezing, frozen: freezing.length > limit, frozenForFailing: down.length > limit };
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
    needOperator: all.filter(({ needsOperator }) => needsOperator),
    isMoving: all.some(({ inProgress }) => inProgress), hasWork: all.some(({ inProgress, needsReboot }) => inProgress || needsReboot),
  };
  const isFrozenFor = ({ isFailing }) => (isFailing ? group.frozenForFailing : group.frozen);
  group.queued = others.filter(({ waiter }) => waiter)
    .sort((a, b) => isFrozenFor(a) - isFrozenFor(b) || priority(b) - priority(a) || oldestFirst(a.waiter, b.waiter));
  group.queued.forEach((machine, i) => (machine.turn = i + 1));
  const reboots = new Map(group.history.filter(({ fields }) => fields.deed === "released").reverse().map(({ fields }) => [fields.machine, fields.at_ms]));
  for (const machine of all) {
    const inQueue = group.broken ? "policy" : group.paused ? "paused" : isFrozenFor(machine) ? "frozen" : "queue";
    Object.assign(machine, { group, cause: causeOf(machine, inQueue), rebootedAt: reboots.get(machine.id) });
  }
  return group;
}

const isRecent = (ms, limitMs = SETTLE_MS) => isTime(ms) && Date.now() - ms < limitMs;

function waitIsOrdinary({ cause, detail, stage, presence, needsOperator, overdue }, someReboot) {
  if (needsOperator || overdue) return false;
  // The other machine's own group shows it if that reboot does not end.
  if (cause === "service") return someReboot && detail.includes(" is rebooting");
  if (stage === "verifying" && cause === "health") return isRecent(presence.fields.since_ms, UNDRAIN_SETTLE_MS);
  const isStarting = (stage === "checking" && cause === "health") || (["checking", "verifying"].includes(stage) && cause === "cluster");
  return ORDINARY_CAUSES.includes(cause) || (isStarting && isRecent(presence.fields.since_ms));
}

/** A rollout is stuck if it will not finish unless somebody repairs something. A blocked waiter does not stop it while others can go. */
function judge(group, someReboot) {
  for (const machine of group.all) machine.waitIsOrdinary = waitIsOrdinary(machine, someReboot);
  const othersCanGo = group.isMoving || group.all.some(({ cause }) => cause === "queue");
  const isBlocked = ({ cause, waitIsOrdinary: ordinary }) => cause !== "" && cause !== "frozen" && !ordinary;
  group.blockers = group.all.filter((machine) => machine.needsOperator || (isBlocked(machine) && (machine.inProgress || !othersCanGo)));
  group.isStuck = group.blockers.length > 0 || (group.hasWork && (group.broken || group.frozen));
}

/** The groups in the model of rebootSource(), by name. */
export function groupsOf(objects) {
  const groups = objects.map(stateOf).sort((a, b) => compare(a.name, b.name));
  const someReboot = groups.some(({ isMoving, history }) => isMoving || isRecent(history[0]?.fields.at_ms));
  for (const group of groups) judge(group, someReboot);
  return groups;
}

/** The conclave members that are expected to be down, by name, each with its machine. */
export function rebootingMembers(groups, memberCount) {
  // A daemon that is back before its member waits for it. The report of `rebooting` can be lost with the member that should take it.
  const isExpected = ({ isRebooting, overdue, stage, cause, waitIsOrdinary: ordinary }) =>
    isRebooting || (!overdue && ["confirming", "checking"].includes(stage) && (cause === "" || ordinary));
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
