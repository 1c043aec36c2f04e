// @ts-check
// Work queues (docs/internals/recipes.md). A queue may hold any number of large items, so the page polls counts and a few records, and watches nothing.

import { PARTIAL_NOTICE, readableParts } from "./access.js";
import { call } from "./api.js";
import { encode, readable } from "./bytes.js";
import { el } from "./dom.js";
import { dataMember } from "./failover.js";
import { pause } from "./feed.js";
import { count, moment } from "./format.js";
import { listEntries } from "./listing.js";
import { covers, prefixRange, toRequest } from "./ranges.js";
import { numberOf, recordOf, textOf } from "./records.js";
import { alarm, caution, cursorPager, leaseLink, link, note, quiet, section, table } from "./widgets.js";

/** @import { Parameters } from "./app.js" */
/** @import { Report, Source } from "./feed.js" */
/** @import { Range } from "./ranges.js" */
/** @import { Fields, StoredRecord } from "./records.js" */
/** @import { Column, Row } from "./widgets.js" */

const PREFIX = "/conclave/queue/";
const QUEUES_SHOWN = 20;
const RECORDS_SHOWN = 20;
const POLL_MS = 3000;
const FOLDERS = { ready: "ready/", claims: "held/claim/", delayed: "held/delay/", held: "held/item/", dead: "dead/", consumers: "sweep/" };

/** @typedef {{count: number, records: StoredRecord[]}} Folder */
/** @typedef {{name: string, parts: Record<string, Folder> | null}} Queue `parts` is null if the user may not read all of the queue. */

/**
 * For each of FOLDERS its count and its first `limit` records, all at one revision.
 * @param {string} directory
 * @param {number} limit
 * @param {AbortSignal} signal
 * @returns {Promise<Record<string, Folder>>}
 */
async function readQueue(directory, limit, signal) {
  const success = Object.values(FOLDERS).map((folder) =>
    ({ request_range: { ...toRequest(prefixRange(directory + folder)), limit, count_only: limit === 0, serializable: true } }));
  const { responses } = await call("kv/txn", { success }, signal);
  return Object.fromEntries(Object.keys(FOLDERS).map((name, i) => {
    const { count = 0, kvs = [] } = responses[i].response_range;
    return [name, { count: Number(count), records: kvs.map(recordOf) }];
  }));
}

/** @implements {Source} */
class Queues {
  /** @type {Queue[]} */
  queues = [];
  /** @type {string | null} */
  next = null;
  #partial = false;

  /** @param {Parameters} parameters */
  constructor(parameters) {
    this.parameters = parameters;
  }

  notices() {
    return this.#partial ? [PARTIAL_NOTICE] : [];
  }

  /** @param {AbortSignal} signal @param {Report} report */
  async follow(signal, report) {
    const { name } = this.parameters;
    const { ranges, refused } = await readableParts([prefixRange(name ? `${PREFIX}${name}//` : PREFIX)], signal);
    this.#partial = refused.length > 0;
    for (;;) {
      const revision = dataMember()?.state.revision;
      await this.#read(ranges, signal);
      report(`refreshed every ${POLL_MS / 1000} s`);
      do await pause(POLL_MS, signal);
      while (dataMember()?.state.revision === revision);
    }
  }

  /** @param {Range[]} ranges @param {AbortSignal} signal */
  async #read(ranges, signal) {
    const { name, from = "" } = this.parameters;
    const { entries, next } = name ? { entries: [{ name: `${PREFIX}${name}//`, kv: undefined }], next: null }
      : await listEntries(ranges, { prefix: PREFIX, separator: "//", from, rows: QUEUES_SHOWN }, signal);
    this.queues = await Promise.all(entries.filter(({ kv }) => kv === undefined).map(async ({ name: directory }) => ({
      name: directory.slice(PREFIX.length, -2),
      parts: covers(ranges, prefixRange(directory)) ? await readQueue(directory, name ? RECORDS_SHOWN : 0, signal) : null,
    })));
    this.next = next;
  }
}

/**
 * Items that have lost their consumer or finished their delay count as waiting: the next consumer makes them ready.
 * @param {Record<string, Folder>} parts
 */
