"use strict";
/** @import { Cluster } from "./cluster.js" */
/** @import { Message } from "./member.js" */
const { ConclaveError, hasCode, hasFault, messageOf } = require("./errors.js");
const { Scope } = require("./scope.js");

/** Members remember an ended request for five minutes. This is the part that the client relies on. */
const RECEIPT_MS = 240_000;
const CLOCK_DRIFT = 0.01;
const MARGIN_MS = 50;
const CLOCK_CHECK_MS = 500; // Timers stand still while the machine is suspended.

/** The monotonic clock misses a suspension, and the wall clock can be set back. So the one that advanced more counts. */
function startStopwatch() {
  const [monotonic, wall] = [performance.now(), Date.now()];
  return () => Math.max(performance.now() - monotonic, Date.now() - wall);
}

/** A lease that renews itself. Its scope ends before the cluster can expire it, and nothing revives it then. */
class Lease {
  #cluster;
  #ttlMs;
  #sinceRenewal;
  /** How old the lease was at the last renewal. Not zero if the cluster could not commit that renewal in time. */
  #ageMs = 0;
  #problem = "no response";

  /** @param {Cluster} cluster @param {Scope} scope */
  static async grant(cluster, scope) {
    let sinceSent = startStopwatch();
    const call = { signals: [scope], background: true, onAttempt: () => (sinceSent = startStopwatch()) };
    const granted = await cluster.call("/v3/lease/grant", { TTL: Math.ceil(cluster.settings.ttlMs / 1000) }, call);
    if (!granted.ID || !(granted.TTL > 0)) throw new ConclaveError("invalid", "the response to a lease grant has no lease");
    return new Lease(cluster, granted, sinceSent);
  }

  /** @param {Cluster} cluster @param {Message} granted @param {() => number} sinceSent */
  constructor(cluster, granted, sinceSent) {
    this.id = String(granted.ID);
    this.grantRevision = BigInt(granted.header?.revision ?? 0);
    this.scope = new Scope(cluster.timelines.scope);
    this.#cluster = cluster;
    this.#ttlMs = Math.min(granted.TTL * 1000, RECEIPT_MS);
    this.#sinceRenewal = sinceSent;
    /** Resolves when the lease has ended and is revoked, or is left to expire. */
    this.revoked = this.#watchDeadline().then(() => this.#revoke());
    void this.#keepAlive();
  }

  /** Reads the clock, because the timers of a paused process are late. */
  isAlive() {
    if (this.#remainingMs() <= 0) this.giveUp(`no renewal was confirmed in time (${this.#problem})`);
    return !this.scope.ended;
  }

  /** @param {string} why */
  giveUp(why) {
    this.scope.end(new ConclaveError("lost", `lease ${this.id} is lost: ${why}`));
  }

  #remainingMs() {
    return this.#ttlMs * (1 - CLOCK_DRIFT) - MARGIN_MS - this.#ageMs - this.#sinceRenewal();
  }

  async #watchDeadline() {
    while (this.isAlive()) await this.scope.sleep(Math.max(0, Math.min(this.#remainingMs(), CLOCK_CHECK_MS)));
  }

  async #keepAlive() {
    while (this.isAlive()) {
      const dueMs = (this.#ttlMs - this.#ageMs) / 3 - this.#sinceRenewal();
      await this.scope.sleep(Math.max(dueMs, this.#cluster.settings.backoffMsMax));
      const round = new Scope(this.scope);
      void this.#renew(round);
      await round.untilEnd();
    }
  }

  /**
   * A slow renewal stays open while another starts at the next member, and the first response ends the round.
   * That serves both a frozen member and a cluster whose commits are all slow.
   * @param {Scope} round
   */
  async #renew(round) {
    let sinceSent = startStopwatch();
    let slowAttempts = 0;
    /** @type {import("./cluster.js").Call} */
    const call = {
      signals: [round],
      timeoutMs: Infinity,
      background: true,
      onAttempt: () => this.isAlive() && (sinceSent = startStopwatch()),
      onFailure: (failure) => (this.#problem = failure.message),
      onSlow: () => ++slowAttempts === 1 && void this.#renew(round),
    };
    try {
      const { result } = await this.#cluster.call("/v3/lease/keepalive", { ID: this.id, accepts_age: true }, call);
      if (!result || !this.isAlive() || round.ended) return;
      if (!(result.TTL > 0)) return this.giveUp("it has expired or was revoked");
      // The granted TTL counts from the send time. The response's TTL is less after a slow commit, and counts from now.
      const ageMs = Number(result.age_ms ?? 0);
      if (ageMs > 0 && ageMs + sinceSent() > this.#ageMs + this.#sinceRenewal()) return;
      [this.#sinceRenewal, this.#ageMs] = [sinceSent, ageMs];
      this.#problem = "no response";
    } catch (error) {
      if (hasFault(error, "lease")) this.giveUp(messageOf(error));
    } finally {
      round.end();
    }
  }

  async #revoke() {
    if (hasCode(this.scope.reason, "lost")) this.#cluster.settings.log(messageOf(this.scope.reason));
    const call = { background: true, timeoutMs: this.#ttlMs };
    await this.#cluster.call("/v3/lease/revoke", { ID: this.id }, call).catch(() => {}); // It expires anyway.
  }
}

exports.RECEIPT_MS = RECEIPT_MS;
exports.Lease = Lease;
exports.startStopwatch = startStopwatch;
