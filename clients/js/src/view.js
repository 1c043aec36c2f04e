"use strict";
/** @import * as api from "../index.js" */
/** @import { Call } from "./cluster.js" */
/** @import { Message } from "./member.js" */
/** @import { Session } from "./session.js" */
const { check, decode, encode, fields } = require("./arguments.js");
const { ConclaveError, hasCode, messageOf } = require("./errors.js");
const { startStopwatch } = require("./lease.js");
const { entryOf, rangeOf, readPrefix } = require("./prefix.js");
const { Scope } = require("./scope.js");

const PAUSE_MS_MIN = 25;
/** How long a view waits for its watch before it asks the cluster whether there is anything to wait for. */
const WATCH_PATIENCE_MS = 20;

/** @typedef {Map<string, api.KeyedEntry | undefined>} Changes By the key in base64. A deleted key has no entry. */
/** @typedef {{ pending: Map<string, boolean>, idle?: Scope }} Reader The keys that it has yet to get, and whether it knows them. */

/** index.d.ts documents the methods. */
class View {
  #cluster;
  #prefix;
  #range;
  #scope;
  /** @type {Map<string, api.KeyedEntry>} */
  #entries = new Map();
  #revision = 0n;
  /** To which the revision belongs. */
  #timeline;
  /** @type {Set<Reader>} */
  #readers = new Set();
  /** @type {Set<Scope>} They end at the next change. */
  #waits = new Set();
  /** Runs from the time up to which the view is known to be complete. */
  #age = startStopwatch();

