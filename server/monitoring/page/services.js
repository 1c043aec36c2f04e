// @ts-check
// The services, those in trouble first, and the instances of one.

import { encode, readable } from "./bytes.js";
import { el } from "./dom.js";
import { count, plural } from "./format.js";
import { clashSection, endpoint, firstProblem, health, instanceFilter, instanceTable, matchCount, registryNeeds, registrySource, tagList } from "./registry.js";
import { groupBy, numberOf, textOf } from "./records.js";
import { caution, firstOf, line, link, note, pagedTable, quiet, searchFor, section, table } from "./widgets.js";

/** @import { Parameters } from "./app.js" */
/** @import { Instance, Registry } from "./registry.js" */

const MACHINES_SHOWN = 10;
const FIELDS_SHOWN = 20;
// Agents write these metadata fields, which are shown as health checks and maintenance.
const AGENT_FIELDS = new Set(["checks", "failing", "failed", "never_passed", "maintenance_reason", "reboot_reason"]);

/**
 * The reason for which the instance's machine is in maintenance, as `conclave-discovery show` words it; empty if it is not.
 * @param {Instance} instance
 */
function maintenanceOf({ state, meta: { maintenance_reason: byOperator, reboot_reason: forReboot } }) {
  if (state !== "draining") return "";
  return [byOperator !== undefined && (textOf(byOperator) || "no reason given"),
    forReboot !== undefined && (forReboot === "" ? "rollout" : `rollout: ${textOf(forReboot)}`)].filter(Boolean).join("; ");
}

/**
 * The machines of these instances that are in maintenance; false if there are none.
 * @param {Instance[]} instances
 */
function maintenanceSection(instances) {
  const machines = [...groupBy(instances.filter(maintenanceOf), ({ machine }) => machine)];
  return machines.length > 0 && section(caution(`${plural(machines.length, "machine")} in maintenance`),
    table("maintenance", [["machine", "text"], ["reason", "text"], ["drained instances", "n"]], machines.slice(0, MACHINES_SHOWN)
      .map(([machine, own]) => [link("machines", { name: encode(machine) }, machine), maintenanceOf(own[0]), count(own.length)])),
    machines.length > MACHINES_SHOWN && note(`and ${count(machines.length - MACHINES_SHOWN)} more`));
}

/**
 * The same page of instances as instanceTable() shows, with what each has registered about itself.
 * @param {Instance[]} instances
 * @param {Parameters} parameters
 */
function detailsSection(instances, parameters) {
  /** @param {Instance} instance */
  const metadata = ({ meta }) => firstOf(Object.entries(meta).filter(([name]) => !AGENT_FIELDS.has(name)), FIELDS_SHOWN,
    ([name, value]) => line(quiet(`${textOf(name)}: `), textOf(value)));
  /** @param {number} value */
  const weight = (value) => (value === 0 ? caution("0: no traffic") : count(value));
  return instances.length > 0 && section("Versions, weights and metadata", pagedTable({
    id: "instance-details", items: instances, empty: "",
    columns: [["instance", "text"], ["version", "text"], ["weight", "n"], ["metadata", "text"]],
    row: (instance) => [readable(instance.id), textOf(instance.record.fields.version), !instance.isMissing && weight(numberOf(instance.record.fields.weight, 1)),
      metadata(instance)],
  }, parameters));
}

/** @param {Registry} registry @param {Parameters} parameters */
function list(registry, parameters) {
  const { tag, state } = parameters;
  const [found, passes] = [searchFor(parameters), instanceFilter(parameters)];
  const items = [...registry.services].filter(([name]) => found(readable(name)))
    .map(([name, all]) => ({ name, all, matching: all.filter(passes) })).filter(({ matching }) => matching.length > 0);
  const isEmpty = registry.services.size === 0;
  return [clashSection(registry), maintenanceSection(registry.instances), section("",
    !isEmpty && el("p", { id: "summary" }, `${plural(registry.services.size, "service")} with ${plural(registry.instances.length, "instance")}: `,
      health(registry.instances)),
    pagedTable({
      id: "services", items,
      empty: isEmpty ? "No service is registered. conclave-discovery's agent registers the services of a machine." : "No service matches the filter.",
      columns: [["service", "text"], ["instances", "n"], ["health", "text"], ["tags", "text"], ["problem", "text"]],
      row: ({ name, all, matching }) => [link("services", { name, tag, state }, readable(name)), matchCount(matching, all), health(all),
        tagList(all.flatMap(({ tags }) => tags)), firstProblem(matching)],
    }, parameters))];
}

/** @param {Registry} registry @param {Parameters} parameters */
function one(registry, parameters) {
  const all = registry.services.get(parameters.name);
  if (all === undefined) return [section("", note("No instance of this service is listed. ", link("services", {}, "Show all services.")))];
  const found = searchFor(parameters);
  const matching = all.filter(instanceFilter(parameters)).filter((each) => found(`${readable(each.id)}\n${each.machine}\n${endpoint(each)}`));
  return [clashSection(registry, ({ service }) => service === parameters.name), maintenanceSection(all),
    section("", el("p", { id: "summary" }, `${plural(all.length, "instance")}: `, health(all)), instanceTable(matching, "machine", parameters)),
    detailsSection(matching, parameters)];
}

/** @type {import("./app.js").View} */
export const servicesView = {
  title: ({ name }) => (name ? `Service ${readable(name)}` : "Services"),
  filters: ({ name }) => ({ q: name ? "instance, machine or address" : "name of a service", tag: "a whole tag", state: "" }),
  source: registrySource,
  needs: registryNeeds,
  draw: ({ model }, parameters) => (parameters.name ? one : list)(model, parameters),
};
