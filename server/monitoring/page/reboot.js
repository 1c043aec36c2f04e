// Reboot groups: the machines that have a slot, wait for one, or need an operator (docs/locksmith.md).

import { readable } from "./bytes.js";
import { el } from "./dom.js";
import { count, isTime, moment, ordinal, plural } from "./format.js";
import { Mirror } from "./mirror.js";
import { compare, prefixRange } from "./ranges.js";
import { numberOf, objectsOf, oldestFirst, textOf } from "./records.js";
import { alarm, caution, firstOf, good, joined, leaseLink, line, link, note, pagedTable, quiet, searchFor, section } from "./widgets.js";

const MACHINES_SHOWN = 5;
const IDLE_SHOWN = 200;

function groupOf({ name, record, parts }, mirror) {
  const under = (folder) => parts.filter(({ part }) => part.startsWith(folder));
  const policy = record?.fields ?? {};
  const priority = ({ fields }) => (policy.order === "priority" && Number.isInteger(fields.priority) ? fields.priority : 0);
  const present = under("alive/");
  const group = {
    name, policy, broken: record?.valid === false, whole: mirror.covers(prefixRange(`/conclave/reboot/${name}//`)),
    holders: under("slot/").sort(oldestFirst),
    waiters: under("queue/").sort((a, b) => priority(b) - priority(a) || oldestFirst(a, b)),
    stuck: present.filter(({ fields }) => fields.needs_person === true),
    presence: new Map(present.map((each) => [readable(each.part.slice("alive/".length)), each])),
    machines: under("known/").length + under("visitor/").length,
  };
  const reasons = [group.holders.length > 0, group.stuck.length > 0 || group.broken, group.waiters.length > 0, policy.paused === true || !group.whole];
  return { ...group, rank: reasons.includes(true) ? reasons.indexOf(true) : Infinity };
}

const groupsOf = (records, mirror) => objectsOf(records).map((object) => groupOf(object, mirror)).sort((a, b) => compare(a.rank, b.rank) || compare(a.name, b.name));

/** An id from /etc/machine-id says less than the host name. One that was chosen with --machine may belong to another host. */
function machineOf({ fields }) {
  const [host, machine] = [textOf(fields.host || fields.owner), textOf(fields.machine)];
  if (!host || !machine) return host || machine || "unknown machine";
  return machine === host || /^[0-9a-f]{32}$/.test(machine) ? host : `${machine} on ${host}`;
}

const reasonOf = ({ fields }) => textOf(fields.reason ?? fields.note);
const who = (claim) => [machineOf(claim), reasonOf(claim) && quiet(` (${reasonOf(claim)})`)];
const isOverdue = ({ fields }) => isTime(fields.deadline_ms) && fields.deadline_ms < Date.now();
const stageOf = (group, { fields }) => textOf(group.presence.get(textOf(fields.machine))?.fields.state);

function policyOf({ policy, broken, holders, machines }) {
  if (broken) return alarm("unreadable: no slot is given");
  const limit = policy.percent === undefined ? count(numberOf(policy.slots, 1)) : `${textOf(policy.percent)}% of ${plural(machines, "machine")}`;
  return [line(`${count(holders.length)} in use, limit ${limit}`),
    policy.paused === true && line(caution("paused", policy.paused_by && ` by ${textOf(policy.paused_by)}`))];
}

function row(group) {
  const name = link("reboot", { name: group.name }, readable(group.name));
  if (!group.whole) return [name, caution("unknown: only some of its keys could be read"), "", "", ""];
  const holder = (slot) => line(who(slot),
    line(joined([quiet("since ", moment(slot.fields.at_ms)), stageOf(group, slot), isOverdue(slot) && alarm("overdue")])));
  return [name, policyOf(group), firstOf(group.holders, MACHINES_SHOWN, holder),
    firstOf(group.waiters, MACHINES_SHOWN, (waiter) => line(who(waiter))),
    firstOf(group.stuck, MACHINES_SHOWN, (each) => line(alarm(machineOf(each)), ": ", textOf(each.fields.detail)))];
}

function list(groups, parameters) {
  const found = searchFor(parameters);
  const matching = groups.filter(({ name, holders, waiters, stuck }) => found(readable(name)) || [...holders, ...waiters, ...stuck].map(machineOf).some(found));
  const idle = matching.filter(({ rank }) => rank === Infinity);
  const empty = groups.length === 0 ? "No reboot group is listed. locksmith makes one when a machine joins it."
    : matching.length === 0 ? "No group matches the filter." : "No machine reboots or waits for a slot.";
  return [
    section("", pagedTable({
      id: "groups", items: matching.filter(({ rank }) => rank !== Infinity), row, empty,
      columns: [["group", "text"], ["slots", "text"], ["has a slot", "text"], ["waiting", "text"], ["needs an operator", "text"]],
    }, parameters)),
    idle.length > 0 && section("", el("details", { id: "idle" }, el("summary", {}, `${plural(idle.length, "idle group")}, where no machine reboots or waits`),
      el("p", {}, joined(firstOf(idle, IDLE_SHOWN, ({ name }) => link("reboot", { name }, readable(name))))))),
  ];
}

function one(groups, parameters) {
  const group = groups.find(({ name }) => name === parameters.name);
  if (group === undefined) return [section("", note("No such group is listed. ", link("reboot", {}, "Show all groups.")))];
  if (!group.whole) return [section("", note("Only some of this group's keys could be read."))];
  const items = [
    ...group.holders.map((slot) => [slot, joined([good("has a slot"), isOverdue(slot) && alarm("overdue"), stageOf(group, slot)])]),
    ...group.stuck.map((each) => [each, [alarm("needs an operator"), ": ", textOf(each.fields.detail)]]),
    ...group.waiters.map((waiter, i) => [waiter, `waits, ${ordinal(i + 1)} in line`]),
  ];
  return [section("Slots", policyOf(group), note(link("key", { key: `/conclave/reboot/${group.name}` }, "Show the whole policy"))),
    section("Machines", pagedTable({
      id: "places", items, empty: "No machine reboots or waits for a slot.",
      columns: [["machine", "text"], ["state", "text"], ["since", "text"], ["lease", "text lease"]],
      row: ([record, state]) => [who(record), state, moment(record.fields.at_ms ?? record.fields.since_ms), leaseLink(record.lease)],
    }, parameters))];
}

/** @type {import("./app.js").View} */
export const rebootView = {
  title: ({ name }) => (name ? `Reboot group ${readable(name)}` : "Reboot groups"),
  filters: ({ name }) => (name ? {} : { q: "group or machine" }),
  source: () => ["reboot", () => new Mirror(["/conclave/reboot/"], groupsOf)],
  needs: () => "anything under /conclave/reboot/",
  draw: ({ model }, parameters) => (parameters.name ? one : list)(model, parameters),
};
