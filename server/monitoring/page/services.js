// The services, those in trouble first, and the instances of one.

import { readable } from "./bytes.js";
import { el } from "./dom.js";
import { plural } from "./format.js";
import { clashSection, endpoint, firstProblem, health, instanceFilter, instanceTable, matchCount, registryNeeds, registrySource, tagList } from "./registry.js";
import { link, note, pagedTable, searchFor, section } from "./widgets.js";

function list(registry, parameters) {
  const { tag, state } = parameters;
  const [found, passes] = [searchFor(parameters), instanceFilter(parameters)];
  const items = [...registry.services].filter(([name]) => found(readable(name)))
    .map(([name, all]) => ({ name, all, matching: all.filter(passes) })).filter(({ matching }) => matching.length > 0);
  const isEmpty = registry.services.size === 0;
  return [clashSection(registry), section("",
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

function one(registry, parameters) {
  const all = registry.services.get(parameters.name);
  if (all === undefined) return [section("", note("No instance of this service is listed. ", link("services", {}, "Show all services.")))];
  const found = searchFor(parameters);
  const matching = all.filter(instanceFilter(parameters)).filter((each) => found(`${readable(each.id)}\n${each.machine}\n${endpoint(each)}`));
  return [clashSection(registry, ({ service }) => service === parameters.name),
    section("", el("p", { id: "summary" }, `${plural(all.length, "instance")}: `, health(all)), instanceTable(matching, "machine", parameters))];
}

/** @type {import("./app.js").View} */
export const servicesView = {
  title: ({ name }) => (name ? `Service ${readable(name)}` : "Services"),
  filters: ({ name }) => ({ q: name ? "instance, machine or address" : "name of a service", tag: "a whole tag", state: "" }),
  source: registrySource,
  needs: registryNeeds,
  draw: ({ model }, parameters) => (parameters.name ? one : list)(model, parameters),
};
