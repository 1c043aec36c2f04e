// Reboot groups: the machines that have a slot, need a reboot or need an operator, and what blocks them (examples/locksmith/internals.md).

import { readable } from "./bytes.js";
import { el } from "./dom.js";
import { count, isTime, moment, ordinal, plural } from "./format.js";
import { Mirror } from "./mirror.js";
import { compare, prefixRange } from "./ranges.js";
import { stateOf } from "./reboot_state.js";
import { numberOf, objectsOf, textOf } from "./records.js";
import { alarm, caution, firstOf, good, joined, leaseLink, line, link, note, pagedTable, quiet, searchFor, section } from "./widgets.js";

const MACHINES_SHOWN = 5;
const IDLE_SHOWN = 200;
const NOTHING_TO_DO = "No machine reboots or needs a reboot.";

const CAUSES = new Map(Object.entries({
  paused: "the group is paused", frozen: "the group is frozen", policy: "the group's policy cannot be used", window: "outside its reboot window",
  inhibitor: "a program blocks shutdowns", gate: "a gate command fails", cluster: "a conclave member is down or cannot be spared",
  drain: "the drain failed", reboot: "the reboot does not start", health: "a health check fails", undrain: "the undrain fails",
  need: "the need for a reboot is unknown or persists", connection: "it cannot read the cluster", identity: "another machine uses its id",
  away: "its daemon is not reporting",
}));

const rebootObjectsOf = (records, mirror) => objectsOf(records).map((object) => ({ ...object, whole: mirror.covers(prefixRange(`/conclave/reboot/${object.name}//`)) }));

function groupOf(object) {
  const group = { name: object.name, whole: object.whole, ...stateOf(object) };
  const waiting = [...group.queued, ...group.notQueued];
  const reasons = [group.holders.length > 0, group.stuck.length > 0 || group.broken || group.frozen, waiting.length > 0,
    group.policy.paused === true || group.unhealthy.length > 0 || !group.whole];
  const machines = [...new Set([...group.holders, ...group.stuck, ...waiting, ...group.unhealthy])];
  return { ...group, waiting, machines, rank: reasons.includes(true) ? reasons.indexOf(true) : Infinity };
}

const byUrgency = (a, b) => compare(a.rank, b.rank) || compare(a.name, b.name);

/** An id from /etc/machine-id says less than the host name. One that was chosen with --machine may belong to another host. */
function nameOf({ id, host, hasDaemon }) {
  if (!host) return id;
  return hasDaemon || id === host || /^[0-9a-f]{32}$/.test(id) ? host : `${id} on ${host}`;
}

function who(machine) {
  const { fields } = machine.slot ?? machine.waiter ?? machine.wish ?? { fields: {} };
  const reason = textOf(fields.reason ?? fields.note);
  return [nameOf(machine), reason && quiet(` (${reason})`)];
}

/** Why the machine does not go on. Waiting for its turn is no obstacle, and a daemon of version 0.2.0 gives only a sentence. */
function obstacleOf({ cause, detail, stage }) {
  if (cause === "queue") return "";
  if (!cause) return stage === "waiting" && detail;
  const isOfGroup = cause === "paused" || cause === "frozen";
  return [caution(CAUSES.get(cause) ?? cause), detail && !isOfGroup && `: ${detail}`];
}

const neededSince = ({ neededSince: since }) => isTime(since) && quiet("needed since ", moment(since));

function policyOf({ policy, broken, frozen, holders, known, unhealthy }) {
  if (broken) return alarm("unreadable: no slot is given");
  const limit = policy.percent === undefined ? count(numberOf(policy.slots, 1)) : `${textOf(policy.percent)}% of ${plural(known, "machine")}`;
  const howMany = `${plural(unhealthy.length, "machine is", "machines are")} unhealthy`;
  return [line(`${count(holders.length)} in use, limit ${limit}`),
    policy.paused === true && line(caution("paused", policy.paused_by && ` by ${textOf(policy.paused_by)}`)),
    unhealthy.length > 0 && line(frozen ? [alarm("frozen"), `: ${howMany}, and the policy allows ${textOf(policy.unhealthy_max)}`] : caution(howMany)),
    firstOf(unhealthy, MACHINES_SHOWN, (machine) => line(quiet(nameOf(machine), machine.presence ? " is unhealthy" : " is not reporting")))];
}

