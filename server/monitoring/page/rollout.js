// A rollout and its machines in words, as the overview, the machines and the reboot groups share them.

import { encode, readable } from "./bytes.js";
import { el } from "./dom.js";
import { count, isTime, moment, ordinal, plural } from "./format.js";
import { nameOf } from "./reboot_state.js";
import { groupBy, textOf } from "./records.js";
import { active, alarm, caution, firstOf, joined, link, note, quiet, section, table } from "./widgets.js";

const MACHINES_SHOWN = 3;
const ROLLOUTS_SHOWN = 5;
const EVENTS_SHOWN = 20;

const CAUSES = new Map(Object.entries({
  paused: "the group is paused", frozen: "the group is frozen", policy: "the group's policy cannot be used", window: "outside its reboot window",
  inhibitor: "a program blocks shutdowns", gate: "a gate command fails", cluster: "a conclave member is down or cannot be spared",
  drain: "the drain failed", reboot: "the reboot does not start", health: "a health check fails", undrain: "the undrain fails",
  need: "the need for a reboot is unknown or persists", connection: "it cannot read the cluster", identity: "another machine uses its id",
  away: "its daemon is not reporting", overdue: "its deadline has passed", service: "a service cannot spare it",
  restore: "stopped after a restore of the cluster",
}));
const STAGES = new Map(Object.entries({
  queueing: "preparing", admitting: "preparing", warning: "warning its users", confirming: "about to reboot", checking: "checking health",
  restoring: "undraining", verifying: "verifying under traffic", releasing: "finishing", undoing: "undoing the drain", returning: "returning its slot",
}));
const REMEDIES = new Map(Object.entries({
  "need-reboot": "reboot it with your fix", accept: "go on without a repair", forget: "remove it, if it is gone for good",
  "evict --force": "free its slot, if it is not rebooting", resume: "go on, after you have checked pauses and slots",
}));
const EVENTS = new Map(Object.entries({
  took: "took a slot", released: "finished its reboot", returned: "returned its slot without a reboot", changed: "policy changed",
  wished: "reboot requested", forgot: "removed from the group", accepted: "accepted as it is",
}));

export const groupLink = ({ name }) => link("reboot", { name }, readable(name));
export const hostLink = (machine) => link("machines", { name: encode(nameOf(machine)) }, nameOf(machine));

/** The one state that matters most. */
export function rebootState({ slot, stage, isRebooting, isGoingDown, inProgress, turn, needsReboot, presence, regressed, needsOperator, overdue, isDown }) {
  if (regressed && !isRebooting && !isGoingDown) return alarm("regressed");
  if (needsOperator || overdue) return alarm(needsOperator ? "needs an operator" : "overdue");
  if (isRebooting) return active("rebooting");
  if (inProgress) return active(slot && !presence ? "has a slot" : STAGES.get(stage) ?? stage);
  if (isDown) return alarm(presence ? "unhealthy" : "not reporting");
  if (turn > 0) return `waits, ${ordinal(turn)} in line`;
  if (stage === "off") return needsReboot ? "needs a reboot, but reboots are off" : quiet("reboots are off");
  return needsReboot ? "needs a reboot" : quiet(presence ? "no reboot needed" : "no reboot requested");
}

/** The reason why the machine does not go on. A daemon of version 0.2.0 gives only a sentence, and so does a step of the drain. */
export function obstacleOf({ cause, detail, stage, slot, isObstructed, needsOperator, overdue, isDown, reason, group }) {
  if (cause === "queue") {
    if (slot) return quiet(detail);
    if (group.holders.length > 0) return quiet("its turn, after ", joined(firstOf(group.holders, MACHINES_SHOWN, hostLink)));
    return quiet("its turn", group.resting ? ", after the group's spacing" : detail && `: ${detail}`);
  }
  if (cause === "paused" || cause === "frozen") return quiet(CAUSES.get(cause));
  if (cause === "health" && !isObstructed && !needsOperator) return quiet("its health checks", detail && `: ${detail}`);
  if (!cause || cause === "unknown") return (["waiting", "draining", "undoing"].includes(stage) || needsOperator || isDown) && detail !== reason && detail;
  return [(isObstructed || needsOperator || overdue ? caution : quiet)(CAUSES.get(cause) ?? cause), detail && `: ${detail}`];
}

