"use strict";
/** @import * as api from "../index.js" */
/** @import { Call } from "./cluster.js" */
/** @import { Message } from "./member.js" */
/** @import { Session } from "./session.js" */
const { decode, encode } = require("./arguments.js");
const { ConclaveError, hasCode, messageOf } = require("./errors.js");
const { entryOf, rangeOf, readPrefix } = require("./prefix.js");
const { Scope } = require("./scope.js");

const PAUSE_MS_MIN = 25;

/** @typedef {Map<string, api.KeyedEntry | undefined>} Changes By the key in base64. A deleted key has no entry. */
/** @typedef {{ pending: Map<string, boolean>, idle?: Scope }} Reader The keys that it has yet to get, and whether it knows them. */

/** index.d.ts documents the methods. */
class View {
  #cluster;
  #range;
  #scope;
  /** @type {Map<string, api.KeyedEntry>} */
  #entries = new Map();
  #revision = 0n;
  /** To which the revision belongs. */
  #timeline;
  /** @type {Set<Reader>} */
  #readers = new Set();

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
    this.#scope = new Scope(scope);
    this.#timeline = cluster.timelines.scope;
  }

  /** @type {api.View["get"]} */
  get(key) {
    this.#scope.throwIfEnded();
    const entry = this.#entries.get(encode(key, "the key"));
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

  close() {
    this.#scope.end(new ConclaveError("closed", "the view is closed"));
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
  }

  /**
   * Compares the values too, because a rollback uses revisions again.
   * @param {Call} options
   */
  async #load(options) {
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
