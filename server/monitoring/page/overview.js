// @ts-check
// The overview: alarms, the fleet, members, zones, backup and load.

import { drawCharts } from "./charts.js";
import { el } from "./dom.js";
import { feed } from "./feed.js";
import { overviewSource } from "./fleet.js";
import { clock, duration, moment, plural, size } from "./format.js";
import { accessHint, answering, drawMembers, heardBy, inOrder, leaderNow, members, own } from "./members.js";
import { rebootingMembers } from "./reboot_state.js";
import { groupBy } from "./records.js";
import { health, outages } from "./registry.js";
import { deadlineOf, hostLink, rollouts } from "./rollout.js";
import { scheduleFailures, schedulerLinks } from "./schedulers.js";
import { active, alarm, caution, good, joined, link, note, quiet, section, table } from "./widgets.js";

/** @import { Member } from "./failover.js" */
/** @import { Fleet } from "./fleet.js" */
/** @import { Machine } from "./reboot_state.js" */

const EVENTS_MAX = 30;

/** The meaning and the remedy of each alarm. Backticks mark commands. docs/operate/alarms.md is generated from this. */
const ALARMS = new Map([
  ["disk-low", ["The data disk has less than 512 MiB free. On a disk smaller than 2 GiB, the threshold is a quarter of its size. Writes that add data may be rejected.",
    "Free or add disk space, or run `conclavectl compact REVISION` with the revision from `conclavectl status`."]],
  ["disk-full", ["Less than 128 MiB are free on the data disk. On a disk smaller than 3 GiB, the threshold is lower. The member uses a reserve for its log, and accepts no entries once that is used up.",
    "Free or add disk space now. While the reserve lasts, you can also delete keys and run `conclavectl compact REVISION`."]],
  ["disk-stalled", ["A write to the log has taken longer than half an election timeout.", "Check the member's disk."]],
  ["commit-stalled", ["The leader has committed nothing for two election timeouts. Writes wait, and leases do not age.",
    "Check the disks of the members that raise `disk-stalled`, and the links between the members."]],
  ["memory-low", ["The process is close to `--memory-max`. Writes that add data are rejected.", "Delete keys, or give the process more memory."]],
  ["quota", ["The data has reached `--quota-bytes`. Writes that would exceed it are rejected.",
    "Delete keys, or raise the quota: `conclavectl cluster show > cluster.toml`, set `quota-bytes` there, and `conclavectl cluster apply cluster.toml`."]],
  ["backup-behind", ["The backup lacks writes that are older than 30 s, cannot be written or restored, or its location belongs to another cluster.",
    "Run `conclavectl backup status` as root for the reason."]],
  ["backup-missing", ["The continuous backup has stopped, because the current leader has no backup location.",
    "Run `conclavectl backup status` as root for the location and the remedy."]],
  ["member-down", ["The leader has not heard from a member for 10 s.", "Start that member, or check its machine and network."]],
  ["split-cluster", ["A member has another history, with writes that this cluster lacks. Only you can choose between them.", "Run `conclavectl doctor`."]],
  ["data-lost", ["The cluster has recovered without an operator, and may have lost writes.",
    "Run `conclavectl doctor` to see which, then `conclavectl recover --clear-alarm`."]],
  ["disk-damaged", ["The member has found damage in its files that it could not repair.", "Run `conclavectl scrub`, which names it."]],
  ["disk-failing", ["The member has found damage in its files three times within a day.", "Replace its disk."]],
  ["log-lost", ["The member lacks log entries that it had acknowledged, as after a rollback of its disk. It neither votes nor serves.",
    "It rejoins by itself once the other members have a quorum."]],
  ["spare-missing", ["Fewer spares respond than the cluster should have.", "Start another spare."]],
  ["zone-at-risk", ["The cluster would not survive the loss of a zone.", "Start the voters that are down, or run voters or spares in three zones."]],
  ["clock-skew", ["The member's time of day differs by more than 5 s from that of most other members. Leases and locks are not affected, but times in the backup and the history may be wrong.",
    "Correct the clock; see `timedatectl` or `chronyc tracking`. The log event `clock differs` has the offsets."]],
]);
const UNKNOWN_ALARM = ["This member raises an alarm of a later release.", "Open that member's own dashboard."];

/** @type {{text: string, at: number}[]} newest first */
const events = [];
const before = { leader: "", answers: new Map() };

/** @typedef {Map<Member, Machine>} Rebooting The members that are down for a reboot, with their machines. */

/** @param {string} text */
const withCode = (text) => text.split("`").map((piece, i) => (i % 2 === 1 ? el("code", {}, piece) : piece));

