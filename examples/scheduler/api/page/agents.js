// Agents, and whether work is frozen.

import { ago, byId, el, onPress, say, showRows, span } from "./dom.js";
import * as actions from "./actions.js";
import { act, tell } from "./calls.js";
import { state } from "./state.js";
import { filterBy } from "./jobs.js";

function makeRow(agent) {
  const drain = el("button", { class: "small drain", "aria-label": `Drain ${agent.agent}` }, "Drain");
  const undrain = el("button", { class: "small undrain", "aria-label": `Undrain ${agent.agent}` }, "Undrain");
  onPress(drain, () => actions.drain(agent.agent));
  const what = `undrain ${agent.agent}`;
  onPress(undrain, () => act(what, `agents/${agent.agent}/undrain`).catch((problem) => tell(`${what}: ${problem.message}`)));
  const name = el("button", { class: "name", title: `Show the jobs on ${agent.agent}` }, agent.agent);
  name.addEventListener("click", () => filterBy(`agent:${agent.agent}`));
  return el("li", {}, el("div", { class: "head" }, name, el("span", { class: "phase" }),
    el("span", { class: "push" }, drain, undrain)), el("progress", { "aria-label": `used slots of ${agent.agent}` }), el("div", { class: "why" }));
}

function rebootText(agent) {
  if (agent.state === "rebooting") return "expected back after its reboot";
  if (agent.reboots) return "drained for a reboot";
  if (agent.last_resort) return "drained for a reboot, except for jobs that no other agent can take";
  if (agent.unhealthy) return "has not passed its health checks, so new jobs prefer other machines";
  return agent.needs_reboot ? "needs a reboot, so new jobs prefer other machines" : "";
}

function drainText(drain) {
  const which = drain.spares_single_attempts ? "its jobs with several attempts" : "its jobs";
  return `${which} are stopped ${span(drain.within_ms)} after the drain began`;
}

function updateRow(row, agent) {
  const at = (selector) => row.querySelector(selector);
  const is_there = ["ready", "draining", "leaving"].includes(agent.state);
  row.dataset.agent = agent.agent;
  row.dataset.state = agent.state;
  const shown = at(".phase");
  shown.className = `phase ${agent.state}`;
  say(shown, agent.state);
  const slots = agent.capacity?.slots ?? 0;
  const bar = at("progress");
  bar.hidden = !is_there;
  bar.max = Math.max(1, slots);
  bar.value = agent.used.slots;
  const labels = Object.entries(agent.labels ?? {}).map(([name, value]) => `${name}=${value}`);
  const facts = [
    is_there ? `${agent.used.slots} of ${slots} slots` : `${agent.jobs} ${agent.jobs === 1 ? "job" : "jobs"}`,
    is_there && agent.used.cpu_milli ? `${agent.used.cpu_milli / 1000} of ${agent.capacity.cpu_milli / 1000} CPUs` : "",
    is_there && agent.used.memory_mib ? `${agent.used.memory_mib} of ${agent.capacity.memory_mib} MiB` : "",
    agent.gone ? `disconnected ${ago(agent.gone.since_ms)}` : "",
    agent.drain?.reason ?? "",
    agent.drain && agent.jobs ? drainText(agent.drain) : "",
    rebootText(agent),
    agent.refused ? `${agent.refused} late ${agent.refused === 1 ? "report" : "reports"} rejected` : "",
    ...labels,
  ];
  say(at(".why"), facts.filter(Boolean).join(" · "));
  at(".drain").hidden = !is_there || agent.drain !== undefined;
  at(".undrain").hidden = agent.drain === undefined;
}

function showFreeze(ready) {
  const { freeze } = state;
  byId("freeze").hidden = !freeze;
  if (!freeze) return;
  const since = freeze.since_ms ? ` ${ago(freeze.since_ms)}` : "";
  say(byId("freeze-text"), `${freeze.gone} of ${freeze.agents} agents became unreachable${since}, which suggests a network failure. Their jobs are not reassigned; ${ready ? "new jobs can use the other agents" : "no agent is left for new jobs"}. The freeze ends when the agents return.`);
}

export function showAgents() {
  const all = [...state.agents.values()].sort((a, b) => a.agent.localeCompare(b.agent, "en", { numeric: true }));
  const ready = all.filter((agent) => agent.state === "ready").length;
  const rebooting = all.filter((agent) => agent.state === "rebooting").length;
  say(byId("agents-count"), all.length ? `${ready} of ${all.length} ready${rebooting ? `, ${rebooting} rebooting` : ""}` : "");
  showRows(byId("agents"), all, (agent) => agent.agent, makeRow, updateRow);
  showFreeze(ready);
}

export function startAgents() {
  onPress(byId("unfreeze"), actions.unfreeze);
}
