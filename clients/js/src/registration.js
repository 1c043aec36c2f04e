"use strict";
/** @import * as api from "../index.js" */
/** @import { Session } from "./session.js" */
const { encode, fields } = require("./arguments.js");
const { ConclaveError, causeOf, hasCode, hasFault, messageOf } = require("./errors.js");
const { Lease } = require("./lease.js");
const { Scope, waitAtMost } = require("./scope.js");

const REGISTER = "/recipes/v1/service/register";
const CHANGEABLE = /** @type {const} */ (["address", "port", "weight", "version", "tags", "meta", "state"]);

/** An instance has a lease of its own, because it leaves by revoking that lease. */
class Registration {
  #cluster;
  #name;
  #instance;
  #scope;
  /** @type {Lease | undefined} */
  #lease;
  /** @type {Promise<unknown>} */
  #lastUpdate = Promise.resolve();
  /** @type {Lease | undefined} An entry from before its grant is no successor's. */
  #confirmedOn;

  /** @param {Session} session @param {string} name @param {api.Instance} instance @param {AbortSignal} [signal] */
  static async open(session, name, instance, signal) {
    const registration = new Registration(session, name, structuredClone(fields(instance, "id", ...CHANGEABLE)));
    try {
      await registration.update({}, { signal });
    } catch (error) {
      void registration.close();
      // The end of the lease undoes whatever an attempt did.
      throw causeOf(error);
    }
    void registration.#maintain();
    return registration;
  }

  /** @param {Session} session @param {string} name @param {api.Instance} instance */
  constructor(session, name, instance) {
    this.#cluster = session.cluster;
    this.#name = name;
    this.#instance = instance;
    this.#scope = new Scope(session.scope).keepProcessRunning();
    this.#scope.onEnd(() => {
      this.#lease?.scope.end(this.#scope.reason);
      if (this.#lease) void session.track(this.#lease.revoked);
    });
  }

  get signal() {
    return this.#scope.signal;
  }

  /** @type {api.Registration["update"]} */
  async update(changes, options = {}) {
    const copy = structuredClone(fields(changes, ...CHANGEABLE));
    const scope = new Scope(fields(options, "signal").signal, this.#scope);
    scope.expireAfter(this.#cluster.settings.timeoutMs, () => "no member confirmed the registration");
    // One at a time, so that an older state does not overtake a newer one.
    const updating = scope.race(this.#lastUpdate).then(() => this.#publish({ ...this.#instance, ...copy }, scope));
    this.#lastUpdate = Promise.allSettled([this.#lastUpdate, updating]).then(() => {});
    await updating.finally(() => scope.end());
  }

  async close() {
    this.#scope.end(new ConclaveError("closed", "the registration is closed"));
    if (this.#lease) await waitAtMost(this.#lease.revoked, this.#cluster.settings.timeoutMs);
  }

  [Symbol.asyncDispose]() {
    return this.close();
  }

  /** The repeats show whether there is a successor, and undo an older attempt that arrived late. */
  async #maintain() {
    const { reopenMs, backoffMsMax } = this.#cluster.settings;
    for (let failed = false; !this.#scope.ended;) {
      await (failed ? this.#scope.sleep(backoffMsMax) : this.#lease?.scope.sleep(reopenMs));
      try {
        await this.update({});
        failed = false;
      } catch (error) {
        if (hasCode(error, "denied")) this.#scope.end(error);
        failed = true;
      }
    }
  }

  /** @param {api.Instance} instance @param {Scope} scope */
  async #publish(instance, scope) {
    try {
      await this.#registerOnLiveLease(instance, scope);
    } catch (cause) {
      // An attempt with an unknown outcome has made this the instance to maintain, so a later refusal does not undo it.
      if (this.#instance !== instance || hasCode(cause, "unknown-outcome", "replaced", "closed")) throw cause;
      throw new ConclaveError("unknown-outcome", `${REGISTER} may or may not take effect: ${messageOf(cause)}`, { cause });
    }
  }

  /** @param {api.Instance} instance @param {Scope} scope */
  async #registerOnLiveLease(instance, scope) {
    for (; ; await scope.sleep(this.#cluster.settings.backoffMsMax * Math.random())) {
      const lease = this.#lease?.isAlive() ? this.#lease : await this.#replaceLease(scope);
      try {
        await this.#register(instance, lease, scope);
        this.#instance = instance;
        this.#confirmedOn = lease;
        return;
      } catch (error) {
        const failure = causeOf(error);
        if (hasCode(error, "unknown-outcome")) this.#instance = instance;
        if (scope.ended) throw error;
        if (hasCode(failure, "not-acquired", "replaced")) this.#scope.end(new ConclaveError("replaced", messageOf(failure)));
        if (!hasFault(failure, "lease")) throw this.#scope.reason ?? error;
        lease.giveUp(messageOf(failure));
      }
    }
  }

  /** @param {Scope} scope */
  async #replaceLease(scope) {
    try {
      // While the old lease exists, the instance would count as its own successor.
      if (this.#lease) await this.#cluster.call("/v3/lease/revoke", { ID: this.#lease.id }, { signals: [scope] });
    } catch (error) {
      if (!hasFault(error, "lease")) throw error;
    }
    this.#lease = await Lease.grant(this.#cluster, scope);
    if (this.#scope.ended) this.#lease.scope.end(this.#scope.reason);
    return this.#lease;
  }

  /** @param {api.Instance} instance @param {Lease} lease @param {Scope} scope */
  async #register(instance, lease, scope) {
    const body = { name: this.#name, lease: lease.id, owner: this.#cluster.settings.owner, instance };
    const call = { signals: [scope], writes: true };
    const key = encode(`/conclave/service/${this.#name}//${instance.id}`, "the id");
    try {
      await this.#cluster.call(REGISTER, { ...body, resume: Boolean(this.#confirmedOn) || undefined }, call);
    } catch (error) {
      if (!this.#confirmedOn || this.#confirmedOn === lease || !hasCode(causeOf(error), "not-acquired", "replaced")) throw error;
      // A restore may have brought back a predecessor. The transaction compares, because a successor may register at any moment.
      const isOlder = { key, target: "MOD", result: "LESS", mod_revision: String(this.#confirmedOn.grantRevision + 1n) };
      const deletion = { compare: [isOlder], success: [{ request_delete_range: { key } }] };
      await this.#cluster.call("/v3/kv/txn", deletion, { signals: [scope] });
      await this.#cluster.call(REGISTER, { ...body, resume: true }, call);
    }
  }
}

exports.Registration = Registration;
