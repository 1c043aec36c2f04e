"use strict";
/** @import { Cluster } from "./cluster.js" */
const { ConclaveError } = require("./errors.js");
const { Gate } = require("./gate.js");
const { Lease } = require("./lease.js");
const { Scope, waitAtMost } = require("./scope.js");

// Each waiter costs the members work, and without HTTP/2 a connection. A few for one name keep its handovers just as fast.
const WAITERS_PER_NAME = 16;

/** What the calls of one client share: its lease, and the work that must finish before it closes. */
class Session {
  /** @type {Lease | undefined} */
  #lease;
  /** @type {Promise<Lease> | undefined} */
  #granting;
  /** @type {Set<Promise<unknown>>} */
  #pending = new Set();
  /** @type {Map<string, Gate>} */
  #waiters = new Map();
  scope = new Scope();

  /** @param {Cluster} cluster */
  constructor(cluster) {
    this.cluster = cluster;
  }

  /** Resolves when the caller may queue in the cluster, or `scope` has ended. @param {string} name @param {Scope} scope */
  async joinWaiters(name, scope) {
    const gate = this.#waiters.get(name) ?? new Gate(() => WAITERS_PER_NAME);
    this.#waiters.set(name, gate);
    (await gate.enter(scope)).onEnd(() => {
      if (this.#waiters.get(name)?.isEmpty) this.#waiters.delete(name);
    });
  }

  async lease() {
    if (this.#lease?.isAlive()) return this.#lease;
    this.#granting ??= this.track(Lease.grant(this.cluster, this.scope))
      .then((lease) => (this.#lease = lease))
      .finally(() => (this.#granting = undefined));
    return this.#granting;
  }

  /**
   * @template T
   * @param {Promise<T>} work
   */
  track(work) {
    const forget = () => this.#pending.delete(work);
    this.#pending.add(work);
    work.then(forget, forget);
    return work;
  }

  async close() {
    const closed = new ConclaveError("closed", "the client is closed");
    const { ttlMs, timeoutMs } = this.cluster.settings;
    const limitMs = Math.min(ttlMs, timeoutMs) / 2;
    this.scope.end(closed);
    // Withdrawals go first, because the revocation would count an attempt against their items.
    await waitAtMost(this.#drain(), limitMs);
    this.#lease?.scope.end(closed);
    if (this.#lease) await waitAtMost(this.#lease.revoked, limitMs);
    this.cluster.close();
  }

  async #drain() {
    while (this.#pending.size > 0) await Promise.allSettled(this.#pending);
  }
}

exports.Session = Session;
