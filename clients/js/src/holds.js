"use strict";
/** @import * as api from "../index.js" */
/** @import { Call } from "./cluster.js" */
/** @import { Message } from "./member.js" */
/** @import { Request } from "./request.js" */
const { unescape } = require("./node.js").querystring;
const { check, decode, encode, fields, wholeDelay } = require("./arguments.js");
const { ConclaveError, causeOf, hasCode, hasFault, messageOf } = require("./errors.js");
const { Scope, waitAtMost } = require("./scope.js");
const { Store, appliedOf, encodePut, encodeTransaction, once } = require("./store.js");

/** @param {string} guard LEASE:TOKEN:KEY. After the prefix `pct:`, the key is percent-encoded. */
function partsOf(guard) {
  const [, isEncoded, token, key] = /^(pct:)?\d+:(\d+):(.+)/s.exec(guard) ?? [];
  return { token: BigInt(token), key: isEncoded ? unescape(key) : key };
}

const REASON_LENGTH_MAX = 16 << 10;
const RETRY_DELAY_MS = 10_000;

/** A request that was granted. */
class Hold extends Store {
  #request;
  #scope;
  #endedByOwner = false;
  /** @type {{ verb: string, error: unknown } | undefined} The acknowledgement or rejection whose outcome is unknown. */
  #inDoubt;
  /** @type {unknown} Of the last acknowledgement that was denied or found no room. */
  #refusal;
  #retryDelayMs = 0;
  /** @type {Set<Promise<unknown>>} */
  #writes = new Set();

  /**
   * Waits for the writes that are under way. Their failures go to their own callers.
   * @param {Hold} hold
   */
  static async finishWrites(hold) {
    await Promise.allSettled(hold.#writes);
  }

  /** @param {Hold} hold */
  static isSettled(hold) {
    return hold.#endedByOwner;
  }

  /** @param {Hold} hold */
  static refusalOf(hold) {
    return hold.#refusal;
  }

  /**
   * @param {Hold} hold @param {number} ms Of the worker loop that has the item.
   */
  static setRetryDelay(hold, ms) {
    hold.#retryDelayMs = ms;
  }

  /** @param {Request} request @param {Message} granted */
  constructor(request, granted) {
    super((...call) => this.sendGuarded(...call), request.session.cluster.settings.owner);
    this.#request = request;
    this.guard = String(granted.guard);
    /** @type {string | undefined} */
    this.warning = granted.warning || undefined;
    if (this.warning) request.session.cluster.settings.log(this.warning);
    this.token = partsOf(this.guard).token;
    this.#scope = new Scope(request.session.scope, request.lease.scope).keepProcessRunning();
    this.#scope.onEnd(() => {
      if (this.#endedByOwner) return;
      // An item is gone, or goes with the lease. That counts its attempt, since the item may have crashed its worker.
      void (request.kind === "queue" ? request.withdrawLateAttempts() : request.finish());
    });
    if (request.kind !== "queue") void this.#watchForEviction();
  }

  get signal() {
    return this.#scope.signal;
  }

  get held() {
    return this.#request.lease.isAlive() && !this.#scope.ended;
  }

