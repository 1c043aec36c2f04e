"use strict";
/** @import * as api from "../index.js" */
/** @import { Call } from "./cluster.js" */
/** @import { Message } from "./member.js" */
const { randomUUID } = require("./node.js").crypto;
const { check, decode, encode, fields, wholeDelay } = require("./arguments.js");
const { ConclaveError, hasCode } = require("./errors.js");
const { rangeOf, readPrefix } = require("./prefix.js");

/** @typedef {(path: string, body: object, call: Call, options?: api.CallOptions) => Promise<Message>} Send */

/**
 * For a write that takes effect once. The arguments are its form for a cluster that has no room for a session.
 * @param {string} path @param {object} body @param {string} probe @returns {Call}
 */
const once = (path, body, probe) => ({ writes: true, withoutId: { path, body, probe } });

/** The reads and writes that clients and holds have in common. */
class Store {
  #send;
  #owner;

  /** @param {Send} send @param {string} owner */
  constructor(send, owner) {
    this.#send = send;
    this.#owner = owner;
  }

  /** @type {api.Store["get"]} */
  async get(key, options) {
    const { kvs } = await this.#send("/v3/kv/range", { key: encode(key, "the key") }, {}, options);
    return kvs?.length ? { value: decode(kvs[0].value), revision: BigInt(kvs[0].mod_revision) } : undefined;
  }

