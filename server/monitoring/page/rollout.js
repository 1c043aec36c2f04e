// A rollout and its machines in words, as the overview, the machines and the reboot groups share them.

import { encode, readable } from "./bytes.js";
import { el } from "./dom.js";
import { count, isTime, moment, ordinal, plural } from "./format.js";
import { nameOf } from "./reboot_state.js";
import { textOf } from "./records.js";
import { active, alarm, caution, firstOf, joined, line, link, note, quiet, section, table } from "./widgets.js";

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
const EVENTS = new Map(Object.entries({
  took: "took a slot", released: "finished its reboot", returned: "returned its slot without a reboot", changed: "policy changed",
  wished: "reboot requested", forgot: "removed from the group",
}));

export const groupLink = ({ name }) => link("reboot", { name }, readable(name));
export const hostLink = (machine) => link("machines", { name: encode(nameOf(machine)) }, nameOf(machine));

function phaseOf({ slot, stage, isRebooting, inProgress, turn, needsReboot, presence }) {
  if (isRebooting) return active("rebooting");
  if (inProgress) return active(slot && !presence ? "has a slot" : STAGES.get(stage) ?? stage);
  if (turn > 0) return `waits, ${ordinal(turn)} in line`;
  if (stage === "off") return needsReboot ? "needs a reboot, but reboots are off" : quiet("reboots are off");
  return needsReboot ? "needs a reboot" : stage !== "away" && quiet(presence ? "no reboot needed" : "no reboot requested");
}

export const rebootState = (machine) => joined([
  phaseOf(machine), machine.overdue && alarm("overdue"), machine.needsOperator && alarm("needs an operator"),
  machine.isDown && !machine.slot && alarm(machine.presence ? "unhealthy" : "not reporting"),
  machine.isFailing && alarm(machine.regressed ? "failing since its reboot" : "failing"),
]);

/** The reason why the machine does not go on. A daemon of version 0.2.0 gives only a sentence, and so does a step of the drain. */
export function obstacleOf({ cause, detail, stage, waitIsOrdinary, needsOperator, isDown, reason, group }) {
  if (cause === "queue") {
    if (group.holders.length > 0) return quiet("its turn, after ", joined(firstOf(group.holders, MACHINES_SHOWN, hostLink)));
    return quiet("its turn", group.resting ? ", after the group's spacing" : detail && `: ${detail}`);
  }
  if (!cause) return (["waiting", "draining", "undoing"].includes(stage) || needsOperator || isDown) && detail !== reason && detail;
  const isOfGroup = cause === "paused" || cause === "frozen";
  return [(waitIsOrdinary ? quiet : caution)(CAUSES.get(cause) ?? cause), detail && !isOfGroup && `: ${detail}`];
}

export const deadlineOf = ({ slot }) => isTime(slot?.fields.deadline_ms) && moment(slot.fields.deadline_ms);

export function freezeReason({ policy, freezing }) {
  if (policy.unhealthy_max === undefined) return `${plural(freezing.length, "machine")} began to fail after a reboot`;
  return `${plural(freezing.length, "machine is", "machines are")} unhealthy, and the policy allows ${textOf(policy.unhealthy_max)}`;
}

export const ailmentOf = ({ isFailing, failure, presence }) => (isFailing ? ` is failing: ${failure}` : presence ? " is unhealthy" : " is not reporting");

function whyStuck(group) {
  return [
    group.broken && line("The group's policy cannot be read."),
    group.frozen && [line(`The group is frozen: ${freezeReason(group)}.`),
      firstOf(group.freezing, MACHINES_SHOWN, (machine) => line(hostLink(machine), ailmentOf(machine)))],
    firstOf(group.blockers, MACHINES_SHOWN, (machine) => line(hostLink(machine), machine.overdue && " is overdue", ": ", obstacleOf(machine) || "needs an operator")),
  ];
}

/** The reader pastes this into a shell, and anybody with the role may have named the group. */
function command({ name }, verb) {
  const word = /^\w[\w./-]*$/.test(name) ? name : `'${readable(name).replaceAll("'", "'\\''")}'`;
  return el("code", { class: "command" }, `locksmithctl --group ${word} ${verb}`);
}

function advice(group) {
  if (group.paused || group.all.some(({ cause }) => cause === "restore")) return note("To resume: ", command(group, "resume"));
  return note(group.isStuck && ["For details: ", command(group, "status"), " "], "To pause: ", command(group, "pause"));
}

/** The store has no record of a rollout as such, so progress is measured against the whole group. */
function progress({ all }) {
  const number = (test) => all.filter(test).length;
  const running = number(({ inProgress }) => inProgress);
  const waiting = number(({ inProgress, needsReboot }) => needsReboot && !inProgress);
  const unhealthy = number(({ inProgress, needsReboot, isDown, isFailing }) => !inProgress && !needsReboot && (isDown || isFailing));
  const done = all.length - running - waiting - unhealthy;
  return [el("progress", { value: done, max: all.length, "aria-label": "machines done" }),
    joined([`${count(done)} of ${plural(all.length, "machine")} done`, running > 0 && `${count(running)} in progress`,
      waiting > 0 && `${count(waiting)} waiting`, unhealthy > 0 && `${count(unhealthy)} unhealthy`])];
}

/** The state of a group's rollout, its progress, and the command that pauses or resumes it. */
export function rolloutOf(group) {
  const pause = group.paused && caution("paused", group.policy.paused_by && ` by ${textOf(group.policy.paused_by)}`);
  const motion = group.isMoving ? active("in progress") : group.hasWork ? "waiting" : "no machine needs a reboot";
  return el("div", { class: "rollout" },
    el("p", {}, "Rollout in group ", groupLink(group), ": ", joined([group.isStuck && alarm("stuck"), pause, !group.isStuck && !pause && motion])),
    group.hasWork && el("p", {}, progress(group)), group.isStuck && whyStuck(group), advice(group));
}

/** The rollouts that are under way, stuck ones first; false if there are none. */
export function rollouts(groups) {
  const unknown = groups.filter(({ whole }) => !whole);
  const shown = groups.filter(({ whole, hasWork, isStuck }) => whole && (hasWork || isStuck)).sort((a, b) => b.isStuck - a.isStuck);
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
