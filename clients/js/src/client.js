"use strict";
/** @import * as api from "../index.js" */
/** @import { Message } from "./member.js" */
/** @import { Request, Wanted } from "./request.js" */
const { check, decode, encode, fields } = require("./arguments.js");
const { Cluster } = require("./cluster.js");
const { Hold, Item, Leadership } = require("./holds.js");
const { lead, work } = require("./loops.js");
const { Registration } = require("./registration.js");
const { acquire } = require("./request.js");
const { Session } = require("./session.js");
const { readSettings } = require("./settings.js");
const { Store } = require("./store.js");
const { states } = require("./stream.js");
const { View } = require("./view.js");

/**
 * @param {string | readonly string[] | api.ConnectOptions} [first] @param {api.ConnectOptions} [second]
 * @returns {Promise<api.Client>}
 */
async function connect(first, second) {
  const hasOnlyOptions = second === undefined && typeof first === "object" && !Array.isArray(first);
  const [endpoints, options = {}] = hasOnlyOptions ? [undefined, /** @type {api.ConnectOptions} */ (first)] : [first, second];
  const cluster = new Cluster(readSettings(endpoints, options));
  try {
    await cluster.connect(options.signal);
  } catch (error) {
    cluster.close();
    throw error;
  }
  return new Client(new Session(cluster));
}

/** index.d.ts documents the methods. */
class Client extends Store {
  #session;
  /** @type {Promise<void> | undefined} */
  #closing;

  /** @param {Session} session */
  constructor(session) {
    const { cluster, scope } = session;
    super(
      (path, body, call, options) => cluster.call(path, body, { ...call, signals: [signalOf(options), scope] }),
      cluster.settings.owner,
    );
    this.#session = session;
  }

  /** @type {api.Client["withLock"]} */
  async withLock(name, work, options) {
    check(typeof work === "function", "the second argument of withLock must be a function");
    const held = await this.#acquire({ kind: "lock", name }, Hold, options);
    let result;
    try {
      if (!held.held) throw held.signal.reason;
      result = await work(held);
    } catch (error) {
      await held.release().catch(() => {}); // The function's error says more, such as that a write may have happened.
      // Node's own functions wrap the reason of an aborted signal.
      const isWrapped = error instanceof Error && error.name === "AbortError" && error.cause === held.signal.reason;
      throw isWrapped ? error.cause : error;
    }
    await Hold.finishWrites(held); // The release would fence a write whose `await` was forgotten.
    await held.release();
    return result;
  }

  /** @type {api.Client["lock"]} */
  async lock(name, options) {
    return this.#acquire({ kind: "lock", name }, Hold, options);
  }

  /** @type {api.Client["tryLock"]} */
  async tryLock(name, options) {
    return this.#acquire({ kind: "lock", name, tries: true }, Hold, options);
  }

  /** @type {api.Client["semaphore"]} */
  async semaphore(name, slots, options = {}) {
    const { weight, signal } = fields(options, "weight", "signal");
    return this.#acquire({ kind: "semaphore", name, extra: { slots, weight } }, Hold, { signal });
  }

  /** @type {api.Client["campaign"]} */
  async campaign(name, value, options) {
    return this.#acquire({ kind: "election", name, extra: { value: encode(value, "the value") } }, Leadership, options);
  }

  /** @type {api.Client["lead"]} */
  async lead(name, value, work, options) {
    await lead(this.#session, { kind: "election", name, extra: { value: encode(value, "the value") } }, work, signalOf(options));
  }

  /** @type {api.Client["observe"]} */
  async *observe(name, options) {
    const call = { signals: [signalOf(options)] };
    for await (const { leader } of states(this.#session, "/recipes/v1/election/observe", { name }, call)) {
      yield leader && { value: decode(leader.value), owner: leader.owner ?? "", token: BigInt(leader.token) };
    }
  }

  /** @type {api.Client["take"]} */
  async take(name, options) {
    return this.#acquire({ kind: "queue", name }, Item, options);
  }

  /** @type {api.Client["tryTake"]} */
  async tryTake(name, options) {
    return this.#acquire({ kind: "queue", name, tries: true }, Item, options);
  }

  /** @type {api.Client["work"]} */
  async work(name, handle, options = {}) {
    await work(this.#session, name, handle, options);
  }

  /** @type {api.Client["register"]} */
  async register(name, instance, options) {
    return Registration.open(this.#session, name, instance, signalOf(options));
  }

  /** @type {api.Client["discover"]} */
  async discover(name, options) {
    const call = { signals: [signalOf(options)], timeoutMs: this.#session.cluster.settings.timeoutMs };
    for await (const state of states(this.#session, "/recipes/v1/service/watch", { name }, call)) return instancesOf(state);
    throw new Error("unreachable: a stream ends only with an error");
  }

  /** @type {api.Client["watchService"]} */
  async *watchService(name, options) {
    const call = { signals: [signalOf(options)] };
    for await (const state of states(this.#session, "/recipes/v1/service/watch", { name }, call)) yield instancesOf(state);
  }

  /** @type {api.Client["view"]} */
  async view(prefix, options) {
    return View.open(this.#session, prefix, signalOf(options));
  }

  close() {
    return (this.#closing ??= this.#session.close());
  }

  [Symbol.asyncDispose]() {
    return this.close();
  }

  /**
   * @template T
   * @param {Wanted} wanted @param {new (request: Request, granted: Message) => T} Kind @param {api.CallOptions} [options]
   */
  #acquire(wanted, Kind, options) {
    return this.#session.track(acquire(this.#session, wanted, Kind, signalOf(options)));
  }
}

/** @param {api.CallOptions} options */
function signalOf(options = {}) {
  return fields(options, "signal").signal;
}

/** @param {Message} state @returns {Required<api.Instance>[]} */
function instancesOf({ instances = [] }) {
  const defaults = () => ({ port: 0, weight: 1, version: "", tags: [], meta: {}, state: "UP" });
  return instances.map((/** @type {Message} */ instance) => ({ ...defaults(), ...instance }));
}

exports.connect = connect;