  /** @param {Session} session @param {api.Bytes} prefix @param {AbortSignal} [signal] */
  static async open(session, prefix, signal) {
    const view = new View(session, prefix);
    try {
      await view.#load({ signals: [signal, view.#scope] });
    } catch (error) {
      view.#scope.end(error);
      throw error;
    }
    view.#follow().catch((error) => {
      if (!view.#scope.ended) session.cluster.settings.log(`the view of "${Buffer.from(prefix)}" has ended: ${messageOf(error)}`);
      view.#scope.end(error);
    });
    return view;
  }

  /** @param {Session} session @param {api.Bytes} prefix */
  constructor({ cluster, scope }, prefix) {
    this.#cluster = cluster;
    this.#range = rangeOf(prefix);
    this.#prefix = Buffer.from(prefix);
    this.#scope = new Scope(scope);
    this.#timeline = cluster.timelines.scope;
  }

  /** @type {api.View["get"]} */
  get(key) {
    this.#scope.throwIfEnded();
    const entry = this.#entries.get(encode(key, "the key"));
    if (!entry && !this.#prefix.equals(Buffer.from(key).subarray(0, this.#prefix.length)))
      throw new ConclaveError("invalid", `the key "${Buffer.from(key)}" is outside the view's prefix "${this.#prefix}"`);
    return entry && { value: entry.value, revision: entry.revision };
  }

  /** @type {api.View["snapshot"]} */
  snapshot() {
    this.#scope.throwIfEnded();
    const entries = [...this.#entries.values()].map((entry) => ({ ...entry }));
    return { entries: entries.sort((a, b) => a.key.compare(b.key)), revision: this.#revision };
  }

  /** @type {api.View["changes"]} */
  async *changes() {
    /** @type {Reader} */
    const reader = { pending: new Map([...this.#entries.keys()].map((key) => [key, false])) };
    this.#readers.add(reader);
    try {
      for (;;) {
        this.#scope.throwIfEnded();
        const keys = [...reader.pending.keys()];
        reader.pending.clear();
        yield keys.map((key) => ({ key: decode(key), value: undefined, revision: 0n, ...this.#entries.get(key) }));
        while (reader.pending.size === 0 && !this.#scope.ended) {
          reader.idle = new Scope(this.#scope).keepProcessRunning();
          await reader.idle.untilEnd();
        }
      }
    } catch (error) {
      if (!hasCode(error, "closed")) throw error;
    } finally {
      this.#readers.delete(reader);
    }
  }

  get ageMs() {
    return this.#age();
  }

  /** @type {api.View["sync"]} */
  async sync(options = {}) {
    using scope = new Scope(this.#scope, fields(options, "signal").signal).keepProcessRunning();
    await this.#sync(scope);
  }

  /**
   * Returns the cluster's revision that the view has reached.
   * @param {Scope} scope
   */
  async #sync(scope) {
    let goal;
    for (;;) {
      const found = await this.#check(scope);
      if (found.isCurrent || found.timeline !== goal?.timeline) goal = found;
      const isReached = found.isCurrent || (await this.#reach(goal.revision, scope));
      if (!isReached || goal.timeline !== this.#timeline) continue;
      if (goal.age() < this.#age()) this.#age = goal.age;
      return goal.revision;
    }
  }

  /** @type {api.View["waitFor"]} */
  async waitFor(revision, options = {}) {
    check(typeof revision === "bigint", "the revision must be a bigint that a write has returned");
    using scope = new Scope(this.#scope, fields(options, "signal").signal).keepProcessRunning();
    if (await this.#reach(revision, scope)) return;
    check((await this.#sync(scope)) >= revision, `no write of this cluster has returned the revision ${revision}`);
  }

  close() {
    this.#scope.end(new ConclaveError("closed", "the view is closed"));
  }

  [Symbol.dispose]() {
    this.close();
  }

  /**
   * Asks whether a key is newer than the view, and whether one is missing.
   * @param {Scope} scope
   */
  async #check(scope) {
    const [age, size, timeline] = [startStopwatch(), this.#entries.size, this.#timeline];
    const compare = { ...this.#range, target: "MOD", result: "LESS", mod_revision: this.#revision + 1n };
    const [count, call] = [{ ...this.#range, count_only: true }, { signals: [scope] }];
    const { header, responses } = await this.#cluster
      .call("/v3/kv/txn", { compare: [compare], success: [{ request_range: count }] }, call)
      .catch((error) => {
        if (!hasCode(error, "invalid")) throw error;
        return this.#cluster.call("/v3/kv/range", count, call); // There are too many keys to compare: the watch's progress tells.
      });
    const now = this.#cluster.timelines.scope;
    const isCurrent = now === timeline && responses?.length === 1 && Number(responses[0].response_range?.count ?? 0) === size;
    return { age, timeline: now, revision: BigInt(header?.revision ?? 0), isCurrent };
  }

  /**
   * Waits a moment for the view to reach a revision.
   * @param {bigint} revision @param {Scope} scope
   */
  async #reach(revision, scope) {
    using patience = new Scope(scope);
    patience.after(WATCH_PATIENCE_MS, () => patience.end());
    while (this.#revision < revision && !patience.ended) {
      const wait = new Scope(patience);
      this.#waits.add(wait);
      await wait.untilEnd();
      this.#waits.delete(wait);
    }
    scope.throwIfEnded();
    return this.#revision >= revision;
  }

  /** @param {Changes} changes @param {bigint} revision */
  #apply(changes, revision) {
    for (const [key, entry] of changes) {
      for (const { pending } of this.#readers) {
        if (!pending.has(key)) pending.set(key, this.#entries.has(key));
        if (!entry && !pending.get(key)) pending.delete(key); // Or a reader that has stopped would keep each key that ever was.
      }
      if (entry) this.#entries.set(key, entry);
      else this.#entries.delete(key);
    }
    this.#revision = revision;
    for (const { idle } of this.#readers) idle?.end();
    for (const wait of this.#waits) wait.end();
  }

  /**
   * Compares the values too, because a rollback uses revisions again.
   * @param {Call} options
   */
  async #load(options) {
    const age = startStopwatch();
    const { entries, revision } = await readPrefix(
      (path, body, call) => this.#cluster.call(path, body, { ...call, ...options }),
      this.#range,
      () => (this.#timeline = this.#cluster.timelines.scope),
    );
    /** @type {Changes} */
    const changes = new Map([...this.#entries.keys()].map((key) => [key, undefined]));
    for (const entry of entries) {
      const key = entry.key.toString("base64");
      const old = this.#entries.get(key);
      if (old?.revision === entry.revision && old.value.equals(entry.value)) changes.delete(key);
      else changes.set(key, entry);
    }
    this.#age = age;
    this.#apply(changes, revision);
  }

  /** Reads the prefix again whenever the watch cannot go on from the view's revision. That read also reports a lost permission. */
  async #follow() {
    const { reopenMs } = this.#cluster.settings;
    for (let pauseMs = PAUSE_MS_MIN, isLoaded = true; ; pauseMs = Math.min(2 * pauseMs, reopenMs)) {
      const began = performance.now();
      try {
        if (isLoaded) await this.#watch();
        else await this.#load({ signals: [this.#scope], timeoutMs: Infinity, background: true });
        isLoaded = !isLoaded;
      } catch (error) {
        if (this.#scope.ended || !hasCode(error, "lost", "unavailable", "exhausted")) throw error;
        isLoaded = false;
      }
      if (performance.now() - began > pauseMs) pauseMs = PAUSE_MS_MIN; // Else the member may be refusing each watch.
      if (!isLoaded) await this.#scope.sleep(pauseMs);
    }
  }

  /** Returns if the member cannot supply the changes since the view's revision. */
  async #watch() {
    /** @type {Changes} */
    const changes = new Map();
    const begin = () => {
      changes.clear();
      return { create_request: { ...this.#range, start_revision: this.#revision + 1n, progress_notify: true, fragment: true } };
    };
    /**
     * A message has whole revisions, unless it is a fragment. Without events it says that nothing has changed up to its revision.
     * @param {Message} message
     */
    const onResult = ({ header, created, canceled, fragment, events = [] }) => {
      const revision = BigInt(events.at(-1)?.kv.mod_revision ?? header?.revision ?? 0);
      // A member behind the view lags or was rolled back. Only a linearizable read can tell.
      if (canceled || (created && revision < this.#revision)) return true;
      for (const { type, kv } of events) changes.set(kv.key, type === "DELETE" ? undefined : entryOf(kv));
      if (created || fragment || revision <= this.#revision) return false;
      this.#apply(changes, revision);
      changes.clear();
      return false;
    };
    await this.#cluster.call("/v3/watch", begin, {
      signals: [this.#scope, this.#timeline],
      timeoutMs: Infinity,
      background: true,
      onResult,
    });
  }
}

exports.View = View;