/** @param {string} text */
function happened(text) {
  events.unshift({ text, at: Date.now() });
  events.splice(EVENTS_MAX);
}

/** Called after each round, in any view. */
export function noteChanges() {
  for (const { id, name, answers } of inOrder()) {
    const was = before.answers.get(id);
    if (was !== undefined && was !== answers) happened(answers ? `${name} is reachable again` : `${name} became unreachable`);
    before.answers.set(id, answers);
  }
  const leader = leaderNow();
  const text = leader ? `${leader.name} is the leader in term ${leader.term}` : "no leader";
  if (text !== before.leader) happened(text);
  before.leader = text;
}

/** Only the leader knows the backup and the alarms of the whole cluster. Null if this browser does not reach it. */
function leaderState() {
  const leader = members.get(leaderNow()?.id);
  return leader?.answers ? leader.state : null;
}

/** @param {Member} member */
const isUp = (member) => member.answers || heardBy(member) !== null;

/** @param {Rebooting} rebooting @param {string | null} fleetTrouble */
function alarms(rebooting, fleetTrouble) {
  const raised = groupBy(answering().flatMap(({ name, state }) => /** @type {string[]} */ (state.alarms).map((kind) => ({ kind, name }))), ({ kind }) => kind);
  // The alarm names no member, so a reboot explains it only if no other member is down.
  const isPlanned = rebooting.size > 0 && inOrder().every((member) => rebooting.has(member) || member.id === leaderNow()?.id || heardBy(member) !== null);
  if (isPlanned) raised.delete("member-down");
  const rows = [...raised].map(([kind, by]) => {
    const [meaning, remedy] = ALARMS.get(kind) ?? UNKNOWN_ALARM;
    const mayPass = isPlanned && ["zone-at-risk", "spare-missing"].includes(kind);
    return [alarm(kind), by.map(({ name }) => name).join(", "), withCode(meaning), mayPass ? "Check again after the reboot." : withCode(remedy)];
  });
  const silent = inOrder().filter((member) => !member.answers && (member.answers === false || !member.http) && !rebooting.has(member)).map(({ name }) => name);
  const step = leaderState()?.step;
  return el("section", { id: "alarms" }, el("h3", {}, "Alarms"),
    answering().length > 0 && !leaderNow() && el("p", {}, alarm("No leader: the cluster accepts no writes. "),
      "If this lasts, start the members that are down, or check the network between them."),
    rows.length > 0 && table("raised", [["alarm", "word"], ["raised by", "word"], ["meaning", "text"], ["remedy", "text"]], rows),
    fleetTrouble && el("p", {}, alarm(fleetTrouble)),
    [...rebooting].map(([{ name }, machine]) => el("p", {}, active(`Member ${name} is rebooting`), " with machine ", hostLink(machine),
      deadlineOf(machine) && [", whose deadline is ", deadlineOf(machine)], ".")),
    rows.length === 0 && !fleetTrouble && answering().length === members.size && leaderNow() && el("p", {}, good("No member raises an alarm.")),
    silent.length > 0 && el("p", {}, caution(`The alarms of ${silent.join(", ")} are unknown, because this browser gets no response.`)),
    step && el("p", {}, quiet("The leader reports: "), step));
}

/**
 * Empty if no service is down, no schedule has failed and no rollout is stuck.
 * @param {Fleet} fleet
 */
function troubleOf({ registry: { down }, groups, failedSchedules }) {
  const stuck = groups.filter(({ whole, isStuck }) => whole && isStuck);
  return [down.length > 0 && `${plural(down.length, "service is", "services are")} down.`,
    failedSchedules.length > 0 && `${plural(failedSchedules.length, "schedule has", "schedules have")} failed.`,
    stuck.length > 0 && `${plural(stuck.length, "rollout is", "rollouts are")} stuck.`].filter(Boolean).join(" ");
}

/** @param {Fleet} fleet */
function fleetSummary({ registry, schedulers, groups, machines, failedSchedules }) {
  return machines.length + schedulers.length + failedSchedules.length > 0 && [
    el("p", {}, link("machines", {}, plural(machines.length, "machine")), registry.services.size > 0
      && [", ", link("services", {}, plural(registry.services.size, "service")), ". Instances: ", health(registry.instances)]),
    schedulerLinks(schedulers), scheduleFailures(failedSchedules), outages(registry), rollouts(groups),
  ];
}

/**
 * A cluster without a fleet has no such section.
 * @param {Fleet | null} fleet
 * @param {Node[]} notices
 */
