// @ts-check
// Reboot groups: the machines that have a slot, need a reboot or need an operator, and what blocks them (examples/locksmith/internals.md).

import { readable } from "./bytes.js";
import { el } from "./dom.js";
import { count, isTime, moment, plural } from "./format.js";
import { compare } from "./ranges.js";
import { groupsOf, nameOf, rebootSource } from "./reboot_state.js";
import { numberOf, textOf } from "./records.js";
import { deadlineOf, explainedIn, failureText, groupLink, historySection, hostLink, limitReason, obstacleOf, rebootState, rolloutOf, trialOf, waitOf } from "./rollout.js";
import { trialLength } from "./trial.js";
import { alarm, caution, firstOf, joined, leaseLink, line, link, note, pagedTable, quiet, searchFor, section } from "./widgets.js";

/** @import { Parameters } from "./app.js" */
/** @import { Group, Machine } from "./reboot_state.js" */
/** @import { Child } from "./widgets.js" */

const MACHINES_SHOWN = 5;
const IDLE_SHOWN = 200;
const NOTHING_TO_DO = "No machine reboots or needs a reboot.";

/** @typedef {ReturnType<typeof ranked>} RankedGroup */

/** @param {Group} group */
function ranked(group) {
  const waiting = [...group.queued, ...group.notQueued];
  const reasons = [group.holders.length > 0, group.needOperator.length > 0 || group.broken || group.frozen, waiting.length + group.onTrial.length > 0,
    group.paused || group.unhealthy.length > 0 || !group.whole];
  const machines = [...new Set([...group.holders, ...group.needOperator, ...group.onTrial, ...waiting, ...group.unhealthy,
    ...group.all.filter(({ suspect }) => suspect)])];
  return { ...group, waiting, machines, rank: reasons.includes(true) ? reasons.indexOf(true) : Infinity };
}

/** @param {RankedGroup} a @param {RankedGroup} b */
const byUrgency = (a, b) => compare(a.rank, b.rank) || compare(a.name, b.name);

/** @param {Machine} machine */
const who = (machine) => [hostLink(machine), machine.reason && !machine.isHeld && quiet(` (${machine.reason})`)];
/** @param {Machine} machine */
const neededSince = ({ neededSince: since }) => isTime(since) && quiet("needed since ", moment(since));

/** @param {Group} group */
function policyOf(group) {
  const { policy, broken, frozen, holders, present } = group;
  if (broken) return alarm("unreadable: no slot is given");
  const limit = policy.percent === undefined ? count(numberOf(policy.slots, 1)) : `${textOf(policy.percent)}% of ${plural(present, "machine")}`;
  return [line(`${count(holders.length)} in use, limit ${limit}`),
    policy.paused === true && line(caution("paused", policy.paused_by && ` by ${textOf(policy.paused_by)}`)),
    frozen && line((group.isStuck ? alarm : caution)("frozen"))];
}

/** @param {Machine} machine */
const ailmentOf = ({ isFailing, failure, presence }) => (isFailing ? ` is failing: ${failure}` : presence ? " is unhealthy" : " is not reporting");

/** @param {Group} group */
const ailments = (group) => [group.exceedsLimit && line(limitReason(group)),
  firstOf(group.unhealthy.filter(({ regressed }) => !regressed), MACHINES_SHOWN, (machine) => line(quiet(nameOf(machine), ailmentOf(machine))))];

/**
 * The machines that the group waits for, although they hold no slot.
 * @param {Group} group
 */
const unslotted = ({ onTrial, repairs }) => firstOf([...new Set([...repairs, ...onTrial])].filter(({ slot }) => !slot), MACHINES_SHOWN,
  (machine) => line(hostLink(machine), ": ", joined([rebootState(machine), !machine.regressed && trialOf(machine)])));

