// The keys below a prefix, as folders and in pages.

import { PARTIAL_NOTICE, readableParts } from "./access.js";
import { watch } from "./api.js";
import { fromBase64, readable } from "./bytes.js";
import { el } from "./dom.js";
import { pause } from "./feed.js";
import { count, plural } from "./format.js";
import { folderOf, listEntries } from "./listing.js";
import { compare, intersect, NO_END, prefixRange, subtract, toRequest } from "./ranges.js";
import { cursorPager, joined, leaseLink, link, note, PAGE_ROWS, quiet, section, table } from "./widgets.js";

const OWN_PREFIXES = ["/conclave/", "_conclave/"];
const FRESH_MS = 2500;
const BUSY_BYTES = 4000000;  // of events within BUSY_MS
const BUSY_MS = 10000;
const BUSY_ROUNDS = 6;
const EVENT_BYTES = 150;  // beside key and value

class TooBusy extends Error {}

/** conclave's own prefixes that lie below `prefix` and are not shown. */
const hiddenBelow = ({ prefix = "", own }) => (own ? [] : OWN_PREFIXES.filter((each) => each.startsWith(prefix) && each !== prefix));

/**
 * One page, kept current by a watch. A watch also carries the values of all keys inside the folders, so it gives way to polling when those
 * change fast.
 * @implements {import("./feed.js").Source}
 */
class FolderPage {
  entries = [];
  next = null;
  #partial = false;

  constructor(parameters) {
    this.parameters = parameters;
    this.page = { prefix: parameters.prefix ?? "", separator: "/", from: parameters.from ?? "", rows: PAGE_ROWS };
  }

  notices() {
    return this.#partial ? [PARTIAL_NOTICE] : [];
  }

  async follow(signal, report) {
    const { ranges, refused } = await readableParts([prefixRange(this.page.prefix)], signal);
    const shown = hiddenBelow(this.parameters).map(prefixRange).reduce(subtract, ranges).sort((a, b) => compare(a.begin, b.begin));
    this.#partial = refused.length > 0;
    for (;;) {
      const revision = await this.#list(shown, signal);
      report("connecting…");
      await this.#watch(shown, revision, signal, report).catch((problem) => {
        if (!(problem instanceof TooBusy)) throw problem;
      });
      for (let round = 0; round < BUSY_ROUNDS; ++round) {
        await this.#list(shown, signal);
        report(`refreshed every ${BUSY_MS / 1000} s`);
        await pause(BUSY_MS, signal);
      }
    }
  }

  async #list(ranges, signal) {
    const { entries, next, revision } = await listEntries(ranges, this.page, signal);
    Object.assign(this, { entries, next });
    return revision;
  }

  async #watch(ranges, revision, signal, report) {
    const onPage = intersect(ranges, { begin: this.page.from, end: this.next ?? NO_END });
    if (onPage.length === 0) return;
    let traffic = { since: 0, bytes: 0 };
    await watch(onPage.map((range) => ({ ...toRequest(range), start_revision: revision + 1 })), {
      signal,
      created: () => report("live"),
      events: (events) => {
        if (Date.now() - traffic.since > BUSY_MS) traffic = { since: Date.now(), bytes: 0 };
        for (const { kv } of events) traffic.bytes += EVENT_BYTES + kv.key.length + (kv.value?.length ?? 0);
        if (traffic.bytes > BUSY_BYTES) throw new TooBusy();
        for (const event of events) this.#apply(event);
        report("live");
      },
    });
  }

  #apply({ type, kv }) {
    const key = fromBase64(kv.key);
    if (this.next !== null && key >= this.next) return;
    const folder = folderOf(key, this.page.prefix, "/");
    const name = folder ?? key;
    const old = this.entries.find((entry) => entry.name === name);
    const keys = (old?.keys ?? 0) + (type === "DELETE" ? -1 : kv.version === "1" ? 1 : 0);
    this.entries = this.entries.filter((entry) => entry !== old);
    if (folder === null ? type === "DELETE" : keys <= 0) return;
    this.entries.push(folder === null ? { name, kv: { ...kv, value: "" }, changed: Date.now() } : { name, keys });
    this.entries.sort((a, b) => compare(a.name, b.name));
    if (this.entries.length > PAGE_ROWS) this.next = this.entries.pop().name;
  }
}

/** Links to the folders that lead to `path`; what follows its last slash is plain text. */
export function breadcrumbs(path, own) {
  const pieces = path.match(/[^/]*\/|[^/]+/g) ?? [];
  const crumbs = pieces.map((piece, i) => el("code", {},
    piece.endsWith("/") ? link("keys", { prefix: pieces.slice(0, i + 1).join(""), own }, readable(piece)) : readable(piece)));
  return el("p", { id: "breadcrumbs" }, joined([link("keys", { own }, "All keys"), ...crumbs], " › "));
}

function draw({ entries, next }, parameters) {
  const { prefix = "", from, own } = parameters;
  const label = (name) => el("code", {}, readable(name.slice(prefix.lastIndexOf("/") + 1) || name));
  const row = ({ name, kv, keys, changed }) => (kv === undefined
    ? [link("keys", { prefix: name, own }, label(name)), `folder, ${plural(keys, "key")}`, "", "", ""]
    : {
      attributes: { class: Date.now() - changed < FRESH_MS ? "fresh" : "" },
      cells: [link("key", { key: name, own }, label(name)), quiet("key"), count(kv.version), count(kv.mod_revision), kv.lease && leaseLink(kv.lease)],
    });
  const columns = [["name", "text"], ["kind", "word"], ["version", "n"], ["revision", "n"], ["lease", "text lease"]];
  const hidden = hiddenBelow(parameters);
  return [section("", prefix !== "" && breadcrumbs(prefix, own),
    entries.length > 0 ? table("key-list", columns, entries.map(row)) : note(from || next !== null ? "This page has no keys." : "No key is listed here."),
    cursorPager(from, next),
    hidden.length > 0 && note(`conclave's own keys, under ${hidden.join(" and ")}, are not listed or counted.`))];
}

/** @type {import("./app.js").View} */
export const keysView = {
  title: () => "Keys",
  filters: () => ({ prefix: "the start of a key, then Enter", own: "" }),
  source: (parameters) => [JSON.stringify(["keys", parameters]), () => new FolderPage(parameters)],
  needs: ({ prefix }) => `${prefix ? `the prefix ${readable(prefix)}` : "all keys"}. Enter a prefix that they can read`,
  draw,
};
