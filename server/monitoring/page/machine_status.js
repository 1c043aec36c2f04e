// @ts-check
// The status of one machine of a reboot group. The page must work when no daemon is alive, so this is a twin of
// recipes/reboot/core/src/machine_status.cpp. Both pass the table tests/examples/locksmith/core/machine_statuses.txt.

import { numberOf, textOf } from "./records.js";

/** @import { Machine } from "./reboot_state.js" */

export const STAGES_GOING_DOWN = ["draining", "warning", "confirming", "rebooting", "acting"];
const STAGES_CHECKING = ["checking", "verifying"];
export const STAGES_BACK = [...STAGES_CHECKING, "restoring"];
/** A daemon with the strategy `reboot` passes these without a slot. */
export const STAGES_IN_PROGRESS = [...STAGES_GOING_DOWN, ...STAGES_BACK, "undoing"];
/** These waits are planned, or their cause is the group's. */
const ORDINARY_CAUSES = ["", "queue", "window", "paused", "frozen", "policy", "inhibitor", "operator", "trial", "unknown"];
/** Services and members need some time after a boot. */
const SETTLE_MS = 60000;

/** @typedef {"ordinary" | "starting" | "obstructed" | "stuck"} Outlook */
/** @typedef {"" | "queued" | "under-way" | "verifying"} Repair */

/** @param {Machine} machine @param {string} inQueue */
function causeOf({ presence, stage, slot, waiter, healthy, overdue, isWaiting, needsOperator, isHeld, inProgress }, inQueue) {
  // The daemon names a hold only while it needs a reboot, and knows nothing of the deadline.
  if (isHeld && !needsOperator && !inProgress) return overdue ? "overdue" : "operator";
  const reported = textOf(presence?.fields.blocked_by);
  if (stage === "queueing" && ["queue", "paused", "frozen"].includes(reported)) return inQueue;
  if (reported) return reported;
  if (slot && stage === "checking" && !healthy) return "health";
  if (needsOperator && STAGES_CHECKING.includes(stage)) return "health";
  if (overdue) return stage === "away" ? "away" : "overdue";
  if (!slot && waiter) return inQueue;
  if (isWaiting && !presence) return "away";
  return needsOperator || stage === "waiting" ? "unknown" : "";
}

/**
 * Leaves a regression aside.
 * @param {Machine} machine
 * @param {string} cause
 * @returns {Outlook}
 */
function outlookOf({ presence, stage, needsOperator, overdue }, cause) {
  if (needsOperator || overdue) return "stuck";
  // A silent machine without a slot holds up no other. A daemon retries its drain, and asks for an operator itself.
  if (!presence || cause === "drain" || ORDINARY_CAUSES.includes(cause)) return "ordinary";
  if (presence.fields.awaits_reboot === true) return "ordinary";
  if (!STAGES_CHECKING.includes(stage)) return "obstructed";
  if (!textOf(presence.fields.blocked_by)) return "ordinary";
  if (Date.now() - numberOf(presence.fields.since_ms, 0) >= SETTLE_MS) return "obstructed";
  return cause === "health" ? "starting" : "ordinary";
}

/** @param {Outlook} outlook */
const passes = (outlook) => outlook === "ordinary" || outlook === "starting";

/**
 * For a regressed machine that has no other trouble.
 * @param {Machine} machine
 * @param {string} cause
 * @returns {Repair}
 */
function repairOf({ presence, stage, slot, isHeld, needsReboot, isGoingDown, isWaiting }, cause) {
  // Without a sign of a fix, it has died with the slot under which it regressed.
  if (!presence) return slot && !isHeld && (slot.fields.regressed === true || needsReboot) ? "under-way" : "";
  if (isGoingDown || stage === "admitting") return "under-way";
  // The slot's claim keeps a regression that the daemon no longer reports.
  if (presence.fields.recovered === true || presence.fields.regressed !== true) return "verifying";
  if (STAGES_BACK.includes(stage) || stage === "releasing") return slot ? "verifying" : "";
  return isWaiting && ["", "queue", "unknown"].includes(cause) && stage !== "off" ? "queued" : "";
}

/** @param {Machine} machine @param {string} cause @param {Outlook} outlook */
function candidateRemedies({ presence, hasDaemon, slot, regressed, isGoingDown, overdue, needsOperator }, cause, outlook) {
  if (hasDaemon && !presence && !slot) return regressed ? ["forget", "accept"] : ["forget"];
  if (outlook === "ordinary") return [];
  if (cause === "restore") return ["resume"];
  if (presence && !isGoingDown) {
    if (slot && ["undrain", "cluster"].includes(cause)) return ["reboot", "evict"];
    if (regressed || cause === "health") return ["reboot", "accept"];
    if (["need", "drain", "undrain", "reboot", "window"].includes(cause)) return ["retry"];
  }
  return slot && (overdue || needsOperator) ? ["evict"] : [];
}

/** @param {Machine} machine @param {string} cause @param {Outlook} outlook */
function remediesOf(machine, cause, outlook) {
  const { isHeld, needsAction, needsReboot, inProgress, needsOperator } = machine;
  // A further request changes nothing, unless it lets the machine pass another one's regression.
  const isRebootPending = needsReboot && !inProgress && !needsOperator && cause !== "frozen";
  const unfit = [isHeld && "evict", needsAction && "retry", (needsAction || isRebootPending) && "reboot"];
  return candidateRemedies(machine, cause, outlook).filter((remedy) => !unfit.includes(remedy));
}

/**
 * `inQueue` is the cause that the group would give this machine in its queue.
 * @param {Machine} machine
 * @param {string} inQueue
 */
export function statusOf(machine, inQueue) {
  const cause = causeOf(machine, inQueue);
  const own = outlookOf(machine, cause);
  const repair = machine.regressed && passes(own) ? repairOf(machine, cause) : "";
  const outlook = !machine.regressed ? own : repair ? "ordinary" : "stuck";
  return { cause, outlook, repair, passesByItself: passes(outlook), remedies: remediesOf(machine, cause, outlook) };
}

/**
 * Its failure, unless a repair may have ended that.
 * @param {Machine} machine
 */
export const presentFailure = ({ repair, failure }) => (repair === "" || repair === "queued" ? failure : "");

/**
 * Whether `locksmithctl accept --all` covers the machine.
 * @param {Machine} machine
 */
export const isAcceptedWithGroup = ({ regressed, stage, cause, passesByItself, suspect }) =>
  regressed || (STAGES_BACK.includes(stage) ? cause === "health" && !passesByItself : suspect !== "");
