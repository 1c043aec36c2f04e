// @ts-check
// The clients of all members, heaviest first.

import { stateOf } from "./api.js";
import { el } from "./dom.js";
import { dataMember } from "./failover.js";
import { pause } from "./feed.js";
import { count, plural, size } from "./format.js";
import { inOrder, own } from "./members.js";
import { pagedTable, quiet, section } from "./widgets.js";

/** @import { Report, Source } from "./feed.js" */
/** @import { Column } from "./widgets.js" */

const POLL_MS = 2000;
const START_POLL_MS = 100;
/** @type {Column[]} */
const COLUMNS = [["address", "text"], ["member", "word"], ["protocol", "word"], ["user", "text"], ["requests", "n"], ["bytes in", "n"],
  ["bytes out", "n"], ["watches", "n"], ["leases", "n"]];

/**
 * @typedef {{address: string, member: string, protocol: string, user: string, requests: number, bytes_in: number, bytes_out: number,
 *   watches: number, leases: number}} Client
 */

/** @param {Client} client */
const weight = (client) => client.bytes_in + client.bytes_out;

/** @implements {Source} */
class Clients {
  /** @type {Client[]} */
  clients = [];
  total = 0;
  /** @type {string[]} */
  silent = [];

  /** @param {AbortSignal} signal @param {Report} report */
  async follow(signal, report) {
    // Before the first round the other members are unknown, and the list would pass for complete without them.
    while (own === null) await pause(START_POLL_MS, signal);
    for (;;) {
      const origin = dataMember().id === own ? "" : dataMember().http;
      const here = await stateOf(origin, "clients");
      const others = await Promise.all(inOrder().filter(({ id }) => id !== dataMember().id).map(async ({ name, http }) =>
        ({ name, list: http ? await stateOf(http, "clients").catch(() => null) : null })));
      signal.throwIfAborted();
      const lists = [{ name: dataMember().name, list: here }, ...others.filter(({ list }) => list)];
      this.clients = lists.flatMap(({ name, list }) => list.clients.map((/** @type {Client} */ client) => ({ ...client, member: name })))
        .sort((a, b) => weight(b) - weight(a) || b.requests - a.requests);
      this.total = lists.reduce((sum, { list }) => sum + list.total, 0);
      this.silent = others.filter(({ list }) => !list).map(({ name }) => name);
      report(`refreshed every ${POLL_MS / 1000} s`);
      await pause(POLL_MS, signal);
    }
  }

  notices() {
    return this.silent.length === 0 ? [] : [`The clients of ${this.silent.join(", ")} are unknown, because this browser gets no response.`];
  }
}

/** @param {Client} client */
const row = (client) => [client.address, client.member, client.protocol, client.user || quiet("none"), count(client.requests),
  size(client.bytes_in), size(client.bytes_out), count(client.watches), count(client.leases)];

/** @type {import("./app.js").View} */
export const clientsView = {
  title: () => "Clients",
  source: () => ["clients", () => new Clients()],
  needs: () => "the list of clients, which needs the role root",
  draw: ({ clients, total }, parameters) => [section("",
    el("p", { id: "summary" }, plural(total, "client"), clients.length < total ? `, of which the ${count(clients.length)} heaviest are listed. ` : ", heaviest first. ",
      quiet("Requests and bytes are those of the last minute. Bytes count writes, results and events.")),
    pagedTable({ id: "clients", columns: COLUMNS, items: clients, row, empty: "No client is connected." }, parameters))],
};