function row(group) {
  const name = link("reboot", { name: group.name }, readable(group.name));
  if (!group.whole) return [name, caution("unknown: only some of its keys could be read"), "", "", ""];
  // The last column has the obstacle of a machine that needs an operator.
  const entry = (machine, ...facts) => line(who(machine), line(joined(facts)), !machine.needsOperator && line(obstacleOf(machine)));
  const holder = (machine) => entry(machine, quiet("since ", moment(machine.slot.fields.at_ms)), machine.stage, machine.overdue && alarm("overdue"));
  return [name, policyOf(group), firstOf(group.holders, MACHINES_SHOWN, holder),
    firstOf(group.waiting, MACHINES_SHOWN, (machine) => entry(machine, neededSince(machine))),
    firstOf(group.stuck, MACHINES_SHOWN, (machine) => line(alarm(nameOf(machine)), ": ", obstacleOf(machine) || machine.detail))];
}

function list(groups, parameters) {
  const found = searchFor(parameters);
  const matching = groups.filter(({ name, machines }) => found(readable(name)) || machines.map(nameOf).some(found));
  const idle = matching.filter(({ rank }) => rank === Infinity);
  const empty = groups.length === 0 ? "No reboot group is listed. locksmith makes one when a machine joins it."
    : matching.length === 0 ? "No group matches the filter." : NOTHING_TO_DO;
  return [
    section("", pagedTable({
      id: "groups", items: matching.filter(({ rank }) => rank !== Infinity), row, empty,
      columns: [["group", "text"], ["slots", "text"], ["has a slot", "text"], ["needs a reboot", "text"], ["needs an operator", "text"]],
    }, parameters)),
    idle.length > 0 && section("", el("details", { id: "idle" }, el("summary", {}, `${plural(idle.length, "idle group")}, where no machine reboots or waits`),
      el("p", {}, joined(firstOf(idle, IDLE_SHOWN, ({ name }) => link("reboot", { name }, readable(name))))))),
  ];
}

function machineRow(group, machine) {
  const turn = group.queued.indexOf(machine) + 1;
  const place = machine.slot ? good("has a slot") : turn > 0 ? `waits, ${ordinal(turn)} in line` : machine.needsReboot && "needs a reboot";
  const state = [place, machine.overdue && alarm("overdue"), machine.slot && machine.stage, machine.needsOperator && alarm("needs an operator")];
  const isUnhealthy = !machine.slot && group.unhealthy.includes(machine);
  if (isUnhealthy) state.push(alarm(machine.presence ? "unhealthy" : "not reporting"));
  const since = [machine.slot?.fields.at_ms, machine.neededSince, machine.presence?.fields.since_ms].find(isTime);
  return [who(machine), joined(state), obstacleOf(machine) || ((machine.needsOperator || isUnhealthy) && machine.detail), since ? moment(since) : "",
    leaseLink((machine.slot ?? machine.waiter ?? machine.presence)?.lease)];
}

function one(groups, parameters) {
  const group = groups.find(({ name }) => name === parameters.name);
  if (group === undefined) return [section("", note("No such group is listed. ", link("reboot", {}, "Show all groups.")))];
  if (!group.whole) return [section("", note("Only some of this group's keys could be read."))];
  return [section("Slots", policyOf(group), note(link("key", { key: `/conclave/reboot/${group.name}` }, "Show the whole policy"))),
    section("Machines", pagedTable({
      id: "places", items: group.machines, empty: NOTHING_TO_DO, row: (machine) => machineRow(group, machine),
      columns: [["machine", "text"], ["state", "text"], ["blocked by", "text"], ["since", "text"], ["lease", "text lease"]],
    }, parameters))];
}

/** @type {import("./app.js").View} */
export const rebootView = {
  title: ({ name }) => (name ? `Reboot group ${readable(name)}` : "Reboot groups"),
  filters: ({ name }) => (name ? {} : { q: "group or machine" }),
  source: () => ["reboot", () => new Mirror(["/conclave/reboot/"], rebootObjectsOf)],
  needs: () => "anything under /conclave/reboot/",
  draw: ({ model }, parameters) => (parameters.name ? one : list)(model.map(groupOf).sort(byUrgency), parameters),
};
