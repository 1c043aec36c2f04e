// @ts-check
// The status of one machine of a reboot group. The page must work when no daemon is alive, so this is a twin of
// recipes/reboot/core/src/machine_status.cpp. Both pass the table tests/examples/locksmith/core/machine_statuses.txt.

import { numberOf, textOf } from "./records.js";

/** @import { Machine } from "./reboot_state.js" */

export const STAGES_GOING_DOWN = ["draining", "warning", "confirming", "rebooting"];
const STAGES_CHECKING = ["checking", "verifying"];
const STAGES_BACK = [...STAGES_CHECKING, "restoring"];
/** A daemon with the strategy `reboot` passes these without a slot. */
export const STAGES_IN_PROGRESS = [...STAGES_GOING_DOWN, ...STAGES_BACK, "undoing"];
/** These waits are planned, or their cause is the group's. */
const ORDINARY_CAUSES = ["", "queue", "window", "paused", "frozen", "policy", "inhibitor", "unknown"];
/** Services and members need some time after a boot. */
const SETTLE_MS = 60000;

/** @typedef {"ordinary" | "starting" | "obstructed" | "stuck"} Outlook */

/** @param {Machine} machine @param {string} inQueue */
function causeOf({ presence, stage, slot, waiter, healthy, overdue, needsReboot, needsOperator }, inQueue) {
  const reported = textOf(presence?.fields.blocked_by);
  if (stage === "queueing" && ["queue", "paused", "frozen"].includes(reported)) return inQueue;
  if (reported) return reported;
  if (slot && stage === "checking" && !healthy) return "health";
  if (needsOperator && STAGES_CHECKING.includes(stage)) return "health";
  if (overdue) return stage === "away" ? "away" : "overdue";
  if (!slot && waiter) return inQueue;
  if (!slot && needsReboot && !presence) return "away";
  return needsOperator || stage === "waiting" ? "unknown" : "";
}

/** @param {Machine} machine @param {string} cause @returns {Outlook} */
function outlookOf({ presence, stage, regressed, needsOperator, overdue }, cause) {
  if (regressed || needsOperator || overdue) return "stuck";
  // A silent machine without a slot holds up no other. A daemon retries its drain, and asks for an operator itself.
  if (!presence || cause === "drain" || ORDINARY_CAUSES.includes(cause)) return "ordinary";
  if (presence.fields.awaits_reboot === true) return "ordinary";
  if (!STAGES_CHECKING.includes(stage)) return "obstructed";
  if (!textOf(presence.fields.blocked_by)) return "ordinary";
  if (Date.now() - numberOf(presence.fields.since_ms, 0) >= SETTLE_MS) return "obstructed";
  return cause === "health" ? "starting" : "ordinary";
}

/** @param {Machine} machine @param {string} cause @param {Outlook} outlook */
function remediesOf({ presence, hasDaemon, slot, regressed, isGoingDown, overdue, needsOperator }, cause, outlook) {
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

/**
 * `inQueue` is the cause that the group would give this machine in its queue.
 * @param {Machine} machine
 * @param {string} inQueue
 */
export function statusOf(machine, inQueue) {
  const cause = causeOf(machine, inQueue);
  const outlook = outlookOf(machine, cause);
  return { cause, outlook, passesByItself: ["ordinary", "starting"].includes(outlook), remedies: remediesOf(machine, cause, outlook) };
}

/**
 * Whether `locksmithctl accept --all` covers the machine.
 * @param {Machine} machine
 */
export const isAcceptedWithGroup = ({ regressed, stage, cause, passesByItself, suspect }) =>
  regressed || (STAGES_BACK.includes(stage) ? cause === "health" && !passesByItself : suspect !== "");