export const deadlineOf = ({ slot }) => isTime(slot?.fields.deadline_ms) && moment(slot.fields.deadline_ms);

export const limitReason = ({ policy, unhealthy }) =>
  `${plural(unhealthy.length, "machine is", "machines are")} unhealthy, and the policy allows ${textOf(policy.unhealthy_max)}`;

const isPlainWord = (text) => /^[\w./][\w./-]*$/.test(text);
/** The reader pastes commands into a shell, and anybody with the role may have named a group or a machine. */
const shellWord = (text) => (isPlainWord(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);
const command = ({ name }, words) => el("code", { class: "command" }, `locksmithctl --group ${shellWord(readable(name))} ${words}`);

/** The host name, unless that could mean another machine. */
function argumentFor({ id, host, group }) {
  if (isPlainWord(host) && group.all.filter((other) => other.host === host || other.id === host).length === 1) return host;
  return (id.startsWith("-") ? "-- " : "") + shellWord(id);
}

/** Keys of REMEDIES. */
function verbsFor({ cause, presence, slot, regressed, isGoingDown, overdue, needsOperator }) {
  if (cause === "restore") return ["resume"];
  if (!presence && !slot) return ["accept", "forget"];
  if (presence && !isGoingDown) {
    if (slot && ["undrain", "cluster"].includes(cause)) return ["need-reboot", "evict --force"];
    if (regressed || cause === "health") return ["need-reboot", "accept"];
    if (["need", "drain", "undrain", "reboot", "window"].includes(cause)) return ["need-reboot"];
  }
  return slot && (overdue || needsOperator) ? ["evict --force"] : [];
}

/** The blockers that rolloutOf() names, as lists of machines with the same cause and commands. */
function findingsOf({ blockers }) {
  const keyOf = (machine) => JSON.stringify(machine.cause === "restore" && !machine.regressed ? []
    : [machine.regressed ? machine.failure : [machine.cause, machine.detail], verbsFor(machine).length > 0 && machine.id]);
  return [...groupBy(blockers, keyOf).values()].slice(0, MACHINES_SHOWN);
}

/** The machines whose cause rolloutOf() gives for these groups, so that a table below need not repeat it. */
export const explainedIn = (groups) => new Set(groups.flatMap(findingsOf).flat());

/** The reboot for a fix can have an obstacle of its own. */
export const waitOf = (machine, explained) =>
  (!explained.has(machine) || (machine.regressed && machine.needsReboot) ? obstacleOf(machine) : quiet("see above"));

function remediesFor(machine) {
  const verbs = verbsFor(machine);
  const purpose = (verb) => (verb === "need-reboot" && verbs.length === 1 ? "try again, once the cause is gone" : REMEDIES.get(verb));
  return verbs.map((verb) => [verb === "resume" ? verb : `${verb} ${argumentFor(machine)}`, purpose(verb)]);
}

const remedyList = (group, remedies) =>
  el("div", { class: "remedies" }, remedies.map(([words, purpose]) => [quiet(`To ${purpose}: `), command(group, words)]));

const finding = (group, cause, remedies) => el("div", { class: "finding" }, el("p", {}, cause), remedyList(group, remedies));

const whyWaiting = ({ starting }) => Boolean(starting) && [
  note(hostLink(starting), " has not passed its health checks yet. If it is not just slow to start, repair it, or run one of these commands."),
  remedyList(starting.group, remediesFor(starting))];

function machineFinding(machines) {
  const [machine] = machines;
  const names = joined(firstOf(machines, MACHINES_SHOWN, hostLink));
  const cause = machine.regressed ? [el("b", {}, names, " regressed after its reboot: "), el("br"), machine.failure]
    : [el("b", {}, names), ": ", obstacleOf(machine) || "needs an operator"];
  return finding(machine.group, cause, remediesFor(machine));
}

function whyStuck(group) {
  const findings = findingsOf(group);
  const omitted = group.blockers.length - findings.flat().length;
  return [
    findings.map(machineFinding), omitted > 0 && note(`${plural(omitted, "more machine is", "more machines are")} stuck.`),
    group.exceedsLimit && finding(group, [`${limitReason(group)}: `, joined(firstOf(group.unhealthy, MACHINES_SHOWN, hostLink))],
      [[`group set unhealthy_max=${group.unhealthy.length}`, "raise the limit"]]),
    group.broken && finding(group, "The group's policy cannot be read.", [["group edit policy.json", "replace the policy"]]),
  ];
}

function advice(group) {
  if (group.paused) return note("To resume: ", command(group, "resume"));
  const awaitsRepair = group.blockers.some(({ regressed, cause }) => regressed || cause === "health");
  return note(awaitsRepair ? "After a repair, the rollout goes on by itself. To prevent that: " : "To pause: ", command(group, "pause"));
}

/** The store has no record of a rollout as such, so progress is measured against the whole group. */
function progress({ all, blockers }) {
  const stuck = new Set(blockers);
  const byState = groupBy(all, (machine) => (stuck.has(machine) ? "stuck" : machine.inProgress ? "in progress" : machine.needsReboot ? "waiting"
    : machine.isDown ? "unhealthy" : "done"));
  const number = (state) => byState.get(state)?.length ?? 0;
  return [el("progress", { value: number("done"), max: all.length, "aria-label": "machines done" }),
    joined([`${count(number("done"))} of ${plural(all.length, "machine")} done`,
      ...["stuck", "in progress", "waiting", "unhealthy"].map((state) => number(state) > 0 && `${count(number(state))} ${state}`)])];
}

/** The state of a group's rollout, its progress, and the commands that lead on. */
export function rolloutOf(group) {
  const pause = group.paused && caution("paused", group.policy.paused_by && ` by ${textOf(group.policy.paused_by)}`);
  const motion = group.isMoving ? active("in progress") : group.hasWork ? "waiting" : "no machine needs a reboot";
  return el("div", { class: "rollout" },
    el("p", {}, "Rollout in group ", groupLink(group), ": ", joined([group.isStuck && alarm("stuck"), pause, !group.isStuck && !pause && motion])),
    group.hasWork && el("p", {}, progress(group)), group.isStuck ? whyStuck(group) : whyWaiting(group), advice(group));
}

const underWay = (groups) => groups.filter(({ whole, hasWork, isStuck }) => whole && (hasWork || isStuck)).sort((a, b) => b.isStuck - a.isStuck);

export const explainedByRollouts = (groups) => explainedIn(underWay(groups).slice(0, ROLLOUTS_SHOWN));

/** The rollouts that are under way, stuck ones first; false if there are none. */
export function rollouts(groups) {
  const unknown = groups.filter(({ whole }) => !whole);
  const shown = underWay(groups);
  return shown.length + unknown.length > 0 && el("div", { id: "rollouts" }, shown.slice(0, ROLLOUTS_SHOWN).map(rolloutOf),
    shown.length > ROLLOUTS_SHOWN && el("p", {}, link("reboot", {}, `and ${plural(shown.length - ROLLOUTS_SHOWN, "more rollout")}`)),
    unknown.length > 0 && note("These groups are left out, because only some of their keys could be read: ", joined(firstOf(unknown, ROLLOUTS_SHOWN, groupLink))));
}

/** The newest events of a group, or of the machine with the id `only`; false if there are none. */
export function historySection(group, only) {
  const events = group.history.map(({ fields }) => fields).filter(({ machine }) => only === undefined || textOf(machine) === only);
  const who = ({ machine, host }) => {
    const known = group.all.find(({ id }) => id === textOf(machine));
    return known ? hostLink(known) : textOf(host || machine);
  };
  return events.length > 0 && section("Reboot history",
    table("reboot-history", [["time", "word plain"], ["machine", "text"], ["event", "text"], ["detail", "text"], ["by", "text"]],
      events.slice(0, EVENTS_SHOWN).map((event) => [moment(event.at_ms), who(event), EVENTS.get(event.deed) ?? textOf(event.deed), textOf(event.detail), textOf(event.by)])),
    events.length > EVENTS_SHOWN && note("For older events: ", command(group, "history")));
}
