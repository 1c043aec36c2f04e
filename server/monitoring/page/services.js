// Registered services with their instances, health checks and failures (examples/discovery).

import { byId, el, gathered } from "./dom.js";
import { encode, fromBase64, rangeOf, readable } from "./bytes.js";
import { call, watch } from "./api.js";
import { fieldsOf, textOf } from "./holders.js";
import { isDenied } from "./login.js";
import { keep } from "./loop.js";

const PREFIX = "/conclave/service/";
const READ_MAX = 2000;
const SERVICES_SHOWN = 100;
const INSTANCES_SHOWN = 50;
const SHOW_MS = 250;
const STATES = ["up", "draining", "unhealthy"];
const opened = new Set();  // names of the services that are expanded
let instances = new Map();  // bytes of the key -> fields of the record
let more = false;

const stateOf = (fields) => (STATES.includes(fields.state) ? fields.state : "up");
const listOf = (field) => (Array.isArray(field) ? field.map(textOf).join(", ") : "");

/** [name, [[id, fields]]] of each service, sorted by the number of unhealthy instances. */
function services() {
  const all = new Map();
  for (const [key, fields] of instances) {
    const cut = key.indexOf("//", PREFIX.length);
    if (cut < 0) continue;
    const name = readable(key.slice(PREFIX.length, cut));
    if (!all.has(name)) all.set(name, []);
    all.get(name).push([readable(key.slice(cut + 2)), fields]);
  }
  const unhealthy = ([, list]) => list.filter(([, fields]) => stateOf(fields) === "unhealthy").length;
  return [...all].sort((a, b) => unhealthy(b) - unhealthy(a) || (a[0] < b[0] ? -1 : 1));
}

function instanceRow([id, fields]) {
  const { failing, failed, checks } = fields.meta ?? {};
  const state = stateOf(fields);
  const known = [["tags", listOf(fields.tags)], ["checks", checks], failing === undefined ? ["last failure", failed] : ["failing", failing]];
  return el("li", {},
    el("code", {}, id), el("span", { class: "mono" }, `${textOf(fields.address ?? "?")}:${textOf(fields.port ?? "?")}`),
    el("span", { class: state === "unhealthy" ? "alarm" : "" }, state),
    ...known.filter(([, what]) => what !== undefined && what !== "").map(([title, what]) =>
      el("span", { class: title === "failing" ? "alarm" : "quiet" }, `${title}: ${textOf(what)}`)));
}

function serviceBox([name, list]) {
  const counts = STATES.map((state) => [state, list.filter(([, fields]) => stateOf(fields) === state).length]).filter(([, count]) => count > 0);
  const box = el("details", {},
    el("summary", {}, el("code", {}, name), " ", ...counts.map(([state, count]) =>
      el("span", { class: state === "unhealthy" ? "alarm" : "quiet" }, ` ${count} ${state}`))));
  const fill = () => {
    if (box.children.length > 1) return;
    const rest = list.length > INSTANCES_SHOWN ? [el("li", { class: "quiet" }, `and ${list.length - INSTANCES_SHOWN} more`)] : [];
    box.append(el("ul", { class: "rows" }, ...list.slice(0, INSTANCES_SHOWN).map(instanceRow), ...rest));
  };
  if (opened.has(name)) {
    box.open = true;
    fill();
  }
  box.addEventListener("toggle", () => {
    if (box.open) opened.add(name);
    else opened.delete(name);
    if (box.open) fill();
  });
  return box;
}

function show() {
  const all = services();
  const left = all.length - SERVICES_SHOWN;
  const words = all.length === 0 ? "no registered services" : left > 0 ? `and ${left} more` : more ? `only the first ${READ_MAX} instances are shown` : "";
  byId("services").replaceChildren(...all.slice(0, SERVICES_SHOWN).map(serviceBox), ...(words ? [el("p", { class: "quiet" }, words)] : []));
}
const showSoon = gathered(show, SHOW_MS);

const note = (kv) => instances.set(fromBase64(kv.key), fieldsOf(fromBase64(kv.value)));

export function startServices() {
  keep(async (signal) => {
    const range = rangeOf(encode(PREFIX));
    const read = await call("kv/range", { ...range, limit: READ_MAX });
    instances = new Map();
    for (const kv of read.kvs ?? []) note(kv);
    more = Boolean(read.more);
    showSoon();
    await watch([{ ...range, start_revision: String(BigInt(read.header.revision) + 1n) }], {
      signal,
      events: (events) => {
        for (const { type, kv } of events) {
          if (type === "DELETE") instances.delete(fromBase64(kv.key));
          else if (instances.size < READ_MAX || instances.has(fromBase64(kv.key))) note(kv);
          else more = true;
        }
        showSoon();
      },
    });
  }, (problem) => {
    if (isDenied(problem)) byId("services").replaceChildren(el("p", { class: "quiet" }, "permission denied: cannot list services"));
  });
}
