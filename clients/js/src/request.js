"use strict";
/** @import { Call } from "./cluster.js" */
/** @import { Lease } from "./lease.js" */
/** @import { Message } from "./member.js" */
/** @import { Session } from "./session.js" */
const { randomUUID } = require("./node.js").crypto;
const { check } = require("./arguments.js");
const { ConclaveError, hasCode, hasFault, messageOf } = require("./errors.js");
const { RECEIPT_MS } = require("./lease.js");
const { Scope } = require("./scope.js");

/** @typedef {{ kind: "lock" | "semaphore" | "election" | "queue", name: string, tries?: boolean, extra?: object }} Wanted */

// The items of a take can be found only through its receipt, so a take and its withdrawal get half that time each.
const STEP_MS_MAX = RECEIPT_MS / 2;
const LATE_WITHDRAWALS = 15;

/**
 * Waits for a hold, with a new request whenever the lease or the place was lost.
 * @template T
 * @param {Session} session
 * @param {Wanted} wanted
 * @param {new (request: Request, granted: Message) => T} Hold
 * @param {import("./scope.js").Parent} [signal]
 */
async function acquire(session, wanted, Hold, signal) {
  check(typeof wanted.name === "string", "the name must be a string");
  using scope = new Scope(signal, session.scope).keepProcessRunning();
  const { timeoutMs, backoffMsMax } = session.cluster.settings;
  if (wanted.tries) scope.expireAfter(timeoutMs, () => `no member served the ${wanted.kind} "${wanted.name}"`);
  try {
    if (!wanted.tries) await session.joinWaiters(`${wanted.kind}/${wanted.name}`, scope);
    for (let failures = 0; ; failures++) {
      scope.throwIfEnded();
      try {
        const request = new Request(session, await scope.race(session.lease()), wanted);
        return new Hold(request, await request.send(scope));
      } catch (error) {
        const startsAgain = hasCode(error, "lost", "unavailable") || (!wanted.tries && hasCode(error, "not-acquired"));
        if (!startsAgain) throw error;
      }
      if (failures > 0) await scope.sleep(Math.min(25 * 2 ** failures, backoffMsMax));
    }
  } catch (error) {
    // This tells an outage from a busy lock. Without an outage the error stays the signal's own.
    const { trouble } = session.cluster;
    const message = `${messageOf(error)}; the last failure: ${trouble}`;
    if (trouble && hasCode(error, "unavailable")) throw new ConclaveError("unavailable", message);
    if (!trouble || error !== scope.reason || scope.reason?.name !== "TimeoutError") throw error;
    throw Object.assign(new DOMException(message, "TimeoutError"), { cause: error });
  }
}

/** One request id on one lease, from its first attempt until the cluster has confirmed its end. */
class Request {
  #wanted;
  #identity;
  #silencesBefore;
  #metSilence = false;
  #wasRefused = false;
  #wasGranted = false;

  /** @param {Session} session @param {Lease} lease @param {Wanted} wanted */
  constructor(session, lease, wanted) {
    this.session = session;
    this.lease = lease;
    this.kind = wanted.kind;
    this.name = wanted.name;
    this.#wanted = wanted;
    this.#identity = { name: wanted.name, lease: lease.id, request_id: randomUUID() };
    this.#silencesBefore = session.cluster.silences;
  }

  /** @param {string} verb @param {object} body @param {Call} call */
  call(verb, body, call) {
    return this.session.cluster.call(`/recipes/v1/${this.kind}/${verb}`, { name: this.name, ...body }, call);
  }

  /**
   * Returns the hold or the item. After a failure the request is withdrawn.
   * @param {Scope} scope
   */
  async send(scope) {
    const { tries, extra } = this.#wanted;
    const { cluster } = this.session;
    const isTake = this.kind === "queue";
    const body = { ...this.#identity, ...extra, owner: cluster.settings.owner, timeout_ms: tries ? 0 : undefined };
    let uncertain = false;
    try {
      const response = await this.call(isTake ? "take" : "acquire", body, {
        signals: [scope, this.lease.scope],
        timeoutMs: isTake ? STEP_MS_MAX : Infinity,
        waits: !tries,
        onFailure: (failure) => (uncertain ||= failure.uncertain),
      });
      /** @type {Message | undefined} */
      const granted = isTake ? response.items?.[0] : response;
      if (!granted) throw new ConclaveError("not-acquired", `the queue "${this.name}" has no item that is ready`);
      check(/^(pct:)?\d+:\d+:./s.test(granted.guard), `the response for "${this.name}" has no guard`);
      this.#wasGranted = true;
      scope.throwIfEnded();
      if (!this.lease.isAlive()) throw this.lease.scope.reason;
      return granted;
    } catch (error) {
      if (hasFault(error, "lease")) this.lease.giveUp(messageOf(error));
      this.#wasRefused = !uncertain && hasCode(error, "invalid", "denied", "exhausted");
      if (uncertain || !hasCode(error, "not-acquired")) void this.finish();
      throw error;
    } finally {
      this.#metSilence = uncertain && cluster.silences !== this.#silencesBefore;
    }
  }

  /**
   * Repeats `step` until it is confirmed or the lease ends. Never rejects.
   * @param {(call: Call) => Promise<unknown>} step By default the withdrawal, which ends a place or a hold.
   * @returns {Promise<unknown>} The error, if a member says that the hold was already lost.
   */
  async finish(step = (call) => this.#withdraw(call)) {
    const lost = await this.session.track(this.#confirm(step));
    void this.withdrawLateAttempts();
    return lost;
  }

  /** A member that thaws after the receipt has expired takes an old attempt for a new request. */
  async withdrawLateAttempts() {
    for (let round = 0; this.#metSilence && round < LATE_WITHDRAWALS && this.lease.isAlive(); round++) {
      await this.lease.scope.sleep(RECEIPT_MS);
      await this.#confirm((call) => this.#withdraw(call));
    }
  }

  /** @param {(call: Call) => Promise<unknown>} step */
  async #confirm(step) {
    using scope = new Scope(this.lease.scope).keepProcessRunning();
    // Only the end of the lease can free what the client fails to give back.
    const giveUp = (/** @type {string} */ why) => this.lease.giveUp(`cannot give back the ${this.kind} "${this.name}": ${why}`);
    scope.after(STEP_MS_MAX, () => giveUp("no member confirmed it"));
    while (!scope.ended) {
      try {
        await step({ signals: [scope], timeoutMs: Infinity });
        break;
      } catch (error) {
        if (scope.ended || (this.#wasRefused && !this.#wasGranted) || hasCode(error, "not-acquired")) break;
        if (hasCode(error, "lost")) return error;
        const isInvalid = hasCode(error, "invalid") && !hasFault(error, "endpoint", "unsupported");
        if (isInvalid && !this.#wasGranted) break; // Nothing is held under an invalid name.
        if (isInvalid || hasCode(error, "denied")) giveUp(messageOf(error));
      }
      await scope.sleep(this.session.cluster.settings.backoffMsMax);
    }
    return undefined;
  }

  /** @param {Call} call */
  async #withdraw(call) {
    if (this.kind !== "queue") return this.call("release", this.#identity, call);
    const { items } = await this.call("take", { ...this.#identity, timeout_ms: 0 }, call);
    if (!items?.length) return undefined;
    this.#wasGranted = true;
    return this.call("reject", { guards: [items[0].guard], untouched: true }, call);
  }
}

exports.acquire = acquire;
exports.Request = Request;