  async release() {
    if (this.#endedByOwner) return;
    this.#end();
    const releasing = this.#request.finish((call) => this.#giveBack(call));
    const lost = await waitAtMost(releasing, this.#request.session.cluster.settings.timeoutMs);
    if (lost) throw lost;
  }

  async [Symbol.asyncDispose]() {
    await Hold.finishWrites(this); // The release would fence a write whose `await` was forgotten.
    await this.release();
  }

  /**
   * The end of the hold does not cancel a write that is under way: only its response tells whether it happened.
   * @protected
   * @param {string} path @param {object} body @param {Call} call @param {api.CallOptions} options
   */
  async sendGuarded(path, body, call, options = {}) {
    const { cluster, scope } = this.#request.session;
    const signals = [fields(options, "signal").signal, call.writes ? scope : this.#scope];
    const guard = call.writes ? this.guard : undefined;
    const calling = cluster.call(path, body, { ...call, signals, guard, onAttempt: () => this.#checkHeld() });
    if (call.writes) this.#writes.add(calling);
    try {
      const response = await calling.finally(() => this.#writes.delete(calling));
      if (!call.writes) this.#checkHeld();
      return response;
    } catch (error) {
      const failure = causeOf(error);
      // The caller's signal may be that of another hold, whose loss says nothing about this one.
      if (hasCode(failure, "lost") && failure !== options.signal?.reason) this.#scope.end(failure);
      throw error;
    }
  }

  /**
   * Counts as a write, so that the worker loop sees the outcome of an acknowledgement whose `await` was forgotten.
   * @protected
   * @param {"acknowledge" | "reject"} verb @param {Message} body @returns {Promise<Message>}
   */
  settle(verb, body) {
    const settling = this.#settle(verb, body).finally(() => this.#writes.delete(settling));
    this.#writes.add(settling);
    return settling;
  }

  /**
   * Ends the hold of an item. If that fails, the item goes back to its queue, since nobody works on it any more.
   * No other holder follows an acknowledgement, so there the hold lasts until the response, and stays if the puts are refused.
   * @param {"acknowledge" | "reject"} verb @param {Message} body @returns {Promise<Message>}
   */
  async #settle(verb, body) {
    const [request, guards] = [this.#request, [this.guard]];
    if (this.#inDoubt?.verb === verb) return this.#repeat(this.#inDoubt, body);
    if (this.#endedByOwner) throw this.#scope.reason ?? this.#released();
    if (verb === "reject" || !this.held) this.#end();
    this.#endedByOwner = true;
    try {
      const response = await request.session.track(request.call(verb, { guards, ...body }, { writes: true }));
      this.#scope.end(this.#released());
      void request.withdrawLateAttempts();
      return response;
    } catch (error) {
      const isRefused = hasCode(error, "denied", "exhausted");
      const isInvalid = hasCode(error, "invalid") && hasFault(error, undefined);
      this.#endedByOwner = !(this.held && (isRefused || isInvalid || hasCode(error, "conflict")));
      if (verb === "acknowledge") this.#refusal = undefined;
      if (!this.#endedByOwner && isRefused) this.#noteRefusal(error);
      if (!this.#endedByOwner) throw error;
      if (hasCode(error, "unknown-outcome")) this.#inDoubt = { verb, error };
      this.#scope.end(this.#released());
      const reason = `${verb} failed: ${error instanceof ConclaveError ? error.code : messageOf(error)}`;
      // The member may have had no room for the delay. The item then spends it here.
      const delay = body.delay_ms > 0 ? request.lease.scope.sleep(body.delay_ms) : undefined;
      const giveBack = () => request.finish((call) => request.call("reject", { guards, reason }, call));
      void (delay ? delay.then(giveBack) : giveBack());
      throw error;
    }
  }

  /**
   * The timer is for a program that drops the item with the error, and for a refusal that comes after the worker loop has moved on.
   * @param {unknown} refusal
   */
  #noteRefusal(refusal) {
    this.#refusal = refusal;
    const body = { reason: messageOf(refusal), delay_ms: Math.max(0, this.#retryDelayMs - RETRY_DELAY_MS) };
    this.#scope.after(RETRY_DELAY_MS, () => {
      if (this.#refusal === refusal) this.settle("reject", body).catch(() => {}); // It goes on in the background.
    });
  }

  /**
   * A member confirms an acknowledgement whose receipt it finds. A refusal proves nothing, since a full disk leaves no receipt.
   * Nor does the receipt of a rejection, which may be that of the client's own rejection after the failure.
   * @param {{ verb: string, error: unknown }} first @param {object} body
   */
  async #repeat({ verb, error }, body) {
    if (verb !== "acknowledge") throw error;
    const request = this.#request;
    try {
      return await request.session.track(request.call(verb, { guards: [this.guard], ...body }, { writes: true }));
    } catch {
      throw error;
    }
  }

  #checkHeld() {
    if (!this.held) throw this.#scope.reason ?? this.#request.lease.scope.reason;
  }

  /** The signal aborts first, because the next holder may start as soon as the release is sent. */
  #end() {
    try {
      this.#checkHeld();
    } finally {
      this.#endedByOwner = true;
    }
    this.#scope.end(this.#released());
  }

  #released() {
    return new ConclaveError("lost", `the hold on "${this.#request.name}" was released`);
  }

  /** @param {Call} call */
  #giveBack(call) {
    if (this.#request.kind !== "queue") return this.#request.call("release", { guard: this.guard }, call);
    return this.#request.call("reject", { guards: [this.guard], untouched: true }, call);
  }

  /** An eviction leaves the lease alive, so a holder that does not write would never learn of it. */
  async #watchForEviction() {
    const { cluster } = this.#request.session;
    const body = { key: encode(partsOf(this.guard).key, "the key"), keys_only: true };
    const call = { signals: [this.#scope], background: true };
    while (this.held) {
      await this.#scope.sleep(cluster.settings.ttlMs / 3);
      if (this.#scope.ended) return;
      const found = await cluster.call("/v3/kv/range", body, call).catch(() => undefined); // A failure proves nothing.
      const isGone = found && found.kvs?.[0]?.create_revision !== String(this.token);
      if (isGone) this.#scope.end(new ConclaveError("lost", `the hold on "${this.#request.name}" was evicted or revoked`));
    }
  }
}

class Leadership extends Hold {
  #name;

  /** @param {Request} request @param {Message} granted */
  constructor(request, granted) {
    super(request, granted);
    this.#name = request.name;
  }

  /** @type {api.Leadership["proclaim"]} */
  async proclaim(value, options) {
    const body = { name: this.#name, guard: this.guard, value: encode(value, "the value") };
    const probe = encode(`/conclave/election/${this.#name}`, "the name");
    const path = "/recipes/v1/election/proclaim";
    await this.sendGuarded(path, body, once(path, body, probe), options);
  }
}

class Item extends Hold {
  /** @type {() => Message} Gives the writes that an acknowledgement was last given, or throws what was wrong with them. */
  #writes = () => ({ puts: [] });

  /** @param {Request} request @param {Message} granted */
  constructor(request, granted) {
    super(request, granted);
    this.id = String(granted.id);
    this.body = decode(granted.body);
    this.attempt = Number(granted.attempt);
  }

  /** @type {api.Item["acknowledge"]} */
  async acknowledge(given = []) {
    try {
      check(arguments.length <= 1, "acknowledge takes one argument: an array of puts, or { conditions, puts, deletes, pushes }");
      const body = encodeWrites(given);
      if (body) this.#writes = () => body;
    } catch (error) {
      this.#writes = () => {
        throw error;
      };
    }
    return appliedOf(await this.settle("acknowledge", this.#writes()));
  }

  /** A block that ends without an acknowledgement has failed. A release would let such an item come back for ever. */
  async [Symbol.asyncDispose]() {
    await Hold.finishWrites(this);
    if (!Hold.isSettled(this)) await this.reject({ delayMs: RETRY_DELAY_MS, reason: "its block ended without an acknowledgement" });
  }

  /** @type {api.Item["reject"]} */
  async reject(options = {}) {
    const { delayMs, reason } = fields(options, "delayMs", "reason");
    check(typeof (reason ?? "") === "string", "the reason must be a string, such as error.message");
    // Neither its length nor half a surrogate pair may make the rejection fail.
    const text = (reason ?? "").slice(0, REASON_LENGTH_MAX).toWellFormed();
    await this.settle("reject", { delay_ms: wholeDelay(delayMs ?? 0), reason: text });
  }
}

/**
 * Returns nothing if there are none.
 * @param {Parameters<api.Item["acknowledge"]>[0]} given
 */
function encodeWrites(given) {
  if (Array.isArray(given)) return given.length > 0 ? { puts: given.map(encodePut) } : undefined;
  const transaction = encodeTransaction(/** @type {api.Transaction} */ (given));
  const { conditions, puts, deletes, pushes = [] } = transaction;
  return conditions.length + puts.length + deletes.length + pushes.length > 0 ? { transaction } : undefined;
}

exports.Hold = Hold;
exports.Leadership = Leadership;
exports.Item = Item;
exports.RETRY_DELAY_MS = RETRY_DELAY_MS;