const waitingOf = ({ ready, held, claims, delayed }) => ready.count + Math.max(0, held.count - claims.count - delayed.count);

/** @param {Queue} queue */
function summary({ name, parts }) {
  const title = link("queues", { name }, readable(name));
  if (parts === null) return [title, "", "", "", "", caution("unknown: only some of its keys could be read")];
  const { claims, delayed, dead, consumers } = parts;
  const unserved = waitingOf(parts) > 0 && consumers.count === 0 && claims.count === 0;
  return [title, count(waitingOf(parts)), count(claims.count), count(delayed.count), dead.count > 0 ? alarm(count(dead.count)) : "0",
    unserved ? caution("none") : count(consumers.count)];
}

/** @param {Queue[]} queues */
const summaries = (queues) => table("queues",
  [["queue", "text"], ["waiting", "n"], ["in progress", "n"], ["delayed", "n"], ["dead", "n"], ["consumers", "n"]], queues.map(summary));

/** @param {string} title @param {string} id @param {Folder} part @param {Column[]} columns @param {(record: StoredRecord) => Row} row */
function records(title, id, part, columns, row) {
  return part.count > 0 && section(title, table(id, columns, part.records.map(row)),
    part.count > part.records.length && note(`The first ${part.records.length} of ${count(part.count)} are shown.`));
}

/** @param {Queue[]} queues */
function one([queue]) {
  const { name, parts } = queue;
  if (parts === null) return [section("", summaries([queue]))];
  const directory = `${PREFIX}${name}//`;
  /** @param {string} id */
  const itemLink = (id) => link("key", { key: `${directory}item/${id}` }, el("code", {}, readable(id)));
  /** @param {Fields} fields */
  const attempts = ({ attempts: made, attempts_max: max }) => `${numberOf(made, 0)}${numberOf(max, 0) > 0 ? ` of ${max}` : ""}`;
  /** @type {Column[]} */
  const itemColumns = [["item", "text"], ["pushed", "text"], ["priority", "n"], ["attempts", "n"], ["last error", "text"]];
  /** @param {StoredRecord} record */
  const item = ({ fields }) => [itemLink(encode(textOf(fields.item))), [moment(fields.at_ms), quiet(` by ${textOf(fields.owner) || "unknown"}`)],
    numberOf(fields.priority, 0), attempts(fields), textOf(fields.error)];
  /** @param {StoredRecord} record */
  const place = ({ fields, lease }) => [textOf(fields.owner) || "unknown owner", moment(fields.at_ms), leaseLink(lease)];
  /** @type {Column[]} */
  const placeColumns = [["consumer", "text"], ["since", "text"], ["lease", "text lease"]];
  /** @param {StoredRecord} record */
  const claimed = ({ key }) => key.slice((directory + FOLDERS.claims).length, key.lastIndexOf("/"));
  return [
    section("", summaries([queue])),
    records("Dead: these items have used up their attempts", "dead", parts.dead, itemColumns, item),
    records("In progress", "claims", parts.claims, [["item", "text"], ...placeColumns], (claim) => [itemLink(claimed(claim)), ...place(claim)]),
    records("Waiting, in the order of work", "ready", parts.ready, itemColumns, item),
    records("Consumers", "consumers", parts.consumers, placeColumns, place),
  ];
}

/** @param {Queues} source @param {Parameters} parameters */
function list({ queues, next }, { from }) {
  return [section("", queues.length > 0 ? summaries(queues) : note("No queue is listed. A queue exists while it has items or consumers."),
    cursorPager(from, next), queues.length > 0 && note("A dead item has used up its attempts."))];
}

/** @type {import("./app.js").View} */
export const queuesView = {
  title: ({ name }) => (name ? `Queue ${readable(name)}` : "Queues"),
  source: (parameters) => [JSON.stringify(["queues", parameters]), () => new Queues(parameters)],
  needs: ({ name }) => (name ? "this queue" : `anything under ${PREFIX}`),
  draw: (source, parameters) => (parameters.name ? one(source.queues) : list(source, parameters)),
};
