"use strict";
/** @import { Call, Cluster } from "./cluster.js" */
/** @import { Message } from "./member.js" */
const { ConclaveError, causeOf, hasCode, hasFault } = require("./errors.js");
const { Scope } = require("./scope.js");

/** The cluster remembers the results of so many writes of a session, from the first outstanding one on. */
const WINDOW = 1024;

/** An empty name says that the cluster has no session to give. */
const newSession = (name = "", useUntil = 0) => ({ name, useUntil, next: 1, outstanding: /** @type {Set<number>} */ (new Set()) });

/**
 * Numbers writes in a session of the cluster, which applies each of them once. Nobody renews a session: it takes new writes
 * for half its life, and the other half is for their repeats.
 */
class Writes {
  #cluster;
  #session = newSession();
  /** @type {Promise<void> | undefined} */
  #opening;

  /** @param {Cluster} cluster */
  constructor(cluster) {
    this.#cluster = cluster;
  }

  /**
   * Repeats a write under one id. If the cluster has no room for a session, it sends `withoutId` instead.
   * @param {string} path @param {object} body @param {Call} options @param {Call["withoutId"]} withoutId
   * @returns {Promise<Message>}
   */
  async send(path, body, options, withoutId) {
    const cluster = this.#cluster;
    using scope = new Scope(...(options.signals ?? [])).keepProcessRunning();
    scope.expireAfter(cluster.settings.timeoutMs, () => `${path}: ${cluster.trouble ?? "no response"}`);
    const call = { ...options, withoutId: undefined, signals: [scope], timeoutMs: Infinity, background: true };
    for (;;) {
      scope.throwIfEnded();
      call.onAttempt?.();
      const session = this.#session;
      const [first = session.next] = session.outstanding;
      if (performance.now() >= session.useUntil || session.next - first === WINDOW) {
        await scope.race((this.#opening ??= this.#open().finally(() => (this.#opening = undefined))));
        continue;
      }
      if (!session.name) break;
      const id = { session: session.name, sequence: session.next++, first_outstanding: first };
      session.outstanding.add(id.sequence);
      try {
        return await cluster.call(path, { ...body, write_id: id }, call);
      } catch (error) {
        if (hasFault(causeOf(error), "session")) session.useUntil = 0;
        if (!hasFault(error, "session")) throw error;
      } finally {
        session.outstanding.delete(id.sequence);
      }
    }
    if (!withoutId) throw new ConclaveError("exhausted", "the cluster has no room for the session that this write needs");
    return await cluster.call(withoutId.path, withoutId.body, { ...call, probe: withoutId.probe });
  }

  async #open() {
    const { timeoutMs, owner } = this.#cluster.settings;
    const halfMs = Math.ceil(timeoutMs) + 1000;
    let useUntil = 0;
    const call = { background: true, onAttempt: () => (useUntil = performance.now() + halfMs) };
    try {
      const { session } = await this.#cluster.call("/recipes/v1/session/open", { ttl_ms: 2 * halfMs, owner }, call);
      this.#session = newSession(session, useUntil);
    } catch (error) {
      if (hasCode(error, "exhausted")) this.#session = newSession("", useUntil);
      else if (!hasCode(error, "unavailable")) throw error; // Each write has its own timeout.
    }
  }
}

exports.Writes = Writes;
