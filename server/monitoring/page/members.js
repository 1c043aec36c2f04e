// The members: each is asked for itself, once a second, so that the page outlives the one it came from.

import { el } from "./dom.js";
import { stateOf } from "./api.js";
import { count } from "./format.js";
import { active, table } from "./widgets.js";

const ROLES = { pre_candidate: "pre-candidate", candidate: "candidate", leader: "leader", follower: "follower", learner: "learner" };

/** Everything known: by id, {name, http, voter, kind, zone, neverLeads, state, since, blocked}; `since` is when it last answered. */
export const members = new Map();
export let own = null;

/** The last state of the member that serves the page, or null. */
export const ownState = () => members.get(own)?.state ?? null;

const LAG_MS = 5000;
const marks = [];  // {at, revision, timeline}: the newest revision that any member had, for each round

/** True if the cluster was past `revision` several seconds ago. */
export const isLongPast = (revision) => marks.length > 0 && Date.now() - marks[0].at >= LAG_MS && revision < marks[0].revision;

function markRevision() {
  const { timeline } = ownState() ?? {};
  if (marks[0]?.timeline !== timeline) marks.length = 0;
  const revisions = answering().filter(({ state }) => state.timeline === timeline).map(({ state }) => state.revision);
  marks.push({ at: Date.now(), revision: Math.max(0, ...revisions), timeline });
  while (marks.length > 1 && Date.now() - marks[1].at >= LAG_MS) marks.shift();
}

function learn(state) {
  for (const member of state.members) {
    const known = members.get(member.id) ?? { id: member.id, state: null, since: 0 };
    members.set(member.id, Object.assign(known, { name: member.name, http: member.http, voter: member.voter, kind: member.kind,
      zone: member.zone, neverLeads: member.never_leads }));
  }
  for (const id of [...members.keys()]) {
    if (!state.members.some((member) => member.id === id) && id !== own) members.delete(id);
  }
}

async function ask(member) {
  try {
    const state = await stateOf(member.id === own ? "" : member.http);
    if (state.id !== member.id) throw new Error("a different member responded at this address");
    member.state = state;
    member.since = Date.now();
    member.answers = true;
  } catch {
    member.answers = false;
  }
}

/** One round. `progress` is called after each response, because a dead member delays the round. */
export async function askAll(progress) {
  if (own === null) {
    const state = await stateOf("").catch(() => null);
    if (state === null) return;
    own = state.id;
    learn(state);
    members.set(own, { id: own, name: state.name, ...members.get(own), state, since: Date.now(), answers: true });
  }
  await Promise.all([...members.values()].filter((member) => member.id === own || member.http).map((member) => ask(member).then(progress)));
  const newest = answering().sort((a, b) => b.state.term - a.state.term || b.state.committed - a.state.committed)[0];
  if (newest) learn(newest.state);
  markRevision();
}

export const answering = () => [...members.values()].filter((member) => member.answers);

/** Who leads, by whoever knows the highest term. */
export function leaderNow() {
  const knowing = answering().filter((member) => member.state.leader !== "").sort((a, b) => b.state.term - a.state.term);
  if (knowing.length === 0) return null;
  const { leader, term } = knowing[0].state;
  return { id: leader, term, name: members.get(leader)?.name ?? leader };
}

export const inOrder = () => [...members.values()].sort((a, b) => a.name.localeCompare(b.name));

/** The first of the tellers that has heard of the member lately: our own page may not be allowed to ask it. */
export function heardBy(member) {
  for (const teller of answering()) {
    const seen = teller.state.members.find((each) => each.id === member.id);
    if (seen && seen.heard) return teller;
  }
  return null;
}

/** The policy of the page names the members of when it was loaded. */
document.addEventListener("securitypolicyviolation", (event) => {
  for (const member of members.values()) {
    if (member.http && event.blockedURI.startsWith(member.http + "/")) member.foreign = true;
  }
});

/** Members let pages of members ask, and this one came by another address. */
const isStranger = () => ![...members.values()].some((member) => member.http === location.origin);

function roleOf(member) {
  if (member.answers) return ROLES[member.state.role] ?? member.state.role;
  if (!member.http) return "unknown (no HTTP address)";
  if (member.answers === undefined) return "connecting…";
  const teller = heardBy(member);
  if (teller) return `unreachable from this browser, but connected to ${teller.name}`;
  if (!member.since && member.foreign) return "new member; reload the page";
  if (!member.since && isStranger()) return "unknown (cross-origin request blocked)";
  if (!member.since) return "unreachable";
  return `unreachable for ${Math.round((Date.now() - member.since) / 1000)} s`;
}

const NUMBERS = { term: "term", committed: "committed", applied: "applied", durable: "on disk", revision: "revision", keys: "keys", leases: "leases",
  watches: "watches" };

function row(member, leader, isRebooting) {
  const name = member.http && member.id !== own ? el("a", { href: member.http + "/ui", rel: "noreferrer" }, member.name) : member.name;
  const isLeader = leader?.id === member.id;
  const leads = member.answers && member.state.role === "leader" && isLeader;
  return {
    attributes: { class: leads ? "leader" : member.answers ? "" : isRebooting ? "rebooting" : "gone", "data-member": member.name },
    cells: [
      [name, member.id === own && el("span", { class: "quiet" }, " (serves this page)")],
      isRebooting ? active("rebooting") : !member.answers && isLeader ? "leader, according to other members" : roleOf(member),
      (member.kind ?? (member.voter ? "voter" : "learner")) + (member.neverLeads ? ", never leads" : ""),
      member.zone ?? "–",
      ...Object.keys(NUMBERS).map((field) => (member.state ? count(member.state[field]) : "–")),
    ],
  };
}

/** Says how to reach the members that this browser may not ask; empty if there are none. */
export function accessHint() {
  const unreached = inOrder().filter((member) => member.answers === false && !member.since && member.http);
  const here = members.get(own)?.http;
  if (unreached.some((member) => member.foreign)) return "Reload the page to see the state of the new members.";
  if (unreached.length === 0 || !isStranger() || !here) return "";
  return `The other members reject requests from ${location.origin}: open ${here}/ui, or start them with --cors ${location.origin}.`;
}

/** @param {object[]} rebooting the members that are down for a reboot */
export function drawMembers(rebooting) {
  const leader = leaderNow();
  const columns = [["member", "text"], ["role", "text role"], ["kind", "word"], ["zone", "word"], ...Object.values(NUMBERS).map((name) => [name, "n"])];
  return table("members", columns, inOrder().map((member) => row(member, leader, rebooting.includes(member))));
}