/** @param {RankedGroup} group */
function row(group) {
  const name = groupLink(group);
  if (!group.whole) return [name, caution("unknown: only some of its keys could be read"), "", "", ""];
  // The last column has the obstacle of a machine that needs an operator.
  /** @param {Machine} machine @param {...Child} facts */
  const entry = (machine, ...facts) => line(who(machine), line(joined(facts)), !machine.needsOperator && machine.cause !== "queue" && line(obstacleOf(machine)));
  /** @param {Machine} machine */
  const holder = (machine) => entry(machine, quiet("since ", moment(machine.slot?.fields.at_ms)), rebootState(machine));
  return [name, [policyOf(group), ailments(group), unslotted(group)], firstOf(group.holders, MACHINES_SHOWN, holder),
    firstOf(group.waiting, MACHINES_SHOWN, (machine) => entry(machine, neededSince(machine), machine.reason !== machine.action && machine.action)),
    [firstOf(group.needOperator, MACHINES_SHOWN, (machine) => line(alarm(nameOf(machine)), ": ", machine.regressed ? machine.failure : obstacleOf(machine))),
      group.isStuck && line(link("reboot", { name: group.name }, "Show what to do"))]];
}

/** @param {RankedGroup[]} groups @param {Parameters} parameters */
function list(groups, parameters) {
  const found = searchFor(parameters);
  const matching = groups.filter(({ name, machines }) => found(readable(name)) || machines.map(nameOf).some(found));
  const idle = matching.filter(({ rank }) => rank === Infinity);
  const empty = groups.length === 0 ? "No reboot group is listed. locksmith makes one when a machine joins it."
    : matching.length === 0 ? "No group matches the filter." : NOTHING_TO_DO;
  return [
    section("", pagedTable({
      id: "groups", items: matching.filter(({ rank }) => rank !== Infinity), row, empty,
      columns: [["group", "text"], ["slots", "text"], ["has a slot", "text"], ["waits", "text"], ["needs an operator", "text"]],
    }, parameters)),
    idle.length > 0 && section("", el("details", { id: "idle" }, el("summary", {}, `${plural(idle.length, "idle group")}, where no machine reboots or waits`),
      el("p", {}, joined(firstOf(idle, IDLE_SHOWN, groupLink))))),
  ];
}

/** @param {Machine} machine @param {Set<Machine>} explained */
function machineRow(machine, explained) {
  const since = [machine.slot?.fields.at_ms, machine.neededSince, machine.presence?.fields.since_ms].find(isTime);
  return [who(machine), rebootState(machine), waitOf(machine, explained) || (!explained.has(machine) && failureText(machine)),
    [since && moment(since), deadlineOf(machine) && line(quiet("deadline ", deadlineOf(machine))), trialOf(machine) && line(quiet("its trial ", trialOf(machine)))],
    leaseLink((machine.slot ?? machine.waiter ?? machine.presence)?.lease)];
}

/** @param {RankedGroup[]} groups @param {Parameters} parameters */
function one(groups, parameters) {
  const group = groups.find(({ name }) => name === parameters.name);
  if (group === undefined) return [section("", note("No such group is listed. ", link("reboot", {}, "Show all groups.")))];
  if (!group.whole) return [section("", note("Only some of this group's keys could be read."))];
  const explained = explainedIn([group]);
  return [section("", rolloutOf(group)),
    section("Slots", policyOf(group), !group.broken && line(`trial of the first machine: ${trialLength(group.policy) || "off"}`),
      note(link("key", { key: `/conclave/reboot/${group.name}` }, "Show the whole policy"))),
    section("Machines", pagedTable({
      id: "places", items: group.machines, empty: NOTHING_TO_DO, row: (machine) => machineRow(machine, explained),
      columns: [["machine", "text"], ["state", "text"], ["waits for", "text"], ["since", "text"], ["lease", "text lease"]],
    }, parameters)),
    historySection(group)];
}

/** @type {import("./app.js").View} */
export const rebootView = {
  title: ({ name }) => (name ? `Reboot group ${readable(name)}` : "Reboot groups"),
  filters: ({ name }) => (name ? {} : { q: "group or machine" }),
  source: rebootSource,
  needs: () => "anything under /conclave/reboot/",
  draw: ({ model }, parameters) => (parameters.name ? one : list)(groupsOf(model).map(ranked).sort(byUrgency), parameters),
};
