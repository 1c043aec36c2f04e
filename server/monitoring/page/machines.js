// The registry by machine: what runs there, and whether its agent lives.

import { decode, encode, readable } from "./bytes.js";
import { el } from "./dom.js";
import { plural } from "./format.js";
import { clashSection, endpoint, firstProblem, health, instanceFilter, instanceTable, matchCount, registryNeeds, registrySource } from "./registry.js";
import { alarm, caution, firstOf, good, joined, link, note, pagedTable, quiet, searchFor, section } from "./widgets.js";

const SERVICES_SHOWN = 4;
const AGENT_NOTE = "An agent counts as alive while it renews its lease. When the lease expires, the machine and its instances leave this list.";

/** An agent has no key of its own; its records last only as long as it renews their lease. */
function agentOf(records) {
  const leased = records.filter(({ hasAgent, record }) => hasAgent && record.lease);
  if (leased.length === 0) return quiet("none; self-registered");
  return leased.some(({ record }) => record.fields.restarting !== true) ? good("alive") : caution("restarting");
}

const rivalsOn = (registry, machine) => registry.rivals.filter((rival) => rival.machine === machine);

function list(registry, parameters) {
  const { tag = "", state = "" } = parameters;
  const [found, passes] = [searchFor(parameters), instanceFilter(parameters)];
  const waiting = new Set(registry.rivals.map(({ machine }) => machine));
  const items = [...registry.machines].filter(([name]) => found(name))
    .map(([name, all]) => ({ name, all, matching: all.filter(passes) }))
    .filter(({ name, matching }) => matching.length > 0 || (waiting.has(name) && tag === "" && ["", "clash"].includes(state)));
  const rank = ({ name, all }) => (all[0]?.state === "unhealthy" ? 0 : waiting.has(name) || all.some(({ rivals }) => rivals.length > 0) ? 1 : 2);
  const collator = new Intl.Collator("en", { numeric: true });
  for (const item of items) item.rank = rank(item);
  items.sort((a, b) => a.rank - b.rank || collator.compare(a.name, b.name));
  return [clashSection(registry), section("",
    el("p", { id: "summary" }, `${plural(registry.machines.size, "machine")} with registered services`),
    pagedTable({
      id: "machines", items, empty: registry.machines.size === 0 ? "A machine is listed while it has a registered service." : "No machine matches the filter.",
      columns: [["machine", "text"], ["agent", "text"], ["instances", "n"], ["health", "text"], ["services", "text"], ["problem", "text"]],
      row: ({ name, all, matching }) => [
        link("machines", { name: encode(name), tag, state }, name), agentOf([...all, ...rivalsOn(registry, name)]), matchCount(matching, all), health(all),
        joined(firstOf([...new Set(all.map(({ service }) => service))], SERVICES_SHOWN, (service) => link("services", { name: service }, readable(service)))),
        firstProblem(matching) ?? (waiting.has(name) && alarm("id clash")),
      ],
    }, parameters),
    note(AGENT_NOTE))];
}

function one(registry, parameters) {
  const name = decode(parameters.name);
  const all = registry.machines.get(name);
  if (all === undefined) return [section("", note("No instance on this machine is listed. Its agent may be down. ", link("machines", {}, "Show all machines.")))];
  const found = searchFor(parameters);
  const matching = all.filter(instanceFilter(parameters)).filter((each) => found(`${readable(each.id)}\n${readable(each.service)}\n${endpoint(each)}`));
  return [clashSection(registry, ({ machine }) => machine === name), section("",
    el("p", { id: "summary" }, "Agent: ", agentOf([...all, ...rivalsOn(registry, name)]), `. ${plural(all.length, "instance")}`, all.length > 0 && [": ", health(all)]),
    all.length > 0 && instanceTable(matching, "service", parameters))];
}

/** @type {import("./app.js").View} */
export const machinesView = {
  title: ({ name }) => (name ? `Machine ${readable(name)}` : "Machines"),
  filters: ({ name }) => ({ q: name ? "instance, service or address" : "name of a machine", tag: "a whole tag", state: "" }),
  source: registrySource,
  needs: registryNeeds,
  draw: ({ model }, parameters) => (parameters.name ? one : list)(model, parameters),
};