  /** @type {api.Keys["getPrefix"]} */
  async getPrefix(prefix, options) {
    return readPrefix((path, body, call) => this.#send(path, body, call, options), rangeOf(prefix));
  }

  /** @type {api.Store["put"]} */
  async put(key, value, options = {}) {
    const { ttlMs, ...rest } = fields(options, "signal", "ttlMs");
    if (ttlMs !== undefined) return (await this.apply({ puts: [{ key, value }], ttlMs }, rest)).revision;
    const put = encodePut({ key, value });
    return appliedOf(await this.#send("/recipes/v1/key/put", put, once("/v3/kv/put", put, put.key), rest)).revision;
  }

  /** @type {api.Keys["deletePrefix"]} */
  async deletePrefix(prefix, options) {
    return (await this.apply({ deletePrefixes: [prefix] }, options)).revision;
  }

  /** @type {api.Store["delete"]} */
  async delete(key, options) {
    const body = { key: encode(key, "the key") };
    const call = once("/v3/kv/deleterange", body, body.key);
    const { changed, deleted } = await this.#send("/recipes/v1/key/delete", body, call, options);
    return changed ?? Number(deleted) > 0;
  }

  /** @type {api.Store["compareAndSwap"]} */
  async compareAndSwap(key, revision, value, options) {
    const compare = compareOf(encodeCondition({ key, revision }));
    const put = encodePut({ key, value });
    const call = once("/v3/kv/txn", { compare: [compare], success: [{ request_put: put }] }, put.key);
    const { changed, succeeded } = await this.#send("/recipes/v1/key/swap", { ...put, revision }, call, options);
    return changed ?? succeeded === true;
  }

  /** @type {api.Keys["apply"]} */
  async apply(given, options) {
    const transaction = encodeTransaction(given);
    const { conditions, puts, deletes, pushes, ttl_ms } = transaction;
    check(puts.length + deletes.length > 0 || pushes, "the transaction has neither a put nor a delete nor a push");
    /** @type {Call} */
    let call = { writes: true, withoutId: null };
    if (!pushes && !ttl_ms && !given.deletePrefixes?.length) {
      const success = [...puts.map((put) => ({ request_put: put })), ...deletes.map((one) => ({ request_delete_range: one }))];
      call = once("/v3/kv/txn", { compare: conditions.map(compareOf), success }, (puts[0] ?? deletes[0]).key);
    }
    const response = await this.#send("/recipes/v1/key/swap", { transaction }, call, options);
    if (!(response.changed ?? response.succeeded))
      throw new ConclaveError("conflict", "a condition of the transaction did not hold");
    return appliedOf(response);
  }

  /** @type {api.Keys["commit"]} */
  async commit(transaction, options) {
    try {
      await this.apply(transaction, options);
      return true;
    } catch (error) {
      if (hasCode(error, "conflict")) return false;
      throw error;
    }
  }

  /** @type {api.Store["push"]} */
  async push(name, items, options) {
    check(Array.isArray(items), "the items must be an array of { body }");
    const body = { name, request_id: randomUUID(), owner: this.#owner, items: items.map(encodeItem) };
    const response = await this.#send("/recipes/v1/queue/push", body, { writes: true }, options);
    const { pushed } = appliedOf({ pushed: response.items });
    const ids = pushed.map(({ id }) => id);
    const duplicates = pushed.filter(({ duplicate }) => duplicate).map(({ id }) => id);
    return /** @type {api.PushedIds} */ (Object.defineProperty(ids, "duplicates", { value: duplicates }));
  }
}

/** @param {Message} response Of the served recipes, or of etcd's API for a write without an id. @returns {api.Applied} */
function appliedOf({ revision, header, pushed = [] }) {
  return {
    revision: BigInt(revision ?? header?.revision ?? 0),
    pushed: pushed.map((/** @type {Message} */ { id, duplicate = false }) => ({ id, duplicate })),
  };
}

/** @param {api.Transaction} transaction */
function encodeTransaction(transaction) {
  const { ttlMs, ...lists } = fields(transaction, "conditions", "puts", "deletes", "deletePrefixes", "pushes", "ttlMs");
  for (const [name, list] of Object.entries(lists)) check(list === undefined || Array.isArray(list), `${name} must be an array`);
  check(ttlMs === undefined || (typeof ttlMs === "number" && ttlMs > 0), "ttlMs must be a number of milliseconds above 0");
  const puts = lists.puts?.map(encodePut) ?? [];
  const deletes = [...new Set(lists.deletes?.map((key) => encode(key, "a key to delete")))].map((key) => ({ key }));
  check(
    new Set([...puts, ...deletes].map(({ key }) => key)).size === puts.length + deletes.length,
    "the transaction changes a key twice",
  );
  const prefixes = lists.deletePrefixes?.map((prefix) => ({ key: encode(prefix, "a prefix to delete"), prefix: true })) ?? [];
  return {
    conditions: lists.conditions?.map(encodeCondition) ?? [],
    puts,
    deletes: [...deletes, ...prefixes],
    pushes: lists.pushes?.length ? lists.pushes.map(encodePush) : undefined,
    ttl_ms: ttlMs && Math.ceil(ttlMs),
  };
}

/** @param {api.Push} push */
function encodePush(push) {
  const { queue, ...item } = fields(push, "queue", "body", "id", "priority", "maxAttempts");
  check(typeof queue === "string", "a push must name its queue");
  return { queue, item: encodeItem(item) };
}

/** @param {{ key: api.Bytes, value: api.Bytes }} put */
function encodePut(put) {
  const { key, value } = fields(put, "key", "value");
  return { key: encode(key, "the key"), value: encode(value, "the value") };
}

/** @param {{ key: api.Bytes, revision: bigint }} condition */
function encodeCondition(condition) {
  const { key, revision } = fields(condition, "key", "revision");
  check(typeof revision === "bigint" && revision >= 0n, "the revision must be a bigint from get, or 0n for a missing key");
  return { key: encode(key, "the key"), revision };
}

/** @param {{ key: string, revision: bigint }} condition */
const compareOf = ({ key, revision }) => ({ key, target: "MOD", result: "EQUAL", mod_revision: revision });

/** @param {api.NewItem} item */
function encodeItem(item) {
  const { body, id, priority, maxAttempts, delayMs } = fields(item, "body", "id", "priority", "maxAttempts", "delayMs");
  return { body: encode(body, "the body"), id, priority, max_attempts: maxAttempts, delay_ms: wholeDelay(delayMs ?? 0) };
}

exports.once = once;
exports.Store = Store;
exports.appliedOf = appliedOf;
exports.encodePut = encodePut;
exports.encodeTransaction = encodeTransaction;