function fleetSection(fleet, notices) {
  const summary = fleet && fleetSummary(fleet);
  return (summary || notices.length > 0) && el("section", { id: "fleet", class: feed.state === "stale" ? "stale" : "" }, el("h3", {}, "Fleet"), notices, summary);
}

/** @param {Rebooting} rebooting */
function membersSection(rebooting) {
  const leader = leaderNow();
  const state = leaderState() ?? answering()[0]?.state;
  const leaderLine = leader ? `${leader.name} is the leader in term ${leader.term}` : state ? "The cluster has no leader" : "No member responds";
  const data = state && `The cluster stores ${plural(state.keys, "key")} in ${size(state.data_bytes)}${
    state.quota_bytes ? `, of a quota of ${size(state.quota_bytes)}` : ""}.`;
  return section("Members",
    el("p", {}, el("span", { id: "leader-line" }, leaderLine), ". ", quiet(data)), drawMembers([...rebooting.keys()]),
    el("p", { id: "hint", class: "quiet" }, accessHint()));
}

/** @param {Rebooting} rebooting */
function zones(rebooting) {
  const all = inOrder();
  if (!all.some(({ zone }) => zone)) return note("The members have no zones. ", withCode("`--zone NAME` sets a member's failure domain."));
  const voters = all.filter(({ voter }) => voter);
  // Without the leader's word, a member that this browser cannot reach may well be up.
  const certain = leaderState() !== null || voters.every(isUp);
  const rows = [...groupBy(all, ({ zone }) => zone ?? "")].sort(([a], [b]) => a.localeCompare(b)).map(([zone, inZone]) => {
    const survives = 2 * voters.filter((voter) => isUp(voter) && !inZone.includes(voter)).length > voters.length;
    const local = inZone.filter(({ voter }) => voter);
    return [zone || quiet("no zone"), joined(inZone.map((member) => (isUp(member) ? member.name : (rebooting.has(member) ? active : alarm)(member.name)))),
      `${local.filter(isUp).length} of ${local.length}`, survives ? "quorum would hold" : certain ? alarm("quorum would be lost") : "unknown"];
  });
  return table("zones", [["zone", "word"], ["members", "text"], ["voters up", "word"], ["if this zone fails", "text"]], rows);
}

function backup() {
  const state = leaderState();
  if (state === null) return note("Unknown: only the leader knows, and this browser reaches no leader.");
  if (state.backup === null) {
    return el("p", {}, caution("The leader keeps no continuous backup. "), withCode("`--backup-to LOCATION` turns it on."));
  }
  const { behind_ms, first_ms, last_ms, checked_ms, bytes, failing, warning } = state.backup;
  const late = state.alarms.includes("backup-behind");
  const verdict = failing ? alarm("Failing") : late ? alarm("Behind") : warning ? caution("Needs attention") : last_ms ? good("Working") : caution("Starting");
  return [
    el("p", {}, verdict, behind_ms !== undefined && (behind_ms < 2000 ? ", up to date" : `, ${duration(behind_ms)} behind`)),
    (failing || late || warning) && el("p", {}, withCode("Run `conclavectl backup status` as root for the reason.")),
    el("p", {}, last_ms ? ["Restorable from ", moment(first_ms), " to ", moment(last_ms)] : "Nothing is known to be restorable yet."),
    checked_ms > 0 && note(`${size(bytes)}, last checked `, moment(checked_ms)),
  ];
}

/** @param {Fleet | null} fleet @param {Node[]} notices */
function draw(fleet, notices) {
  const expected = rebootingMembers(fleet?.groups ?? [], members.size);
  const rebooting = new Map(inOrder().filter((member) => !isUp(member) && expected.has(member.name)).map((member) => [member, /** @type {Machine} */ (expected.get(member.name))]));
  return [
    alarms(rebooting, fleet && troubleOf(fleet)),
    fleetSection(fleet, notices),
    membersSection(rebooting),
    el("section", { class: "half" }, el("h3", {}, "Zones"), zones(rebooting)),
    el("section", { class: "half", id: "backup" }, el("h3", {}, "Backup"), backup()),
    section("Load in the last two minutes", drawCharts()),
    section("Events since this page was opened", el("ol", { id: "events", class: "rows", tabindex: "0", "aria-label": "events" },
      events.map(({ text, at }) => el("li", {}, el("span", {}, text), el("time", { class: "quiet" }, clock(at)))))),
  ];
}

/** @type {import("./app.js").View} */
export const overviewView = {
  title: () => "Overview",
  source: overviewSource,
  sourceIsOptional: true,
  needs: () => "reboots, services or jobs",
  draw: (fleet, _, notices) => (own === null ? [note("Waiting for the member to respond.")] : draw(fleet, notices)),
};
